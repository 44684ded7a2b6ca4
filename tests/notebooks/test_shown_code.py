"""What a lesson shows of the kit's code is what a queue with default options runs."""

import ast
import inspect
import sys

import pytest

from jobqueue import ManualClock, RetryPolicy
from tests.databases import PLACES, Place
from tests.notebooks.conftest import NAMES, code_cells

STORE_OF = {"09_skip_locked": "postgres"}
"""All other lessons are about the queue in memory."""


def shown(store):
    """Yield each function of the library that a lesson about this store passes to `lesson.code`."""
    for name in (name for name in NAMES if STORE_OF.get(name, "memory") == store):
        imports, *cells = code_cells(name).values()
        for cell in (cell for cell in cells if "lesson.code(" in cell):
            space = {}
            exec(imports, space)  # noqa: S102 - our own lesson
            for node in ast.walk(ast.parse(cell)):
                if isinstance(node, ast.Call) and ast.unparse(node.func) == "lesson.code":
                    part = eval(ast.unparse(node.args[0]), space)  # noqa: S307
                    if part.__module__.startswith("jobqueue."):
                        yield part


def called_in_a_story(place):
    """Return the code of every function that runs while a job fails, expires, dies and is redriven."""
    clock, called = ManualClock(), set()
    queue = place.open(clock, RetryPolicy(2, 0, 0))
    before = sys.getprofile()
    sys.setprofile(lambda frame, _event, _argument: called.add(frame.f_code))
    try:
        queue.submit("mail")
        queue.fail("J1", queue.poll("w", 10).token)
        queue.poll("w", 10)
        clock.advance(10)
        queue.retry_dead("J1")
    finally:
        sys.setprofile(before)
        place.close()
    return called


@pytest.mark.parametrize(("store", "among"), [("memory", {"rank"}), ("postgres", {"claim"})])
def test_what_a_lesson_shows_is_what_runs(store, among, tmp_path):
    """A story on the lesson's own store calls each of these functions."""
    parts = list(shown(store))
    for part in parts:
        getattr(part, "cache_clear", lambda: None)()
    called = called_in_a_story(Place("memory:") if store == "memory" else PLACES[store](tmp_path))
    assert [part.__qualname__ for part in parts if inspect.unwrap(part).__code__ not in called] == []
    assert {part.__name__ for part in parts} >= among
