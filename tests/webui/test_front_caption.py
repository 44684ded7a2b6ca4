"""What the front page's caption says and offers, decided from a world alone."""

import pytest

from tests.webui.pages import words
from webui.front.advice import Advice
from webui.front.caption import News
from webui.front.messages import render_message
from webui.front.picture import build_picture_context
from webui.front.troubles import TROUBLES
from webui.front.world import FrontWorld

ALL_CURED = ".".join(f"{trouble}-cured" for trouble in TROUBLES)
PAID_TWICE = "freeze A; 8; wake A; hold"


def picture_after(script, cards="", **page):
    """Play moves on a new world. A number waits that many seconds, and "hold" until the clock is held."""
    world = FrontWorld(cards)
    for move in filter(None, script.split("; ")):
        if move == "hold":
            world.run(200)
            assert world.caption.spotlight
        elif move.isdigit():
            world.run(5 * int(move))
        else:
            world.play(move)
    return build_picture_context(world, **page)


@pytest.mark.parametrize(
    ("script", "hue", "subject", "button"),
    [
        ("", "prompt", "", ""),
        ("freeze A", "", "", ""),
        ("pause; rate 0; 9; freeze A", "", "", "next"),
        ("freeze A; 8", "ghost", "", ""),
        (PAID_TWICE, "dead", "twice", "carry on"),
        (f"{PAID_TWICE}; cure twice on", "dead", "twice", "again"),
        (f"{PAID_TWICE}; cure twice on; again", "prompt", "", ""),
        (f"{PAID_TWICE}; cure twice on; again; hold", "ok", "", "next"),
        ("crash A; hold", "dead", "crash", "carry on"),
        ("crash A; cure crash on; hold", "dead", "crash", "next"),
        ("submit broken", "", "", ""),
        ("submit fine", "", "", "next"),
        ("bank off", "", "", ""),
        ("bank off; 5", "dead", "", ""),
        ("bank off; hold", "dead", "storm", "carry on"),
        ("bank off; bank on", "", "", "next"),
        ("rate 5", "", "", ""),
        ("rate 0", "", "", "next"),
        ("rate 5; hold; play; 30", "prompt", "backlog", "next"),
        ("cure dead on", "", "dead", "next"),
    ],
)
def test_the_hue_the_cure_and_the_button_fit_the_news(script, hue, subject, button):
    advice = picture_after(script)["advice"]
    assert (advice.hue, advice.trouble_to_fix, advice.button) == (hue, subject, button)


@pytest.mark.parametrize(
    ("what", "hue", "subject"),
    [("rejected", "ghost", "zombie"), ("accepted", "dead", "zombie"), ("zombie", "ghost", "")],
)
def test_the_token_check_is_offered_once_a_zombie_has_reported(what, hue, subject):
    advice = Advice(FrontWorld(), News(what, worker="A"))
    assert (advice.hue, advice.trouble_to_fix) == (hue, subject)


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("script", "ending"),
    [
        ("", "Start here: press Freeze on a worker."),
        ("cure storm on", "Circuit breaker: on. Now switch the bank off."),
        ("bank off; cure storm on", "Now watch the workers try to pay while the bank is down."),
        ("bank off; rate 0; cure storm on", "Now add a job while the bank is down."),
        ("rate 5; cure backlog on", "Now watch the number of pending jobs."),
        ("bank off; cure twice on", "Now switch the bank on, so that a zombie worker can pay its invoice."),
        (
            "cure crash on; cure twice on",
            "Now switch heartbeats off, so that a zombie worker finishes its job.",
        ),
        ("crash A; crash B; crash C; cure crash on", "Heartbeats: on. Now restart a crashed worker."),
        ("freeze A; freeze B; freeze C; cure crash on", "Heartbeats: on. Now wake a frozen worker."),
        ("crash A; crash B; cure dead on", "Now restart A and B. Then add a broken job."),
        ("cure dead off", "Fail fast: off."),
        ("freeze A; 8; cure zombie off", "any worker complete a job. Now wake A."),
        ("freeze A", "its time limit for the job."),
        ("pause; rate 0; 9; freeze A", "A is frozen, but it wasn't running a job."),
        ("crash A", "A crashed. Watch its lease expire."),
        ("pause; rate 0; 9; crash A", "A crashed, but it wasn't running a job."),
        ("freeze A; wake A", "Its lease hasn't expired yet."),
        ("freeze A; 5", "Wait until another worker pays the invoice."),
        ("freeze A; 8", "has paid the invoice. Now wake A."),
        ("freeze A; 8; wake A", "Worker A woke up, and continues where it stopped."),
        ("submit broken", "the delay doubles after each failure."),
        ("rule attempts 2; submit broken", "but the queue doesn't know that."),
        ("cure dead on; submit broken", "Watch it fail."),
        ("rate 0; bank off", "The bank is down. Add a job to see what happens."),
        ("bank off; bank on", "Invoices can be paid again."),
        ("rate 5", "5 jobs arrive per second. Watch the pending jobs."),
        ("rate 0", "No new jobs are arriving."),
        ("rule lease 2", "An invoice takes longer to pay, so watch the bank."),
        ("rule lease 10", "see how long its job is stuck."),
        ("cure crash on; rule lease 2", "once you switch heartbeats off."),
        ("rule attempts 2", "waits 1 s between them. Add a broken job to see the retries."),
        ("rule backoff 2", "waits 2 s, 4 s, then 8 s between them. Add a broken job to see the retries."),
        ("rule backoff 0", "with no delay between them. Add a broken job to see the retries."),
        (PAID_TWICE, "The queue rejected A's report, but can't undo the payment. Switch the fix on."),
        (f"cure zombie off; {PAID_TWICE}; play; 2", "the queue accepted A's late report."),
        (
            f"{PAID_TWICE}; cure twice on",
            "Press Try again to replay what just happened, this time with the fix.",
        ),
        (f"{PAID_TWICE}; cure twice on; again; hold", "The queue rejected the late report."),
        (
            "crash A; cure crash on; hold",
            "A got the job before you switched heartbeats on. Pressing Next restarts A.",
        ),
        ("crash A; hold; play", "Restart A, or press Next."),
        ("crash A; hold; cure crash on; again; hold", "renews a short lease every 0.4 s."),
        ("submit broken; hold; cure dead on; again", "which fails only once."),
        ("submit broken; hold; cure dead on; again; hold", "which a retry would have saved."),
        ("cure dead on; submit broken; hold", "a good job is lost."),
        ("rate 5; hold; play; 30", "Lower the rate of new jobs, or switch this fix on."),
        (
            "rate 5; hold; crash A; hold; play; 30; freeze B; wake B; 3",
            "Restart the worker, and lower the rate of new jobs.",
        ),
        ("rate 5; hold; cure backlog on; again; hold", "until fewer than 7 jobs are ready to run."),
        ("rate 0; 9; crash A; crash B; restart B", "A is still down. Restart the worker, or press Next."),
        (
            "rate 0; 9; bank off; crash B; restart B",
            "The bank is still down. Switch the bank on, or press Next.",
        ),
        ("bank off", "The bank is down. Watch the invoice jobs."),
        ("cure storm on; bank off; hold", "until the bank is up again."),
        ("bank off; hold; cure storm on; again; 7", "the circuit breaker lets the waiting invoices run."),
        ("bank off; hold; cure storm on; again; hold", "has paid 6 of 6."),
        ("rate 0; 9; pause; submit fine; cancel", "You cancelled 1 pending job. Running jobs aren't affected."),
    ],
)
def test_the_message_fits_the_world(script, ending):
    picture = picture_after(script)
    assert words(f"{picture['message']} {picture['reminder']}").endswith(ending)


@pytest.mark.parametrize(
    ("script", "said"),
    [
        (PAID_TWICE, "Paid twice!</b> C paid invoice J28, then A paid it again. The queue rejected"),
        (f"cure zombie off; {PAID_TWICE}", "then A paid it again."),
        ("freeze A; 8; cure twice on; wake A; hold", "The first payment had no idempotency key."),
        (f"{PAID_TWICE}; cure twice on; again; hold", "Paid once."),
    ],
)
def test_an_invoice_that_comes_twice_is_explained(script, said):
    assert said in picture_after(script)["message"]


@pytest.mark.parametrize(("moves", "is_compared"), [("hold", True), ("hold; play", False)])
def test_the_comparison_is_shown_only_while_the_replays_end_is_held(moves, is_compared):
    advice = picture_after(f"crash A; hold; cure crash on; again; {moves}")["advice"]
    assert bool(advice.measured_changes) is is_compared


@pytest.mark.parametrize(
    ("cards", "page", "asked", "has_ended", "said"),
    [
        ("", {}, "zombie", False, "Start here"),
        ("zombie.twice", {}, "crash", False, "crash a busy worker."),
        (ALL_CURED, {}, "", True, "You broke the queue in six ways"),
        (ALL_CURED, {"is_forgotten": True}, "", False, "too many visitors. The fixes that you unlocked"),
        ("", {"is_forgotten": True, "is_on_site": True}, "zombie", False, "Your browser stopped Python"),
        ("", {"waits_for_python": True}, None, False, ""),
    ],
)
def test_a_new_world_asks_for_the_next_trouble_and_has_no_button(cards, page, asked, has_ended, said):
    picture = picture_after("", cards, **page)
    advice = picture["advice"]
    assert advice.is_running_normally == (asked is not None)
    assert (advice.suggested_trouble, advice.has_tour_ended, advice.button) == (asked or "", has_ended, "")
    assert said in picture["message"]


@pytest.mark.parametrize("what", ["cancelled", "not cancelled", "crash"])
def test_a_message_escapes_the_names_in_it(what):
    assert "<blink>" not in render_message(Advice(FrontWorld(), News(what, job_id="<blink>", worker="<blink>")))
