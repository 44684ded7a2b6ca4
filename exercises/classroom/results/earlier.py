"""Joins a download with the results of earlier runs, so that a regrade changes only the students in it."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import PurePosixPath

from exercises.classroom.downloads.exercise_names import build_exercise_sort_key
from exercises.classroom.grading.record import Course, Record
from exercises.classroom.owners.layouts import PLAIN
from exercises.classroom.owners.learners import APPEAL, Learner, SortedDownload, Submission
from exercises.classroom.results.hand_ins import list_counting_stamps, stamp_hand_in
from exercises.classroom.results.students import StudentIndex
from exercises.classroom.rosters.matching import match_learners
from exercises.classroom.rosters.roster import Roster
from exercises.grader import ExerciseError, shorten_exercise_id


def join_earlier_results(
    download: SortedDownload, earlier: Course, roster: Roster | None, source: str, *, has_only: bool
) -> dict[str, Record]:
    """Add the earlier results' students to a download, and return their records by their labels in it.

    `source` is the download's path, or `APPEAL`. `has_only` means that --only has named the exercises.

    Raises:
        ExerciseError: The download doesn't fit the earlier results.
    """
    records = _find_records(download, earlier, roster, is_named=source == APPEAL)
    _require_same_class(download, earlier, found=len(records))
    arrivals = download.learners
    work: dict[str, list[Submission]] = {label: [] for label in arrivals}
    for submission in download.submissions:
        work[submission.learner].append(submission)

    # Students who handed in nothing are added later, from the roster.
    by_label = {record.label: record for record in earlier.records if record.has_work}
    download.learners = {label: _restore_learner(record) for label, record in by_label.items()}
    download.submissions = []
    for label, learner in arrivals.items():
        record = records.get(label, Record(label, ()))
        stamps = stamp_hand_in(source, learner, work[label])
        if record.has_work:
            kept = download.learners[record.label]
            stamps = list_counting_stamps(stamps, kept)
            if not stamps:
                continue
            counting = {stamp.exercise for stamp in stamps}
            work[label] = [submission for submission in work[label] if submission.exercise in counting]
            is_by_hand = source == APPEAL or download.layout != (earlier.layout or PLAIN)
            _carry_over(learner, kept, record, work[label], is_by_hand=is_by_hand)
        history = [stamp for stamp in record.origin.hand_ins if stamp._replace(points=0) not in stamps]
        learner.hand_ins = (*history, *stamps)

        has_namesake = label != learner.name
        new_label = record.label if record.has_work else download.add(learner, has_namesake=has_namesake)
        download.learners[new_label] = learner
        download.submissions += [replace(submission, learner=new_label) for submission in work[label]]
    download.sort_submissions()

    matched = {record.label for record in records.values()}
    absent = [record for record in earlier.records if record.label not in matched]
    _handle_moved_work(download, absent, source)
    for record in absent:
        if roster is None and not record.has_work:
            download.add(replace(_restore_learner(record), id=record.id, is_missing=True))
    _join_assignments(download, earlier, has_only=has_only)
    return by_label


def _require_same_class(download: SortedDownload, earlier: Course, found: int) -> None:
    if PLAIN not in {download.layout, earlier.layout or PLAIN} and download.layout != earlier.layout:
        raise ExerciseError(f"The earlier results are from {earlier.layout}. Choose a new folder with --out.")
    names = {record.learner for record in earlier.records}
    if not found and len([learner for learner in download.learners.values() if learner.name in names]) > 1:
        raise ExerciseError(
            "These students have other ids than before. For another assignment, choose a new --out."
        )
    teams = {record.origin.team for record in earlier.records}
    if team := next((learner.name for learner in download.learners.values() if learner.name in teams), ""):
        raise ExerciseError(f"{team} is a group in the earlier results. Pass the list of its members again.")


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
    # Students can be added one by one, but beside a whole class an unknown name is a mistake.
    is_one_by_one = all(
        record.origin.hand_ins and record.origin.hand_ins[0].source == APPEAL for record in free.values()
    )
    for label, learner in download.learners.items():
        if label in found:
            continue
        if learner.id:  # the course system's id decides, unless the earlier work had none
            fitting = index.find(f"{learner.name} ({learner.id})") or index.find(learner.id)
        elif entry := entries.get(label):
            fitting = index.find(entry.id) or index.find(entry.name)
        else:
            fitting = (
                index.require(learner.name) if is_named and not is_one_by_one else index.find(learner.name)
            )
        if fitting in free:
            found[label] = free.pop(fitting)
    return found


def _handle_moved_work(download: SortedDownload, absent: Sequence[Record], source: str) -> None:
    """Remove or flag each absent student whose files the download now has under another name."""
    arrivals = [learner for learner in download.learners.values() if not learner.is_kept]
    owners = {learner.hand_ins[-1].digest: learner for learner in arrivals}
    for record in absent:
        stamp = record.origin.hand_ins[-1] if record.origin.hand_ins else None
        if stamp is None or (owner := owners.get(stamp.digest)) is None:
            continue
        # The teacher has corrected a name that no roster knew, or has listed a group's members.
        is_same_download = stamp.source == source
        was_unknown = source != APPEAL and not record.id and record.origin.renewed_flags
        if (is_same_download and was_unknown) or owner.team == record.learner:
            del download.learners[record.label]
        elif record.points and is_same_download and not owner.team:
            flag = f"The same file was later graded as {owner.name}'s. Whose is it?"
            download.learners[record.label].flags.append(flag)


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
        flags=[flag for flag in record.flags if flag not in origin.renewed_flags],
        team=origin.team,
        roster_name=record.roster_name,
        feedback_path=origin.feedback_path,
        hand_ins=origin.hand_ins,
        is_kept=True,
    )


def _carry_over(
    learner: Learner, before: Learner, record: Record, work: Sequence[Submission], *, is_by_hand: bool
) -> None:
    """Give a learner what their earlier record says, and their new hand-in doesn't replace."""
    if not learner.id:
        learner.name = before.name
        learner.id = before.id
        learner.email = before.email
        learner.feedback_path = before.feedback_path

    regraded = {submission.exercise for submission in work}
    kept = {grade.short for grade in record.grades if grade.exercise not in regraded}
    if kept:
        names = list(map(shorten_exercise_id, regraded))
        learner.flags += [flag for flag in before.flags if not any(name in flag for name in names)]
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
