"""Part two's page: its beginning as a copy, each scene's two acts, and the finale."""

import re
from operator import attrgetter
from pathlib import PurePath
from textwrap import indent

import pytest

import jobqueue
from exercises.checking import is_original_unfinished, save
from exercises.course.progress.progress_file import Progress, hash_answer
from exercises.grader.judging import runner
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.records import CheckResult, Result, Verdict
from tests.cases import weekly
from tests.webui.exercise_tab import Page, right
from tests.webui.pages import words
from webui.workbench.scenes.part_two import bad_day
from webui.workbench.scenes.part_two.herd import RetryWave
from webui.workbench.scenes.part_two.picture import build_part_two_context
from webui.workbench.scenes.part_two.recording import SCENES, record_part_two_scene
from webui.workbench.scenes.pay_once import STUB, find_answer_defining_pay

EXERCISE = find("your_queue_grows")
KEYED_PAY = "\ndef pay(bank, lease):\n    bank.pay(lease, key=lease.job_id)\n"


def answer_of(source):
    return Answer(source, PurePath("answer.py"))


def frames_of(source, step):
    answer = answer_of(source)
    return record_part_two_scene(EXERCISE, answer, step, find_answer_defining_pay(answer))


def ending(source, step):
    caption = frames_of(source, step)[-1].caption
    return f"{caption.hue}: {caption.headline} {caption.text}"


def overriding(method, *lines):
    """Return a right answer whose `method` has this body. `inherited()` passes `args` and `options` on."""
    return f"""{right("your_queue_grows")}
import dataclasses
class JobQueue(JobQueue):
    def {method}(self, *args, **options):
        method = super().{method}
        inherited = lambda: method(*args, **options)
{indent(chr(10).join(lines), " " * 8)}
"""


def ignoring(method, option):
    return overriding(method, f"options.pop({option!r}, None)", "return inherited()")


def drawing(wait):
    """Return a right answer with another jitter, from its `backoff`."""
    stand_in = f"types.SimpleNamespace(randint=lambda _, backoff: {wait})"
    return f"{right('your_queue_grows')}\nimport random as real, types\nrandom = {stand_in}\n"


def bars(frames, title):
    (run,) = [run for run in build_part_two_context(frames, len(frames) - 1)["runs"] if run.title == title]
    return run.bars


TROUBLES = {
    "1": "Job J1 started 3 times, and is now DEAD.",
    "2": "The low-priority jobs starve.",
    "3": "Ann got 6 turns while Cy got none.",
    "4": "The bank crashed 4 times.",
    "5": "Ann's order 7 was paid twice.",
    "6": "Your queue lost 5 of 5 jobs.",
    "day": "Your queue didn't handle 6 of 6 problems.",
}


@pytest.mark.slow
@pytest.mark.parametrize("step", SCENES)
def test_part_ones_queue_meets_each_trouble(step):
    assert ending(right("your_own_queue"), step).startswith(f"dead: {TROUBLES[step]}")


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize("step", SCENES)
def test_each_design_holds_in_both_acts_below_its_own_trouble(step):
    for file in [EXERCISE.folder / "solution.py", *sorted(EXERCISE.folder.glob("alternatives/*.py"))]:
        frames = frames_of(file.read_text(encoding="utf-8"), step)
        assert frames[-1].caption.hue == "ok", (file.name, frames[-1].caption)
        assert frames[-1].before.caption.headline == TROUBLES[step]
        assert len([frame for frame in frames if frame.button]) == (1 if step == "day" else 2)


WRONG_IDEAS = {
    "1 renewals_pile_up": "Worker A's lease expires 5.2 s after its last heartbeat.",
    "1 anybody_renews": "Your `renew` didn't reject the zombie.",
    "2 idles_on_an_empty_band": "A worker was idle while jobs were waiting.",
    "2 one_step_when_borrowing": "Band N took band L's turn. Your `poll` returned jobs in the order NNLNNN,",
    "3 turns_lose_their_place": "Bo got 5 turns while Cy got none.",
    "3 fewest_turns_first": "Cy got 3 turns while Ann got none.",
    "4 same_jitter_for_all": "Too many jobs retry together. 200 of 200",
    "4 capped_after_the_draw": "At the maximum backoff, too many jobs retry together.",
    "4 jitter_without_a_cap": "One of 200 failed invoices got a retry delay of",
    "5 equal_content_is_a_repeat": "Ann's order 8 was never paid.",
    "5 key_ends_with_its_job": "Ann's order 7 was paid twice.",
    "5 keys_of_all_tenants": "Bo's order 7 was never paid.",
    "6 success_not_written": "Job J4 ran again.",
    "6 ids_start_over": "Your `submit` returned J1 twice.",
    "6 tokens_start_over": "Your `poll` returned the same token twice.",
}


@pytest.mark.slow
@pytest.mark.sampled(3)
@pytest.mark.parametrize("idea", WRONG_IDEAS)
def test_a_tempting_wrong_idea_fails_in_the_scene(idea):
    step, mistake = idea.split()
    assert ending(EXERCISE.find_mistake(mistake).applied_to(right("your_queue_grows")), step).startswith(
        f"dead: {WRONG_IDEAS[idea]}"
    )


ODD_ANSWERS = {
    "Your `renew` returned a different token.": (
        "1",
        "renew",
        "return dataclasses.replace(inherited(), token='new')",
    ),
    "Your `poll` never returned job J2 for a retry.": (
        "1",
        "renew",
        "lease = inherited()",
        "method(*args[:2], 99_000)",
        "return dataclasses.replace(lease, lease_until=self.time.now() + args[2])",
    ),
    "Band N took band H's turn.": ("2", "__init__", "options['cycle'] = 'HNL'", "inherited()"),
    "Your `__init__` raised `AssertionError`.": (
        "6",
        "__init__",
        "assert not options.get('store')",
        "inherited()",
    ),
    "Your queue forgot job J1.": ("6", "complete", "inherited()", "del self.store[args[0]]"),
}


@pytest.mark.slow
@pytest.mark.parametrize("headline", ODD_ANSWERS)
def test_an_odd_answer_gets_a_true_caption(headline):
    step, *change = ODD_ANSWERS[headline]
    assert ending(overriding(*change), step).startswith(f"dead: {headline}")


def test_the_lanes_show_heartbeats_and_end_without_red():
    frames = frames_of(right("your_queue_grows"), "1")
    assert [bar.words for bar in bars(frames, "Before")] == ["✕ J1"] * 3
    slow, _, frozen, taken_over = bars(frames, "Now")
    assert slow == (0, 200, 3000, "J1", "ok", (600, 1000, 1400, 1800, 2200, 2600, 3000))
    assert (frozen.words, frozen.end, taken_over.hue) == ("frozen", 6000, "ok")


def picture_at(frames, position):
    return build_part_two_context(frames, position % len(frames))


def test_the_cycle_shows_what_each_poll_served_and_what_it_skipped():
    def rounds(frames, position):
        cells = picture_at(frames, position)["rounds"]
        signs = {"skipped": "-", "dead": "!", "": "."}
        return " ".join("".join(signs.get(hue, served) for _, served, hue in turns) for turns in cells)

    frames = frames_of(right("your_queue_grows"), "2")
    assert rounds(frames, 0) == "......"
    assert rounds(frames, -1) == "HHHNNL HHHNNL HHHNNL ---NNL ---N.."
    assert rounds(frames_of(right("your_own_queue"), "2"), -1) == "HHH!!! HHH..."


def test_the_album_waits_only_once_both_mails_have_bars_and_marks_their_arrival():
    frames = frames_of(right("your_queue_grows"), "3")
    pause = next(position for position, frame in enumerate(frames) if frame.button == "Send more emails")
    now = picture_at(frames, pause)["runs"][-1]
    assert {bar.words for bar in now.bars if bar.end - bar.start >= 800} == {"Ann", "Bo", "Cy"}
    assert now.arrivals == {1400: ["Bo", "Cy"]}


@pytest.mark.slow
def test_the_finale_has_a_color_for_each_tenant_and_band_and_marks_when_bo_arrived():
    now = picture_at(frames_of(right("your_queue_grows"), "day"), -1)["runs"][-1]
    hues = {bar.words: bar.hue for bar in now.bars if bar.hue != "ghost"}
    assert len({hues[mark] for mark in ("Ann", "Bo", "H", "N", "L")}) == 5
    assert list(now.arrivals.values()) == [["Bo"], ["L"]]


def test_the_lanes_show_each_call_to_the_bank_a_second_payment_and_a_cut():
    assert [bar.dots for bar in bars(frames_of(right("your_own_queue"), "4"), "Now")[:4]] == [(800,)] * 3 + [
        (2400,)
    ]
    assert [bar.words for bar in bars(frames_of(right("your_own_queue"), "5"), "Now")] == ["J1", "again"]
    assert [bar.end for bar in bars(frames_of(right("your_own_queue"), "6"), "Now")] == [1600] * 3


@pytest.mark.slow
@pytest.mark.parametrize(
    "wait",
    [
        weekly("real.randint(backoff // 2, backoff)"),
        weekly("int(backoff * real.uniform(0.9, 1.1))"),
        "backoff - real.randint(0, 50)",
        weekly("2 * backoff - real.randint(0, 50)"),
    ],
)
def test_no_jitter_that_meets_the_text_loses(wait):
    assert ending(drawing(wait), "4").startswith("ok: ")
    assert ending(drawing(wait), "day").startswith("ok: ")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("width", "headline"), [(100, "The delays differ"), (101, "The retries are spread out")]
)
def test_waits_within_a_tenth_of_a_second_are_not_called_spread_out(width, headline):
    source = drawing(f"950 + next(draws) % {width + 1}") + "draws = iter(range(9999))"
    assert ending(source, "4").startswith(f"ok: {headline}")


@pytest.mark.weekly
def test_a_tiny_jitter_loses_its_scene_and_the_day():
    source = drawing("backoff + next(draws) % 6") + "draws = iter(range(9999))"
    assert ending(source, "4").startswith(
        "dead: Too many jobs retry together. 200 of 200 retries come within 10 ms,"
    )
    assert ending(source, "day").endswith("Your queue still needs these fixes: jitter.")


@pytest.mark.slow
def test_jitter_on_top_that_is_then_capped_spreads_only_the_first_retry():
    source = right("your_queue_grows").replace(
        "random.randint(0, wait)", "min(wait + random.randint(0, wait), self.policy.max_backoff_millis)"
    )
    assert ending(source, "4").startswith(
        "dead: At the maximum backoff, too many jobs retry together. 200 of 200"
    )


@pytest.mark.slow
def test_a_first_wait_is_held_to_its_own_backoff_and_not_to_the_cap():
    assert ending(drawing("2001"), "4").endswith(
        "The backoff is 1000 ms, so the delay must be from 0 to 2000 ms."
    )


@pytest.mark.slow
def test_three_equal_waits_by_chance_do_not_lose_the_day():
    source = drawing("next(first_draws, real.randint(0, backoff))") + "first_draws = iter([500] * 3)"
    assert frames_of(source, "day")[-1].notes.outcomes["A retry herd"] == ("equal delays, only by chance", True)


@pytest.mark.slow
def test_a_quarter_may_share_one_wait():
    assert RetryWave("", [0] * 50 + list(range(1, 151))).is_spread
    assert not RetryWave("", [0] * 51 + list(range(1, 150))).is_spread
    assert RetryWave("", [0, 99, 100, 4000]).histogram_heights == [2, 1, *[0] * 38, 1]
    assert RetryWave("", list(range(50))).histogram_heights == [10, *[0] * 40]


WITHOUT_ONE_CURE = {
    "heartbeats": overriding("renew", "raise NotImplementedError"),
    "tenants": ignoring("submit", "tenant"),
    "tenants, fair shares": ignoring("__init__", "cycle"),
    "jitter": ignoring("__init__", "jitter"),
    "request keys": ignoring("submit", "request_key"),
    "a store": ignoring("__init__", "store"),
}


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize("cure", WITHOUT_ONE_CURE)
def test_the_finale_names_each_missing_cure_and_no_other(cure):
    assert ending(WITHOUT_ONE_CURE[cure], "day").endswith(
        f"problems. Your queue still needs these fixes: {cure}."
    )


@pytest.mark.slow
def test_the_finale_loses_a_job_that_only_submit_could_have_saved():
    saves_late = overriding("submit", "job_id = inherited()", "self.store.pop(job_id, None)", "return job_id")
    assert (
        ending(saves_late, "day")
        == "dead: Your queue didn't handle 1 of 6 problems. Your queue still needs these fixes: a store."
    )


@pytest.mark.slow
def test_the_finale_pays_with_the_learners_function():
    assert ending(right("your_queue_grows") + STUB, "day").startswith(
        "dead: Your queue worked, but the payments are wrong: 1 paid twice"
    )
    by_amount = KEYED_PAY.replace("job_id", "payload")
    assert "0 paid twice, 4 unpaid" in ending(right("your_queue_grows") + by_amount, "day")
    assert ending(right("your_queue_grows") + KEYED_PAY, "day").startswith("ok: ")


@pytest.mark.slow
def test_the_last_screens_names_are_the_kits():
    assert all(callable(attrgetter(trouble.in_the_kit)(jobqueue)) for trouble in bad_day.TROUBLES)


@pytest.mark.slow
def test_the_exercises_text_offers_no_placeholder_as_a_starter(tmp_path):
    client = Page(tmp_path, "your_queue_grows").client
    text = words(client.get("/exercises/your_queue_grows").text)
    assert "jobkit start your_queue_grows copies your code from “Build your own queue”" in text
    assert "starter" not in text
    assert "Download the starter" in client.get("/exercises/your_own_queue").text


def play_to_the_end(page):
    page.result()
    page.html = re.sub(r'name="position" value="\d+"', 'name="position" value="9999"', page.html)
    return page.result()


@pytest.mark.slow
def test_part_two_waits_for_part_one_and_then_begins_as_its_copy(tmp_path):
    page = Page(tmp_path, "your_queue_grows")
    part_one = Page(tmp_path, "your_own_queue")
    part_one.run(right("your_own_queue").replace("now >= job.lease_until", "now > job.lease_until"))
    page.post("start")
    assert "Part one must pass its checks first." in page.result()
    assert not page.file.exists()

    part_one.run(right("your_own_queue"))
    finished = Progress.read(tmp_path).of(part_one.exercise.id)
    assert "Copy my queue" in page.result()
    part_one.file.write_text("An edit that no check has seen")
    assert "Part one must pass" in page.result()

    part_one.file.write_text(right("your_own_queue"))
    copy = page.edit("open", creates="yes")["text"]
    assert copy.partition("\n")[2] == right("your_own_queue").partition("\n")[2]
    assert "Implement the task" in play_to_the_end(page)

    page.run("broken = ")
    assert page.edit("go-back", name="starter")["text"] == copy
    assert part_one.file.read_text() == right("your_own_queue")
    assert Progress.read(tmp_path).of(part_one.exercise.id) == finished


@pytest.mark.slow
@pytest.mark.parametrize("own_work", ["", "# my note"])
def test_only_an_untouched_copy_of_half_a_queue_waits_and_is_made_again(tmp_path, own_work):
    part_one = Page(tmp_path, "your_own_queue")
    part_one.run("class JobQueue: HALF = True\n")
    answer = AnswerFile.of(EXERCISE, tmp_path)
    answer.start(EXERCISE)
    answer.path.write_text(answer.path.read_text() + own_work)
    page = Page(tmp_path, "your_queue_grows")
    assert ("Part one must pass" in page.result()) == (not own_work)

    part_one.run(right("your_own_queue"))
    assert ("HALF" in page.edit("open", creates="yes")["text"]) == bool(own_work)
    assert "Copy my queue" not in page.result()
    assert "Copy my queue" in page.run("")


@pytest.mark.slow
def test_an_early_start_in_a_terminal_leaves_nothing_in_the_way(tmp_path):
    page = Page(tmp_path, "your_queue_grows")
    AnswerFile.of(page.exercise, tmp_path).start(page.exercise)
    assert "Part one must pass its checks first." in page.result()

    Page(tmp_path, "your_own_queue").run(right("your_own_queue"))
    assert "MINE" in page.edit("open", creates="yes")["text"]

    edited = page.exercise.text("starter.py") + "# my note"
    page.file.write_text(edited)
    assert page.edit("open", creates="yes")["text"] == edited


@pytest.mark.slow
@pytest.mark.parametrize(
    ("task", "verdict", "waits"), [(8, "inconclusive", False), (8, "fail", True), (7, "inconclusive", True)]
)
def test_only_an_undecided_race_lets_an_unfinished_queue_through(tmp_path, task, verdict, waits):
    part_one = Page(tmp_path, "your_own_queue")
    progress = Progress.read(tmp_path)
    state = progress.of(part_one.exercise.id)
    state.answer, state.open_task, state.verdict = hash_answer(part_one.file.read_bytes()), task, verdict
    save(progress)
    assert Page(tmp_path, "your_queue_grows").file.exists() is not waits


@pytest.fixture
def checked_texts(monkeypatch):
    """List the texts that are checked as part one. A last line `# 8 fail` gives task 8 that verdict."""
    texts = []

    def run(exercise, text, path, *, helpers, **_):
        texts.append(text)
        task, verdict = "".join([text.decode(), *helpers.values()]).split()[-2:]
        return Result(exercise.id, str(path), (CheckResult("check", int(task), 1, "", Verdict(verdict)),))

    monkeypatch.setattr(runner, "run", run)
    return texts


def passed_part_one(folder, source):
    """Write part one, save a pass for it, and return its path."""
    exercise = find("your_own_queue")
    file = AnswerFile.of(exercise, folder)
    file.start(exercise)
    file.path.write_bytes(source.encode())
    progress = Progress.read(folder)
    progress.of(exercise.id).answer = hash_answer(source.encode())
    progress.of(exercise.id).passed = True
    save(progress)
    return file.path


@pytest.mark.parametrize("edited", ["your_own_queue.py", "mine.py"])
@pytest.mark.parametrize(
    ("result", "passes"),
    [("8 pass", True), ("8 inconclusive", True), ("8 fail", False), ("7 inconclusive", False)],
)
@pytest.mark.usefixtures("checked_texts")
def test_the_page_and_the_terminal_agree_on_an_edited_part_one(tmp_path, edited, result, passes):
    passed_part_one(tmp_path, "import mine\n").with_name(edited).write_text(f"# {result}")
    before = Progress.read(tmp_path)
    assert is_original_unfinished(EXERCISE, AnswerFile.of(EXERCISE, tmp_path)) is not passes
    assert Page(tmp_path, "your_queue_grows").file.exists() is passes
    assert Progress.read(tmp_path) == before


def test_an_open_page_checks_each_edit_of_part_one_once_and_a_visit_checks_nothing(tmp_path, checked_texts):
    page = Page(tmp_path, "your_queue_grows")
    part_one = passed_part_one(tmp_path, "import mine\n")
    assert "Copy my queue" in page.result()

    part_one.with_name("mine.py").write_text("# 8 fail")
    page.visit()
    assert "Checking part one" in page.html
    assert checked_texts == []
    assert "Part one must pass" in page.result()

    part_one.with_name("mine.py").write_text("# 8 pass")
    assert "Copy my queue" in page.post("watch")
    assert page.post("watch") == ""

    page.file.write_text("# Part two has begun.")
    part_one.write_text("# 8 fail")
    page.edit("open", creates="yes")
    assert len(checked_texts) == 2


@pytest.mark.slow
def test_a_pay_that_part_one_got_later_serves_the_finale(tmp_path):
    page = Page(tmp_path, "your_queue_grows", task="day")
    page.run(right("your_queue_grows") + STUB)
    assert "The bank ✕ 1 paid twice, 0 unpaid ✕ 1 paid twice, 0 unpaid" in play_to_the_end(page)
    assert "fair and durable." not in page.html
    is_ticked = 'class="item done" href="/build?exercise=your_queue_grows&amp;task=day"'
    assert is_ticked not in page.client.get("/course").text

    page.file.with_name("your_own_queue.py").write_text(right("your_own_queue") + KEYED_PAY)
    assert "Your queue survived the day." in play_to_the_end(page)
    assert "Finale: a bad day, done" in page.html
    assert is_ticked in page.client.get("/course").text
    assert "Or skip to “Your queue, for real”" in page.html
    assert "Your queue is fair and durable." in words(page.html)
