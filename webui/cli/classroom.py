"""The commands for a class: grade, notebook, autograder. They read arguments, ask the grader, and print."""

import math
import sys
from collections import Counter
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
from exercises.grader.classroom.gradebook import Gradebook
from exercises.grader.classroom.matching import Matches, enrol, enrolled_in, flag_absent, flag_unmatched, match
from exercises.grader.classroom.notebook import write_notebook
from exercises.grader.classroom.results import FORMATS, Results, file_names
from exercises.grader.classroom.roster import read_roster
from exercises.grader.classroom.similarity import KIT
from exercises.grader.classroom.submissions import Sorted, in_order, sort_out
from exercises.grader.classroom.teams import share_with_members
from exercises.grader.judging.catalogue import Exercise, catalogue, find
from exercises.grader.judging.runner import LARGEST_SEED
from exercises.grader.lines import Line
from exercises.grader.process.interpreter import usable_processors
from jobqueue.wording import plural
from webui.cli.exercises import explained, warn
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import examples, say, show

MOST_SHOWN = 20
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
    exercises = {one.id: one for one in catalogue()}
    rosters = [read_roster(path, column) for path in (gradebook, roster) if path]
    until, assigned = due.timestamp() if due else math.inf, [find(one).id for one in only]
    is_enrolled = enrolled_in(rosters)
    found = sort_out(
        files_below(folder), [*exercises.values()], learner, until, assigned, is_enrolled=is_enrolled
    )
    show(_recognised(found, whole=dry_run))
    show(
        Line(f"Skipped as a title in {one.path.name}: {title}", "quiet")
        for one in rosters
        for title in one.titles
    )
    if not found.submissions and not (learner and found.learners):
        raise _nothing_to_grade(folder, found)
    share_with_members(found, rosters)
    matches = [match(found, one) for one in rosters]
    for one, matched in zip(rosters, matches, strict=True):
        flag_unmatched(found, one, matched, needs_all=one.path == gradebook)
    if rosters:
        enrol(found, matches[-1])
    book = None
    if gradebook:
        points = {name: exercises[name].points for name in found.assigned}
        book = Gradebook(rosters[0], Request(points, bool(only), column, max_points, found.title))
        if not only:
            _demand_clear_assignment(book, found)
        say(f"Gradebook from {book.system or 'an unknown system'}: {'; '.join(book.plan())}.")
        show(_listed("Note", book.notes, "plain", whole=True))
        found.doubts += [book.doubt] if book.doubt else []
    for one, matched in zip(rosters, matches, strict=True):
        flag_absent(
            found, one, matched, book.awaits_grading if book and book.roster is one else lambda _: False
        )
    show(_assigned(found, is_given=bool(only)))
    show(_lateness(found, due))
    if dry_run:
        show(_who_is_who(found, matches[-1] if matches else None))
        flags = [f"{label}: {flag}" for label, one in found.learners.items() for flag in one.flags]
        show(_listed("Needs a look", [*found.doubts, *flags], whole=True))
        context.exit(1 if flags or found.doubts else 0)
    to = out if out is not None else folder.resolve().with_name(f"{folder.resolve().name}-grades")
    handed_in = [label for label, one in found.learners.items() if not one.is_missing]
    run = Run(
        found,
        exercises,
        Results(to, file_names(sorted(handed_in, key=in_order)), formats or FORMATS),
        maximum=max_points,
    )
    run.results.prepare()
    pool = WorkerPool(exercises, seed, isolate=not no_isolation)
    say(_isolation(pool, [exercises[name] for name in found.assigned]))
    with _progress(len(found.submissions)) as bar:
        run.go(pool, jobs or usable_processors(), lambda _: bar.update(1))
    show(_summary(run))
    if book and book.columns:
        show(_fill(book, run, matches[0]))
    done, words = len(found.submissions) - len(run.ungraded), "Stopped. " if run.stopped else ""
    show([Line(f"{words}{done} of {len(found.submissions)} graded. Results: {to}", "strong")])
    _warn_of_left_overs(run.results)
    needs_a_look = found.doubts or any(record.needs_a_look for record in run.records)
    context.exit(STOPPED if run.stopped else 1 if needs_a_look else 0)


@contextmanager
def _progress(count: int) -> Iterator["click._termui_impl.ProgressBar[int]"]:
    """Show progress on standard error: a bar on a terminal, and otherwise a single line."""
    with click.progressbar(length=count, label=f"Grading {count}", file=sys.stderr, show_pos=True) as bar:
        yield bar


def _recognised(found: Sorted, *, whole: bool) -> Iterator[Line]:
    submissions, learners = plural(len(found.submissions), "submission"), plural(len(found.learners), "learner")
    yield Line(f"Recognised: {submissions} of {learners}.", "strong")
    files = dict(found.strays)
    for learner in found.learners.values() if not whole or not found.submissions else ():
        files |= learner.not_graded  # a dry run lists them under each learner
    yield from _listed("  not graded", [f"{path}: {why}" for path, why in files.items()], "quiet", whole=whole)
    yield Line(f"Layout: {found.layout}.")


def _assigned(found: Sorted, *, is_given: bool) -> Iterator[Line]:
    counts = Counter(one.exercise for one in found.submissions)
    each = ", ".join(f"{name[:4]} ({counts[name]} handed in)" for name in found.assigned)
    advice = "" if is_given or len(found.assigned) <= 1 else " If one wasn't, name the others with --only."
    yield Line(f"Assigned: {each or 'nothing'}.{advice}")
    if other := _other_exercise(found):
        yield Line(other)


def _nothing_to_grade(folder: Path, found: Sorted) -> ExerciseError:
    if advice := _other_exercise(found):
        assigned = " or ".join(one[:4] for one in found.assigned)
        return ExerciseError(f"No submission in {folder} answers {assigned}. {advice}")
    names = "ada/ex03_tokens.py or ada_ex03.py"
    return ExerciseError(f"No submission in {folder} was recognised. Name them like {names}.")


def _other_exercise(found: Sorted) -> str:
    """Return a suggestion for --only, if more learners handed in an unassigned exercise; else ""."""
    counts = Counter(one.exercise for one in found.submissions)
    name = max(sorted(found.unassigned), key=lambda one: len(found.unassigned[one]), default=None)
    if name is None or len(found.unassigned[name]) <= min(counts[one] for one in found.assigned):
        return ""
    learners = plural(len(found.unassigned[name]), "learner")
    return f"{learners} handed in {name[:4]}. Did you mean --only {name[:4]}?"


def _demand_clear_assignment(book: Gradebook, found: Sorted) -> None:
    """Refuse to count an exercise that few handed in: it would lower everybody else's scaled grade."""
    counts = Counter(one.exercise for one in found.submissions)
    for column in book.columns:
        usual = max(counts[name] for name in column.exercises)
        for name in column.exercises:
            if 2 * counts[name] < usual and column.maximum != book.total(column):
                raise ExerciseError(
                    f"Only {counts[name]} of {usual} learners handed in {name[:4]}. Was it assigned? "
                    "Name each exercise that counts with --only."
                )


def _lateness(found: Sorted, due: datetime | None) -> Iterator[Line]:
    if due is not None:
        yield Line(f"Late means after {due.isoformat(' ', 'seconds')}.")
        if found.undated:
            count = plural(found.undated, "submission")
            yield Line(f"For {count} the download doesn't say when they came, so --due can't mark them.")


def _who_is_who(found: Sorted, matches: Matches | None) -> Iterator[Line]:
    answers: dict[str, list[str]] = {}
    for one in found.submissions:
        helpers = f", with {', '.join(one.helpers)}" if one.helpers else ""
        answers.setdefault(one.learner, []).append(f"  {one.exercise[:4]}: {one.path}{helpers}")
    for label in sorted(found.learners, key=in_order):
        learner = found.learners[label]
        yield Line(f"{learner.name}, id {learner.id}" if learner.id else learner.name, "strong")
        if learner.team:
            yield Line(f"  team: {learner.team}")
        if learner.is_missing:
            yield Line("  nothing in the download" if learner.flags else "  handed in nothing")
        elif matches:
            entry = matches.entries.get(label)
            yield Line(f"  roster: {entry.name}, by {matches.rules[label]}" if entry else "  roster: no match")
        yield from map(Line, answers.get(label, ()))
        yield from (Line(f"  not graded: {path}: {why}", "quiet") for path, why in learner.not_graded.items())
        yield from (Line(f"  late: {one}") for one in learner.late)


def _isolation(pool: WorkerPool, exercises: Sequence[Exercise]) -> str:
    if pool.obstacle:
        return f"Answers run with your rights, not isolated: {pool.obstacle}."
    outside = ", ".join(one.short for one in exercises if not pool.isolates(one))
    but = f" Those to {outside} don't: they need the server in JOBKIT_PG_DSN." if outside else ""
    return f"Answers run isolated by bubblewrap: no network, no other learner's files.{but}"


def _summary(run: Run) -> Iterator[Line]:
    records = run.records
    width = max((len(record.label) for record in records), default=0)
    for record in records:
        grades = "  ".join(
            f"{one.short} {'-' if one.problem else one.points}{'?' if one.undecided else ''}/{one.possible}"
            for one in record.grades
        )
        nothing = "   - handed in, not graded" if record.not_graded else "   - handed in nothing"
        nothing = "   - nothing in the download" if record.flags and not record.not_graded else nothing
        points = f"{record.points:>4} of {record.possible:<4}  {grades}" if grades else nothing
        late = f"  late: {', '.join(record.late)}" if record.late else ""
        yield Line(f"{record.label:<{width}}  {points}{late}")
    notes = [f"{one.file}: {one.note}" for record in records for one in record.grades if one.note]
    flags = [f"{record.label}: {flag}" for record in records for flag in record.all_flags]
    yield from _listed("Note", notes, "quiet")
    yield from _listed("Similar", list(_similar_groups(run)), "plain")
    yield from _listed("No grade", [f"{one.file}: {one.problem}" for _, one in run.ungraded])
    yield from _listed("Undecided", [f"{one.file}: {one.undecided}" for one in run.undecided])
    yield from _listed("Needs a look", run.found.doubts, whole=True)  # grades.csv has no row for these
    yield from _listed("Needs a look", flags)


def _similar_groups(run: Run) -> Iterator[str]:
    for exercise_id, groups in run.groups.items():
        for group in groups:
            names = ", ".join(group.learners[:MOST_SHOWN])
            if len(group.learners) > MOST_SHOWN:
                names += f" and {len(group.learners) - MOST_SHOWN} more"
            kit = f", like {KIT}" if group.has_the_kits else ""
            yield f"{exercise_id[:4]}: {names}{kit}"


def _fill(book: Gradebook, run: Run, matches: Matches) -> Iterator[Line]:
    filled, path = book.filled(run.records, matches.entries), run.results.folder / gradebooks.FILE
    path.write_bytes(filled.content)
    run.results.written.add(path)
    left = [f"{label}: {why}" for label, why in filled.left.items()]
    yield from _listed("Not in the gradebook", left, whole=True)  # no file has these lines
    yield from _listed("Replaced", filled.replaced, "plain", whole=True)
    replaced = f" They replace {plural(len(filled.replaced), 'earlier grade')}." if filled.replaced else ""
    yield Line(
        f"Points for {filled.rows} of {len(book.roster.entries)} learners are in {path}.{replaced}", "strong"
    )


def _warn_of_left_overs(results: Results) -> None:
    if left_over := results.left_over():
        are = "is from an earlier run and was" if len(left_over) == 1 else "are from an earlier run and were"
        warn(f"{plural(len(left_over), 'file')} in {results.folder} {are} kept, like {left_over[0]}.")


def _listed(title: str, items: Sequence[str], tone: str = "bad", *, whole: bool = False) -> Iterator[Line]:
    shown = items if whole else items[:MOST_SHOWN]
    yield from (Line(f"{title}: {one}", tone) for one in shown)
    if len(items) > len(shown):
        yield Line(f"{title}: {len(items) - len(shown)} more, in grades.csv", tone)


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
    to = Path(names[-1])
    every = [(one, to / f"{one.id}.ipynb") for one in catalogue()]
    pairs = every if everything else [(find(names[0]), to)]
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
    exercises = list({one.id: one for one in map(find, names)}.values())
    path = out or Path(f"{'-'.join(one.short for one in exercises)}-autograder.zip")
    write_autograder(exercises, path, replace=replace)
    say(f"{path}: upload it to a programming assignment of {sum(one.points for one in exercises)} points.")
    say(f"Learners hand in {', '.join(f'{one.id}.py' for one in exercises)}, or a notebook.")
