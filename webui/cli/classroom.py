"""The commands for a class: grade, notebook, autograder. They read arguments, ask the grader, and print.

The work is in `exercises/grader/classroom/`. Throughout, `found` is the download, sorted into learners and
submissions. The steps of `grade` change it in place: they add missing learners, and things that need a look.
"""

import math
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime
from pathlib import Path

import click

from exercises.grader import ExerciseError
from exercises.grader.classroom import gradebook as gradebooks
from exercises.grader.classroom.autograder import write_autograder
from exercises.grader.classroom.class_run import Run, WorkerPool
from exercises.grader.classroom.columns import Request
from exercises.grader.classroom.download import files_below
from exercises.grader.classroom.file_names import short_name
from exercises.grader.classroom.gradebook import Gradebook
from exercises.grader.classroom.matching import Matches, enrol, enrolled_in, flag_absent, flag_unmatched, match
from exercises.grader.classroom.notebook import write_notebook
from exercises.grader.classroom.results import FORMATS, Results, file_names
from exercises.grader.classroom.roster import Roster, read_roster
from exercises.grader.classroom.submissions import Sorted, in_order, sort_out
from exercises.grader.classroom.teams import share_with_members
from exercises.grader.judging.catalogue import catalogue, find
from exercises.grader.judging.runner import LARGEST_SEED
from exercises.grader.process.interpreter import usable_processors
from jobqueue.wording import plural
from webui.cli import class_report
from webui.cli.exercises import explained, warn
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import examples, say, show

STOPPED = 130  # what a shell gives for Ctrl-C
A_FILE = click.Path(path_type=Path, dir_okay=False, exists=True)


def _deadline(_: click.Context, __: click.Parameter, text: str | None) -> datetime | None:
    """Read --due as an instant. A date alone means the last second of that day."""
    if text is None:
        return None
    whole = (text if ":" in text else f"{text} 23:59:59").replace("T", " ")
    for form in ("%H:%M", "%H:%M:%S", "%H:%M%z", "%H:%M:%S%z"):
        with suppress(ValueError):
            due = datetime.strptime(whole, f"%Y-%m-%d {form}")  # noqa: DTZ007  without a zone it's this machine's
            return due if due.tzinfo else due.astimezone()
    raise click.BadParameter(f'{text!r} is no deadline. Write 2026-03-02, or "2026-03-02 18:00".')


def _not_nan(_: click.Context, __: click.Parameter, number: float | None) -> float | None:
    if number is not None and math.isnan(number):  # a range lets it through
        raise click.BadParameter("expected a number, such as 10.")
    return number


@click.command(
    epilog=examples(
        "jobkit grade submissions.zip --dry-run     who is who, and which files count",
        "jobkit grade submissions.zip --only ex03 --gradebook export.csv",
        'jobkit grade handed_in --roster class.xlsx --due "2026-03-02 18:00"',
        "jobkit grade handed_in --learner ada       the folder is one learner's",
        note="Answers run isolated where bubblewrap works (Linux). Elsewhere they run with your rights.",
    )
)
@click.argument("folder", type=click.Path(path_type=Path))
@click.option(
    "--out", type=click.Path(path_type=Path), help="Where results go; by default FOLDER-grades, beside it."
)
@click.option(
    "--only",
    multiple=True,
    metavar="NAME",
    help="An exercise that was assigned; may be repeated. By default each one that somebody handed in.",
)
@click.option("--learner", help="The whole folder is this learner's.")
@click.option("--format", "formats", multiple=True, type=click.Choice(FORMATS), help="By default all of them.")
@click.option("--jobs", type=click.IntRange(1, 64), help="How many at once; by default one for each processor.")
@click.option(
    "--roster", type=A_FILE, help="Who is in the class, as text, CSV or .xlsx. Shows who handed in nothing."
)
@click.option(
    "--gradebook",
    type=A_FILE,
    help="An export from Canvas, Moodle, Blackboard or Brightspace. The results get it with the points.",
)
@click.option(
    "--column", metavar="TITLE", help="The gradebook's column for the points, in a table of any kind."
)
@click.option(
    "--max-points",
    type=click.FloatRange(0.01, 1_000_000),
    metavar="N",
    callback=_not_nan,
    help="Scale full marks to N: in a gradebook that gives no maximum, and in a last column of grades.csv.",
)
@click.option(
    "--due",
    metavar="DATE",
    callback=_deadline,
    help="The deadline, in this machine's time unless it ends like +01:00. A date alone means 23:59:59.",
)
@click.option(
    "--seed",
    type=click.IntRange(0, LARGEST_SEED - 1),
    help="Use the hidden inputs of an earlier run, for an appeal. Its class.html shows the seed.",
)
@click.option("--no-isolation", is_flag=True, help="Run answers without bubblewrap, with your rights.")
@click.option("--dry-run", is_flag=True, help="Only list learners, files and roster matches.")
@own_exercises
@click.pass_context
@explained
def grade(
    context: click.Context,
    *,
    folder: Path,
    out: Path | None,
    only: tuple[str, ...],
    learner: str | None,
    formats: tuple[str, ...],
    jobs: int | None,
    roster: Path | None,
    gradebook: Path | None,
    column: str | None,
    max_points: float | None,
    due: datetime | None,
    seed: int | None,
    no_isolation: bool,
    dry_run: bool,
) -> None:
    """Grade a folder of submissions, or a zip file of them.

    It reads the downloads of Canvas, Moodle, Blackboard, Brightspace and Gradescope, and one file, folder or
    zip file for each learner. In the results, class.html shows common mistakes, how many pass each check, and
    who is stuck, late, missing or alike.

    The exit code is 0 if the points can be taken as they are, and 1 if something needs your decision.
    """
    if column and not gradebook:
        raise click.UsageError("--column names a column of the gradebook, so it needs --gradebook.")
    exercises = {exercise.id: exercise for exercise in catalogue()}
    # The first of these is the gradebook, if there is one. The last is the class list, which says who is
    # missing; without --roster, the gradebook is both. `matches` below has the same order.
    rosters = [read_roster(path, column) for path in (gradebook, roster) if path]
    assigned = [find(name).id for name in only]

    found = sort_out(
        files_below(folder),
        list(exercises.values()),
        learner=learner,
        due=due.timestamp() if due else math.inf,
        only=assigned,
        is_enrolled=enrolled_in(rosters),
    )
    show(class_report.recognised(found, whole=dry_run))
    show(class_report.skipped_titles(rosters))
    if not found.submissions and not (learner and found.learners):
        raise _nothing_to_grade(folder, found)

    matches = _match_with_rosters(found, rosters, gradebook)
    book = None
    if gradebook:
        points = {name: exercises[name].points for name in found.assigned}
        request = Request(points, is_explicit=bool(only), column=column, maximum=max_points, title=found.title)
        book = _plan_gradebook(found, rosters[0], request)
    for class_list, matched in zip(rosters, matches, strict=True):
        awaits_grading = book.awaits_grading if book and book.roster is class_list else lambda _: False
        flag_absent(found, class_list, matched, awaits_grading)
    show(class_report.assigned(found, is_given=bool(only)))
    show(class_report.lateness(found, due))

    if dry_run:
        show(class_report.who_is_who(found, matches[-1] if matches else None))
        context.exit(1 if found.doubts or found.flags else 0)

    results = _prepared_results(found, out or _beside(folder), formats or FORMATS)
    run = Run(found, exercises, results, maximum=max_points)
    pool = WorkerPool(exercises, seed, isolate=not no_isolation)
    say(class_report.isolation(pool, [exercises[name] for name in found.assigned]))
    with _progress(len(found.submissions)) as bar:
        run.go(pool, jobs or usable_processors(), lambda _: bar.update(1))

    show(class_report.summary(run))
    if book and book.columns:
        _write_gradebook(book, run, matches[0])
    show([class_report.last_line(run)])
    _warn_of_left_overs(results)
    context.exit(_exit_code(run))


def _nothing_to_grade(folder: Path, found: Sorted) -> ExerciseError:
    if advice := class_report.other_exercise(found):
        assigned = " or ".join(map(short_name, found.assigned))
        return ExerciseError(f"No submission in {folder} answers {assigned}. {advice}")
    names = "ada/ex03_tokens.py or ada_ex03.py"
    return ExerciseError(f"No submission in {folder} was recognised. Name them like {names}.")


def _match_with_rosters(found: Sorted, rosters: Sequence[Roster], gradebook: Path | None) -> list[Matches]:
    """Match the learners with each roster, flag those who don't fit, and add those who are missing."""
    share_with_members(found, rosters)
    matches = [match(found, roster) for roster in rosters]
    for roster, matched in zip(rosters, matches, strict=True):
        flag_unmatched(found, roster, matched, needs_all=roster.path == gradebook)
    if matches:
        enrol(found, matches[-1])
    return matches


def _plan_gradebook(found: Sorted, export: Roster, request: Request) -> Gradebook:
    """Choose the gradebook's columns, and say what will go into them."""
    book = Gradebook(export, request)
    if not request.is_explicit:
        _demand_clear_assignment(book, found)
    say(f"Gradebook from {book.system or 'an unknown system'}: {'; '.join(book.plan())}.")
    show(class_report.listed("Note", book.notes, "plain", whole=True))
    if book.doubt:
        found.doubts.append(book.doubt)
    return book


def _demand_clear_assignment(book: Gradebook, found: Sorted) -> None:
    """Refuse to count an exercise that few handed in: it would lower everybody else's scaled grade."""
    counts = found.counts
    for column in book.columns:
        usual = max(counts[name] for name in column.exercises)
        for name in column.exercises:
            is_rare = counts[name] < usual / 2
            if is_rare and column.maximum != book.total(column):
                raise ExerciseError(
                    f"Only {counts[name]} of {usual} learners handed in {short_name(name)}. Was it assigned? "
                    "Name each exercise that counts with --only."
                )


def _beside(download: Path) -> Path:
    """Return the default folder for the results of a download."""
    download = download.resolve()
    return download.with_name(f"{download.name}-grades")


def _prepared_results(found: Sorted, folder: Path, formats: Sequence[str]) -> Results:
    handed_in = [label for label, learner in found.learners.items() if not learner.is_missing]
    results = Results(folder, file_names(sorted(handed_in, key=in_order)), formats)
    results.prepare()
    return results


@contextmanager
def _progress(count: int) -> Iterator["click._termui_impl.ProgressBar[int]"]:
    """Show progress on standard error: a bar on a terminal, and otherwise a single line."""
    with click.progressbar(length=count, label=f"Grading {count}", file=sys.stderr, show_pos=True) as bar:
        yield bar


def _write_gradebook(book: Gradebook, run: Run, matches: Matches) -> None:
    filled = book.filled(run.records, matches.entries)
    path = run.results.folder / gradebooks.FILE
    path.write_bytes(filled.content)
    run.results.written.add(path)
    show(class_report.gradebook(filled, path, len(book.roster.entries)))


def _warn_of_left_overs(results: Results) -> None:
    if left_over := results.left_over():
        are = "is from an earlier run and was" if len(left_over) == 1 else "are from an earlier run and were"
        warn(f"{plural(len(left_over), 'file')} in {results.folder} {are} kept, like {left_over[0]}.")


def _exit_code(run: Run) -> int:
    if run.stopped:
        return STOPPED
    needs_a_look = run.found.doubts or any(record.needs_a_look for record in run.records)
    return 1 if needs_a_look else 0


@click.command(
    epilog=examples(
        "jobkit notebook ex03 ex03.ipynb            to hand out",
        "jobkit notebook --all FOLDER               every exercise",
        "jobkit notebook ex03 source/ex03.ipynb --source    for `nbgrader generate_assignment`",
    )
)
@click.argument("names", nargs=-1, required=True, metavar="[NAME] FILE")
@click.option("--all", "everything", is_flag=True, help="Every exercise, into the folder FILE.")
@click.option("--source", is_flag=True, help="With nbgrader's marks around what the learner writes.")
@click.option("--replace", is_flag=True, help="Write over a file that is there.")
@own_exercises
@explained
def notebook(names: tuple[str, ...], everything: bool, source: bool, replace: bool) -> None:  # noqa: FBT001  click passes flags so
    """Write an exercise as a notebook for nbgrader.

    A cell for the answer, and a locked one that checks it in a fresh process and gives the points. The kernel
    that runs it (yours, each learner's, nbgrader's) needs jobkit installed; without it that cell says so.
    """
    if len(names) != (1 if everything else 2):
        raise ExerciseError("Give a name and a file (jobkit notebook ex03 ex03.ipynb), or --all and a folder.")
    target = Path(names[-1])
    if everything:
        pairs = [(exercise, target / f"{exercise.id}.ipynb") for exercise in catalogue()]
    else:
        pairs = [(find(names[0]), target)]
    for exercise, path in pairs:
        write_notebook(exercise, path, source=source, replace=replace)
        say(f"{path}: {exercise.short} {exercise.title}, {exercise.points} points")


@click.command(epilog=examples("jobkit autograder ex03", "jobkit autograder ex01 ex02 --out week1.zip"))
@click.argument("names", nargs=-1, required=True, metavar="NAME...")
@click.option(
    "--out", type=click.Path(path_type=Path, dir_okay=False), help="By default like ex03-autograder.zip."
)
@click.option("--replace", is_flag=True, help="Write over a file that is there.")
@own_exercises
@explained
def autograder(*, names: tuple[str, ...], out: Path | None, replace: bool) -> None:
    """Write an autograder for Gradescope.

    The zip file holds setup.sh, run_autograder and the kit. Upload it to a programming assignment.
    """
    exercises = list({exercise.id: exercise for exercise in map(find, names)}.values())
    path = out or Path(f"{'-'.join(exercise.short for exercise in exercises)}-autograder.zip")
    write_autograder(exercises, path, replace=replace)
    points = sum(exercise.points for exercise in exercises)
    say(f"{path}: upload it to a programming assignment of {points} points.")
    say(f"Learners hand in {', '.join(f'{exercise.id}.py' for exercise in exercises)}, or a notebook.")
