"""The queue that board and workers share: opened with one set of rules, and served over API and pages.

`create_app` takes a `Service`, and routes reach it through `api.calls.service()`. The second half of this file
opens the queue for the commands: `open_shared` alone, or `serving_queue` with a service around it.
"""

import os
import sys
from collections import OrderedDict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from heapq import merge
from pathlib import Path
from secrets import token_urlsafe
from threading import Lock
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from jobqueue import (
    JobQueue,
    JobView,
    Limits,
    MonotonicClock,
    RetryPolicy,
    StrictPriority,
    SystemClock,
    TimeSource,
    open_queue,
)
from jobqueue.ids import job_number
from jobqueue.stores.urls import FAIR_ORDER, POLICY
from jobqueue.wording import masked, scheme_of
from jobqueue.worker_queue import LeasingQueue
from webui.auth import Access, Grant, Role, own_tokens, read_tokens
from webui.live.health import Health
from webui.live.served_queue import ServedQueue
from webui.live.snapshots import MOST_CLAIMS, MOST_STREAMS, TICK_MILLIS, Snapshots, Streams, Workers
from webui.user_folder import own_folder

MOST_NOTICES = 500
ENOUGH_CHARACTERS = 1024 * 1024
"""A page of jobs ends early once the jobs' results total this many characters."""


class Service:
    """The state that the live pages and the API share: the queue, its access tokens, snapshots and health.

    Args:
        queue: the queue to serve.
        access: the valid API tokens and their grants.
        wall: the clock that the queue uses.
        monotonic: the clock for measuring elapsed time.
        most_streams: how many event streams can be open at once.
        most_claims: how many claims can long-poll at once.
        tick_millis: how often pages learn of a change, and how old statistics can be.
    """

    def __init__(
        self,
        queue: ServedQueue,
        access: Access,
        *,
        wall: TimeSource | None = None,
        monotonic: TimeSource | None = None,
        most_streams: int = MOST_STREAMS,
        most_claims: int = MOST_CLAIMS,
        tick_millis: int = TICK_MILLIS,
    ) -> None:
        self.queue = queue
        self.access = access
        self.wall = SystemClock() if wall is None else wall
        monotonic = MonotonicClock() if monotonic is None else monotonic
        self.tick_seconds = tick_millis / 1000
        self.workers = Workers(monotonic)
        self.snapshots = Snapshots(queue, monotonic, tick_millis, self.workers)
        self.health = Health(queue, self.snapshots, self.wall, monotonic)
        self.streams = Streams(most_streams, self.health.wait)
        self.claims = Streams(most_claims, self.health.wait)
        self.notices = Notices()

    def page(
        self, grant: Grant, *, tenant: str | None = None, limit: int, **asked: Any
    ) -> tuple[list[JobView], str | None]:
        """Return one page of the jobs that a caller can see, newest first, and the next page's cursor or None.

        Args:
            grant: the caller's grant, which limits the tenants.
            tenant: only jobs of this tenant.
            limit: the most jobs on the page; fewer if their results are long.
            asked: the other filters of `list_jobs`.
        """
        tenants: Sequence[str | None]
        if tenant is not None:
            tenants = [tenant] if grant.covers(tenant) else []
        elif grant.tenants is not None:
            tenants = sorted(grant.tenants)
        else:
            tenants = [None]  # one query for all

        # One more than asked for tells whether there is a next page.
        lists = [self.queue.list_jobs(tenant=name, limit=limit + 1, **asked) for name in tenants]
        jobs = list(merge(*lists, key=lambda job: -job_number(job.id)))  # each list is newest first already
        page = jobs[: min(limit, _fitting(jobs))]
        cursor = page[-1].id if len(jobs) > len(page) else None
        return page, cursor


def _fitting(jobs: Sequence[JobView]) -> int:
    """Return how many of the jobs go on a page before their results reach `ENOUGH_CHARACTERS` in total."""
    room = ENOUGH_CHARACTERS
    for place, job in enumerate(jobs):
        if room <= 0:
            return place
        room -= len(job.result or "")
    return len(jobs)


class Notice(NamedTuple):
    """A message about the result of an operator's action. After a refusal, `typed` refills the form."""

    text: str
    is_refusal: bool
    typed: Mapping[str, str]


class Notices:
    """Keeps the latest result messages of operators' actions, for the pages that they redirect to."""

    def __init__(self) -> None:
        self._lock = Lock()
        self._notices: OrderedDict[str, Notice] = OrderedDict()

    def keep(self, text: str, *, is_refusal: bool = False, typed: Mapping[str, str] | None = None) -> str:
        """Store a notice, and return a random key for `find`."""
        key = token_urlsafe(9)
        with self._lock:
            self._notices[key] = Notice(text, is_refusal, typed or {})
            if len(self._notices) > MOST_NOTICES:
                self._notices.popitem(last=False)
        return key

    def find(self, key: str) -> Notice | None:
        """Return the notice with this key; None if it is unknown, or newer notices have pushed it out."""
        return self._notices.get(key)


MOST_QUEUED = 1_000_000
BUSY_MILLIS = 5000
FILE = "jobkit.db"
TOKENS = "board-tokens.toml"


@dataclass(frozen=True, slots=True)
class Rules:
    """The options that the commands open a queue with, as far as their flags can change them.

    Attributes:
        policy: how many times a job is attempted, and how long it backs off.
        timeout_millis: how long one attempt can take; None for no limit.
        is_fair: bands and tenants take turns, with aging; else strict priority.
        most_queued: how many jobs can be PENDING before a submit is refused; None for no limit.
    """

    policy: RetryPolicy = POLICY
    timeout_millis: int | None = None
    is_fair: bool = True
    most_queued: int | None = MOST_QUEUED


DEFAULT_RULES = Rules()


def own_token_file() -> Path:
    """Return the path of the file with the hashes of the tokens that the board generates when none are set."""
    return own_folder(sys.platform, os.environ, Path.home()) / TOKENS


def default_url() -> str:
    """Return the default queue URL: JOBKIT_DB, or a SQLite file in the user's data folder, which it creates."""
    if url := os.environ.get("JOBKIT_DB"):
        return url
    folder = own_folder(sys.platform, os.environ, Path.home())
    folder.mkdir(parents=True, exist_ok=True)
    return f"sqlite:///{(folder / FILE).as_posix()}"


def without_secrets(url: str) -> str:
    """Return the address of an open store or of a board, without user, password and options.

    >>> without_secrets("https://ada:secret@example.org/jobs/?key=secret")
    'https://example.org/jobs/'
    """
    if url.startswith(("sqlite:", "memory:")):
        return masked(url)
    if url.startswith("postgres"):
        from jobqueue.stores.postgres.address import address_of  # noqa: PLC0415 - it needs an extra

        return address_of(url)
    parts = urlsplit(url)
    if "@" in parts.path + parts.query + parts.fragment:  # a password with / ? or # in it ends the host early
        return scheme_of(url)
    return f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}{parts.path}"


def open_shared(url: str | None, rules: Rules = DEFAULT_RULES) -> JobQueue:
    """Open the queue at `url` with these rules. None means `default_url()`."""
    url = default_url() if url is None else url
    # A request shouldn't wait for a busy database as long as a background program would.
    patience: dict[str, Any] = {} if url == "memory:" else {"busy_timeout_millis": BUSY_MILLIS}
    return open_queue(
        url,
        SystemClock(),
        rules.policy,
        scheduler=FAIR_ORDER if rules.is_fair else StrictPriority(),
        max_run_millis=rules.timeout_millis,
        limits=Limits(max_queued=rules.most_queued),
        **patience,
    )


def close(queue: ServedQueue | LeasingQueue) -> None:
    """Close the queue if it has a `close` method, which an HTTP client lacks."""
    if hasattr(queue, "close"):
        queue.close()


@contextmanager
def serving_queue(
    url: str | None, token_file: Path | None, rules: Rules = DEFAULT_RULES
) -> Iterator[tuple[Service, dict[Role, str]]]:
    """Open a queue for serving, and sweep it in the background, until the `with` block ends.

    Yields:
        The service, and the tokens by role that were generated because none are configured, for the caller to
            show. They stay valid after a restart only if `keep_tokens` saves them.
    """
    access: Access
    tokens: dict[Role, str] = {}
    if token_file is None:
        access, tokens = own_tokens(own_token_file())
    else:
        access = read_tokens(token_file)
    queue = open_shared(url, rules)
    service = Service(queue, access)
    service.health.start()
    try:
        yield service, tokens
    finally:
        service.health.stop()
        with suppress(Exception):  # the server is ending, and a store that is down mustn't hide why
            queue.close()
