"""One way leads through the kit, and nobody on it writes the same queue twice."""

import re
import shutil
from pathlib import Path

import pytest

from exercises.course import IDEAS, OWN_QUEUE, PART_TWO, PATHS
from exercises.course.pace import estimate_exercise_minutes
from exercises.course.progress.outlook import after_pass, build_outlook
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.answers import LESSON_PACKAGE, find_relative_work_folder
from exercises.grader.judging.catalogue import find, folders
from tests.exercises import own_queue_stages
from tests.exercises.grown_queue_stages import after_task
from tests.stored.samples import KEPT
from tests.webui.course_steps import (
    PART_ONE,
    build_up_to,
    continues_with,
    ending,
    jobkit,
    lesson,
    note_in_own_queue,
)
from webui import create_app
from webui.jupyter.copies import copy_lessons
from webui.jupyter.exercise_notebooks import write_exercise_notebooks


@pytest.fixture(autouse=True)
def own(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("answers").mkdir()
    return create_app({"WORK_FOLDER": str(tmp_path)}).test_client()


def finish(client, *names):
    """Press each lesson's last button, and return where the last one leads."""
    for name in names:
        fields = dict(re.findall(r'name="(\w+)"\s+value="(\w+)"', ending(client, name)))
        address = client.post("/progress/finished", data=fields).location
    return address


def test_a_lesson_opens_the_first_open_task_of_either_part(own):
    assert finish(own, "durability_and_idempotency") == "/build?task=1"
    build_up_to(8)
    assert finish(own, "durability_and_idempotency") == "/build?exercise=your_queue_grows&task=1"
    build_up_to(4, "your_queue_grows")
    assert finish(own, "durability_and_idempotency") == "/build?exercise=your_queue_grows&task=5"
    build_up_to(6, "your_queue_grows")
    assert finish(own, "durability_and_idempotency") == "/lessons/is_your_job_safe"
    assert finish(own, "is_your_job_safe") == "/build?exercise=charge_and_receipt"


@pytest.mark.parametrize(
    ("lessons", "state", "step"),
    [
        (4, {"open_task": 3}, "task 3 of your own queue"),
        (4, {"open_task": 4}, "“Pay once”"),
        (4, {"open_task": 4, "has_paid_once": True}, "the lesson “Backoff and jitter”"),
        (5, {"open_task": 4}, "task 4 of your own queue"),
        (4, {"open_task": 5}, "the lesson “Backoff and jitter”"),
        (4, {"open_task": 4, "task_shown": 5}, "the lesson “Backoff and jitter”"),
        (7, {"open_task": 8}, "task 8 of your own queue"),
        (7, {"passed": True, "has_passed": True}, "“Pay once”"),
        (7, {"passed": True, "has_passed": True, "has_paid_once": True}, "the lesson “Heartbeats”"),
    ],
)
def test_pay_once_follows_task_3_and_if_it_is_skipped_task_8(lessons, state, step):
    note_in_own_queue(**state)
    progress = Progress.read(Path())
    progress.course.finished = PART_ONE[:lessons]
    assert build_outlook(progress).step.name == step
    assert progress.is_pay_once_due() is (step == "“Pay once”")


def test_after_task_3_the_board_leads_to_pay_once_and_shows_a_way_past_it(own):
    build_up_to(3)
    assert (
        finish(own, "start_here", "life_of_a_job", "leases_and_expiry", "zombies_and_fencing")
        == continues_with(own)
        == "/build?task=pay"
    )
    assert "Finish lesson and open “Pay once” →" in ending(own, "zombies_and_fencing")
    assert re.search(r'onward"\s+href="/build\?task=pay"', own.get("/").text)
    course = own.get("/course").text
    assert re.findall(r'class="item \w+" href="/build\?task=(\w+)"', course) == [*"123", "pay", *"45678"]
    assert "Skip to “Backoff and jitter”" in course

    assert finish(own, "backoff_and_jitter") == continues_with(own) == "/build?task=4"
    assert finish(own, "zombies_and_fencing") == "/build?task=4"


def test_after_task_3_the_terminal_offers_pay_once_until_the_learner_goes_on(own):
    build_up_to(3)
    assert jobkit("progress").endswith("Your own queue is ready for “Pay once”: jobkit check pay_once\n")
    finish(own, "start_here", "life_of_a_job", "leases_and_expiry")
    offer = after_pass(Progress.read(Path()), find("dead_letters_and_redrive"))
    assert (offer.lesson, offer.exercise) == (IDEAS["zombies_and_fencing"], "")
    finish(own, "zombies_and_fencing")
    assert jobkit("progress").endswith(
        "Continue with “Pay once”: jobkit check pay_once\n"
        "Or skip to the lesson “Backoff and jitter”: jobkit lab\n"
    )
    finish(own, "backoff_and_jitter")
    assert "Pay once" not in jobkit("progress")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lessons", "is_offered"),
    [(["zombies_and_fencing"], True), (["zombies_and_fencing", "backoff_and_jitter"], False)],
)
def test_the_check_that_passes_task_3_offers_pay_once_before_the_next_lesson(own, lessons, is_offered):
    finish(own, *lessons)
    Path("answers/your_own_queue.py").write_text(own_queue_stages.after_task(3), encoding="utf-8")
    said = jobkit("check", "your_own_queue")
    assert ("Next, “Pay once”" in said) is is_offered
    assert (
        bool(re.search("“Pay once”: jobkit check.*\nYour next lesson is “Backoff.*\nImplement task 4", said))
        is is_offered
    )


def test_the_lesson_on_zombies_in_a_notebook_leads_to_pay_once_only_with_a_board(own, monkeypatch):
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    build_up_to(3)
    finish(own, "start_here", "life_of_a_job", "leases_and_expiry")
    monkeypatch.setattr("webui.cli.learn.board_link.board_with", lambda *_: None)
    assert "Pay once" not in lesson.finish("zombies_and_fencing").html

    monkeypatch.setattr("webui.cli.learn.board_link.board_with", lambda *_: "BOARD")
    assert re.search(
        r'href="BOARD/build\?task=pay".*Open “Pay once” →', lesson.finish("zombies_and_fencing").html
    )
    assert "Pay once" not in lesson.finish("backoff_and_jitter").html


def test_a_notebook_in_a_site_says_where_pay_once_runs():
    answer = Path("answers/your_own_queue.py")
    answer.touch()
    for task in 2, 3, 4:
        build_up_to(task)
        html = lesson.browser.render_report_footer(find("your_own_queue"), answer).html
        assert ("“Pay once” runs on the page" in html) is (task == 3)


def test_a_task_opens_a_lesson_where_the_learner_finished_the_last_one(own, tmp_path, monkeypatch):
    monkeypatch.setenv("JOBKIT_LESSONS", "/lab/tree/")

    def link():
        (address,) = set(re.findall(r'href="([^"]*life_of_a_job[^"]*)"', own.get("/build?task=1").text))
        return address

    build_up_to(1)
    assert link() == "/lab/tree/01_life_of_a_job.ipynb"
    finish(own, "start_here")
    assert link() == "/lessons/life_of_a_job"

    progress = Progress.read(tmp_path)
    progress.course.note_finished("life_of_a_job")  # as a notebook's last cell does
    progress.write()
    assert link() == "/lab/tree/01_life_of_a_job.ipynb"


def test_a_notebooks_button_opens_part_two_on_the_board(monkeypatch):
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    monkeypatch.setattr("webui.cli.learn.board_link.board_with", lambda *_: "BOARD")
    build_up_to(8)
    assert 'href="BOARD/build?exercise=your_queue_grows&amp;task=1"' in lesson.finish("heartbeats").html


@pytest.mark.slow
def test_in_a_browser_part_two_doesnt_wait_for_task_8(monkeypatch):
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    monkeypatch.setattr("lesson.progress.IN_BROWSER", True)
    build_up_to(7)
    assert '/build/your_queue_grows.html?task=1"' in lesson.finish("heartbeats").html


def test_a_task_with_an_undecided_race_is_not_done_and_holds_up_no_later_task(tmp_path):
    progress = Progress.read(tmp_path)
    progress.course.finished = [*PART_ONE, "heartbeats"]
    progress.of(OWN_QUEUE).open_task = 8
    progress.of(OWN_QUEUE).undecided_tasks = [8]
    progress.of(PART_TWO).open_task = 2
    progress.of(PART_TWO).undecided_tasks = [1]
    assert not progress.has_built(1, "your_queue_grows")
    assert build_outlook(progress).step.name == "the lesson “Priorities and fairness”"
    assert build_outlook(progress, after=IDEAS["priorities_and_fairness"]).step.name == "task 2 of part two"


def test_a_story_leads_to_a_task_of_part_two_only_after_part_one(own):
    assert (
        "exercise=your_queue_grows&amp;task" not in own.get("/scenarios/heartbeat", follow_redirects=True).text
    )
    build_up_to(8)
    assert "exercise=your_queue_grows&amp;task=1" in own.get("/scenarios/heartbeat", follow_redirects=True).text


def test_a_shortcut_ticks_what_the_queue_does_and_gives_no_points(own):
    own.post("/progress/path", data={"path": "safe"})
    build_up_to(3)
    tasks = re.findall(r'class="item (\w+)" href="/build\?task=(\d)"', own.get("/course").text)
    assert tasks == [("done", "2"), ("done", "3")]
    assert re.search(r"(?s)\n0 of \d+ points.*Zombies and fencing +- +task 3 +done\n", jobkit("progress"))


def test_after_its_last_lesson_a_path_leads_to_its_closing_exercise(own):
    own.post("/progress/path", data={"path": "interview"})
    finish(own, *(idea.lesson for idea in PATHS["interview"].ideas))
    assert continues_with(own) == "/build?exercise=coding_round"


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("done", "name", "exercise"),
    [
        ("your_own_queue", "heartbeats", "your_queue_grows"),
        ("dead_letters_and_redrive", "heartbeats", "your_queue_grows"),
        ("your_queue_grows", "is_your_job_safe", "charge_and_receipt"),
        ("charge_and_receipt", None, "resumable_import"),
        ("newest_wins", "submitting_safely", ""),
    ],
)
def test_a_report_leads_a_learner_with_a_queue_along_the_way(own, done, name, exercise):
    finish(own, *PART_ONE)
    build_up_to(8)
    build_up_to(None, done)
    offer = after_pass(Progress.read(Path()), find(done))
    assert (offer.lesson, offer.exercise) == (IDEAS.get(name), exercise)


@pytest.mark.parametrize(
    ("done", "name"), [("your_own_queue", "heartbeats"), ("your_queue_grows", "is_your_job_safe")]
)
def test_a_part_of_the_queue_leads_on_the_same_on_any_path(own, done, name):
    own.post("/progress/path", data={"path": "safe"})
    build_up_to(None, done)
    assert after_pass(Progress.read(Path()), find(done)).lesson == IDEAS[name]


def test_a_shared_board_leads_through_the_lessons_and_links_to_texts():
    shared = create_app().test_client()
    assert finish(shared, *PART_ONE) == continues_with(shared) == "/lessons/heartbeats"
    assert 'href="/exercises/your_queue_grows"' in ending(shared, "heartbeats")
    assert (
        finish(
            shared, "heartbeats", "priorities_and_fairness", "durability_and_idempotency", "is_your_job_safe"
        )
        == "/lessons/submitting_safely"
    )


def test_part_one_that_was_finished_with_0_8_0_stays_done_and_goes_on(own):
    shutil.copy(KEPT / "10c8dc71/progress_first_path.json", "answers/progress.json")
    assert "You've finished part one." in own.get("/course").text
    assert "You've finished part one." in jobkit("progress")
    assert continues_with(own) == "/build?task=pay"
    assert after_pass(Progress.read(Path()), find("dead_letters_and_redrive")).closing_words.endswith(
        "“Pay once”: jobkit check pay_once"
    )
    assert finish(own, "exactly_one_worker") == "/lessons/heartbeats"
    build_up_to(0, "your_queue_grows")
    assert continues_with(own) == "/lessons/heartbeats"
    assert "The course. 7 of 16" in jobkit("progress")


@pytest.mark.slow
@pytest.mark.parametrize("path", PATHS)
def test_everything_that_was_finished_with_0_8_0_stays_done(own, path):
    shutil.copy(KEPT / "10c8dc71/progress_everything.json", "answers/progress.json")
    assert f"You've finished {PATHS[path].name}." in jobkit("progress", "--path", path)
    assert f"You've finished {PATHS[path].name}." in own.get("/course").text
    assert "Back to the course" in own.get("/exercises").text
    assert "Continue with" not in jobkit("progress")
    assert (
        after_pass(Progress.read(Path()), find("dead_letters_and_redrive")).closing_words
        == "All exercises are done."
    )
    build_up_to(0, "your_queue_grows")
    assert "Back to the course" not in own.get("/exercises").text


def test_the_last_lesson_follows_running_it_but_keeps_no_path_from_being_done(own):
    shutil.copy(KEPT / "10c8dc71/progress_everything.json", "answers/progress.json")
    assert "You've finished the course." in jobkit("progress")
    assert finish(own, "running_it") == continues_with(own) == "/lessons/your_queue_for_real"


@pytest.mark.slow
def test_part_twos_time_leaves_out_what_part_one_has_written():
    alone = shutil.copytree(find("your_queue_grows").folder, Path("alone").resolve())
    settings = alone / "exercise.toml"
    settings.write_text(settings.read_text("utf-8").replace("\ngrows_from", "\n# grows_from"), "utf-8")
    assert estimate_exercise_minutes(find("your_queue_grows").folder) < estimate_exercise_minutes(alone)


def test_the_lessons_folder_lists_only_lessons_and_the_playground(own, tmp_path, monkeypatch):
    copy_lessons(tmp_path)
    write_exercise_notebooks(tmp_path)
    lessons = sorted(idea.notebook for idea in IDEAS.values())
    assert sorted(path.stem for path in tmp_path.glob("*.ipynb")) == [*lessons, "playground"]
    assert sorted(path.stem for path in tmp_path.glob("*/*.ipynb")) == [folder.name for folder in folders()]

    monkeypatch.setenv("JOBKIT_LESSONS", "/lab/tree/")
    notebook = "exercise-notebooks/03_charge_and_receipt.ipynb"
    assert f'href="/lab/tree/{notebook}"' in own.get("/exercises/charge_and_receipt").text
    assert f'href="{notebook}"' in lesson.finish("is_your_job_safe").html


@pytest.mark.parametrize("kind", ["copies", "a browser's", "handed out"])
def test_an_exercises_notebook_shares_the_lessons_answers_and_links_to_the_lessons(tmp_path, monkeypatch, kind):
    Path("answers").rmdir()
    lessons = tmp_path / {"copies": "answers/lessons", "a browser's": "", "handed out": "notebooks"}[kind]
    if kind == "copies":
        copy_lessons(lessons)
    elif kind == "handed out":
        (lessons / "lesson").mkdir(parents=True)
        (lessons / LESSON_PACKAGE).touch()
    write_exercise_notebooks(lessons)
    monkeypatch.chdir(lessons / "exercise-notebooks")
    assert lesson.workplace.folder() == find_relative_work_folder().resolve() == tmp_path
    assert 'href="../00_start_here.ipynb"' in lesson.course().html

    assert 'href="../exercise-notebooks/10_skip_locked.ipynb"' in lesson.finish("skip_locked").html
    (lessons / "10_skip_locked.ipynb").touch()  # as a browser has saved it before there was a subfolder
    assert 'href="../10_skip_locked.ipynb"' in lesson.finish("skip_locked").html


@pytest.mark.slow
def test_the_terminal_leads_through_part_two(own):
    finish(own, "heartbeats")
    answer = Path("answers/your_queue_grows.py")
    answer.write_text(after_task(1), encoding="utf-8")
    assert "Your next lesson is “Priorities and fairness”" in jobkit("check", "your_queue_grows")
    answer.write_text(after_task(6), encoding="utf-8")
    assert re.search(
        r"(?s)bad day: jobkit build your_queue_grows.*“Is your job safe.*jobkit start charge_and_receipt\n$",
        jobkit("check", "your_queue_grows"),
    )
