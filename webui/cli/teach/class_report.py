"""Builds the lines that `jobkit grade` prints about the submissions, before it grades them.

Nothing here prints or changes anything.

The *download* is the folder or zip file of submissions. A *flag* is a warning about one learner, and a *doubt*
is a warning about the download as a whole. A learner's *label* is their unique name in the results. A `Line`'s
*tone* is its color (see `TONES` in `terminal.py`).
"""

from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from pathlib import PurePosixPath

from exercises.classroom.api import (
    JOBKITS_FILE,
    Learner,
    Roster,
    RosterMatches,
    SortedDownload,
    build_name_sort_key,
    format_assignment_name,
)
from exercises.grader import shorten_exercise_id
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.lines import Line, Tone
from jobqueue.wording import plural

MAX_SHOWN_ITEMS = 20


def build_item_lines(
    title: str, items: Sequence[str], tone: Tone = "bad", *, whole: bool = False
) -> Iterator[Line]:
    """Yield a line "title: item" for each item.

    Unless `whole` is true, the items beyond `MAX_SHOWN_ITEMS` are only counted.
    """
    shown = items if whole else items[:MAX_SHOWN_ITEMS]
    for item in shown:
        yield Line(f"{title}: {item}", tone)
    if len(items) > len(shown):
        yield Line(f"{title}: {len(items) - len(shown)} more, in grades.csv", tone)


def describe_download(download: SortedDownload, *, whole: bool) -> Iterator[Line]:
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
    yield from _list_ungraded_files(not_graded, whole=whole)
    yield Line(f"Layout: {download.layout}.")


def _list_ungraded_files(reasons: Mapping[PurePosixPath, str], *, whole: bool) -> Iterator[Line]:
    """Yield a line for each ungraded file, with the reason.

    Files that jobkit wrote are only counted, because an answers folder has dozens of them.
    """
    others = [f"{path}: {why}" for path, why in reasons.items() if why != JOBKITS_FILE]
    yield from build_item_lines("  not graded", others, "quiet", whole=whole)
    if count := len(reasons) - len(others):
        yield Line(f"  not graded: {plural(count, 'file')} that jobkit wrote", "quiet")


def list_skipped_headings(rosters: Sequence[Roster]) -> Iterator[Line]:
    """Yield a line for each roster row that was skipped as a heading.

    The teacher sees these rows because one of them may really be a student.
    """
    for roster in rosters:
        for title in roster.titles:
            yield Line(f"Skipped as a heading in {roster.path.name}: {title}", "quiet")


def describe_assigned_exercises(
    download: SortedDownload, exercises: Mapping[str, Exercise], *, is_given: bool
) -> Iterator[Line]:
    """Yield lines that list the exercises to be graded.

    `is_given` means that --only named them.
    """
    counts = download.counts
    exercise_list = ", ".join(
        f"{format_assignment_name(exercises[name])} ({counts[name]} handed in)" for name in download.assigned
    )
    advice = (
        ""
        if is_given or len(download.assigned) <= 1
        else " If one of these wasn't assigned, name the others with --only."
    )
    yield Line(f"Assigned: {exercise_list or 'nothing'}.{advice}")
    if suggestion := suggest_other_exercise(download):
        yield Line(suggestion)


def suggest_other_exercise(download: SortedDownload) -> str:
    """Suggest a value for --only if more learners handed in an unassigned exercise than an assigned one.

    Otherwise return "".
    """
    if not download.unassigned:
        return ""
    most_common = max(sorted(download.unassigned), key=lambda name: len(download.unassigned[name]))
    learner_count = len(download.unassigned[most_common])
    if learner_count <= min(download.counts[name] for name in download.assigned):
        return ""
    short = shorten_exercise_id(most_common)
    return f"{plural(learner_count, 'student')} handed in {short}. Did you mean --only {short}?"


def describe_deadline(download: SortedDownload, due: datetime | None) -> Iterator[Line]:
    """Yield lines with the deadline from --due, and the number of submissions that have no timestamp."""
    if due is None:
        return
    yield Line(f"Late means after {due.isoformat(' ', 'seconds')}.")
    if download.undated:
        count = plural(download.undated, "submission")
        yield Line(f"The download has no submission time for {count}, so --due can't mark them as late.")


def describe_earlier_grades(download: SortedDownload, reused: int) -> Iterator[Line]:
    """Yield lines about the students and the unchanged answers that keep their earlier grades."""
    if names := [download.learners[label].roster_name or label for label in download.kept]:
        students = f"{plural(len(names), 'student')} ({join_names(names)})"
        yield Line(f"Kept from earlier runs, because this download has nothing newer: {students}.")
    if reused:
        yield Line(f"Unchanged since the last run: {plural(reused, 'submission')}.")


def join_names(labels: Sequence[str], most: int = 3) -> str:
    """Join the first `most` names, and count the others."""
    separator = "; " if any("," in label for label in labels) else ", "
    names = separator.join(labels[:most])
    return f"{names} and {len(labels) - most} more" if len(labels) > most else names


def build_dry_run_lines(download: SortedDownload, matches: RosterMatches | None) -> Iterator[Line]:
    """Yield the report of --dry-run, which lists each learner with their roster entry and files.

    Everything that is flagged for review comes last.
    """
    answers: dict[str, list[Line]] = {}
    for submission in download.submissions:
        helpers = f", with {', '.join(submission.helpers)}" if submission.helpers else ""
        line = Line(f"  {shorten_exercise_id(submission.exercise)}: {submission.path}{helpers}")
        answers.setdefault(submission.learner, []).append(line)

    for label in sorted(download.learners, key=build_name_sort_key):
        learner = download.learners[label]
        yield from _describe_learner(label, learner, matches)
        yield from answers.get(label, ())
        yield from _list_ungraded_files(learner.not_graded, whole=True)
        for exercise in learner.late:
            yield Line(f"  late: {exercise}")

    yield from build_item_lines("Flagged for review", download.doubts + download.flags, whole=True)


def _describe_learner(label: str, learner: Learner, matches: RosterMatches | None) -> Iterator[Line]:
    """Yield a learner's name, their team, and their roster entry if there is a roster."""
    yield Line(f"{learner.name}, id {learner.id}" if learner.id else learner.name, "strong")
    if learner.team:
        yield Line(f"  team: {learner.team}")
    if learner.is_kept and not learner.is_missing:
        yield Line("  kept from an earlier run")
    elif learner.is_missing:
        yield Line("  nothing in the download" if learner.flags else "  handed in nothing")
    elif matches:
        entry = matches.entries.get(label)
        yield Line(f"  roster: {entry.name}, by {matches.rules[label]}" if entry else "  roster: no match")
