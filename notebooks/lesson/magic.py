"""The cell magic `%%exercise newest_wins`, which saves the cell as the answer file and checks it.

The file is the one that `jobkit start` makes, and the report comes from `jobkit check`, run
in a process of its own. So the verdict doesn't depend on the state of the notebook's kernel.
A browser has no processes, so there the command runs in the kernel (`browser.py`).
After the check the cell also runs in the kernel, so that later cells can call the answer.
"""

import os
import re
import subprocess
from pathlib import Path
from typing import Any, NamedTuple

from exercises.cell_starter import for_a_cell
from exercises.checking import about_the_copy
from exercises.course import OWN_QUEUE, QUEUE_IDS
from exercises.course.progress import Progress, lesson_before_task
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import AnswerFile, EncodingError, declare_utf8, is_starter, source_of
from exercises.grader.judging.catalogue import Exercise, find
from exercises.grader.reports import Feedback, as_markdown
from exercises.grader.running import missing_feature, needs_the_kit
from exercises.migration import translate_exercise
from exercises.syntax import UNREADABLE, parse
from exercises.system.files import read_bytes_with_retry, write_whole
from jobqueue.installation import NO_COLORS, module_command
from lesson import browser, kernel
from lesson.definitions import define_answer_in_kernel
from lesson.display import Shown, card
from lesson.embedding import PINNED_EXERCISES
from lesson.exercise_report import (
    FailedCheck,
    build_collapsed_report,
    build_success_report,
    render_listing,
    render_markdown,
)
from lesson.kernel import IN_BROWSER
from lesson.workplace import folder

_FINISHED_EXIT_CODES = (0, 1)
"""The exit codes of a check that didn't have to stop the answer. Any other answer could hang the kernel."""
_NOT_RUN = "Your code could hang, so it wasn't run in the notebook. Other cells still see the old version.\n\n"
_LAST_WRITTEN_TEXT: dict[Path, str] = {}
"""The text that this kernel last wrote to each answer file. Any other content is backed up first."""


def register(shell: Any) -> None:
    """Register the `%%exercise` magic with an IPython shell, unless `shell` is None."""
    if shell is not None:
        kernel.make_history_private(shell)
        shell.register_magic_function(exercise, magic_kind="cell", magic_name="exercise")
        if IN_BROWSER:
            browser.register_jobkit_commands(shell)
        if _pad_empty_exercise_cell not in shell.input_transformers_cleanup:
            shell.input_transformers_cleanup.insert(0, _move_magic_to_first_line)
            shell.input_transformers_cleanup.append(_pad_empty_exercise_cell)


def _move_magic_to_first_line(lines: list[str]) -> list[str]:
    r"""Move `%%exercise` to the cell's first line, the only place where IPython recognizes a cell magic.

    >>> _move_magic_to_first_line(["# Ada\n", "%%exercise newest_wins\n", "x = 1\n"])
    ['%%exercise newest_wins\n', '# Ada\n', 'x = 1\n']
    """
    index = next((index for index, line in enumerate(lines) if line.startswith("%%exercise ")), 0)
    if index == 0:
        return lines
    try:
        parse("".join(lines[:index]))
    except UNREADABLE:  # the line is inside a string, or below another magic
        return lines
    return [lines[index], *lines[:index], *lines[index + 1 :]]


def _pad_empty_exercise_cell(lines: list[str]) -> list[str]:
    r"""Add a blank line to an empty `%%exercise` cell, because IPython rejects a cell magic without a body.

    >>> _pad_empty_exercise_cell(["%%exercise newest_wins\n"])
    ['%%exercise newest_wins\n', '\n']
    """
    is_empty = lines and lines[0].startswith("%%exercise ") and not "".join(lines[1:]).strip()
    return [lines[0].rstrip("\n") + "\n", "\n"] if is_empty else lines


def exercise(line: str, cell: str) -> Shown:
    """Handle `%%exercise NAME` by saving the cell as the learner's answer to that exercise, and checking it.

    An empty cell is instead filled with the saved answer, or with the starter code if there is none. A cell
    with unchanged starter code never overwrites an answer that was begun elsewhere. That answer is put into the
    cell and checked.
    """
    try:
        chosen = find(translate_exercise(line.strip().lower()))
        if IN_BROWSER and (feature := missing_feature(chosen)):
            message = needs_the_kit(chosen.short, feature)
            return Shown(
                card([render_listing(message), browser.render_site_link("get", "Get the kit")]), message
            )
        answer = AnswerFile.of(chosen, folder())
        is_empty = not cell.strip()
        if chosen.grows_from and (is_empty or _is_starter_code(cell, chosen)):
            return (
                _fill_cell_with_code(answer, chosen, with_task=True)
                if answer.read_learner_code(chosen)
                else _fill_cell_from_prior_answer(answer, chosen)
            )
        if is_empty or (_is_starter_code(cell, chosen) and _has_external_edits(answer, chosen)):
            return _fill_cell_with_code(answer, chosen, with_task=is_empty)
        notes = _write_answer(answer, cell, chosen)
    except (ExerciseError, OSError) as problem:
        return Shown(card([render_listing(str(problem))], right=False), str(problem))
    return _check_saved_answer(answer, chosen, cell, notes)


def _check_saved_answer(answer: AnswerFile, chosen: Exercise, cell: str, notes: str) -> Shown:
    """Check the saved answer, and define its names in the kernel.

    `cell` is the answer's text. `notes` is shown above the report.
    """
    if not IN_BROWSER or kernel.find_ipython_shell() is None:
        return _run_check_and_build_report(answer, chosen, cell, notes)
    from IPython.display import display  # noqa: PLC0415 - only a notebook gets here

    if not answer.task.exists():  # the last hint points to this file
        answer.start(chosen)
    display(_run_check_and_build_report(answer, chosen, cell, notes))
    return browser.render_report_footer(chosen, answer.path)


def _run_check_and_build_report(answer: AnswerFile, chosen: Exercise, cell: str, notes: str) -> Shown:
    shown_before = Progress.read(folder()).of(chosen.id).task_shown
    with kernel.status_line() as show_status:
        show_status("Checking your code ...")
        check = _run_jobkit_command("check", chosen, "--in-cell", "--as-feedback")
    feedback = Feedback.from_output(check.output)
    if (shell := kernel.find_ipython_shell()) is not None:
        notes += _explain_notebook_only_name(feedback.undefined_name, shell)
        notes += (
            define_answer_in_kernel(shell, f"\n{cell}", answer.path)
            if check.exit_code in _FINISHED_EXIT_CODES
            else _NOT_RUN
        )
    if check.exit_code == 0:
        return build_success_report(notes, feedback, chosen, folder())

    progress = Progress.read(folder())
    number = progress.current_task(chosen)
    task = as_markdown(chosen, number, shown_before=shown_before) if chosen.task_by_task else ""
    if chosen.id in PINNED_EXERCISES:
        return build_collapsed_report(notes, feedback, task)
    lesson = None
    if chosen.id in QUEUE_IDS and feedback.task_done:
        lesson = lesson_before_task(progress, number, chosen.short)
    pay_once = None
    # In a browser, `browser.render_report_footer` says where that step runs.
    if chosen.id == OWN_QUEUE and feedback.task_done and progress.is_pay_once_due() and not IN_BROWSER:
        from webui.cli.learn.board_link import pay_once_line  # noqa: PLC0415 - the HTTP client is slow to load

        pay_once = pay_once_line(chosen, answer)
    return FailedCheck(
        notes,
        feedback,
        chosen.short,
        lambda: _run_jobkit_command("hint", chosen).output,
        task,
        lesson=lesson,
        pay_once=pay_once,
    )


def _explain_notebook_only_name(name: str, shell: Any) -> str:
    """Explain a NameError for a name that the notebook has, but the answer's cell doesn't."""
    if name not in shell.user_ns:
        return ""
    return f"The checks only see the code in this cell. Import or define {name} in this cell too.\n\n"


class _CommandResult(NamedTuple):
    output: str
    exit_code: int


def _run_jobkit_command(command: str, chosen: Exercise, *options: str) -> _CommandResult:
    """Run a `jobkit` command on an exercise, and return its output and exit code.

    The output refers to lines of the cell instead of the answer file. With --in-cell, the line numbers count
    the magic's line too.
    """
    arguments = (command, chosen.short, *options)
    output, exit_code = (
        browser.run_jobkit_in_kernel(arguments) if IN_BROWSER else _run_jobkit_in_subprocess(arguments)
    )
    output = re.sub(rf"answers[/\\]+{chosen.id}\.py:(\d+)", r"line \1 of this cell", output)
    return _CommandResult(output, exit_code)


def _run_jobkit_in_subprocess(arguments: tuple[str, ...]) -> tuple[str, int]:
    done = subprocess.run(  # noqa: S603 - our own command
        module_command("webui.cli", *arguments),
        cwd=folder(),
        env=os.environ | NO_COLORS | {"PYTHONIOENCODING": "utf-8"},  # to a pipe, Windows writes its code page
        capture_output=True,
        encoding="utf-8",
        errors="replace",
        check=False,
    )
    return done.stdout + done.stderr, done.returncode


def _is_starter_code(text: str, exercise: Exercise) -> bool:
    """Return whether a text is an exercise's unchanged starter code, in its file or its notebook version."""
    return bool(text.strip()) and is_starter(text, exercise.text("starter.py"))


def _has_external_edits(answer: AnswerFile, exercise: Exercise) -> bool:
    """Return whether the answer file was edited outside this kernel, and differs from the starter code."""
    if not answer.path.exists():
        return False
    text = _read_answer_text(answer)
    return (
        not _is_starter_code(text, exercise) and text.strip() != _LAST_WRITTEN_TEXT.get(answer.path, "").strip()
    )


def _write_answer(answer: AnswerFile, cell: str, exercise: Exercise) -> str:
    """Write the cell to the answer file, after backing up any code that was saved from elsewhere.

    Return a note about the backup, or "" if none was needed.
    """
    cell = declare_utf8(cell)
    backup: Path | None = None

    def back_up_external_edits() -> None:
        nonlocal backup
        try:
            differs = (
                _has_external_edits(answer, exercise) and _read_answer_text(answer).strip() != cell.strip()
            )
        except EncodingError:
            differs = True
        if differs:
            backup = answer.keep()

    try:
        # The backup waits until the new text is written, so that a full disk leaves the old file in place.
        write_whole(answer.path, cell, before_replacing=back_up_external_edits)
    except OSError as problem:
        moved = f"\n\nThe previous {answer.path.name} was saved as {backup.name}." if backup else ""
        raise ExerciseError(f"Your code wasn't saved or checked: {problem}{moved}") from problem
    _LAST_WRITTEN_TEXT[answer.path] = cell
    return f"The previous {answer.path.name} was saved as {backup.name}.\n\n" if backup else ""


def _read_answer_text(answer: AnswerFile) -> str:
    return source_of(read_bytes_with_retry(answer.path), answer.path.name)


def _fill_cell_from_prior_answer(answer: AnswerFile, exercise: Exercise) -> Shown:
    """Fill the cell with the learner's answer to the earlier exercise that this exercise builds on.

    If there is no such answer, the cell stays unchanged, so a later run tries again.
    """
    text = answer.read_starter(exercise)
    message = about_the_copy(exercise, answer, in_cell=True)
    if _is_starter_code(text, exercise):
        return Shown(card([render_markdown(message)]), message)
    shell = kernel.find_ipython_shell()
    if shell is None:
        instructions = f"{message} Put this into the cell:\n\n{text}"
        return Shown(card([render_listing(instructions)]), instructions)
    shell.set_next_input(f"%%exercise {exercise.short}\n{text}", replace=True)
    message += f"\n\nWrite the code for this task in the cell, then run it again.\n\n{as_markdown(exercise, 1)}"
    return Shown(card([render_markdown(message)]), message)


def _fill_cell_with_code(answer: AnswerFile, exercise: Exercise, *, with_task: bool) -> Shown:
    """Replace the cell's content with the saved answer, or with the starter if there is no answer.

    Outside a notebook, show that code instead.
    """
    starter = exercise.text("starter.py")
    text = _read_answer_text(answer) if answer.path.exists() else starter
    if _is_starter_code(text, exercise):
        text = for_a_cell(starter)
    what = "your code so far" if answer.path.exists() else "the starter"
    shell = kernel.find_ipython_shell()
    if shell is None:
        instructions = f"Here is {what}. Put it into the cell.\n\n{text}"
        return Shown(card([render_listing(instructions)]), instructions)
    shell.set_next_input(f"%%exercise {exercise.short}\n{text}", replace=True)
    if not _is_starter_code(text, exercise):
        return _check_saved_answer(answer, exercise, text, "The cell now has your saved code.\n\n")
    message = "The cell now has the starter. Fill in the missing code, then run the cell again."
    if exercise.task_by_task:
        message += f"\n\n{as_markdown(exercise, Progress.read(folder()).current_task(exercise))}"
    elif with_task:
        message += f" This is the task:\n\n{exercise.text('task.md')}"
    return Shown(card([render_markdown(message)]), message)
