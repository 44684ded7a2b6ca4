"""your_queue_grows begins as a copy of the learner's part one: in a terminal, and in what a class hands in."""

import json
import re
import sys
from pathlib import Path

import pytest

from exercises.classroom.grading.similarity import SubmittedAnswer, find_similar_answers
from exercises.course.progress.progress_file import Progress
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from tests.exercises import own_queue_stages
from tests.exercises.classroom.classes import jobkit, sorted_out
from tests.exercises.grown_queue_stages import RENEW, after_task
from webui.cli.learn import build
from webui.jupyter.exercise_notebooks import build_exercise_notebook

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("known_passes")]

PART_ONE = find("your_own_queue")
PART_TWO = find("your_queue_grows")
ORIGINAL = AnswerFile.of(PART_ONE, Path())
COPY = AnswerFile.of(PART_TWO, Path())
UNFINISHED = own_queue_stages.after_task(1)


@pytest.fixture(autouse=True)
def work_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    ORIGINAL.start(PART_ONE)


def said(*words):
    return " ".join(jobkit(*words).output.split())


def test_a_finished_queue_is_copied_and_keeps_its_points():
    ORIGINAL.path.write_text(after_task(0))
    assert "doesn't pass" not in said("reset", "your_queue_grows")
    said("check", "your_own_queue")
    before = Progress.read(Path()).of(PART_ONE.id)
    assert said("reset", "your_queue_grows").startswith(f"Your code starts as a copy of {ORIGINAL.path.name}")
    assert f" 0 of {PART_TWO.points} points" in said("check", "your_queue_grows")
    assert before.passed
    assert Progress.read(Path()).of(PART_ONE.id) == before
    assert ORIGINAL.path.read_text() == after_task(0)

    ORIGINAL.path.write_text(UNFINISHED)
    assert "doesn't pass your_own_queue yet" in said("reset", "your_queue_grows")


@pytest.mark.parametrize("has_begun", [False, True])
def test_a_wrong_idea_is_named_even_if_it_comes_with_the_task_before(has_begun):
    wrong = PART_TWO.find_mistake("one_step_when_borrowing").applied_to(after_task(2))
    COPY.path.write_text(wrong if has_begun else after_task(1))
    assert ("Task 2 fails." in said("check", "your_queue_grows")) == has_begun
    assert ("advanced the cycle by only one letter" in said("hint")) == has_begun
    assert Progress.read(Path()).of(PART_TWO.id).verdict == ("fail" if has_begun else "not attempted")


def test_an_early_start_freezes_nothing_and_a_later_one_gives_what_there_is():
    assert "has none of your code" in said("start", "your_queue_grows")
    assert COPY.path.read_text() == PART_TWO.text("starter.py")

    Path("answers/mine.py").write_text("")
    ORIGINAL.path.write_text(UNFINISHED + "import mine\n")
    output = said("start", "your_queue_grows")
    assert "doesn't pass your_own_queue yet" in output
    assert "Both files import mine.py" in output
    assert COPY.path.read_text().startswith('"""your_queue_grows: ')

    assert "copy it again" not in said("start", "your_queue_grows")
    ORIGINAL.path.write_text(after_task(0))
    assert "To copy it again: jobkit reset your_queue_grows" in said("start", "your_queue_grows")
    assert COPY.path.read_text().endswith("import mine\n")


def test_a_copy_has_the_same_code_in_utf_8():
    ORIGINAL.path.write_bytes("# coding: latin-1\r\ndef pay(bank, lease):\r\n    'Zoë'\r\n".encode("latin-1"))
    COPY.start(PART_TWO)
    assert COPY.path.read_text(encoding="utf-8") == "# coding: utf-8\ndef pay(bank, lease):\n    'Zoë'\n"


def test_an_original_that_python_cannot_read_is_named_and_resets_nothing():
    ORIGINAL.path.write_text(UNFINISHED, encoding="utf-16")
    with pytest.raises(ExerciseError, match=f"cannot read {ORIGINAL.path.name}.* Save it as UTF-8"):
        COPY.start(PART_TWO)
    COPY.path.write_bytes(b"import mine\n")
    with pytest.raises(ExerciseError, match="Save it as UTF-8"):
        COPY.reset(PART_TWO)
    assert COPY.path.read_bytes() == b"import mine\n"


@pytest.mark.skipif(sys.platform == "win32", reason="it has no such modes")
def test_the_copy_of_a_private_answer_is_private():
    ORIGINAL.path.write_text(UNFINISHED)
    ORIGINAL.path.chmod(0o600)
    COPY.start(PART_TWO)
    assert COPY.path.stat().st_mode & 0o777 == 0o600


def test_the_page_opens_part_one_until_there_is_something_to_grow(monkeypatch):
    pages = []
    monkeypatch.setattr(build, "_open_board_page", lambda exercise, *_, **__: pages.append(exercise.short))
    said("build", "your_queue_grows")
    assert not COPY.path.exists()
    COPY.path.write_text(after_task(1))
    said("build", "your_queue_grows")
    assert pages == ["your_own_queue", "your_queue_grows"]


def test_a_failure_leads_to_its_own_scene():
    COPY.path.write_text(after_task(1).replace("max(job.lease_until, ", "("))
    assert re.search(
        r"Watch your queue: .*/build\?exercise=your_queue_grows&task=1 ", said("check", "your_queue_grows")
    )


@pytest.mark.parametrize(
    ("name", "text", "counts"),
    [
        (COPY.path.name, after_task(0), False),
        (COPY.path.name, PART_TWO.text("starter.py"), False),
        (f"{PART_TWO.id}.ipynb", json.dumps(build_exercise_notebook(PART_TWO.folder)), False),
        ("mine.py", after_task(0) + "# next: your_queue_grows", False),
        (COPY.path.name, after_task(1), True),
        (COPY.path.name, after_task(1) + "(", True),
        (COPY.path.name, "from mine import JobQueue\ndef pay(bank, lease): ...", True),
    ],
    ids=["copy", "placeholder", "notebook", "mention", "begun", "unreadable", "in a helper"],
)
def test_part_two_counts_for_a_class_once_somebody_has_begun_it(tmp_path, name, text, counts):
    files = {"ada/your_own_queue.py": after_task(0), "bo/your_own_queue.py": UNFINISHED, f"ada/{name}": text}
    assert sorted_out(tmp_path, files).assigned == ([PART_ONE.id, PART_TWO.id] if counts else [PART_ONE.id])


def test_a_grown_answer_can_mention_part_one(tmp_path):
    files = {f"{name}/mine.py": after_task(1) + "# from your_own_queue" for name in ("ada", "bo")}
    assert sorted_out(tmp_path, files).assigned == [PART_TWO.id]


def test_only_what_part_two_adds_is_compared():
    together = own_queue_stages.with_a_deque(8)
    grown = together.replace("    def view(", RENEW + "    def view(", 1)

    def accused(source, grown_from=""):
        return set(
            find_similar_answers(
                PART_TWO, [SubmittedAnswer((name,), f"{source}# {name}", grown_from) for name in ("ada", "bo")]
            ).whose
        )

    assert accused(together) == accused(grown, together) == accused(after_task(1)) == set()
    assert accused(after_task(6), after_task(0)) == {"ada", "bo"}
