"""The course bar shows the same steps above a lesson and above a task, and the main path names no ids."""

import re
import subprocess
import sys
from html import unescape
from pathlib import Path

import pytest

from exercises.course import EXERCISE_TITLES, IDEAS, PATHS
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.catalogue import find, folders, get_exercise_id
from tests.patience import PATIENCE
from tests.webui.course_steps import add_teachers_exercise, build_up_to, lesson, note_in_own_queue
from webui import create_app
from webui.jupyter.course_bar import render_course_bar

MAIN_PATH = PATHS["all"]
NAMES = [name for name in [*IDEAS, *map(get_exercise_id, folders())] if "_" in name]  # others are words too
AN_ID = re.compile("|".join([*NAMES, r"[Ll]esson \d\d"]))
PART_ONE = (
    "Start|Jobs|Task 1|Leases|Task 2|Zombies|Task 3|Pay once|Backoff|Task 4|"
    "Dead letters|Task 5|Task 6|Task 7|Exactly one worker|Task 8|Free play"
)


@pytest.fixture(autouse=True)
def own(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("answers").mkdir()
    return create_app({"WORK_FOLDER": str(tmp_path)}).test_client()


@pytest.fixture
def in_the_lab(monkeypatch):
    monkeypatch.setattr("lesson.progress.has_reader", lambda: True)
    monkeypatch.setattr("lesson.progress.folder", Path)
    monkeypatch.setattr("lesson.progress.IS_SOLVED", {})
    monkeypatch.setattr("webui.cli.learn.board_link.board_with", lambda *_: "BOARD")


def lesson_bar(name):
    return render_course_bar(
        name, Path(), "/", lambda notebook: f"/lessons/{notebook.partition('_')[2]}", "/{}".format
    )


def words_of(html):
    return " ".join(unescape(re.sub(r"<[^>]*>", " ", html)).split())


def find_links(html, nav="steps"):
    return re.findall(r"(?s)<a\s.*?</a>", html.partition(f'id="{nav}"')[2].partition("</nav>")[0])


def list_addresses(html, nav="steps"):
    return [re.search('href="(.*?)"', link)[1] for link in find_links(html, nav)]


def steps_in(html):
    """Return the bar's words, with the current step in brackets."""
    steps = [f"[{words_of(link)}]" if "aria-current" in link else words_of(link) for link in find_links(html)]
    return "|".join(steps)


def save_course(**fields):
    progress = Progress.read(Path())
    for name, value in fields.items():
        setattr(progress.course, name, value)
    progress.write()


def test_a_lesson_and_a_task_show_the_same_steps_and_places(own):
    page = own.get("/build?task=3").text
    assert steps_in(page) == PART_ONE.replace("Task 3", "[Task 3]")
    assert steps_in(lesson_bar("zombies_and_fencing")) == PART_ONE.replace("Zombies", "[Zombies]")
    assert list_addresses(lesson_bar("zombies_and_fencing")) == list_addresses(page)
    assert list_addresses(lesson_bar("zombies_and_fencing"), "places") == list_addresses(page, "places")
    assert list_addresses(lesson_bar("priorities_and_fairness")) == list_addresses(
        own.get("/build?exercise=your_queue_grows").text
    )


def test_tasks_6_and_7_have_a_heading_of_their_own(own):
    for bar in own.get("/build").text, lesson_bar("dead_letters"):
        columns = [words_of(column) for column in bar.split('<div class="bar-topic">')]
        assert columns[6:8] == ["Dead letters Task 5", "Order and input Task 6 Task 7"]


def test_the_bar_ticks_what_is_done(own):
    save_course(finished=["start_here", "life_of_a_job", "zombies_and_fencing"])
    build_up_to(3)
    note_in_own_queue(has_paid_once=True)
    ticked = "✓ Start|✓ Jobs|✓ Task 1|[Leases]|✓ Task 2|✓ Zombies|✓ Task 3|✓ Pay once|Backoff|Task 4|"
    assert steps_in(lesson_bar("leases_and_expiry")).startswith(ticked)
    assert steps_in(own.get("/build?task=4").text).startswith(re.sub(r"[][]", "", ticked[:-7]))


@pytest.mark.parametrize(
    ("path", "name", "steps"),
    [
        (
            "all",
            "priorities_and_fairness",
            "Heartbeats|Task 1|[Fairness]|Task 2|Task 3|Task 4|Durability|Task 5|Task 6|Finale",
        ),
        ("all", "redrive", "Celery and Django|[Redrive]|Queues at work|Design round"),
        ("all", "playground", PART_ONE),
        ("safe", "zombies_and_fencing", "Celery and Django|Leases|[Zombies]|Backoff|Dead letters"),
        ("safe", "life_of_a_job", PART_ONE.replace("Jobs", "[Jobs]")),
        ("interview", "the_design_round", "SKIP LOCKED|Capacity|Running it|[Design round]|The coding round"),
    ],
)
def test_a_lessons_bar_shows_its_part_of_the_learners_path(path, name, steps):
    save_course(path=path)
    assert steps_in(lesson_bar(name)) == steps


def test_after_the_course_the_playground_shows_its_last_part():
    save_course(finished=list(IDEAS))
    assert steps_in(lesson_bar("playground")).endswith("✓ Your queue, for real")


@pytest.mark.parametrize(
    ("query", "steps"),
    [
        (
            "exercise=charge_and_receipt",
            (
                "Is your job safe?|[Charge and receipt]|[Task 1]|Task 2|Task 3|"
                "A resumable import|The newest change wins|Submitting safely"
            ),
        ),
        ("exercise=dead_letters_and_redrive", "[Task 1]|Task 2|Task 3|Task 4"),
        ("bare=1", "[Task 1]|Task 2|Task 3|Pay once|Task 4|Task 5|Task 6|Task 7|Task 8|Free play"),
    ],
)
def test_an_exercises_bar_has_lessons_only_on_the_path_and_outside_a_frame(own, query, steps):
    assert steps_in(own.get(f"/build?{query}").text) == steps


def test_the_learners_queue_has_its_bar_on_a_path_without_tasks(own):
    save_course(path="safe")
    assert steps_in(own.get("/build").text) == PART_ONE.replace("Task 1", "[Task 1]")


def test_a_teachers_exercise_has_only_its_tasks(own, monkeypatch):
    add_teachers_exercise(monkeypatch, "ex18_mine")
    assert re.fullmatch(r"\[Task 1](\|Task \d)+", steps_in(own.get("/build?exercise=ex18").text))


def test_a_damaged_progress_file_leaves_a_bar_without_ticks():
    Path("answers/progress.json").write_text('{"version": 2, "cour')
    assert steps_in(lesson_bar("start_here")) == PART_ONE.replace("Start", "[Start]")


def test_a_lessons_bar_escapes_its_addresses_and_needs_no_flask():
    bar = render_course_bar("<script>", Path(), "/", lambda _: '"><script>', lambda _: "<script>")
    assert "<script>" not in bar
    code = "import sys, webui.jupyter.course_bar; sys.exit('flask' in sys.modules)"
    subprocess.run([sys.executable, "-c", code], check=True, timeout=PATIENCE)


def test_the_course_has_the_title_of_each_exercise_on_a_path():
    names = {step.exercise for path in PATHS.values() for step in path.steps if step.exercise and not step.task}
    assert {name: find(name).title for name in names} == EXERCISE_TITLES


@pytest.mark.slow
def test_no_page_of_the_main_path_names_an_id(own):
    tasks = [
        f"/build?exercise={step.exercise}&task={step.task or 1}" for step in MAIN_PATH.steps if step.exercise
    ]
    for address in "/", "/course", *tasks:
        response = own.get(address)
        assert response.status_code == 200
        without_commands = re.sub(r"(?s)<(script|code)\b.*?</\1>", "", response.text)
        assert AN_ID.findall(words_of(without_commands)) == [], address


@pytest.mark.slow
@pytest.mark.usefixtures("in_the_lab")
@pytest.mark.parametrize("has_built", [False, True])
def test_each_last_card_has_one_button_and_names_no_id(has_built):
    if has_built:
        for name in (
            "your_own_queue",
            "your_queue_grows",
            "charge_and_receipt",
            "resumable_import",
            "newest_wins",
        ):
            build_up_to(None, name)
    for idea in MAIN_PATH.ideas[:-1]:
        card = lesson.finish(idea.lesson)
        assert card.text.startswith(f"“{idea.title}” is finished")
        assert card.html.count('class="jobkit-next"') == 1
        assert AN_ID.findall(words_of(card.html)) == []


@pytest.mark.usefixtures("in_the_lab")
@pytest.mark.parametrize(("path", "button"), [("all", "README"), ("safe", "Start here")])
def test_the_last_lessons_card_has_one_button(path, button):
    save_course(path=path, finished=[idea.lesson for idea in PATHS[path].ideas])
    for name in "your_own_queue", "your_queue_grows", "charge_and_receipt", "resumable_import", "newest_wins":
        build_up_to(None, name)
    Path("answers/my-queue").mkdir()
    Path("answers/my-queue/README.md").touch()
    (main_button,) = re.findall(r'class="jobkit-next".*?</a>', lesson.finish("your_queue_for_real").html)
    assert button in main_button


@pytest.mark.usefixtures("in_the_lab")
def test_a_finished_lesson_offers_the_next_open_step_and_saves_nothing(monkeypatch):
    assert lesson.finish("start_here").html.count("<a ") == 1
    save_course(finished=["start_here", "life_of_a_job", "leases_and_expiry"])
    build_up_to(1)
    monkeypatch.setattr(Progress, "write", lambda _: pytest.fail("the progress was saved"))
    for name in "start_here", "life_of_a_job", "leases_and_expiry":
        assert re.search(r'class="jobkit-next"[^>]*href="BOARD/build\?task=2"', lesson.finish(name).html)


@pytest.mark.slow
@pytest.mark.usefixtures("in_the_lab")
def test_a_lesson_of_part_two_offers_to_skip_part_one_until_that_is_built():
    offer = '<a href="BOARD/build?exercise=your_queue_grows" target="jobkit-board">skip to part two</a>'
    assert offer in lesson.finish("heartbeats").html
    assert offer not in lesson.finish("zombies_and_fencing").html
    build_up_to(None, "your_own_queue")
    assert offer not in lesson.finish("heartbeats").html
