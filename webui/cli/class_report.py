"""Builds the lines that `jobkit grade` prints about the submissions and the grades.

`class_plan.py` calls the first group of functions, and `classroom.py` the second. Nothing here prints or
changes anything.

The *download* is the folder or zip file of submissions. A *flag* is a warning about one learner, and a *doubt*
is a warning about the download as a whole. A learner's *label* is their unique name in the results. A `Line`'s
*tone* is its color (see `TONES` in `terminal.py`).
"""

from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from pathlib import Path, PurePosixPath

from exercises.grader.classroom.downloads.file_names import short_name
from exercises.grader.classroom.gradebooks.gradebook import Filled
from exercises.grader.classroom.grading.assigned_tasks import assignment_name
from exercises.grader.classroom.grading.class_run import Run
from exercises.grader.classroom.grading.record import Grade, Record
from exercises.grader.classroom.grading.similarity import KIT
from exercises.grader.classroom.grading.worker_pool import WorkerPool
from exercises.grader.classroom.learner_work.answer_files import JOBKITS_FILE
from exercises.grader.classroom.owners.learners import Learner, SortedDownload, in_order
from exercises.grader.classroom.rosters.matching import Matches
from exercises.grader.classroom.rosters.roster import Roster
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.lines import Line
from jobqueue.wording import plural

MOST_SHOWN = 20


def listed(title: str, items: Sequence[str], tone: str = "bad", *, whole: bool = False) -> Iterator[Line]:
    """Yield a line "title: item" for each item.

    Unless `whole` is true, the items beyond `MAX_SHOWN_ITEMS` are only counted.
    """
    shown = items if whole else items[:MOST_SHOWN]
    for item in shown:
        yield Line(f"{title}: {item}", tone)
    if len(items) > len(shown):
        yield Line(f"{title}: {len(items) - len(shown)} more, in grades.csv", tone)


# -- before grading --------------------------------------------------------------------------------------


def recognised(download: SortedDownload, *, whole: bool) -> Iterator[Line]:
    """Yield lines with the number of submissions and students, and the files that aren't graded.

    `whole` is true for a dry run, which doesn't shorten the list of files.
    """
    submissions = plural(len(download.submissions), "submission")
    yield Line(f"Recognized: {submissions} from {plural(len(download.learners), 'student')}.", "strong")

    not_graded = dict(download.strays)  # the reason for each file; a stray belongs to no learner
    are_listed_by_learner = whole and download.submissions  # by `build_dry_run_lines`
    if not are_listed_by_learner:
        for learner in download.learners.values():
            not_graded |= learner.not_graded
    yield from _not_graded(not_graded, whole=whole)
    yield Line(f"Layout: {download.layout}.")


def _not_graded(reasons: Mapping[PurePosixPath, str], *, whole: bool) -> Iterator[Line]:
    """Yield a line for each ungraded file, with the reason.

    Files that jobkit wrote are only counted, because an answers folder has dozens of them.
    """
    others = [f"{path}: {why}" for path, why in reasons.items() if why != JOBKITS_FILE]
    yield from listed("  not graded", others, "quiet", whole=whole)
    if count := len(reasons) - len(others):
        yield Line(f"  not graded: {plural(count, 'file')} that jobkit wrote", "quiet")


def skipped_titles(rosters: Sequence[Roster]) -> Iterator[Line]:
    """Yield a line for each roster row that was skipped as a heading.

    The teacher sees these rows because one of them may really be a student.
    """
    for roster in rosters:
        for title in roster.titles:
            yield Line(f"Skipped as a heading in {roster.path.name}: {title}", "quiet")


def assigned(download: SortedDownload, exercises: Mapping[str, Exercise], *, is_given: bool) -> Iterator[Line]:
    """Yield lines that list the exercises to be graded.

    `is_given` means that --only named them.
    """
    counts = download.counts
    exercise_list = ", ".join(
        f"{assignment_name(exercises[name])} ({counts[name]} handed in)" for name in download.assigned
    )
    advice = (
        ""
        if is_given or len(download.assigned) <= 1
        else " If one of these wasn't assigned, name the others with --only."
    )
    yield Line(f"Assigned: {exercise_list or 'nothing'}.{advice}")
    if suggestion := other_exercise(download):
        yield Line(suggestion)


def other_exercise(download: SortedDownload) -> str:
    """Suggest a value for --only if more learners handed in an unassigned exercise than an assigned one.

    Otherwise return "".
    """
    if not download.unassigned:
        return ""
    most_common = max(sorted(download.unassigned), key=lambda name: len(download.unassigned[name]))
    learner_count = len(download.unassigned[most_common])
    if learner_count <= min(download.counts[name] for name in download.assigned):
        return ""
    short = short_name(most_common)
    return f"{plural(learner_count, 'student')} handed in {short}. Did you mean --only {short}?"


def lateness(download: SortedDownload, due: datetime | None) -> Iterator[Line]:
    """Yield lines with the deadline from --due, and the number of submissions that have no timestamp."""
    if due is None:
        return
    yield Line(f"Late means after {due.isoformat(' ', 'seconds')}.")
    if download.undated:
        count = plural(download.undated, "submission")
        yield Line(f"The download has no submission time for {count}, so --due can't mark them as late.")


def who_is_who(download: SortedDownload, matches: Matches | None) -> Iterator[Line]:
    """Yield the report of --dry-run, which lists each learner with their roster entry and files.

    Everything that is flagged for review comes last.
    """
    answers: dict[str, list[Line]] = {}
    for submission in download.submissions:
        helpers = f", with {', '.join(submission.helpers)}" if submission.helpers else ""
        line = Line(f"  {short_name(submission.exercise)}: {submission.path}{helpers}")
        answers.setdefault(submission.learner, []).append(line)

    for label in sorted(download.learners, key=in_order):
        learner = download.learners[label]
        yield from _identity(label, learner, matches)
        yield from answers.get(label, ())
        yield from _not_graded(learner.not_graded, whole=True)
        for exercise in learner.late:
            yield Line(f"  late: {exercise}")

    yield from listed("Flagged for review", download.doubts + download.flags, whole=True)


def _identity(label: str, learner: Learner, matches: Matches | None) -> Iterator[Line]:
    """Yield a learner's name, their team, and their roster entry if there is a roster."""
    yield Line(f"{learner.name}, id {learner.id}" if learner.id else learner.name, "strong")
    if learner.team:
        yield Line(f"  team: {learner.team}")
    if learner.is_missing:
        yield Line("  nothing in the download" if learner.flags else "  handed in nothing")
    elif matches:
        entry = matches.entries.get(label)
        yield Line(f"  roster: {entry.name}, by {matches.rules[label]}" if entry else "  roster: no match")


def isolation(pool: WorkerPool, exercises: Sequence[Exercise]) -> str:
    """Return a message that says whether students' code runs isolated by bubblewrap."""
    if pool.obstacle:
        return f"Students' code runs with your permissions, and isn't isolated: {pool.obstacle}."
    outside = ", ".join(exercise.short for exercise in exercises if not pool.isolates(exercise))
    exception = (
        f" Code for {outside} isn't isolated, because it needs the server in JOBKIT_PG_DSN." if outside else ""
    )
    return (
        "Students' code runs isolated by bubblewrap, with no access to the network or to other students' "
        f"files.{exception}"
    )


# -- after grading ---------------------------------------------------------------------------------------


def summary(run: Run) -> Iterator[Line]:
    """Yield a line with each learner's points, followed by notes and warnings for the teacher."""
    records = run.records
    width = max((len(record.label) for record in records), default=0)
    notes = []
    skipped = []
    flags = []
    for record in records:
        late = f"  late: {', '.join(record.late)}" if record.late else ""
        yield Line(f"{record.label:<{width}}  {_points(record)}{late}")
        notes += [f"{grade.file}: {grade.note}" for grade in record.grades if grade.note]
        skipped += [
            f"{record.label}, {grade.short}: {grade.mostly_skipped}"
            for grade in record.grades
            if grade.mostly_skipped
        ]
        flags += [f"{record.label}: {flag}" for flag in record.all_flags]

    yield from listed("Note", notes, "quiet")
    yield from listed("Similar", list(_similar_groups(run)), "plain")
    yield from _not_compared(run)
    yield from listed("Mostly skipped", skipped, "plain", whole=True)  # grades.csv doesn't show these
    yield from listed("No grade", [f"{grade.file}: {grade.problem}" for _, grade in run.ungraded])
    yield from listed("Undecided", [f"{grade.file}: {grade.undecided}" for grade in run.undecided])
    yield from listed("Flagged for review", run.found.doubts, whole=True)  # grades.csv has no row for these
    yield from listed("Flagged for review", flags)


def _points(record: Record) -> str:
    """Return a learner's total and grades, such as "  14 of 20    ex01 10/10  ex03 4/10"."""
    if record.grades:
        return f"{record.points:>4} of {record.possible:<4}  {'  '.join(map(_grade, record.grades))}"
    if record.not_graded:
        return "   - handed in, not graded"
    return "   - nothing in the download" if record.flags else "   - handed in nothing"


def _grade(grade: Grade) -> str:
    """Format a grade like "ex03 4/10".

    The points read "4?" if a check is undecided, and "-" if the grading failed.
    """
    points = "-" if grade.problem else grade.points
    undecided_mark = "?" if grade.undecided else ""
    return f"{grade.short} {points}{undecided_mark}/{grade.possible}"


def _similar_groups(run: Run) -> Iterator[str]:
    """Yield the learners of each group of similar answers, such as "ex03: ada, bo"."""
    for exercise_id, groups in run.groups.items():
        for group in groups:
            separator = "; " if any("," in label for label in group.learners) else ", "
            names = separator.join(group.learners[:MOST_SHOWN])
            if len(group.learners) > MOST_SHOWN:
                names += f" and {len(group.learners) - MOST_SHOWN} more"
            kit = f", like {KIT}" if group.has_the_kits else ""
            yield f"{short_name(exercise_id)}: {names}{kit}"


def _not_compared(run: Run) -> Iterator[Line]:
    """Yield a line for each exercise, with the number of answers that the similarity search skipped."""
    for exercise_id, labels in run.not_compared.items():
        if labels:
            count = f"{len(labels)} of {plural(run.found.counts[exercise_id], 'answer')}"
            why = "too short, or can't be parsed"
            yield Line(f"Not compared for similarity: {short_name(exercise_id)}: {count} ({why})", "quiet")


def gradebook(filled: Filled, path: Path, learner_count: int) -> Iterator[Line]:
    """Yield lines that report which students' points were written to the gradebook at `path`."""
    omitted = [f"{label}: {why}" for label, why in filled.left.items()]
    yield from listed("Not in the gradebook", omitted, whole=True)  # no file has these lines
    yield from listed("Replaced", filled.replaced, "plain", whole=True)
    replaced = f" They replace {plural(len(filled.replaced), 'earlier grade')}." if filled.replaced else ""
    yield Line(f"Points for {filled.rows} of {learner_count} students are in {path}.{replaced}", "strong")


def last_line(run: Run) -> Line:
    """Return the report's last line, with the number of graded submissions and the results folder."""
    graded = len(run.found.submissions) - len(run.ungraded)
    without_an_answer = [record for record in run.records if record.not_graded and not record.grades]
    total = len(run.found.submissions) + len(without_an_answer)
    stopped = "Stopped. " if run.stopped else ""
    return Line(f"{stopped}{graded} of {total} graded. Results: {run.results.folder}", "strong")
