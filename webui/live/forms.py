"""Reads what an operator has typed into the live pages' forms, and rewrites errors for those pages."""

import re
from collections.abc import Mapping

from flask import abort, request

from jobqueue import JobStatus
from jobqueue.arguments import check_text
from jobqueue.display.units import in_seconds
from jobqueue.errors import get_wording
from jobqueue.ids import number_of
from jobqueue.wording import DEADLINE_ADVICE, PAYLOAD_ADVICE, capitalised
from webui.api.problems import API_FIELD_NAMES
from webui.live.instants import format_utc

FILTERS = ("status", "type", "tenant", "q")
_MAX_FILTER_CHARS = 200
_MAX_NUMBER_CHARS = 17
_MAX_SECONDS = 10_000_000

# The library's advice is for programmers, but an operator has a form.
_ADVICE_FOR_OPERATORS = {
    PAYLOAD_ADVICE: "correct the payload, or check the box to redrive it unchanged",
    DEADLINE_ADVICE: "enter a new deadline",
}


def parse_job_filters(params: Mapping[str, str]) -> dict[str, str]:
    """Return the job filters in a URL query or a form. An unknown status is ignored.

    A type or tenant isn't stripped: leading and trailing whitespace is part of a name.
    """
    filters = {name: params.get(name, "") for name in FILTERS}
    filters = {name: text[:_MAX_FILTER_CHARS] for name, text in filters.items() if text.strip()}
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


def parse_dead_filters(params: Mapping[str, str]) -> dict[str, str]:
    """Return the filters for the dead letters' page from a URL query or a form.

    They have no `status`, which the page implies, and can have a `cause`.
    """
    filters = parse_job_filters(params)
    filters.pop("status", None)
    if cause := params.get("cause"):
        filters["cause"] = cause[:_MAX_FILTER_CHARS]
    return filters


def parse_pagination(params: Mapping[str, str]) -> dict[str, str]:
    """Return the pagination parameters in a URL query, or abort with 400 if they're invalid.

    `after` is the job after which the page begins, and `skip` is the number of causes to skip.
    """
    pagination = {name: params[name] for name in ("after", "skip") if params.get(name)}
    if number_of(pagination.get("after", "J1")) is None or not re.fullmatch(
        r"[0-9]{1,9}", pagination.get("skip", "0")
    ):
        abort(400, "There is no such page of jobs.")
    return pagination


def read_integer_field(field: str, default: int) -> int:
    """Read a form field that holds a whole number, or return `default` if the field is empty."""
    typed = request.form.get(field, "").strip()
    if not typed:
        return default
    if len(typed) > _MAX_NUMBER_CHARS or not re.fullmatch(r"[+-]?[0-9]+", typed, re.ASCII):
        raise ValueError(f"{field}: expected a whole number, such as 5 or -1, found {typed[:30]!a}")
    return int(typed)


def read_job_versions() -> list[int]:
    """Read each job's redrive count (`redrive_generation`) from when the submitted form was rendered.

    The counts come from a hidden field, which can be empty.
    """
    versions = request.form.get("version", "").split()
    if not all(re.fullmatch(r"[0-9]{1,15}", version) for version in versions):
        abort(400, "The form's version isn't a number, so nothing was done. Reload the page.")
    return [int(version) for version in versions]


def read_seconds_as_millis(field: str) -> int | None:
    """Read a form field that holds seconds, and return milliseconds, or None if the field is empty."""
    typed = request.form.get(field, "").strip()
    if not typed:
        return None
    is_number = len(typed) <= _MAX_NUMBER_CHARS and re.fullmatch(r"[0-9]+(\.[0-9]+)?", typed, re.ASCII)
    if not is_number or float(typed) > _MAX_SECONDS:
        raise ValueError(f"{field}: expected seconds, such as 5 or 1.5, found {typed[:30]!a}")
    return round(float(typed) * 1000)


def describe_error(error: Exception) -> str:
    """Rewrite an error's message as a sentence for the page, with dates and the form's field names.

    >>> describe_error(ValueError("request_key: is too long"))
    'RequestKey: is too long.'
    """
    text = in_seconds(get_wording(error), format_utc)
    for parameter, field in API_FIELD_NAMES.items():
        text = text.replace(f"{parameter}: ", f"{field}: ")
    for advice, replacement in _ADVICE_FOR_OPERATORS.items():
        text = text.replace(advice, replacement)
    return capitalised(text).removesuffix(".") + "."
