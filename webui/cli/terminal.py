"""Prints the command's output, with control characters escaped.

Names, errors and paths are untrusted text. An escape sequence in one could repaint the screen, and a line break
could begin a line that looks like ours. No other module prints.
"""

import logging
import os
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any, TextIO

import click

from exercises.escaping import escape_and_truncate
from jobqueue.installation import jobkit
from jobqueue.wording import masked

if TYPE_CHECKING:
    from exercises.grader.lines import Line, Tone

TONES: dict["Tone", dict[str, Any]] = {
    "good": {"fg": "green"},
    "bad": {"fg": "red"},
    "strong": {"bold": True},
    "quiet": {"dim": True},
}
MAX_ERROR_CHARS = 2000
_STRAY_URL = re.compile(r"(?P<error>Got unexpected extra arguments?) \(.*(?:[@=]|://|:.*:)", re.DOTALL)
"""Matches Click's error for an extra argument that may be part of a URL: it has @, =, :// or two colons."""


def say(text: str = "") -> None:
    """Print text as exactly one line, with line breaks and control characters escaped."""
    _print(escape_and_truncate(text, len(text)))


def say_lines(text: str) -> None:
    """Print text with its line breaks intact, and all other control characters escaped."""
    _print(_escape_lines(text))


def show(lines: Iterable["Line"]) -> None:
    """Print a report's lines, in color if the output is a terminal."""
    for line in lines:
        _print(click.style(line.text, **TONES.get(line.tone, {})))


def print_to_stderr(text: str) -> None:
    """Print one line to standard error, so that it doesn't mix with output that a program reads."""
    click.echo(escape_and_truncate(text), err=True)


@contextmanager
def status_line() -> Iterator[Callable[[str], None]]:
    """Yield a function that shows a wait's progress in one short line, which is erased on exit.

    Only a terminal gets the line.
    """
    shown = ""

    def replace_line(text: str) -> None:
        nonlocal shown
        if sys.stderr is not None and sys.stderr.isatty():
            blanks = " " * len(f"{shown}^C")  # a terminal echoes Ctrl-C behind the line
            click.echo(f"\r{blanks}\r{text}", nl=False, err=True)
            shown = text

    try:
        yield replace_line
    finally:
        replace_line("")


def print_if_open(text: str, out: TextIO) -> None:
    """Print text to a stream, and ignore the error if the stream is closed."""
    with suppress(OSError, ValueError):
        _print(_escape_lines(text), out)


def _print(text: str, out: TextIO | None = None) -> None:
    """Print text that is already escaped, in ASCII if the stream can't encode it."""
    color = False if os.environ.get("NO_COLOR") else None
    try:
        click.echo(text, out, color=color)
    except UnicodeEncodeError:
        click.echo(text.encode("ascii", "backslashreplace").decode(), out, color=color)


def _escape_lines(text: str) -> str:
    return "\n".join(escape_and_truncate(line, len(line)) for line in text.removesuffix("\n").split("\n"))


class EscapingGroup(click.Group):
    """A command group that escapes control characters in its error messages and in log records."""

    def make_context(self, *args: Any, **more: Any) -> click.Context:
        """Parse the arguments, with control characters escaped in errors and log records."""
        if logging.lastResort is not None:
            logging.lastResort.setFormatter(EscapingFormatter())
        with _escape_click_errors():
            return super().make_context(*args, **more)

    def invoke(self, ctx: click.Context) -> Any:
        """Run the subcommand, with control characters escaped in its errors."""
        with _escape_click_errors():
            return super().invoke(ctx)


@contextmanager
def _escape_click_errors() -> Iterator[None]:
    try:
        yield
    except click.exceptions.NoArgsIsHelpError:
        raise  # its message is our own help, which has many lines
    except click.ClickException as error:
        # Set through `vars`, because Click declares `message` as final.
        vars(error)["message"] = escape_and_truncate(_hide_password(error.message), MAX_ERROR_CHARS)
        raise


def _hide_password(message: str) -> str:
    """Return a Click error message with any password in it hidden.

    If the error quotes an unexpected argument that may be part of a URL, the whole argument is left out. The
    shell may have split the URL anywhere, so no part of it is safe to show.
    """
    if match := _STRAY_URL.match(message):
        return (
            f"{match['error']}, not shown because it may contain a password. Put a URL in quotes, after its "
            "option."
        )
    return masked(message)


class EscapingFormatter(logging.Formatter):
    """A log formatter that escapes control characters, also in tracebacks, which quote error messages."""

    def format(self, record: logging.LogRecord) -> str:
        """Format the record with control characters escaped.

        Lines after the first are indented, so that they can't be mistaken for jobkit's own log lines.
        """
        return _escape_lines(super().format(record)).replace("\n", "\n  ")


def format_examples(*lines: str, note: str = "") -> str:
    r"""Return the epilog for a command's help, with example lines that click doesn't rewrap and a note.

    >>> format_examples("jobkit check newest_wins")
    '\x08\nExamples:\n  jobkit check newest_wins'
    """
    indented = ["  " + line.replace("jobkit ", f"{jobkit()} ", 1) for line in lines]
    block = "\n".join(["\b", "Examples:", *indented])
    return f"{block}\n\n{note}" if note else block
