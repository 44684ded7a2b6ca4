"""Beginning part two from the kit's finished queue: in a terminal, on the page, and in a class."""

import io
import shutil
from pathlib import Path, PurePosixPath

import pytest
from click.testing import CliRunner

from exercises.classroom.learner_work.answer_files import AnswerRecognizer
from exercises.course.progress import rehearsals
from exercises.course.progress.ending import describe_passed_work
from exercises.course.progress.outlook import after_pass
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging import runner
from exercises.grader.judging.answers import KIT_QUEUE_MARK, AnswerFile
from exercises.grader.judging.catalogue import find
from tests.exercises.grown_queue_stages import RENEW
from tests.webui.exercise_tab import Page, right
from tests.webui.next_steps import Case
from webui.cli import main
from webui.cli.learn import build

pytestmark = pytest.mark.slow

OWN_QUEUE = find("your_own_queue")
GROWN_QUEUE = find("your_queue_grows")
PART_ONE = AnswerFile.of(OWN_QUEUE, Path())
PART_TWO = AnswerFile.of(GROWN_QUEUE, Path())
HALF_A_QUEUE = "class JobQueue: HALF = True\n"
OFFER = "start your_queue_grows --from-kit"
BUTTON = "Skip part one"
QUESTION = "shows you the solution to part one"


@pytest.fixture(autouse=True)
def in_a_work_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("answers").mkdir()


class Keyboard(io.BytesIO):
    def isatty(self):
        return True


def jobkit(command, *, typed=None, exit_code=0):
    keyboard = None if typed is None else Keyboard(typed.encode())
    result = CliRunner().invoke(main, command.split(), input=keyboard)
    assert result.exit_code == exit_code, result.output
    return " ".join(result.output.split())


def start_from_kit():
    jobkit("start your_queue_grows --from-kit --yes")
    return PART_TWO.path.read_text()


def with_task_one(source):
    return source.replace("    def dead_letters", f"{RENEW}    def dead_letters")


def read_all_files():
    return {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}


# -- in a terminal ----------------------------------------------------------------------------------------


def test_the_command_asks_first_and_changes_nothing_without_a_yes():
    assert "add --yes" in jobkit("start your_queue_grows --from-kit", exit_code=2)
    assert QUESTION in jobkit("start your_queue_grows --from-kit", typed="\n")
    assert "needs --from-kit" in jobkit("start your_queue_grows --yes", exit_code=2)
    assert "only for your_queue_grows" in jobkit("start your_own_queue --from-kit --yes", exit_code=2)
    assert not read_all_files()

    assert "starts as the kit's finished queue" in jobkit("start --from-kit", typed="y\n")
    assert PART_TWO.path.read_text().endswith(OWN_QUEUE.text("solution.py").partition("\n")[2])
    assert Progress.read(Path()).has_skipped_part_one()


def test_a_teachers_copy_of_part_two_reveals_no_solution():
    shutil.copytree(GROWN_QUEUE.folder, "mine/ex51_grows")
    assert "only for your_queue_grows" in jobkit("start ex51 --exercises mine --from-kit --yes", exit_code=2)
    assert OFFER not in jobkit("start ex51 --exercises mine")


def test_work_on_the_kits_queue_earns_points_only_for_part_two():
    edited = with_task_one(start_from_kit())
    PART_TWO.path.write_text(edited)
    assert "8 of 52 points" in jobkit("check", exit_code=1)
    assert "The file wasn't changed" in jobkit("start your_queue_grows --from-kit")
    assert PART_TWO.path.read_text() == edited
    assert OWN_QUEUE.id not in Progress.read(Path()).exercises

    result = runner.run(OWN_QUEUE, edited.encode(), PART_ONE.path)
    assert result.points == 0
    assert "only for part two" in result.checks[0].reason


def test_an_edited_file_is_kept_and_an_untouched_copy_becomes_a_backup():
    PART_ONE.path.write_text(HALF_A_QUEUE)
    assert OFFER in jobkit("start your_queue_grows")
    PART_TWO.path.write_text(f"{HALF_A_QUEUE}# my note\n")
    assert OFFER not in jobkit("start your_queue_grows")
    before = read_all_files()
    assert "has your own work" in jobkit("start your_queue_grows --from-kit", exit_code=2)
    assert read_all_files() == before

    PART_TWO.path.write_text(HALF_A_QUEUE)
    assert "backup-1.py" in jobkit("start your_queue_grows --from-kit --yes")
    assert PART_TWO.list_backups()[1].read_text() == PART_ONE.path.read_text() == HALF_A_QUEUE


def test_the_commands_name_the_way_while_part_one_is_unfinished(monkeypatch):
    monkeypatch.setattr(build, "_open_board_page", lambda *_, **__: None)
    for command in "build your_queue_grows", "start your_queue_grows", "reset your_queue_grows":
        assert OFFER in jobkit(command)
    assert "finish that first" in jobkit("build your_queue_grows")
    assert KIT_QUEUE_MARK in start_from_kit()
    assert "finish that exercise first" not in jobkit("build your_queue_grows")


def test_only_a_reset_after_finishing_part_one_replaces_the_kits_queue():
    kit_queue = start_from_kit()
    PART_ONE.path.write_text(HALF_A_QUEUE)
    assert "kit's finished queue" in jobkit("reset your_queue_grows")
    assert Progress.read(Path()).has_skipped_part_one()

    PART_ONE.path.write_text(right("your_own_queue"))
    jobkit("check your_own_queue")
    assert "reset your_queue_grows" not in jobkit("start your_queue_grows").partition("pytest")[2]
    assert Page(Path.cwd(), "your_queue_grows").edit("open")["text"] == kit_queue
    assert not Progress.read(Path()).has_skipped_part_one()

    assert OFFER not in jobkit("reset your_queue_grows")
    assert "MINE" in PART_TWO.path.read_text()


def test_nothing_is_offered_until_any_rehearsal_is_over(monkeypatch):
    jobkit("start coding_round --no-hints")
    assert "You're rehearsing coding_round" in jobkit("start your_queue_grows --from-kit --yes", exit_code=2)
    assert OFFER not in jobkit("start your_queue_grows")
    page = Page(Path.cwd(), "your_queue_grows")
    page.post("start-from-kit")
    assert BUTTON not in page.result()
    assert KIT_QUEUE_MARK not in PART_TWO.path.read_text()

    tomorrow = rehearsals.read_epoch_seconds() + 86_400
    monkeypatch.setattr(rehearsals, "read_epoch_seconds", lambda: tomorrow)
    assert "ask-kit" in page.post("watch")


@pytest.mark.parametrize(("name", "has_offer"), [("your_own_queue", True), ("tenants_and_cost", False)])
def test_check_says_that_the_zero_is_for_copying(name, has_offer):
    jobkit(f"start {name}")
    assert "for copying" not in jobkit("check", exit_code=1)
    AnswerFile.of(find(name), Path()).path.write_text(find(name).text("solution.py"))
    report = jobkit("check", exit_code=1)
    assert "The 0 points are for copying, not for a bug" in report
    assert f"verify {name}" in report
    assert (OFFER in report) == has_offer
    assert "verify" not in jobkit("check --in-cell", exit_code=1)


@pytest.mark.parametrize("moved", ["answer", "progress"])
def test_the_skip_moves_to_another_computer(moved):
    kit_queue = start_from_kit()
    jobkit("progress --export saved.json")
    shutil.rmtree("answers")
    jobkit("start your_queue_grows")
    if moved == "answer":
        PART_TWO.path.write_text(kit_queue)
        jobkit("check", exit_code=1)
    else:
        jobkit("progress --import saved.json")
    assert Progress.read(Path()).has_skipped_part_one()


# -- on the page ------------------------------------------------------------------------------------------


def test_the_page_asks_first_and_changes_nothing_without_a_yes():
    page = Page(Path.cwd(), "your_queue_grows")
    assert "you can use the kit's finished queue" in page.result()
    page.post("ask-kit")
    assert QUESTION in page.result()
    page.post("decline-kit")
    assert BUTTON in page.result()
    page.client.get("/build?exercise=your_queue_grows&move=start-from-kit")
    assert not read_all_files()

    page.post("ask-kit")
    page.post("start-from-kit")
    assert QUESTION not in page.result()
    assert Progress.read(Path()).has_skipped_part_one()
    kit_queue = page.edit("open")["text"]
    assert "Task 1 passes" in page.run(with_task_one(kit_queue))

    page.post("start-from-kit")  # from an outdated tab
    assert "def renew" in page.edit("open")["text"]
    page.run("x")
    assert page.edit("go-back", name="starter")["text"] == kit_queue
    assert "Task 1: to do" in page.result()


def test_the_finale_finds_pay_in_an_unfinished_part_one():
    start_from_kit()
    PART_ONE.path.write_text("def pay(bank, lease): ...\n")
    page = Page(Path.cwd(), "your_queue_grows")
    page.result()
    bench = page.client.application.extensions["workbenches"].get_or_create(GROWN_QUEUE, Path.cwd())
    assert "def pay" in bench.load_revision().content.part_one


# -- in the course and in a class -------------------------------------------------------------------------


def test_a_story_of_part_two_links_to_its_task():
    start_from_kit()
    story = Page(Path.cwd(), "your_queue_grows").client.get("/scenarios/heartbeat").text
    assert "exercise=your_queue_grows" in story


def test_the_last_screen_does_not_credit_the_learner_with_the_kits_queue():
    added = "You added heartbeats to the kit's queue."
    assert describe_passed_work(Case("kit your_queue_grows:1", "", "").on_a_board()) == [added]
    stuck = Case("kit ..your_own_queue:2 your_queue_grows:1", "", "").on_a_board()
    assert describe_passed_work(stuck) == ["You built a job queue with leases.", added]


def test_a_practice_exercise_leads_back_to_part_two():
    assert (
        after_pass(Case("kit heartbeats", "", "").on_a_board(), find("dead_letters_and_redrive")).exercise
        == GROWN_QUEUE.id
    )


def test_another_path_keeps_its_lessons_from_part_one():
    progress = Case("kit your_first_real_job", "", "", path="safe").on_a_board()
    assert after_pass(progress, find("dead_letters_and_redrive")).lesson.lesson == "leases_and_expiry"


def test_a_class_never_grades_the_file_as_part_one():
    edited = with_task_one(start_from_kit())
    recognizer = AnswerRecognizer([OWN_QUEUE, GROWN_QUEUE], assigned=[OWN_QUEUE.id])
    path = PurePosixPath(PART_TWO.path.name)
    assert recognizer.classify_file(path, edited.encode()).holds_work_on == ()
    unmarked = edited.replace(KIT_QUEUE_MARK, "")
    assert recognizer.classify_file(path, unmarked.encode()).holds_work_on == (OWN_QUEUE.id,)
