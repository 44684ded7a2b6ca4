"""Free play on the learner's own queue: the presses, the captions, the goals, and what a save replays."""

import random
import re
import sys
from types import SimpleNamespace

import pytest

from exercises.grader.judging.answer_session import Answer
from exercises.grader.process import browser_answer, watchdog
from tests.cases import slow
from tests.exercises.browser_grading import timer_ticks
from tests.exercises.own_queue_stages import after_task
from tests.webui.own_queue_tab import EXERCISE, FILE, HAS_HELD, KEYED, Tab, ending_of, frames_of, with_pay
from tests.webui.pages import words
from webui.workbench.scenes import plays
from webui.workbench.scenes.picture import build_scene_context
from webui.workbench.scenes.plays import MAX_RUNNING_PLAYS, FreePlaySessions

ZOMBIE = (1, "freeze A", 9, "wake A", 2)
RESCUE = ("bank off", 6, "bank on", "redrive", 8)


class Player:
    """Makes moves in one play. A number stands for so many presses of "+1 s"."""

    def __init__(self):
        self.plays = FreePlaySessions()
        self.captions = []

    def save(self, source):
        self.revision = SimpleNamespace(id=object(), answer=Answer(source, FILE))
        return self.do("tick")

    def do(self, *moves):
        for move in moves:
            for each in ["step"] * move if isinstance(move, int) else [move]:
                self.state = self.plays.get_or_create("tab").handle_move(EXERCISE, self.revision, each)
                caption = self.state.frame.caption
                self.captions.append(f"{caption.hue}: {caption.headline} {caption.text}".strip())
        return self.captions[-1]

    def has_read(self, beginning):
        return any(caption.startswith(beginning) for caption in self.captions)


@pytest.fixture
def player():
    player = Player()
    yield player
    player.plays.get_or_create("tab").close()


@pytest.mark.slow
def test_a_learner_reaches_the_three_goals_and_the_end_says_what_the_run_survived(player):
    player.save(with_pay(KEYED))
    assert player.do(*ZOMBIE).startswith(
        "ok: Invoice J1 was sent again, but paid only once. The bank had already seen the key 'J1'"
    )
    assert player.has_read(": Worker A became a zombie. Your `poll` gave job J1 to")
    assert player.plays.goals == {"zombie"}

    player.do(*RESCUE[:-1])
    assert player.has_read("dead: Your `view` said that job J")
    assert player.plays.goals == {"zombie"}
    player.do(RESCUE[-1])
    assert player.has_read("ok: You rescued invoice J")
    assert player.plays.goals == {"zombie", "rescue"}

    ending = player.do("crash B", "restart B", "submit broken", 40)
    survived = "1 crash, 1 zombie, 1 outage and 1 poison job"
    assert ending == f"ok: Your queue survived {survived}. The bank paid 33 invoices: 0 paid twice, 0 unpaid."
    assert player.state.is_over

    player.save(with_pay("bank.pay(lease)"))
    assert player.state.is_replaying
    assert player.do(12).startswith(
        "dead: Without a key, invoice J1 was paid twice."
    )  # the replayed "bank off" doesn't hide that
    assert player.plays.goals == {"zombie", "rescue", "twice"}
    assert re.match(f"dead: The minute is over: . paid twice, 0 unpaid. This run had {survived}", player.do(50))


@pytest.mark.parametrize(
    ("source", "moves", "ending"),
    [
        slow(
            with_pay(KEYED),
            (),
            ": The minute is over: 0 paid twice, 0 unpaid. Nothing went wrong in this simulation.",
        ),
        slow(
            with_pay(KEYED),
            ("bank off",),
            (
                "run: .* 0 paid twice, 33 unpaid. This run had 1 outage. "
                "Unfinished jobs, according to your `view`: 33 DEAD."
            ),
        ),
        slow(with_pay("bank.pay(lease, key=1)"), (), "dead: The minute is over: 0 paid twice, 32 unpaid."),
        (
            with_pay(KEYED),
            ("tick", "freeze A", 2, "play", "tick", "wake A"),
            "ok: Your queue survived 1 zombie.",
        ),
        slow(
            with_pay("bank.pay(lease)"), (1, "freeze A"), "run: .* had 1 zombie. A still had a job at the end."
        ),
        slow(
            with_pay("bank.pay(lease)"), (1, "freeze A", 58, "wake A"), "run: .* A still had a job at the end."
        ),
        slow(
            with_pay(KEYED),
            ("crash A", "crash B", "crash C"),
            "run: .* unpaid. Unfinished jobs, according to your `view`:",
        ),
        slow(
            after_task(1), (1, "crash A"), "run: .* 1 unpaid. This run had 1 crash. .* your `view`: 1 RUNNING."
        ),
        slow(
            with_pay(KEYED, after_task(2)),
            ZOMBIE,
            "dead: .* 0 paid twice, 0 unpaid. .* accepted 1 late report.",
        ),
    ],
    ids=[
        "no press",
        "no bank",
        "one key",
        "just too late",
        "frozen",
        "just woken",
        "no worker",
        "no expiry",
        "no tokens",
    ],
)
def test_only_a_run_that_met_trouble_and_came_through_is_praised(player, source, moves, ending):
    player.save(source)
    assert re.match(ending, player.do(*moves, 60))


@pytest.mark.parametrize(
    ("source", "moves", "said"),
    [
        slow(after_task(0), (), "run: You haven't implemented `submit` yet."),
        slow(after_task(2), ("bank off", 1), "run: You haven't implemented `fail` yet."),
        slow(after_task(4), ("redrive",), "run: You haven't implemented `dead_letters` yet."),
        (after_task(1), (1, "crash A", 8), "dead: Job J1 got stuck."),
        (after_task(2), ZOMBIE, "dead: Your queue didn't reject a zombie."),
        (after_task(3), (1, "crash A", 7), ": Your `poll` gave job J1 to"),
        (
            after_task(3),
            ("freeze B", "freeze C", 2, "play", "tick", "tick", "crash A", "restart A", 7),
            "dead: Without a key, invoice J1 was paid twice. Worker A called",
        ),
        (after_task(5), ("redrive",), ": Your `dead_letters` returned no jobs."),
        (after_task(5), ("submit broken", 8, "redrive"), ": Your `retry_dead` accepted J2. Someone repaired 1"),
        (
            with_pay("bank.pay(lease, key=1)"),
            (4,),
            "dead: Invoice J2 was never paid. The bank ignored the payment, because invoice J1",
        ),
        slow(with_pay("while True: pass"), (3,), "dead: Your `pay` didn't return."),
        slow("def (", (1,), "dead: Your queue can't start. Python cannot read the file"),
    ],
    ids=lambda value: value[:30] if isinstance(value, str) and "\n" not in value else "",
)
def test_a_caption_says_what_the_calls_returned(player, source, moves, said):
    player.save(source)
    player.do(*moves)
    assert player.has_read(said)


@pytest.mark.slow
def test_no_job_is_called_stuck_while_nobody_polls(player):
    player.save(after_task(3))
    assert player.do(1, "crash A", "crash B", "crash C", 10).startswith(": You crashed worker C.")


@pytest.mark.slow
def test_an_invoice_is_lost_only_once_its_zombie_can_no_longer_pay_it(player):
    player.save(with_pay("if lease.attempt == 1:\n    bank.pay(lease)"))
    player.do(1, "freeze A", 12)
    assert player.state.frame.views["J1"].status == "SUCCEEDED"
    assert player.state.frame.bank.lost == []
    player.do("wake A", 2)
    assert "J1" not in player.state.frame.bank.unpaid


@pytest.mark.slow
def test_lesser_news_leaves_time_to_read_a_result(player):
    player.save(with_pay("bank.pay(lease, key=1)", after_task(3)))  # nearly every invoice is a result
    player.do(1, "crash A", "restart A", "play", *["tick"] * 40)
    assert not player.has_read(": Your `poll` gave job J1")
    assert len([out for out in player.state.frame.hand_outs if out.lease.job_id == "J1"]) == 2


@pytest.mark.slow
def test_a_replay_slows_down_for_a_result(player):
    player.save(with_pay(KEYED))
    player.do(*ZOMBIE, 10, "crash B", "again", "tick")
    assert player.state.frame.now == 600
    player.do(11, "play")
    before = player.state.frame.now
    assert player.do("tick").startswith("ok: Invoice J1 was sent again")
    assert player.state.frame.now == before + 200


@pytest.mark.slow
def test_different_keys_do_not_count_as_a_removed_key(player):
    player.save(with_pay("bank.pay(lease, key=lease.token)"))
    assert player.do(*ZOMBIE).startswith("dead: Invoice J1 was paid twice.")
    assert player.plays.goals == {"zombie"}


@pytest.mark.slow
def test_a_crash_happens_inside_the_payment_and_resets_the_workers_variables(player):
    player.save(with_pay(f"print(lease.job_id, len(SEEN))\nSEEN.add(1)\n{KEYED}\nprint('paid')", after_task(3)))
    player.do("freeze B", "freeze C", 1, "crash A", "restart A")
    assert player.state.frame.printed == "J1 0\n"
    assert player.state.frame.bank.payments == {}
    player.do(7)
    assert re.fullmatch(r"J1 0\nJ\d 0\npaid\n", player.state.frame.printed)


@pytest.mark.slow
def test_a_press_that_does_not_apply_changes_nothing(player):
    player.save(after_task(3))
    said = player.do(1, "crash A")
    assert player.do("crash A", "freeze A", "wake A", "restart B", "bank on", "freeze Z", "") == said
    assert [worker.state for worker in player.state.frame.workers] == ["crashed", "awake", "awake"]


@pytest.mark.slow
def test_presses_outlive_a_typo_and_a_new_press_takes_over(player):
    player.save(after_task(3))
    player.do(1, "freeze A", 5, "crash B")
    player.save("def (")
    player.save(after_task(3))
    player.do("tick", "tick", "submit fine", 6)
    assert [worker.state for worker in player.state.frame.workers] == ["frozen", "awake", "awake"]
    assert player.state.presses == 2
    player.do("reset")
    assert (player.state.frame.now, player.state.presses) == (0, 0)


def test_a_redriven_broken_job_is_fixed_and_no_longer_drawn_as_broken(player):
    player.save(after_task(5))
    player.do("submit broken", 12)
    (job_id,) = player.state.frame.broken
    assert player.state.frame.views[job_id].status == "DEAD"
    player.do("redrive")
    assert player.state.frame.broken == set()
    player.do(6)
    assert player.state.frame.views[job_id].status == "SUCCEEDED"


@pytest.mark.slow
def test_a_minute_takes_a_limited_number_of_presses(player, monkeypatch):
    monkeypatch.setattr(plays, "MAX_PRESSES", 2)
    player.save(after_task(3))
    player.do(*["submit fine"] * 3)
    assert list(player.state.frame.views) == ["J1", "J2", "J3"]


@pytest.mark.slow
def test_no_folder_outlives_its_run(player, tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    player.save(after_task(3))
    player.save(after_task(4))
    assert len(list(tmp_path.iterdir())) == 1
    for name in range(MAX_RUNNING_PLAYS):
        player.plays.get_or_create(str(name))
    assert list(tmp_path.iterdir()) == []

    assert (
        player.do("tick")
        == ": This simulation was stopped. Only 3 browser tabs can run free play at the same time."
    )
    assert list(tmp_path.iterdir()) == []
    assert "Three workers use" in player.do("again")


@pytest.mark.slow
def test_the_page_names_what_a_goal_needs_and_keeps_a_goal_over_a_reload(tmp_path):
    tab = Tab(tmp_path, "/build?task=play")
    tab.save(after_task(3))
    tab.post()
    tab.post("pause")
    tab.wait_for("first pass")
    assert re.findall(r"first pass task (\d)", words(tab.html)) == ["5"]
    assert "Your file has no pay function yet" in words(tab.html)

    for move in "step", "freeze A", *["step"] * 6, "wake A", "step", "step", "show J1":
        tab.post(move)
    assert "view J1" in words(tab.html)
    assert 'data-found="zombie"' in tab.client.get("/build?task=play").text
    assert "60 s left" in tab.post("reset")


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="a timer's signal stands in for Pyodide's")
def test_the_last_step_and_free_play_need_no_process(player, monkeypatch):
    monkeypatch.setattr(browser_answer, "IN_BROWSER", True)
    monkeypatch.setattr(browser_answer, "AnswerProcess", None)
    monkeypatch.setattr(watchdog, "_call_periodically", timer_ticks)
    assert ending_of(frames_of(with_pay(KEYED))).startswith(HAS_HELD)
    player.save(with_pay(KEYED))
    assert player.do(*ZOMBIE, 60).startswith("ok: Your queue survived 1 zombie.")


def test_the_counts_add_up_to_the_jobs_whatever_is_pressed(player):
    dice = random.Random(0)  # noqa: S311 - a walk, no secret
    player.save(after_task(5))
    moves = ["submit fine", "submit broken", "freeze A", "wake A", "bank off", "bank on", "redrive", 3, 3]
    for move in dice.choices(moves, k=25):
        player.do(move)
        frame = player.state.frame
        counts = build_scene_context([frame], 0)["counts"]
        submitted = [call for call in frame.calls if call.words.startswith("submit")]
        assert sum(counts[word] for word in ("pending", "running", "done", "dead")) == len(submitted)
