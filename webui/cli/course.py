"""The commands `jobkit progress` and `jobkit review`: where you are in the course, and your missed guesses."""

import re
from collections.abc import Iterator
from pathlib import Path

import click

from exercises.course import FEW_GUESSES, PATHS, READ_AT_THE_END
from exercises.grader.judging.answers import workplace
from exercises.grader.judging.catalogue import catalogue
from exercises.grader.lines import Line, wrapped
from exercises.grader.progress import portable
from exercises.grader.progress.outlook import Outlook, outlook
from exercises.grader.progress.progress_file import Progress
from exercises.grader.progress.standing import Standing
from exercises.grader.reports import report
from webui.cli.checking import is_rehearsed
from webui.cli.exercises import explained, keep, warn
from webui.cli.terminal import examples, say, show
from webui.course.questions import Question, missed_questions


@click.command(
    epilog=examples(
        "jobkit progress",
        "jobkit progress --path interview      to choose a path through the course",
        "jobkit progress --export mine.json    to continue on another machine",
        "jobkit progress --import mine.json    on that machine",
    )
)
@click.option(
    "--path",
    "path",
    type=click.Choice(list(PATHS)),
    help=f"Choose your path. {'; '.join(f'{name}: {path.title}' for name, path in PATHS.items())}.",
)
@click.option("--export", "to", type=click.Path(path_type=Path), help="Also save your progress to a new file.")
@click.option(
    "--import",
    "source",
    type=click.Path(path_type=Path),
    help="Add the progress in a file. The better result counts.",
)
@explained
def progress(to: Path | None, source: Path | None, path: str | None = None) -> None:
    """Show how far you are, and where to go on."""
    reached = Progress.read(workplace())
    if source is not None:
        merged = portable.take_in(reached, source)
        reached.write()
        counts = f"{len(merged.new)} new, {len(merged.better)} better, {len(merged.same)} as before"
        say(f"Taken from {source}: {counts}.")
    if path is not None:
        reached.course.path = path
        reached.write()
    if to is not None:
        portable.export(reached, to)
        say(f"Written: {to}")
    rehearsed = [exercise.id for exercise in catalogue() if is_rehearsed(reached, exercise)]
    show(report.table(catalogue(), reached, rehearsed))
    show(_lessons(reached.course))
    show(_next_step(outlook(reached)))
    warn(reached.warning)


def _lessons(standing: Standing) -> Iterator[Line]:
    chosen = standing.chosen
    yield Line()
    yield Line(
        f"Your path: {chosen.title}. {standing.done_of(chosen)} of {len(chosen.ideas)} lessons.", "strong"
    )
    for idea in chosen.ideas:
        if idea.number in standing.finished:
            state = "done"
        elif idea.number in standing.begun:
            state = "begun"
        else:
            state = "-"
        row = f"{idea.number:<4} {idea.title:<28}{state:<7}{' '.join(idea.exercises)}".rstrip()
        yield Line(row, "good" if state == "done" else "plain")
    if missed_questions(standing):
        yield Line("If you like, try a few guesses again: jobkit review")


def _next_step(ahead: Outlook) -> Iterator[Line]:
    if ahead.has_lessons_left and ahead.lesson:
        yield Line(f"Continue with lesson {ahead.lesson.number}, {ahead.lesson.title}: jobkit lab", "strong")
        return
    if ahead.exercise:
        yield Line(f"Your path ends with one exercise: jobkit start {ahead.exercise}", "strong")
        return
    yield Line("Your path is done. You can now:", "good")
    yield from (Line(f"  - {skill}") for skill in ahead.path.can_now)
    yield from (Line(f"Read “{title}” in the manual.") for title in READ_AT_THE_END.values())
    if ahead.then:
        yield Line(f"Take “{PATHS[ahead.then].title}” next: jobkit progress --path {ahead.then}", "strong")


@click.command(epilog=examples("jobkit review"))
@explained
def review() -> None:
    """Ask a few guesses again that you missed in lessons and stories. Ctrl-C keeps your answers."""
    reached = Progress.read(workplace())
    warn(reached.warning)
    questions = missed_questions(reached.course)[:FEW_GUESSES]
    if not questions:
        say("Nothing to try again. When a guess in a lesson or a story is wrong, its question appears here.")
        return
    for number, question in enumerate(questions, start=1):
        show([Line(f"{number} of {len(questions)}, from {question.source}", "strong")])
        try:
            option = _ask(question)
        except (click.Abort, RuntimeError):  # Ctrl-C, or the input is closed
            say()
            break
        _print_markdown(question.reply(option))
        say()
        reached = Progress.read(workplace())  # a notebook may have written it meanwhile
        reached.course.note_guess(question.name, is_right=option == question.answer)
        keep(reached)
    left = len(missed_questions(Progress.read(workplace()).course))
    say("For a few more, run this again." if left > FEW_GUESSES else f"Left to try again: {left}.")


def _ask(question: Question) -> str:
    _print_markdown(f"{question.setup}\n\n{question.text}")
    for number, option in enumerate(question.options, start=1):
        say(f"  {number}  {option}")
    numbers = [str(number) for number in range(1, len(question.options) + 1)]
    typed = click.prompt("Your answer", type=click.Choice(numbers), show_choices=False)
    return question.options[int(typed) - 1]


def _print_markdown(markdown: str) -> None:
    for line in filter(None, markdown.splitlines()):
        if line.startswith("    "):  # code, which must not be wrapped
            show([Line(line)])
        else:
            without_emphasis = re.sub(r"\*+(\S[^*]*)\*+", r"\1", line)  # "**Right.**" becomes "Right."
            show(wrapped(without_emphasis))
