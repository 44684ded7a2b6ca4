"""Turns each learner's grades and the teacher's adjustments into the points that every file shows."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from exercises.classroom.grading.record import Course, Mark, Record, Scale, hash_values
from exercises.classroom.results.adjustments import ADJUSTMENTS, Adjustment, Adjustments

NEEDS_POINTS = f"{ADJUSTMENTS} has a row for this student, but they have no computed points. Give points."


def mark_class(
    course: Course,
    scales: Sequence[Scale],
    adjustments: Adjustments,
    earlier: Course,
    earlier_records: Mapping[str, Record],
) -> Course:
    """Return the class with everybody's marks, and with a doubt for each adjustment that may be out of date."""
    records = {record.label: record for record in course.records}
    without_work = {record.label: record for record in earlier.records if not record.has_work}
    adjusted_work = {}
    outdated = set()
    doubts = list(course.doubts)
    for (label, scale), adjustment in adjustments.items():
        record = records[label]
        work = _describe_work(record, scale)
        # The teacher wrote a new row while looking at the last run's results, if there are any.
        before = earlier_records.get(label) or without_work.get(label, Record(label, ()))
        is_comparable = earlier.records and (before.origin.hand_ins or not before.has_work)
        seen_work = _describe_work(before, scale) if is_comparable else work
        key = hash_values(label, scale.exercises, adjustment.points, adjustment.change, adjustment.comment)
        adjusted_work[key] = earlier.adjusted_work.get(key, seen_work)
        if set(work) <= set(adjusted_work[key]):
            continue
        if adjustment.points is None:
            outdated.add(label)
        if adjustment.points is not None or record.doubts:
            doubts.append(
                f"{adjustment.student} has new work or a new flag since you wrote row {adjustment.row} of "
                f"{ADJUSTMENTS}. Clear that row, or edit its comment to confirm it."
            )

    marked = [
        add_marks(record, scales, adjustments, can_settle=record.label not in outdated)
        for record in course.records
    ]
    return replace(course, records=tuple(marked), doubts=tuple(doubts), adjusted_work=adjusted_work)


def _describe_work(record: Record, scale: Scale) -> Sequence[str]:
    """Return what an adjustment decides about: the hashes of the learner's files, and each of their flags."""
    digests = {stamp.exercise: stamp.digest for stamp in record.origin.hand_ins}
    files = " ".join(digests.get(exercise, "") for exercise in scale.exercises)
    return [files, *(doubt for doubt in record.doubts if doubt != NEEDS_POINTS)]


def add_marks(
    record: Record, scales: Sequence[Scale], adjustments: Adjustments, *, can_settle: bool = True
) -> Record:
    """Return a record with its mark for each of the gradebook's columns.

    An adjustment settles the learner's flags, unless that would count an ungraded answer as 0 points.
    """
    own = [adjustments.get((record.label, scale)) for scale in scales]
    marks = [_build_mark(record, scale, adjustment) for scale, adjustment in zip(scales, own, strict=True)]

    flags = [flag for flag in record.flags if flag != NEEDS_POINTS]
    record = replace(record, flags=tuple(flags))
    is_settled = any(own) and any(mark.final is not None for mark in marks)
    if record.doubts and not can_settle:
        is_settled = False
    for scale, mark, adjustment in zip(scales, marks, own, strict=True):
        is_ungraded = any(grade.exercise in scale.exercises for grade in record.problems)
        if mark.final is not None:
            # A flag may be about this column.
            is_settled = is_settled and (adjustment is not None or not record.doubts)
        elif adjustment and (is_ungraded or record.doubts or adjustment.change is not None):
            flags.append(NEEDS_POINTS)
            is_settled = False
        elif is_ungraded:
            is_settled = False

    comment = "\n".join(adjustment.comment for adjustment in own if adjustment and adjustment.comment)
    record = replace(record, flags=tuple(dict.fromkeys(flags)), comment=comment, is_settled=is_settled)
    if record.needs_review:
        marks = [mark._replace(final=None) for mark in marks]
    return replace(record, marks=tuple(marks))


def _build_mark(record: Record, scale: Scale, adjustment: Adjustment | None) -> Mark:
    grades = [grade for grade in record.grades if grade.exercise in scale.exercises]
    # A kept grade can be from before the exercise's points changed, and then keeps its share.
    possible_by_exercise = dict(zip(scale.exercises, scale.possible, strict=True))
    possible = sum((possible_by_exercise | {grade.exercise: grade.possible for grade in grades}).values())
    computed = None
    if grades and not any(grade.problem for grade in grades):
        computed = round(sum(grade.points for grade in grades) * scale.maximum / possible, 2)

    final = computed
    if adjustment and adjustment.points is not None:
        final = round(adjustment.points, 2)
    elif adjustment and adjustment.change is not None and computed is not None:
        final = round(min(max(computed + adjustment.change, 0), scale.maximum), 2)
    return Mark(scale.title, possible, scale.maximum, computed, final)
