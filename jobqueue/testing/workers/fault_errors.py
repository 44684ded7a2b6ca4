"""Chooses the exception that a job gets when an error or a lost reply is injected.

A job catches its client's own exceptions, so each library's hooks name them, as in
`FaultErrors(on_error=requests.ConnectionError, on_lost_reply=requests.ReadTimeout)`.

But a class rarely says whether a call took effect. So the hooks also name the library's other classes, and each
becomes a *variant* of a fault, with a move such as "error:requests.ConnectTimeout".

A hook names only what its library can raise at that call, with the attributes that the real error has.
"""

from typing import NamedTuple, Self

from jobqueue.testing.story import ERROR, LOST_REPLY, Line

Raises = type[BaseException] | BaseException | None
"""An exception or its class. None asks for the built-in default."""


class FaultErrors(NamedTuple):
    """The exceptions that injected errors and lost replies raise for one kind of call.

    Attributes:
        on_error: for a call that fails without an effect; by default `ConnectionError`.
        on_lost_reply: for a call that takes effect and then fails; by default `TimeoutError`.
        before: other errors that the client raises only if the call had no effect.
        after: other errors that it raises after the effect.
        either_way: the errors that it raises with or without an effect.
        doubtful: like `before`, but a safe job can fail with them, so they only lead to a warning.
        provoked: like `before`, but the step makes the real call under conditions in which that can raise them.
    """

    on_error: Raises = None
    on_lost_reply: Raises = None
    before: tuple[Raises, ...] = ()
    after: tuple[Raises, ...] = ()
    either_way: tuple[Raises, ...] = ()
    doubtful: tuple[Raises, ...] = ()
    provoked: tuple[Raises, ...] = ()

    @classmethod
    def both(cls, raises: Raises) -> Self:
        """Return a `FaultErrors` that uses the same exception for an error and for a lost reply."""
        return cls(on_error=raises, on_lost_reply=raises)

    def variants(self, faults: tuple[str, ...]) -> dict[str, Raises]:
        """Return the alternative exceptions for these faults, keyed by names such as "error:TimeoutError"."""
        variants: dict[str, Raises] = {}
        for fault, usual, others in (
            (ERROR, self.on_error, self.before + self.either_way + self.doubtful + self.provoked),
            (LOST_REPLY, self.on_lost_reply, self.after + self.either_way),
        ):
            if fault in faults:
                variants |= {
                    f"{fault}:{_format_error_name(other)}": other for other in others if other is not usual
                }
        return variants

    def is_doubtful(self, step: Line) -> bool:
        """Return whether a step's injected error can fail even a safe job, and so only causes a warning."""
        return step.error_class in map(_format_error_name, self.doubtful)

    def is_provoked(self, step: Line) -> bool:
        """Return whether a step's error must be provoked in the real call, instead of being raised directly."""
        return step.error_class in map(_format_error_name, self.provoked)

    def exception_for(self, step: Line) -> BaseException:
        """Return the exception to raise for a step's fault."""
        raises = self.on_error if step.fault == ERROR else self.on_lost_reply
        if step.error_class:
            raises = self.variants((ERROR, LOST_REPLY))[f"{step.fault}:{step.error_class}"]
        if isinstance(raises, BaseException):
            return raises.with_traceback(None)  # the same object can have been raised before

        default = ConnectionError if step.fault == ERROR else TimeoutError
        error_class = raises or default
        try:
            return error_class(step.name)
        except TypeError:  # many clients' exceptions want a request and a response, so skip `__init__`
            return error_class.__new__(error_class, step.name)


def _format_error_name(raises: Raises) -> str:
    """Return an error's package and class, such as "redis.TimeoutError"."""
    error_class = raises if isinstance(raises, type) else type(raises)
    return f"{error_class.__module__.partition('.')[0]}.{error_class.__name__}".removeprefix("builtins.")
