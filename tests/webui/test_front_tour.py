"""The front page's tour: six troubles without and with their fixes, and captions that are true."""

import random
import re
import subprocess
import sys
from html import unescape
from itertools import groupby, permutations

import pytest

from jobqueue import ManualClock
from tests.exercises.own_queue_stages import after_task
from tests.webui.exercise_tab import Page
from tests.webui.front_visitor import Visitor
from tests.webui.pages import HTMX, words
from webui.front import replay, visitors
from webui.front.troubles import TROUBLES
from webui.front.world import FrontWorld
from webui.picture.workers import TICK, Fix

CAUSES = {
    "crash": "crash A",
    "zombie": "freeze A",
    "twice": "freeze A",
    "outage": "bank off",
    "poison": "submit broken",
    "slow": "submit slow",
}
HARMS = {
    "crash": "You broke it",
    "zombie": "The score went backward!",
    "twice": "Paid twice!",
    "outage": "died. With no delay",
    "poison": "will never end",
    "slow": "A good job died.",
}
ALL_FIXED = ".".join(f"{trouble}-cured" for trouble in TROUBLES)


@pytest.fixture(autouse=True)
def no_worlds(app, monkeypatch):
    monkeypatch.setitem(app.extensions, "visitors", visitors.Visitors(ManualClock()))


@pytest.fixture
def visitor(app):
    return Visitor(app)


def watch_until_held(visitor):
    """Wait for a result, and wake a zombie when the caption says so."""
    for _ in range(100):
        if visitor.is_held:
            return
        visitor.post(visitor.nudged[0] if visitor.nudged else "tick", after=3 * TICK)
    pytest.fail(f"nothing held the picture: {visitor.caption}")


def cause(visitor, trouble):
    visitor.press(f"next {trouble}", CAUSES[trouble])
    watch_until_held(visitor)
    assert HARMS[trouble] in visitor.caption


def run_until_stopped(world):
    """Return the real milliseconds until the page stops the clock."""
    for ticks in range(100):
        if world.is_stopped:
            return ticks * TICK
        world.run(1)
    pytest.fail("the clock never stopped")


def open_with_cookie(visitor, cards):
    visitor.client.set_cookie("world", f"gone:{cards}")
    visitor.html = visitor.client.get("/").text


# -- the tour ----------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_somebody_who_only_obeys_sees_each_harm_and_fixes_it_without_a_long_wait(visitor):
    comparisons, captions, presses = [], [], []
    visitor.post("tick")
    while "six ways" not in visitor.caption and len(captions) < 400:
        assert contradictions(visitor) == []
        if visitor.comparison:
            comparisons.append(visitor.comparison)
        if visitor.nudged:
            (move,) = visitor.nudged
            visitor.press(move)
            presses.append((move, len(captions) * TICK))
        else:
            captions.append(visitor.caption)
            visitor.post("tick")

    assert comparisons == [
        {"unfinished": [1, 0], "attempts": [1, 2]},
        {"overwritten": [1, 0], "attempts": [2, 2]},
        {"duplicates": [1, 0], "keys": [0, 9]},
        {"dead": [2, 0], "longest_delay": [0, 4]},
        {"attempts": [8, 4], "dead": [0, 1]},
        {"dead": [1, 0], "heartbeats": [0, 17]},
    ]
    assert visitor.green == set(TROUBLES)
    assert re.search(r'id="build"[^>]*href="/lessons/start_here"', visitor.html)
    assert max(len(list(ticks)) for _, ticks in groupby(captions)) * TICK <= 6000

    # The surprise comes after ten presses and 22 s of watching, and no earlier caption gives it away.
    position = [move for move, _ in presses].index("cure twice on")
    assert (position, presses[position][1] <= 22_000) == (10, True)
    assert not [text for text in captions[: presses[position - 1][1] // TICK] if "twice" in text]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("trouble", TROUBLES)
@pytest.mark.parametrize("name", "ABC")
def test_a_trouble_and_its_replay_work_at_any_moment_and_take_seconds(trouble, name):
    for hesitation in range(0, 200, 23):
        world = FrontWorld()
        if trouble == "zombie":
            world.play("next zombie")
        world.run(hesitation)
        world.play(CAUSES[trouble].replace(" A", f" {name}"))
        waits = [run_until_stopped(world)]
        if world.is_waiting:
            world.play(f"wake {name}")
            waits.append(run_until_stopped(world))
        assert world.trouble_to_fix == trouble, hesitation
        world.play("again")
        if world.is_waiting:
            world.play(f"wake {name}")
        waits.append(run_until_stopped(world))
        assert (world.cards.fixed, max(waits) <= 9000) == ({trouble}, True), hesitation


def test_without_tokens_a_zombies_old_result_replaces_the_new_one_and_nobody_is_paid_twice(visitor):
    cause(visitor, "zombie")
    job_id = visitor.followed.id
    newer, older = re.search(r"had saved (\S+)\. .* its old (\S+)\.", visitor.caption).groups()
    assert (visitor.world.queue.view(job_id).result, visitor.world.bank.paid_twice) == (older, 0)
    assert f"Saved score: {newer} → {older} from A" in words(visitor.html)
    visitor.press(visitor.offer)
    watch_until_held(visitor)
    assert visitor.world.queue.view(job_id).result == newer != older


def test_the_clock_waits_for_the_visitor_to_wake_the_zombie_unless_they_press_play(visitor):
    visitor.press("freeze A")
    visitor.wait_for("Now wake A")
    waiting = visitor.html
    visitor.post("tick", after=1000)
    assert (visitor.html, visitor.nudged) == (waiting, ["wake A"])
    visitor.press("play")
    visitor.wait(10)
    visitor.press("wake A")
    watch_until_held(visitor)
    assert visitor.offer == "cure twice on"


def test_after_other_moves_at_a_result_the_fixs_switch_still_replays_the_trouble(visitor):
    cause(visitor, "zombie")
    visitor.press("play", "submit fine")
    visitor.wait(20)
    assert visitor.nudged == ["cure zombie on"]
    visitor.press("cure zombie on")
    watch_until_held(visitor)
    assert visitor.comparison["overwritten"] == [1, 0]


@pytest.mark.parametrize(("seconds", "is_fixed"), [(1, False), (4, True)])
def test_backoff_counts_in_free_play_only_once_a_delay_has_doubled(visitor, seconds, is_fixed):
    visitor.press("next outage")
    visitor.post("cure backoff on")
    visitor.press("bank off")
    visitor.wait(seconds)
    visitor.press("bank on")
    visitor.wait(15)
    assert (visitor.found, "outage" in visitor.green) == ({"outage"}, is_fixed)


def test_a_worker_that_wakes_too_late_to_finish_is_a_zombie_and_its_job_is_not_slow(visitor):
    visitor.press("next zombie", "freeze A")
    visitor.world.skip_to(visitor.world.clock.now() + 4000)
    visitor.press("wake A")
    visitor.wait_for("The queue accepted a zombie's report")
    assert (visitor.found, visitor.offer) == ({"zombie"}, "cure zombie on")


def test_a_freeze_that_ends_at_once_leaves_the_tour_at_its_start(visitor):
    visitor.press("freeze A", "wake A")
    visitor.wait(5)
    assert "Next: a crash" in words(visitor.html)


def test_a_new_rate_applies_at_once_even_just_after_a_crash(visitor):
    visitor.press("crash A", "rate 5")
    submitted = len(visitor.world.queue.list_jobs(limit=1000))
    visitor.wait(1)
    assert len(visitor.world.queue.list_jobs(limit=1000)) >= submitted + 4


@pytest.mark.sampled(2)
@pytest.mark.parametrize("frozen_millis", range(3800, 9000, 400))
def test_whenever_a_zombie_wakes_the_worker_that_paid_again_is_lit_and_the_key_replays(visitor, frozen_millis):
    visitor.press("next twice", "freeze A")
    job_id = visitor.world.trial.job_id
    visitor.world.skip_to(visitor.world.clock.now() + frozen_millis)
    visitor.press("wake A")
    watch_until_held(visitor)
    (lit,) = re.findall(r'id="worker-(\w)"\s+class="[^"]* lit"', visitor.html)
    assert f"then {lit} paid it again" in visitor.caption
    assert f"Follow {job_id}, which {lit} is working on" in visitor.html
    visitor.press(visitor.offer)
    watch_until_held(visitor)
    assert visitor.comparison["duplicates"] == [1, 0]


@pytest.mark.parametrize(("spare_millis", "has_trial"), [(0, True), (TICK, False)])
def test_a_trial_ends_if_its_worker_wakes_in_time_to_finish(spare_millis, has_trial):
    world = FrontWorld()
    world.play("next zombie")
    world.play("freeze A")
    world.skip_to(world.clock.now() + 5000 - 2000 - spare_millis)  # the lease, less the work
    world.play("wake A")
    assert bool(world.trial) == has_trial


def test_a_faster_clock_says_how_fast_it_is_and_so_does_the_step(visitor):
    visitor.press("crash A", "step")
    assert "+12 s ▶▶ 12\N{MULTIPLICATION SIGN} speed" in words(visitor.html)
    before = visitor.world.clock.now()
    visitor.press("step")
    assert visitor.world.clock.now() == before + 12_000


def test_a_replay_starts_from_the_visitors_own_queue_even_after_an_earlier_trial(visitor):
    def state():
        return [(job.id, job.status, job.submitted_at) for job in visitor.world.queue.list_jobs(limit=1000)]

    visitor.press("bank off")
    watch_until_held(visitor)
    for move in ("play", "submit urgent", "submit delayed"):
        visitor.post(move)
        visitor.wait(12)
    visitor.press("submit slow")
    before = state()
    watch_until_held(visitor)
    visitor.press(visitor.offer)
    visitor.post("again")  # it finds the replay running
    assert state() == before
    watch_until_held(visitor)
    assert visitor.comparison["dead"] == [1, 0]


@pytest.mark.parametrize(("move", "is_compared"), [("submit fine", False), ("show J1", True), ("play", True)])
def test_interfering_ends_the_comparison_and_looking_does_not_and_the_fix_counts_either_way(
    visitor, move, is_compared
):
    cause(visitor, "slow")
    visitor.press(visitor.offer)
    assert "↻" in visitor.caption
    visitor.post(move)
    visitor.world.run(100)
    visitor.post("tick")
    assert bool(visitor.comparison) == is_compared
    assert "↻" not in visitor.caption
    assert visitor.green == {"slow"}


def test_an_interrupted_outage_does_not_claim_to_end_and_names_the_jobs_that_die(visitor):
    visitor.press("next outage", "bank off", "crash B")
    visitor.wait(20)
    assert re.fullmatch(r"A good job died\. .* B is still down\. The bank is still down\.", visitor.caption)


def test_a_zombie_that_wakes_before_its_rival_reports_overwrites_nothing_and_gets_no_result(visitor):
    visitor.press("next zombie", "freeze A")
    while visitor.followed.status == "RUNNING":
        visitor.post("tick")
    visitor.press("wake A")
    visitor.wait_for("The queue accepted a zombie's report")
    assert (visitor.is_held, visitor.green, visitor.offer) == (False, set(), "cure zombie on")


@pytest.mark.parametrize(("bound", "enough"), [("MAX_JOURNAL_MOVES", 1), ("MAX_JOURNAL_MILLIS", 25_000)])
def test_a_queue_with_too_long_a_past_has_no_trial(monkeypatch, bound, enough):
    for limit in (enough, enough - 1):
        monkeypatch.setattr(replay, bound, limit)
        world = FrontWorld()
        world.play("submit broken")
        assert bool(world.trial) == (limit == enough)


@pytest.mark.parametrize(
    ("moves", "has_trial"),
    [
        (["submit fine"] * 16, True),  # that makes 20 pending jobs
        (["submit fine"] * 17, False),
        (["rule lease 10"], False),
        (["rate 0"], False),
        (["cure storm on"], False),
        (["crash B", "submit fine"], False),
        (["bank off", "submit fine"], False),
    ],
)
def test_only_an_ordinary_queue_gets_a_trial(moves, has_trial):
    world = FrontWorld()
    for move in (*moves, "submit broken"):
        world.play(move)
    assert bool(world.trial) == has_trial


def test_a_worker_keeps_the_job_that_the_visitor_follows_even_if_a_trial_needs_another():
    world = FrontWorld()
    world.play("next zombie")
    job_id = world.workers["A"].lease.job_id
    world.play(f"show {job_id}")
    world.play("freeze A")
    assert (world.workers["A"].lease.job_id, world.trial) == (job_id, None)


def test_a_trial_ends_when_the_queue_deletes_its_job(visitor):
    visitor.make_a_zombie()
    visitor.press("play")
    visitor.wait(200)
    assert (visitor.world.trial, "Now wake A" in visitor.caption) == (None, True)


# -- ignoring the tour -------------------------------------------------------------------------------------


@pytest.mark.sampled(3)
@pytest.mark.parametrize("order", list(permutations(["crash", "twice", "outage", "poison", "slow"]))[::7])
def test_each_trouble_gets_its_result_and_its_credit_in_any_order(visitor, order):
    for trouble in order:
        visitor.press(CAUSES[trouble].replace("A", "B" if trouble == "crash" else "C"))
        watch_until_held(visitor)
        assert HARMS[trouble] in visitor.caption
    assert (visitor.found, visitor.green) == (set(TROUBLES), set())


def test_all_troubles_at_once_get_credit_and_so_do_fixes_that_are_switched_by_hand(visitor):
    visitor.press("crash A", "freeze B", "submit broken", "submit slow", "bank off")
    visitor.wait(4)
    visitor.press("bank on", "restart A")
    visitor.wait(30)
    visitor.press("wake B")
    visitor.wait(5)
    assert (visitor.found, visitor.green) == (set(TROUBLES), set())

    visitor.press("cure crash on", "submit slow")
    visitor.wait(15)
    assert visitor.green == {"slow"}


def test_a_move_that_needs_leases_gets_them_unless_the_visitor_has_switched_them_off(visitor):
    visitor.press("crash A", "freeze B")
    visitor.wait(6)
    assert visitor.caption.startswith("You made a zombie")
    visitor.press("wake B", "cure lease off", "freeze C")
    visitor.wait(6)
    assert "zombie" not in re.search(r'aria-label="Worker C"[^>]*>', visitor.html)[0]


@pytest.mark.parametrize(
    ("trouble", "moves"),
    [
        ("crash", ["rate 0", "submit slow"]),
        ("crash", ["rule lease 2"]),
        ("outage", ["rule backoff 2"]),
        ("poison", ["rule attempts 2"]),
    ],
)
def test_a_move_brings_back_the_fix_that_the_tour_took_away_if_it_needs_that_fix(trouble, moves):
    world = FrontWorld()
    world.play(f"next {trouble}")
    for move in moves:
        assert TROUBLES[trouble].fix not in world.fixes
        world.play(move)
    assert TROUBLES[trouble].fix in world.fixes


def test_heartbeats_give_a_queue_without_leases_no_time_limit():
    world = FrontWorld(ALL_FIXED)
    for move in ("cure lease off", "crash A"):
        world.play(move)
    world.run(100)
    assert "A" in {job.worker_id for job in world.queue.list_jobs(status="RUNNING")}


def test_without_leases_a_restarted_worker_hands_its_job_back_and_with_them_the_lease_does(visitor):
    cause(visitor, "crash")
    job_id = visitor.followed.id
    visitor.press("play", "restart A")
    assert (visitor.followed.status, f"handed {job_id} back" in visitor.caption) == ("PENDING", True)

    visitor.press("next crash", "crash A", "submit fine", "cure lease on")
    visitor.wait_for("so the queue took", seconds=6)
    assert visitor.green == {"crash"}


# -- the first screen, and the cards -----------------------------------------------------------------------


def main_links(page):
    return [words(text) for text in re.findall(r'<a class="[^"]*\bprimary\b[^>]*>(.*?)</a>', page, re.DOTALL)]


def come_back(visitor, address="/"):
    """Finish a lesson, and open the front page again."""
    visitor.client.post("/progress/finished", data={"lesson": "start_here"})
    visitor.html = visitor.client.get(address).text


def test_a_newcomers_main_button_is_crash(visitor):
    assert (visitor.nudged, main_links(visitor.html)) == (["crash A"], [])


@pytest.mark.slow
def test_somebody_who_only_watches_sees_a_job_back_off_and_die_within_thirty_seconds(visitor):
    dead, has_backed_off = visitor.counts["dead"], False
    for _ in range(30_000 // TICK):
        visitor.post("tick")
        has_backed_off |= "1 backing off" in words(visitor.html)
    assert (has_backed_off, visitor.counts["dead"], visitor.found) == (True, dead + 1, set())


def test_with_reduced_motion_the_clock_waits_for_the_first_press(visitor):
    def tick():
        visitor.app.extensions["visitors"].real_time.advance(TICK)
        form = visitor.fields | {"move": "tick", "still": "1"}
        visitor.html = visitor.client.post(visitor.action, data=form, headers=HTMX).text
        return visitor.world.clock.now()

    assert (tick(), tick(), visitor.nudged) == (25_000, 25_000, ["crash A"])
    visitor.press("crash A")
    assert tick() == 25_000 + TICK


@pytest.mark.parametrize("cards", ["", "twice-cured.crash-cured"])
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
    assert visitor.nudged == ["crash A"]


def test_a_lessons_frame_has_no_course_to_continue_and_its_zombie_pays_twice(visitor):
    come_back(visitor, "/play")
    assert visitor.caption.startswith("Start here")
    visitor.press("freeze B")
    watch_until_held(visitor)
    assert visitor.caption.startswith("Paid twice!")


@pytest.mark.parametrize(
    ("cards", "found", "fixed"),
    [
        ("backlog.crash.dead.storm.twice.zombie", "crash outage poison twice zombie", ""),
        (
            "backlog-cured.crash-cured.dead-cured.storm-cured.twice",
            "crash outage poison twice",
            "crash outage poison",
        ),
    ],
)
def test_a_cookie_of_an_earlier_release_keeps_each_card_that_has_a_successor(visitor, cards, found, fixed):
    open_with_cookie(visitor, cards)
    assert (visitor.found, visitor.green) == (set(found.split()), set(fixed.split()))


def list_card_links(page):
    cards = re.findall(r'<p id="learn-\w+".*?</p>', page, re.DOTALL)
    return [(*re.findall(r'href="([^"]+)"', card), "✓" in card) for card in cards]


@pytest.mark.slow
def test_each_card_leads_to_its_lesson_and_task_and_has_a_tick_once_that_task_has_passed(tmp_path):
    page = Page(tmp_path, "your_own_queue", task=2)
    client = page.client
    lessons = [
        f"/lessons/{name}"
        for name in (
            "leases_and_expiry",
            "zombies_and_fencing",
            "zombies_and_fencing",
            "backoff_and_jitter",
            "dead_letters",
            "heartbeats",
        )
    ]
    tasks = [
        *(f"/build?task={task}" for task in (2, 3, "pay", 4, 5)),
        "/build?exercise=your_queue_grows&amp;task=1",
    ]
    assert list_card_links(client.get("/").text) == list(zip(lessons, tasks, [False] * 6, strict=True))
    page.run(after_task(2))
    assert [has_tick for *_, has_tick in list_card_links(client.get("/").text)] == [True, *[False] * 5]


def test_the_code_runs_as_printed(client):
    lines = re.findall(r"<code data-line=[^>]*>(.*?)</code>", client.get("/").text)
    source = "\n".join(unescape(re.sub(r"<[^>]+>", "", line)) for line in lines)
    program = f"{source}\nprint(queue.view('J1').status)"
    ran = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert ran.stdout.splitlines()[1::2] == ["pay $20 with key J1", "SUCCEEDED"]
    assert sorted(re.findall(r"# (\d)\.", source)) == list("123456")


# -- captions against pictures -----------------------------------------------------------------------------


def claims(visitor):
    """Return patterns of what a caption can say, each with a check of the picture's HTML or of the queue."""
    html, moves, world = visitor.html, visitor.moves, visitor.world
    queue, fixes = world.queue, world.fixes
    text = " ".join(re.sub(r"<[^>]*>", "", html.partition('id="scene"')[2]).split())
    faces = dict(re.findall(r'aria-label="Worker (\w)"[^>]*data-state="(\w+)"', html))
    hands = {who: job for job, who in re.findall(r"Follow (J\d+), which (\w) is working on", html)}
    is_down, has_leases = "bank on" in moves, Fix.LEASE in fixes
    ledger = {(payment.lease.job_id, payment.lease.worker_id, payment.verdict) for payment in world.bank.ledger}

    def outcomes(job):
        return [(attempt.worker_id, attempt.outcome) for attempt in queue.history(job)]

    return {
        r"(\w) is frozen": lambda who: f"wake {who}" in moves,
        r"([ABC]) (?:crashed|is still down)": lambda who: faces[who] == "crashed",
        r"^Worker (\w) .*Leases are on": lambda who: has_leases and f"{who} has " in text,
        r"Without leases, no other|will wait forever": lambda: not has_leases,
        r"(\w) woke up, and": lambda who: f"freeze {who}" in moves,
        r"(\w) doesn't know that (?:the queue took|its lease)": lambda who: faces[who] == "zombie",
        r"worker (\w) doesn't know .* (J\d+) back": lambda who, job: hands[who] == job,
        r"Now wake ([ABC])": lambda who: f"wake {who}" in moves,
        r"(J\d+), then (\w) paid it again": lambda job, who: (job, who, "again") in ledger,
        r"ignored (\w)'s payment of invoice (J\d+)": lambda who, job: (job, who, "ignored") in ledger,
        r"(J\d+) is lost.* that (\w) is still": lambda job, who: outcomes(job) == [(who, None)],
        r"saved (J\d+)\. When (\w)'s .* (\w) got": lambda job, who, heir: (
            outcomes(job) == [(who, "expired"), (heir, "succeeded")]
        ),
        r"(?:its old|score stays) (\d+\W\d+)": lambda score: (
            queue.view(visitor.world.trial.job_id).result == score
        ),
        r"gave up on (?:\w+ )?(J\d+) after (\d+)": lambda job, attempts: (
            (queue.view(job).status, queue.view(job).attempts) == ("DEAD", int(attempts))
        ),
        r"(\d+) good invoices? died": lambda dead: visitor.counts["dead"] >= int(dead),
        r"(J\d+) will never end": lambda job: (
            Fix.DEAD_LETTERS not in fixes and queue.view(job).status != "DEAD"
        ),
        r"(J\d+) finished in one attempt": lambda job: [end for _, end in outcomes(job)] == ["succeeded"],
        r"(J\d+) takes 7 s.* all 4": lambda job: [end for _, end in outcomes(job)] == ["expired"] * 4,
        r"retries (?:immediately|without any delay)": lambda: Fix.BACKOFF not in fixes,
        r"no limit on attempts|never gives up": lambda: Fix.DEAD_LETTERS not in fixes,
        r"but tokens are off": lambda: Fix.TOKEN not in fixes,
        r"The bank is (?:still )?down|The same outage": lambda: is_down,
        r"The outage lasts 8 s": lambda: visitor.world.trial is not None,
        r"^The bank is (?:up|back)|Switch the bank off": lambda: not is_down,
        r"circuit breaker paused": lambda: bool(queue.paused()),
        r"^(?:About )?(\d) jobs? arrives? per second": lambda said: int(said) == visitor.world.jobs_a_second,
        r"press Next": lambda: "next" in moves,
        r"[Pp]ress (Crash|Freeze)": lambda verb: f"{verb.lower()} A" in visitor.nudged,
        r"six ways": lambda: visitor.green == set(TROUBLES),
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
    for job_id, state in re.findall(r'"Follow \w+ [^",]*?(J\d+)[^",]*, (\w+)', html):
        if visitor.world.queue.view(job_id).status.lower() != state.replace("done", "succeeded"):
            found.append(f"{job_id} isn't {state}")
    if len(re.findall(r"chip at-lease", html)) != visitor.counts["running"]:
        found.append("a running job isn't drawn")
    return found


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("seed", [*range(2), *(pytest.param(n, marks=pytest.mark.long) for n in range(2, 60))])
def test_whatever_is_pressed_each_caption_is_true_of_its_picture(visitor, seed, caplog):
    dice = random.Random(seed)  # noqa: S311 - a walk, no secret
    if seed % 3 == 1:
        open_with_cookie(visitor, ALL_FIXED)  # so that every switch is there
    made = []
    for _ in range(80):
        buttons = [move for move in visitor.moves if not move.startswith(("show J", "pause", "step"))]
        free = [move for move in buttons if not move.startswith("next")]
        made.append(
            dice.choice(dice.choice([buttons, free, free, visitor.moves, *[visitor.nudged or free] * 2]))
        )
        found_before = visitor.found
        visitor.press(made[-1])
        assert contradictions(visitor) == [], made
        for _ in range(dice.choice([0, 1, 4, 14])):
            visitor.post("tick", after=3 * TICK)
            assert contradictions(visitor) == [], made
        assert visitor.caption
        assert visitor.found >= found_before
        assert "twice" in visitor.found or not visitor.world.bank.paid_twice
        assert "outage" in visitor.found or not visitor.world.bank.missed_calls
    assert caplog.records == []  # the queue only logs what a subscriber raises
