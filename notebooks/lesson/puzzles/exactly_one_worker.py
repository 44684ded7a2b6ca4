"""The lesson's puzzle, in which a class's `poll(worker)` must never give the same job to two threads."""

from collections.abc import Iterator
from typing import Any

from lesson.props.exactly_one_worker.threads import Race
from lesson.puzzles.guard import WAITS_FOREVER, Stop, call_learner_code
from lesson.puzzles.rounds import Round


def play(kind: Any) -> Iterator[Round]:
    """Test the learner's queue class without threads, and then search it for a race condition.

    Without threads, a typo is reported with its line.
    """
    times_locked = _check_single_threaded_polls(kind)
    race = Race(kind)
    if race.is_undecided:
        raise Stop(f"{race.found.rstrip('.')}. Use self.lock, the lock that __init__() creates.")
    if race.got_nothing:
        raise Stop(
            "A new instance of your class had no jobs left. "
            "Create the jobs and their owners in __init__(), so that instances don't share them."
        )
    faults = [_describe_locking_mistake(kind, times_locked)] if race.found else []
    yield Round(
        "Two threads poll at the same time", faults, "Each thread got a different job.", race.build_output()
    )


class _WatchedLock:
    """Wraps a lock, and counts how often it's acquired.

    Acquiring a held lock raises `Stop`, because with only one thread the wait would never end.
    """

    def __init__(self, lock: Any) -> None:
        self._lock = lock
        self.release = lock.release
        self.times_taken = 0

    def __getattr__(self, name: str) -> Any:
        return getattr(self._lock, name)

    def acquire(self, *_args: object, **_kwargs: object) -> bool:
        if not self._lock.acquire(blocking=False):
            raise Stop(f"Your poll() {WAITS_FOREVER}")
        self.times_taken += 1
        return True

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_error: object) -> None:
        self.release()

    def __call__(self) -> None:
        raise Stop("A lock isn't a function, so write “with self.lock:” without parentheses.")


def _check_single_threaded_polls(queue_class: Any) -> int:
    """Check four polls in a row, and return how many times the first poll acquired one of the queue's locks."""
    queue = call_learner_code(queue_class)
    if not hasattr(queue, "poll"):
        raise Stop(
            "Your class has no poll() method. Check that “def poll” is indented as far as “def __init__”."
        )
    attributes = {**vars(type(queue)), **vars(queue)}
    locks = {name: _WatchedLock(value) for name, value in attributes.items() if hasattr(value, "acquire")}
    vars(queue).update(locks)

    jobs = [call_learner_code(queue.poll, "A")]
    times_locked = sum(lock.times_taken for lock in locks.values())
    jobs += [call_learner_code(queue.poll, worker) for worker in "ABB"]
    has_duplicate = any(job is not None and jobs.count(job) > 1 for job in jobs)
    if None in jobs[:2] or has_duplicate:
        raise Stop(
            f"Even without threads, four polls in a row returned {jobs}. "
            "The first two polls must each return a job, and no job may be returned twice."
        )
    return times_locked


def _describe_locking_mistake(queue_class: Any, times_locked: int) -> str:
    if times_locked > 1:
        return (
            f"Your poll() acquires a lock {times_locked} times. "
            "The other thread can run whenever your code isn't holding the lock."
        )
    if times_locked == 1:
        return (
            "Your poll() acquires the lock, but the threads still interfere with each other. "
            "Which lines run without the lock?"
        )
    if {"Lock", "RLock"} & set(queue_class.poll.__code__.co_names):
        return (
            "Your poll() creates a new lock on each call. "
            "A lock only keeps another thread out if both threads use the same lock."
        )
    return "Your poll() never acquires self.lock, so nothing keeps the other thread out."
