"""The scenes of tasks 1 to 7, each of which controls a `SceneWorld` and returns its last caption.

A scene runs on any answer, however wrong. So a caption says only what the calls have returned in this run.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from itertools import pairwise
from typing import TypeVar

from exercises.grader.judging.catalogue import Exercise
from exercises.grader.running import Answer, AnswerSession, OutOfTime, Stopped, Unloadable, open_host
from jobqueue import JobStatus, ManualClock, RetryPolicy
from jobqueue.display.units import seconds
from jobqueue.wording import plural
from webui.picture.workers import PAYS_AFTER, TICK, WORK_MILLIS_BY_TYPE, Worker
from webui.workbench.scenes.answer_calls import AnswerCalls, CallError, LoggedCall
from webui.workbench.scenes.remote_queue import LIMITS, AnswerEndedError
from webui.workbench.scenes.world import LEASE_MILLIS, Caption, Ending, Frame, SceneWorld

POLICY = RetryPolicy(max_attempts=3, base_backoff_millis=1000, max_backoff_millis=60_000)
# For the outage, which is about retry delays and not about giving up.
MANY_ATTEMPTS_POLICY = replace(POLICY, max_attempts=20)
STUCK_AFTER_MILLIS = 2000  # this long after a lease expires, the job's first backoff is well over
NEVER = 10**9
REPLAY_SPEED = 3  # frames per tick, while the page replays the learner's presses
CANNOT_RUN_ERRORS = (Unloadable, Stopped, AnswerEndedError, OutOfTime)

W = TypeVar("W", bound=SceneWorld)


def six_jobs(world: SceneWorld) -> Caption:
    """Play task 1's scene, in which three workers run six jobs."""
    for worker in world.workers.values():
        worker.mood = "starting"
    world.set_caption("Jobs are being submitted to your queue.")
    jobs = [world.submit(type) for type in ["invoice", "mail", "photo"] * 2]
    world.wait_for(
        "Start workers", "Your `submit` accepted six jobs.", "Can three workers get them from your queue?"
    )

    world.set_caption("The workers have started.", "Each worker polls for a job, runs it and calls `complete`.")
    stagger_worker_starts(world)
    if world.run_workers(
        8000, until=lambda: all(world.get_job_status(job) is JobStatus.SUCCEEDED for job in jobs)
    ):
        completed = {delivery.lease.job_id for delivery in world.queue.hand_outs if delivery.accepted}
        if undone := [job for job in jobs if job not in completed]:
            return Caption(
                f"No worker has completed job {undone[0]}.",
                "But your `view` says that the job is SUCCEEDED.",
                Ending.FAILED,
            )
        return Caption(
            "Your queue runs.", "Each of the six jobs went to one worker and succeeded.", Ending.HELD
        )
    return build_unfinished_caption(
        world, next(job for job in jobs if world.get_job_status(job) is not JobStatus.SUCCEEDED)
    )


def crash(world: SceneWorld) -> Caption:
    """Play task 2's scene, in which worker A crashes while it has an invoice."""
    invoice, worker = give_invoice_to_worker_a(world)
    world.submit("mail")
    world.run_workers(1000)
    world.wait_for("Crash A", f"Worker A has invoice {invoice}.", "What if the worker crashes now?")

    worker.crash()
    world.set_caption("Worker A crashed, but your queue doesn't know.", "Watch A's lease expire.")
    rival = run_until_redelivery(world, invoice)
    return Caption(
        f"Your queue took job {invoice} back.",
        f"After A's lease expired, your `poll` gave the job to worker {rival.name}.",
        Ending.HELD,
    )


def zombie(world: SceneWorld) -> Caption:
    """Play task 3's scene, in which worker A becomes a zombie.

    Worker A freezes just before it pays, and wakes up while another worker has its invoice.
    """
    invoice, worker = give_invoice_to_worker_a(world)
    world.submit("mail")
    world.run_workers(PAYS_AFTER - TICK)
    world.wait_for(
        "Freeze A", f"Worker A is about to pay invoice {invoice}.", "What if the worker freezes for a while?"
    )

    worker.freeze()
    world.set_caption("Worker A is frozen.", "Watch A's lease expire.")
    rival = run_until_redelivery(world, invoice)
    world.set_caption(f"Your `poll` gave job {invoice} to worker {rival.name}.")
    world.run_workers(
        PAYS_AFTER - 2 * TICK
    )  # both will have paid when A reports, and the rival won't have reported
    world.wait_for(
        "Wake A",
        f"Worker {rival.name} has job {invoice} now.",
        "Worker A is a zombie: it thinks that it still has the job.",
    )

    worker.state = "awake"
    world.set_caption("Worker A continues as if nothing had happened.")
    world.run_workers(WORK_MILLIS_BY_TYPE["invoice"], until=lambda: worker.worked == 0)
    if not worker.rejected:
        text = f"Your `complete` accepted worker A's call, although job {invoice} had gone to {rival.name}."
        return Caption("Your queue didn't reject the zombie.", text, Ending.FAILED)
    text = "The invoice was still paid twice, because the bank doesn't check tokens."
    return Caption("Your queue rejected the zombie.", text, Ending.HELD)


def outage(world: SceneWorld) -> Caption:
    """Play task 4's scene, in which an invoice is retried while the bank is down."""
    invoice, _ = give_invoice_to_worker_a(world)
    world.run_workers(TICK)
    world.wait_for(
        "Stop the bank",
        f"Worker A has invoice {invoice}.",
        f"What if the bank goes down? The retry policy allows {MANY_ATTEMPTS_POLICY.max_attempts} attempts.",
    )

    world.bank.set_availability(is_up=False)
    world.set_caption(
        "The bank is down.", f"Every attempt to pay {invoice} fails. Watch the delays between attempts."
    )
    outage_millis = 9000  # with the policy's backoff, the fourth attempt has just begun
    world.run_workers(outage_millis)
    delays = [later.at - earlier.reported_at for earlier, later in pairwise(world.queue.hand_outs)]
    missed = f"The bank missed {plural(world.bank.missed_calls, 'call')} in {seconds(outage_millis)}."
    if not delays:
        return Caption(
            f"Your `poll` never returned job {invoice} for a retry.",
            _describe_job_status(world, invoice),
            Ending.FAILED,
        )
    if max(delays) <= TICK:
        return Caption(f"Each retry came within {seconds(TICK)} of the failure.", missed, Ending.FAILED)
    more = ", ..." if delays[3:] else "."
    headline = f"The retry delays were {', '.join(map(seconds, delays[:3]))}{more}"
    if delays == [1000, 2000, 4000]:
        world.bank.set_availability(is_up=True)
        world.set_caption("The bank is up again.", missed)
        world.run_workers(
            WORK_MILLIS_BY_TYPE["invoice"], until=lambda: world.get_job_status(invoice) is JobStatus.SUCCEEDED
        )
        return Caption(
            headline,
            f"Your queue doubled the delay each time. {missed} Then the invoice was paid.",
            Ending.HELD,
        )
    return Caption(
        headline, "With this retry policy, the delays should be 1.0 s, 2.0 s and 4.0 s.", Ending.FAILED
    )


def broken_job(world: SceneWorld) -> Caption:
    """Play task 5's scene, in which a photo job fails every time and is redriven once its file is fixed."""
    give_invoice_to_worker_a(world)
    world.run_workers(600)
    allowed = f"The retry policy allows {POLICY.max_attempts} attempts."
    world.wait_for("Add a poison job", "What if a job can never succeed?", allowed)

    world.set_caption("This job always fails: its photo can't be read.", allowed)
    photo = world.submit("photo", "broken")

    def count_attempts() -> int:
        return len(world.queue.list_deliveries(photo))

    world.run_workers(
        10_000,
        until=lambda: world.get_job_status(photo) is JobStatus.DEAD or count_attempts() > POLICY.max_attempts,
    )
    if count_attempts() > POLICY.max_attempts:
        return Caption(
            f"Your `poll` returned job {photo} for attempt {count_attempts()}.", allowed, Ending.FAILED
        )
    headline = f"Job {photo} is {world.get_job_status(photo)} after {plural(count_attempts(), 'attempt')}."
    if world.get_job_status(photo) is not JobStatus.DEAD or count_attempts() < POLICY.max_attempts:
        return Caption(
            headline, f"{allowed} A job must become DEAD when its last attempt fails.", Ending.FAILED
        )
    if photo not in world.queue.dead_letters():
        return Caption(headline, "But your `dead_letters` doesn't list the job.", Ending.FAILED)
    world.wait_for(
        "Redrive", headline, "Someone has repaired the photo's file. Redrive the job to run it again."
    )

    world.queue.fixed.add(photo)
    world.queue.retry_dead(photo)
    world.set_caption(f"Your `retry_dead` accepted job {photo}.")
    if not world.run_workers(1000, until=lambda: count_attempts() > POLICY.max_attempts):
        return Caption(
            f"Your `poll` hasn't returned job {photo} since the redrive.",
            _describe_job_status(world, photo),
            Ending.FAILED,
        )
    if not world.run_workers(
        WORK_MILLIS_BY_TYPE["photo"], until=lambda: world.get_job_status(photo) is JobStatus.SUCCEEDED
    ):
        return build_unfinished_caption(world, photo)
    return Caption(
        f"Job {photo} wasn't lost.",
        "Your queue kept the dead job, which succeeded after the redrive.",
        Ending.HELD,
    )


def urgent_job(world: SceneWorld) -> Caption:
    """Play task 6's scene, in which a high-priority email job arrives while photo jobs are waiting."""
    stagger_worker_starts(world)
    for _ in world.workers:
        world.submit("photo")
    world.run_workers(1400)
    for _ in world.workers:
        world.submit("photo")
    world.wait_for(
        "Add an urgent job",
        "These photo jobs have priority 0.",
        "What if an urgent email with a login code arrives?",
    )

    world.set_caption("The email with the login code has priority 5.")
    mail = world.submit("mail", priority=5)
    submitted_at = world.clock.now()
    earlier_deliveries = len(world.queue.hand_outs)
    world.run_workers(6000, until=lambda: world.queue.list_deliveries(mail))
    order = [delivery.lease.job_id for delivery in world.queue.hand_outs[earlier_deliveries:]]
    if mail not in order:
        return build_unfinished_caption(world, mail)
    waited = f"The urgent job waited {seconds(world.queue.list_deliveries(mail)[0].at - submitted_at)}."
    if before := order[: order.index(mail)]:
        return Caption(f"Urgent job {mail} started after {', '.join(before)}.", waited, Ending.FAILED)
    return Caption(
        f"Urgent job {mail} went first.",
        f"Your `poll` returned it before the waiting photos. {waited}",
        Ending.HELD,
    )


def lease_of_zero(world: SceneWorld) -> Caption:
    """Play task 7's scene, in which worker A asks for a lease of 0 ms."""
    mail = world.submit("mail")  # not an invoice: by now, the learner's `pay` makes a second run harmless
    world.wait_for(
        "Poll with 0 ms", "Worker A has a typo in its settings.", "What if the worker asks for a lease of 0 ms?"
    )

    worker = world.workers["A"]
    worker.lease_millis = 0
    worker.polls_at = NEVER
    try:
        worker.poll()
    except CallError as error:
        if "ValueError" not in error.raised:
            raise
        world.queue.calls[-1] = LoggedCall("A: poll", "ValueError", "ghost")
        worker.mood = "refused"
        world.set_caption(
            "Your `poll` raised `ValueError`.", "The other workers ask for leases of a valid length."
        )
        if not world.run_workers(4000, until=lambda: world.get_job_status(mail) is JobStatus.SUCCEEDED):
            return build_unfinished_caption(world, mail)
        return Caption(
            "Your `poll` rejected the lease of 0 ms.",
            "Worker A got a `ValueError`, so only one worker sent the email.",
            Ending.HELD,
        )
    if not worker.lease:
        return Caption(
            "Your `poll` returned `None`.",
            "Worker A will think that the queue is empty. `poll` must raise an error instead.",
            Ending.FAILED,
        )

    world.set_caption(f"Your `poll` gave job {mail} to worker A.", "A's lease has already expired.")
    harm = ""
    if world.run_workers(4000, until=lambda: worker.lease and world.queue.list_deliveries(mail)[1:]):
        harm = f"A second worker got {mail} while A was running it, so both send the email."
    return Caption("Your `poll` accepted a lease of 0 ms.", harm, Ending.FAILED)


SCENES: dict[int, Callable[[SceneWorld], Caption]] = {
    1: six_jobs,
    2: crash,
    3: zombie,
    4: outage,
    5: broken_job,
    6: urgent_job,
    7: lease_of_zero,
}


def record_task_scene(exercise: Exercise, answer: Answer, task: int) -> list[Frame]:
    """Run a task's scene on an answer, in a new process, and return its frames."""
    scene = SCENES[task]
    return record_scene(
        exercise, answer, scene, SceneWorld, MANY_ATTEMPTS_POLICY if scene is outage else POLICY
    )


def record_scene(
    exercise: Exercise, answer: Answer, scene: Callable[[W], Caption], world_class: type[W], policy: RetryPolicy
) -> list[Frame]:
    """Run a scene function on an answer, in a new instance of `world_class`, and return the frames."""
    clock = ManualClock()
    with open_host() as answers_host:
        session = AnswerSession(replace(exercise, limits=LIMITS), answer, answers_host)
        try:
            session.begin_check(scene.__name__)
            world = world_class(AnswerCalls(session, clock, policy), clock)
            play_scene(scene, world)
        except CANNOT_RUN_ERRORS as problem:
            return [Frame(build_cannot_run_caption(problem, session), printed=session.printed())]
    return world.frames


def play_scene(scene: Callable[[W], Caption], world: W) -> None:
    """Run a scene to its end, and store the answer's printed output in the last frame."""
    try:
        world.caption = scene(world)
    except CallError as error:
        end_scene_with_error(error, world)
    world.add_frame()
    world.frames[-1] = replace(world.frames[-1], printed=world.queue.session.printed())


def build_cannot_run_caption(problem: Exception, session: AnswerSession) -> Caption:
    """Return the caption for one of the errors in `CANNOT_RUN_ERRORS`."""
    if isinstance(problem, OutOfTime):
        return Caption(
            "The simulation took too long.",
            "Either your methods are slow, or this computer is busy.",
            Ending.FAILED,
        )
    line = None
    if isinstance(problem, Unloadable):
        line = problem.line
    elif isinstance(problem, Stopped):
        line = session.find_stopped_line(problem)
    return Caption("Your queue can't start.", str(problem), Ending.FAILED, line)


def end_scene_with_error(error: CallError, world: SceneWorld) -> None:
    """Set the world's caption to describe a failed call, and refresh the job views if possible."""
    ending = Ending.UNFINISHED if "NotImplementedError" in error.raised else Ending.FAILED
    world.caption = Caption(error.headline, error.text, ending, error.line)
    # The error came in the middle of a tick, so the views are old. These calls aren't part of the scene.
    calls = list(world.queue.calls)
    with suppress(CallError, *CANNOT_RUN_ERRORS):
        if world.queue.is_running:
            world.refresh_job_views()
    world.queue.calls = calls


def stagger_worker_starts(world: SceneWorld) -> None:
    """Let the workers begin one after another, so that one thing happens at a time."""
    for position, worker in enumerate(world.workers.values()):
        worker.polls_at = world.clock.now() + 600 * position


def give_invoice_to_worker_a(world: SceneWorld, payload: str = "fine") -> tuple[str, Worker]:
    """Submit an invoice, and let worker A poll first.

    Return the job's id and worker A.
    """
    invoice = world.submit("invoice", payload)
    return invoice, give_job_to_worker_a(world, invoice)


def give_job_to_worker_a(world: SceneWorld, job_id: str) -> Worker:
    """Let worker A poll first for the only ready job, and return worker A."""
    worker = world.workers["A"]
    world.run_workers(TICK)
    if not worker.lease:
        raise CallError("Your `poll` gave worker A no job.", f"But job {job_id} had just been submitted.")
    return worker


def run_until_redelivery(world: SceneWorld, job_id: str) -> Worker:
    """Run until another worker gets worker A's job, and return that worker."""
    lease_until = world.queue.list_deliveries(job_id)[0].at + LEASE_MILLIS
    if not world.run_workers(
        lease_until + STUCK_AFTER_MILLIS - world.clock.now(),
        until=lambda: world.queue.list_deliveries(job_id)[1:],
    ):
        text = (
            f"A's lease expired {seconds(STUCK_AFTER_MILLIS)} ago, "
            "but your `poll` hasn't returned the job again."
        )
        raise CallError(f"Job {job_id} is stuck.", f"{text} {_describe_job_status(world, job_id)}")
    return world.workers[world.queue.list_deliveries(job_id)[-1].lease.worker_id]


def build_unfinished_caption(world: SceneWorld, job_id: str) -> Caption:
    """Return the caption for a job that should have succeeded by now."""
    deliveries = world.queue.list_deliveries(job_id)
    if not deliveries:
        return Caption(
            f"Your `poll` never returned job {job_id}.", _describe_job_status(world, job_id), Ending.FAILED
        )
    if deliveries[-1].accepted == "complete":
        headline = f"Worker {deliveries[-1].lease.worker_id} completed job {job_id}, but it isn't SUCCEEDED."
        return Caption(headline, _describe_job_status(world, job_id), Ending.FAILED)
    return Caption(
        f"Job {job_id} didn't finish in time.",
        f"Your `poll` last returned the job at {seconds(deliveries[-1].at)}.",
        Ending.FAILED,
    )


def _describe_job_status(world: SceneWorld, job_id: str) -> str:
    return f"Your `view` says that the job is {world.get_job_status(job_id)}."
