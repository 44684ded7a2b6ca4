"""Reads what an operator has typed into the live pages' forms, and rewrites errors for those pages."""

import re
from collections.abc import Mapping

from flask import abort, request

from jobqueue import JobStatus
from jobqueue.arguments import check_text
from jobqueue.ids import number_of
from jobqueue.wording import DEADLINE_ADVICE, PAYLOAD_ADVICE
from webui.api.problems import NAMES
from webui.live.job_path import with_dates

FILTERS = ("status", "type", "tenant", "q")
_LONGEST_FILTER = 200
_LONGEST_NUMBER = 17
_MOST_SECONDS = 10_000_000

# The library's advice is for programmers, but an operator has a form.
_ADVICE_FOR_OPERATORS = {
    PAYLOAD_ADVICE: "correct the payload, or check the box to redrive it unchanged",
    DEADLINE_ADVICE: "enter a new deadline",
}


def filters_of(params: Mapping[str, str]) -> dict[str, str]:
    """Return the job filters in a URL query or a form. An unknown status is ignored.

    A type or tenant isn't stripped: leading and trailing whitespace is part of a name.
    """
    filters = {name: params.get(name, "") for name in FILTERS}
    filters = {name: text[:_LONGEST_FILTER] for name, text in filters.items() if text.strip()}
    try:
        for name, text in filters.items():
            check_text(name, text)
    except ValueError as error:
        # A bad filter isn't ignored: more jobs would match without it, and they might all be redriven.
        abort(400, f"{error}.")
    if filters.get("status") not in set(JobStatus):
        filters.pop("status", None)
    if "q" in filters:
        filters["q"] = filters["q"].strip()
    return filters


def dead_filters_of(params: Mapping[str, str]) -> dict[str, str]:
    """Return the filters for the dead letters' page from a URL query or a form.

    They have no `status`, which the page implies, and can have a `cause`.
    """
    filters = filters_of(params)
    filters.pop("status", None)
    if cause := params.get("cause"):
        filters["cause"] = cause[:_LONGEST_FILTER]
    return filters


def place_of(params: Mapping[str, str]) -> dict[str, str]:
    """Return the pagination parameters in a URL query, or abort with 400 if they're invalid.

    `after` is the job after which the page begins, and `skip` is the number of causes to skip.
    """
    pagination = {name: params[name] for name in ("after", "skip") if params.get(name)}
    if number_of(pagination.get("after", "J1")) is None or not re.fullmatch(
        r"[0-9]{1,9}", pagination.get("skip", "0")
    ):
        abort(400, "There is no such page of jobs.")
    return pagination


def number_field(field: str, default: int) -> int:
    """Read a form field that holds a whole number, or return `default` if the field is empty."""
    typed = request.form.get(field, "").strip()
    if not typed:
        return default
    if len(typed) > _LONGEST_NUMBER or not re.fullmatch(r"[+-]?[0-9]+", typed, re.ASCII):
        raise ValueError(f"{field}: expected a whole number, such as 5 or -1, found {typed[:30]!a}")
    return int(typed)


def versions_field() -> list[int]:
    """Read the `redrive_generation` that each job had when the submitted form was rendered.

    They come from a hidden field, which can be empty.
    """
    versions = request.form.get("version", "").split()
    if not all(re.fullmatch(r"[0-9]{1,15}", version) for version in versions):
        abort(400, "The form's version isn't a number, so nothing was done. Reload the page.")
    return [int(version) for version in versions]


def millis_field(field: str) -> int | None:
    """Read a form field that holds seconds, and return milliseconds, or None if the field is empty."""
    typed = request.form.get(field, "").strip()
    if not typed:
        return None
    is_number = len(typed) <= _LONGEST_NUMBER and re.fullmatch(r"[0-9]+(\.[0-9]+)?", typed, re.ASCII)
    if not is_number or float(typed) > _MOST_SECONDS:
        raise ValueError(f"{field}: expected seconds, such as 5 or 1.5, found {typed[:30]!a}")
    return round(float(typed) * 1000)


def error_sentence(error: Exception) -> str:
    """Rewrite an error's message as a sentence for the page, with dates and the form's field names.

    >>> error_sentence(ValueError("request_key: is too long"))
    'RequestKey: is too long.'
    """
    text = with_dates(str(error))
    for parameter, field in NAMES.items():
        text = text.replace(f"{parameter}: ", f"{field}: ")
    for advice, replacement in _ADVICE_FOR_OPERATORS.items():
        text = text.replace(advice, replacement)
    return text[:1].upper() + text[1:].removesuffix(".") + "."
