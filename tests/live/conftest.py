"""The live pages of a queue on a clock that only the tests move."""

from __future__ import annotations

from functools import cache

import pytest

from jobqueue import JobQueue, ManualClock, RetryPolicy, WeightedBands
from tests.databases import opened_places
from tests.http.api_calls import Api, Given
from webui import create_app
from webui.live.service import Service
from webui.middleware.auth import Access

BEGIN = 1_627_824_019_000


@cache
def shared_app(*, has_key=True):
    """Return an application for all tests: to make one, and compile its templates, takes longer than a test."""
    clock = ManualClock()
    return create_app(
        {"TESTING": True, "HAS_KEY": has_key},
        Service(JobQueue(clock, RetryPolicy(1, 0, 0)), Given(), wall=clock),
    )


class Live:
    """The pages, asked as a browser without scripts does."""

    def __init__(self, store, clock, *, with_tokens: bool = False, **options) -> None:
        self.store, self.clock = store, clock
        access = Given() if with_tokens else Access([], is_configured=False)
        defaults = {"tick_millis": 0, "monotonic": ManualClock()}
        self.service = Service(store, access, wall=clock, **(defaults | options))
        self.app = shared_app(has_key=not with_tokens)
        self._client = self.app.test_client()
        self.root = "/live"

    @property
    def client(self):
        """Whoever asks finds this queue behind the pages: several of these share one application."""
        self.app.extensions["service"] = self.service
        return self._client

    def sign_in(self, token):
        """Send the sign-in form, and stay below the address that it leads to."""
        answer = self.client.post("/live/sign-in", data={"token": token})
        self.root = answer.location.removesuffix("/")
        return answer

    def page(self, path: str = "/", status: int = 200, **more) -> str:
        answer = self.client.get(self.root + path, **more)
        assert answer.status_code == status, answer.text[:500]
        return answer.text  # type: ignore[no-any-return]

    def act(self, path: str, **form) -> str:
        """Send a form, follow to the page that it leads to, and return that."""
        answer = self.client.post(self.root + path, data=form)
        assert answer.status_code == 303, answer.text[:500]
        return self.client.get(answer.headers["Location"]).text  # type: ignore[no-any-return]

    def dead(self, count: int, **order) -> list[str]:
        """Let so many jobs die; return their ids."""
        ids = [self.store.submit("mail", **order) for _ in range(count)]
        for lease in self.store.poll_many("w", 1000, count):
            self.store.fail(lease.job_id, lease.token, "no route to host")
        return ids


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock(BEGIN)


@pytest.fixture
def store(clock: ManualClock) -> JobQueue:
    return JobQueue(clock, RetryPolicy(1, 1000, 60_000), scheduler=WeightedBands())


@pytest.fixture
def live(store: JobQueue, clock: ManualClock) -> Live:
    return Live(store, clock)


@pytest.fixture(params=["memory", "sqlite", pytest.param("postgres", marks=pytest.mark.slow)])
def each_live(request, live: Live, clock: ManualClock, tmp_path):
    """Yield the pages of a queue in each store."""
    if request.param == "memory":
        yield live
        return
    for place in opened_places(request.param, tmp_path):
        yield Live(place.open(clock, RetryPolicy(1, 1000, 60_000)), clock)


@pytest.fixture
def api(clock: ManualClock) -> Api:
    """Return the API of a queue with three attempts per job, on a clock of its own beginning."""
    return Api(JobQueue(clock, RetryPolicy(3, 1000, 60_000), scheduler=WeightedBands()), clock)
