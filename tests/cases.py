"""Which cases of a long list run each time, and texts as they were when somebody last read them."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping
    from pathlib import Path


def slow(*values: Any) -> Any:
    """Return one case of a test, marked so that `make test` leaves it out."""
    return pytest.param(*values, marks=pytest.mark.slow)


def weekly(*values: Any) -> Any:
    """Return one case of a test, marked so that the check of each commit leaves it out."""
    return pytest.param(*values, marks=pytest.mark.weekly)


def weekly_except(samples: Collection[str], cases: Collection[str]) -> list[Any]:
    """Return all cases. The samples run for each commit, and the others each week."""
    assert set(samples) <= set(cases)
    return [case if case in samples else weekly(case) for case in cases]


def one_in(step: int, cases: Iterable[Any]) -> list[Any]:
    """Return all cases; of each `step` in a row the first runs in `make test`, the others are heavy runs.

    >>> [len(case.marks) for case in one_in(3, "abcd")]
    [0, 1, 1, 0]
    """
    marked = enumerate((case if isinstance(case, tuple) else (case,)) for case in cases)
    return [pytest.param(*case, marks=[pytest.mark.long] if number % step else []) for number, case in marked]


def differences(path: Path, texts: Mapping[str, str], *, rewrite: bool) -> list[tuple[str, str, str]]:
    """Return each text that is another in the file: its name, and both. On request, write the file first."""
    if rewrite:
        parts = (f"=== {name}\n{text}" for name, text in texts.items())
        path.write_text("".join(parts), encoding="utf-8")
    _, *found = re.split(r"^=== (.*)\n", path.read_text(encoding="utf-8"), flags=re.MULTILINE)
    agreed = dict(zip(found[::2], found[1::2], strict=True))
    names = dict.fromkeys([*texts, *agreed])
    both = [(name, agreed.get(name, ""), texts.get(name, "")) for name in names]
    return [(name, old, new) for name, old, new in both if old != new]
