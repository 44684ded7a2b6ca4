"""The stage tells what happened, all of it and nothing else: moves, order, sentences, questions."""

from __future__ import annotations

from collections import Counter

import pytest

from exercises.stories import SCENARIOS
from exercises.stories.saved_runs.recipe import Intervention, Recipe
from exercises.stories.saved_runs.rule_settings import RuleSettings
from jobqueue import JobStatus
from jobqueue.display.notes import Note
from tests.cases import one_in
from tests.simulation.worlds import played
from webui.stories.animation.animation import Animation, animation_of
from webui.stories.animation.beats import Beat
from webui.stories.animation.moves import KINDS, move_of
from webui.stories.animation.stage_state import (
    CRASHED,
    IDLE,
    READY,
    RUNNING,
    WAITING,
    WORKING,
    ZOMBIE,
    StageState,
)

pytestmark = pytest.mark.slow

RIGHT = [name for name, scenario in SCENARIOS.items() if scenario.flaw is None]


def kinds(story: Animation, run_number: int = 0) -> list[list[str]]:
    return [[move["kind"] for move in beat.moves] for step in story.steps if (beat := step[run_number])]


def test_the_zombie_is_nineteen_steps() -> None:
    """Two polls get nothing, one job becomes due: no event says so, and a learner has to see it."""
    assert kinds(animation_of(Recipe("zombie"))) == [
        ["submit"], ["lease"], ["empty"], ["freeze"], ["expire", "rest"], ["due"], ["lease"], ["wake"],
        ["effect"], ["refuse"], ["empty"], ["submit"], ["lease"], ["effect"], ["done"], ["empty"],
        ["effect"], ["done"], ["empty"],
    ]  # fmt: skip


@pytest.mark.parametrize("name", one_in(3, SCENARIOS))
def test_every_entry_moves_once(name: str) -> None:
    """What the chronicle of a whole run has, the stage shows: as often, and in its own kinds."""
    world, story = played(name), animation_of(Recipe(name))
    shown = Counter(kind for beat in kinds(story) for kind in beat)
    reported = Counter(move_of(entry)["kind"] for entry in world.chronicle.entries)
    assert {kind: times for kind, times in shown.items() if kind not in {"due", "empty", "age"}} == reported
    assert shown.keys() <= KINDS


@pytest.mark.parametrize("name", one_in(4, RIGHT))
@pytest.mark.parametrize("stride", [5, pytest.param(1, marks=pytest.mark.long)])
def test_a_scene_is_what_the_queue_says(name: str, stride: int) -> None:
    """At each position each job is where the queue, rebuilt from its events, has it."""
    story = animation_of(Recipe(name))
    states = {JobStatus.SUCCEEDED: "succeeded", JobStatus.DEAD: "dead", JobStatus.CANCELLED: "cancelled"}
    for position in range(1, len(story.steps) + 1, stride):
        at, stage_state = story.at(position), story.stage_state(position)
        queue = story.queue(position, at)
        for job in stage_state.jobs.values():
            view = queue.view(job.id)
            if view.deadline == at and position < len(story.steps) and story.at(position + 1) == at:
                continue  # asking the queue buries the job; the story does so in a later step of this instant
            is_due = view.next_run_at <= at
            pending = (
                {READY, WAITING} if is_due and position < len(story.steps) else {READY if is_due else WAITING}
            )
            assert job.state in (
                {states[view.status]}
                if view.status in states
                else {RUNNING}
                if view.status is JobStatus.RUNNING
                else pending
            )
            assert (job.attempts, job.worker) == (view.attempts, view.worker_id or "")
            assert job.state != RUNNING or job.lease_until == view.lease_until


@pytest.mark.parametrize("name", one_in(3, RIGHT))
def test_the_line_is_the_order_of_the_hand_outs(name: str) -> None:
    """Whoever is handed out next stood at the gate before."""
    story = animation_of(Recipe(name))
    for (before,), (beat,) in zip(story.steps, story.steps[1:], strict=False):
        assert before is not None
        assert beat is not None
        for move in beat.moves:
            if move["kind"] == "lease":
                assert before.line[0] == move["job"]


def test_a_worker_is_a_zombie_until_it_is_told() -> None:
    """A loses its job while it is frozen, wakes up as a zombie, and is refused."""
    story = animation_of(Recipe("zombie"))
    states = [story.stage_state(position).workers["A"].state for position in (0, 2, 4, 5, 8, 10)]
    assert states == [IDLE, WORKING, "frozen", "frozen", ZOMBIE, IDLE]
    assert story.stage_state(10).workers["A"].refused == "J1:1"


def test_a_flawed_queue_stands_beside_the_right_one() -> None:
    """Alike up to the report of the zombie; then one believes it, and says which guarantee that breaks."""
    story = animation_of(Recipe("flawed_by_id"))
    assert (story.names, story.diverging_step, len(story.steps)) == (
        ("The flawed queue", "The correct queue"),
        9,
        19,
    )
    here, there = story.steps[9]
    assert here is not None
    assert there is not None
    assert ([m["kind"] for m in here.moves], [m["kind"] for m in there.moves]) == (["done"], ["refuse"])
    assert here.broken[0][0] == "current_lease"
    assert here.rule is None, "a queue that breaks a rule cites none"
    assert there.rule is not None


def test_what_only_a_look_shows_is_a_step_of_its_own() -> None:
    """A lease that should be over and isn't makes no event."""
    story = animation_of(Recipe("flawed_sweep_in_poll"))
    alone = [beat for step in story.steps if (beat := step[0]) and not beat.moves]
    assert alone
    assert all(beat.broken and beat.text for beat in alone)


@pytest.mark.parametrize("name", SCENARIOS)
def test_questions_are_answered_by_the_next_step(name: str) -> None:
    """Each has two to four different options, one of them right, and none is asked twice."""
    story = animation_of(Recipe(name))
    asked = list(story.questions.values())
    assert len({(q.text, q.options) for q in asked}) == len(asked) <= 13
    for number, question in story.questions.items():
        assert 2 <= len(set(question.options)) == len(question.options) <= 4
        beat, right = story.steps[number][0], question.options[question.right]
        assert beat is not None
        reported = {move["kind"]: move for move in beat.moves}
        if "Which job" in question.text:
            assert right.split()[0] == reported["lease"]["job"]
        if "What does the queue do" in question.text:
            assert right == ("It rejects" if "refuse" in reported else "It accepts")
        if "When can" in question.text:
            assert (
                right == f"{reported['rest']['until'] / 1000:g}".partition(".")[0] + right[right.index(".") :]
            )


def test_an_intervention_is_a_step_with_its_number() -> None:
    """So that whoever goes back before it can do something else there."""
    story = animation_of(Recipe("zombie", interventions=(Intervention.of(34_000, "crash", {"worker": "B"}),)))
    position = next(n for n in range(len(story.steps) + 1) if story.applied(n) == 1)
    assert (story.at(position), story.applied(position - 1)) == (34_000, 0)
    assert story.stage_state(position).workers["B"].state == CRASHED


def test_a_note_needs_no_job() -> None:
    """An outage is about a type, and moves nobody."""
    assert move_of(Note(0, "went_down", "mail")) == {"kind": "down", "type": "mail"}


def test_an_intervention_that_changes_nothing_counts_for_no_earlier_step() -> None:
    """With other rules, what somebody did can come to nothing; polls before it are still before it."""
    did = (
        ("freeze", "worker", "A", 30_000),
        ("thaw", "worker", "A", 977_946),
        ("bring_up", "type", "mail", 5_138_420),
    )
    made = tuple(Intervention.of(at, verb, {name: value}) for verb, name, value, at in did)
    for name in ("flawed_batch", "flawed_check_then_act"):
        story = animation_of(Recipe(name, interventions=made))
        for position in range(1, len(story.steps) + 1):
            Recipe(name, interventions=made, at=story.at(position), applied=story.applied(position))


def test_a_queue_that_looks_only_in_polls_ends_its_story_with_nobody_awake() -> None:
    """J1 is due, but in no line yet: the queue itself can't say why it isn't handed out."""
    crash = Intervention.of(60_000, "crash", {"worker": "B"})
    story = animation_of(Recipe("flawed_sweep_date", interventions=(crash,)))
    assert story.ending == "J1 is ready, but no worker is awake to poll. Wake or restart one."


def test_a_job_that_only_a_poll_notices_is_waited_for() -> None:
    """It's due between two polls, and in no line until the next one: the story isn't over."""
    rules = RuleSettings(base_backoff_millis=18_625)
    story = animation_of(Recipe("flawed_sweep_date", rules=rules))
    assert story.stage_state(len(story.steps)).jobs["J1"].state == "succeeded"
    assert [beat.at for step in story.steps if (beat := step[0])][-1] == 82_000


def texts_of(story: Animation, kind: str) -> list[str]:
    return [beat.text for (beat, *_) in story.steps if beat and beat.moves and beat.moves[0]["kind"] == kind]


def test_an_empty_poll_has_the_reason_that_the_queue_gives() -> None:
    """Nothing is there, a job isn't due, a type is paused, a limit is reached: each is said."""
    paused = Recipe("zombie", interventions=(Intervention.of(0, "pause_type", {"type": "mail"}),))
    said = [
        *texts_of(animation_of(Recipe("backoff")), "empty"),
        *texts_of(animation_of(Recipe("band_limit")), "empty"),
        *texts_of(animation_of(paused), "empty"),
    ]
    for reason in (
        "A polls and gets nothing: J1 isn't due until 1.5 s. It polls again every 0.5 s.",
        "B and C poll and get nothing: J2 is ready, but band L is at its limit, 1 of 1 running.",
        "J2 is ready, but type mail is paused.",
        "A polls and gets nothing: no job is ready.",
    ):
        assert any(reason in text for text in said), reason


def test_a_scene_and_its_captions_use_the_pictures_words() -> None:
    story = animation_of(Recipe("life_of_a_job"))
    descriptions = " ".join(story.stage_state(position).words() for position in range(len(story.steps)))
    for words in ("Pending: J1 ready", "J1 backing off", "J5 scheduled", "Dead: none. Done: "):
        assert words in descriptions

    captions = " ".join(beat.text for beat in story.beats())
    assert "(email" in captions
    assert "(mail" not in captions


def test_a_scene_in_words_has_every_job_of_a_worker() -> None:
    """Also the second of a batch, and that of a worker that has crashed: the queue still counts its lease."""
    story = animation_of(Recipe("flawed_batch"))
    words = next(words for at in range(len(story.steps)) if " and " in (words := story.stage_state(at).words()))
    assert "Running: J1 on A, J2 on A" in words
    assert "A is working with J1 and J2" in words
    crashed = animation_of(Recipe("zombie", interventions=(Intervention.of(5000, "crash", {"worker": "A"}),)))
    position = next(n for n in range(len(crashed.steps)) if crashed.applied(n) == 1)
    assert "Running: J1 on A. A is crashed." in crashed.stage_state(position).words()


@pytest.mark.parametrize("name", [name for name, scenario in SCENARIOS.items() if scenario.flaw])
def test_a_flawed_queue_cites_no_rule_that_it_overrides(name: str) -> None:
    """Not even while nothing is broken yet; the right one does. They part where it can be read."""
    flaw, story = SCENARIOS[name].flaw, animation_of(Recipe(name))
    assert flaw is not None
    assert story.diverging_step is not None
    steps = story.steps
    assert len({beat.text if beat else "" for beat in steps[story.diverging_step]}) == 2
    here, there = (
        {beat.rule.source.__name__ for step in steps if (beat := step[run]) and beat.rule} for run in (0, 1)
    )
    assert flaw.wrong.__name__ not in here
    assert "leased" in there


def test_a_released_job_gets_its_attempt_back() -> None:
    moves = (
        {"kind": "submit", "job": "J1", "type": "mail", "band": "N"},
        {"kind": "lease", "job": "J1", "worker": "A", "token": "J1:1", "attempt": 1, "until": 5000},
        {"kind": "release", "job": "J1", "worker": "A"},
    )
    stage_state = StageState.after(["A"], [Beat(0, 0, (move,), "") for move in moves])
    assert (stage_state.jobs["J1"].state, stage_state.jobs["J1"].attempts, stage_state.workers["A"].state) == (
        READY,
        0,
        IDLE,
    )


def test_five_backoffs_bring_only_two_questions() -> None:
    questions = animation_of(Recipe("backoff")).questions.values()
    assert sum("be retried?" in question.text for question in questions) == 2
