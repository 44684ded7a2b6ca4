"""Each scenario tells the story that somebody last read, with the instants that the contract names."""

import re
from pathlib import Path

import pytest

from exercises.stories import SCENARIOS
from jobqueue import JobStatus
from jobqueue.simulation import World, run
from jobqueue.simulation.narration import narrate
from tests.cases import differences, one_in
from tests.simulation.worlds import keys, played, reported
from tests.stories.trace import trace


def test_each_scenario_is_narrated_in_the_agreed_words(rewrite: bool) -> None:
    """Instants, order, tokens, sentences and rules are those of the golden trace; each scenario has one."""
    traces = {name: trace(played(name)) for name in SCENARIOS}
    assert differences(Path(__file__).parent / "traces.txt", traces, rewrite=rewrite) == []


@pytest.mark.parametrize("name", one_in(3, SCENARIOS))
@pytest.mark.slow
def test_the_same_seed_gives_the_same_world(name: str) -> None:
    """Two runs do not differ in anything, notes included."""
    first, second = run(SCENARIOS[name], seed=5), run(SCENARIOS[name], seed=5)
    assert first.chronicle.entries == second.chronicle.entries
    assert first.now() == second.now()


def test_another_seed_gives_other_times() -> None:
    """Where working times have a spread, the seed draws them; it does not change what is submitted."""
    scenario = SCENARIOS["life_of_a_job"]
    ends = {run(scenario, seed=seed).now() for seed in range(1, 6)}
    assert len(ends) == 5
    assert {len([e for e in run(scenario, seed=s).log.events if e.kind == "submitted"]) for s in (1, 2)} == {5}


def test_without_a_spread_the_seed_decides_nothing() -> None:
    """A scenario with fixed times is the same for every seed."""
    assert keys(run(SCENARIOS["zombie"], 1).log.events) == keys(run(SCENARIOS["zombie"], 2).log.events)


def test_a_worker_draws_for_the_job_and_not_in_turn() -> None:
    """A job that comes in between leaves the working times of the others as they were."""

    def work_of_first(extra: bool) -> int:
        world = World(SCENARIOS["life_of_a_job"])
        world.advance_to(1)
        if extra:
            world.submit("report", priority=-5)
        world.advance_to(60_000)
        took = [e.at for e in world.log.events if e.job_id == "J3" and e.kind in {"leased", "completed"}]
        return took[1] - took[0]

    assert work_of_first(extra=False) == work_of_first(extra=True) == 2457


@pytest.mark.parametrize("name", SCENARIOS)
def test_a_narrator_can_say_each_sentence(name: str) -> None:
    """Subject first, with a capital and a full stop, and short enough to stand under a picture."""
    for entry in played(name).chronicle.entries:
        spoken = narrate(entry, 3).spoken
        assert re.match(r"[A-Z].*\.$|[a-z]+ (goes down|is back up)", spoken), spoken
        assert len(spoken) <= 140, spoken


HISTORIES = {
    "late_poll": [(0, 5000, 1, "A", "expired"), (60_000, 63_000, 2, "B", "succeeded")],
    "crash_loop": [
        (0, 1000, 1, "A", "expired"),
        (5000, 6000, 2, "A", "expired"),
        (10_000, 11_000, 3, "A", "expired"),
    ],
    "zombie": [(0, 30_000, 1, "A", "expired"), (31_000, 41_000, 2, "B", "succeeded")],
}


@pytest.mark.parametrize("name", HISTORIES)
def test_the_first_job_has_the_history_that_was_promised(name: str) -> None:
    """Each attempt begins and ends at the instant of the contract, whoever noticed it when."""
    history = played(name).queue.history("J1")
    assert [(a.started_at, a.ended_at, a.attempt, a.worker_id, a.outcome) for a in history] == HISTORIES[name]


def test_the_late_poll_gets_a_retry_that_was_due_long_ago() -> None:
    """At 60.0 s B gets attempt 2, leased until 65.0 s; the retry was due at 6.0 s."""
    world = World(SCENARIOS["late_poll"])
    world.advance_to(60_000)
    view = world.queue.view("J1")
    assert (view.status, view.attempts, view.lease_until, view.next_run_at) == ("RUNNING", 2, 65_000, 6000)


def test_the_crash_loop_ends_in_a_dead_letter() -> None:
    """Three crashes use three attempts up: dead at 11.0 s, and the fourth poll gets None."""
    world = World(SCENARIOS["crash_loop"])
    world.advance_to(15_999)
    view = world.queue.view("J1")
    assert (view.status, view.failed_at, view.attempts) == (JobStatus.DEAD, 11_000, 3)
    assert reported(world, "leased") == [(0, "leased", "J1"), (5000, "leased", "J1"), (10_000, "leased", "J1")]


def test_backoff_doubles_up_to_its_cap() -> None:
    """The rests of the backoff scenario are 1, 2, 4, 8 and again 8 seconds."""
    retries = [e for e in run(SCENARIOS["backoff"]).log.events if e.kind == "retry_scheduled"]
    assert [e.detail["run_at"] - e.at for e in retries] == [1000, 2000, 4000, 8000, 8000]


def test_the_zombie_is_refused_and_the_work_is_done_twice() -> None:
    """A's report is refused at 35.0 s; A and B both had the effect of J1."""
    world = run(SCENARIOS["zombie"])
    assert reported(world, "refused") == [(35_000, "refused", "J1")]
    assert [(e.at, e.worker) for e in world.chronicle.entries if e.kind == "effect" and e.job_id == "J1"] == [  # type: ignore[union-attr]
        (35_000, "A"),
        (41_000, "B"),
    ]


@pytest.mark.parametrize("name", SCENARIOS)
def test_the_teaser_does_not_give_away_the_end(name: str) -> None:
    """Something can be seen at the teaser's instant, and more happens after it."""
    world = World(SCENARIOS[name])
    world.advance_to(SCENARIOS[name].teaser_at)
    assert world.timeline().bars
    assert world.next_at() is not None
