"""Calls the learner's `pay` in the answer's process, and returns what it asked of the bank.

A browser has no threads, so `pay` can't wait inside `bank.pay` while other workers continue. Instead, a scene's
worker runs `pay` to its end once the attempt's `Fate` is known, and passes the bank's state at the attempt's
start. Nothing is paid here. `paying.py` applies the calls to the scene's bank.
"""

import datetime
import os
import re
import sys
import time
from contextlib import redirect_stdout
from dataclasses import dataclass
from enum import StrEnum, auto
from hashlib import sha256
from io import StringIO
from types import CoroutineType, FrameType, GeneratorType, SimpleNamespace
from typing import Any, NoReturn

from exercises.grader.process.stand_ins import REAL_SETTRACE, Replacement, replace_temporarily

MAX_BANK_CALLS = 200  # to the bank, in one attempt; enough for a retry loop that gives up after a while
MAX_KEY_CHARS = 200  # characters; a longer one ends in its digest
_OUTAGE_ADVICE = "If the bank is down, don't catch the error, because your queue will retry the job."
_PROGRAMMING_ERRORS = (AttributeError, NameError, TypeError)  # nobody raises these to have an attempt retried


class Fate(StrEnum):
    """The simulated outcome of an attempt's call to `bank.pay`."""

    ANSWER = auto()
    OUTAGE = auto()
    CRASH_BEFORE = auto()  # the worker crashes before the payment is sent
    CRASH_AFTER = auto()


@dataclass(frozen=True, slots=True)
class Lease:
    """A lease with the six standard fields, as the learner's `poll` returned them."""

    job_id: str
    token: str
    type: str
    payload: str
    attempt: int
    lease_until: int

    def __getattr__(self, name: str) -> NoReturn:
        """Raise an `AttributeError` that explains why extra fields of the learner's `Lease` are missing."""
        raise AttributeError(f"The lease has no attribute {name!r}. A worker gets only the six given fields.")


class Crash(BaseException):
    """Raised inside the learner's `pay` to simulate a crash of the worker."""


class TooManyCalls(BaseException):
    """Raised to stop a `pay` that keeps calling the bank.

    An `except Exception` in its loop doesn't catch this.
    """


class Bank:
    """A fake bank that records the calls of one attempt of the learner's `pay`.

    Args:
        lease: the attempt's lease.
        fate: what happens inside `pay`.
        was_paid: whether the invoice was paid when the attempt began; None if the bank was down.
        is_paid: whether it's paid by the time that this attempt's payment arrives.
        keys: the idempotency keys that the bank knows by then.
    """

    def __init__(
        self, lease: Lease, fate: Fate, *, was_paid: bool | None, is_paid: bool, keys: list[str]
    ) -> None:
        self._lease = lease
        self._fate = fate
        self._answer = was_paid
        self._is_paid = is_paid
        self._keys = keys
        self._calls: list[tuple[str, object]] = []
        self._has_refused = False
        self._has_crashed = False

    def has_paid(self, lease: Lease) -> bool:
        """Return whether the lease's invoice is paid."""
        self._record_call("has_paid", lease, self._answer)
        if self._answer is None:
            self._raise_bank_down()
        return self._answer

    def pay(self, lease: Lease, key: object = None) -> None:
        """Pay the lease's invoice, unless an earlier payment had this key."""
        text = _format_idempotency_key(key)
        self._record_call("pay", lease, text)
        if self._fate is Fate.OUTAGE:
            self._answer = None
            self._raise_bank_down()
        if self._fate is not Fate.ANSWER:
            self._crash_worker()
        self._is_paid = self._is_paid or text not in self._keys
        self._answer = self._is_paid

    def _record_call(self, method: str, lease: Lease, value: object) -> None:
        if self._has_crashed:
            self._crash_worker()
        if lease is not self._lease:
            raise TypeError(f"bank.{method} takes the lease as its first argument, not {lease!r}")
        if len(self._calls) == MAX_BANK_CALLS:
            _raise_uncatchable(
                TooManyCalls(
                    f"It called the bank more than {MAX_BANK_CALLS} times in one attempt. {_OUTAGE_ADVICE}"
                )
            )
        self._calls.append((method, value))

    def _raise_bank_down(self) -> NoReturn:
        self._has_refused = True
        raise ConnectionError("the bank is down")

    def _crash_worker(self) -> NoReturn:
        self._has_crashed = True
        _raise_uncatchable(Crash())


class _ShiftedClocks:
    """Replacements for Python's time functions that run `seconds_ahead` ahead of the real time.

    A sleep advances them without waiting.
    """

    def __init__(self) -> None:
        self.seconds_ahead = 0.0
        real = SimpleNamespace(**vars(time))

        def now() -> float:
            return float(real.time()) + self.seconds_ahead

        def sleep(seconds: float) -> None:
            self.seconds_ahead += seconds

        class Datetime(datetime.datetime):
            @classmethod
            def now(cls, tz: datetime.tzinfo | None = None) -> Any:
                return cls.fromtimestamp(now(), tz)

            @classmethod
            def utcnow(cls) -> Any:
                return cls.now(datetime.UTC).replace(tzinfo=None)

        Datetime.__name__ = "datetime"  # for a key's repr
        functions: dict[str, object] = {
            "sleep": sleep,
            "gmtime": lambda at=None: real.gmtime(now() if at is None else at),
            "localtime": lambda at=None: real.localtime(now() if at is None else at),
            "ctime": lambda at=None: real.ctime(now() if at is None else at),
            "asctime": lambda at=None: real.asctime(at or real.localtime(now())),
            "strftime": lambda form, at=None: real.strftime(form, at or real.localtime(now())),
        }
        for name in "time", "monotonic", "perf_counter", "process_time", "thread_time", "clock_gettime":
            functions[name] = lambda *_clock_id: now()
            functions[f"{name}_ns"] = lambda *_clock_id: int(now() * 10**9)
        self.replacements: list[Replacement] = [(vars(datetime), "datetime", Datetime)]
        self.replacements += [(vars(time), name, function) for name, function in functions.items()]


class Payers:
    """Runs the learner's `pay` function for each simulated worker.

    Each worker has its own copy of the file's global variables, as it would on its own machine.
    """

    def __init__(self, source: str, path: str) -> None:
        self._code = compile(source, path, "exec", dont_inherit=True)
        self._copies: dict[str, dict[str, Any]] = {}  # by the name of a worker's process
        self._source = source
        self._clocks = _ShiftedClocks()
        self._calls: list[tuple[str, object]] = []

    def pay(self, process: str, fields: list[Any], fate: str, *known: Any) -> tuple[list[Any], bool, str]:
        """Run the learner's `pay` function for one attempt at a job.

        `known` has the `was_paid`, `is_paid` and `keys` arguments of the attempt's `Bank`. The result has three
        items: the function's calls to the bank, whether it failed because the bank was down, and the name of a
        global collection in which it looks something up (or "").
        """
        was_paid, is_paid, keys = known
        lease = Lease(*fields)
        bank = Bank(lease, Fate(fate), was_paid=was_paid, is_paid=is_paid, keys=keys)
        self._calls = bank._calls  # noqa: SLF001
        # All attempts run within a second, in one process. A key must not be the same only because of that.
        self._clocks.seconds_ahead = lease.lease_until / 1000
        with replace_temporarily(
            [*self._clocks.replacements, (vars(os), "getpid", lambda: hash(process) % 10**6)]
        ):
            names = self._load_worker_globals(process)
            pay = names.get("pay", Bank.pay)
            has_failed = _call_pay(pay, bank, lease)

        used = getattr(getattr(pay, "__code__", None), "co_names", ())
        memory = next(
            (name for name in used if self._is_collection_searched_in_source(name, names.get(name))), ""
        )
        return self._calls, has_failed, memory

    def last_calls(self) -> list[Any]:
        """Return the calls that the latest attempt made to the fake bank, even if that attempt raised."""
        return self._calls

    def keys_sent(self, attempts: list[list[Any]]) -> list[list[str | None]]:
        """Run the learner's `pay` once per attempt, and return the idempotency keys that each sent to the bank.

        Each attempt is given as its process, its lease's fields and its `Fate`. Its invoice is unpaid.
        """
        keys = []
        with redirect_stdout(StringIO()):  # the scene doesn't show these attempts
            for process, fields, fate in attempts:
                calls, _has_failed, _memory = self.pay(process, fields, fate, False, False, [])  # noqa: FBT003
                keys.append([key for method, key in calls if method == "pay"])
        return keys

    def _is_collection_searched_in_source(self, name: str, value: object) -> bool:
        looks_into_it = re.search(rf"\b(if|while|not)\b.*\b(in {name}\b|{name}\.get\()", self._source)
        return isinstance(value, set | list | dict) and bool(looks_into_it)

    def _load_worker_globals(self, process: str) -> dict[str, Any]:
        if process not in self._copies:
            self._copies[process] = {
                "__name__": "answer",
                "__file__": self._code.co_filename,  # a browser's watchdog knows the answer's frames by this
                "hash": lambda value: hash((process, value)),  # each Python has its own hashes of texts
            }
            with redirect_stdout(StringIO()):  # the file has printed that once already
                exec(self._code, self._copies[process])  # noqa: S102
        return self._copies[process]


def _call_pay(pay: Any, bank: Bank, lease: Lease) -> bool:
    """Call `pay`, and return whether it raised because the bank was down."""
    tracer = sys.gettrace()
    try:
        result = pay(bank, lease)
    except Crash:
        return False
    except Exception as error:
        if isinstance(error, _PROGRAMMING_ERRORS) or not bank._has_refused:  # noqa: SLF001
            raise
        return True
    finally:
        REAL_SETTRACE(tracer)
    if isinstance(result, CoroutineType | GeneratorType):
        result.close()
        raise TypeError("pay has to be a plain function, without async or yield")
    return False


def _raise_uncatchable(error: BaseException) -> NoReturn:
    """Raise an error that the learner's code can't catch.

    The error is raised again at the caller's next line, so a bare `except` or a `finally` doesn't run.
    """

    def raise_on_next_line(_frame: FrameType, event: str, _value: object) -> Any:
        if event == "line":
            raise error
        return raise_on_next_line

    frame: FrameType | None = sys._getframe()  # noqa: SLF001
    while frame is not None and frame.f_code is not _call_pay.__code__:
        if frame.f_globals is not globals():
            frame.f_trace = raise_on_next_line
        frame = frame.f_back
    REAL_SETTRACE(lambda *_: None)  # a frame's own tracer runs only while there is a global one
    raise error


def _format_idempotency_key(key: object) -> str | None:
    if key is None:
        return None
    text = repr(key)
    if len(text) <= MAX_KEY_CHARS:
        return text
    return text[:MAX_KEY_CHARS] + sha256(text.encode(errors="replace")).hexdigest()
