"""Picks the news that is still true.

No timer ends a piece of news. It stays in the caption for as long as the picture shows what it says.
`advice.py` then decides what the caption offers with it.
"""

from jobqueue import JobStatus, Lease
from webui.front.caption import News, NewsKind
from webui.front.discoveries import BACKLOG_JOBS
from webui.front.options import YOUR_JOBS
from webui.front.troubles import TROUBLES
from webui.front.world import READY_LINE_JOBS, FrontWorld

FLOOD_JOBS = 4 * BACKLOG_JOBS  # from this many pending jobs on, the caption stops explaining troubles


def list_current_news(world: FrontWorld, pending_jobs: int) -> list[News]:
    """Return the caption's messages that are still true, the most important first.

    The caption shows the first in full, and only names the other failures. If there is nothing to report,
    return one message of the kind "next", which suggests what to try.
    """
    caption = world.caption
    if caption.spotlight or world.is_replaying:
        return [caption.news]

    # The response to the visitor's last move stays until something happens.
    is_latest_response = caption.news.kind not in TROUBLES and not caption.events
    if is_latest_response and _is_still_true(caption.news, world, pending_jobs):
        return [caption.news]

    events = [news for news in caption.events.values() if _is_still_true(news, world, pending_jobs)]

    # Each move clears the events, but a frozen zombie still waits for the visitor.
    zombie_lease = _find_frozen_zombie_lease(world)
    if zombie_lease and not any(news.kind == "zombie" for news in events):
        events.append(News("zombie", lease=zombie_lease))

    # Equally important events stay oldest first, so that there is time to read each.
    return sorted(events, key=_rank_by_importance) or [News("next")]


def _rank_by_importance(event: News) -> int:
    """Return an event's sort key for the caption.

    A double payment comes first, then other news about a zombie, and then the rest.
    """
    if event.kind == "twice":
        return 0
    return 1 if event.lease else 2


def _find_frozen_zombie_lease(world: FrontWorld) -> Lease | None:
    """Return the expired lease of a frozen worker, if there is one."""
    for worker in world.workers.values():
        if worker.state == "frozen" and worker.lease and worker.lease.lease_until <= world.clock.now():
            return worker.lease
    return None


def _is_still_true(news: News, world: FrontWorld, pending_jobs: int) -> bool:
    """Return whether a caption's message still matches the state of the simulation."""
    if news.lease:
        return _is_lease_news_current(news.kind, news.lease, world)

    asks_to_watch_workers = news.kind in {"broken", "bank", "rate"}
    if asks_to_watch_workers and not any(worker.state == "awake" for worker in world.workers.values()):
        return False

    explains_a_trouble = news.kind in TROUBLES and not news.is_fixed
    if explains_a_trouble and world.is_job_rate_high and pending_jobs >= FLOOD_JOBS:
        return False

    if news.job_id:
        return _is_job_news_current(news.kind, news.job_id, world)
    return _is_queue_news_current(news, world, pending_jobs)


def _is_lease_news_current(kind: NewsKind, lease: Lease, world: FrontWorld) -> bool:
    """Return whether news about a lease and its worker is still true."""
    match kind:
        case "frozen" | "crashed":
            return lease.lease_until > world.clock.now()
        case "woke" | "zombie":
            return world.workers[lease.worker_id].believes_it_holds_lease(lease)
        case "twice":
            return any(payment.lease.token == lease.token for payment in world.bank.ledger)
        case _:  # the other kinds describe past events
            return True


def _is_job_news_current(kind: NewsKind, job_id: str, world: FrontWorld) -> bool:
    """Return whether news about a job is still true."""
    is_deleted = job_id not in world.drawer.lives
    if is_deleted:
        return False

    status = world.queue.view(job_id).status
    if kind == "broken":
        return status in {JobStatus.PENDING, JobStatus.RUNNING}
    if kind == "dead":
        return status is JobStatus.DEAD
    if kind in YOUR_JOBS:  # "You added a job" stays while the visitor follows that job
        return job_id == world.drawer.shows
    return True


def _is_queue_news_current(news: News, world: FrontWorld, pending_jobs: int) -> bool:
    """Return whether news about the whole queue is still true."""
    if news.kind == "storm":
        has_breaker_paused = bool(world.queue.paused())
        return not world.bank.is_up and news.is_fixed == has_breaker_paused
    if news.kind == "backlog":
        return world.is_job_rate_high and (news.is_fixed or pending_jobs > READY_LINE_JOBS)
    return news.kind != "next"  # "next" means that there is no news
