"""What the front page's caption says and offers in free play, decided from a world alone."""

import pytest

from tests.webui.front_visitor import world_in_free_play
from tests.webui.pages import words
from webui.front.advice import Advice
from webui.front.caption import News
from webui.front.messages import render_message
from webui.front.picture import build_picture_context
from webui.front.troubles import TROUBLES
from webui.front.world import FrontWorld

ALL_CURED = ".".join(f"{trouble}-cured" for trouble in TROUBLES)
PAID_TWICE = "freeze A; 8; wake A; hold"


def world_after(script):
    """Play moves in free play. A number waits that many seconds, and "hold" until the clock is held."""
    world = world_in_free_play()
    for move in script.split("; "):
        if move == "hold":
            world.run(200)
            assert world.caption.spotlight
        elif move.isdigit():
            world.run(5 * int(move))
        else:
            world.play(move)
    return world


def picture_after(script):
    return build_picture_context(world_after(script))


@pytest.mark.parametrize(
    ("script", "hue", "subject", "offers_next"),
    [
        ("freeze A", "", "", False),
        ("cure lease off; freeze A", "", "", True),
        ("pause; rate 0; 15; freeze A", "", "", True),
        ("freeze A; 8", "ghost", "", False),
        (PAID_TWICE, "dead", "twice", False),
        ("cure twice on; freeze A; 8; wake A; 3", "ok", "", True),
        ("freeze A; 8; cure twice on; wake A; hold", "dead", "", True),
        ("submit slow; 7", "ghost", "slow", False),
        ("submit broken; 15", "dead", "", True),
        ("submit fine", "", "", True),
    ],
)
def test_the_hue_the_fix_and_the_button_fit_the_news(script, hue, subject, offers_next):
    advice = picture_after(script)["advice"]
    assert (advice.hue, advice.trouble_to_fix, advice.offers_next) == (hue, subject, offers_next)


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("script", "ending"),
    [
        ("cure storm on", "Circuit breaker: on. After a failed call, invoices pause until the bank is up."),
        ("cure dead off", "Fail fast: off."),
        ("crash A; crash B; cure dead off", "A is still down. B is still down."),
        ("freeze A", "so watch the job's time limit."),
        ("cure lease off; crash A", "no other worker gets the job."),
        ("pause; rate 0; 15; freeze A", "A is frozen, but it wasn't running a job."),
        ("pause; rate 0; 15; crash A", "A crashed, but it wasn't running a job."),
        ("crash A; 6", "so the queue took J28 back. A is still down."),
        ("freeze A; 5", "Wait until another worker pays the invoice."),
        ("freeze A; submit fine; 12", "has paid the invoice. Now wake A."),
        ("freeze A; 8", "has paid the invoice. Now wake A."),
        ("freeze A; 8; wake A", "Worker A woke up, and continues where it stopped."),
        ("cure crash on; 3; freeze A; 8; wake A; 1", "late heartbeat, so A stopped working on invoice J37."),
        ("submit broken", "which fails every time. Watch its attempts."),
        ("cure dead on; submit broken; 5", "after one attempt, and set it aside."),
        ("submit slow; 7", "was still working on it."),
        ("rate 0; bank off", "The bank is down. Add a job to see what happens."),
        ("bank off", "The bank is down. Watch the invoice jobs."),
        ("bank off; bank on", "Invoices can be paid again."),
        ("cure storm on; bank off; 5", "paused all invoices until the bank is up again."),
        ("rate 5", "5 jobs arrive per second. Watch the pending jobs."),
        ("rate 0", "No new jobs are arriving."),
        ("rule lease 2", "An invoice takes longer to pay, so watch the bank."),
        ("rule lease 10", "see how long its job is stuck."),
        ("cure crash on; rule lease 2", "while leases are on and heartbeats are off."),
        ("rule attempts 2", "waits 1 s between them."),
        ("rule backoff 2", "waits 2 s, 4 s, then 8 s between them."),
        ("rule backoff 0", "with no delay between them."),
        ("cure backoff off; rule attempts 2", "2 attempts, with no delay between them."),
        ("cure letters off; rule backoff 2", "a job's attempts have no limit."),
        ("freeze A; wake A", "Its lease hasn't expired yet, so it isn't a zombie."),
        (PAID_TWICE, "then A paid it again. The queue rejected A's report, but can't undo the payment."),
        (f"cure zombie off; {PAID_TWICE}", "then A paid it again."),
        ("freeze A; 8; cure twice on; wake A; hold", "The first payment had no idempotency key."),
        (
            "rate 0; 15; pause; submit fine; cancel",
            "You cancelled 1 pending job. Running jobs aren't affected.",
        ),
    ],
)
def test_the_message_fits_the_world(script, ending):
    assert words(str(picture_after(script)["message"])).endswith(ending)


@pytest.mark.parametrize(
    ("cards", "page", "asked", "has_ended", "said"),
    [
        ("", {}, "crash", False, "Start here"),
        ("crash-cured.zombie.twice", {}, "zombie", False, "Press Freeze,"),
        (ALL_CURED, {}, "", True, "You broke the queue in six ways"),
        (ALL_CURED, {"is_forgotten": True}, "", False, "too many visitors. The fixes that you unlocked"),
        ("", {"is_forgotten": True, "is_on_site": True}, "crash", False, "Your browser stopped Python"),
        ("", {"waits_for_python": True}, "", False, ""),
    ],
)
def test_a_new_world_asks_for_the_next_trouble(cards, page, asked, has_ended, said):
    picture = build_picture_context(FrontWorld(cards), **page)
    advice = picture["advice"]
    assert (advice.suggested_trouble, advice.has_tour_ended) == (asked, has_ended)
    assert said in picture["message"]


@pytest.mark.parametrize("what", ["cancelled", "not cancelled", "taken back"])
def test_a_message_escapes_the_names_in_it(what):
    assert "<blink>" not in render_message(Advice(FrontWorld(), News(what, job_id="<blink>", worker="<blink>")))


def test_a_freeze_while_the_clock_is_held_adds_no_job():
    world = world_after(PAID_TWICE)
    newest = world.queue.list_jobs(limit=1)[0].id
    world.play("freeze A")
    assert world.workers["A"].state == "frozen"
    assert world.queue.list_jobs(limit=1)[0].id == newest
