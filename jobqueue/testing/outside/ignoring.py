"""Applies the option `ignore=[...]` of `crash_test` to effects, and suggests patterns for it.

A pattern can have wildcards, and names one of these:

    "shop_log"                 a table, a store or a host, with all its effects
    "shop_export.attempts"     one field
    "redis hits*"              keys of a store
    "POST search.test/query"   requests to one path
"""

import re
from collections.abc import Iterable
from dataclasses import replace
from fnmatch import fnmatchcase
from itertools import product
from pathlib import PurePath

from jobqueue.testing.outside.effects import Effect
from jobqueue.testing.story import Line


def matches_ignore(ignore: tuple[str, ...], *names: str) -> bool:
    """Return whether an `ignore` pattern matches any of the names.

    The pattern "bank" also matches "bank.charge".
    """
    return any(
        fnmatchcase(name, pattern) or name.startswith(f"{pattern}.") for pattern, name in product(ignore, names)
    )


def without_ignored(effects: Iterable[Effect], ignore: tuple[str, ...]) -> list[Effect]:
    """Return the effects, leaving out each effect or field that an `ignore` pattern matches."""
    if not ignore:
        return list(effects)
    remaining = []
    for effect in effects:
        subject = effect.subject
        if matches_ignore(ignore, subject, f"{subject} {effect.label}", subject + effect.label):
            continue
        fields = {
            name: value
            for name, value in effect.fields.items()
            if not matches_ignore(ignore, f"{subject}.{name}")
        }
        has_only_ignored_fields = effect.fields and not fields
        if not has_only_ignored_fields:
            remaining.append(replace(effect, fields=fields))
    return remaining


def ignore_patterns(effect: Effect, field_names: Iterable[str] = ()) -> tuple[str, ...]:
    """Suggest narrow `ignore` patterns that match an effect, or some of its fields.

    Numbers in the effect's label are replaced with `*`.
    """
    subject = effect.subject
    if subject == "file":  # its folder is usually a temporary one
        return ("file *" + _replace_numbers_with_stars(PurePath(effect.label).name),)
    if subject in {"redis", "cache", "s3", "dynamodb"}:
        return (f"{subject} {_replace_numbers_with_stars(effect.label)}",)
    if field_names:
        return tuple(f"{subject}.{name}" for name in field_names)
    is_request = effect.label.startswith("/")
    return (subject + _replace_numbers_with_stars(effect.label),) if is_request else (subject,)


def endpoint_pattern(line: Line) -> str:
    """Return an `ignore` pattern for a request's method, host and path, with `*` for numeric ids.

    A pattern for the whole host would hide the job's other requests too.
    """
    return line.subject + re.sub(r"/\d+(?=/|$)", "/*", request_path(line))


def request_path(request: Line) -> str:
    """Return the URL path of a request step, such as "/charges" for "POST bank.test/charges?a=1"."""
    return re.split(r"[? ]", request.words.removeprefix(request.subject))[0]


def _replace_numbers_with_stars(label: str) -> str:
    return re.sub(r"[\d\[\]]+", "*", label)  # in a pattern, brackets have a meaning of their own
