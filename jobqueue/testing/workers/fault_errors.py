"""Chooses the exception that a job gets when an error or a lost reply is injected.

A job catches its client's own exceptions, so each library's hooks name them, as in
`FaultErrors(on_error=requests.ConnectionError, on_lost_reply=requests.ReadTimeout)`.
"""

from typing import NamedTuple, Self

from jobqueue.testing.story import ERROR, Line

Raises = type[BaseException] | BaseException | None
"""An exception or its class. None asks for the built-in default."""


class FaultErrors(NamedTuple):
    """What the faults of one kind of call raise.

    Attributes:
        on_error: for a call that fails without an effect; by default `ConnectionError`.
        on_lost_reply: for a call that takes effect and then fails; by default `TimeoutError`.
    """

    on_error: Raises = None
    on_lost_reply: Raises = None

    @classmethod
    def both(cls, raises: Raises) -> Self:
        """Return the errors of a client that raises the same for both faults."""
        return cls(on_error=raises, on_lost_reply=raises)

    def exception_for(self, step: Line) -> BaseException:
        """Return the exception to raise for a step's fault."""
        raises = self.on_error if step.fault == ERROR else self.on_lost_reply
        if isinstance(raises, BaseException):
            return raises.with_traceback(None)  # the same object can have been raised before

        default = ConnectionError if step.fault == ERROR else TimeoutError
        kind = raises or default
        try:
            return kind(step.name)
        except TypeError:  # many clients' exceptions want a request and a response, so skip `__init__`
            return kind.__new__(kind, step.name)
