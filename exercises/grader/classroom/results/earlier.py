"""Joins a download with the results of earlier runs, so that a regrade changes only the students in it.

A *hand-in* is all that one download has from a student. A record lists the hand-ins that it was graded from, so
running the class's download again doesn't undo an appeal.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import replace
from pathlib import PurePosixPath

from exercises.grader import ExerciseError, shorten_exercise_id
from exercises.grader.classroom.downloads.exercise_names import build_exercise_sort_key
from exercises.grader.classroom.grading.record import Course, Record
from exercises.grader.classroom.owners.layouts import PLAIN
from exercises.grader.classroom.owners.learners import Learner, SortedDownload, Submission
from exercises.grader.classroom.results.students import StudentIndex
from exercises.grader.classroom.rosters.matching import match_learners
from exercises.grader.classroom.rosters.roster import Roster


def join_earlier_results(
    download: SortedDownload, earlier: Course, roster: Roster | None, *, is_named: bool, has_only: bool
) -> dict[str, Record]:
    """Add the earlier results' students to a download, and return their records by their labels in it.

    `is_named` means that --learner names the download's student, and `has_only` that --only is given.

    Raises:
        ExerciseError: The download doesn't fit the earlier results.
    """
    if PLAIN not in {download.layout, earlier.layout or PLAIN} and download.layout != earlier.layout:
        raise ExerciseError(f"The earlier results are from {earlier.layout}. Choose a new folder with --out.")
    records = _find_records(download, earlier, roster, is_named=is_named)
    arrivals = download.learners
    work: dict[str, list[Submission]] = {label: [] for label in arrivals}
    for submission in download.submissions:
        work[submission.learner].append(submission)

    # The roster says anew who handed in nothing.
    by_label = {record.label: record for record in earlier.records if record.has_work}
    for label in _list_former_owners(download, earlier) - {record.label for record in records.values()}:
        del by_label[label]
    download.learners = {label: _restore_learner(record) for label, record in by_label.items()}
    download.submissions = []
    for label, learner in arrivals.items():
        record = records.get(label, Record(label, ()))
        hand_in = _hash_hand_in(learner, work[label])
        if hand_in in record.origin.hand_ins[:-1] and not is_named:
            continue
        if record.has_work:
            _carry_over(learner, record, work[label], is_by_hand=download.layout != (earlier.layout or PLAIN))
        learner.hand_ins = (*(other for other in record.origin.hand_ins if other != hand_in), hand_in)

        new_label = (
            record.label if record.has_work else download.add(learner, has_namesake=label != learner.name)
        )
        download.learners[new_label] = learner
        download.submissions += [replace(submission, learner=new_label) for submission in work[label]]
    download.sort_submissions()

    if roster is None:
        for record in earlier.records:
            if not record.has_work and record not in records.values():
                download.add(replace(_restore_learner(record), id=record.id, is_missing=True))
    _join_assignments(download, earlier, has_only=has_only)
    return by_label


def _find_records(
    download: SortedDownload, earlier: Course, roster: Roster | None, *, is_named: bool
) -> dict[str, Record]:
    """Return the earlier record of each learner in the download who has one."""
    restored = {record.label: _restore_learner(record) for record in earlier.records}
    by_identity = {_identify(restored[record.label]): record for record in earlier.records if record.has_work}
    found = {}
    for label, learner in download.learners.items():
        if record := by_identity.get(_identify(learner)):
            found[label] = record

    # The others are new, or their file came by another route, such as by email.
    taken = {record.label for record in found.values()}
    free = {record.label: record for record in earlier.records if record.label not in taken}
    index = StudentIndex({label: replace(restored[label], id=record.id) for label, record in free.items()})
    entries = match_learners(download, roster).entries if roster and free else {}
    for label, learner in download.learners.items():
        if label in found:
            continue
        if learner.id:  # the course system's id decides, unless the earlier work had none
            fitting = index.find(f"{learner.name} ({learner.id})") or index.find(learner.id)
        elif entry := entries.get(label):
            fitting = index.find(entry.id) or index.find(entry.name)
        else:
            fitting = index.require(learner.name) if is_named and roster and free else index.find(learner.name)
        if fitting in free:
            found[label] = free.pop(fitting)
    return found


def _list_former_owners(download: SortedDownload, earlier: Course) -> set[str]:
    """Return the labels of the records whose files have owners in the download, such as a team's members."""
    if len(download.learners) < 2:  # noqa: PLR2004  then a path needn't name anybody
        return set()
    paths = {str(submission.path) for submission in download.submissions}
    for learner in download.learners.values():
        paths.update(map(str, learner.not_graded))
    graded = [record for record in earlier.records if record.grades]
    return {record.label for record in graded if paths.issuperset(grade.file for grade in record.grades)}


def _identify(learner: Learner) -> tuple[str, str, str]:
    return learner.name, learner.id, learner.email


def _restore_learner(record: Record) -> Learner:
    origin = record.origin
    return Learner(
        record.learner,
        id="" if origin.has_roster_id else record.id,
        email=origin.email,
        not_graded={PurePosixPath(path): why for path, why in record.not_graded},
        older=list(record.older),
        late=list(record.late),
        flags=list(record.flags),
        team=origin.team,
        roster_name=record.roster_name,
        feedback_path=origin.feedback_path,
        hand_ins=origin.hand_ins,
        is_kept=True,
    )


def _hash_hand_in(learner: Learner, work: Sequence[Submission]) -> str:
    files = [(submission.path.name, submission.content, [*submission.helpers.values()]) for submission in work]
    others = sorted(path.name for path in learner.not_graded)
    return hashlib.sha256(repr((files, others)).encode()).hexdigest()[:16]


def _carry_over(learner: Learner, record: Record, work: Sequence[Submission], *, is_by_hand: bool) -> None:
    """Give a learner what their earlier record says, and their new hand-in doesn't replace."""
    before = _restore_learner(record)
    if not learner.id:
        learner.name = before.name
        learner.id = before.id
        learner.email = before.email
        learner.feedback_path = before.feedback_path

    regraded = {submission.exercise for submission in work}
    kept = {grade.short for grade in record.grades if grade.exercise not in regraded}
    if kept:
        learner.flags += [flag for flag in before.flags if flag not in learner.flags]
    if is_by_hand:  # the time of an appeal doesn't make the homework late
        learner.late = before.late
    else:
        learner.late += [text for text in before.late if text.partition(" ")[0] in kept]


def _join_assignments(download: SortedDownload, earlier: Course, *, has_only: bool) -> None:
    """Make the download stand for the whole class, with its course system and its exercises."""
    if download.layout == PLAIN and earlier.layout:
        download.layout = earlier.layout
        download.title = earlier.title
    if not has_only:
        download.assigned = sorted({*download.assigned, *earlier.exercises}, key=build_exercise_sort_key)

    if download.kept and set(download.assigned) != set(earlier.exercises):
        options = " ".join(f"--only {shorten_exercise_id(exercise)}" for exercise in earlier.exercises)
        raise ExerciseError(
            f"The earlier results were graded with {options}. Pass that again, or choose a new --out."
        )
