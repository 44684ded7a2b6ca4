"""Names the arguments of a call to a learner's own queue, for the pictures that show such calls."""

from collections.abc import Mapping, Sequence
from typing import Any

PARAMETERS = {
    "submit": ("type", "payload", "priority", "run_at_millis", "tenant", "request_key"),
    "poll": ("worker_id", "lease_millis"),
    "renew": ("job_id", "token", "lease_millis"),
    "complete": ("job_id", "token"),
    "fail": ("job_id", "token", "error"),
    "retry_dead": ("job_id",),
    "cancel": ("job_id",),
}
"""The parameters of each method that changes a learner's own queue, as part one and part two name them."""


def named_arguments(names: Sequence[str], args: Sequence[Any], options: Mapping[str, Any]) -> dict[str, Any]:
    """Map a call's positional and keyword arguments to the parameter names in `names`.

    A learner may have renamed a parameter, so unknown keywords are assigned by position.

    >>> named_arguments(PARAMETERS["fail"], ["J1"], {"error": "oops", "tok": "a1"})
    {'job_id': 'J1', 'token': 'a1', 'error': 'oops'}
    """
    known = {name: value for name, value in options.items() if name in names}
    others = [*args, *(value for name, value in options.items() if name not in names)]
    return dict(zip([name for name in names if name not in known], others, strict=False)) | known
