"""What the server sends for a told story: its cards, the plan of its stage, its cycle and its twin."""

import pytest

from exercises.stories import GUIDES, SCENARIOS
from exercises.stories.saved_runs.recipe import Recipe
from tests.webui.pages import BoardClient, Parsed, words
from webui.stories.animation.animation import animation_of
from webui.stories.drawers import render_drawer
from webui.stories.payload import build_player_payload

pytestmark = pytest.mark.slow


def payload(app, story):
    with app.test_request_context():
        return build_player_payload(story, len(story.steps))


def cards(html):
    return [
        one["data-card"] for one in Parsed(html).all("section") if "data-card" in one and "hidden" not in one
    ]


def test_a_page_without_a_script_asks_and_judges_the_guess(client):
    opening = client.get("/scenarios/zombie").text
    assert cards(opening) == ["question"]
    address = next(a["href"] for a in Parsed(opening).all("a") if a.get("data-guess") == "3")
    while not cards(html := client.get(address).text):
        address = next(a["href"] for a in Parsed(html).all("a") if a.get("data-action") == "step")
    assert cards(html) == ["answer"]
    assert [p["data-verdict"] for p in Parsed(html).all("p") if "data-verdict" in p and "hidden" not in p] == [
        "3"
    ]
    assert "Right. You guessed: B's report, 2 invoices." in words(html)


@pytest.mark.parametrize("guess", ["4", "-1", "x"])
def test_a_guess_that_is_no_option_counts_as_none(client, guess):
    page = Parsed(client.get(f"/scenarios/zombie?position=19&guess={guess}").text)
    assert all("hidden" in p for p in page.all("p") if "data-verdict" in p)


def test_a_changed_run_loses_its_captions_and_keeps_its_tenants(app):
    board = BoardClient(app, "noisy_neighbour", 5)
    changed = payload(app, board.do("crash", target="A").story)
    assert (changed["told"], changed["twin"]) == (None, None)
    assert changed["plan"]["tag"] == "tenant"
    assert "data-card" not in board.page()


@pytest.mark.parametrize("name", SCENARIOS)
def test_a_story_is_whole_in_one_payload_and_a_twin_adds_no_steps(app, name):
    story, beside = animation_of(Recipe(name)), GUIDES[name].beside
    sent = payload(app, story)
    assert len(sent["steps"]) == sent["of"] == len(story.steps)
    assert sent["told"]["moments"][-1]["position"] <= sent["of"]
    assert sent["stops"] == ([story.diverging_step] if SCENARIOS[name].flaw else [])
    if beside:
        alone = animation_of(Recipe(beside))
        assert [step["runs"][0]["moves"] for step in sent["twin"]["steps"]] == [
            list(b.moves) for (b,) in alone.steps
        ]


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("zombie", {"tokens": True, "leases": True, "receiver": "the customer", "wait": 0}),
        ("hhhnnl", {"cycle": "HHHNNL", "tag": "band", "shelf": 0, "receiver": "", "leases": False}),
        ("noisy_neighbour", {"tag": "tenant", "cycle": "", "wait": 10_500, "tokens": False}),
        ("long_jobs_by_cost", {"costs": True}),
        ("retry_storm", {"service": "the bank", "outages": [(0, 10_000)], "wait": 7500}),
        ("jitter", {"shelf": 8000}),
    ],
)
def test_the_plan_has_what_the_story_uses(app, name, expected):
    plan = payload(app, animation_of(Recipe(name)))["plan"]
    assert {key: plan[key] for key in expected} == expected


def test_an_outage_by_hand_is_in_the_plan(app):
    board = BoardClient(app, "zombie", 4)
    assert payload(app, board.do("take_down", target="invoice").story)["plan"]["outages"] == [(1000, None)]


def test_the_pointer_is_the_queues_own():
    """After two high jobs, the right queue lends the third high slot; the flawed one gives it to normal."""
    steps = animation_of(Recipe("flawed_borrowing")).steps
    flawed, right = ([step[run].slots for step in steps if step[run] and step[run].slots] for run in (0, 1))
    assert right[:6] == [(0,), (1,), (2, 3), (4,), (5,), (0, 1, 2, 3)]
    assert flawed[:6] == [(0,), (1,), (2,), (3,), (4,), (5,)]


def test_shares_count_the_hand_outs_that_have_happened(app):
    assert "50%, target 50%" in words(BoardClient(app, "hhhnnl", 18).page("/drawers/charts"))


@pytest.mark.parametrize(
    ("host", "is_local"), [("127.0.0.1:8000", True), ("localhost", True), ("class.test", False)]
)
def test_share_says_when_its_link_works_only_here(app, host, is_local):
    board = BoardClient(app, "zombie").board
    with app.test_request_context(base_url=f"http://{host}"):
        assert ("only on this machine" in render_drawer(board, "share")) is is_local


def test_a_report_is_drawn_at_the_worker_who_made_it():
    """With one token for two workers, the queue's events name the wrong one."""
    moves = [
        move for beat, _ in animation_of(Recipe("flawed_token_reset")).steps if beat for move in beat.moves
    ]
    reports = [(m["kind"], m["worker"]) for m in moves if m["kind"] in {"done", "refuse"} and m["job"] == "J1"]
    assert reports == [("done", "A"), ("refuse", "B")]


def test_a_job_that_ages_at_its_hand_out_has_its_new_band():
    moves = [move for (beat,) in animation_of(Recipe("aging")).steps for move in beat.moves]
    assert [(move["job"], move["aged"]) for move in moves if "aged" in move] == [("J1", "H")]


@pytest.mark.parametrize(
    ("name", "following"),
    [
        ("late_poll", "/scenarios/zombie"),  # on the path, which leaves out the heartbeat
        ("flawed_by_id", "/scenarios/backoff"),
        ("flawed_check_then_act", "/scenarios/noisy_neighbour"),
        ("backoff", "/scenarios/jitter"),
        ("backoff_cap_4_s", "/scenarios/jitter"),
        ("flawed_no_cap", "/scenarios/jitter"),
        ("retry_storm_budget", "/course"),
    ],
)
def test_next_follows_the_path_or_else_the_catalogue(client, name, following):
    client.post("/progress/path", data={"path": "safe"})
    links = Parsed(client.get(f"/scenarios/{name}").text).all("a")
    assert [link["href"] for link in links if link.get("id") == "following"] == [following]


def test_without_a_chosen_path_next_leads_through_every_card_of_the_catalogue(client):
    address = "/scenarios/life_of_a_job"
    seen = []
    while address != "/course":
        seen.append(address.removeprefix("/scenarios/"))
        links = Parsed(client.get(address).text).all("a")
        (address,) = (link["href"] for link in links if link.get("id") == "following")
    assert sorted(seen) == sorted(name for name, story in SCENARIOS.items() if story.guide.teaser)


def test_a_mistyped_story_suggests_the_right_one(client):
    answer = client.get("/scenarios/zombi")
    assert answer.status_code == 404
    assert "There is no such story. Did you mean The zombie" in words(answer.text)
    assert "Did you mean" not in client.get("/scenarios/xyz").text


@pytest.mark.parametrize("name", [name for name, story in SCENARIOS.items() if story.guide])
def test_the_picture_behind_a_question_comes_before_the_flaw_and_the_last_captions(app, name):
    told = payload(app, animation_of(Recipe(name)))["told"]
    _question, *captions, _answer = told["moments"]
    assert told["premise"] <= len(captions) - 2
    assert not any(caption["crack"] for caption in captions[: told["premise"]])


def test_a_knobs_stop_opens_at_its_start_since_it_has_other_captions(app):
    premises = [
        payload(app, animation_of(Recipe(name)))["told"]["premise"] for name in ("zombie", "zombie_lease_40_s")
    ]
    assert premises == [4, 0]
