"""Detects folders like `ada` and `ada_resubmit`, which may belong to the same person."""

import re
from collections.abc import Callable, Collection

from exercises.classroom.downloads.spelling import normalize_case_and_spaces

_MONTH = r"(?:0?[1-9]|1[0-2])"
_DAY = r"(?:0?[1-9]|[12]\d|3[01])"
_MONTH_NAME = (
    r"(?:jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?"
    r"|sept?|september|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)"
)
# What people put after their name when they hand in again. After a space, Late or New is a surname.
RESUBMISSION_SUFFIX = re.compile(
    rf"""
    (?: [ _.(-]+
        (?: re-?sub\w* | redo | retry | revised | revision | corrected | corrections? | again | copy
          | latest | update | fix
          | 20\d\d[ _.-]{_MONTH}[ _.-]{_DAY} (?:[ _.T-]\d[\d_.-]*)?  # 2026-03-01, perhaps with a time
          | 20\d\d(?:0[1-9]|1[0-2])[0-3]\d                           # 20260301
          | {_DAY}[ _.-]{_DAY} (?:[ _.-]20\d\d)?                     # 1.3.2026 or 3-1
          | {_MONTH_NAME}[ _.-]?{_DAY} | {_DAY}[ _.-]?{_MONTH_NAME}
        )
      | [_(-](?:new|old|late|second)
    )
    (?:[ _-]?\d)? \)? $
    """,
    re.IGNORECASE | re.VERBOSE,
)


def build_same_person_warnings(names: Collection[str], is_enrolled: Callable[[str], bool]) -> dict[str, str]:
    """Return a warning for each name that differs from another only by a date or a word like `resubmission`.

    >>> build_same_person_warnings(["ada", "ada_redo", "bo"], is_enrolled=lambda name: False)["ada"]
    'This may be the same person as ada_redo. Each name gets a separate row.'
    """
    folded_names = set(map(normalize_case_and_spaces, names))
    names_by_stem: dict[str, list[str]] = {}
    for name in sorted(names):
        names_by_stem.setdefault(_strip_resubmission_suffix(name, folded_names), []).append(name)

    warnings = {}
    for stem, similar_names in names_by_stem.items():
        has_letters = any(map(str.isalpha, stem))
        has_variants = len(set(map(normalize_case_and_spaces, similar_names))) > 1
        if not has_letters or not has_variants or all(map(is_enrolled, similar_names)):
            continue
        first, second, *_ = similar_names
        for name in similar_names:
            other = second if name == first else first
            warnings[name] = f"This may be the same person as {other}. Each name gets a separate row."
    return warnings


def _strip_resubmission_suffix(name: str, folded_names: Collection[str]) -> str:
    """Return a name in lower case, without resubmission suffixes such as "_redo" or a date."""
    while RESUBMISSION_SUFFIX.search(name):
        name = RESUBMISSION_SUFFIX.sub("", name)
    # The number in `ada_2` is such a suffix only beside `ada`: `student_1` and `student_2` are two people.
    unnumbered = normalize_case_and_spaces(re.sub(r"[ _-]\d$", "", name))
    return unnumbered if unnumbered in folded_names else normalize_case_and_spaces(name)
