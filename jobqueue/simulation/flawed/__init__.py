"""Queues with one common mistake each, a few lines long, to be watched beside the correct queue.

expiry.py   mistakes about lease expiry
tokens.py   mistakes about tokens, and a race between two polls
retries.py  mistakes about backoff and redrives, and logs that lose something in a restart
turns.py    mistakes about which job is next
"""

from jobqueue.simulation.flawed.expiry import (
    CountsAtTheEnd,
    DatesByTheSweep,
    LateByOne,
    LeavesTheLastRunning,
    RenewalsAddUp,
    RenewsAfterTheEnd,
    SweepsOnlyInPoll,
)
from jobqueue.simulation.flawed.retries import DoublesTooEarly, JitterOnTop, KeepsAttempts, NoCap
from jobqueue.simulation.flawed.tokens import (
    BelievesAnybody,
    BelievesWhileRunning,
    ChecksThenActs,
    CountsTokensAnew,
    CountsTokensAnewAfterRedrive,
)
from jobqueue.simulation.flawed.turns import (
    KeepsCredit,
    LendsToTheHighest,
    LimitOncePerBatch,
    MovesWhileIdle,
    NoTenants,
    OneTurnForAllBands,
)

__all__ = [
    "BelievesAnybody",
    "BelievesWhileRunning",
    "ChecksThenActs",
    "CountsAtTheEnd",
    "CountsTokensAnew",
    "CountsTokensAnewAfterRedrive",
    "DatesByTheSweep",
    "DoublesTooEarly",
    "JitterOnTop",
    "KeepsAttempts",
    "KeepsCredit",
    "LateByOne",
    "LeavesTheLastRunning",
    "LendsToTheHighest",
    "LimitOncePerBatch",
    "MovesWhileIdle",
    "NoCap",
    "NoTenants",
    "OneTurnForAllBands",
    "RenewalsAddUp",
    "RenewsAfterTheEnd",
    "SweepsOnlyInPoll",
]
