"""A released question can still be answered: in a learner's copy of its lesson, and in `jobkit review`."""

import re
import tomllib
from itertools import chain

import pytest

from tests.notebooks.conftest import one_address  # noqa: F401 - a fixture
from tests.released.copies import lessons
from tests.released.sources import RELEASES, sources
from webui.course.questions import find_question

import lesson  # isort: skip - tests.notebooks.conftest puts it on the path

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", RELEASES)]

# Numbers that a question now gives in other words, or that don't decide its answer.
REWORDED = {
    "03/lease_end": {30},  # "A's lease ends"
    "03/after_report": {35},  # the time of the report
    "03/invoices": {1071},  # the order's id
    "04/together": {20},  # "the last wave"
    "05/given_up": {15},  # the time of the poll
    "08c/before": {17},  # the order's id
    "10/nineteen": {200, 20},  # "0.2 s", from which the 20 workers follow
    "10/storm": {90},  # "until two minutes are over"
}


def questions(release):
    """Yield the name and the entry of each question of a release."""
    for path, text in sources(release, "notebooks/feedback").items():
        if path.parent.name != "worked":
            for key, entry in tomllib.loads(text).items():
                yield f"{path.stem.partition('_')[0]}/{key}", entry


def code_of(release):
    return "\n".join(chain(*lessons(release).values()))


def numbers(text):
    return {float(number.replace(",", "")) for number in re.findall(r"\b\d[\d,]*(?:\.\d+)?", text)}


def test_a_question_shows_the_numbers_that_it_had(release):
    """They can move into its picture in `feedback/`. A copy's own picture has them from its run."""
    cells = code_of(release)
    lost = {}
    for name, entry in questions(release):
        if f'"{name}"' in cells and f'predict("{name}").under(' not in cells:
            shown = repr(lesson.predict(name))
            if missing := numbers(entry["question"]) - numbers(shown) - REWORDED.get(name, set()):
                lost[name] = missing
    assert lost == {}


def test_a_missed_guess_comes_back_with_its_setup(release):
    """Only a guess has a `because`. A question at a lesson's end needs no setup."""
    guesses = [name for name, entry in questions(release) if "because" in entry]
    assert [name for name in guesses if not find_question(name).setup] == []


def test_a_missed_question_shows_the_flawed_queue_that_it_names(release):
    cells = code_of(release)
    flawed_queues = re.findall(r"class (\w+)\(lesson.TinyQueue\)", cells)
    for name, _ in questions(release):
        question = find_question(name)
        for queue in flawed_queues:
            if re.search(rf"\b{queue}\b", question.text):
                assert f"class {queue}(" in question.setup, name
