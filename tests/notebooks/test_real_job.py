"""The lesson runs on real Django and Celery, and without them shows the same run, marked as recorded."""

import json
import os
import re
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import lesson
import pytest
from lesson.props.your_first_real_job import shop as celery_shop

from tests.notebooks.conftest import code_cells, prose, run
from tests.recipes.outage import RECIPE, during_an_outage

NAME = "your_first_real_job"
CELLS = code_cells(NAME)
FILES = ["imports", "shop", "models", "app", "task", "fast-view"]


@pytest.fixture
def live(monkeypatch):
    if find_spec("django") is None or find_spec("celery") is None:
        pytest.skip("needs the extra django")
    monkeypatch.delenv("JOBKIT_COMPARE", raising=False)


def told(found):
    """Return what is the same in every run: no measured time, no version, and no row's id."""
    return found["is_unsafe"] if "is_unsafe" in found else [found[key] for key in ("steps", "states", "emails")]


@pytest.mark.slow
@pytest.mark.usefixtures("live")
def test_the_recorded_run_is_what_django_and_celery_do(rewrite):
    session = run(NAME)
    results = session.names["shop"].results
    # Learners' copies of the lesson have other numbers for the retries, and need their recorded runs too.
    del session.names["shop"].files["tests.py"]
    for cell in ("retry-task", "retry-run", "test", "bug-run", "change-this", "fixed-run"):
        session.run(f"older {cell}", CELLS[cell].replace("=60, max_retries=25", "=True, max_retries=5"))
    if rewrite:
        celery_shop.RECORDED.write_text(json.dumps(results, indent=0) + "\n", encoding="utf-8")
    recorded = json.loads(celery_shop.RECORDED.read_text(encoding="utf-8"))
    assert {key: told(one) for key, one in results.items()} == {key: told(one) for key, one in recorded.items()}
    assert "This ran just now" in session.text("on-run")
    assert session.shown["shop"][0] is None
    assert "points is 20, not 10" in session.text("bug-run")


def test_the_runs_show_what_the_text_says(in_order):
    assert [cell for cell in CELLS if "recorded run" in in_order.text(cell)] == ["shop"]
    assert "2. sends the email, in 2 s, 3. returns the page" in in_order.text("slow-run")
    assert "DoesNotExist" in in_order.text("commit-run")
    assert "2. commits, 3. submits send_receipt(1)" in in_order.text("on-commit-run")
    assert "starts attempt 2" in in_order.text("retry-run")
    outcomes = {cell: in_order.shown[cell][0].outcome for cell in ("on-run", "on-commit-run", "retry-run")}
    assert set(outcomes.values()) == {"the page, 1 email"}
    assert in_order.shown["fixed-run"][0].outcome == "no"


def test_a_copy_without_the_notice_gets_it_with_its_first_run():
    session = run(NAME, ["imports"])
    session.run("shop", "shop = lesson.DjangoShop()")
    for cell in ("models", "slow-view"):
        session.run(cell, CELLS[cell])
    assert ["recorded run" in session.names["shop"].place_order().text for _ in range(2)] == [True, False]


@pytest.mark.slow
@pytest.mark.parametrize("cell", ["retry-task", "change-this"])
def test_the_retries_as_printed_outlast_an_outage_of_an_hour(cell, monkeypatch):
    """They have the limits of the manual's recipe, whose own test computes the chance."""
    options = re.search(r"@shared_task(\(.*\))", CELLS[cell])[1]
    task = re.sub(r"(?s)@app.task\(.*?\)\ndef", lambda _: f"@app.task{options}\ndef", RECIPE)
    assert options in task
    monkeypatch.setattr("random.randrange", lambda end: end // 2)
    assert during_an_outage(task, 3600)[0] == "SUCCESS"
    state, waits = during_an_outage(task, 10**6)
    assert (state, waits) == ("FAILURE", during_an_outage(RECIPE, 10**6)[1])


def test_changed_code_without_the_extra_says_how_to_install_it(monkeypatch):
    monkeypatch.delenv("JOBKIT_COMPARE", raising=False)
    monkeypatch.setattr(celery_shop, "find_spec", lambda _: None)
    session = run(NAME, FILES)
    session.run("task", CELLS["task"].replace("Thank you", "Thanks"))
    said = session.names["shop"].place_order()
    assert said.outcome == "no run"
    assert "django" in said.text.rpartition("install")[2].lower()


@pytest.mark.slow
@pytest.mark.usefixtures("live")
def test_a_mistake_is_shown_with_the_learners_own_line():
    session = run(NAME, FILES)
    session.run("task", CELLS["task"].replace("(order_id):", "(order_id)"))
    said = session.names["shop"].place_order().text
    assert "tasks.py" in said
    assert "SyntaxError" in said
    assert Path(find_spec("lesson.props.your_first_real_job.process").origin).stem not in said


@pytest.mark.slow
@pytest.mark.usefixtures("live")
def test_each_named_edit_has_the_answer_that_the_lesson_gives():
    failures, points = re.findall(r"`((?:mail_failures|points)=[^`]+)`", prose(NAME))
    session = run(NAME, [*FILES, "commit-view", "retry-task", "test"])
    session.run("outage", CELLS["retry-run"].replace("mail_failures=1", failures))
    assert session.shown["outage"][0].outcome == "the page, no email"
    assert "FAILURE" in session.text("outage")
    session.run("task", CELLS["change-this"].replace("points=10", points))
    assert "points is 20, not 10" in session.names["shop"].crash_test().text


def test_a_wrong_file_or_option_gets_a_sentence():
    shop = lesson.DjangoShop()
    assert "name one of the shop's files" in shop.write("../tasks.py", "").text
    assert "Choose a worker" in shop.place_order(worker="slow").text
    assert shop.files == {}


@pytest.mark.slow
@pytest.mark.usefixtures("live")
def test_the_files_work_when_they_are_copied_into_a_new_project(tmp_path):
    environment = {
        name: value for name, value in os.environ.items() if not name.startswith(("DJANGO_", "CELERY_"))
    }

    def python(*arguments):
        command = [sys.executable, *arguments]
        done = subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
        )
        return done.stdout + done.stderr

    python("-m", "django", "startproject", "mysite", ".")
    python("manage.py", "startapp", "shop")
    with (tmp_path / "mysite/settings.py").open("a") as settings:
        settings.write('INSTALLED_APPS += ["shop"]\nCELERY_BROKER_URL = "memory://"\n')
    (tmp_path / "mysite/__init__.py").write_text("from .celery import app")
    for cell in ("models", "app", "retry-task", "test"):
        line, _, source = CELLS[cell].partition("\n")
        (tmp_path / ("mysite" if cell == "app" else "shop") / line.split()[1]).write_text(source)
    python("manage.py", "makemigrations")
    assert "memory://" in python("-m", "celery", "-A", "mysite", "report")
    assert "points is 20, not 10" in python("manage.py", "test")


@pytest.mark.slow
@pytest.mark.usefixtures("live")
def test_a_view_that_calls_the_task_itself_still_waits_for_the_email():
    session = run(NAME, FILES)
    session.run("view", CELLS["fast-view"].replace("send_receipt.delay(", "send_receipt("))
    shop = session.names["shop"]
    assert shop.place_order().outcome == "the page, 1 email"
    (result,) = shop.results.values()
    assert result["seconds"] >= 2
