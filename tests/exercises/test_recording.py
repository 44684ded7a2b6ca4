"""A learner's answer on the board: it plays a story in its own process, and whatever it does is recorded."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from exercises.playback.events import EventWriter
from exercises.playback.interfaces import RETRY_IMMEDIATELY, STORIES
from exercises.playback.player import play_scenario
from jobqueue import Event
from jobqueue.simulation.guarantees.checker import guarantees_after
from tests.cases import one_in
from tests.exercises.sample_answers import EX03, EXERCISES, right
from webui.answers.recording import build_recording_animation

if TYPE_CHECKING:
    from exercises.grader.judging.catalogue import Exercise
    from exercises.playback.recording import Recording

pytestmark = pytest.mark.slow


PLAYS = [(e, name, story) for e, one in EXERCISES.items() for name in right(one) for story in STORIES[e]]


def mutant(name: str, exercise: Exercise = EX03) -> str:
    """Return a wrong answer by its misconception."""
    mistake = next(mistake for mistake in exercise.misconceptions if mistake.id == name)
    return mistake.applied_to(exercise.text("solution.py"))


def broken(recording: Recording) -> list[str]:
    """Return the lamps that went red, in order."""
    return [found.invariant.name for found in recording.violations]


@pytest.mark.parametrize(("short", "name", "story"), one_in(16, PLAYS))
def test_a_right_answer_lights_no_lamp(short: str, name: str, story: str) -> None:
    """However it is built: the story is played to its end, and the jobs end where the story's title says."""
    exercise = EXERCISES[short]
    recording = play_scenario(exercise, right(exercise)[name], story)
    assert (recording.ending, broken(recording)) == ("", [])
    states = list(recording.frames[-1].statuses.values())
    assert states == OTHER_ENDS.get(story, ["SUCCEEDED"] * len(states))
    kinds = [str(entry.kind) for entry in recording.entries]
    if story == "zombie":
        assert ("refused" in kinds, "lease_expired" in kinds, "thawed" in kinds) == (True, True, True)


OTHER_ENDS = {
    "crash_loop": ["DEAD", "SUCCEEDED"],
    "life_of_a_job": ["SUCCEEDED", "SUCCEEDED", "SUCCEEDED", "SUCCEEDED", "CANCELLED"],
}


def test_a_story_is_played_by_the_numbers_of_the_exercise() -> None:
    """The rest is the same each time, and the last of three attempts ends in a dead letter."""
    recording = play_scenario(EXERCISES["ex02"], right(EXERCISES["ex02"])["solution"], "crash_loop")
    events = [entry for entry in recording.entries if isinstance(entry, Event) and entry.job_id == "J1"]
    rests = [event.detail["run_at"] - event.at for event in events if event.kind == "retry_scheduled"]
    assert rests == [1_000, 1_000]
    assert [event.at for event in events if event.kind == "lease_expired"] == [1_000, 6_000, 11_000]
    assert [(event.at, event.attempt) for event in events if event.kind == "dead_lettered"] == [(11_000, 3)]
    assert "renewed" in {str(entry.kind) for entry in recording.entries}


@pytest.mark.parametrize(
    ("name", "lamp"),
    [
        ("by_id_only", "current_lease"),
        ("by_id_and_running", "current_lease"),
        ("old_tokens_stay_good", "current_lease"),
        ("one_token_per_job", "new_tokens"),
        ("late_by_one", "ends_in_time"),
        ("leases_never_end", "ends_in_time"),
        ("refusal_frees_the_job", "one_worker"),
    ],
)
def test_a_wrong_answer_lights_its_lamp_in_the_zombies_story(name: str, lamp: str) -> None:
    """The lamp goes red at a frame, and not before it."""
    recording = play_scenario(EX03, mutant(name), "zombie")
    assert broken(recording)[0] == lamp
    red = [frame.violations > 0 for frame in recording.frames]
    assert red == sorted(red)
    assert red[0] is False


@pytest.mark.parametrize(
    ("short", "name", "story", "lamp"),
    [
        ("ex02", "late_by_one", "late_poll", "ends_in_time"),
        ("ex02", "no_rest", "late_poll", "rests"),
        ("ex02", "one_attempt_too_many", "crash_loop", "attempts_count"),
        ("ex02", "renewals_add_up", "crash_loop", "lease_length"),
        ("ex05", "one_attempt_too_many", "redrive", "attempts_count"),
        ("ex05", "retried_at_once", "redrive", "rests"),
    ],
)
def test_a_wrong_answer_lights_its_lamp_in_a_story(short: str, name: str, story: str, lamp: str) -> None:
    exercise = EXERCISES[short]
    assert broken(play_scenario(exercise, mutant(name, exercise), story))[0] == lamp


@pytest.mark.parametrize(
    ("name", "lamp"), [("keeps_attempts", "attempts_count"), ("resets_tokens", "new_tokens")]
)
def test_a_wrong_redrive_lights_its_lamp_in_the_story(name: str, lamp: str) -> None:
    """A job that comes back has all its attempts, and tokens that were never there before."""
    ex05 = EXERCISES["ex05"]
    assert broken(play_scenario(ex05, mutant(name, ex05), "redrive"))[0] == lamp


def test_where_time_ends_no_lease_nobody_is_late() -> None:
    """In ex05, leases don't expire, so the lamp about expiry isn't promised."""
    ex05 = EXERCISES["ex05"]
    recording = play_scenario(ex05, right(ex05)["solution"], "redrive")
    lamps = guarantees_after(recording.promises, recording.violations)
    assert "ends_in_time" in {lamp.invariant.name for lamp in lamps if not lamp.is_promised}
    assert build_recording_animation(recording).steps
    assert "dead_lettered" in {str(entry.kind) for entry in recording.entries}
    assert "redriven" in {str(entry.kind) for entry in recording.entries}


def writer_with_a_lease(events: list[Event]) -> EventWriter:
    """Return a writer that appends to `events`, in which worker A holds J1 until 10 s."""
    writer = EventWriter(events.append, RETRY_IMMEDIATELY)
    writer.submitted(0, "J1", "mail", "")
    writer.leased(0, "J1", "A", "J1:1", until=10_000, attempt=1)
    return writer


def test_an_expiry_that_a_later_poll_reveals_is_dated_at_the_leases_expiry_time() -> None:
    events: list[Event] = []
    writer_with_a_lease(events).leased(12_000, "J1", "B", "J1:2", until=22_000, attempt=2)
    assert [(event.kind, event.at) for event in events[2:]] == [
        ("lease_expired", 10_000),
        ("retry_scheduled", 10_000),
        ("leased", 12_000),
    ]


def test_a_late_report_is_rejected_because_its_lease_expired() -> None:
    """No view has shown the expiry, so the job still counts as RUNNING."""
    events: list[Event] = []
    writer_with_a_lease(events).refused(15_000, "complete", "J1", "J1:1", "too late")
    assert (events[-1].detail["reason"], events[-1].detail["ended_at"]) == ("lease_expired", 10_000)
