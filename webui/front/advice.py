"""Chooses what the caption says: the latest news for as long as the picture bears it out, and then advice."""

from jobqueue import JobStatus, Lease
from webui.front.caption import News
from webui.front.discoveries import BACKLOG_JOBS
from webui.front.options import YOUR_JOBS
from webui.front.troubles import TROUBLES
from webui.front.world import FULL_LINE, World

FLOOD = 4 * BACKLOG_JOBS  # with so many pending jobs, the visitor needs a way out more than an explanation


def current_news(world: World, pending: int) -> list[News]:
    """Return the news to tell, and then the events that the caption only names.

    A later event doesn't push an earlier one out, so there is time to read it. For "next", the template
    suggests what to try.
    """
    caption = world.caption
    if caption.spotlight or world.is_replaying:
        return [caption.news]

    events = [news for news in caption.events.values() if is_true(news, world, pending)]
    is_answer = caption.news.what not in TROUBLES
    if is_answer and not caption.events and is_true(caption.news, world, pending):
        return [caption.news]

    if (zombie := sleeping_zombie(world)) and all(news.what != "zombie" for news in events):
        events.append(zombie)
    # A double payment comes first, then the rest of a zombie's story, which waits for the visitor.
    events.sort(key=lambda news: (news.what != "twice", news.lease is None))
    return events or [News("next")]


def sleeping_zombie(world: World) -> News | None:
    """Return the news of a frozen worker whose lease has expired, if there is one."""
    for worker in world.workers.values():
        if worker.state == "frozen" and worker.lease and worker.lease.lease_until <= world.clock.now():
            return News("zombie", lease=worker.lease)
    return None


def is_true(news: News, world: World, pending: int) -> bool:
    """Return whether the picture still shows what the news says."""
    if news.lease:
        return is_true_of_lease(news.what, news.lease, world)
    asks_to_watch = news.what in {"broken", "bank", "rate"}
    if asks_to_watch and all(worker.state != "awake" for worker in world.workers.values()):
        return False
    if news.what in TROUBLES and not news.is_cured and world.jobs_a_second > 1 and pending >= FLOOD:
        return False
    if news.job_id:
        return is_true_of_job(news, world)
    still_so = {
        "storm": not world.bank.is_up and news.is_cured == bool(world.queue.paused()),
        "backlog": world.jobs_a_second > 1 and (news.is_cured or pending > FULL_LINE),
        "next": False,
    }
    return still_so.get(news.what, True)


def is_true_of_lease(what: str, lease: Lease, world: World) -> bool:
    """Return whether a lease and its worker still are as the news says."""
    worker = world.workers[lease.worker_id]
    match what:
        case "frozen" | "crashed":
            return lease.lease_until > world.clock.now()
        case "woke" | "zombie":
            return worker.lease is not None and worker.lease.token == lease.token
        case "twice":
            return any(payment.lease.token == lease.token for payment in world.bank.ledger)
    return True  # the others tell of the past


def is_true_of_job(news: News, world: World) -> bool:
    """Return whether a job still is as the news says."""
    if news.job_id not in world.drawer.lives:
        return False
    status = world.queue.view(news.job_id).status
    if news.what == "broken":
        return status in {JobStatus.PENDING, JobStatus.RUNNING}
    if news.what == "dead":
        return status is JobStatus.DEAD
    is_about_new_job = news.what in YOUR_JOBS
    return not is_about_new_job or news.job_id == world.drawer.shows
