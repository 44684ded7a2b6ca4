"""The scenes of part two's tasks.

Each scene first shows the task's problem, and then tests for a tempting but wrong fix.

As in part one, a caption says only what the calls have returned in this run.
"""

from collections import Counter

from exercises.harness.queues.herd import HERD, MOST_ALIKE, MOST_IN_A_WINDOW, WINDOW_MILLIS
from jobqueue import JobStatus
from jobqueue.display.units import seconds
from jobqueue.wording import plural
from webui.picture.workers import SHORT_LEASE, TICK, WORK_MILLIS_BY_TYPE
from webui.workbench.scenes.part_one import (
    POLICY,
    build_unfinished_caption,
    give_job_to_worker_a,
    stagger_worker_starts,
)
from webui.workbench.scenes.part_two import herd
from webui.workbench.scenes.part_two.calls import CYCLE
from webui.workbench.scenes.part_two.world import PartTwoWorld
from webui.workbench.scenes.world import Caption, Ending

POWER_CUT_LEASE_MILLIS = 3000  # long enough for any usual job


def play_slow_job(world: PartTwoWorld) -> Caption:
    """Play task 1's scene, in which a job takes longer than its lease."""
    world.set_lease_duration(SHORT_LEASE)
    photo = world.submit_job("photo")
    headline = f"Leases now last {seconds(SHORT_LEASE)}, so crashes are noticed sooner."
    world.wait_for(
        "Start the slow job", headline, f"But this photo job takes {seconds(WORK_MILLIS_BY_TYPE['photo'])}."
    )

    world.set_caption("No worker crashes or freezes this time.", "Watch the slow job's lease.")
    world.run_workers(10_000, until=world.is_all_work_done)
    if (times := len(world.queue.hand_outs)) > 1:
        text = "The lease expired while a healthy worker was still running the job."
        return Caption(
            f"Job {photo} started {times} times, and is now {world.get_job_status(photo)}.", text, Ending.FAILED
        )
    return _find_unfinished_job_problem(world) or _play_frozen_worker(world, photo)


def _play_frozen_worker(world: PartTwoWorld, first_photo: str) -> Caption:
    headline_before_freeze = f"Worker A kept job {first_photo} by sending heartbeats."
    world.set_caption(headline_before_freeze, "Here comes another photo job.")
    photo = world.submit_job("photo")
    worker = give_job_to_worker_a(world, photo)
    world.run_workers(1400)  # so that A's next call is a heartbeat
    delivery = world.queue.list_deliveries(photo)[0]
    world.wait_for("Freeze A", headline_before_freeze, "What if the heartbeats stop?")

    worker.freeze()
    world.notes.frozen[delivery.lease.token] = world.clock.now()
    world.set_caption("Worker A is frozen, so it sends no heartbeats.", "Watch A's lease.")
    last_heartbeat = max(delivery.heartbeats, default=delivery.at)
    world.run_workers(last_heartbeat + SHORT_LEASE + POLICY.base_backoff_millis + TICK - world.clock.now())
    if (held := delivery.lease.lease_until - last_heartbeat) != SHORT_LEASE:
        headline = f"Worker A's lease expires {seconds(held)} after its last heartbeat."
        return Caption(headline, f"The heartbeat asked for a lease of {seconds(SHORT_LEASE)}.", Ending.FAILED)
    if not world.queue.list_deliveries(photo)[1:]:
        text = "A's lease has expired, and the retry delay has passed. "
        text += f"Your `view` says that the job is {world.get_job_status(photo)}."
        return Caption(f"Your `poll` never returned job {photo} for a retry.", text, Ending.FAILED)

    world.set_caption(f"Another worker has job {photo} now.", "Worker A wakes up and sends a late heartbeat.")
    world.run_workers(800)
    worker.state = "awake"
    world.run_workers(WORK_MILLIS_BY_TYPE["photo"], until=world.is_all_work_done)
    heartbeats = sum(len(attempt.heartbeats) for attempt in world.queue.hand_outs)
    text = f"Your `renew` rejected the late heartbeat. The trade-off: two jobs took {heartbeats} extra calls."
    return _find_unfinished_job_problem(world) or Caption(
        "Worker A kept its slow job, but lost a job when it froze.", text, Ending.HELD
    )


def play_priority_flood(world: PartTwoWorld) -> Caption:
    """Play task 2's scene, in which urgent emails arrive as fast as the workers can send them."""
    world.draws_cycle = True
    stagger_worker_starts(world)
    world.watch(world.submit_job("mail", "L"))
    for band in "LLNNNNN":
        world.submit_job("mail", band)
    world.wait_for(
        "Start a flood",
        "Low-priority (L) and normal (N) emails are waiting.",
        "What if high-priority (H) emails keep arriving?",
    )

    world.set_caption(
        "A high-priority email arrives every 0.6 s.", "Watch how long the first low-priority (L) job waits."
    )
    urgent = [world.submit_job("mail", "H")]
    for _ in range(8):
        urgent.append(world.submit_job("mail", "H"))
        world.run_workers(600)
    served = "".join(world.list_delivered_job_labels())
    if idle := _find_idle_worker_problem(world):
        return idle
    if "L" not in served:
        return Caption(
            "The low-priority jobs starve.",
            f"An L job was submitted first, but is still waiting after {plural(len(served), 'other job')}.",
            Ending.FAILED,
        )
    if problem := _find_band_order_problem(world):
        return problem
    world.wait_for(
        "Stop the flood",
        "A low-priority job got the sixth turn.",
        "What happens to band H's turns when there are no H jobs?",
    )

    world.set_caption("Now only a few N and L emails arrive.", "Watch whether the workers stay busy.")
    for band in "LNNNN":
        world.submit_job("mail", band)
    world.run_workers(12_000, until=world.is_all_work_done)
    trade_off = (
        "The trade-off: "
        f"a high-priority email waited up to {seconds(max(map(world.measure_wait_millis, urgent)))}."
    )
    success = Caption("Each band got its share, and no turn was wasted.", trade_off, Ending.HELD)
    return (
        _find_idle_worker_problem(world)
        or _find_unfinished_job_problem(world)
        or _find_band_order_problem(world)
        or success
    )


def _find_band_order_problem(world: PartTwoWorld) -> Caption | None:
    """Return a caption about the first delivery that breaks the priority bands' round-robin order, or None."""
    served = ""
    for turn in world.list_round_robin_turns():
        served += turn.served
        if turn.is_wrong:
            text = f"Your `poll` returned jobs in the order {served[-len(CYCLE) :]}, but the cycle is {CYCLE}."
            return Caption(f"Band {turn.served} took band {turn.letter}'s turn.", text, Ending.FAILED)
    return None


def _find_idle_worker_problem(world: PartTwoWorld) -> Caption | None:
    if not world.notes.idle:
        return None
    text = f"Your `poll` returned `None` {plural(len(world.notes.idle), 'time')}, although a job was ready."
    return Caption("A worker was idle while jobs were waiting.", text, Ending.FAILED)


def play_album_upload(world: PartTwoWorld) -> Caption:
    """Play task 3's scene, in which one tenant submits many photos before two others submit emails."""
    stagger_worker_starts(world)
    world.wait_for("Upload an album", "Ann, Bo and Cy share your queue.", "What if Ann uploads twelve photos?")

    world.set_caption("Bo and Cy each submit one email.", "All jobs have the same priority.")
    for _ in range(12):
        world.submit_job("photo", "Ann", tenant="Ann")
    world.run_workers(1400)
    mails = [world.watch(world.submit_job("mail", name, tenant=name)) for name in ("Bo", "Cy")]
    world.run_workers(
        6400, until=lambda: not world.list_pending_jobs("Bo") and not world.list_pending_jobs("Cy")
    )
    if problem := _find_idle_worker_problem(world) or _find_tenant_unfairness(world):
        return problem
    world.run_workers(800)  # so that the lanes show both mails while the scene waits
    headline = f"Bo's and Cy's emails started within {seconds(max(map(world.measure_wait_millis, mails)))}."
    world.wait_for("Send more emails", headline, "What if Bo and Cy keep submitting one email at a time?")

    world.set_caption(
        "Bo and Cy keep submitting emails.",
        "Each submits a new email soon after their previous email starts.",
    )
    for _ in range(8000 // TICK):
        for name in "Bo", "Cy":
            if not world.list_pending_jobs(name) and world.list_delivered_job_labels()[-1] != name:
                world.watch(world.submit_job("mail", name, tenant=name))
        world.run_workers(TICK)
    trade_off = (
        "The trade-off: Ann still gets more of the workers' time, because photos take longer than emails."
    )
    return (
        _find_idle_worker_problem(world)
        or _find_tenant_unfairness(world)
        or Caption("The three tenants took turns.", trade_off, Ending.HELD)
    )


def _find_tenant_unfairness(world: PartTwoWorld) -> Caption | None:
    """Return a caption if a tenant waited while another tenant was served more than once, or else None.

    The caption names the worst such case.
    """
    overtaken = []  # how often, who, and by whom
    for job_id, tenant in world.notes.marks.items():
        others = Counter[str]()
        for other in world.list_labels_of_jobs_ahead(job_id):
            if other == tenant:
                others.clear()
            else:
                others[other] += 1
                overtaken.append((others[other], tenant, other))
    times, tenant, other = max(overtaken, default=(0, "", ""))
    if times <= 1:
        return None
    text = f"{tenant} had a job ready to run the whole time."
    return Caption(f"{other} got {times} turns while {tenant} got none.", text, Ending.FAILED)


def play_retry_herd(world: PartTwoWorld) -> Caption:
    """Play task 4's scene, in which three workers call a bank that can handle only two calls at a time."""
    world.is_fragile = True
    for _ in world.workers:
        world.submit_job("invoice")
    world.wait_for(
        "Start all three",
        "This bank can handle only two calls at a time.",
        "What if three workers call the bank at the same time?",
    )

    world.set_caption(
        "Three calls at the same time crash the bank.", "Watch the retry delays of the three jobs."
    )
    world.run_workers(9600, until=world.is_all_work_done)
    fell = f"The bank crashed {plural(len(world.knock_outs), 'time')}"
    if "jitter" not in world.queue.features:
        paid = f"{len(world.bank.payments)} of 3 invoices were paid."
        return Caption(
            f"{fell}.", f"Jobs that fail together are all retried at the same time. {paid}", Ending.FAILED
        )

    # Three jobs can retry together by chance, so only the test with many jobs decides the result.
    headline = (
        "The retries spread out, so all three invoices were paid."
        if world.is_all_work_done()
        else f"{fell} so far."
    )
    question = f"Three jobs aren't enough to test your jitter. What if {HERD} jobs keep failing together?"
    world.wait_for(f"Fail {HERD} jobs", headline, question)
    return _play_large_retry_herd(world)


def _play_large_retry_herd(world: PartTwoWorld) -> Caption:
    world.queue.is_running = False
    before = herd.simulate_retry_herd(world.queue.session, jitter=False)
    now = herd.simulate_retry_herd(world.queue.session, jitter=True)
    world.notes.herds = {"Before": before, "Now": now}
    if not now.is_spread:
        which = "At the maximum backoff, too many" if now.first.is_spread else "Too many"
        headline = f"{which} jobs retry together."
        wave = now.at_the_cap if now.first.is_spread else now.first
        if wave.has_too_many_equal_delays:
            text = (
                f"{wave.max_jobs_with_same_delay} of {HERD} jobs have the same delay, "
                f"but the limit is {MOST_ALIKE}."
            )
        else:
            crowd = f"{wave.max_retries_per_window} of {HERD} retries come within {WINDOW_MILLIS} ms"
            text = f"{crowd}, but the limit is {MOST_IN_A_WINDOW}."
        return Caption(headline, text, Ending.FAILED)
    peak_retries = max(wave.max_retries_per_window for wave in now)
    busiest = f"At most {peak_retries} of the {HERD} retries come within any {WINDOW_MILLIS} ms."
    if any(wave.has_narrow_delay_range for wave in now):
        return Caption(
            "The delays differ, even at the maximum backoff.",
            f"{busiest} A wider range of delays would help the bank more.",
            Ending.HELD,
        )
    text = f"{busiest} Jitter doesn't reduce the total number of calls."
    return Caption("The retries are spread out, even at the maximum backoff.", text, Ending.HELD)


def play_lost_reply(world: PartTwoWorld) -> Caption:
    """Play task 5's scene, in which the shop gets no response and submits the same order again."""
    first = world.order("Ann", 7)
    headline = f"Your `submit` returned {first.job_id} for {first.order}."
    world.wait_for(
        "Lose the reply", headline, "What if this reply never reaches the shop that submitted the order?"
    )

    world.notes.requests[0] = first._replace(remark="reply lost")
    world.set_caption("The shop gets no reply, so it submits the order again.")
    world.run_workers(1400)
    world.order("Ann", 7, "again")
    world.run_workers(4000, until=world.is_all_work_done)
    if problem := _find_shop_order_problem(world):
        return problem
    text = (
        f"Your `submit` returned {first.job_id} both times. Can your queue tell a duplicate from a new order?"
    )
    world.wait_for("Submit more orders", f"{first.order} was paid once.", text)

    world.set_caption("The shop sends three more requests, all for the same amount.")
    for tenant, number, remark in (
        ("Ann", 8, "new order"),
        ("Ann", 7, "late duplicate"),
        ("Bo", 7, "Ann's key"),
    ):
        world.order(tenant, number, remark)
        world.run_workers(1000)
    world.run_workers(4000, until=world.is_all_work_done)
    trade_off = "The trade-off: your queue must remember each request key long after the job is done."
    return _find_shop_order_problem(world) or Caption(
        "Five requests created three orders, and each order was paid once.", trade_off, Ending.HELD
    )


def _find_shop_order_problem(world: PartTwoWorld) -> Caption | None:
    if problem := _find_unfinished_job_problem(world):
        return problem
    wrong = next((request for request in world.notes.requests if request.is_wrong), None)
    if wrong is None:
        return None
    owner = world.bank.orders[wrong.job_id]
    if owner == wrong.order:
        text = f"The duplicate request created a new job, {wrong.job_id}, so the bank got a different key."
        return Caption(f"{wrong.order} was paid twice.", text, Ending.FAILED)
    harm = "was never paid" if wrong.order in world.bank.unpaid else "got another order's job"
    return Caption(
        f"{wrong.order} {harm}.",
        f"Your `submit` returned {wrong.job_id}, which is the job for {owner}.",
        Ending.FAILED,
    )


def play_power_cut(world: PartTwoWorld) -> Caption:
    """Play task 6's scene, in which the power fails while jobs are unfinished, and again when they're done."""
    stagger_worker_starts(world)
    world.set_lease_duration(POWER_CUT_LEASE_MILLIS)
    for type in "invoice", "mail", "invoice", "mail", "invoice":
        world.submit_job(type)
    world.run_workers(1600)
    world.wait_for("Cut the power", "Your queue has accepted five jobs.", "What if the power fails?")

    world.cut_the_power()
    world.run_workers(1000)
    world.run_workers(10_000, until=world.is_all_work_done)
    if problem := _find_power_cut_problem(world):
        return problem
    world.wait_for(
        "Cut the power again",
        "All five jobs survived the power cut and succeeded.",
        "Will your queue remember those jobs after a second power cut?",
    )

    world.cut_the_power()
    if not world.notes.forgotten:
        world.submit_job("mail")
    world.run_workers(5000, until=world.is_all_work_done)
    text = (
        "No finished job ran again, and no id or token was reused. "
        "The trade-off: each change must be saved before the call returns."
    )
    return _find_power_cut_problem(world) or Caption(
        "Your queue survived two power cuts without losing anything.", text, Ending.HELD
    )


def _find_power_cut_problem(world: PartTwoWorld) -> Caption | None:
    if lost := world.notes.lost:
        text = "Your `submit` had accepted those jobs, but they're gone after the restart."
        return Caption(f"Your queue lost {len(lost)} of {len(world.views)} jobs.", text, Ending.FAILED)
    if forgotten := world.notes.forgotten:
        text = "Your `view` raises `UnknownJobError`, so nobody can find out that the job has finished."
        return Caption(f"Your queue forgot job {forgotten[0]}.", text, Ending.FAILED)
    tokens = Counter(delivery.token for delivery in world.queue.hand_outs)
    if repeated := [token for token, times in tokens.items() if times > 1]:
        return Caption(
            "Your `poll` returned the same token twice.",
            f"A zombie worker could still be using `{repeated[0]}`.",
            Ending.FAILED,
        )
    return _find_unfinished_job_problem(world)


def _find_unfinished_job_problem(world: PartTwoWorld) -> Caption | None:
    late = [job_id for job_id in world.views if world.get_job_status(job_id) is not JobStatus.SUCCEEDED]
    return build_unfinished_caption(world, late[0]) if late else None
