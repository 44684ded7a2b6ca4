"""The missions' pages: forms that work without scripts, and a play that is its address."""

import json
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from flask import Flask
from flask.testing import FlaskClient

from exercises.course import IDEAS, list_queue_building_steps
from exercises.course.glossary import KIT
from exercises.missions import MISSIONS, find_mission
from exercises.missions.mission import codes_of
from exercises.missions.proofs import proofs
from exercises.missions.rules import is_about_tokens, rules
from exercises.stories.saved_runs.link import encode
from exercises.stories.saved_runs.recipe import Recipe
from tests.missions.playing import moves, play
from tests.webui.pages import Parsed, check_page, words
from webui import create_app
from webui.missions import hints
from webui.missions.animation import staged
from webui.missions.hints import GAVE_UP, NOT_YET, Hint, Hints
from webui.stories.animation.moves import KINDS

pytestmark = pytest.mark.slow

WON = "a-polls.10-s-pass.a-reports-success"


def hidden(html: str) -> dict[str, str]:
    """Return what the form for the next move sends besides the move."""
    return {i["name"]: i["value"] for i in Parsed(html).all("input") if i.get("type") == "hidden"}


def test_tokens_are_compared_only_where_they_are_the_mistake(client: FlaskClient) -> None:
    about_tokens = {name for name, mission in MISSIONS.items() if is_about_tokens(mission)}
    assert about_tokens == {"zombie", "two_holders", "same_token", "first_life"}
    for name, check in {"undead": "", "last_instant": "", "same_token": "always"}.items():
        won = client.get(f"/missions/{name}?made={codes_of(moves(name, proofs()[name].way))}")
        assert re.findall(r'"check": ?"([^"]*)"', won.text) == [check]


def test_a_mission_is_won_by_pressing_buttons(client: FlaskClient) -> None:
    """Each press leads to the address of the new position; the last one to the missing rule."""
    url = "/missions/zombie"
    for text in ("A polls", "10 s pass", "A reports success"):
        page = client.get(url)
        buttons = [b["value"] for b in Parsed(page.text).all("button") if b.get("name") == "move"]
        code = moves("zombie", [text])[0].code
        assert code in buttons
        answer = client.post("/missions/zombie/moves", data={**hidden(page.text), "move": code})
        assert answer.status_code == 303
        url = answer.headers["Location"].partition("#")[0]
    assert url == f"/missions/zombie?made={WON}"
    said = words(client.get(url).text)
    assert "You broke it in 3 moves. That's the fewest possible." in said
    assert "A report must include the token of the current lease." in said
    assert f"1 of {len(MISSIONS)} won" in words(client.get("/missions").text)
    assert re.search(r'class="item done"\s+href="/missions/zombie"', client.get("/course").text)


@pytest.mark.parametrize("name", MISSIONS)
def test_every_mission_has_whole_pages(client: FlaskClient, name: str) -> None:
    """At its beginning, in the middle, after a win, and against the right queue."""
    way = codes_of(moves(name, proofs()[name].way))
    for query in ("", f"?made={way.partition('.')[0]}", f"?made={way}", f"?made={way.rpartition('.')[0]}"):
        check_page(client.get(f"/missions/{name}{query}").text)
    won = Parsed(client.get(f"/missions/{name}?made={way}").text)
    links = [a.get("href", "") for a in won.all("a")]
    assert f"/lessons/{MISSIONS[name].lesson}" in links
    if name != list(MISSIONS)[-1]:  # no path is chosen, so Next follows the list
        assert f"/missions/{list(MISSIONS)[list(MISSIONS).index(name) + 1]}" in links
    right = next(link for link in links if "queue=right" in link and "made=" in link)
    tried = client.get(right)
    check_page(tried.text)
    assert "has the correct rule" in tried.text
    for link in (f"/lessons/{MISSIONS[name].lesson}", f"/exercises/{MISSIONS[name].exercise}"):
        assert client.get(link).status_code == 200


@pytest.mark.parametrize("name", MISSIONS)
def test_a_mission_leads_to_the_lesson_and_an_exercise_that_the_map_gives_it(name):
    (idea,) = (idea for idea in IDEAS.values() if name in idea.missions)
    assert MISSIONS[name].lesson == idea.lesson
    assert MISSIONS[name].exercise in {
        *idea.exercises,
        *(step.exercise for step in list_queue_building_steps(idea)),
    }


def test_the_right_queue_refuses_and_says_why(client: FlaskClient) -> None:
    said = words(client.get(f"/missions/zombie?made={WON}&queue=right").text)
    assert "This move has a different result. With the flawed queue: A completes J1 with token J1:1." in said
    assert "A search tried every sequence of up to 6 moves" in words(
        client.get("/missions/zombie?queue=right").text
    )


def test_looking_keeps_nothing_and_a_win_is_kept_where_the_answers_are(tmp_path: Path) -> None:
    """The address of a win can be sent to anybody; only who makes the last move has won."""
    client = create_app({"TESTING": True, "WORK_FOLDER": str(tmp_path)}).test_client()
    client.get(f"/missions/zombie?made={WON}")
    assert list(tmp_path.iterdir()) == []
    client.post("/missions/zombie/moves", data={"made": WON.rpartition(".")[0], "move": "a-reports-success"})
    reported = json.loads((tmp_path / "answers" / "progress.json").read_text(encoding="utf-8"))
    assert reported["missions"] == {"zombie": 3}
    assert "✓" in client.get("/missions").text


@pytest.mark.parametrize(
    "forged", ["zombie-0.nothing-3.undead-²." + "9" * 3000, "zombie-000000001" + "9" * 3000]
)
def test_a_forged_cookie_wins_nothing(client: FlaskClient, forged: str) -> None:
    client.set_cookie("won", forged)
    assert f"0 of {len(MISSIONS)} won" in words(client.get("/missions").text)


@pytest.mark.parametrize(
    ("url", "code"),
    [
        ("/missions/nothing", 404),
        ("/missions/zombie?made=a-flies", 400),
        ("/missions/zombie?made=a-reports-success", 400),
        (f"/missions/zombie?made={'10-s-pass.' * 70}", 400),
    ],
)
def test_what_is_no_play_is_a_page_that_says_so(client: FlaskClient, url: str, code: int) -> None:
    answer = client.get(url)
    assert answer.status_code == code
    check_page(answer.text)


def test_a_move_that_is_not_offered_is_refused(client: FlaskClient) -> None:
    assert client.post("/missions/zombie/moves", data={"move": "a-reports-success"}).status_code == 409


def test_a_hint_is_searched_for_in_another_process(app: Flask) -> None:
    """The rest of the way is known then, without a further search."""
    found = app.extensions["hints"]
    while (hint := found.find(play("two_holders", "B polls"))) is NOT_YET:
        pass
    assert [move.text for move in hint.way or ()] == ["10 s pass", "A polls", "B reports success"]


def test_many_learners_at_one_position_wait_for_one_search(monkeypatch: pytest.MonkeyPatch) -> None:
    """And those who follow its way for none."""
    asked = []

    def searched(mission: object, made: object) -> Hint:
        asked.append((mission, made))
        return Hint(tuple(moves("zombie", ["A polls", "10 s pass", "A reports success"])))

    monkeypatch.setattr(hints, "proofs", dict)
    monkeypatch.setattr(hints, "search_in_subprocess", searched)
    found = Hints()
    with ThreadPoolExecutor(16) as learners:
        seen = list(learners.map(lambda _: found.find(play("zombie")), range(300)))
    assert {len(hint.way or ()) for hint in seen} == {3}
    assert len(found.find(play("zombie", "A polls", "10 s pass")).way or ()) == 1
    assert len(asked) == 1


def test_on_the_proven_way_a_hint_needs_no_search(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(hints, "search_in_subprocess")
    assert len(Hints().find(play("first_life", "A polls", "10 s pass")).way or ()) == 5


def test_a_search_that_gave_up_is_remembered_for_a_while(monkeypatch: pytest.MonkeyPatch) -> None:
    """Else a page that looks again would start it anew. Later it may succeed, on a less busy machine."""
    answers = iter([GAVE_UP, Hint(None)])
    monkeypatch.setattr(hints, "proofs", dict)
    monkeypatch.setattr(hints, "search_in_subprocess", lambda *_: next(answers))
    found = Hints()
    assert found.find(play("zombie")) is found.find(play("zombie")) is GAVE_UP
    monkeypatch.setattr(hints, "_GAVE_UP_SECONDS", 0)
    assert found.find(play("two_holders")) == Hint(None)


def test_a_hint_comes_in_steps(client: FlaskClient) -> None:
    """First what has to become true, and how many moves are left; then the next move."""
    here = "/missions/two_holders?made=a-polls"
    assert "Choose a move." in words(client.get(here).text)
    assert "can win in" not in words(client.get(here).text)
    first = client.get(f"{here}&hint=1").text
    assert "From here, you can win in 3 moves." in words(first)
    assert "Hint: Worker B has to get J1 while worker A still thinks that it holds the job." in words(first)
    assert "Next:" not in words(first)
    second = next(a["href"] for a in Parsed(first).all("a") if a.get("data-key") == "h")
    assert "Next: 10 s pass." in words(client.get(second).text)


@pytest.mark.parametrize("name", MISSIONS)
def test_a_mission_shows_its_rule_and_mends_it_after_the_win(name: str) -> None:
    """At most six lines, which give nothing away; the way to the win runs some of them."""
    mission, way = MISSIONS[name], moves(name, proofs()[name].way)
    played = [staged(mission, way[:count]).rule() for count in range(len(way) + 1)]
    assert 3 <= len(played[0]) <= 6
    assert not any(line.has_run for line in played[0])
    assert not any(line.change for lines in played[:-1] for line in lines)
    assert any(line.has_run for lines in played for line in lines)
    won, right = played[-1], staged(mission, (), on_right_queue=True).rule()
    assert any(line.change for line in won)
    assert [line.text for line in won if line.change != "missing"] == [line.text for line in played[0]]
    assert [line.text for line in won if line.change != "wrong"] == [line.text for line in right]
    known = KINDS | {move.verb for move in mission.moves}
    assert {
        word
        for line in rules()[name].splitlines()
        for word in line.partition(" | ")[2].replace("&", " ").split()
    } <= known


def test_the_rule_marks_the_lines_that_a_refused_report_ran() -> None:
    shown = staged(MISSIONS["two_holders"], moves("two_holders", ["A polls", "10 s pass", "A reports success"]))
    ran = [line.text.strip() for line in shown.rule() if line.has_run]
    assert ran == ["def complete(job, token):", "if not job.running:", "return REJECTED"]


def test_after_a_detour_the_page_says_what_is_still_possible(client: FlaskClient) -> None:
    """Nobody has searched from there, so the page asks by itself; then everybody knows."""
    lost = "/missions/zombie?made=a-polls.a-reports-success"
    note = next(one for one in Parsed(client.get(lost).text).all("div") if one.get("class") == "note")
    while "Choose a move." in (said := words(client.get(note["data-ask"]).text)):
        pass
    assert said == "You can't win from here within 6 moves. Undo a move."
    assert said in words(client.get(lost).text)


def test_the_words_of_a_mission_are_explained(client: FlaskClient) -> None:
    said = words(client.get("/missions/no_cap").text)
    assert "The delay between a failed attempt and the next attempt." in said
    assert KIT["band"].meaning not in said


@pytest.mark.parametrize(
    ("parts", "why"),
    [
        ("tenants.one_worker.5", "needs a cycle of bands"),
        ("batch.one_worker.5", "needs a limit"),
        ("by_id.limits_hold.5", "doesn't make that promise"),
        ("none.one_worker.5", "is unknown"),
        ("by_id.one_worker.99", "is unknown"),
        ("by_id.one_worker", "isn't a mission"),
    ],
)
def test_an_impossible_mission_in_a_link_is_rejected(parts, why):
    with pytest.raises(LookupError, match=why):
        find_mission(f"own.{parts}.{encode([Recipe('zombie')])}")


def test_a_mission_with_too_many_jobs_to_search_is_rejected():
    with pytest.raises(LookupError, match="more than 12 jobs"):
        find_mission(f"own.by_id.one_worker.5.{encode([Recipe('noisy_neighbour')])}")


def test_a_saved_test_fails_on_the_flawed_queue_and_passes_on_the_right_one(
    client: FlaskClient, tmp_path: Path
) -> None:
    file = tmp_path / "test_zombie.py"
    file.write_bytes(client.get(f"/missions/zombie/test.py?made={WON}").data)
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-c", "/dev/null", str(file)]
    done = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path, check=False)
    assert "1 failed, 1 passed" in done.stdout
    assert "FAILED" in done.stdout
    assert "[flawed]" in done.stdout
