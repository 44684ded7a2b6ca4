"""The form of job ids and tokens: `J12` is the twelfth job, and `J12:3` the token of its third delivery.

A token is readable on purpose: it only shuts out earlier lease holders, and isn't a secret.
"""

import re
from collections.abc import Callable

# With a bound on its length: int() of a million digits would take a while. No leading zero, so that each
# number has one spelling.
_NUMBER = "[1-9][0-9]{0,15}"

ID_PATTERN = f"J{_NUMBER}"
_ID = re.compile(ID_PATTERN)
_GENERATION = re.compile(_NUMBER)

id_of: Callable[[int], str] = "J{}".format
"""Returns the id of the job with this number."""

token_of: Callable[[str, int], str] = "{}:{}".format
"""Returns the token of a job id and a generation."""


def job_number(job_id: str) -> int:
    """Return the number in a job id, for sorting. As text, J10 would come before J2.

    >>> sorted(["J10", "J2"], key=job_number)
    ['J2', 'J10']
    """
    return int(job_id[1:])


def number_of(job_id: str) -> int | None:
    """Return the number in a job id, or None if the id is malformed.

    >>> number_of("J12"), number_of("J012"), number_of("12")
    (12, None, None)
    """
    return job_number(job_id) if _ID.fullmatch(job_id) else None


def generation_in(token: str, job_id: str) -> int | None:
    """Return a token's generation, or None if the token is malformed or belongs to another job.

    >>> generation_in("J1:4", "J1"), generation_in("J1:04", "J1"), generation_in("J2:4", "J1")
    (4, None, None)
    """
    prefix, _, digits = token.partition(":")
    return int(digits) if prefix == job_id and _GENERATION.fullmatch(digits) else None


def job_id_in(token: str) -> str | None:
    """Return the id of the job that a token belongs to, or None if the token is malformed.

    >>> job_id_in("J1:4"), job_id_in("J1"), job_id_in("mail:4")
    ('J1', None, None)
    """
    job_id, _, digits = token.partition(":")
    return job_id if _ID.fullmatch(job_id) and _GENERATION.fullmatch(digits) else None
