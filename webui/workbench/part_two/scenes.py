"""Each task's scene. Its first act shows the trouble, and its second one tries the tempting wrong idea.

As in part one, a caption says only what the calls have returned in this run.
"""

from collections import Counter

from exercises.harness.queues.grown_model import HERD, MOST_ALIKE, MOST_IN_A_WINDOW, WINDOW_MILLIS
from jobqueue import JobStatus
from jobqueue.simulation.units import seconds
from jobqueue.wording import plural
from webui.front.workers import SHORT_LEASE, TICK, WORK
from webui.workbench.part_two import herd
from webui.workbench.part_two.calls import CYCLE
from webui.workbench.part_two.world import GrownWorld
from webui.workbench.scenes import POLICY, give_a_a_job, stagger, unfinished
from webui.workbench.world import Caption

LEASE_IN_A_CUT = 3000  # long enough for any usual job


def slow_job(world: GrownWorld) -> Caption:
    """Task 1: a job takes longer than its lease."""
    world.lease_for(SHORT_LEASE)
    photo = world.add("photo")
    headline = f"Leases now last {seconds(SHORT_LEASE)}, to notice a crash sooner."
    world.wait_for("Start the slow job", headline, f"But this photo takes {seconds(WORK['photo'])}.")

    world.say("Nobody crashes, and nobody freezes.", "Watch the lease.")
    world.run(10_000, until=world.is_quiet)
    if (times := len(world.queue.hand_outs)) > 1:
        text = "Its lease ran out while a healthy worker was busy with it."
        return Caption(f"{photo} was handed out {times} times, and is {world.status(photo)}.", text, "dead")
    return _not_all_done(world) or _frozen_worker(world, photo)


def _frozen_worker(world: GrownWorld, first_photo: str) -> Caption:
    kept = f"Heartbeats kept {first_photo} with A."
    world.say(kept, "Here comes another photo.")
    photo = world.add("photo")
    worker = give_a_a_job(world, photo)
    world.run(1400)  # so that A's next call is a heartbeat
    hand_out = world.queue.hand_outs_of(photo)[0]
    world.wait_for("Freeze A", kept, "What if they stop?")

    worker.freeze()
    world.notes.frozen[hand_out.lease.token] = world.clock.now()
    world.say("A is frozen, and sends no heartbeat.", "Watch its lease.")
    last_heartbeat = max(hand_out.heartbeats, default=hand_out.at)
    world.run(last_heartbeat + SHORT_LEASE + POLICY.base_backoff_millis + TICK - world.clock.now())
    if (held := hand_out.lease.lease_until - last_heartbeat) != SHORT_LEASE:
        headline = f"Frozen A keeps {photo} until {seconds(held)} after its last heartbeat."
        return Caption(headline, f"That heartbeat asked for {seconds(SHORT_LEASE)}.", "dead")
    if not world.queue.hand_outs_of(photo)[1:]:
        text = f"A's lease and the backoff have ended, and your view says {world.status(photo)}."
        return Caption(f"No poll has returned {photo} again.", text, "dead")

    world.say(f"Another worker has {photo}.", "A wakes, and sends a heartbeat.")
    world.run(800)
    worker.state = "awake"
    world.run(WORK["photo"], until=world.is_quiet)
    heartbeats = sum(len(attempt.heartbeats) for attempt in world.queue.hand_outs)
    text = f"Its late heartbeat was refused. The price: {heartbeats} more calls, for two jobs."
    return _not_all_done(world) or Caption("Slow A kept its job, and frozen A lost it.", text, "ok")


def flood(world: GrownWorld) -> Caption:
    """Task 2: urgent mails arrive as fast as the workers can do them."""
    world.draws_cycle = True
    stagger(world)
    world.watch(world.add("mail", "L"))
    for band in "LLNNNNN":
        world.add("mail", band)
    world.wait_for(
        "Start a flood", "Low (L) and normal (N) mails are waiting.", "What if urgent ones (H) keep coming?"
    )

    world.say("An urgent mail arrives every 0.6 s.", "Watch the first L.")
    urgent = [world.add("mail", "H")]
    for _ in range(8):
        urgent.append(world.add("mail", "H"))
        world.run(600)
    served = "".join(world.served())
    if idle := _idle_workers(world):
        return idle
    if "L" not in served:
        return Caption("L starves.", f"It came first, and {plural(len(served), 'job')} went past it.", "dead")
    if problem := _wrong_shares(world):
        return problem
    world.wait_for("Stop the flood", "L got the sixth turn.", "What becomes of H's turns when it has no jobs?")

    world.say("No more urgent mails arrive, only a few others.", "Watch the workers.")
    for band in "LNNNN":
        world.add("mail", band)
    world.run(12_000, until=world.is_quiet)
    price = f"The price: an urgent mail waited up to {seconds(max(map(world.wait_of, urgent)))}."
    held = Caption("Each band got its share, and no turn was wasted.", price, "ok")
    return _idle_workers(world) or _not_all_done(world) or _wrong_shares(world) or held


def _wrong_shares(world: GrownWorld) -> Caption | None:
    """Name the first hand-out that doesn't follow the cycle."""
    served = ""
    for turn in world.turns():
        served += turn.served
        if turn.is_wrong:
            text = f"Up to there, your last polls served {served[-len(CYCLE) :]}. The cycle is {CYCLE}."
            return Caption(f"{turn.served} took {turn.letter}'s turn.", text, "dead")
    return None


def _idle_workers(world: GrownWorld) -> Caption | None:
    if not world.notes.idle:
        return None
    text = f"Your poll returned None {plural(len(world.notes.idle), 'time')}, although a job was ready."
    return Caption("A worker stood idle beside waiting jobs.", text, "dead")


def album(world: GrownWorld) -> Caption:
    """Task 3: one tenant submits many photos just before two others submit one mail each."""
    stagger(world)
    world.wait_for("Upload an album", "Ann, Bo and Cy share your queue.", "What if Ann uploads twelve photos?")

    world.say("Bo and Cy each want one mail.", "All jobs have the same priority.")
    for _ in range(12):
        world.add("photo", "Ann", tenant="Ann")
    world.run(1400)
    mails = [world.watch(world.add("mail", name, tenant=name)) for name in ("Bo", "Cy")]
    world.run(6400, until=lambda: not world.waiting("Bo") and not world.waiting("Cy"))
    if problem := _idle_workers(world) or _unfair_turns(world):
        return problem
    world.run(800)  # so that the lanes show both mails while the scene waits
    headline = f"Bo and Cy were served within {seconds(max(map(world.wait_of, mails)))}."
    world.wait_for("One at a time", headline, "What if they keep coming back, with one mail at a time?")

    world.say("Bo and Cy come and go.", "Each submits the next mail a little after the last one has left.")
    for _ in range(8000 // TICK):
        for name in "Bo", "Cy":
            if not world.waiting(name) and world.served()[-1] != name:
                world.watch(world.add("mail", name, tenant=name))
        world.run(TICK)
    price = "The price: equal turns aren't equal time. Ann's photos keep a worker for longer."
    return _idle_workers(world) or _unfair_turns(world) or Caption("Everybody got their turns.", price, "ok")


def _unfair_turns(world: GrownWorld) -> Caption | None:
    """Name the tenant who waited longest while another was served more than once, if any."""
    overtaken = []  # how often, who, and by whom
    for job_id, tenant in world.notes.marks.items():
        others = Counter[str]()
        for other in world.served_before(job_id):
            if other == tenant:
                others.clear()
            else:
                others[other] += 1
                overtaken.append((others[other], tenant, other))
    times, tenant, other = max(overtaken, default=(0, "", ""))
    if times <= 1:
        return None
    text = f"{tenant} had a ready job all that time."
    return Caption(f"{other} was served {times} times while {tenant} got no turn.", text, "dead")


def retry_herd(world: GrownWorld) -> Caption:
    """Task 4: three invoices call a bank that can take two calls in one moment."""
    world.is_fragile = True
    for _ in world.workers:
        world.add("invoice")
    world.wait_for("Start all at once", "This bank can take two calls in one moment.", "What if three come?")

    world.say("Three calls in one moment knock the bank over.", "Watch the three waits.")
    world.run(9600, until=world.is_quiet)
    fell = f"The bank fell over {plural(len(world.knock_outs), 'time')}"
    if "jitter" not in world.queue.features:
        paid = f"{len(world.bank.payments)} of 3 invoices are paid."
        return Caption(f"{fell}.", f"Jobs that fail together come back together. {paid}", "dead")

    # Three jobs can meet again by chance, so only the large herd decides.
    headline = "The retries came apart, and all three are paid." if world.is_quiet() else f"{fell} so far."
    question = f"Three jobs are too few to judge. What if {HERD} fail together, again and again?"
    world.wait_for(f"Let {HERD} fail", headline, question)
    return _large_herd(world)


def _large_herd(world: GrownWorld) -> Caption:
    world.queue.is_running = False
    before = herd.run_herd(world.queue.session, jitter=False)
    now = herd.run_herd(world.queue.session, jitter=True)
    world.notes.herds = {"Before": before, "Now": now}
    if not now.is_spread:
        headline = "At the cap, the herd is back." if now.first.is_spread else "The herd stays together."
        wave = now.at_the_cap if now.first.is_spread else now.first
        if wave.has_too_many_alike:
            text = f"{wave.most_alike} of {HERD} jobs share one wait. At most {MOST_ALIKE} may."
        else:
            crowd = f"{wave.most_in_a_window} of {HERD} retries come within {WINDOW_MILLIS} ms."
            text = f"{crowd} At most {MOST_IN_A_WINDOW} may."
        return Caption(headline, text, "dead")
    most = max(wave.most_in_a_window for wave in now)
    busiest = f"The busiest {WINDOW_MILLIS} ms have {most} of {HERD} calls."
    if any(wave.is_narrow for wave in now):
        return Caption(
            "The waits differ, at the cap too.", f"{busiest} A wider range helps the bank more.", "ok"
        )
    text = f"{busiest} But the bank still gets all of them."
    return Caption("The retries are spread out, at the cap too.", text, "ok")


def lost_reply(world: GrownWorld) -> Caption:
    """Task 5: the shop submits one order twice."""
    first = world.order("Ann", 7)
    headline = f"Your submit has returned {first.job_id} for {first.order}."
    world.wait_for("Lose the reply", headline, "What if the shop never hears that?")

    world.notes.requests[0] = first._replace(remark="reply lost")
    world.say("The shop hears nothing, and submits again.")
    world.run(1400)
    world.order("Ann", 7, "again")
    world.run(4000, until=world.is_quiet)
    if problem := _wrong_order(world):
        return problem
    text = f"Your submit returned {first.job_id} both times. Can it tell a repeat from a new order?"
    world.wait_for("More orders", f"{first.order} is paid once.", text)

    world.say("Three more submits, all for the same amount.")
    for tenant, number, remark in (
        ("Ann", 8, "equal, but new"),
        ("Ann", 7, "late repeat"),
        ("Bo", 7, "Ann's key"),
    ):
        world.order(tenant, number, remark)
        world.run(1000)
    world.run(4000, until=world.is_quiet)
    price = "The price: the queue has to remember each key, long after its job is done."
    return _wrong_order(world) or Caption("Five submits, three orders, and each is paid once.", price, "ok")


def _wrong_order(world: GrownWorld) -> Caption | None:
    if problem := _not_all_done(world):
        return problem
    wrong = next((request for request in world.notes.requests if request.is_wrong), None)
    if wrong is None:
        return None
    owner = world.bank.orders[wrong.job_id]
    if owner == wrong.order:
        text = f"The repeat became a new job, {wrong.job_id}. So the bank saw a new key."
        return Caption(f"{wrong.order} is paid twice.", text, "dead")
    harm = "is never paid" if wrong.order in world.bank.unpaid else "got another order's job"
    return Caption(
        f"{wrong.order} {harm}.", f"Your submit returned {wrong.job_id}, the job of {owner}.", "dead"
    )


def power_cut(world: GrownWorld) -> Caption:
    """Task 6: the power fails while jobs run and wait, and again when they're done."""
    stagger(world)
    world.lease_for(LEASE_IN_A_CUT)
    for type in "invoice", "mail", "invoice", "mail", "invoice":
        world.add(type)
    world.run(1600)
    world.wait_for("Cut the power", "Your queue has accepted five jobs.", "What if the power fails?")

    world.cut_the_power()
    world.run(1000)
    world.run(10_000, until=world.is_quiet)
    if problem := _harm_of_a_cut(world):
        return problem
    world.wait_for("Cut it again", "All five jobs survived, and are done.", "Do they stay done?")

    world.cut_the_power()
    if not world.notes.forgotten:
        world.add("mail")
    world.run(5000, until=world.is_quiet)
    text = "No finished job came back, and no id or token repeated. The price: a write before each answer."
    return _harm_of_a_cut(world) or Caption("Two power cuts, and your queue lost nothing.", text, "ok")


def _harm_of_a_cut(world: GrownWorld) -> Caption | None:
    if lost := world.notes.lost:
        text = "It had accepted them, and not even a dead letter is left."
        return Caption(f"Your queue has lost {len(lost)} of {len(world.views)} jobs.", text, "dead")
    if forgotten := world.notes.forgotten:
        text = "Your view raises UnknownJobError, so nobody can learn that it's done."
        return Caption(f"Your queue has forgotten {forgotten[0]}.", text, "dead")
    tokens = Counter(hand_out.token for hand_out in world.queue.hand_outs)
    if repeated := [token for token, times in tokens.items() if times > 1]:
        return Caption("Your poll gave out one token twice.", f"A zombie could hold `{repeated[0]}`.", "dead")
    return _not_all_done(world)


def _not_all_done(world: GrownWorld) -> Caption | None:
    late = [job_id for job_id in world.views if world.status(job_id) is not JobStatus.SUCCEEDED]
    return unfinished(world, late[0]) if late else None
