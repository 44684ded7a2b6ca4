"""`jobkit review`: asks again some questions that the learner guessed wrong in a lesson or a story."""

import re

import click

from exercises.course import MAX_OFFERED_GUESSES
from exercises.course.progress import Progress
from exercises.grader.judging.answers import find_relative_work_folder
from exercises.grader.lines import Line, wrap_lines
from webui.cli.common import warn, with_one_line_errors
from webui.cli.learn.current import save_progress_or_warn
from webui.cli.terminal import format_examples, say, show
from webui.course.questions import Question, find_question, list_missed_questions


@click.command(epilog=format_examples("jobkit review"))
@with_one_line_errors
def review() -> None:
    """Retry a few questions that you got wrong in lessons and stories."""
    progress = Progress.read(find_relative_work_folder())
    warn(progress.warning)
    names = list_missed_questions(progress.course)[:MAX_OFFERED_GUESSES]
    questions = [question for name in names if (question := find_question(name))]
    if not questions:
        say("There's nothing to review. Questions that you get wrong in a lesson or a story will appear here.")
        return

    for number, question in enumerate(questions, start=1):
        show([Line(f"{number} of {len(questions)}, from {question.source}", "strong")])
        try:
            option = _ask_question(question)
        except (click.Abort, RuntimeError):  # Ctrl-C, or the input is closed
            say()
            break
        _print_markdown(question.describe_feedback(option))
        say()
        progress = Progress.read(find_relative_work_folder())  # a notebook may have written it meanwhile
        progress.course.note_guess(question.name, is_right=option == question.answer)
        save_progress_or_warn(progress)

    left = len(list_missed_questions(Progress.read(find_relative_work_folder()).course))
    say("For a few more, run this again." if left > MAX_OFFERED_GUESSES else f"Left to try again: {left}.")


def _ask_question(question: Question) -> str:
    """Print a question with its numbered options, and return the option that the learner chooses."""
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
            show(wrap_lines(without_emphasis))
