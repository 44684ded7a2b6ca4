"""Time travel: however time is moved, the world is what a replay of the recipe gives."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from exercises.stories import SCENARIOS
from exercises.stories.saved_runs.link import decode, encode, from_file, to_file
from exercises.stories.saved_runs.playback import Playback
from exercises.stories.saved_runs.recipe import MAX_ENTRIES, Recipe
from jobqueue import JobQueueError
from jobqueue.simulation import World
from tests.cases import one_in
from tests.simulation.worlds import keys, played, poke, walk, whole_state

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

pytestmark = pytest.mark.slow


def check(seeds: Iterable[int]) -> None:
    for seed in seeds:
        for playback in walk(seed):
            here = whole_state(playback.world)
            assert whole_state(playback.recipe.replay()) == here, f"seed {seed}"
            assert decode(encode([playback.recipe])) == (playback.recipe,), f"seed {seed}"


def test_a_random_walk_comes_to_what_a_replay_gives() -> None:
    """A dozen walks of steps, seconds, ways back, leaps, pokes and forks."""
    check(range(12))


@pytest.mark.long
@pytest.mark.parametrize("first", range(1000, 11_000, 1000))
def test_ten_thousand_random_walks_come_to_what_a_replay_gives(first: int) -> None:
    """The same, 10,000 times: in ten parts, which can run side by side."""
    check(range(first, first + 1000))


def test_what_a_branch_does_leaves_its_origin_alone() -> None:
    """Two playbacks of one recipe share nothing."""
    for seed in range(12):
        first = walk(seed)[-1]
        before = whole_state(first.world)
        other = Playback(first.recipe)
        poke(other, "submit", {"type": "mail"})
        other.step()
        assert whole_state(first.world) == before


@pytest.mark.parametrize("name", one_in(3, SCENARIOS))
def test_stepping_is_playing_the_scenario(name: str) -> None:
    """Without a hand in it, a playback tells the scenario's story, step by step and in one leap."""
    stepped, leapt, reported = Playback(Recipe(name)), Playback(Recipe(name)), played(name)
    while stepped.step():
        pass
    leapt.seek(stepped.world.now())
    assert keys(stepped.world.log.events) == keys(leapt.world.log.events) == keys(reported.log.events)


def test_a_step_stops_at_what_happens_by_itself_before_a_hand_at_the_same_instant() -> None:
    """At 30.0 s the lease ends, then somebody crashes B: two steps, as it was done."""
    playback = Playback(Recipe("zombie"))
    playback.seek(30_000)
    playback.do("crash", worker="B")
    playback.seek(1000)
    playback.step()
    assert playback.position == (30_000, 0)
    playback.step()
    assert playback.position == (30_000, 1)


def test_what_nothing_came_of_is_not_written_down() -> None:
    """A worker that is not there, a thaw of one that is awake: no entry, no intervention."""
    playback = Playback(Recipe("zombie"))
    with pytest.raises(LookupError):
        playback.do("crash", worker="Z")
    assert playback.do("thaw", worker="B") is False
    assert playback.recipe.interventions == ()


def test_a_refusal_that_the_queue_remembers_is_written_down() -> None:
    """A cancel of a running job is an entry of the chronicle, so a replay has to bring it too."""
    playback = Playback(Recipe("zombie"))
    with pytest.raises(RuntimeError):
        playback.do("cancel", job_id="J1")
    assert [made.verb for made in playback.recipe.interventions] == ["cancel"]
    assert whole_state(playback.recipe.replay()) == whole_state(playback.world)


def test_a_full_story_goes_no_further() -> None:
    """At its limit a story stands still wherever it is sent, and a replay comes to the same."""
    playback = Playback(Recipe("zombie"))
    while len(playback.world.chronicle) < MAX_ENTRIES:
        playback.world.freeze("B")
        playback.world.thaw("B")
    assert not playback.step()
    playback.seek(60_000)
    assert playback.world.now() == 0


def test_files_hold_what_links_hold() -> None:
    """Whatever a walk has come to, its file brings it back."""
    for seed in range(12):
        recipe = walk(seed)[-1].recipe
        assert from_file(to_file([recipe]).encode()) == (recipe,)


def test_a_downstream_is_taken_down_and_brought_up() -> None:
    """While it is down, work of the type fails; brought up, the story's own outage counts no more."""
    world = World(SCENARIOS["backoff"])
    world.advance_to(0)
    assert world.is_down("invoice")
    assert world.bring_up("invoice")
    assert not world.bring_up("invoice")
    world.advance_to(500)
    assert world.queue.view("J1").status == "SUCCEEDED"
    world.advance_to(3000)
    assert world.take_down("mail")
    world.advance_to(3500)
    assert world.queue.view("J2").last_error == "what it needs is down"


def test_a_job_is_failed_in_the_hands_of_its_worker() -> None:
    """The worker reports the failure with its own token; of a zombie's work nothing can be reported."""
    world = World(SCENARIOS["zombie"])
    world.advance_to(0)
    assert world.fail("J1")
    assert (world.queue.view("J1").last_error, world.queue.view("J1").attempts) == ("failed by hand", 1)
    assert not world.fail("J1"), "nobody holds it now"


END = 70_000

STEADY = settings(max_examples=15)

worker_pokes = st.tuples(st.sampled_from(["crash", "restart", "freeze", "thaw"]), st.sampled_from("AB"))

job_pokes = st.tuples(st.sampled_from(["cancel", "redrive"]), st.sampled_from(["J1", "J2", "J3", "J9"]))

type_pokes = st.tuples(
    st.sampled_from(["pause_type", "resume_type"]), st.sampled_from(["mail", "payment", "resize"])
)

submits = st.tuples(st.just("submit"), st.sampled_from(["mail", "invoice", "resize"]))

# Round instants meet the scenarios' own; the others fall in between.
instants = st.one_of(st.integers(0, END), st.integers(0, END // 500).map(lambda n: n * 500))

pokes = st.lists(st.tuples(instants, st.one_of(worker_pokes, job_pokes, type_pokes, submits)), max_size=8)

names = st.sampled_from(list(SCENARIOS))

right_names = st.sampled_from([name for name, scenario in SCENARIOS.items() if scenario.flaw is None])


def leap(world: World, instant: int) -> None:
    world.advance_to(instant)


def by_seconds(world: World, instant: int) -> None:
    while world.now() + 1000 < instant:
        world.advance_to(world.now() + 1000)
    world.advance_to(instant)


def by_events(world: World, instant: int) -> None:
    while (at := world.next_at()) is not None and at < instant:
        assert world.step()
        assert world.now() == at
    world.advance_to(instant)


def play(name: str, seed: int, pokes: list[Any], move: Callable[[World, int], None]) -> World:
    """Play a scenario to the end with interference at the given instants, time moved in one way."""
    world = World(SCENARIOS[name], seed)
    for at, (verb, target) in sorted(pokes, key=lambda poke: poke[0]):
        move(world, at)
        try:
            getattr(world, verb)(target)
        except (JobQueueError, LookupError):
            continue  # a refusal is an event like any other, if the job exists at all
    move(world, END)
    return world


@given(names, st.integers(0, 5), pokes)
@STEADY
def test_steps_seconds_and_leaps_give_the_same_events(name: str, seed: int, pokes: list[Any]) -> None:
    """Event by event, second by second or in one leap: the same chronicle, notes included."""
    stepped, ticked, leapt = (play(name, seed, pokes, move) for move in (by_events, by_seconds, leap))
    assert keys(stepped.log.events) == keys(ticked.log.events) == keys(leapt.log.events)
    assert stepped.chronicle.entries == ticked.chronicle.entries == leapt.chronicle.entries
    assert stepped.timeline() == ticked.timeline() == leapt.timeline()
    assert stepped.chronicle.events == stepped.log.events


@given(names, pokes)
@STEADY
def test_stopping_at_any_instant_changes_nothing(name: str, pokes: list[Any]) -> None:
    """Looking at a world in between, wherever, is no interference."""
    world = World(SCENARIOS[name])
    for at in sorted(at for at, _ in pokes):
        world.advance_to(at)
        world.jobs()
        world.timeline()
        world.next_at()
    world.advance_to(END)
    assert world.chronicle.entries == play(name, SCENARIOS[name].seed, [], leap).chronicle.entries


@given(names, pokes)
@example("flawed_sweep_in_poll", [(0, ("crash", "B"))])  # only the correct queue beside it goes on
@STEADY
def test_a_step_never_goes_back_and_steps_come_to_an_end(name: str, pokes: list[Any]) -> None:
    """Each step lets time stand or go on and shows something new; after the last one nothing moves."""
    world = play(name, 1, pokes, leap)
    shown = [one for one in (world, world.twin) if one is not None]
    for _ in range(500):
        before, seen = world.now(), [one.chronicle.entries for one in shown]
        if not world.step():
            break
        assert world.now() >= before
        is_ready_now = any(job.next_run_at == world.now() for one in shown for job in one.jobs())
        assert [one.chronicle.entries for one in shown] != seen or is_ready_now
    assert not world.step()
    assert world.next_at() is None
    assert (world.now(), [one.chronicle.entries for one in shown]) == (before, seen)


@given(right_names, pokes)
@STEADY
def test_a_worker_never_reports_twice_for_one_lease(name: str, pokes: list[Any]) -> None:
    """One token is reported with at most once, and not used at all after a refusal."""
    reports: Counter[str] = Counter()
    refused: set[str] = set()
    for event in play(name, 1, pokes, leap).log.events:
        token = f"{event.job_id}:{event.generation}"
        if event.kind == "refused" and event.detail["token"] is None:
            continue
        if event.kind in {"completed", "failed", "renewed", "refused"}:
            assert token not in refused
        if event.kind in {"completed", "failed"} or event.detail.get("operation") in {"complete", "fail"}:
            reports[token] += 1
        if event.kind == "refused":
            refused.add(token)
    assert [token for token, times in reports.items() if times > 1] == []


@given(names, pokes)
@STEADY
def test_a_chronicle_is_in_order(name: str, pokes: list[Any]) -> None:
    """Instants never decrease, events are numbered without gaps, and nothing lies ahead of the clock."""
    world = play(name, 1, pokes, leap)
    entries = world.chronicle.entries
    assert [entry.at for entry in entries] == sorted(entry.at for entry in entries)
    assert [event.seq for event in world.log.events] == list(range(1, len(world.log) + 1))
    assert all(0 <= entry.at <= world.now() for entry in entries)


def test_the_random_walks_meet_what_they_are_for() -> None:
    """Interference at fixed instants leads to refusals, zombies, crashes, redrives and cancels."""
    pokes = [
        (500, ("freeze", "A")),
        (61_000, ("thaw", "A")),
        (100, ("cancel", "J1")),
        (40_000, ("submit", "mail")),
    ]
    met: Counter[str] = Counter()
    for name in SCENARIOS:
        more = [(20_000, ("redrive", "J1")), (300, ("crash", "B")), (64_000, ("restart", "B"))]
        met.update(str(entry.kind) for entry in play(name, 1, pokes + more, leap).chronicle.entries)
    needed = ["refused", "redriven", "cancelled", "crashed", "restarted", "froze", "thawed", "lease_expired"]
    assert [kind for kind in needed if not met[kind]] == []


def test_a_job_that_a_flawed_queue_never_ends_does_not_hold_time_up() -> None:
    """Its deadline stays in the past, for good: the next instant lies ahead, and time goes on to it."""
    world = World(SCENARIOS["flawed_sweep_in_poll"])
    world.submit("mail", deadline_millis=4_000, delay_millis=1_000)
    for worker in ("A", "B"):
        world.crash(worker)
    world.advance_to(90_000)
    assert world.now() == 90_000
