"""Fixtures for the contract tests, and the hooks that run each test on every store."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest

from jobqueue import EventLog, JobQueue, ManualClock, RetryPolicy, TimeSource
from tests.databases import PLACES, Place

Factory = Callable[..., JobQueue]

STORES = ("memory", *PLACES)


def pytest_configure(config: pytest.Config) -> None:
    """Register the marks that say which stores a test runs over."""
    for mark in (
        "one_store(reason): run in memory only, because the other stores would add nothing",
        "long_over_stores: makes many calls, so it counts as `long` except in memory",
        "each_over_stores: run every parametrized case on the databases, not only the first",
        "over_http: also run through the HTTP client",
        "not_over_http(reason): the exception in a module that is `over_http`",
    ):
        config.addinivalue_line("markers", mark)


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Parametrize each test that uses `make_queue` with its stores."""
    if "make_queue" in metafunc.fixturenames:
        is_heavy = metafunc.definition.get_closest_marker("long_over_stores")
        marks = [pytest.mark.store, *([pytest.mark.long] if is_heavy else [])]
        by_store = {"memory": [], "postgres": [*marks, pytest.mark.slow]}  # `make test` keeps the random walks
        stores = [
            pytest.param(store, marks=by_store.get(store, marks)) for store in stores_of(metafunc.definition)
        ]
        metafunc.parametrize("make_queue", stores, indirect=True)


@pytest.hookimpl(tryfirst=True)  # before `-m` deselects tests by their marks
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """On a database, mark all but the first case of a parametrized test as `long`.

    In memory, every case runs every time. `tests/properties` compares the databases with a model.
    """
    seen = set[tuple[str, str]]()
    for item in items:
        store = (
            item.callspec.params.get("make_queue")
            if isinstance(item, pytest.Function) and hasattr(item, "callspec")
            else None
        )
        if store in PLACES:
            first = (item.nodeid.partition("[")[0], store)
            if first in seen and not item.get_closest_marker("each_over_stores"):
                item.add_marker(pytest.mark.long)
            seen.add(first)


def stores_of(test: pytest.Item) -> list[str]:
    """Return the stores that a test runs over."""
    stores = ["memory"] if test.get_closest_marker("one_store") else list(STORES)
    is_remote = test.get_closest_marker("over_http") and not test.get_closest_marker("not_over_http")
    return [*stores, "http"] if is_remote else stores


@pytest.fixture
def make_queue(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Factory]:
    """Return the constructor of one store, `(time, policy, **options)`; every queue that it makes is empty."""
    if request.param == "memory":
        yield JobQueue
        return
    if request.param == "http":
        from tests.http.api_calls import served  # noqa: PLC0415 - loads the whole site; `make fast` does without

        yield served  # type: ignore[misc]
        return
    places: list[Place] = []

    def make(time: TimeSource, policy: RetryPolicy, **options) -> JobQueue:
        places.append(PLACES[request.param](tmp_path_factory.mktemp(request.param)))
        return places[-1].open(time, policy, **options)

    yield make
    for place in places:
        place.close()


@pytest.fixture
def clock() -> ManualClock:
    """Return a manual clock at 0."""
    return ManualClock()


@pytest.fixture
def log() -> EventLog:
    """Return the log that `queue` writes to."""
    return EventLog()


@pytest.fixture
def queue(make_queue: Factory, clock: ManualClock, request: pytest.FixtureRequest) -> JobQueue:
    """Return a queue with three attempts per job and backoffs of 1, 2, 4, ... up to 60 seconds."""
    # A log only if the test reads it: with one, a durable queue never takes its fast path.
    log = request.getfixturevalue("log") if "log" in request.fixturenames else None
    return make_queue(clock, RetryPolicy(3, 1000, 60_000), log=log)


@pytest.fixture
def one_try(make_queue: Factory, clock: ManualClock) -> JobQueue:
    """Return a queue with one attempt per job."""
    return make_queue(clock, RetryPolicy(1, 1000, 60_000))
