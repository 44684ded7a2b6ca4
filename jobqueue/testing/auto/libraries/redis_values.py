"""Reads a Redis key of any type as the fields of effects, so that two runs' values can be compared.

The string "17" becomes [{"value": 17}], and the set {"a", "b"} becomes [{"member": "a"}, {"member": "b"}].
redis.py calls `read_value` before and after each command, with its own client, which returns bytes.
"""

from contextlib import suppress
from typing import Any

from jobqueue.testing.auto.flattening import flat, parsed, text_of
from jobqueue.testing.outside.effects import Fields


def read_value(client: Any, key: bytes) -> list[Fields]:
    """Read a Redis key of any type as a list of flat dicts.

    A list, set, sorted set or stream has one dict for each member. A missing key gives [].
    """
    match as_text(client.type(key)):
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


def as_text(part: object) -> str:
    """Convert a Redis response or a command's argument to a string, whether or not it's bytes."""
    with suppress(TypeError):  # it isn't like bytes
        return text_of(bytes(memoryview(part)))  # type: ignore[arg-type]
    return str(part)
