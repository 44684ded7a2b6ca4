"""Decides which of a student's work counts, when several runs have seen different files.

A record has a `HandInStamp` for each file that was graded, oldest first. So running the class's download again
doesn't undo an appeal. Where neither the course system nor the teacher has settled the order, there is a flag.
"""

from collections.abc import Sequence

from exercises.classroom.grading.record import hash_values
from exercises.classroom.owners.learners import APPEAL, HandInStamp, Learner, Submission


def stamp_hand_in(source: str, learner: Learner, work: Sequence[Submission]) -> list[HandInStamp]:
    """Return a stamp for each of a learner's answers, or one for their other files if they have no answer."""
    if not work:
        return [HandInStamp("", source, hash_values(sorted(path.name for path in learner.not_graded)), order=0)]
    return [
        HandInStamp(
            answer.exercise, source, hash_values([answer.content, *answer.helpers.values()]), answer.order
        )
        for answer in work
    ]


def list_counting_stamps(stamps: Sequence[HandInStamp], kept: Learner) -> list[HandInStamp]:
    """Return the stamps of the files that no later work has replaced. `kept` is the learner of earlier runs."""
    if not kept.hand_ins or stamps[0].source == APPEAL:
        return list(stamps)
    counting = [stamp for stamp in stamps if not _is_replaced(stamp, kept)]
    # Without new work, a download that an appeal has answered would only bring its old flags back.
    seen = {stamp.digest for stamp in kept.hand_ins if stamp.source != APPEAL}
    was_answered = kept.hand_ins[-1].source == APPEAL and all(stamp.digest in seen for stamp in counting)
    return [] if was_answered else counting


def _is_replaced(stamp: HandInStamp, kept: Learner) -> bool:
    """Return whether later work has replaced this file. If that is only likely, flag the learner."""
    history = [other for other in kept.hand_ins if other.exercise == stamp.exercise]
    if not history or stamp.digest == history[-1].digest:
        return False
    last = history[-1]
    newest = max(other.order for other in history)
    is_known = any(stamp.digest == other.digest for other in history)
    if stamp.order and newest:
        return stamp.order < newest or (is_known and stamp.order == newest)
    if not is_known or stamp.source == last.source:  # if the last download has changed back, that is the newest
        return False

    was_graded_there = any((stamp.source, stamp.digest) == (other.source, other.digest) for other in history)
    if not was_graded_there and last.source != APPEAL:
        kept.flags.append("A download has the student's earlier work again. To grade that work, use --learner.")
    return True


def describe_worse_work(history: Sequence[HandInStamp]) -> list[str]:
    """Return a flag for each answer that has replaced a better one, although it may be the older of the two."""
    flags = []
    for last in {stamp.exercise: stamp for stamp in history}.values():
        for other in history:
            is_order_known = last.source in {APPEAL, other.source} or 0 < other.order < last.order
            if other.exercise == last.exercise and other.points > last.points and not is_order_known:
                flags.append(
                    f"The student's work in an earlier run had {other.points} of the checks' points, and "
                    f"this has {last.points}. To grade the other file, use --learner."
                )
    return flags
