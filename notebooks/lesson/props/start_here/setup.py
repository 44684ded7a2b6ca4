"""The lesson's check that everything the lessons need is installed, with advice for what is missing."""

import sys
from collections.abc import Callable, Iterable
from importlib import import_module
from importlib.metadata import PackageNotFoundError, version
from typing import NamedTuple

from jobqueue.display.svg import tag
from jobqueue.installation import can_advise_make, lab_command
from lesson.display import Shown, card
from lesson.kernel import IN_BROWSER

_MIN_PYTHON = (3, 11)
_RESTART_ADVICE = f"Stop Jupyter, and start it from the kit's folder with: {lab_command()}"
_REINSTALL_ADVICE = (
    "In the kit's folder, run: make clean, then: make lab"
    if can_advise_make()
    else "Stop Jupyter, delete the kit's virtual environment (.venv), and install the kit again."
)


class Finding(NamedTuple):
    """The result of checking one requirement.

    If the requirement is missing, `found` is None and `advice` says what to do.
    """

    what: str
    needed_for: str
    found: str | None
    advice: str


def problems() -> Shown | None:
    """Return the installation report if a requirement of the lessons is missing, or else None."""
    findings = look()
    missing = [finding for finding in findings if finding.found is None]
    if not missing:
        return None

    ending = f"{len(missing)} of {len(findings)} missing: see above."
    text = "\n".join([*map(_format_finding_line, findings), ending])
    rows = tag("table", raw="".join(map(_render_finding_row, findings)), style="margin:0")
    return Shown(card([rows, tag("b", ending)], right=False), text, essay="")


def look() -> list[Finding]:
    """Check each requirement of the lessons, such as Python's version, and return the findings."""
    python = f"{sys.version_info.major}.{sys.version_info.minor}"
    new_enough = sys.version_info >= _MIN_PYTHON
    always = [
        Finding("Python", "everything", python if new_enough else None, "Install Python 3.11 or newer."),
        _probe_package_version("jobkit", "the queue itself", _REINSTALL_ADVICE),
    ]
    if IN_BROWSER:  # the board and the exercises need an installed kit, and the lesson says so there
        return always
    return [
        *always,
        _probe_package_version("jupyterlab", "these notebooks", _RESTART_ADVICE),
        _probe_package_version("ipywidgets", "buttons; without it you type your guesses", _RESTART_ADVICE),
        _probe_component("board", "watching a queue", _try_creating_board, _REINSTALL_ADVICE),
        _probe_component("exercises", "building one yourself", _format_exercise_names, _REINSTALL_ADVICE),
    ]


def _probe_package_version(name: str, needed_for: str, advice: str) -> Finding:
    try:
        return Finding(name, needed_for, version(name), advice)
    except PackageNotFoundError:
        return Finding(name, needed_for, None, advice)


def _probe_component(name: str, needed_for: str, attempt: Callable[[], str], advice: str) -> Finding:
    """Check a part of the kit by using it, and return the finding.

    `attempt` returns a description of what it found, or raises.
    """
    try:
        return Finding(name, needed_for, attempt(), advice)
    except Exception as problem:  # whatever is broken, the learner needs a sentence and no traceback
        return Finding(name, needed_for, None, f"{advice} ({type(problem).__name__}: {problem})")


def _try_creating_board() -> str:
    import_module("webui").create_app()
    return "ready"


def _format_exercise_names() -> str:
    exercises = import_module("exercises.grader.judging.catalogue").catalogue()
    if not exercises:
        raise LookupError("no exercise was found")
    return ", ".join(exercise.short for exercise in exercises)


def _format_finding_line(finding: Finding) -> str:
    mark = "ok     " if finding.found is not None else "MISSING"
    return f"{mark}  {finding.what:<11} {_describe_finding(finding)}"


def _describe_finding(finding: Finding) -> str:
    if finding.found is None:
        return f"needed for {finding.needed_for}. {finding.advice}"
    return f"{finding.found}, for {finding.needed_for}"


def _render_finding_row(finding: Finding) -> str:
    mark = "✓" if finding.found is not None else "✗ missing"
    cells: Iterable[str] = (mark, finding.what, _describe_finding(finding))
    style = "text-align:left;vertical-align:top;padding:2px 14px 2px 0"
    return tag("tr", raw="".join(tag("td", cell, style=style) for cell in cells))
