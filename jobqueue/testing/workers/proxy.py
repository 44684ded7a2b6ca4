"""The base class of the stand-ins that a test gets from `trial.watch` and `trial.connect`.

A `Proxy` behaves like its target, even for `isinstance`. The subclasses in watched.py, watched_lock.py and
databases/connections.py intercept the calls that become steps.
"""

from typing import Any


class Proxy:
    """A transparent proxy that forwards attribute access to its target.

    Subclasses intercept the calls that become steps.
    """

    # Our own attributes have this prefix, because each one hides the target's attribute of the same name.
    _proxy_target: Any
    _proxy_unwraps_as_argument = False
    """Whether a watched call that gets this proxy as an argument passes on the target instead."""

    def __init__(self, target: object) -> None:
        self.__dict__["_proxy_target"] = target  # an assignment would go to the target

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return type(self._proxy_target)  # for the job's `isinstance`

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_proxy_"):  # `copy` asks before there is a target
            raise AttributeError(name)
        return getattr(self._proxy_target, name)

    def __setattr__(self, name: str, value: object) -> None:
        setattr(self._proxy_target, name, value)

    def __eq__(self, other: object) -> bool:
        return bool(self._proxy_target == (other._proxy_target if isinstance(other, Proxy) else other))

    def __hash__(self) -> int:
        return hash(self._proxy_target)

    def __bool__(self) -> bool:
        return bool(self._proxy_target)

    def __repr__(self) -> str:
        return repr(self._proxy_target)

    def __str__(self) -> str:
        return str(self._proxy_target)


def unwrapped(argument: object) -> object:
    """Return a proxy's target if its `_proxy_unwraps_as_argument` is set, or else the argument itself."""
    if isinstance(argument, Proxy) and argument._proxy_unwraps_as_argument:  # noqa: SLF001 - a helper of the class
        return argument._proxy_target  # noqa: SLF001
    return argument
