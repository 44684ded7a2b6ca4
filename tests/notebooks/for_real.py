"""What the tests of “Your queue, for real” share: a learner's folder, and the lesson's own workers."""

import re

import pytest
from lesson.props.your_queue_for_real import project as for_real_project
from lesson.puzzles.judging import load_sample_solutions
from lesson.puzzles.your_queue_for_real import worker as worker_puzzle

from exercises import get_kit_folder
from tests.notebooks.conftest import code_cells, read

NAME = "your_queue_for_real"
CELLS = code_cells(NAME)
PART_TWO_FOLDER = get_kit_folder("your_queue_grows")
QUEUE = (PART_TWO_FOLDER / "solution.py").read_text(encoding="utf-8")

STARTER = CELLS["worker"].removeprefix("%%worker\n") + "\n"
HEAD = STARTER[: STARTER.index("while True")]
(_FOLDED,) = [cell.source for cell in read(NAME).cells if cell.id == "solution"]
SOLUTION = HEAD + re.search(r"(?s)```python\n(.*?)```", _FOLDED)[1]
WINS_SEVEN = HEAD + load_sample_solutions("worker")["Use the name as the key"] + "\n"


@pytest.fixture
def answers(tmp_path, monkeypatch):
    """The empty folder `answers` of a new learner, in a new kernel."""
    (tmp_path / "answers").mkdir()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(for_real_project, "_saved_by_this_kernel", set())
    monkeypatch.setattr(worker_puzzle, "_first_round", {})
    return tmp_path / "answers"


@pytest.fixture
def answer(answers, monkeypatch):
    """The learner's part two. In place of the slow checks, it passes unless it has the word "unfinished"."""
    path = answers / "your_queue_grows.py"
    path.write_text(QUEUE, encoding="utf-8")
    monkeypatch.setattr(
        for_real_project, "_does_answer_pass", lambda _: "unfinished" not in path.read_text(encoding="utf-8")
    )
    return path


def edited(text, *pairs):
    """Return a text with each old part replaced by the new part that follows it."""
    for old, new in zip(pairs[::2], pairs[1::2], strict=True):
        assert old in text
        text = text.replace(old, new)
    return text
