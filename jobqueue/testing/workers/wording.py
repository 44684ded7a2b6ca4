"""Puts a call and its values into words for a report."""

from collections.abc import Mapping
from enum import Enum

from jobqueue.testing.workers.attempt import stepping_attempt


def shown(value: object) -> str:
    """Return a value's `repr` for a report, or only its type if the `repr` may hold a memory address."""
    if type(value) is str:
        return repr(value)
    token = stepping_attempt.set(None)  # a `__repr__` that uses a watched object makes no step
    try:
        text = repr(value)
    except Exception:
        text = "<"
    finally:
        stepping_attempt.reset(token)

    if text.startswith("<") and not isinstance(value, Enum):
        return f"<{type(value).__name__}>"
    return text


def returned(value: object) -> str:
    """Return a step's outcome text for a return value, such as "-> 17"; "" for None."""
    return "" if value is None else f"-> {shown(value)}"


def call_words(name: str, args: tuple[object, ...], kwargs: Mapping[str, object]) -> str:
    """Return a call as Python source, such as "bank.charge(17, key='a')"."""
    words = list(map(shown, args))
    for key, value in kwargs.items():
        words.append(f"{key}={shown(value)}")
    return f"{name}({', '.join(words)})"
