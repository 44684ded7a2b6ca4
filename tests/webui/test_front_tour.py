"""The front page's tour: held pictures, replays, and captions that are true of the picture."""

import random
import re

import pytest

from jobqueue import ManualClock
from tests.webui.front_visitor import GuidedVisitor, Visitor
from tests.webui.pages import Parsed, words
from webui.front import replay, visitors
from webui.front.troubles import TROUBLES
from webui.front.workers import TICK

CAUSES = {"crash": "crash A", "dead": "submit broken", "storm": "bank off", "backlog": "rate 5"}


@pytest.fixture(autouse=True)
def no_worlds(app, monkeypatch):
    monkeypatch.setitem(app.extensions, "visitors", visitors.Visitors(ManualClock()))


@pytest.fixture
def visitor(app):
    return GuidedVisitor(app)


def discover(visitor, trouble):
    visitor.press(CAUSES[trouble])
    visitor.wait_for_hold()
    assert visitor.caption.startswith(TROUBLES[trouble].title)


@pytest.mark.weekly
@pytest.mark.parametrize("hesitation", [0, 7, 15, 26, 44, 61, 300])
def test_somebody_who_only_obeys_cures_all_six_and_sees_each_gain_and_cost(visitor, hesitation):
    results = {}
    for _ in range(600):
        visitor.post("tick")
        assert contradictions(visitor) == []
        results |= visitor.comparison
        if visitor.nudged:
            visitor.world.run(hesitation)
            (move,) = visitor.nudged
            visitor.press(move)
        if "You broke the queue in six ways" in visitor.caption:
            break

    assert visitor.green == set(TROUBLES)
    assert not {"restart A", "wake A", "bank on", "cancel"} & set(visitor.moves)
    assert (results["payments"], results["attempts"], results["lost"]) == ([2, 1], [4, 1], [0, 1])
    for gain in ("stuck", "calls", "pending"):
        assert results[gain][0] > results[gain][1] > 0
    for cost in ("keys", "heartbeats", "held", "away"):
        assert 0 == results[cost][0] < results[cost][1]
    first, second = map(sum, zip(results["pending"], results["away"], results["taken"], strict=True))
    assert first == second

    ending = visitor.html.partition('id="results"')[2].partition("</div>")[0]
    assert "missed calls: {:g} → {:g}".format(*results["calls"]) in ending
    assert re.findall(r'href="/lessons/(\w+?)_', ending) == ["03", "08b", "02b", "05", "10", "10"]
    assert re.search(r'id="build"[^>]*href="/exercises/ex18"', ending)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("trouble", CAUSES)
def test_a_first_discovery_holds_until_the_visitor_goes_on_and_a_repeated_one_does_not(visitor, trouble):
    discover(visitor, trouble)
    held, queue = visitor.html, visitor.world.queue
    visitor.post("tick", after=1000)
    assert visitor.html == held

    for move in ("play", "restart A", "bank on", "rate 1", "cancel", "tick", CAUSES[trouble]):
        visitor.post(move)
    visitor.wait_for(TROUBLES[trouble].title)
    visitor.world.run(50)
    assert (visitor.world.is_stopped, visitor.world.queue) == (False, queue)


def main_links(page):
    return [words(text) for text in re.findall(r'<a class="[^"]*\bprimary\b[^>]*>(.*?)</a>', page, re.DOTALL)]


def come_back(visitor, address="/"):
    """Finish a lesson, and open the front page again."""
    visitor.client.post("/progress/finished", data={"lesson": "00"})
    visitor.html = visitor.client.get(address).text


def test_a_newcomers_main_button_is_freeze(visitor):
    assert (visitor.nudged, main_links(visitor.html)) == (["freeze A"], [])


@pytest.mark.parametrize("cards", ["", "twice-cured.zombie-cured"])
def test_a_returning_learners_only_main_button_continues_the_course(visitor, cards):
    visitor.client.set_cookie("world", f"gone:{cards}")
    come_back(visitor)
    assert main_links(visitor.html) == ["Continue the course →"]
    for _ in range(3):  # each tick draws the picture again
        assert visitor.caption.startswith("Welcome back. Continue the course")
        assert visitor.nudged == []
        visitor.post("tick")


def test_a_returning_learner_who_plays_gets_the_tour(visitor):
    come_back(visitor)
    visitor.press("pause", "play")
    assert visitor.caption.startswith("Next: freeze a worker")
    assert visitor.nudged == ["freeze A"]


def test_a_lessons_frame_has_no_course_to_continue(visitor):
    come_back(visitor, "/play")
    assert (visitor.caption, visitor.nudged) == ("Start here: press Freeze on a worker.", ["freeze A"])


def test_the_score_counts_only_the_fixes_that_the_visitor_switched_on(visitor):
    def score():
        return words(re.search(r'id="six".*?<span>(.*?)</span>', visitor.html, re.DOTALL)[1])

    visitor.make_a_zombie()
    visitor.press("wake A")
    visitor.wait_for_hold()
    assert score() == "You've caused 2. The token check was on from the start."
    visitor.press(visitor.offer, "again")
    visitor.wait_for_hold()
    assert score() == "You've caused 2 and fixed 1. The token check was on from the start."


def test_the_label_beside_a_dead_jobs_worker_continues_its_status(visitor):
    discover(visitor, "dead")
    status, label = re.search(
        r'class="status">([^<]*failed)</b>.*?class="payment"><b>(.*?)</b>', visitor.html, re.DOTALL
    ).groups()
    assert words(f"{status} {label}").endswith("'s job failed for the last time")


def test_a_script_that_knows_no_holds_keeps_its_clock_going(app):
    script = Visitor(app)
    script.press(*CAUSES.values())
    began = script.world.clock.now()
    for _ in range(100):
        script.post("tick")
    assert (script.found, script.world.clock.now()) == (set(CAUSES), began + 100 * TICK)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("trouble", CAUSES)
def test_a_replay_starts_from_the_visitors_own_queue(visitor, trouble):
    def state():
        jobs = visitor.world.queue.list_jobs(limit=1000)
        return visitor.world.rules, [(job.id, job.type, job.status, job.submitted_at) for job in jobs]

    for move in ("rule lease 10", "submit urgent", "freeze B", "wake B", "submit delayed"):
        visitor.post(move)
        visitor.wait(2)
    visitor.press(CAUSES[trouble])
    caused_at, before = visitor.world.clock.now(), state()
    visitor.wait_for_hold()
    visitor.press(visitor.offer, "again")
    visitor.post("again")  # a double click
    assert "Replay" in visitor.caption
    visitor.world.run((caused_at - visitor.world.clock.now()) // TICK)
    assert state() == before
    visitor.wait_for_hold()
    assert visitor.comparison


@pytest.mark.weekly
@pytest.mark.parametrize("hesitation", [1, 3, 6])
def test_the_storm_and_its_replay_take_the_same_time_of_at_most_eight_seconds(visitor, hesitation):
    visitor.post("next")
    visitor.wait(hesitation)
    visitor.press("bank off")
    seconds = visitor.wait_for_hold()
    visitor.press(visitor.offer, "again")
    began = visitor.world.clock.now()
    visitor.wait_for("the bank is up again")
    assert (visitor.world.clock.now() - began) / 1000 == seconds <= 8


@pytest.mark.weekly
def test_the_breakers_replay_ends_with_the_held_invoices_paid(visitor):
    discover(visitor, "storm")
    visitor.press(visitor.offer, "again")
    visitor.wait_for("the bank is up again")
    held = visitor.world.queue.list_jobs(status="PENDING", type="invoice")
    visitor.wait_for_hold()
    assert {visitor.world.queue.view(job.id).status for job in held} == {"SUCCEEDED"}
    assert f"has paid {len(held)} of {len(held)}" in visitor.caption


@pytest.mark.weekly
def test_fail_fast_loses_a_job_that_a_retry_saved(visitor):
    discover(visitor, "dead")
    first_queue = visitor.world.queue
    visitor.press(visitor.offer, "again")
    visitor.wait_for_hold()
    lost = re.search(r"So did photo (J\d+)", visitor.caption)[1]
    assert (first_queue.view(lost).status, first_queue.view(lost).attempts) == ("SUCCEEDED", 2)
    assert visitor.world.queue.view(lost).status == "DEAD"


@pytest.mark.weekly
def test_after_many_troubles_at_once_only_comparisons_cure_and_the_tour_still_ends(visitor):
    visitor.press("bank off", "rate 5", "crash A")
    visitor.wait(10)
    visitor.press("cure storm on", "cure backlog on", "cure crash on")
    assert "Now restart A. Then crash a busy worker." in visitor.caption
    assert visitor.nudged == ["restart A"]
    visitor.wait(10)
    assert visitor.green == set()

    visitor.press("next")
    for _ in range(600):
        visitor.post(visitor.nudged[0] if visitor.nudged else "tick", after=3 * TICK)
        if 'id="results"' in visitor.html:
            break
    assert set(visitor.world.gains) == {"twice", *CAUSES}, visitor.caption


@pytest.mark.weekly
@pytest.mark.parametrize("trouble", CAUSES)
@pytest.mark.parametrize(("move", "is_compared"), [("submit fine", False), ("show J1", True), ("play", True)])
def test_interfering_ends_the_comparison_and_looking_does_not(visitor, trouble, move, is_compared):
    discover(visitor, trouble)
    visitor.press(visitor.offer, "again")
    visitor.post(move)
    assert ("interrupted the replay" in visitor.caption) != is_compared
    visitor.world.run(100)
    visitor.post("tick")
    assert bool(visitor.comparison) == is_compared
    assert "Replay" not in visitor.caption


@pytest.mark.weekly
def test_no_comparison_is_shown_if_the_cures_head_start_changes_the_state(visitor):
    visitor.post("rule lease 10")
    while visitor.world.workers["B"].worked:  # until B has just polled
        visitor.post("tick")
    visitor.press("freeze B")
    visitor.wait(2)  # with heartbeats, B's lease has run out by now
    discover(visitor, "crash")
    visitor.press(visitor.offer, "again")
    visitor.wait_for_hold()
    assert not visitor.comparison


@pytest.mark.parametrize("bound", ["MAX_JOURNAL_MOVES", "MAX_JOURNAL_MILLIS"])
def test_a_queue_with_too_long_a_past_is_not_replayed(visitor, monkeypatch, bound):
    monkeypatch.setattr(replay, bound, 0)
    discover(visitor, "dead")
    visitor.press(visitor.offer)
    assert ("again" in visitor.moves, visitor.world.journal.moves) == (False, [])
    assert visitor.caption == "Fail fast: on. Now add a broken job."


def test_a_returning_visitor_sees_no_half_comparison(visitor):
    visitor.client.set_cookie("world", ":dead")
    visitor.html = visitor.client.get("/").text
    visitor.press("cure dead on", "submit broken")
    visitor.wait_for_hold()
    assert (visitor.comparison, visitor.nudged) == ({}, ["next"])


def test_a_zombie_is_the_news_again_after_a_hold(visitor):
    visitor.make_a_zombie("B")
    discover(visitor, "crash")
    visitor.press("play")
    assert visitor.caption.startswith("You made a zombie")


@pytest.mark.weekly
def test_later_news_still_says_that_a_worker_is_down(visitor):
    discover(visitor, "crash")
    discover(visitor, "dead")
    visitor.press("play")
    assert visitor.caption.endswith("Restart A, or press Next.")


def test_a_job_that_overtakes_says_why_after_the_first_move(visitor):
    assert "overtakes" not in visitor.html
    discover(visitor, "backlog")
    tagged = re.findall(r'id="(J\d+)"\s+class="[^"]*overtakes', visitor.html)
    assert {visitor.world.queue.view(job_id).priority for job_id in tagged} == {1}


@pytest.mark.weekly
@pytest.mark.parametrize("move", ["bank off", "rate 5"])
def test_an_ended_jobs_drawer_makes_way_for_the_next_trouble(visitor, move):
    visitor.press("show J1", move)
    assert 'id="drawer"' not in visitor.html


@pytest.mark.weekly
def test_the_options_say_what_heartbeats_do_to_the_lease(visitor):
    visitor.post("show options")
    assert "every lease is" not in visitor.html
    visitor.post("cure crash on")
    assert "every lease is 1.6 s" in visitor.html


@pytest.mark.weekly
def test_the_backlog_links_to_a_run_without_an_outage(visitor):
    discover(visitor, "backlog")
    (address,) = set(re.findall(r'href="(/load\?[^"]+)"', visitor.html))
    sliders = {field.get("name"): field for field in Parsed(visitor.client.get(address).text).all("input")}
    assert sliders["outage_millis"]["aria-valuetext"] == "0 s"


# -- captions against pictures -----------------------------------------------------------------------------


def claims(visitor):
    """Return patterns of what a caption can say, each with a check of the picture's HTML."""
    html, moves = visitor.html, visitor.moves
    text = " ".join(re.sub(r"<[^>]*>", "", html.partition('id="caption"')[0]).split())
    faces = dict(re.findall(r'aria-label="Worker (\w)"[^>]*data-state="(\w+)"', html))
    hands = {who: job for job, who in re.findall(r"Follow (J\d+), which (\w) is working on", html)}
    rate = re.search(r'value="rate (\d)"\s+aria-pressed="true"', html)[1]
    is_down, is_blocked = "bank on" in moves, 'id="breaker"' in html
    return {
        r"(\w) is frozen": lambda who: faces[who] == "frozen",
        r"([ABC]) (?:crashed\.|crashed, but|is still down)": lambda who: faces[who] == "crashed",
        r"^Worker (\w) .*(?:Watch its lease|worker's lease|hasn't expired)": lambda who: f"{who} has " in text,
        r"(\w) woke up, and": lambda who: who in hands and f"freeze {who}" in moves,
        r"worker (\w) doesn't know .* (J\d+) back": lambda who, job: (
            (faces[who], hands[who]) == ("zombie", job)
        ),
        r"[Nn]ow wake ([ABC])": lambda who: f"wake {who}" in moves,
        r"[Rr]estarts? ([ABC])": lambda who: f"restart {who}" in moves,
        r"(J\d+), then (\w) paid it again": lambda job, who: f"{job} paid again {who}" in text,
        r"ignored (\w)'s payment of invoice (J\d+)": lambda who, job: f"{job} ignored {who}" in text,
        r"(\w) crashed, (J\d+) was stuck for (\S+)": lambda who, job, time: (
            faces[who] != "crashed" or f"{job} was stuck {time}" in text
        ),
        r"A dead letter|No more retries": lambda: visitor.counts["dead"] > 0,
        r"The bank is (?:still )?down|switch the bank on": lambda: is_down,
        r"^The bank is up|Now the bank is up|switch the bank off": lambda: not is_down,
        r"A retry storm": lambda: is_down and not is_blocked,
        r"No retry storm": lambda: is_down and is_blocked,
        r"A backlog|The backlog keeps growing": lambda: rate == "5" and visitor.counts["pending"] > 7,
        r"The backlog stopped growing": lambda: " rejected" in text and "cure backlog off" in moves,
        r"^(?:About )?(\d) jobs? arrives? per second": lambda said: said == rate,
        r"No new jobs": lambda: rate == "0",
        r"raise the rate to 5": lambda: rate != "5",
        r": (on|off)\.": lambda state: not visitor.offer.endswith(state),
        r"[Ss]witch th\w+ fix on": lambda: visitor.offer.endswith(" on"),
        r"Press Try again": lambda: "again" in moves,
        r"press Next|Next restarts": lambda: "next" in moves,
        r"^(?:Next|Start here):": lambda: not is_down and "crashed" not in faces.values(),
        r"Replay with": lambda: not visitor.is_held,
    }


def contradictions(visitor):
    """Return what the caption or a label says, and the picture doesn't bear out."""
    caption, html = visitor.caption, visitor.html
    found = []
    for pattern, is_shown in claims(visitor).items():
        if (said := re.search(pattern, caption)) and not is_shown(*said.groups()):
            found.append(f"{said[0]!r} in {caption!r}")

    if calls := re.search(r'(\d+) missed calls?</p>\s*<div class="calls"(.*?)</div>', html, re.DOTALL):
        drawn = calls[2].count("✕") + sum(map(int, re.findall(r"\+(\d+)", calls[2])))
        if drawn != int(calls[1]):
            found.append(f"{drawn} crosses for {calls[1]} calls")
    for job_id, state in re.findall(r'"Follow \w+ (J\d+), (\w+)', html):
        if visitor.world.queue.view(job_id).status.lower() != state.replace("done", "succeeded"):
            found.append(f"{job_id} isn't {state}")
    return found


@pytest.mark.weekly
@pytest.mark.parametrize("seed", [*range(2), *(pytest.param(n, marks=pytest.mark.long) for n in range(2, 30))])
def test_whatever_is_pressed_each_caption_is_true_of_its_picture(visitor, seed, caplog):
    dice = random.Random(seed)  # noqa: S311 - a walk, no secret
    made = []
    for _ in range(100):
        buttons = [move for move in visitor.moves if not move.startswith(("show J", "pause", "step"))]
        made.append(
            dice.choice(dice.choice([buttons, buttons, visitor.moves, *[visitor.nudged or buttons] * 2]))
        )
        visitor.press(made[-1])
        assert contradictions(visitor) == [], made
        for _ in range(dice.choice([0, 1, 4, 14])):
            visitor.post("tick", after=3 * TICK)
            assert contradictions(visitor) == [], made
        assert visitor.caption
    assert caplog.records == []  # the queue only logs what a subscriber raises
