"""Supports notebooks in JupyterLite, which run `jobkit` in the kernel and link to the course's site.

`jobkit site --lite` puts JupyterLite into a folder of the course's site.
The site's page "Build your own queue" has its own answer.
"""

import io
import json
import shlex
import sys
from base64 import b64encode
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from importlib import import_module
from pathlib import Path
from typing import Any, TextIO
from urllib.parse import urljoin

from exercises import grader
from exercises.course import COURSE, OWN_QUEUE, CourseStep
from exercises.course.progress import Progress
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.running import PAGE, TooSlow, watchdog
from jobqueue.display.svg import tag
from lesson.display import Shown, card
from lesson.workplace import folder

_COMMANDS = ("check", "hint", "solution")
"""The commands of `jobkit` that work in a browser."""
_MAX_DEMO_SECONDS = 10
_NO_THREADS_MESSAGE = (
    "This check needs threads, which this notebook doesn't have. Run it on the exercise's page."
)


def register_jobkit_commands(shell: Any) -> None:
    """Let a cell run `!jobkit ...`.

    The command also works without the `!`, because reports print it as it's typed in a terminal.
    """
    shell.system = _run_shell_command
    shell.register_magic_function(lambda line: _run_shell_command(f"jobkit {line}"), magic_name="jobkit")


def _run_shell_command(line: str) -> None:
    """Run a cell's `!jobkit ...` line in this kernel, or print which commands a browser supports."""
    match shlex.split(line, comments=True):
        case ["jobkit", command, *arguments] if command in _COMMANDS:
            output = _TextOnlyStream(sys.stdout)
            with redirect_stdout(output), redirect_stderr(output):
                _run_jobkit_cli([command, *arguments])
        case _:
            sys.stdout.write(
                f"A browser has no shell. Only these !jobkit commands work here: {', '.join(_COMMANDS)}.\n"
            )


class _TextOnlyStream(io.StringIO):
    """A stream that forwards text to another stream, and rejects bytes.

    The kernel's own stream accepts bytes, so Click would send bytes, which get lost.
    """

    def __init__(self, stream: TextIO) -> None:
        super().__init__()
        self._stream = stream

    def write(self, text: str) -> int:
        length = super().write(text)  # raises for bytes
        self._stream.write(text)
        return length


def run_jobkit_in_kernel(arguments: Sequence[str]) -> tuple[str, int]:
    """Run a `jobkit` command in this kernel, and return its output and its exit code."""
    output = io.StringIO()
    with redirect_stdout(output), redirect_stderr(output):
        exit_code = _run_jobkit_cli(arguments)
    return output.getvalue(), exit_code


def _run_jobkit_cli(arguments: Sequence[str]) -> int:
    """Run the `jobkit` command line, send the progress to the site, and return the exit code."""
    from webui.cli import main  # noqa: PLC0415 - slow to load, and only exercises need it

    PAGE.no_races = _NO_THREADS_MESSAGE
    try:
        main.main(arguments, prog_name="jobkit")
    except SystemExit as end:
        send_progress_to_site(Progress.read(folder()))
        return int(end.code or 0)


@contextmanager
def limit_answer_run_time(answer: Path) -> Iterator[None]:
    """In a browser, stop the `with` block if the learner's answer file runs in it for too long.

    The block runs the answer's demo, which is its top-level code. No check runs that code, so no check can
    catch an endless loop in it. Outside a browser, the learner can use Jupyter's stop button.
    """
    if not grader.IN_BROWSER:
        yield
        return
    try:
        with watchdog(str(answer)) as dog, dog.limit(_MAX_DEMO_SECONDS):
            yield
    except TooSlow:
        sys.stdout.write(f"After the check, your cell ran for {_MAX_DEMO_SECONDS} s and was stopped.\n")


def render_report_footer(exercise: Exercise, answer: Path) -> Shown:
    """Return the links below a check's report, which download the answer and lead back to the site.

    If the next step can't run in this notebook, a card says where it can.
    """
    download_label = f"Download {answer.name} to hand in"
    content = f"data:text/x-python;base64,{b64encode(answer.read_bytes()).decode()}"
    links = [
        tag("a", download_label, href=content, download=answer.name),
        render_site_link("course", "Course map"),
    ]
    is_own_queue = exercise.id == OWN_QUEUE
    if is_own_queue:
        links.append(render_site_link("build", "Build your own queue"))
    html = tag("p", raw=" · ".join(links))

    progress = Progress.read(folder())
    last_task = exercise.tasks[-1].number
    if is_own_queue and progress.current_task(exercise) == last_task:
        note = "The step “Pay once”, which fixes the double payment, runs there too."
        html = _render_build_page_notice(f"Task {last_task}", note) + html
    elif is_own_queue and progress.is_pay_once_due():
        note = "It's your next step, and fixes the double payment."
        html = _render_build_page_notice("“Pay once”", note) + html
    return Shown(html, download_label)


def _render_build_page_notice(step: str, note: str) -> str:
    """Return an HTML card that sends the learner to the page "Build your own queue" for this step.

    The card also says how to move the code there.
    """
    page = render_site_link("build", "Build your own queue")
    where = f"{step} runs on the page {page}. {note}"
    how = (
        "That page keeps its own copy of your code. To move your code there, press <b>Download</b> below, "
        "then <b>Load a file…</b> on the page."
    )
    return card([tag("div", raw=where), tag("div", raw=how)])


def build_task_url(task: int, exercise: str = OWN_QUEUE) -> str:
    """Return the URL of a task on the site's page "Build your own queue"."""
    page = "build" if exercise == OWN_QUEUE else f"build/{exercise}"
    return f"{_read_site_url()}{page}.html?task={task}"


def render_site_link(page: str, words: str) -> str:
    """Return an HTML link to a page of the site, such as "missions/zombie"."""
    name, mark, anchor = page.partition("#")
    return tag("a", words, href=f"{_read_site_url()}{name}.html{mark}{anchor}", target="_blank", rel="noopener")


def _read_site_url() -> str:
    """Return the site's absolute URL.

    JupyterLab would treat a relative link as one of the learner's files.
    """
    worker = str(import_module("js").location.href) if grader.IN_BROWSER else ""
    return urljoin(f"{worker.rpartition('/extensions/')[0]}/", "..")


def send_progress_to_site(progress: Progress, *, with_path: bool = False) -> None:
    """Send the list of the learner's finished pages to the course's site.

    A kernel can't reach the site's storage, so this broadcasts a message that visitor.js receives. With
    `with_path`, the message includes the chosen learning path.
    """
    if not grader.IN_BROWSER:
        return
    steps = [*COURSE.steps, *map(CourseStep, COURSE.optional)]
    done = [step.key for step in steps if progress.has_done(step)]
    done += [
        f"exercises/{grader.shorten_exercise_id(name)}"
        for name in progress.exercises
        if progress.has_passed(name)
    ]

    channel = import_module("js").BroadcastChannel.new(f"progress {_read_site_url()}")
    channel.postMessage(json.dumps({"done": done, "path": progress.course.path if with_path else ""}))
    channel.close()
