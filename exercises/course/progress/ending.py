"""Summarizes a learner's course for its last screen.

The summary claims only what the learner's progress shows.
"""

from pathlib import Path
from typing import NamedTuple

from exercises.course import OWN_QUEUE, PART_TWO, CourseStep, idea_for_task
from exercises.course.progress.built import count_most_puzzle_rounds_won, count_puzzle_rounds_won
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.answers import PROJECT
from jobqueue.wording import listed


class QueueFeature(NamedTuple):
    """A feature that a task adds to the learner's queue, and the failure that its checks simulate."""

    exercise: str
    task: int
    feature: str
    trouble: str

    @property
    def step(self) -> CourseStep:
        """The `CourseStep` of the task that adds this feature."""
        return CourseStep(idea_for_task(self.task, self.exercise), self.exercise, self.task)


QUEUE_FEATURES = (
    QueueFeature(OWN_QUEUE, 2, "leases", "a crashed worker"),
    QueueFeature(OWN_QUEUE, 3, "tokens", "a zombie"),
    QueueFeature(OWN_QUEUE, 4, "backoff", "an outage"),
    QueueFeature(OWN_QUEUE, 5, "dead letters", "a job that always fails"),
    QueueFeature(OWN_QUEUE, 8, "a lock", "racing threads"),
    QueueFeature(PART_TWO, 1, "heartbeats", "a slow job"),
    QueueFeature(PART_TWO, 2, "fair shares", "a flood of urgent jobs"),
    QueueFeature(PART_TWO, 3, "tenants", "one tenant's backlog"),
    QueueFeature(PART_TWO, 4, "jitter", "a herd of retries"),
    QueueFeature(PART_TWO, 5, "request keys", "a lost reply"),
    QueueFeature(PART_TWO, 6, "a store", "a power cut"),
)
SAFE_JOBS = {
    "charge_and_receipt": "a payment",
    "resumable_import": "an import",
    "newest_wins": "a data sync",
}


def list_finished_queue_features(progress: Progress) -> list[QueueFeature]:
    """Return the queue features whose tasks have passed."""
    return [feat for feat in QUEUE_FEATURES if progress.has_done(feat.step)]


def describe_passed_work(progress: Progress) -> list[str]:
    """Return one sentence each about the learner's queue, jobs and worker, for those that have passed."""
    sentences = []
    finished = list_finished_queue_features(progress)
    added = [feat for feat in finished if feat.exercise == PART_TWO and progress.has_skipped_part_one()]
    features = [feat.feature for feat in finished if feat not in added]
    if features or progress.has_built(1):
        sentences.append(
            f"You built a job queue with {listed(features)}." if features else "You built a job queue."
        )
    if added:
        sentences.append(f"You added {listed([feat.feature for feat in added])} to the kit's queue.")

    jobs = [job for exercise, job in SAFE_JOBS.items() if progress.has_passed(exercise)]
    if jobs:
        sentences.append(f"You wrote {listed(jobs)} that passed the crash test.")

    project = progress.path.parent / PROJECT
    if rounds := count_puzzle_rounds_won(project):
        sentences.append(f"You wrote a worker that passed {rounds} rounds with real processes.")
    elif rounds := count_most_puzzle_rounds_won(project):
        sentences.append(f"An earlier version of your worker passed {rounds} rounds with real processes.")
    return sentences


def summarize_course(progress: Progress) -> list[str]:
    """Return sentences about the learner's passed work, and about the failures that their queue survived."""
    sentences = describe_passed_work(progress)
    if troubles := [feat.trouble for feat in list_finished_queue_features(progress)]:
        sentences.append(f"In its checks, your queue has survived {listed(troubles)}.")
    return sentences


def find_readme(progress: Progress) -> Path | None:
    """Return the path of the README in the last lesson's project, or None if there is none."""
    readme = progress.path.parent / PROJECT / "README.md"
    return readme if readme.is_file() else None
