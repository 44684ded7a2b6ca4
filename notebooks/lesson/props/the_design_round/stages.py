"""Defines the stages of the lesson's interview, which `design.py` runs, and judges estimates.

These classes mirror the tables of `feedback/worked/the_design_round.toml`.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Self

TOLERANCE = 0.1
"""The relative error within which an estimate counts as right: in an interview you round."""


@dataclass(frozen=True, slots=True)
class Estimate:
    """A number that the learner has to estimate."""

    name: str
    answer: float
    working: str  # how to work it out
    lesson: str  # the name of the lesson that teaches it
    also: Sequence[tuple[float, str]] = ()  # other right values, each with a remark
    slips: Sequence[tuple[float, str]] = ()  # likely mistakes, each with a remark
    least: float = 0  # where the question sets a limit, a near miss below it is wrong

    def is_acceptable(self, given: float) -> bool:
        """Return whether a number is near the answer, or near another right value."""
        right_values = [self.answer, *(value for value, _remark in self.also)]
        return given >= self.least and any(_is_near(given, value) for value in right_values)

    def describe_verdict(self, given: float) -> str:
        """Return feedback that says whether an estimate is right, and how to calculate it.

        For a wrong estimate, the feedback names the likely mistake.
        """
        if self.is_acceptable(given):
            return f"✓ `{self.name}`: {_find_matching_remark(given, self.also)}{self.working}"
        slips = list(self.slips)
        for factor in (10**3, 10**6, 10**9):
            remark = f"That's off by a factor of {factor:,}: check the units."
            slips += [(self.answer * factor, remark), (self.answer / factor, remark)]
        return f"✗ `{self.name}`: you said {given:,}. {_find_matching_remark(given, slips)}{self.working}"


@dataclass(frozen=True, slots=True)
class AnswerPoint:
    """One point of a stage's worked answer."""

    title: str
    text: str
    lesson: str  # the name of the lesson that teaches it
    listing: str = ""  # code to show below it, collapsed
    detail: str = ""  # what explains that code


@dataclass(frozen=True, slots=True)
class StageText:
    """One stage of the interview."""

    title: str
    minutes: int
    estimates: dict[str, Estimate]  # by name
    points: list[AnswerPoint]
    has_diagram: bool  # whether its worked answer starts with the architecture diagram
    growth: Sequence[str] = ()  # the steps from the smallest design to that diagram

    @classmethod
    def from_toml(cls, table: Mapping[str, Any]) -> Self:
        """Build a stage from one entry of the TOML file's `stages`."""
        return cls(
            title=table["title"],
            minutes=table["minutes"],
            estimates={name: Estimate(name, **fields) for name, fields in table["numbers"].items()},
            points=[AnswerPoint(**fields) for fields in table["points"]],
            has_diagram=bool(table.get("diagram")),
            growth=table.get("growth", ()),
        )


def _is_near(given: float, answer: float) -> bool:
    return math.isclose(given, answer, rel_tol=0, abs_tol=TOLERANCE * answer)


def _find_matching_remark(given: float, remarks: Iterable[tuple[float, str]]) -> str:
    """Return the feedback for an estimate, given pairs of a value and its remark.

    The result is the remark of the first value near `given`, with a trailing space, or "" if no value is near.
    """
    return next((f"{remark} " for value, remark in remarks if _is_near(given, value)), "")
