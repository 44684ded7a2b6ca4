"""The first step of `jobkit grade`, which finds out who handed in which files before any answer runs.

`plan_grading` sorts the download's files by learner and exercise, adds the results of earlier runs, matches the
learners with the teacher's lists, chooses the gradebook's columns and reads the adjustments. It prints what it
finds, and writes no file.

The teacher can give two lists: the course system's export (--gradebook) and a roster (--roster). Both are read
as a `Roster`. The *download* is the folder or zip file of submissions. A *flag* is a warning about one learner,
and a *doubt* is a warning about the download as a whole.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from itertools import chain
from pathlib import Path
from typing import NamedTuple

from exercises.classroom.api import (
    APPEAL,
    GRADEBOOK,
    PLAIN,
    Adjustments,
    ColumnRequest,
    Course,
    DownloadListing,
    Gradebook,
    Record,
    Roster,
    RosterEntry,
    RosterMatches,
    Scale,
    SortedDownload,
    apply_roster_matches,
    build_enrollment_check,
    copy_lateness,
    flag_missing_submissions,
    flag_newer_submissions,
    flag_unmatched_learners,
    format_assignment_name,
    format_tasks_label,
    join_earlier_results,
    match_learners,
    match_missing_learners,
    read_adjustments,
    read_download,
    read_results,
    read_roster,
    share_team_submissions,
    sort_download_by_learner,
)
from exercises.grader import ExerciseError, shorten_exercise_id
from exercises.grader.judging.catalogue import Exercise, find
from webui.cli.teach import class_report
from webui.cli.terminal import say, show


@dataclass(frozen=True, slots=True, kw_only=True)
class GradeOptions:
    """The parsed command line of `jobkit grade`.

    Each field is an option in `grade.py`, which has its help text.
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
    entries: dict[str, RosterEntry]


class GradingPlan(NamedTuple):
    """The submissions to grade, and the gradebook that receives their points.

    Attributes:
        download: the learners and their submissions, with the flags and doubts.
        class_list: the learners' entries in --roster, or else in --gradebook; None without either.
        gradebook: None without --gradebook, and if its column is in doubt.
        scales: the gradebook's columns, or else one scale for all exercises.
        adjustments: the teacher's points and comments.
        folder: the folder for the results.
        earlier: the results that this folder has already.
        earlier_records: their records, by the learners' labels in `download`.
        settings: what the new results say about this run, without any grades yet.
    """

    download: SortedDownload
    class_list: RosterMatches | None
    gradebook: PlannedGradebook | None
    scales: list[Scale]
    adjustments: Adjustments
    folder: Path
    earlier: Course
    earlier_records: dict[str, Record]
    settings: Course


def plan_grading(options: GradeOptions, exercises: Mapping[str, Exercise]) -> GradingPlan:
    """Read the submissions, the earlier results and the teacher's files, and print what was recognized.

    `exercises` has all exercises by id.
    """
    assignment = format_assignment_name(exercises[find(options.only[0]).id]) if options.tasks else ""
    source = options.folder.resolve()
    folder = options.out or source.with_name("-".join([source.name, "grades", *assignment.split()]))
    earlier = read_results(folder, assignment)
    options = replace(
        options,
        only=options.only or (earlier.exercises if earlier.has_only else ()),
        due=options.due or (datetime.fromisoformat(earlier.due) if earlier.due else None),
    )
    rosters = [read_roster(path, options.column) for path in (options.gradebook, options.roster) if path]
    download = _group_files_by_learner(options, exercises, rosters, is_regrade=bool(earlier.records))

    # The steps from here on add learners, flags and doubts to `download`.
    name = source.name.removesuffix(".zip")
    ownerless = {**earlier.ownerless, name: tuple(download.doubts)}
    download.doubts = list(dict.fromkeys(chain.from_iterable(ownerless.values())))
    share_team_submissions(download, rosters)
    class_roster = rosters[-1] if rosters else None  # --roster, if both lists are given
    earlier_records = join_earlier_results(
        download,
        earlier,
        class_roster,
        APPEAL if options.learner else str(source.with_name(name)),
        has_only=bool(options.only),
    )
    for exercise in download.assigned:
        find(exercise)  # it raises if the earlier results are for an exercise that isn't available now
    class_list, gradebook, submitted_at = _apply_rosters(download, rosters, options, exercises, earlier)

    show(class_report.describe_assigned_exercises(download, exercises, is_given=bool(options.only)))
    show(class_report.describe_deadline(download, options.due))
    possible = tuple(exercises[name].points for name in download.assigned)
    scales = [Scale("", tuple(download.assigned), possible, options.max_points or sum(possible))]
    if gradebook:
        scales = gradebook.book.list_scales()
    elif (folder / GRADEBOOK).exists():
        advice = download.doubts[-1] if options.gradebook else "Pass --gradebook again."
        raise ExerciseError(f"Nothing was graded, because {folder / GRADEBOOK} would be out of date. {advice}")
    _require_same_scale(download, earlier, scales)

    return GradingPlan(
        download=download,
        class_list=class_list,
        gradebook=gradebook,
        scales=scales,
        adjustments=read_adjustments(folder, download.learners, scales),
        folder=folder,
        earlier=earlier,
        earlier_records=earlier_records,
        settings=Course(
            records=(),
            tasks=options.tasks,
            assignment=assignment,
            ownerless=ownerless,
            submitted_at=submitted_at,
            has_only=bool(options.only),
            due=options.due.isoformat() if options.due else "",
        ),
    )


def _apply_rosters(
    download: SortedDownload,
    rosters: Sequence[Roster],
    options: GradeOptions,
    exercises: Mapping[str, Exercise],
    earlier: Course,
) -> tuple[RosterMatches | None, PlannedGradebook | None, Mapping[str, str]]:
    """Flag what the teacher's lists leave in doubt.

    Return the plan's `class_list` and `gradebook`, and the submissions' dates for the next run.
    """
    own_flags = {label: set(learner.flags) for label, learner in download.learners.items()}
    matched = _match_learners_to_rosters(download, rosters, export_path=options.gradebook)

    gradebook = None
    if options.gradebook:
        export = matched[0]  # `rosters` has the gradebook first
        book = _choose_gradebook_columns(download, export.roster, options, exercises, earlier)
        book.flag_unknown_words(download, export.matches.entries)
        entries = export.matches.entries | match_missing_learners(download, *export)
        gradebook = PlannedGradebook(book, entries) if book.columns else None

    submitted_at = earlier.submitted_at
    for roster, matches in matched:
        submitted_at = flag_newer_submissions(download, matches, submitted_at)
        if gradebook and gradebook.book.roster is roster:
            flag_missing_submissions(
                download, roster, matches, awaits_grading=gradebook.book.is_awaiting_grading
            )
        else:
            flag_missing_submissions(download, roster, matches, awaits_grading=lambda _entry: False)
    for label, learner in download.learners.items():
        learner.roster_flags = tuple(flag for flag in learner.flags if flag not in own_flags.get(label, ()))
    return matched[-1].matches if matched else None, gradebook, submitted_at


def _require_same_scale(download: SortedDownload, earlier: Course, scales: Sequence[Scale]) -> None:
    """Raise `ExerciseError` if a forgotten option would change the points of students who aren't regraded."""
    maximum = sum(scale.maximum for scale in scales)
    for record in earlier.records[:1]:
        # With the class's own download, the teacher can change the scale.
        is_partial = len(download.kept) >= len({submission.learner for submission in download.submissions})
        if download.kept and is_partial and record.marks and record.maximum != maximum:
            raise ExerciseError(
                f"The earlier points are out of {record.maximum:g}, and these would be out of {maximum:g}. "
                "Pass the same options as before, or choose a new folder with --out."
            )
        for mark, scale in zip(record.marks, scales, strict=False):
            if download.kept and mark.title not in {"", scale.title}:
                raise ExerciseError(
                    f'The earlier points are for "{mark.title}", and these would go into "{scale.title}". '
                    "For another assignment, choose a new folder with --out."
                )


def _group_files_by_learner(
    options: GradeOptions, exercises: Mapping[str, Exercise], rosters: Sequence[Roster], *, is_regrade: bool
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
    if options.learner and (doubt := _describe_several_students(download, listing, exercises)):
        if is_regrade:  # the mixture would replace this student's results
            raise ExerciseError(f"{doubt} To regrade one student, put their files into a folder of their own.")
        for learner in download.learners.values():
            learner.flags.append(doubt)
    show(class_report.describe_download(download, whole=options.dry_run))
    show(class_report.list_skipped_headings(rosters))

    has_named_learner = options.learner and download.learners and not is_regrade
    if not download.submissions and not has_named_learner:
        raise _build_no_submissions_error(options.folder, download)
    return download


def _describe_several_students(
    download: SortedDownload, listing: DownloadListing, exercises: Mapping[str, Exercise]
) -> str:
    """Return a warning for the teacher if the files seem to come from several students, or else "".

    This is for --learner, which treats all files as one student's work. The guess is based on the file names.
    """
    by_names = sort_download_by_learner(listing, list(exercises.values()), only=download.assigned)
    # Outside a course system, a learner's own heap/ex51.py and list/ex52.py look like two people's too.
    is_answered_twice = any(count > 1 for count in by_names.counts.values())
    if len(by_names.learners) < 2 or (by_names.layout == PLAIN and not is_answered_twice):  # noqa: PLR2004
        return ""
    first, second, *_ = by_names.learners
    return (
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
    matched = [MatchedRoster(roster, match_learners(download, roster)) for roster in rosters]
    for roster, matches in matched:
        # A learner without a row in the gradebook would get no points.
        flag_unmatched_learners(download, roster, matches, needs_all=roster.path == export_path)
        copy_lateness(download, matches)
    if matched:
        apply_roster_matches(download, matched[-1].matches)
    return matched


def _choose_gradebook_columns(
    download: SortedDownload,
    export: Roster,
    options: GradeOptions,
    exercises: Mapping[str, Exercise],
    earlier: Course,
) -> Gradebook:
    """Choose the gradebook columns that receive points, and print the choice."""
    request = ColumnRequest(
        {name: exercises[name].points for name in download.assigned},
        is_explicit=bool(options.only),
        column=options.column,
        maximum=options.max_points,
        title=download.title,
        tasks=format_tasks_label(options.tasks) if options.tasks else "",
        filled_before=[mark.title for mark in earlier.records[0].marks] if earlier.records else (),
    )
    book = Gradebook(export, request)
    if not request.is_explicit and not download.kept:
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
