"""The finale, in which all of part two's problems happen in one day.

Each problem gets its own outcome, independent of the others.
"""

from typing import NamedTuple

from jobqueue import JobStatus
from jobqueue.wording import plural
from webui.picture.workers import PAYS_AFTER, TICK
from webui.workbench.scenes.part_one import POLICY
from webui.workbench.scenes.part_two.calls import CYCLE
from webui.workbench.scenes.part_two.herd import simulate_retry_herd
from webui.workbench.scenes.part_two.scenes import POWER_CUT_LEASE_MILLIS
from webui.workbench.scenes.part_two.world import PartTwoWorld, TroubleOutcome
from webui.workbench.scenes.paying import AMOUNT
from webui.workbench.scenes.world import Caption, Ending


class Trouble(NamedTuple):
    """One of the finale's problems with its fix, as listed in the result and on the last screen."""

    title: str
    cure: str
    in_the_kit: str  # a name in `jobqueue`


HERD = Trouble("A retry herd", "jitter", "Jitter")
SLOW_JOB = Trouble("A slow job", "heartbeats", "JobQueue.renew")
LOST_REPLY = Trouble("A lost reply", "request keys", "JobQueue.submit_once")
ALBUM = Trouble("A large album", "tenants", "RoundRobin")
FLOOD = Trouble("A flood", "fair shares", "WeightedBands")
POWER_CUT = Trouble("A power cut", "a store", "open_queue")
TROUBLES = (HERD, SLOW_JOB, LOST_REPLY, ALBUM, FLOOD, POWER_CUT)
PAYMENTS = "The bank"
OUTCOME_TITLES = (*(trouble.title for trouble in TROUBLES), PAYMENTS)
_MAX_WAIT_MILLIS = 20_000  # for one problem


def play_finale(world: PartTwoWorld) -> Caption:
    """Play all of the finale's problems, and return a caption that says whether the queue handled them."""
    outcomes = world.notes.outcomes
    world.set_lease_duration(POWER_CUT_LEASE_MILLIS)
    if world.paying:
        text = "For each invoice, the workers call your `pay` function."
    else:
        text = "You have no `pay` function, so the workers use each job's id as the idempotency key."
    world.wait_for("Start the day", "On this day, everything goes wrong.", text)

    outcomes[HERD.title] = _play_retry_herd(world)
    slow_photo = world.submit_job("photo", "slow", "slow")
    outcomes[LOST_REPLY.title] = _play_lost_reply(world)
    outcomes[SLOW_JOB.title] = _finish_slow_job(world, slow_photo)
    outcomes[ALBUM.title] = _play_album_upload(world)
    outcomes[FLOOD.title] = _play_priority_flood(world)
    outcomes[POWER_CUT.title] = _play_power_cut(world)
    twice, unpaid = world.bank.paid_twice, len(world.bank.unpaid)
    outcomes[PAYMENTS] = TroubleOutcome(f"{twice} paid twice, {unpaid} unpaid", not twice and not unpaid)

    if "jitter" in world.queue.features:
        # Three jobs' retries can coincide or differ by chance, so a test with many jobs decides, as in task 4.
        world.queue.is_running = False
        is_spread = simulate_retry_herd(world.queue.session, jitter=True).is_spread
        if is_spread != outcomes[HERD.title].is_cured:
            summary = "equal delays, only by chance" if is_spread else "many jobs retry together"
            outcomes[HERD.title] = TroubleOutcome(summary, is_cured=is_spread)

    if harmful := [trouble for trouble in TROUBLES if not outcomes[trouble.title].is_cured]:
        text = f"Your queue still needs these fixes: {', '.join(trouble.cure for trouble in harmful)}."
        return Caption(
            f"Your queue didn't handle {len(harmful)} of {len(TROUBLES)} problems.", text, Ending.FAILED
        )
    if not outcomes[PAYMENTS].is_cured:
        text = "Your `pay` must send a key that stays the same across retries, but differs between invoices."
        return Caption(
            f"Your queue worked, but the payments are wrong: {outcomes[PAYMENTS].words}.", text, Ending.FAILED
        )
    done = world.list_jobs_with_status(JobStatus.SUCCEEDED)
    text = f"{len(done)} of {len(world.views)} jobs are done, and each invoice was paid once."
    return Caption("Your queue survived the day.", text, Ending.HELD)


def _play_retry_herd(world: PartTwoWorld) -> TroubleOutcome:
    world.set_caption("Three workers call the bank at the same time.")
    world.is_fragile = True
    invoices = [world.submit_job("invoice", payload=AMOUNT) for _ in world.workers]
    world.run_workers(_MAX_WAIT_MILLIS, until=lambda: world.knock_outs)
    delays = [world.views[job_id].next_run_at - world.clock.now() for job_id in invoices]
    has_retries = world.list_jobs_with_status(JobStatus.PENDING) != []

    # The bank always accepts the last attempts, because three jobs can retry together by chance.
    world.run_workers(
        _MAX_WAIT_MILLIS,
        until=lambda: world.is_all_work_done() or len(world.knock_outs) == POLICY.max_attempts - 1,
    )
    world.is_fragile = False
    world.run_workers(_MAX_WAIT_MILLIS, until=world.is_all_work_done)
    if not has_retries:  # a `pay` can swallow the error, and the bank's row shows that
        return TroubleOutcome("no job was retried", is_cured=True)
    return TroubleOutcome(f"delays of {', '.join(map(str, delays))} ms", len(set(delays)) > 1)


def _play_lost_reply(world: PartTwoWorld) -> TroubleOutcome:
    world.set_caption("A photo job runs slowly, while a shop submits an order twice.")
    first = world.order("Ann", 7)
    world.run_workers(1000)
    again = world.order("Ann", 7)
    world.run_workers(2000)
    jobs = len({first.job_id, again.job_id})
    return TroubleOutcome(f"{plural(jobs, 'job')} for one order", jobs == 1)


def _finish_slow_job(world: PartTwoWorld, photo: str) -> TroubleOutcome:
    world.run_workers(
        _MAX_WAIT_MILLIS, until=lambda: world.is_all_work_done() or world.queue.list_deliveries(photo)[1:]
    )
    if world.get_job_status(photo) is JobStatus.SUCCEEDED:
        return TroubleOutcome("done once", is_cured=True)
    is_repeated = world.queue.list_deliveries(photo)[1:]
    return TroubleOutcome("lost its lease, and ran again" if is_repeated else "not done", is_cured=False)


def _play_album_upload(world: PartTwoWorld) -> TroubleOutcome:
    world.set_caption("Ann uploads an album, and then Bo submits one email.")
    for _ in range(6):
        world.submit_job("photo", "Ann", tenant="Ann")
    world.run_workers(1000)  # so that the lanes show which photos had begun before Bo came
    mail = world.watch(world.submit_job("mail", "Bo", tenant="Bo"))
    world.run_workers(_MAX_WAIT_MILLIS, until=lambda: not world.list_pending_jobs("Bo"))
    if world.list_pending_jobs("Bo"):
        return TroubleOutcome("Bo got no turn", is_cured=False)
    photos = world.list_labels_of_jobs_ahead(mail).count("Ann")
    summary = f"Bo waited behind {plural(photos, 'photo')}" if photos else "Bo was next"
    return TroubleOutcome(summary, photos <= 1)


def _play_priority_flood(world: PartTwoWorld) -> TroubleOutcome:
    world.set_caption("Urgent emails keep arriving.", "One low-priority email (L) is waiting.")
    mail = world.watch(world.submit_job("mail", "L"))
    last_turn = len(world.queue.hand_outs) + len(CYCLE)
    for _ in range(_MAX_WAIT_MILLIS // TICK):
        if len(world.queue.hand_outs) >= last_turn:
            break
        for _ in range(len(world.workers) - len(world.list_pending_jobs("H"))):
            world.submit_job("mail", "H")
        world.run_workers(TICK)
    others = len(world.list_labels_of_jobs_ahead(mail))
    if world.list_pending_jobs("L"):
        return TroubleOutcome(f"L got none of {plural(others, 'turn')}", is_cured=False)
    return TroubleOutcome(f"L got turn {others + 1}", others < len(CYCLE))


def _play_power_cut(world: PartTwoWorld) -> TroubleOutcome:
    world.set_caption(
        "An urgent invoice arrives.",
        "The power will fail after the worker pays, but before it calls `complete`.",
    )
    world.submit_job("invoice", "H", AMOUNT)
    for _ in range(4):
        world.submit_job("mail", "N")
    world.run_workers(_MAX_WAIT_MILLIS, until=lambda: _has_any_worker_just_paid(world))
    world.submit_job("mail", "N")  # no poll sees it, so only submit can have saved it
    world.cut_the_power()
    world.run_workers(1000)
    world.run_workers(_MAX_WAIT_MILLIS, until=world.is_all_work_done)
    if lost := world.notes.lost:
        return TroubleOutcome(f"{plural(len(lost), 'job')} lost", is_cured=False)
    if forgotten := world.notes.forgotten:
        return TroubleOutcome(f"{plural(len(forgotten), 'job')} forgotten", is_cured=False)
    if stuck := world.list_jobs_with_status(JobStatus.PENDING, JobStatus.RUNNING):
        return TroubleOutcome(f"{plural(len(stuck), 'job')} stuck", is_cured=False)
    return TroubleOutcome("nothing lost", is_cured=True)


def _has_any_worker_just_paid(world: PartTwoWorld) -> bool:
    payers = [worker for worker in world.workers.values() if worker.lease and worker.lease.type == "invoice"]
    return any(worker.worked == PAYS_AFTER for worker in payers)
