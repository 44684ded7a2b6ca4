"""Finds the idempotency key in a call, by its name."""

import re
from collections.abc import Container, Iterable
from functools import lru_cache
from typing import NamedTuple

# X-Request-Id is in neither: it usually only traces a request.
_ALWAYS_A_KEY = re.compile(r".*idempoten(cy|ce|t)(key|token|id)|(paypal|repeatability)requestid")
_SOMETIMES_A_KEY = re.compile(r"idempotency|.*(dedupe?|deduplication)(key|id)|client(request)?token")


class Key(NamedTuple):
    """An idempotency key.

    Attributes:
        is_certain: False if its name has other uses too: a `client_token` can be a credential.
    """

    name: str
    value: str
    is_certain: bool


def key_in(named: Iterable[tuple[object, object]], ignore: Container[str] = ()) -> Key | None:
    """Return the idempotency key among headers, fields or arguments: the first certain one, or else the first.

    A name in `ignore` isn't a key, unless it's certain.
    """
    doubtful = None
    for name, value in named:
        if not isinstance(name, str) or not _can_be_key(name) or value is None or value in ("", b""):
            continue
        text = value.decode(errors="replace") if isinstance(value, bytes) else str(value)
        if _ALWAYS_A_KEY.fullmatch(_letters(name)):
            return Key(name, text, is_certain=True)
        if doubtful is None and name not in ignore:
            doubtful = Key(name, text, is_certain=False)
    return doubtful


@lru_cache(maxsize=1000)
def _can_be_key(name: str) -> bool:
    return bool(_ALWAYS_A_KEY.fullmatch(_letters(name)) or _SOMETIMES_A_KEY.fullmatch(_letters(name)))


def _letters(name: str) -> str:
    return re.sub(r"[-_]", "", name.lower())
