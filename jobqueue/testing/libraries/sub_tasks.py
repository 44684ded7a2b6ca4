"""What the Celery and RQ hooks share: submitting sub-tasks, and handling errors that aren't retried.

A sub-task is a job that a running job submits. celery.py and rq.py end an attempt by raising `Retry` if their
queue would retry it, and by calling `give_up` if it wouldn't.
"""

from typing import NoReturn

from jobqueue import PermanentError, RetryAfter
from jobqueue.arguments import error_text
from jobqueue.testing.databases.statements import early_sub_tasks, links
from jobqueue.testing.outside.world import World
from jobqueue.testing.story import NO_RETRY, SUB_TASK, CrashTestError
from jobqueue.testing.workers.attempt import Attempt, owner
from jobqueue.testing.workers.delivery import Job
from jobqueue.testing.workers.error_handling import line_of, slip_in
from jobqueue.testing.workers.watching import Raises
from jobqueue.testing.workers.wording import call_words


class Retry(RetryAfter):
    """A task has asked its queue for a retry."""

    def __init__(self, seconds: float, reason: object) -> None:
        super().__init__(seconds * 1000.0)
        self._reason = reason
        self.__cause__ = reason if isinstance(reason, BaseException) else None

    def __str__(self) -> str:
        delay = f"in {self.millis / 1000:g} s"
        return f"{delay}, after {error_text(self._reason)}" if self._reason else delay


def submit(world: World, job: Job, words: str, errors: tuple[Raises, Raises]) -> None:
    """Submit a job as a step of the job that is running."""
    attempt = owner.get()
    orms_with_open_writes = [
        link.library for link in links(world) if link.attempt is attempt and link.uncommitted
    ]
    # A sub-task that is submitted before the commit can start too early. verdict/cures.py reads these tags.
    tags = {SUB_TASK}
    if orms_with_open_writes:
        tags |= {"uncommitted", *orms_with_open_writes}

    with world.step(f"submit {job.name}", words, errors, subject=SUB_TASK, tags=tags) as line:
        number = world.delivery.submit(job)
        line.changed = True
        if attempt is not None and orms_with_open_writes:
            early_sub_tasks(world)[number] = attempt


def words_of(name: str, args: object, kwargs: dict[str, object] | None) -> str:
    """Return the text that a report shows for a sub-task's submit, such as "submit send(17)"."""
    return f"submit {call_words(name, tuple(args or ()), kwargs or {})}"  # type: ignore[arg-type]


def give_up(world: World, queue: str, name: str, error: BaseException, *, retries: int = 0) -> NoReturn:
    """End an attempt with an error that the job's queue doesn't retry.

    Args:
        world: the run's world.
        queue: "Celery" or "RQ".
        name: the task's name.
        error: its last error.
        retries: how many retries it has used up, if that is why there is no further one.
    """
    attempt = owner.get()
    if not world.delivery.story.plan:
        _fails_without_a_fault(world, name, error)
    elif attempt is not None and name not in world.findings.failing:
        if world.delivery.has_lease(attempt):  # a zombie's failure counts for nothing
            _judge(world, attempt, name, error, retries)
        if world.auto and attempt.met_error and not world.delivery.story.harm:
            # Raising the error itself makes the run's queue retry it. Otherwise every job without automatic
            # retries would be unsafe, and its real bugs would stay hidden.
            world.note(
                f"{queue} wouldn't retry {name} after some errors. The test ran it again, as you would by hand."
            )
            raise error
    raise PermanentError(f"{queue} {NO_RETRY} {error_text(error)}") from error


def _fails_without_a_fault(world: World, name: str, error: BaseException) -> None:
    """Handle a task that fails without any fault: with `auto` stop the search, otherwise only warn."""
    refusal = CrashTestError(f"{name} fails without any fault: {error_text(error)}")
    refusal.__cause__ = error
    if world.auto:
        world.refuse(refusal)
    world.findings.failing[name] = refusal
    world.warn(f"{refusal}, at {line_of(error)}. Check that the test means to try a failing task.", about=name)


def _judge(world: World, attempt: Attempt, name: str, error: BaseException, retries: int) -> None:
    """Mark the run as unsafe, or warn, when a task ends as failed after a fault, depending on the cause."""
    what = f"{error_text(error)}, at {line_of(error)}"
    if attempt.met_error:
        slip = slip_in(error, attempt)
        if slip and slip.is_certain and world.auto:
            world.condemn(f"{slip.words} So the task ends as failed, and the rest of that block never runs.")
        elif slip:
            world.warn(f"{slip.words} The task ends as failed. Check that you mean that.", about=line_of(error))
    elif retries:
        world.condemn(
            f"{name} fails again and again until its retries are used up: {what}. Let a retry recognize what "
            "an earlier attempt has done, or let the retries outlast a dead worker's lock."
        )
    elif world.auto and type(error).__name__ != "Reject":
        world.warn(
            f"After some faults {name} ends as failed, with {what}. Only its effects were compared. Let a "
            "second delivery recognize what the first one has done.",
            about=name,
        )
