"""The first step of `jobkit grade`, which finds out who handed in which files before any answer runs.

`plan_grading` sorts the download's files by learner and exercise, matches the learners with the teacher's
lists, and chooses the gradebook's columns. It prints what it finds, and writes no file.

The teacher can give two lists: the course system's export (--gradebook) and a roster (--roster). Both are read
as a `Roster`. The *download* is the folder or zip file of submissions. A *flag* is a warning about one learner,
and a *doubt* is a warning about the download as a whole.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

from exercises.grader import ExerciseError, shorten_exercise_id
from exercises.grader.classroom.api import (
    PLAIN,
    ColumnRequest,
    DownloadListing,
    Gradebook,
    Roster,
    RosterMatches,
    SortedDownload,
    apply_roster_matches,
    build_enrollment_check,
    flag_missing_submissions,
    flag_unmatched_learners,
    format_tasks_label,
    match_learners,
    read_download,
    read_roster,
    share_team_submissions,
    sort_download_by_learner,
)
from exercises.grader.judging.catalogue import Exercise, find
from webui.cli import class_report
from webui.cli.terminal import say, show


@dataclass(frozen=True, slots=True, kw_only=True)
class GradeOptions:
    """The parsed command line of `jobkit grade`.

    Each field is an option in `classroom.py`, which has its help text.
    """

    folder: Path
    out: Path | None
    only: tuple[str, ...]
    tasks: tuple[int, ...]
    learner: str | None
    formats: tuple[str, ...]
    jobs: int | None
    roster: Path | None
    gradebook: Path | None
    column: str | None
    max_points: float | None
    due: datetime | None
    seed: int | None
    no_isolation: bool
    dry_run: bool


class MatchedRoster(NamedTuple):
    """A roster or gradebook export, with its entries matched to the learners."""

    roster: Roster
    matches: RosterMatches


class PlannedGradebook(NamedTuple):
    """A gradebook whose columns are chosen, with its rows matched to the learners."""

    book: Gradebook
    matches: RosterMatches


class GradingPlan(NamedTuple):
    """The submissions to grade, and the gradebook that receives their points.

    Attributes:
        download: the learners and their submissions, with the flags and doubts.
        class_list: the learners' entries in --roster, or else in --gradebook; None without either.
        gradebook: None without --gradebook.
    """

    download: SortedDownload
    class_list: RosterMatches | None
    gradebook: PlannedGradebook | None


def plan_grading(options: GradeOptions, exercises: Mapping[str, Exercise]) -> GradingPlan:
    """Read the submissions, the roster and the gradebook, and print what was recognized.

    `exercises` has all exercises by id.
    """
    rosters = [read_roster(path, options.column) for path in (options.gradebook, options.roster) if path]
    download = _group_files_by_learner(options, exercises, rosters)

    # The steps from here on add learners, flags and doubts to `download`.
    matched = _match_learners_to_rosters(download, rosters, export_path=options.gradebook)
    class_list = None
    if matched:
        class_list = matched[-1].matches  # those of --roster, if both lists are given
        apply_roster_matches(download, class_list)

    gradebook = None
    if options.gradebook:
        export = matched[0]  # `rosters` has the gradebook first
        book = _choose_gradebook_columns(download, export.roster, options, exercises)
        gradebook = PlannedGradebook(book, export.matches)

    for roster, matches in matched:
        if gradebook and gradebook.book.roster is roster:
            flag_missing_submissions(
                download, roster, matches, awaits_grading=gradebook.book.is_awaiting_grading
            )
        else:
            flag_missing_submissions(download, roster, matches, awaits_grading=lambda _entry: False)

    show(class_report.describe_assigned_exercises(download, exercises, is_given=bool(options.only)))
    show(class_report.describe_deadline(download, options.due))
    return GradingPlan(download, class_list, gradebook)


def _group_files_by_learner(
    options: GradeOptions, exercises: Mapping[str, Exercise], rosters: Sequence[Roster]
) -> SortedDownload:
    """Group the downloaded files into learners and submissions.

    Raise `ExerciseError` if there is nothing to grade.
    """
    assigned = [find(name).id for name in options.only]
    listing = read_download(options.folder)
    download = sort_download_by_learner(
        listing,
        list(exercises.values()),
        learner=options.learner,
        due=options.due.timestamp() if options.due else math.inf,
        only=assigned,
        is_enrolled=build_enrollment_check(rosters),
    )
    if options.learner:
        _flag_if_several_students(download, listing, exercises)
    show(class_report.describe_download(download, whole=options.dry_run))
    show(class_report.list_skipped_headings(rosters))

    has_named_learner = options.learner and download.learners
    if not download.submissions and not has_named_learner:
        raise _build_no_submissions_error(options.folder, download)
    return download


def _flag_if_several_students(
    download: SortedDownload, listing: DownloadListing, exercises: Mapping[str, Exercise]
) -> None:
    """Add a warning for the teacher if the files seem to come from several students.

    This is for --learner, which treats all files as one student's work. The guess is based on the file names.
    """
    by_names = sort_download_by_learner(listing, list(exercises.values()), only=download.assigned)
    # Outside a course system, a learner's own heap/ex51.py and list/ex52.py look like two people's too.
    is_answered_twice = any(count > 1 for count in by_names.counts.values())
    if len(by_names.learners) < 2 or (by_names.layout == PLAIN and not is_answered_twice):  # noqa: PLR2004
        return
    first, second, *_ = by_names.learners
    for learner in download.learners.values():
        learner.flags.append(
            f"These files may belong to several students, such as {first} and {second}, but --learner treats "
            "them as one student's work. To grade a class, leave out --learner."
        )


def _build_no_submissions_error(folder: Path, download: SortedDownload) -> ExerciseError:
    if advice := class_report.suggest_other_exercise(download):
        assigned = " or ".join(map(shorten_exercise_id, download.assigned))
        return ExerciseError(f"No submission in {folder} is for {assigned}. {advice}")
    names = "ada/newest_wins.py or ada_newest_wins.py"
    return ExerciseError(f"No submission in {folder} was recognized. Use file names like {names}.")


def _match_learners_to_rosters(
    download: SortedDownload, rosters: Sequence[Roster], export_path: Path | None
) -> list[MatchedRoster]:
    """Match the learners with each roster in turn, and flag the learners who don't match."""
    share_team_submissions(download, rosters)
    matched = [MatchedRoster(roster, match_learners(download, roster)) for roster in rosters]
    for roster, matches in matched:
        # A learner without a row in the gradebook would get no points.
        flag_unmatched_learners(download, roster, matches, needs_all=roster.path == export_path)
    return matched


def _choose_gradebook_columns(
    download: SortedDownload, export: Roster, options: GradeOptions, exercises: Mapping[str, Exercise]
) -> Gradebook:
    """Choose the gradebook columns that receive points, and print the choice."""
    request = ColumnRequest(
        {name: exercises[name].points for name in download.assigned},
        is_explicit=bool(options.only),
        column=options.column,
        maximum=options.max_points,
        title=download.title,
        tasks=format_tasks_label(options.tasks) if options.tasks else "",
    )
    book = Gradebook(export, request)
    if not request.is_explicit:
        _reject_rarely_submitted(book, download)
    say(f"Gradebook from {book.system or 'an unknown system'}: {'; '.join(book.plan())}.")
    show(class_report.build_item_lines("Note", book.notes, "plain", whole=True))
    if book.doubt:
        download.doubts.append(book.doubt)
    return book


def _reject_rarely_submitted(book: Gradebook, download: SortedDownload) -> None:
    """Raise `ExerciseError` if a gradebook column counts an exercise that few students handed in.

    Counting that exercise would lower everybody else's scaled grade.
    """
    counts = download.counts
    for column in book.columns:
        usual = max(counts[name] for name in column.exercises)
        for name in column.exercises:
            is_rare = counts[name] < usual / 2
            # If the column's maximum equals its exercises' points, they were all meant to count.
            if is_rare and column.maximum != book.total(column):
                raise ExerciseError(
                    f"Only {counts[name]} of {usual} students handed in {shorten_exercise_id(name)}. "
                    "Was it assigned? "
                    "Pass --only for each exercise that counts."
                )
