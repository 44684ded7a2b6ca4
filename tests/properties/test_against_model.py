"""Every store against a naive model, on random walks; in memory also against the replay of its own log."""

from __future__ import annotations

import tempfile
from collections import Counter
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any, ClassVar

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import invariant, precondition, run_state_machine_as_test

from jobqueue import DeficitRoundRobin, JobQueue, JobQueueError, Limits, ManualClock, RetryPolicy, WeightedBands
from jobqueue.scheduling import lanes
from tests.databases import PLACES, need_postgres
from tests.properties.operators_walk import OperatorsWalk
from tests.properties.random_walk import STEADY, all_seen, answer_of

if TYPE_CHECKING:
    from collections.abc import Iterator

ENOUGH_FOR_RARE_ENDS = 130  # walks; with fewer, some refusal may not occur

STALE = [
    (operation, "StaleTokenError", reason)
    for operation in ("complete", "fail", "renew", "release")
    for reason in ("stale_generation", "lease_expired", "wrong_state")
]

UNKNOWN = [
    (operation, "UnknownJobError", None)
    for operation in ("complete", "fail", "renew", "release", "cancel", "retry_dead", "redrive")
]

ILLEGAL = [(operation, "IllegalStateError", None) for operation in ("cancel", "retry_dead", "redrive")]

REFUSED = [
    *(("submit", "AdmissionError", None), ("submit", "ValueError", None), ("redrive", "ValueError", None)),
    ("submit_once", "ValueError", None),
    ("submit_once", "RequestKeyConflictError", None),
]

ACCEPTED = [
    *("submit", "submit_once", "poll", "poll in vain", "poll_many", "complete", "fail", "renew", "release"),
    *("cancel", "retry_dead", "redrive", "redrive_many", "prune", "pause", "resume", "sweep"),
]

STATUSES = ["PENDING", "RUNNING", "SUCCEEDED", "DEAD", "CANCELLED", "forgotten"]

REASONS = ["permanent", "attempts_exhausted", "deadline", "budget"]


def leases_until_none(queue: JobQueue) -> list[Any]:
    """Poll until nothing is eligible, and complete each second lease, so that limits open again."""
    leases: list[Any] = []
    while (lease := answer_of(lambda: queue.poll("w", 1000))) is not None:
        leases.append(lease)
        if len(leases) % 2:
            queue.complete(lease["job_id"], lease["token"])
    return leases


class AgainstModel(OperatorsWalk):
    """After every step, queue and model must show the same."""

    met: ClassVar[Counter[Any]] = Counter()

    @precondition(lambda self: hasattr(self, "queue"))
    @invariant()
    def queue_and_model_show_the_same(self) -> None:
        """Compare what comes next, then all views, payloads, histories, dead letters, redrives and figures."""
        now = self.clock.now()
        coming = self.queue.next_up(8)
        assert coming == self.model.next_up(now, 8)
        shown = all_seen(self.queue, self.model.submitted)
        assert shown == self.model.everything(now)
        for job_id in [job.id for job in self.model.jobs]:
            answer = self.queue.why_not(job_id)
            assert "\n" not in answer
            assert (answer == "it is next") is (job_id in coming[:1]), answer
        views = [seen[0] if seen else None for name, seen in shown.items() if name.startswith("J")]
        self.met.update(view["status"].value if view else "forgotten" for view in views)
        self.met.update(view[name] for view in views if view for name in ("dead_reason", "hold"))


class AgainstReplay(OperatorsWalk):
    """At the end of a walk, what the log rebuilds must be what the queue has become."""

    met: ClassVar[Counter[Any]] = Counter()

    def teardown(self) -> None:
        """Replay the log at this instant, before the queue itself is asked, and lead the copies on."""
        if not hasattr(self, "queue"):
            return
        jobs = self.model.submitted
        copy = self.log.replay(self.clock.now())
        assert all_seen(copy, jobs) == all_seen(self.queue, jobs)
        assert copy.next_up(8) == self.queue.next_up(8)
        for queue in (copy, self.queue):
            queue.pause("nothing")  # so that the last event is of this instant
        copy_at_last_event = self.log.replay()
        assert all_seen(copy_at_last_event, jobs) == all_seen(self.queue, jobs)
        hand_outs = [leases_until_none(queue) for queue in (copy, copy_at_last_event, self.queue)]
        assert hand_outs[0] == hand_outs[1] == hand_outs[2]
        self.met["last hand-outs"] += len(hand_outs[0])
        self.met.update(event.kind.value for event in self.log.events)

    @invariant()
    def events_are_numbered_and_in_order(self) -> None:
        """Seq has no gaps and `at` never decreases, nor runs ahead of the clock."""
        events = self.log.events if hasattr(self, "log") else ()
        assert [event.seq for event in events] == list(range(1, len(events) + 1))
        instants = [event.at for event in events]
        assert instants == sorted(instants)
        assert not instants or instants[-1] <= self.clock.now()


@pytest.mark.parametrize("walks", [60, pytest.param(1000, marks=pytest.mark.long)])
def test_queue_and_model_give_the_same_answers(walks: int) -> None:
    """A queue with heaps behaves like a list that is scanned, whatever is called when and by whom."""
    AgainstModel.met.clear()
    run_state_machine_as_test(AgainstModel, settings=settings(STEADY, max_examples=walks))
    needed: list[Any] = [*ACCEPTED, *STATUSES]
    if walks >= ENOUGH_FOR_RARE_ENDS:
        needed += [*STALE, *UNKNOWN, *ILLEGAL, *REFUSED, *REASONS]
    assert [what for what in needed if not AgainstModel.met[what]] == [], "the walks never met these"


@pytest.mark.slow
def test_a_log_rebuilds_whatever_happened() -> None:
    """Replay gives equal views, histories, dead letters and next token, and the events are well ordered."""
    AgainstReplay.met.clear()
    run_state_machine_as_test(AgainstReplay, settings=settings(STEADY, max_examples=70))
    kinds = ["submitted", "leased", "renewed", "released", "completed", "failed", "lease_expired", "refused"]
    kinds += ["retry_scheduled", "dead_lettered", "redriven", "cancelled", "dropped", "paused", "resumed"]
    assert [kind for kind in [*kinds, "last hand-outs"] if not AgainstReplay.met[kind]] == [], "never met"


# Fewer than in memory: each call goes to a database.
EXAMPLES = {"sqlite": 15, "postgres": 8}

# A walk that fails is shown as it was: making it shorter would take minutes.
WALKS = settings(STEADY, phases=[Phase.explicit, Phase.generate])


class StoreAgainstModel(AgainstModel):
    """Makes the same walks over a store."""

    met: ClassVar[Counter[Any]] = Counter()
    kind = "sqlite"
    steps = 0

    @precondition(lambda self: hasattr(self, "queue"))
    @invariant()
    def queue_and_model_show_the_same(self) -> None:
        """Compare all that can be seen, but only now and then: that is hundreds of turns."""
        self.steps += 1
        if self.steps % 6 == 0:
            super().queue_and_model_show_the_same()

    def made(self, *args, **options) -> JobQueue:
        """Return a queue over an empty store; without a log, which would keep it off the fast path."""
        del options["log"]
        self.folder = tempfile.TemporaryDirectory()
        self.place = PLACES[self.kind](Path(self.folder.name))
        return self.place.open(*args, **options)

    def teardown(self) -> None:
        """Clear the store away."""
        if hasattr(self, "place"):
            self.place.close()
            self.folder.cleanup()


class PostgresAgainstModel(StoreAgainstModel):
    """The same over PostgreSQL."""

    met: ClassVar[Counter[Any]] = Counter()
    kind = "postgres"


@pytest.mark.parametrize("machine", [StoreAgainstModel, PostgresAgainstModel], ids=["sqlite", "postgres"])
@pytest.mark.parametrize("times", [1, pytest.param(20, marks=pytest.mark.long)])
def test_a_store_and_the_model_give_the_same_answers(machine, times: int) -> None:
    """Whatever is called when and by whom, with whatever options, a store answers as a list would."""
    if machine.kind == "postgres":
        need_postgres()
    machine.met.clear()
    run_state_machine_as_test(machine, settings=settings(WALKS, max_examples=times * EXAMPLES[machine.kind]))
    assert machine.met["poll"] > EXAMPLES[machine.kind], "the walks handed hardly anything out"


OPTIONS: dict[str, dict[str, Any]] = {
    "bands": {"scheduler": WeightedBands(aging_millis=500)},
    "costs": {"scheduler": WeightedBands(tenants=DeficitRoundRobin(5))},
    "limits": {"limits": Limits(max_running_per_tenant=2, max_running_per_band={"H": 3})},
}


def story(options: dict[str, Any], seed: int) -> Iterator[Any]:
    """Yield the answers of a queue to 400 random calls."""
    random, clock = Random(seed), ManualClock()  # noqa: S311 - a story, no secret
    queue, held = JobQueue(clock, RetryPolicy(2, 100, 1000), **options), list[Any]()
    for _ in range(400):
        deed = random.randrange(10)
        clock.advance(random.choice([0, 0, 20, 300]))
        if deed < 4:
            type_, tenant = f"type {random.randrange(6)}", random.choice("abc")
            queue.submit(type_, priority=random.randrange(-1, 2), tenant=tenant, cost=random.randrange(1, 9))
        elif deed < 8:
            types = random.choice([None, None, ["type 1"], ["type 2", "type 3", "none"]])
            held += [lease for lease in [queue.poll("w", 400, types=types)] if lease]
            yield held[-1:]
        elif deed == 8 and held:
            lease = held.pop(random.randrange(len(held)))
            report = random.choice([queue.complete, queue.fail, queue.release])
            try:
                yield report(lease.job_id, lease.token)  # type: ignore[operator]
            except JobQueueError as refusal:
                yield str(refusal)
        else:
            random.choice([queue.pause, queue.resume, queue.resume])("type 1")
            yield queue.next_up(5)


@pytest.mark.parametrize("name", OPTIONS)
@pytest.mark.parametrize("stories", [5, pytest.param(100, marks=pytest.mark.long)])
@pytest.mark.slow
def test_summaries_change_no_answer(name: str, stories: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Random stories, each with summaries from the first type on, and without any."""
    for seed in range(stories):
        answers = []
        for many in (0, 10**9):
            monkeypatch.setattr(lanes, "MANY_GROUPS", many)
            answers.append(list(story(OPTIONS[name], seed)))
        assert answers[0] == answers[1], seed
