"""The finale, in which all of part two's problems happen in one day.

Each problem gets its own outcome, independent of the others.
"""

from typing import NamedTuple

from jobqueue import JobStatus
from jobqueue.wording import plural
from webui.front.workers import PAYS_AFTER, TICK
from webui.workbench.scenes.part_one import POLICY
from webui.workbench.scenes.part_two.calls import CYCLE
from webui.workbench.scenes.part_two.herd import run_herd
from webui.workbench.scenes.part_two.scenes import LEASE_IN_A_CUT
from webui.workbench.scenes.part_two.world import GrownWorld, Outcome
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
_PATIENCE = 20_000  # for one problem


def bad_day(world: GrownWorld) -> Caption:
    """Play all of the finale's problems, and return a caption that says whether the queue handled them."""
    outcomes = world.notes.outcomes
    world.lease_for(LEASE_IN_A_CUT)
    if world.paying:
        text = "For each invoice, the workers call your `pay` function."
    else:
        text = "You have no `pay` function, so the workers use each job's id as the idempotency key."
    world.wait_for("Start the day", "On this day, everything goes wrong.", text)

    outcomes[HERD.title] = _herd(world)
    slow_photo = world.add("photo", "slow", "slow")
    outcomes[LOST_REPLY.title] = _lost_reply(world)
    outcomes[SLOW_JOB.title] = _slow_job(world, slow_photo)
    outcomes[ALBUM.title] = _album(world)
    outcomes[FLOOD.title] = _flood(world)
    outcomes[POWER_CUT.title] = _power_cut(world)
    twice, unpaid = world.bank.paid_twice, len(world.bank.unpaid)
    outcomes[PAYMENTS] = Outcome(f"{twice} paid twice, {unpaid} unpaid", not twice and not unpaid)

    if "jitter" in world.queue.features:
        # Three jobs' retries can coincide or differ by chance, so a test with many jobs decides, as in task 4.
        world.queue.is_running = False
        is_spread = run_herd(world.queue.session, jitter=True).is_spread
        if is_spread != outcomes[HERD.title].is_cured:
            summary = "equal delays, only by chance" if is_spread else "many jobs retry together"
            outcomes[HERD.title] = Outcome(summary, is_cured=is_spread)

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
    done = world.having(JobStatus.SUCCEEDED)
    text = f"{len(done)} of {len(world.views)} jobs are done, and each invoice was paid once."
    return Caption("Your queue survived the day.", text, Ending.HELD)


def _herd(world: GrownWorld) -> Outcome:
    world.say("Three workers call the bank at the same time.")
    world.is_fragile = True
    invoices = [world.add("invoice", payload=AMOUNT) for _ in world.workers]
    world.run(_PATIENCE, until=lambda: world.knock_outs)
    delays = [world.views[job_id].next_run_at - world.clock.now() for job_id in invoices]
    has_retries = world.having(JobStatus.PENDING) != []

    # The bank always accepts the last attempts, because three jobs can retry together by chance.
    world.run(_PATIENCE, until=lambda: world.is_quiet() or len(world.knock_outs) == POLICY.max_attempts - 1)
    world.is_fragile = False
    world.run(_PATIENCE, until=world.is_quiet)
    if not has_retries:  # a `pay` can swallow the error, and the bank's row shows that
        return Outcome("no job was retried", is_cured=True)
    return Outcome(f"delays of {', '.join(map(str, delays))} ms", len(set(delays)) > 1)


def _lost_reply(world: GrownWorld) -> Outcome:
    world.say("A photo job runs slowly, while a shop submits an order twice.")
    first = world.order("Ann", 7)
    world.run(1000)
    again = world.order("Ann", 7)
    world.run(2000)
    jobs = len({first.job_id, again.job_id})
    return Outcome(f"{plural(jobs, 'job')} for one order", jobs == 1)


def _slow_job(world: GrownWorld, photo: str) -> Outcome:
    world.run(_PATIENCE, until=lambda: world.is_quiet() or world.queue.hand_outs_of(photo)[1:])
    if world.status(photo) is JobStatus.SUCCEEDED:
        return Outcome("done once", is_cured=True)
    is_repeated = world.queue.hand_outs_of(photo)[1:]
    return Outcome("lost its lease, and ran again" if is_repeated else "not done", is_cured=False)


def _album(world: GrownWorld) -> Outcome:
    world.say("Ann uploads an album, and then Bo submits one email.")
    for _ in range(6):
        world.add("photo", "Ann", tenant="Ann")
    world.run(1000)  # so that the lanes show which photos had begun before Bo came
    mail = world.watch(world.add("mail", "Bo", tenant="Bo"))
    world.run(_PATIENCE, until=lambda: not world.waiting("Bo"))
    if world.waiting("Bo"):
        return Outcome("Bo got no turn", is_cured=False)
    photos = world.served_before(mail).count("Ann")
    summary = f"Bo waited behind {plural(photos, 'photo')}" if photos else "Bo was next"
    return Outcome(summary, photos <= 1)


def _flood(world: GrownWorld) -> Outcome:
    world.say("Urgent emails keep arriving.", "One low-priority email (L) is waiting.")
    mail = world.watch(world.add("mail", "L"))
    last_turn = len(world.queue.hand_outs) + len(CYCLE)
    for _ in range(_PATIENCE // TICK):
        if len(world.queue.hand_outs) >= last_turn:
            break
        for _ in range(len(world.workers) - len(world.waiting("H"))):
            world.add("mail", "H")
        world.run(TICK)
    others = len(world.served_before(mail))
    if world.waiting("L"):
        return Outcome(f"L got none of {plural(others, 'turn')}", is_cured=False)
    return Outcome(f"L got turn {others + 1}", others < len(CYCLE))


def _power_cut(world: GrownWorld) -> Outcome:
    world.say(
        "An urgent invoice arrives.",
        "The power will fail after the worker pays, but before it calls `complete`.",
    )
    world.add("invoice", "H", AMOUNT)
    for _ in range(4):
        world.add("mail", "N")
    world.run(_PATIENCE, until=lambda: _has_just_paid(world))
    world.add("mail", "N")  # no poll sees it, so only submit can have saved it
    world.cut_the_power()
    world.run(1000)
    world.run(_PATIENCE, until=world.is_quiet)
    if lost := world.notes.lost:
        return Outcome(f"{plural(len(lost), 'job')} lost", is_cured=False)
    if forgotten := world.notes.forgotten:
        return Outcome(f"{plural(len(forgotten), 'job')} forgotten", is_cured=False)
    if stuck := world.having(JobStatus.PENDING, JobStatus.RUNNING):
        return Outcome(f"{plural(len(stuck), 'job')} stuck", is_cured=False)
    return Outcome("nothing lost", is_cured=True)


def _has_just_paid(world: GrownWorld) -> bool:
    payers = [worker for worker in world.workers.values() if worker.lease and worker.lease.type == "invoice"]
    return any(worker.worked == PAYS_AFTER for worker in payers)
