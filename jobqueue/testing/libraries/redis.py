"""redis-py, also with fakeredis: a command, a script or a whole pipeline is one step.

Any argument could be a key. So each is read before and after the command, on a connection of our own, and
restored when the run ends. No other key is touched.
"""

import inspect
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any

import redis
import redis.asyncio
from redis.commands.core import AsyncScript, Script

from jobqueue.testing.outside.effects import Effect, Entry, Fields, flat, parsed, text_of
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.sockets import is_local
from jobqueue.testing.outside.world import World, muted
from jobqueue.testing.story import Line
from jobqueue.testing.workers.attempt import owner
from jobqueue.testing.workers.wording import returned

REDIS = "redis"
_ERRORS = redis.ConnectionError, redis.TimeoutError
_ADDRESS = ("host", "port", "path", "db", "username", "password", "server")
_BEYOND_KEYS = {"FLUSHDB", "FLUSHALL", "SWAPDB", "MOVE", "SELECT", "MIGRATE"}
_LONGEST_KEY = 512


def install(hooks: Hooks) -> None:
    """Hook the clients and their pipelines."""
    hooks.errors[REDIS] = hooks.errors["fakeredis"] = _ERRORS
    for module, command, pipeline in (
        (redis, _command, _pipeline),
        (redis.asyncio, _command_async, _pipeline_async),
    ):
        hooks.wrap(module.Redis, "execute_command", command)
        hooks.wrap(module.client.Pipeline, "immediate_execute_command", command)
        hooks.wrap(module.client.Pipeline, "execute", pipeline)
    # The garbage collector resets a pipeline too, in any thread.
    hooks.wrap(redis.client.Pipeline, "reset", _reset, any_thread=True)
    hooks.wrap(redis.asyncio.client.Pipeline, "reset", _reset_async, any_thread=True)
    hooks.wrap(Script, "__call__", _script)
    hooks.wrap(AsyncScript, "__call__", _script_async)


def _command(world: World, real: Callable[..., Any], client: Any, *args: Any, **options: Any) -> Any:
    with _step(world, client, [args]) as line:
        return _replied(line, args, real(client, *args, **options))


async def _command_async(
    world: World, real: Callable[..., Any], client: Any, *args: Any, **options: Any
) -> Any:
    with _step(world, client, [args]) as line:
        return _replied(line, args, await real(client, *args, **options))


def _pipeline(world: World, real: Callable[..., Any], pipeline: Any, *args: Any, **options: Any) -> Any:
    try:
        with _step(world, pipeline, [command for command, _ in pipeline.command_stack]):
            return real(pipeline, *args, **options)
    finally:
        pipeline.reset()  # as `execute` does when it fails


async def _pipeline_async(
    world: World, real: Callable[..., Any], pipeline: Any, *args: Any, **options: Any
) -> Any:
    try:
        with _step(world, pipeline, [command for command, _ in pipeline.command_stack]):
            return await real(pipeline, *args, **options)
    finally:
        await pipeline.reset()


def _reset(_world: World, real: Callable[..., Any], pipeline: Any) -> None:
    with muted():  # it sends UNWATCH, which a crash does too
        real(pipeline)


async def _reset_async(_world: World, real: Callable[..., Any], pipeline: Any) -> None:
    with muted():
        await real(pipeline)


def _script(_world: World, real: Callable[..., Any], script: Any, *args: Any, **options: Any) -> Any:
    """Load a Lua script before every call, so that the first call has no more steps than later ones."""
    with muted():
        _client_of(script, *args, **options).script_load(script.script)
    return real(script, *args, **options)


async def _script_async(
    _world: World, real: Callable[..., Any], script: Any, *args: Any, **options: Any
) -> Any:
    with muted():
        await _client_of(script, *args, **options).script_load(script.script)
    return await real(script, *args, **options)


def _client_of(script: Any, *args: Any, client: Any = None, **_: Any) -> Any:
    client = client or next(iter(args[2:]), None)
    return script.registered_client if client is None or hasattr(client, "command_stack") else client


def _replied(line: Line, command: Sequence[Any], reply: Any) -> Any:
    line.outcome = returned(reply)
    if command[0] == "SETNX" or (command[0] == "SET" and "NX" in command[3:]):
        line.tags |= {"takes lock" if reply else "finds lock"}
    return reply


@contextmanager
def _step(world: World, client: Any, commands: list[Sequence[Any]]) -> Iterator[Line]:
    verbs = [_text(command[0]).upper() for command in commands]
    server = _server(world, client) if world.auto else None
    if not commands or verbs[0].startswith(("SCRIPT", "SENTINEL")):
        with muted():
            yield Line("")
        return
    if owner.get() is not None and (beyond := _BEYOND_KEYS.intersection(verbs)):
        world.unsupported(f"the job sends {min(beyond)} to Redis, which can't be undone,")
    words = "; ".join(" ".join(_text(part)[:40] for part in command) for command in commands)
    with world.step(
        f"redis {' '.join(dict.fromkeys(verbs))}", f"redis {words}", _ERRORS, subject=REDIS
    ) as line:
        parts = [part for command in commands for part in command[1:] if isinstance(part, str | bytes | int)]
        keys = dict.fromkeys(part if isinstance(part, bytes) else str(part).encode() for part in parts)
        entries = [server.entry(world, key) for key in keys if len(key) <= _LONGEST_KEY] if server else []
        with world.changing(line, entries):
            yield line
        for verb, command in zip(verbs, commands, strict=True):
            if verb in {"PUBLISH", "SPUBLISH"}:
                world.record(
                    line, Effect(REDIS, _text(command[1]), flat(parsed(_text(command[2])), "published"))
                )


class _Server:
    """The crash test's own connection to a client's Redis database, to read and restore keys."""

    def __init__(self, address: dict[str, Any], *, is_fake: bool) -> None:
        self._is_fake = is_fake
        if is_fake:
            import fakeredis  # noqa: PLC0415 - the user's program has imported it

            kind = getattr(fakeredis, "FakeRedisConnection", None) or fakeredis.FakeConnection
        else:
            kind = redis.UnixDomainSocketConnection if "path" in address else redis.Connection
        self.client: Any = redis.Redis(connection_pool=redis.ConnectionPool(connection_class=kind, **address))

    def entry(self, world: World, key: bytes) -> Entry:
        """Return a key's `Entry`, after reducing a real server's TTL by the simulated time that passed."""
        read, save = partial(self._read, key), partial(self._save, key)
        world.remember((self, text_of(key)), save)
        seen = world.once(self, dict[bytes, int])
        passed, seen[key] = world.delivery.now() - seen.get(key, 0), world.delivery.now()
        if passed and not self._is_fake and (left := self.client.pttl(key)) > 0:
            self.client.pexpire(key, left - passed)  # that deletes it if its time is up
        return Entry(REDIS, text_of(key), self, read, save, lambda: self.client.pttl(key) > 0)

    def _read(self, key: bytes) -> list[Fields]:  # noqa: PLR0911 - one for each type
        client = self.client
        match _text(client.type(key)):
            case "none":
                return []
            case "string":
                return [flat(parsed(client.get(key) or b""), "value")]
            case "hash":
                return [flat({text_of(name): parsed(value) for name, value in client.hgetall(key).items()})]
            case "list" | "set" as kind:
                members = client.lrange(key, 0, -1) if kind == "list" else sorted(client.smembers(key))
                return [flat(parsed(member), "member") for member in members]
            case "zset":
                return [
                    {"member": text_of(one), "score": score}
                    for one, score in client.zrange(key, 0, -1, withscores=True)
                ]
            case "stream":
                return [
                    flat({text_of(name): parsed(one) for name, one in entry.items()})
                    for _, entry in client.xrange(key)
                ]
        return [flat(client.dump(key), "value")]

    def _save(self, key: bytes) -> Callable[[], object]:
        if (dump := self.client.dump(key)) is None:
            return partial(self.client.delete, key)
        return partial(self.client.restore, key, max(0, self.client.pttl(key)), dump, replace=True)


def _server(world: World, client: Any) -> _Server:
    pool = client.connection_pool
    address = {name: value for name in _ADDRESS if (value := pool.connection_kwargs.get(name)) is not None}
    is_fake = any(kind.__module__.startswith("fakeredis") for kind in pool.connection_class.__mro__)
    if is_fake and "server" not in address:  # ask a connection, so that we surely read the same data
        connection = world.shared(pool, partial(pool.connection_class, **pool.connection_kwargs))
        address["server"] = connection._server  # noqa: SLF001 - fakeredis has no public name for it
    if not is_fake and hasattr(pool, "sentinel_manager"):  # such a pool has no address of its own
        if inspect.iscoroutinefunction(pool.get_master_address):
            world.unsupported(
                "the test uses an async Sentinel", "Use fakeredis, or connect to the server itself."
            )
        address["host"], address["port"] = world.once(("master", pool), pool.get_master_address)
    if not is_fake and not is_local(address.get("host", "")):
        world.unsupported(
            f"the test uses the Redis server on {address['host']}",
            "Each story would write to it. Use fakeredis, or a server on this machine.",
        )

    def connect() -> _Server:
        server = _Server(address, is_fake=is_fake)
        world.findings.cleanup.callback(server.client.connection_pool.disconnect)
        return server

    return world.shared((REDIS, *address.items()), connect)


def _text(part: object) -> str:
    with suppress(TypeError):
        return text_of(bytes(memoryview(part)))  # type: ignore[arg-type]
    return str(part)
