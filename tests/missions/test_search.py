"""The search finds shortest ways and says when it gave up; the written proofs are what it finds."""

import dataclasses
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

from exercises.missions import MISSIONS, Play, played
from exercises.missions.fingerprint import fingerprint
from exercises.missions.own import FLAWS, own_mission
from exercises.missions.proofs import NotProvenError, proofs, prove
from exercises.missions.search import search
from tests.missions.playing import moves
from tests.stored.samples import SIMULATIONS
from webui.cli.teach import verify as verifying
from webui.cli.teach.verify import verify_

_MOST_WITHOUT_MERGING = 4


def _apart(play: Play) -> tuple[str, ...]:
    """Take every list of moves for a state of its own."""
    return tuple(step.move.text for step in play.steps)


@pytest.mark.parametrize("name", MISSIONS)
def test_the_way_that_is_written_down_wins(name: str) -> None:
    """And it wins with its last move, not before."""
    way = moves(name, proofs()[name].way)
    assert played(MISSIONS[name], way).is_won
    assert not played(MISSIONS[name], way[:-1]).is_won


@pytest.mark.sampled(2)
@pytest.mark.parametrize("name", MISSIONS)
def test_fingerprints_hide_no_shorter_way(name: str) -> None:
    """A search that tells all lists of moves apart finds a win after as many moves, or none so far."""
    bound = min(_MOST_WITHOUT_MERGING, proofs()[name].fewest)
    found = search(MISSIONS[name], bound, tell_apart=_apart)
    assert found.is_complete
    assert (found.way is not None) == (proofs()[name].fewest <= bound)
    if found.way is not None:
        assert len(found.way) == proofs()[name].fewest


@pytest.mark.parametrize("name", ["zombie", "crash_loop", "fresh_start", "lost_order"])
def test_fingerprints_hide_no_way_to_break_the_right_queue(name: str) -> None:
    """Merging by fingerprint loses no outcome of the plain search. Merging too much does."""

    def outcomes(tell_apart):
        seen = set()

        def noting(play):
            jobs = tuple((job.status, job.attempts, job.generation, job.worker_id) for job in play.jobs())
            seen.add((jobs, tuple(sorted(play.receiver.accepted))))
            return tell_apart(play)

        found = search(MISSIONS[name], _MOST_WITHOUT_MERGING, right=True, tell_apart=noting)
        assert (found.way, found.is_complete) == (None, True)
        return seen

    plain = outcomes(_apart)
    assert outcomes(fingerprint) == plain
    assert outcomes(lambda _: None) < plain


def test_a_way_is_found_from_any_position() -> None:
    made = moves("two_holders", ["A polls", "A reports success"])
    assert search(MISSIONS["two_holders"], 6, made=made).way is None, "the mail is sent, and there is no other"
    made = moves("two_holders", ["B polls", "10 s pass"])
    way = search(MISSIONS["two_holders"], 6, made=made).way
    assert way is not None
    assert [move.text for move in way] == ["A polls", "B reports success"]


def test_a_search_that_gives_up_claims_nothing() -> None:
    found = search(MISSIONS["first_life"], 8, most_states=10)
    assert (found.way, found.is_complete) == (None, False)
    assert not search(MISSIONS["first_life"], 8, is_over=lambda: True).is_complete


def test_a_mission_that_cannot_be_won_is_not_proven() -> None:
    with pytest.raises(NotProvenError, match="the mission can't be won in 2 moves"):
        prove(replace(MISSIONS["zombie"], bound=2))


@pytest.mark.parametrize("rule", FLAWS)
def test_each_wrong_rule_breaks_its_own_promise(rule: str) -> None:
    """In the smallest mission that shows it, and the correct queue withstands the same moves."""
    address = SIMULATIONS["missions"][f"the example for {rule}"]["search"]
    mission = own_mission(address.partition("=")[2])
    found = search(mission, mission.bound)
    assert found.way
    possible = Play(mission, right=True)
    for move in found.way:
        if move in possible.moves():
            possible.make(move)
    assert not possible.is_won


@pytest.fixture(autouse=True)
def only_the_zombie(monkeypatch: pytest.MonkeyPatch) -> None:
    """One mission will do; all of them are proven by `make check`."""
    monkeypatch.setattr(verifying, "MISSIONS", {"zombie": MISSIONS["zombie"]})
    monkeypatch.setattr(verifying, "proofs", lambda: {"zombie": proofs()["zombie"]})


def test_what_is_written_down_is_proven_anew() -> None:
    said = CliRunner().invoke(verify_, ["missions"])
    assert said.output.startswith("zombie: 3 moves; the correct queue withstands 6, ")
    assert said.output.endswith("\nVerified: 1. Problems: 0.\n")


def test_another_minimum_is_a_problem(monkeypatch: pytest.MonkeyPatch) -> None:
    wrong = dataclasses.replace(proofs()["zombie"], way=("A polls", "A reports success"))
    monkeypatch.setattr(verifying, "proofs", lambda: {"zombie": wrong})
    said = CliRunner().invoke(verify_, ["missions"])
    assert said.exit_code == 1
    assert "mission zombie: proofs.toml is out of date" in said.output


def test_a_mission_that_cannot_be_won_is_a_problem_and_nothing_is_written(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(verifying, "FILE", tmp_path / "proofs.toml")
    assert verifying.verify_missions(lambda _: None, write=True) == []
    assert "[zombie]\nfewest = 3\n" in (tmp_path / "proofs.toml").read_text(encoding="utf-8")
    impossible = dataclasses.replace(MISSIONS["zombie"], bound=2)
    monkeypatch.setattr(verifying, "MISSIONS", {"zombie": impossible})
    (tmp_path / "proofs.toml").unlink()
    assert verifying.verify_missions(lambda _: None, write=True) == [
        "mission zombie: the mission can't be won in 2 moves"
    ]
    assert not (tmp_path / "proofs.toml").exists()
