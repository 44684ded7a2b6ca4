"""One way leads through the kit, and nobody on it writes the same queue twice."""

import re
import shutil
from pathlib import Path

import pytest

from exercises.course import IDEAS, OWN_QUEUE_ID, PART_TWO_ID, PATHS
from exercises.course.pace import estimate_exercise_minutes
from exercises.grader.judging.answers import LESSON_PACKAGE, find_relative_work_folder
from exercises.grader.judging.catalogue import find, folders
from exercises.grader.progress.outlook import after_pass, outlook
from exercises.grader.progress.progress_file import Progress
from tests.exercises import own_queue_stages
from tests.exercises.grown_queue_stages import after_task
from tests.stored.samples import KEPT
from tests.webui.course_steps import (
    PART_ONE,
    add_teachers_exercise,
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


def finish(client, *numbers):
    """Press each lesson's last button, and return where the last one leads."""
    for number in numbers:
        fields = dict(re.findall(r'name="(\w+)"\s+value="(\w+)"', ending(client, number)))
        address = client.post("/progress/finished", data=fields).location
    return address


def test_a_lesson_opens_the_first_open_task_of_either_part(own):
    assert finish(own, "08") == "/build?task=1"
    build_up_to(8)
    assert finish(own, "08") == "/build?exercise=ex19&task=1"
    build_up_to(4, "ex19")
    assert finish(own, "08") == "/build?exercise=ex19&task=5"
    build_up_to(6, "ex19")
    assert finish(own, "08") == "/lessons/08b_is_your_job_safe"
    assert finish(own, "08b") == "/build?exercise=ex14"


@pytest.mark.parametrize(
    ("lessons", "state", "step"),
    [
        (4, {"open_task": 3}, "task 3 of your own queue"),
        (4, {"open_task": 4}, "“Pay once”"),
        (4, {"open_task": 4, "has_paid_once": True}, "lesson 04"),
        (5, {"open_task": 4}, "task 4 of your own queue"),
        (4, {"open_task": 5}, "lesson 04"),
        (4, {"open_task": 4, "task_shown": 5}, "lesson 04"),
        (7, {"open_task": 8}, "task 8 of your own queue"),
        (7, {"passed": True, "has_passed": True}, "“Pay once”"),
        (7, {"passed": True, "has_passed": True, "has_paid_once": True}, "lesson 02b"),
    ],
)
def test_pay_once_follows_task_3_and_if_it_is_skipped_task_8(lessons, state, step):
    note_in_own_queue(**state)
    progress = Progress.read(Path())
    progress.course.finished = PART_ONE[:lessons]
    assert outlook(progress).step.name == step
    assert progress.is_pay_once_due() is (step == "“Pay once”")


def test_after_task_3_the_board_leads_to_pay_once_and_shows_a_way_past_it(own):
    build_up_to(3)
    assert finish(own, "00", "01", "02", "03") == continues_with(own) == "/build?task=pay"
    assert "Finish lesson and open “Pay once” →" in ending(own, "03")
    assert re.search(r'onward"\s+href="/build\?task=pay"', own.get("/").text)
    course = own.get("/course").text
    assert re.findall(r'class="item \w+" href="/build\?task=(\w+)"', course) == [*"123", "pay", *"45678"]
    assert "Skip to “Backoff and jitter”" in course

    assert finish(own, "04") == continues_with(own) == "/build?task=4"
    assert finish(own, "03") == "/build?task=4"


def test_after_task_3_the_terminal_offers_pay_once_until_the_learner_goes_on(own):
    build_up_to(3)
    assert jobkit("progress").endswith("Your own queue is ready for “Pay once”: jobkit build ex18\n")
    finish(own, "00", "01", "02")
    offer = after_pass(Progress.read(Path()), find("ex05"))
    assert (offer.lesson, offer.exercise) == (IDEAS["03"], "")
    finish(own, "03")
    assert jobkit("progress").endswith(
        "Continue with “Pay once”: jobkit build ex18\nOr skip to lesson 04, Backoff and jitter: jobkit lab\n"
    )
    finish(own, "04")
    assert "Pay once" not in jobkit("progress")


@pytest.mark.slow
@pytest.mark.parametrize(("lessons", "is_offered"), [(["03"], True), (["03", "04"], False)])
def test_the_check_that_passes_task_3_offers_pay_once_before_lesson_04(own, lessons, is_offered):
    finish(own, *lessons)
    Path("answers/ex18_your_own_queue.py").write_text(own_queue_stages.after_task(3), encoding="utf-8")
    said = jobkit("check", "ex18")
    assert ("Next, “Pay once”" in said) is is_offered
    assert (
        bool(re.search("“Pay once”: jobkit build.*\nYour next lesson is 04.*\nImplement task 4", said))
        is is_offered
    )


def test_lesson_03_in_a_notebook_leads_to_pay_once_only_with_a_board(own, monkeypatch):
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    build_up_to(3)
    finish(own, "00", "01", "02")
    monkeypatch.setattr("webui.cli.board_link.board_with", lambda *_: None)
    assert "Pay once" not in lesson.finish("03").html

    monkeypatch.setattr("webui.cli.board_link.board_with", lambda *_: "BOARD")
    assert re.search(r'href="BOARD/build\?task=pay".*Open “Pay once” →', lesson.finish("03").html)
    assert "Pay once" not in lesson.finish("04").html


def test_a_notebook_in_a_site_says_where_pay_once_runs(monkeypatch):
    monkeypatch.setenv("JOBKIT_BUILD_PAGE", "1")
    answer = Path("answers/ex18_your_own_queue.py")
    answer.touch()
    for task in 2, 3, 4:
        build_up_to(task)
        html = lesson.browser.render_report_footer(find("ex18"), answer).html
        assert ("“Pay once” runs on the page" in html) is (task == 3)


def test_a_task_opens_a_lesson_where_the_learner_finished_the_last_one(own, tmp_path, monkeypatch):
    monkeypatch.setenv("JOBKIT_LESSONS", "/lab/tree/")

    def link():
        (address,) = set(re.findall(r'href="([^"]*01_life_of_a_job[^"]*)"', own.get("/build?task=1").text))
        return address

    build_up_to(1)
    assert link() == "/lab/tree/01_life_of_a_job.ipynb"
    finish(own, "00")
    assert link() == "/lessons/01_life_of_a_job"

    progress = Progress.read(tmp_path)
    progress.course.note_finished("01")  # as a notebook's last cell does
    progress.write()
    assert link() == "/lab/tree/01_life_of_a_job.ipynb"


def test_a_notebooks_button_opens_part_two_on_the_board(monkeypatch):
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    monkeypatch.setattr("webui.cli.board_link.board_with", lambda *_: "BOARD")
    build_up_to(8)
    assert 'href="BOARD/build?exercise=ex19&amp;task=1"' in lesson.finish("02b").html


@pytest.mark.slow
def test_in_a_browser_part_two_doesnt_wait_for_task_8(monkeypatch):
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    monkeypatch.setattr("lesson.progress.IN_BROWSER", True)
    build_up_to(7)
    assert "Next: task 1 of part two, in ex19" in lesson.finish("02b").text
    monkeypatch.setenv("JOBKIT_BUILD_PAGE", "1")
    assert '/build/ex19.html?task=1"' in lesson.finish("02b").html


def test_a_task_with_an_undecided_race_is_not_done_and_holds_up_no_later_task(tmp_path):
    progress = Progress.read(tmp_path)
    progress.course.finished = [*PART_ONE, "02b"]
    progress.of(OWN_QUEUE_ID).open_task = 8
    progress.of(OWN_QUEUE_ID).undecided_tasks = [8]
    progress.of(PART_TWO_ID).open_task = 2
    progress.of(PART_TWO_ID).undecided_tasks = [1]
    assert not progress.has_built(1, "ex19")
    assert outlook(progress).step.name == "lesson 07"
    assert outlook(progress, after=IDEAS["07"]).step.name == "task 2 of part two"


def test_a_story_leads_to_a_task_of_part_two_only_after_part_one(own):
    assert "exercise=ex19&amp;task" not in own.get("/scenarios/heartbeat", follow_redirects=True).text
    build_up_to(8)
    assert "exercise=ex19&amp;task=1" in own.get("/scenarios/heartbeat", follow_redirects=True).text


def test_a_shortcut_ticks_what_the_queue_does_and_gives_no_points(own):
    own.post("/progress/path", data={"path": "safe"})
    build_up_to(3)
    tasks = re.findall(r'class="item (\w+)" href="/build\?task=(\d)"', own.get("/course").text)
    assert tasks == [("done", "2"), ("done", "3")]
    assert re.search(r"(?s)\n0 of \d+ points.*ex18 task 3 +done\n", jobkit("progress"))


def test_after_its_last_lesson_a_path_leads_to_its_closing_exercise(own):
    own.post("/progress/path", data={"path": "interview"})
    finish(own, *(idea.number for idea in PATHS["interview"].ideas))
    assert continues_with(own) == "/build?exercise=ex17"


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("done", "number", "exercise"),
    [
        ("ex18", "02b", "ex19"),
        ("ex05", "02b", "ex19"),
        ("ex19", "08b", "ex14"),
        ("ex14", None, "ex15"),
        ("ex16", "08c", ""),
    ],
)
def test_a_report_leads_a_learner_with_a_queue_along_the_way(own, done, number, exercise):
    finish(own, *PART_ONE)
    build_up_to(8)
    build_up_to(None, done)
    offer = after_pass(Progress.read(Path()), find(done))
    assert (offer.lesson, offer.exercise[:4]) == (IDEAS.get(number), exercise)


@pytest.mark.parametrize(("done", "number"), [("ex18", "02b"), ("ex19", "08b")])
def test_a_part_of_the_queue_leads_on_the_same_on_any_path(own, done, number):
    own.post("/progress/path", data={"path": "safe"})
    build_up_to(None, done)
    assert after_pass(Progress.read(Path()), find(done)).lesson == IDEAS[number]


@pytest.mark.slow
def test_with_a_teachers_ex19_part_two_has_only_its_lessons(own, monkeypatch):
    add_teachers_exercise(monkeypatch, "ex19_mine")
    build_up_to(8)
    assert finish(own, *PART_ONE, "02b") == "/lessons/07_priorities_and_fairness"
    assert "ex19" not in own.get("/course").text
    assert "From your teacher:\nex19" in jobkit("list")
    assert after_pass(Progress.read(Path()), find("ex19")).exercise.startswith("ex0")  # not ex14, as the kit's


@pytest.mark.slow
def test_practice_doesnt_lead_back_to_a_teachers_ex18(own, monkeypatch):
    build_up_to(1)
    add_teachers_exercise(monkeypatch, "ex18_mine")
    assert finish(own, "00", "01", "02") == "/build?task=2"
    offer = after_pass(Progress.read(Path()), find("ex05"))
    assert (offer.exercise, offer.closing_words) == ("", "Continue with task 2 of your own queue: jobkit build")


def test_a_shared_board_leads_through_the_lessons_and_links_to_texts():
    shared = create_app().test_client()
    assert finish(shared, *PART_ONE) == continues_with(shared) == "/lessons/02b_heartbeats"
    assert 'href="/exercises/ex19"' in ending(shared, "02b")
    assert finish(shared, "02b", "07", "08", "08b") == "/lessons/08c_submitting_safely"


def test_part_one_that_was_finished_with_0_8_0_stays_done_and_goes_on(own):
    shutil.copy(KEPT / "10c8dc71/progress_first_path.json", "answers/progress.json")
    assert "You've finished part one." in own.get("/course").text
    assert "You've finished part one." in jobkit("progress")
    assert continues_with(own) == "/build?task=pay"
    assert after_pass(Progress.read(Path()), find("ex05")).closing_words.endswith(
        "“Pay once”: jobkit build ex18"
    )
    assert finish(own, "06") == "/lessons/02b_heartbeats"
    build_up_to(0, "ex19")
    assert continues_with(own) == "/lessons/02b_heartbeats"
    assert "The course. 7 of 16" in jobkit("progress")


@pytest.mark.slow
@pytest.mark.parametrize("path", PATHS)
def test_everything_that_was_finished_with_0_8_0_stays_done(own, path):
    shutil.copy(KEPT / "10c8dc71/progress_everything.json", "answers/progress.json")
    assert f"You've finished {PATHS[path].name}." in jobkit("progress", "--path", path)
    assert f"You've finished {PATHS[path].name}." in own.get("/course").text
    assert "Back to the course" in own.get("/exercises").text
    assert "Continue with" not in jobkit("progress")
    assert after_pass(Progress.read(Path()), find("ex05")).closing_words == "All exercises are done."
    build_up_to(0, "ex19")
    assert "Back to the course" not in own.get("/exercises").text


def test_lesson_14_follows_11_but_keeps_no_path_from_being_done(own):
    shutil.copy(KEPT / "10c8dc71/progress_everything.json", "answers/progress.json")
    assert "You've finished the course." in jobkit("progress")
    assert finish(own, "11") == continues_with(own) == "/lessons/14_your_queue_for_real"


@pytest.mark.slow
def test_part_twos_time_leaves_out_what_part_one_has_written():
    alone = shutil.copytree(find("ex19").folder, Path("alone").resolve())
    assert estimate_exercise_minutes(find("ex19").folder) < estimate_exercise_minutes(alone)


def test_the_lessons_folder_lists_only_lessons_and_the_playground(own, tmp_path, monkeypatch):
    copy_lessons(tmp_path)
    write_exercise_notebooks(tmp_path)
    lessons = [idea.lesson for idea in IDEAS.values()]
    assert sorted(path.stem for path in tmp_path.glob("*.ipynb")) == [*lessons, "playground"]
    assert sorted(path.stem for path in tmp_path.glob("*/*.ipynb")) == [folder.name for folder in folders()]

    monkeypatch.setenv("JOBKIT_LESSONS", "/lab/tree/")
    notebook = "exercise-notebooks/ex14_charge_and_receipt.ipynb"
    assert f'href="/lab/tree/{notebook}"' in own.get("/exercises/ex14").text
    assert f'href="{notebook}"' in lesson.finish("08b").html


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

    assert 'href="../exercise-notebooks/ex11_skip_locked.ipynb"' in lesson.finish("09").html
    (lessons / "ex11_skip_locked.ipynb").touch()  # as a browser has saved it before there was a subfolder
    assert 'href="../ex11_skip_locked.ipynb"' in lesson.finish("09").html


@pytest.mark.slow
def test_the_terminal_leads_through_part_two(own):
    finish(own, "02b")
    answer = Path("answers/ex19_your_queue_grows.py")
    answer.write_text(after_task(1), encoding="utf-8")
    assert "Your next lesson is 07" in jobkit("check", "ex19")
    answer.write_text(after_task(6), encoding="utf-8")
    assert re.search(
        r"(?s)bad day: jobkit build ex19.*lesson 08b.*jobkit start ex14\n$", jobkit("check", "ex19")
    )
