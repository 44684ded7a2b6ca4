"""“The queue you use at work” says what its table shows. Other lessons point to the manual for such facts."""

import re

import lesson
import pytest
from lesson.cell_errors import LessonError
from lesson.props.the_queue_you_use_at_work import RealRun

from tests.notebooks.conftest import NAMES, code_cells, prose, read
from tests.recipes.blocks import printed
from webui.compare.outcome import FAILED, LOST, ONCE, OUTCOMES, REPEATED, STUCK
from webui.compare.recorded import recorded_runs, table
from webui.compare.systems import SYSTEMS

TEXT = prose("the_queue_you_use_at_work")
ROWS = {title: {run.story: run.outcome for run in runs} for title, runs in table().items()}


def test_no_row_is_exactly_once():
    assert "every system that recovers a crashed worker's job also repeats a frozen worker's job" in TEXT
    assert {row["zombie"] for row in ROWS.values() if row["crash"] == ONCE} == {REPEATED}
    assert [
        title for title, row in ROWS.items() if set(row.values()) <= {ONCE, FAILED} and row["crash"] == ONCE
    ] == []


def test_every_zombie_freezes_right_before_its_effect():
    for (zombie,) in ([run for run in runs if run.story == "zombie"] for runs in table().values()):
        (start, *_), (frozen,) = zombie.of_kind("start"), zombie.of_kind("frozen")
        assert frozen.at - start.at >= 1000, "the work comes first"
        assert frozen.who in {line.who for line in zombie.of_kind("effect")}, "no check can stop it any more"


def test_the_summary_gives_each_systems_default_for_a_crash():
    verbs = {
        "lose": LOST,
        "marks that job as failed": FAILED,
        "delivers it again": ONCE,
        "leaves the job stuck": STUCK,
    }
    summary = re.search("- By default, (.*)", TEXT)[1]
    said = {
        name: verbs[verb]
        for names, verb in re.findall(rf"(\w+(?: and \w+)?) ({'|'.join(verbs)})", summary)
        for name in names.split(" and ")
    }
    shown = {title.split()[0]: row["crash"] for title, row in ROWS.items() if "safer" not in title}
    assert said | {"jobkit": ONCE} == shown


def test_the_printed_safer_settings_are_those_that_run():
    settings = {}
    exec(printed(TEXT, "task_acks_late ="), {}, settings)  # noqa: S102 - the lesson's block
    assert settings == SYSTEMS["celery"].safer


def test_the_table_colours_each_outcome_and_explains_each_safer():
    shown = lesson.all_real_runs()
    cells = re.findall(r"background:(#\w+)\">([a-z ]+?)(?: \*)?</td>", shown.html)
    colours = {outcome: colour for colour, outcome in cells}
    assert (len(cells), len(set(cells)), set(colours)) == (60, len(OUTCOMES), set(OUTCOMES))
    assert len({colours[outcome] for outcome in (ONCE, REPEATED, LOST, FAILED, STUCK)}) == 5
    assert [
        one.title for one in SYSTEMS.values() if f"{one.title} with the safer settings " not in shown.html
    ] == []


def test_settings_that_are_not_recorded_get_a_sentence():
    shown = lesson.real_run("celery", "slow", visibility_timeout=10)
    assert shown.text.startswith("No run with these settings is recorded.")
    calls = shown.text.partition("These runs are recorded:\n")[2].splitlines()
    assert 'lesson.real_run("celery", "slow", safer=True, visibility_timeout=60)' in calls
    assert {eval(call).outcome for call in calls} == {ONCE, REPEATED}  # noqa: S307 - the lesson's own calls


@pytest.mark.parametrize(
    "call",
    [
        lambda: lesson.real_run("kafka", "crash"),
        lambda: lesson.real_run("celery", "fire"),
        lambda: lesson.real_run("celery", "crash", lease=3),
        lambda: lesson.real_run("celery", "crash", guess="gone"),
        lambda: lesson.real_task("kafka"),
        lambda: lesson.real_runs("fire"),
    ],
)
def test_an_unknown_name_gets_the_known_ones_and_no_traceback(call):
    with pytest.raises(LessonError, match="Choose from"):
        call()


def test_the_worker_that_is_killed_or_frozen_is_a_as_in_the_questions():
    for run in recorded_runs():
        shown = RealRun(run)
        assert run.summary() in shown.text
        if run.story in {"crash", "zombie"}:
            assert set(re.findall(r"\b([AB]) (?:is killed|crashes|freezes|is frozen)", shown.html)) == {"A"}


def test_one_table_has_the_five_choices_and_says_what_was_not_run():
    choices = re.findall(r"^\| \*\*(.+?)\*\*", TEXT, re.MULTILINE)
    assert choices == ["A database table", "Redis", "RabbitMQ", "SQS", "Kafka"]
    assert "We didn't run Kafka" in TEXT


@pytest.mark.parametrize("system", ["celery", "rq", "dramatiq", "huey", "sqs", "jobkit"])
def test_a_run_shows_the_task_that_calls_the_work(system):
    assert re.search(r"\bwork\b", lesson.real_task(system).text.rpartition("\n")[0].partition("def ")[2])
    assert lesson.real_task(system).html in lesson.real_run(system, "crash").html


@pytest.mark.parametrize("name", NAMES)
def test_a_box_that_names_another_system_comes_with_a_link_to_its_section(name):
    box = "".join(cell.source for cell in read(name).cells if cell.source.startswith("> **At work**"))
    if re.search(r"Celery|RQ|Dramatiq|huey|SQS|Stripe|Procrastinate", box):
        assert re.search(r"docs/(other-queues\.md#|reference/celery\.md)", "".join(code_cells(name).values()))
