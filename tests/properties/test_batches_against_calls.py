"""Batches against single calls: two queues live through the same, one in batches, one call by call."""

from __future__ import annotations

import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from jobqueue import EventLog, JobQueue, ManualClock, RetryPolicy
from tests.contract.observations import everything, outcome
from tests.databases import PLACES, need_postgres
from tests.properties.random_walk import BACKOFFS, MODEL_OPTIONS

if TYPE_CHECKING:
    from collections.abc import Callable

EXAMPLES = {"memory": 80, "sqlite": 15, "postgres": 5}

JOBS = st.fixed_dictionaries(
    {"type": st.sampled_from("aab")},
    optional={
        "priority": st.integers(-1, 1),
        "tenant": st.sampled_from("xy"),
        "run_at_millis": st.sampled_from([None, 0, 500]),
        "deadline_millis": st.sampled_from([None, 700, 4000]),
        "cost": st.sampled_from([1, 10, 0]),
        "request_key": st.sampled_from("kl"),
    },
)
# Which jobs and which of their hand-outs: some twice, some unknown, some tokens of long ago or never.
REPORTS = st.tuples(st.integers(1, 9), st.integers(1, 3), st.sampled_from([None, "text", "a\0b"]))
STEPS = st.one_of(
    st.tuples(st.just("submit"), st.lists(JOBS, min_size=1, max_size=6)),
    st.tuples(st.just("poll"), st.integers(1, 6)),
    st.tuples(st.sampled_from(["complete", "fail"]), st.lists(REPORTS, min_size=1, max_size=8)),
    st.tuples(st.just("wait"), st.sampled_from([1, 300, 1000])),
)


def in_batches(queue: JobQueue, name: str, items) -> list[Any]:
    """Make one call for all items."""
    if name == "poll":
        return queue.poll_many("w", 1000, items)
    return getattr(queue, f"{name}_many")(items)  # type: ignore[no-any-return]


def one_by_one(queue: JobQueue, name: str, items) -> list[Any]:
    """Make one call for each item."""
    if name == "poll":
        leases = (queue.poll("w", 1000) for _ in range(items))
        return [lease for lease in leases if lease is not None]
    if name != "submit":
        return [outcome(getattr(queue, name), *item) for item in items]
    return [outcome(queue.submit_once if "request_key" in job else queue.submit, **job) for job in items]


def plain(answers: list[Any]) -> list[Any]:
    """Return answers that can be compared: errors by their kind, words and facts."""
    return [(type(a), str(a), vars(a)) if isinstance(a, Exception) else a for a in answers]


def live(queue: JobQueue, clock: ManualClock, call: Callable[..., list[Any]], steps) -> list[Any]:
    """Lead a queue through some steps and return all answers."""
    answers = []
    for name, drawn in steps:
        if name == "wait":
            clock.advance(drawn)
            continue
        items = drawn
        if name in {"complete", "fail"}:
            items = [(f"J{number}", f"J{number}:{generation}", text) for number, generation, text in drawn]
        answers.append(plain(call(queue, name, items)))
    return answers


@pytest.mark.parametrize("store", EXAMPLES)
@pytest.mark.slow
def test_a_batch_is_so_many_calls_at_one_instant(store: str) -> None:
    """The same answers, events and jobs, whatever the limits, and whoever is next."""
    if store == "postgres":
        need_postgres()
    shrinks = [Phase.explicit, Phase.generate, *([Phase.shrink] if store == "memory" else [])]

    @settings(max_examples=EXAMPLES[store], derandomize=True, deadline=None, phases=shrinks)
    @given(rules=MODEL_OPTIONS, backoff=BACKOFFS, steps=st.lists(STEPS, min_size=4, max_size=14))
    def compared(rules, backoff, steps) -> None:
        lives = []
        for call in (in_batches, one_by_one):
            with tempfile.TemporaryDirectory() as folder:
                clock, log, place = ManualClock(), EventLog(), None
                make = JobQueue
                if store != "memory":
                    place = PLACES[store](Path(folder))
                    make = place.open  # type: ignore[assignment]
                queue = make(clock, RetryPolicy(rules.max_attempts, *backoff), log=log, **rules.options())
                answers = live(queue, clock, call, steps)
                queue.sweep()  # a batch of invalid jobs notices expired leases, but an invalid submit doesn't
                lives.append((answers, log.events, everything(queue, 20)))
                if place is not None:
                    place.close()
        assert lives[0] == lives[1]

    compared()
