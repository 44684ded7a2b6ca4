"""Describes the effects that matching.py couldn't pair, as the `Difference`s that a report lists.

    extra: mail (to='ann@shop.test', subject='Receipt')
    missing: POST bank.test /charges (cents=100)
    different: orders id=3: total is 2, not 1

An extra and a missing effect on the same row, key or path are reported together, as "different".
"""

from collections.abc import Iterator
from typing import NamedTuple

from jobqueue.testing.auto.verdict.matching import Unmatched
from jobqueue.testing.auto.verdict.patterns import Patterns
from jobqueue.testing.outside.effects import LABEL, Effect, Fields, Outcome
from jobqueue.testing.outside.ignoring import ignore_patterns
from jobqueue.testing.story import Difference, DifferenceKind
from jobqueue.wording import truncate

_MAX_VALUE_CHARS = 60
_MAX_CANDIDATES = 50  # how many extra effects are compared with each missing effect


class _Candidate(NamedTuple):
    """An extra effect that may be a changed version of a missing effect, and the fields that differ."""

    effect: Effect
    mismatched: list[str]


def describe(unmatched: Unmatched, outcome: Outcome, patterns: Patterns) -> Iterator[Difference]:
    """Yield a `Difference` for each extra or missing effect of the run `outcome`."""
    extra = list(unmatched.extra)
    for expected in unmatched.missing:
        closest = _find_closest_extra_effect(expected, extra[:_MAX_CANDIDATES], outcome, patterns)
        if closest is None:
            yield _build_unpaired_difference("missing", expected)
        else:
            extra.remove(closest.effect)
            yield _build_value_difference(closest.effect, expected, closest.mismatched)
    for effect in extra:
        yield _build_unpaired_difference("extra", effect)


def _find_closest_extra_effect(
    expected: Effect, extra: list[Effect], outcome: Outcome, patterns: Patterns
) -> _Candidate | None:
    """Return the extra effect on the same row, key or path that differs least from `expected`."""
    candidates = []
    for effect in extra:
        if effect.subject != expected.subject:
            continue
        mismatched = _list_mismatched_fields(
            patterns.pattern_for(expected), effect.labelled(), outcome, patterns
        )
        if LABEL not in mismatched:
            candidates.append(_Candidate(effect, mismatched))
    return min(candidates, key=lambda candidate: len(candidate.mismatched), default=None)


def _list_mismatched_fields(pattern: Fields, fields: Fields, outcome: Outcome, patterns: Patterns) -> list[str]:
    """Return the names of the fields that don't fit the pattern, or that only one of the two has."""
    names = []
    for name in pattern | fields:
        is_in_both = name in pattern and name in fields
        if not is_in_both or not patterns.fits(pattern[name], fields[name], outcome):
            names.append(name)
    return names


def _build_unpaired_difference(how: DifferenceKind, effect: Effect) -> Difference:
    message = f"{how}: {_format_effect_name(effect)}"
    if effect.fields:
        values = ", ".join(f"{name}={_format_field_value(effect, name)}" for name in effect.fields)
        message += f" ({values})"
    return Difference(how, effect.subject, message, patterns=ignore_patterns(effect))


def _build_value_difference(found: Effect, expected: Effect, names: list[str]) -> Difference:
    changes = "; ".join(
        f"{name} is {_format_field_value(found, name)}, not {_format_field_value(expected, name)}"
        for name in names
    )
    values = tuple((found.fields.get(name), expected.fields.get(name)) for name in names)
    message = f"different: {_format_effect_name(found)}: {changes}"
    missing_fields = tuple(name for name in names if name not in found.fields)
    return Difference(
        "different", found.subject, message, values, ignore_patterns(found, names), missing_fields
    )


def _format_effect_name(effect: Effect) -> str:
    label = effect.label
    if len(label) > _MAX_VALUE_CHARS:
        label = f"...{label[-_MAX_VALUE_CHARS // 2 :]}"
    return f"{effect.subject} {label}".strip()


def _format_field_value(effect: Effect, name: str) -> str:
    if name not in effect.fields:
        return "untouched"
    return truncate(repr(effect.fields[name]), _MAX_VALUE_CHARS, "...")
