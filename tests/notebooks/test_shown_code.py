"""What a lesson shows of the kit's code is what a queue with default options runs."""

import ast
import inspect
import sys

from jobqueue import ManualClock, RetryPolicy
from tests.databases import Place
from tests.notebooks.conftest import NAMES, code_cells


def shown():
    """Yield each function of the library that a lesson passes to `lesson.code`."""
    for name in NAMES:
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


def test_what_a_lesson_shows_is_what_runs():
    """A story calls each of these functions."""
    parts = list(shown())
    for part in parts:
        getattr(part, "cache_clear", lambda: None)()
    called = called_in_a_story(Place("memory:"))
    assert [part.__qualname__ for part in parts if inspect.unwrap(part).__code__ not in called] == []
    assert {part.__name__ for part in parts} >= {"rank"}
