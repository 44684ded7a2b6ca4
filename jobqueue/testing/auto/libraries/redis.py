"""Hooks redis-py and fakeredis, so that each command, script or whole pipeline is one step.

The crash test runs a user's test many times, and injects faults such as a crash or a lost reply.

    step     a job's call at which a fault can be injected; `testbed.step` makes one, and can raise that fault
    line     a step's entry in the record of the run
    auto     `crash_test(auto=True)`: library calls are steps, and what they change is compared and undone
    search   all runs of one test; `testbed.per_search` and `testbed.per_run` cache a value for that long
    Entry    tells `testbed.tracking_changes` how to read and restore one key

Any argument could be a key. So with `auto`, each is read before and after the command, on a connection of our
own, and restored when the run ends. No other key is touched. What can't be restored goes to
`report_unsupported`, which with `auto` raises and ends the test.

A wrapper gets the run's `Testbed`, the library's real function, and then the call's own arguments. A command is
a sequence of its verb and its arguments, such as ("SET", "lock", "1", "NX"). Inside `hooks_off()`, calls bypass
the wrappers.
"""

import inspect
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from typing import Any

import redis
import redis.asyncio
from redis.commands.core import AsyncScript, Script

from jobqueue.testing.auto.flattening import flat, parsed, text_of
from jobqueue.testing.outside.effects import Effect, Entry, Fields
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.hooks_off import hooks_off
from jobqueue.testing.outside.sockets import is_local
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import Line
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.attempt import in_job
from jobqueue.testing.workers.fault_errors import FaultErrors
from jobqueue.testing.workers.wording import returned

REDIS = "redis"
_ERRORS = FaultErrors(
    on_error=redis.ConnectionError,
    on_lost_reply=redis.TimeoutError,
    either_way=(redis.ConnectionError, redis.TimeoutError),
)
# After WATCH, redis-py turns both classes into a `WatchError`, so the job can't be guessing from them.
_ERRORS_AFTER_WATCH = _ERRORS._replace(either_way=())
_ADDRESS_OPTIONS = ("host", "port", "path", "db", "username", "password", "server")
# These commands change more than the keys that they name.
_UNRESTORABLE_COMMANDS = {"FLUSHDB", "FLUSHALL", "SWAPDB", "MOVE", "SELECT", "MIGRATE"}
_MAX_KEY_BYTES = 512  # a longer argument is assumed to be a value
_MAX_SHOWN_ARGUMENT_CHARS = 40


def install(hooks: Hooks) -> None:
    """Hook redis-py's clients, pipelines and Lua scripts."""
    hooks.errors[REDIS] = hooks.errors["fakeredis"] = _ERRORS
    hooks.wrap(redis.Redis, "execute_command", _intercept_command)
    hooks.wrap(redis.client.Pipeline, "immediate_execute_command", _intercept_command)  # as after WATCH
    hooks.wrap(redis.client.Pipeline, "execute", _intercept_pipeline)
    hooks.wrap(redis.asyncio.Redis, "execute_command", _intercept_command_async)
    hooks.wrap(redis.asyncio.client.Pipeline, "immediate_execute_command", _intercept_command_async)
    hooks.wrap(redis.asyncio.client.Pipeline, "execute", _intercept_pipeline_async)
    # The garbage collector resets a pipeline too, in any thread.
    hooks.wrap(redis.client.Pipeline, "reset", _intercept_pipeline_reset, any_thread=True)
    hooks.wrap(redis.asyncio.client.Pipeline, "reset", _intercept_async_pipeline_reset, any_thread=True)
    hooks.wrap(Script, "__call__", _intercept_script)
    hooks.wrap(AsyncScript, "__call__", _intercept_script_async)


# -- the wrappers; each has an async twin, which must change with it -----------------------------------------


def _intercept_command(
    testbed: Testbed, real: Callable[..., Any], client: Any, *args: Any, **options: Any
) -> Any:
    with _open_command_step(testbed, client, [args]) as line:
        return _record_reply(line, args, real(client, *args, **options))


async def _intercept_command_async(
    testbed: Testbed, real: Callable[..., Any], client: Any, *args: Any, **options: Any
) -> Any:
    with _open_command_step(testbed, client, [args]) as line:
        return _record_reply(line, args, await real(client, *args, **options))


def _intercept_pipeline(
    testbed: Testbed, real: Callable[..., Any], pipeline: Any, *args: Any, **options: Any
) -> Any:
    try:
        with _open_command_step(testbed, pipeline, [command for command, _ in pipeline.command_stack]):
            return real(pipeline, *args, **options)
    finally:
        pipeline.reset()  # as `execute` does when it fails


async def _intercept_pipeline_async(
    testbed: Testbed, real: Callable[..., Any], pipeline: Any, *args: Any, **options: Any
) -> Any:
    try:
        with _open_command_step(testbed, pipeline, [command for command, _ in pipeline.command_stack]):
            return await real(pipeline, *args, **options)
    finally:
        await pipeline.reset()


def _intercept_pipeline_reset(_testbed: Testbed, real: Callable[..., Any], pipeline: Any) -> None:
    with hooks_off():  # it sends UNWATCH, which isn't a step: after a real crash the server unwatches too
        real(pipeline)


async def _intercept_async_pipeline_reset(_testbed: Testbed, real: Callable[..., Any], pipeline: Any) -> None:
    with hooks_off():
        await real(pipeline)


def _intercept_script(
    _testbed: Testbed, real: Callable[..., Any], script: Any, *args: Any, **options: Any
) -> Any:
    """Load a Lua script before every call, so that the first call has no more steps than later ones."""
    _choose_script_client(script, *args, **options).script_load(script.script)
    return real(script, *args, **options)


async def _intercept_script_async(
    _testbed: Testbed, real: Callable[..., Any], script: Any, *args: Any, **options: Any
) -> Any:
    await _choose_script_client(script, *args, **options).script_load(script.script)
    return await real(script, *args, **options)


def _choose_script_client(script: Any, *args: Any, client: Any = None, **_: Any) -> Any:
    """Return the Redis client on which to load a Lua script.

    The arguments after `script` are those of the script's call, which are keys, args and client.
    """
    client = client or next(iter(args[2:]), None)  # by keyword, or as the third argument
    is_pipeline = hasattr(client, "command_stack")
    return script.registered_client if client is None or is_pipeline else client


# -- steps ---------------------------------------------------------------------------------------------------


def _record_reply(line: Line, command: Sequence[Any], reply: Any) -> Any:
    """Record a command's response in its step, and return the response."""
    line.outcome = returned(reply)
    verb = command[0]
    options = command[3:]  # of a SET, after its key and its value
    if verb == "SETNX" or (verb == "SET" and "NX" in options):
        # verdict/cures.py looks for a retry that finds a lock taken.
        line.tags |= {Tag.TAKES_LOCK if reply else Tag.FINDS_LOCK}
    return reply


@contextmanager
def _open_command_step(testbed: Testbed, client: Any, commands: list[Sequence[Any]]) -> Iterator[Line]:
    """Run the block as one step for these Redis commands, and record the keys that they change."""
    verbs = [_as_text(command[0]).upper() for command in commands]
    connection = _get_own_connection(testbed, client) if testbed.auto else None
    if not commands or verbs[0].startswith(("SCRIPT", "SENTINEL")):  # these touch no key, so they aren't steps
        with hooks_off() if testbed.auto else nullcontext():  # without `auto`, the guards must see the socket
            yield Line(words="")  # a placeholder that isn't recorded
        return
    if in_job() and (unrestorable := _UNRESTORABLE_COMMANDS.intersection(verbs)):
        testbed.report_unsupported(f"the job sends {min(unrestorable)} to Redis, which can't be undone,")

    name = f"redis {' '.join(dict.fromkeys(verbs))}"
    call_text = f"redis {'; '.join(map(_format_command, commands))}"
    errors = _ERRORS_AFTER_WATCH if getattr(client, "watching", False) else _ERRORS
    with testbed.step(name, call_text, errors, subject=REDIS) as line:
        entries = (
            [connection.build_key_entry(testbed, key) for key in _list_possible_keys(commands)]
            if connection
            else []
        )
        with testbed.tracking_changes(line, entries):
            yield line
        for verb, command in zip(verbs, commands, strict=True):
            if verb in {"PUBLISH", "SPUBLISH"}:
                channel, message = map(_as_text, command[1:3])
                testbed.record_effect(line, Effect(REDIS, channel, flat(parsed(message), "published")))


def _format_command(command: Sequence[Any]) -> str:
    return " ".join(_as_text(part)[:_MAX_SHOWN_ARGUMENT_CHARS] for part in command)


def _list_possible_keys(commands: list[Sequence[Any]]) -> list[bytes]:
    """Return the commands' arguments that could be Redis keys, without duplicates."""
    keys = []
    for _verb, *arguments in commands:
        for argument in arguments:
            if isinstance(argument, bytes):
                keys.append(argument)
            elif isinstance(argument, str | int):
                keys.append(str(argument).encode())
    return [key for key in dict.fromkeys(keys) if len(key) <= _MAX_KEY_BYTES]


# -- our own connection --------------------------------------------------------------------------------------


class _OwnConnection:
    """The crash test's own connection to a client's Redis database, to read and restore keys."""

    def __init__(self, address: dict[str, Any], *, is_fake: bool) -> None:
        self._is_fake = is_fake
        if is_fake:
            import fakeredis  # noqa: PLC0415 - the user's program has imported it

            connection_class = getattr(fakeredis, "FakeRedisConnection", None) or fakeredis.FakeConnection
        else:
            connection_class = redis.UnixDomainSocketConnection if "path" in address else redis.Connection
        self.client: Any = redis.Redis(
            connection_pool=redis.ConnectionPool(connection_class=connection_class, **address)
        )

    def build_key_entry(self, testbed: Testbed, key: bytes) -> Entry:
        """Return the `Entry` that reads a Redis key, and arrange to restore the key when the run ends."""
        save = partial(self._save_key_for_undo, key)
        testbed.save_for_undo((self, text_of(key)), save)
        if not self._is_fake:  # fakeredis's keys already expire by the simulated clock
            self._reduce_ttl_by_simulated_time(testbed, key)
        read = partial(_read_value, self.client, key)
        return Entry(
            REDIS, text_of(key), store=self, read=read, save=save, expires=lambda: self.client.pttl(key) > 0
        )

    def _reduce_ttl_by_simulated_time(self, testbed: Testbed, key: bytes) -> None:
        """Shorten a key's timeout by the simulated time that has passed since the run last used the key."""
        last_used = testbed.per_run(self, dict[bytes, int])
        now = testbed.delivery.now()
        passed_millis = now - last_used.get(key, 0)
        last_used[key] = now
        if passed_millis and (left_millis := self.client.pttl(key)) > 0:
            self.client.pexpire(key, left_millis - passed_millis)  # that deletes it if its time is up

    def _save_key_for_undo(self, key: bytes) -> Callable[[], object]:
        """Return a function that restores a key's current value and timeout."""
        if (dump := self.client.dump(key)) is None:
            return partial(self.client.delete, key)
        # PTTL is -1 for a key without a timeout, and RESTORE wants 0 for that.
        return partial(self.client.restore, key, max(0, self.client.pttl(key)), dump, replace=True)


def _get_own_connection(testbed: Testbed, client: Any) -> _OwnConnection:
    """Return the crash test's own connection to a client's Redis server.

    The connection is opened once for all runs of the test.
    """
    pool = client.connection_pool
    is_fake = any(kind.__module__.startswith("fakeredis") for kind in pool.connection_class.__mro__)
    address = _read_fakeredis_address(testbed, pool) if is_fake else _read_server_address(testbed, pool)

    def connect() -> _OwnConnection:
        connection = _OwnConnection(address, is_fake=is_fake)
        testbed.findings.cleanup.callback(connection.client.connection_pool.disconnect)
        return connection

    return testbed.per_search((REDIS, *address.items()), connect)


def _read_address_options(pool: Any) -> dict[str, Any]:
    options = pool.connection_kwargs
    return {name: options[name] for name in _ADDRESS_OPTIONS if options.get(name) is not None}


def _read_fakeredis_address(testbed: Testbed, pool: Any) -> dict[str, Any]:
    """Return the connection options that reach the same data as a fakeredis pool."""
    address = _read_address_options(pool)
    if "server" not in address:  # ask a connection, so that we surely read the same data
        connection = testbed.per_search(pool, partial(pool.connection_class, **pool.connection_kwargs))
        address["server"] = connection._server  # noqa: SLF001 - fakeredis has no public name for it
    return address


def _read_server_address(testbed: Testbed, pool: Any) -> dict[str, Any]:
    """Return the connection options for a pool's Redis server.

    A server on another machine is reported as unsupported.
    """
    address = _read_address_options(pool)
    if hasattr(pool, "sentinel_manager"):  # such a pool has no address of its own
        if inspect.iscoroutinefunction(pool.get_master_address):
            testbed.report_unsupported(
                "the test uses an async Sentinel", "Use fakeredis, or connect to the server itself."
            )
        address["host"], address["port"] = testbed.per_run(("master", pool), pool.get_master_address)
    if not is_local(address.get("host", "")):
        testbed.report_unsupported(
            f"the test uses the Redis server on {address['host']}",
            "Every run would write to that server. Use fakeredis, or a server on this machine.",
        )
    return address


def _read_value(client: Any, key: bytes) -> list[Fields]:
    """Read a Redis key of any type as a list of flat dicts.

    A list, set, sorted set or stream has one dict for each member. A missing key gives [].
    """
    match _as_text(client.type(key)):
        case "none":
            parts = []
        case "string":
            parts = [flat(parsed(client.get(key) or b""), "value")]
        case "hash":
            parts = [_flatten_redis_hash(client.hgetall(key))]
        case "list":
            parts = [flat(parsed(member), "member") for member in client.lrange(key, 0, -1)]
        case "set":
            parts = [flat(parsed(member), "member") for member in sorted(client.smembers(key))]
        case "zset":
            scores = client.zrange(key, 0, -1, withscores=True)
            parts = [{"member": text_of(member), "score": score} for member, score in scores]
        case "stream":
            parts = [_flatten_redis_hash(entry) for _id, entry in client.xrange(key)]
        case _:  # a module's type, which we can only compare as bytes
            parts = [flat(client.dump(key), "value")]
    return parts


def _flatten_redis_hash(values: dict[bytes, bytes]) -> Fields:
    return flat({text_of(name): parsed(value) for name, value in values.items()})


def _as_text(part: object) -> str:
    """Convert a Redis response or a command's argument to a string, whether or not it's bytes."""
    with suppress(TypeError):  # it isn't like bytes
        return text_of(bytes(memoryview(part)))  # type: ignore[arg-type]
    return str(part)
