"""A board is its address: what is done makes another one, what can't be done says why, and nothing is kept."""

from __future__ import annotations

import re
from io import BytesIO
from random import Random
from typing import TYPE_CHECKING

import pytest

from exercises.stories import SCENARIOS
from exercises.stories.saved_runs.link import MAX_CODE_CHARS
from exercises.stories.saved_runs.recipe import MAX_INTERVENTIONS, Intervention, Recipe
from tests.cases import one_in
from tests.webui.pages import BoardClient, Parsed, words
from webui import create_app
from webui.stories.boards import Board

if TYPE_CHECKING:
    from flask import Flask

pytestmark = pytest.mark.slow


def last(board: Board) -> str:
    """Return what the last step that is shown says."""
    beat = board.story.steps[board.position - 1][0]
    assert beat is not None
    return beat.text


def test_without_a_script_the_stage_has_the_pictures_words(app: Flask) -> None:
    page = app.test_client().get("/scenarios/life_of_a_job?position=9").text
    plain = page[page.index('class="plain-stage"') : page.index("Moments:")]
    headings = re.findall(r"<h[23].*?>(.*?)</h", plain)
    assert headings == [
        "What the queue knows",
        "Pending",
        "Running",
        "Dead",
        "Done",
        "What really happens",
        "Workers",
    ]
    assert "email, scheduled" in plain


def test_a_scenario_opens_before_anything_has_happened(app: Flask) -> None:
    """An empty stage, and everything still to come."""
    page = Parsed(app.test_client().get("/scenarios/zombie").text)
    stage = next(a for _, a in page.elements if a.get("id") == "stage")
    assert (stage["data-position"], stage["data-at"]) == ("0", "0")


@pytest.mark.parametrize(
    ("position", "verb", "target", "said"),
    [
        (4, "thaw", "A", "A wakes up"),
        (4, "crash", "A", "A crashes"),
        (4, "freeze", "B", "B freezes"),
        (1, "cancel", "J1", "J1"),
        (8, "fail", "J1", "failed"),
        (4, "pause_type", "mail", "pauses mail"),
        (4, "take_down", "invoice", "invoice"),
    ],
)
def test_an_action_happens_at_the_position_that_is_shown(
    app: Flask, position: int, verb: str, target: str, said: str
) -> None:
    """The step that it brings comes next, whatever lay ahead."""
    client = BoardClient(app, "zombie", position)
    board = client.do(verb, target=target)
    assert said in last(board)
    assert board.story.at(board.position) == client.at


def test_what_is_done_between_two_steps_happens_there(app: Flask) -> None:
    """A playing page shows instants at which no step is."""
    client = BoardClient(app, "zombie", 8)
    client.at = 34_321
    assert client.do("crash", target="B").story.at(client.position) == 34_321


def test_a_dead_letter_is_redriven(app: Flask) -> None:
    """By its button, with a new set of attempts."""
    client = BoardClient(app, "crash_loop", 25)
    board = client.do("redrive", target="J1")
    assert board.story.stage_state(board.position).jobs["J1"].attempts == 0


def test_a_job_is_submitted_as_typed(app: Flask) -> None:
    """Type, payload, priority, delay and tenant; what is left out has its default."""
    client = BoardClient(app, "zombie", 3)
    board = client.do("submit", type="fax", payload="to bo", priority="5", delay="2.5", tenant="bo")
    job = board.story.stage_state(board.position).jobs["J2"]
    assert (job.type, job.band, job.tenant, job.state, job.due) == (
        "fax",
        "H",
        "bo",
        "waiting",
        client.at + 2500,
    )
    assert client.do("submit", type="mail").story.stage_state(client.position).jobs["J3"].tenant == ""


@pytest.mark.parametrize(
    ("verb", "form", "why"),
    [
        ("crash", {"target": "Z"}, "no worker is called"),
        ("thaw", {"target": "B"}, "B is idle, so nothing changes"),
        ("restart", {"target": "A"}, "so nothing changes"),
        ("cancel", {"target": "J99"}, "J99"),
        ("fail", {"target": "J1"}, "nobody can report a failure"),
        ("bring_up", {"target": "mail"}, "no outage"),
        ("submit", {"type": ""}, "type"),
        ("submit", {"type": "x" * 201}, "200"),
        ("submit", {"type": "mail", "priority": "high"}, "whole number"),
        ("submit", {"type": "mail", "priority": "1" * 40}, ""),
        ("submit", {"type": "mail", "delay": "-1"}, "delay"),
        ("submit", {"type": "mail", "delay": "NaN"}, "delay"),
        ("submit", {"type": "mail", "payload": "x" * 1001}, "1000"),
        ("submit", {"type": "a\0b"}, "type"),
        ("rules", {"max_attempts": "0"}, "setting has an invalid value"),
    ],
)
def test_what_cannot_be_done_says_why_and_changes_nothing(
    app: Flask, verb: str, form: dict[str, str], why: str
) -> None:
    """In words, to a script as to a page without one."""
    client = BoardClient(app, "zombie", 4)
    assert why in client.refused(verb, **form)
    answer = client.client.post(f"{client.base}/{verb}", data=client.query | form)
    assert (answer.status_code, why in words(answer.text)) == (409, True)


def test_a_refusal_of_the_queue_is_a_step_of_the_story(app: Flask) -> None:
    """Whoever cancels a running job sees the queue reject it."""
    client = BoardClient(app, "zombie", 4)
    assert "Rejected" in last(client.do("cancel", target="J1"))


def test_without_a_script_an_action_leads_to_the_page_that_shows_it(app: Flask) -> None:
    """By a redirect, to the step that it brought."""
    client = BoardClient(app, "zombie", 4)
    answer = client.client.post(
        f"{client.base}/crash", data=client.query | {"target": "B"}, follow_redirects=True
    )
    assert "B crashes" in words(answer.text)


# -- changes ---------------------------------------------------------------------------------------------


def test_an_earlier_action_replaces_the_later_ones(app: Flask) -> None:
    client = BoardClient(app, "zombie", 8)
    client.do("crash", target="B")
    client.position, client.at = 2, 0
    (recipe,) = client.do("freeze", target="B").recipes
    assert [intervention.verb for intervention in recipe.interventions] == ["freeze"]


def test_an_action_changes_only_the_first_of_two_saved_runs(app: Flask) -> None:
    client = BoardClient(app, "zombie", 8, beside=Recipe("zombie"))
    assert client.board.story.diverging_step is None
    board = client.do("crash", target="B")
    assert (board.beside, board.recipes[1]) == (1, Recipe("zombie"))
    assert board.story.at(board.story.diverging_step + 1) == client.at


def test_a_run_beside_another_counts_its_own_interventions() -> None:
    """More was done in the other one, and its steps are shown too."""
    did = [Intervention.of(at, verb, {"worker": "A"}) for at, verb in ((2000, "crash"), (33_000, "restart"))]
    recipes = Recipe("zombie"), Recipe("zombie", interventions=tuple(did))
    for first, applied in ((recipes, 0), (recipes[::-1], 2)):
        end = Board.from_query(first, {"position": "999", "beside": "1"})
        assert end.recipe_so_far.applied == applied
        for position in range(end.position):
            assert Board.from_query(first, {"position": str(position), "beside": "1"}).recipe_so_far.replay()


def test_other_rules_play_from_the_beginning(app: Flask) -> None:
    client = BoardClient(app, "crash_loop", 8)
    rules = {"max_attempts": "1", "base_backoff_millis": "1", "max_backoff_millis": "60"}
    usual = {"jitter_seed": "0", "retry_budget_floor": "1", "dispatch_floor": "1"}
    board = client.do("rules", **rules, **usual)
    assert (board.position, len(board.recipes), board.story.scenario.policy.max_attempts) == (0, 1, 1)
    assert "already has these rules" in client.refused("rules", **rules, **usual)


def test_interventions_are_bounded(app: Flask) -> None:
    """The address can't grow for ever; the board says so."""
    client = BoardClient(app, "zombie", 4)
    refused, dice = "", Random(7)  # noqa: S311 - texts that can't be packed into fewer bytes
    for _ in range(MAX_INTERVENTIONS + 1):
        job = {"type": "mail", "payload": f"{dice.getrandbits(2400):x}"}
        if client.answer("submit", **job).status_code != 200:
            refused = client.refused("submit", **job)
            break
        client.do("submit", **job)
    assert re.search("too long|limit", refused)
    assert len(client.base) <= MAX_CODE_CHARS + len("/b/")


# -- the address -----------------------------------------------------------------------------------------


@pytest.mark.parametrize("name", one_in(6, SCENARIOS))
def test_a_board_is_the_same_on_another_server(app: Flask, name: str) -> None:
    """Nothing but the address is needed."""
    client = BoardClient(app, name, 3)
    client.do("submit", type="mail")
    other = create_app().test_client().get(client.base, query_string=client.query)
    assert Parsed(other.text).text == Parsed(client.page()).text


@pytest.mark.parametrize(
    "query", ["position=9999&at=x", "position=-1", "position=1e9", "beside=7", "at=99999999999", "position=%00"]
)
def test_an_odd_place_in_an_address_is_a_place_in_the_story(app: Flask, query: str) -> None:
    """Cut to what there is."""
    assert app.test_client().get(f"/scenarios/zombie?{query}").status_code == 200


@pytest.mark.parametrize("code", ["1-", "1-abcdef", "2-abcdefgh", "x", "1-" + "a" * 9000, "1-%00"])
def test_a_damaged_address_is_a_friendly_page(app: Flask, code: str) -> None:
    """With a way on, whatever is asked of it."""
    client = app.test_client()
    for answer in (
        client.get(f"/b/{code}"),
        client.post(f"/b/{code}/crash"),
        client.get(f"/b/{code}/drawers/log"),
    ):
        assert answer.status_code == 400
        assert "does not open a simulation" in words(answer.text)


def save_and_reopen(client: BoardClient) -> Board:
    links = Parsed(client.page("/drawers/share")).all("a")
    (address,) = [link["href"] for link in links if "story.json" in link["href"]]
    file = (BytesIO(client.client.get(address).data), "zombie.json")
    opened = client.client.post("/boards", data={"file": file}, follow_redirects=True).request
    assert opened.path == client.base
    return Board.from_code(client.board.code, opened.args)


def test_a_file_opens_at_the_moment_at_which_it_was_saved(app: Flask) -> None:
    client = BoardClient(app, "zombie", 8)
    assert save_and_reopen(client).at == client.at > 0


def test_a_file_that_was_saved_before_its_last_change_opens_after_that_change(app: Flask) -> None:
    client = BoardClient(app, "zombie", 4)
    changed = client.do("crash", target="B")
    client.position = 0
    client.at = 0
    assert save_and_reopen(client).recipe_so_far == changed.recipe_so_far


@pytest.mark.parametrize(
    "content",
    [b"", b"[]", b"{", b"\xff", b'{"what": "jobkit board", "version": 1, "recipes": []}', b"[" * 90_000],
)
def test_a_file_that_is_none_of_ours_is_a_friendly_page(app: Flask, content: bytes) -> None:
    """400 with words."""
    answer = app.test_client().post("/boards", data={"file": (BytesIO(content), "x.json")})
    assert answer.status_code == 400


def test_a_board_of_every_story_starts_and_ends() -> None:
    """At its end it says why nothing more happens."""
    for name in SCENARIOS:
        board = Board.at_start((Recipe(name),))
        assert board.position == 0
        assert board.story.ending
