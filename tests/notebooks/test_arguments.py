"""A wrong argument to a lesson's helper gets a sentence, and whatever works is let through."""

import inspect

import lesson
import pytest
from lesson.arguments import _list_allowed_classes
from lesson.endings import explain_cell_error

from tests.notebooks.conftest import run_to


def after(source):
    session = run_to("03_zombies_and_fencing", "a-polls")
    session.run("mine", source)
    return session.failed.get("mine")


@pytest.mark.parametrize(
    ("call", "words"),
    [
        ("timeline(clock)", "`source` must be a queue or an EventLog or a World, but it's a ManualClock."),
        ("timeline(log, clock)", "Pass clock.now() instead."),
        ("timeline(log, now=clock.now)", "add parentheses"),
        ("timeline(log, until=5)", "'until'. It takes source, now, zombies"),
        ("story(None)", "but it's None"),
        ("scene(log, A=a)", "but it's a Lease"),
        ("life(log)", "It takes source, job_id"),
        ("done_by(log, a)", 'looks like "J1"'),
        ("got(job)", "must be a Lease, but it's a string"),
        ("attempt(queue.complete(job, a.token))", "without quotes or parentheses"),
        ("drag(lesson.timeline(log), 'lease', [1, 2])", "`draw` must be a function"),
        ("play(lesson.TinyQueue(), [(0, 'submit')])", "must be a class"),
        ("verdict(None)", "must be a Report"),
        ("scenario('zombi')", "did you mean zombie?"),
        ("predict('03/lease')", "no question '03/lease'"),
        ("finish('3')", "no lesson '3'"),
        ("exercise_link('ex3')", "no exercise 'ex3'"),
    ],
)
def test_a_wrong_argument_gets_a_sentence(call, words):
    source = f"lesson.{call}"
    assert words in explain_cell_error(after(source), [source])


@pytest.mark.parametrize("call", ["facts(list(log))", "story(log, queue)", "timeline(log, says=None)"])
def test_a_call_that_works_is_not_held_to_the_type_hints(call):
    assert after(f"lesson.{call}") is None


def test_an_error_in_the_learners_function_stays_as_it_is():
    assert isinstance(after("lesson.attempt(lambda: 1 / 0)"), ZeroDivisionError)


def test_every_helpers_hints_can_be_checked():
    helpers = [getattr(lesson, name) for name in lesson.__all__ if name != "board"]
    for helper in filter(inspect.isfunction, helpers):
        for parameter in inspect.signature(helper).parameters.values():
            assert all(isinstance(kind, type) for kind in _list_allowed_classes(parameter.annotation)), (
                parameter
            )
