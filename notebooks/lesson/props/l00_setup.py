"""Lesson 00's opening pictures, and its check that everything the lessons need is installed."""

import sys
from collections.abc import Callable, Iterable
from importlib import import_module
from importlib.metadata import PackageNotFoundError, version
from typing import NamedTuple

from jobqueue.simulation.drawing.svg import tag
from lesson.display import IN_BROWSER, Shown, card
from lesson.scenes import Bar, Lane, halves, lanes

_SAVE_MILLIS = 100
_OLDEST_PYTHON = (3, 11)
_WITH_JUPYTER = "Stop Jupyter, and start it from the kit's folder with: make lab"
_AGAIN = "In the kit's folder, run: make clean, then: make lab"


class Finding(NamedTuple):
    """The result of checking one requirement. If it's missing, `found` is None and `advice` says what to do."""

    what: str
    needed_for: str
    found: str | None
    advice: str


def two_requests(mail_millis: int, *, work: str = "sends the email", icon: str = "mail") -> Shown:
    """Draw a request that does slow work itself, and one that leaves it to a worker."""
    save = Bar("plain", 0, _SAVE_MILLIS, "save")
    mail = Bar("run", _SAVE_MILLIS, _SAVE_MILLIS + mail_millis, "")
    later = mail._replace(words=f"the worker {work}")
    page = ("ok", "✓ page")
    rows = [
        Lane(
            "person",
            "No queue",
            f"waits {mail.end / 1000} s",
            [save, mail._replace(words=f"your site {work}")],
            page,
        ),
        Lane("person", "With a queue", f"waits {save.end / 1000} s", [save], page),
        Lane(icon, "Meanwhile", "nobody waits", [later], ("run", "")),
    ]
    return halves(lanes(rows), [], ["When does Ada see the next page?"])


def slow_report(report_millis: int) -> Shown:
    """Draw a request that makes a report itself, and one that leaves it to a worker."""
    return two_requests(report_millis, work="makes the report", icon="report")


def three_programs() -> Shown:
    """Draw your site, the queue and a worker, with the four calls between them."""
    alone = "a program of its own"
    rows = [
        ("plain", "Your site", alone),
        ("", "↓ 1. submits a job", "↑ 4. reads the result"),
        ("ready", "The queue (a database)", "keeps the jobs, in a file or on a server"),
        ("", "↓ 2. gives a job when the worker asks", "↑ 3. the worker reports the result"),
        ("run", "A worker", alone),
    ]
    html = []
    for look, first, second in rows:
        if look:
            note = tag("div", second, style="font-weight:400")
            html.append(tag("div", raw=tag("b", first) + note, cls=f"jk-bar jk-{look}", style="padding:8px"))
        else:
            arrows = "".join(tag("span", words, style="flex:1;text-align:center") for words in (first, second))
            html.append(tag("div", raw=arrows, style="display:flex;gap:12px"))
    text = (
        "Your site submits a job to the queue, a database. A worker asks the queue for a job, and reports the "
        "result to it. Your site reads the result there. The site and the worker are separate programs."
    )
    return halves(Shown("".join(html), text), [], ["Three parts"])


def problems() -> Shown | None:
    """Say what to do if something that the lessons need is missing, and else show nothing."""
    return installed() if any(finding.found is None for finding in look()) else None


def installed() -> Shown:
    """Look for everything that the lessons need, and say what to do about what is missing."""
    findings = look()
    missing = [finding for finding in findings if finding.found is None]
    ending = "Everything is here." if not missing else f"{len(missing)} of {len(findings)} missing: see above."
    text = "\n".join([*map(_line, findings), ending])
    rows = tag("table", raw="".join(map(_row, findings)), style="margin:0")
    return Shown(card([rows, tag("b", ending)], right=not missing), text, essay="")


def look() -> list[Finding]:
    """Check each requirement of the lessons, such as Python's version, and return the findings."""
    python = f"{sys.version_info.major}.{sys.version_info.minor}"
    new_enough = sys.version_info >= _OLDEST_PYTHON
    always = [
        Finding("Python", "everything", python if new_enough else None, "Install Python 3.11 or newer."),
        _package("jobkit", "the queue itself", _AGAIN),
    ]
    if IN_BROWSER:  # the board and the exercises need an installed kit, and the lesson says so there
        return always
    return [
        *always,
        _package("jupyterlab", "these notebooks", _WITH_JUPYTER),
        _package("ipywidgets", "buttons; without it you type your guesses", _WITH_JUPYTER),
        _working("board", "watching a queue", lambda: import_module("webui").create_app() and "ready", _AGAIN),
        _working("exercises", "building one yourself", _exercises, _AGAIN),
    ]


def _package(name: str, needed_for: str, advice: str) -> Finding:
    try:
        return Finding(name, needed_for, version(name), advice)
    except PackageNotFoundError:
        return Finding(name, needed_for, None, advice)


def _working(what: str, needed_for: str, attempt: Callable[[], str], advice: str) -> Finding:
    try:
        return Finding(what, needed_for, attempt(), advice)
    except Exception as problem:  # whatever is broken, the learner needs a sentence and no traceback
        return Finding(what, needed_for, None, f"{advice} ({type(problem).__name__}: {problem})")


def _exercises() -> str:
    every = import_module("exercises.grader.judging.catalogue").catalogue()
    if not every:
        raise LookupError("no exercise was found")
    return ", ".join(exercise.short for exercise in every)


def _line(finding: Finding) -> str:
    mark = "ok     " if finding.found is not None else "MISSING"
    return f"{mark}  {finding.what:<11} {_state(finding)}"


def _state(finding: Finding) -> str:
    if finding.found is None:
        return f"needed for {finding.needed_for}. {finding.advice}"
    return f"{finding.found}, for {finding.needed_for}"


def _row(finding: Finding) -> str:
    mark = "✓" if finding.found is not None else "✗ missing"
    cells: Iterable[str] = (mark, finding.what, _state(finding))
    style = "text-align:left;vertical-align:top;padding:2px 14px 2px 0"
    return tag("tr", raw="".join(tag("td", cell, style=style) for cell in cells))
