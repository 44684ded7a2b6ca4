"""A play: what is offered, what comes of it, and that the same moves lead to the same state."""

import pytest

from exercises.missions import CHAPTERS, MISSIONS, find_mission
from exercises.missions.proofs import proofs
from exercises.missions.words import happened, refusal
from jobqueue.model import JobStatus
from tests.missions.playing import moves, play


def test_there_are_twelve_missions_or_more_in_three_chapters() -> None:
    assert len(CHAPTERS) == 3
    assert len(MISSIONS) >= 12
    assert min(map(len, CHAPTERS.values())) >= 4


def test_only_what_makes_sense_is_offered() -> None:
    """A worker without a job can't report, and one with a job doesn't poll."""
    assert [move.text for move in play("zombie").moves()] == ["A polls", "10 s pass"]
    assert [move.text for move in play("zombie", "A polls").moves()] == ["A reports success", "10 s pass"]
    with pytest.raises(ValueError, match="'A reports success' is not possible now"):
        play("zombie", "A reports success")


def test_a_win_ends_the_play() -> None:
    won = play("zombie", "A polls", "10 s pass", "A reports success")
    assert won.violation is not None
    assert won.violation.invariant.name == "current_lease"
    assert won.moves() == []


def test_the_right_queue_refuses_the_zombie() -> None:
    tried = play("zombie", "A polls", "10 s pass", "A reports success", right=True)
    assert not tried.is_won
    assert [entry.kind for entry in tried.steps[-1].entries][-1] == "refused"
    assert tried.jobs()[0].status is JobStatus.PENDING


def test_the_timeline_shows_who_held_the_job() -> None:
    bars = play("zombie", "A polls", "A reports success").timeline().bars
    assert [(bar.worker, bar.job_id, bar.outcome) for bar in bars] == [("A", "J1", "succeeded")]


def test_a_restarted_queue_knows_what_its_log_says() -> None:
    """After a crash the right queue still has the job and its lease; the flawed log has lost the newest."""
    again = play("fresh_start", "A polls", "The queue crashes and restarts", right=True)
    assert (again.jobs()[0].status, again.jobs()[0].worker_id) == (JobStatus.RUNNING, "A")
    lost = play("lost_order", "acme submits an order", "The queue crashes and restarts")
    assert lost.jobs() == []
    assert lost.violation is not None
    assert lost.violation.sentence == "J1 was submitted, but the queue no longer has it"


def test_a_restarted_queue_can_crash_again() -> None:
    texts = ["A polls", "The queue crashes and restarts", "A reports success", "The queue crashes and restarts"]
    assert play("fresh_start", *texts, right=True).jobs()[0].status is JobStatus.SUCCEEDED


def test_a_worker_is_told_when_there_is_nothing_to_get() -> None:
    assert play("zombie", "A polls", "A reports success", "A polls").steps[-1].remark == (
        "A gets nothing: no job is ready."
    )


def test_every_move_has_its_own_sentence_and_code() -> None:
    for mission in MISSIONS.values():
        assert len({move.code for move in mission.moves}) == len(mission.moves)
        assert len({move.text for move in mission.moves}) == len(mission.moves)


def test_every_card_shows_the_wrong_line_and_the_right_one() -> None:
    """Python finds both methods; a flaw that overrides nothing would have no right one."""
    for mission in MISSIONS.values():
        assert mission.flaw.wrong.__name__ == mission.flaw.right.__name__
        assert mission.flaw.wrong is not mission.flaw.right


def test_a_name_that_is_nearly_right_is_understood() -> None:
    with pytest.raises(LookupError, match="did you mean zombie"):
        find_mission("zombi")


def test_moves_can_be_found_again_by_their_sentences() -> None:
    assert moves("zombie", ["A polls"])[0].code == "a-polls"


def test_time_that_makes_a_job_ready_is_reported() -> None:
    play_ = play("no_cap", "A polls", "A reports a failure", "3 s pass")
    assert happened(play_, play_.steps[-1]) == ["J1 is due: ready for the next worker that polls."]


def test_a_poll_that_a_limit_holds_back_says_so() -> None:
    tried = play("batch", "A polls", "B polls", "C polls for two jobs", right=True)
    assert tried.steps[-1].remark == (
        "C gets only one job: J4 is ready, but tenant acme is at its limit, 3 of 3 running."
    )


REFUSALS = {
    "zombie": (3, "Rejected: that lease expired at 10.0 s."),
    "at_once": (2, "B polls and gets J2"),
    "two_holders": (4, "Rejected: the current lease is J1:2"),
    "same_token": (3, "token J1:2"),
    "undead": (3, "tries to renew its lease on J1 with token J1:1. Rejected"),
    "last_instant": (4, "A's lease on J1 expires"),
    "crash_loop": (4, "attempt 2 of 3"),
    "no_cap": (5, "backs off for 4.0 s"),
    "forever": (4, "J1 becomes a dead letter"),
    "dead_on_arrival": (5, "with a new set of attempts"),
    "first_life": (6, "token J1:3"),
    "lost_order": (2, "No job's state has changed."),
    "fresh_start": (2, "No job's state has changed."),
    "batch": (3, "tenant acme is at its limit"),
    "wrong_turn": (4, "A polls and gets J3"),
    "noisy_neighbour": (5, "A polls and gets J3"),
    "two_mails": (5, "ignores the second delivery"),
}


@pytest.mark.parametrize("name", MISSIONS)
def test_the_right_queue_stands_in_the_way_where_it_can_be_seen(name: str) -> None:
    """At the first move whose record differs, with both records."""
    found = refusal(MISSIONS[name], moves(name, proofs()[name].way))
    assert found is not None
    number, words = REFUSALS[name]
    assert (found.number, words in " ".join(found.right)) == (number, True)
    assert words not in " ".join(found.flawed)


def test_a_move_that_wins_by_silence_says_what_is_wrong() -> None:
    """In "Running forever" nothing happens when the lease expires, and that is the flaw."""
    won = play("forever", *proofs()["forever"].way)
    assert happened(won, won.steps[-1]) == ["J1 still shows as RUNNING, but its lease expired at 10.0 s."]
