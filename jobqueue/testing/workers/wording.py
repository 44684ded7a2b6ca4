"""Formats a call, its arguments and its result for a report."""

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
    """Format a call's return value for a report, such as "-> 17".

    Return "" for None.
    """
    return "" if value is None else f"-> {shown(value)}"


def call_words(name: str, args: tuple[object, ...], kwargs: Mapping[str, object]) -> str:
    """Format a call as Python source code, such as "bank.charge(17, key='a')"."""
    arguments = list(map(shown, args))
    for key, value in kwargs.items():
        arguments.append(f"{key}={shown(value)}")
    return f"{name}({', '.join(arguments)})"
