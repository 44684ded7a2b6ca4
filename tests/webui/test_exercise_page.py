"""The page of any exercise: its verdicts, its examples, the ways to it, and what a look leaves alone."""

import re
import subprocess
import sys
from contextlib import closing
from dataclasses import replace
from threading import Event

import pytest
from click.testing import CliRunner

from exercises import OWN_EXERCISES
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.catalogue import catalogue, find
from exercises.grader.judging.stubs import find_first_method_to_write
from exercises.grader.reports import tasks
from tests.cases import weekly_except
from tests.exercises import grown_queue_stages
from tests.exercises.graded_answers import need_server_for
from tests.exercises.own_queue_stages import after_task
from tests.patience import PATIENCE, until
from tests.webui.exercise_tab import Page, right
from tests.webui.pages import words
from webui import create_app
from webui.cli import main
from webui.serving.server import listen, serve_in_background
from webui.workbench import revisions
from webui.workbench.given_types import list_types_and_tables
from webui.workbench.trials import run_example

WITHOUT_SCENES = [
    exercise.short for exercise in catalogue() if exercise.short not in {"your_own_queue", "your_queue_grows"}
]
ONE_OF_EACH_SORT = [
    "tenants_and_cost",
    "coding_round",
    "skip_locked",
    "break_the_queue",
    "newest_wins",
]  # a class, threads, a server, tests and a job


@pytest.fixture(autouse=True)
def work(tmp_path, monkeypatch):
    folder = tmp_path / "work"
    folder.mkdir()
    monkeypatch.chdir(folder)
    return folder


def jobkit(*arguments):
    return CliRunner().invoke(main, list(map(str, arguments)), catch_exceptions=False).output


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("name", weekly_except(ONE_OF_EACH_SORT, WITHOUT_SCENES))
def test_a_starter_a_known_mistake_and_a_right_answer_get_their_verdicts(work, name):
    need_server_for(find(name))
    page = Page(work, name, task=len(find(name).tasks))
    assert re.search(r"You haven't implemented.*Hint: where to start", page.result())
    assert 'id="figure"' not in page.html

    mistake = next(known for known in page.exercise.misconceptions if known.forms)
    page.run(mistake.applied_to(right(name)))
    assert re.search(r"^✕ \w.*Hint 1 of 3", page.run(mistake.applied_to(right(name)) + "# again\n"))

    assert re.search(r"^✓ All tasks pass.*Why it works", page.run(right(name)))
    assert 'id="next-step"' in page.html
    assert Progress.read(work).has_passed(page.exercise.id)


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in WITHOUT_SCENES if find(name).task_by_task])
def test_each_example_prints_its_comments(work, name):
    exercise = find(name)
    need_server_for(exercise)
    for task in exercise.tasks:
        output = run_example(exercise, Answer(right(name), work / "answer.py"), task.number)
        printed = [line for line in output.printed.splitlines() if " raised " not in line]
        assert printed == re.findall(r"(?m)^print\(.*  # (.*)", tasks.read_example(exercise, task.number))
        assert output.problem == ""


@pytest.mark.slow
def test_an_example_that_fails_drops_its_schema(work):
    exercise = find("skip_locked")
    need_server_for(exercise)
    import psycopg  # noqa: PLC0415 - an extra

    from exercises.system import postgres_server  # noqa: PLC0415

    source = (
        "def ServerQueue(connection):\n    raise KeyError(*connection.execute('SHOW search_path').fetchone())"
    )
    problem = run_example(exercise, Answer(source, work / "answer.py"), 1).problem
    schema = re.search(r"jobkit_example_\w+", problem)[0]
    with psycopg.connect(postgres_server.url()) as connection:
        assert connection.execute("SELECT to_regnamespace(%s)", [schema]).fetchone() == (None,)


@pytest.mark.slow
def test_the_editor_opens_at_a_function_of_the_starter():
    for exercise in catalogue():
        for task in exercise.tasks:
            assert f"def {find_first_method_to_write(exercise, task)}(" in exercise.text("starter.py")
    assert [find_first_method_to_write(find("skip_locked"), task) for task in find("skip_locked").tasks] == [
        "claim",
        "claim",
        "complete",
        "cancel",
    ]


@pytest.mark.slow
def test_the_given_types_have_a_tables_columns():
    lease, table = list_types_and_tables(find("skip_locked"))
    assert (lease.name, table.name) == ("Lease", "table jobs")
    assert " ".join(table.fields) == (
        "number type payload status attempts generation run_at lease_until worker_id last_error"
    )


def test_a_look_at_a_new_exercise_leaves_nothing_and_run_begins_it(work):
    page = Page(work, "tenants_and_cost")
    assert "You haven't implemented poll yet" in page.result()
    assert list(work.iterdir()) == []

    page.edit("save", text=page.exercise.text("starter.py"), base="")
    page.result()
    assert Progress.read(work).last == page.exercise.id
    assert page.file.with_suffix(".md").exists()
    assert page.file.with_name("conftest.py").exists()


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["tenants_and_cost", "your_own_queue"], ids=["a checked answer", "the own queue's starter"]
)
def test_a_look_changes_no_progress(work, name):
    Page(work, "tenants_and_cost").run(right("tenants_and_cost"))
    jobkit("start", "dead_letters_and_redrive")
    before = Progress.read(work)
    Page(work, name).result()
    assert Progress.read(work) == before


@pytest.mark.slow
def test_a_look_keeps_a_pass_that_a_repaired_module_has_earned(work):
    page = Page(work, "tenants_and_cost")
    page.run(f"{right('tenants_and_cost')}import mine\n")
    assert not Progress.read(work).has_passed(page.exercise.id)
    page.file.with_name("mine.py").write_text("")
    page.result()
    assert Progress.read(work).has_passed(page.exercise.id)


@pytest.mark.slow
def test_going_back_before_the_first_run_writes_the_text_too(work):
    page = Page(work, "idempotent_submit_and_receiver")
    page.edit("go-back", name="starter", draft="# mine")
    page.result()
    assert page.file.with_suffix(".md").exists()


@pytest.mark.slow
def test_going_back_to_the_starter_reaches_the_progress(work):
    page = Page(work, "tenants_and_cost")
    page.run(right("tenants_and_cost"))
    page.edit("go-back", name="starter")
    page.result()
    assert Progress.read(work).of(page.exercise.id).points == 0


@pytest.mark.slow
def test_a_run_shows_the_tabs_failure_first_and_then_that_of_an_earlier_task(work, monkeypatch):
    may_go_on = Event()
    grade = revisions.grade

    def pause_after_a_failure(attempt):
        for result in grade(attempt):
            yield result
            if result.verdict == "fail":
                may_go_on.wait(PATIENCE)

    page = Page(work, "your_own_queue", task=4)
    page.run(after_task(3))
    monkeypatch.setattr(revisions, "grade", pause_after_a_failure)
    too_long = after_task(4).replace("(job.attempts - 1)", "job.attempts")
    page.edit("save", text=too_long.replace("= JobStatus.SUCCEEDED", "= JobStatus.DEAD"), replace="yes")
    until(lambda: 'id="replay"' in page.post())
    early = words(page.html)
    may_go_on.set()
    sentence = "After fail, J1's run_at is 4,000 ms, but it should be 3,000 ms"
    assert re.search(f"Looking for the cause… .* {sentence}", early)
    assert "✓" not in early.partition("Looking for the cause…")[2]
    final = page.result()
    assert re.search("Task 1 now fails.* After complete, J2's status is DEAD", final)
    assert sentence not in final
    assert "A moment ago" not in page.run(too_long)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["tenants_and_cost", "your_own_queue"])
def test_an_emptied_answer_gets_the_way_back_and_no_hint(work, name):
    page = Page(work, name, task=1)
    page.run(after_task(1) if name == "your_own_queue" else right(name))
    result = page.run("")
    assert re.search(r"Your file contains no code\..* press Go back below the editor", result)
    assert "Your file can't be checked" in result
    assert re.findall(r"Hint|Calls made by|Line \d|Implement the task", result) == []


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(("step", "is_an_attempt"), [(3, False), ("pay", False), (4, True)])
def test_only_an_edit_on_a_tasks_own_page_is_an_attempt_at_it(work, step, is_an_attempt):
    page = Page(work, "your_own_queue", task=step)
    page.run(after_task(3))
    page.run(after_task(3).replace("hand_outs", "tokens_made"))
    page.visit(task=4)
    assert ("retried without a backoff" in page.result()) == is_an_attempt


def test_a_still_page_gets_content_only_after_a_change(work):
    page = Page(work, "tenants_and_cost")
    page.run(right("tenants_and_cost"))
    page.post("watch")
    assert page.post("watch") == ""
    page.client.post("/progress/finished", data={"lesson": "leases_and_expiry"})
    assert "Task 1 passes" in page.post("watch")

    page.file.write_text("def (")
    assert "Python cannot read" in page.post("watch") or "Checking…" in page.html
    page.file.unlink()
    assert "Your file is missing" in page.result()
    until(lambda: page.post("watch") == "")


def test_the_verdict_is_there_before_the_picture(work, monkeypatch):
    may_draw = Event()
    record_figure = revisions.record_figure
    monkeypatch.setattr(
        revisions, "record_figure", lambda *args: may_draw.wait(PATIENCE) and record_figure(*args)
    )
    page = Page(work, "tenants_and_cost", task=2)
    page.edit(
        "save",
        text=page.exercise.find_mistake("always_from_the_first").applied_to(right("tenants_and_cost")),
        replace="yes",
    )
    until(lambda: "checks pass" in page.post())
    meanwhile = page.html
    may_draw.set()
    assert "Expected: a job of B" in words(meanwhile)
    assert 'id="ticker"' in meanwhile
    assert "Drawing this run…" in meanwhile
    assert "Poll 2 serves A" in page.result()
    assert "Drawing this" not in page.html
    assert 'id="figure"' in page.html


@pytest.mark.slow
def test_a_task_that_is_just_reached_says_what_fails_and_is_not_red(work):
    page = Page(work, "resumable_import", task=2)
    source = """def import_sales(context, source, db):
    start = 0
    while page := source.read(start):
        db.executemany("INSERT INTO sales (product, cents) VALUES (?, ?)", page)
        start += len(page)
    db.commit()
"""
    assert "Your code doesn't pass this check yet: If the worker crashes at any step" in page.run(source)
    assert 'class="caption ready"' in page.html
    assert "press Run again" in page.html
    assert "common cause" in page.run(source).lower()


@pytest.mark.slow
def test_a_line_that_has_merely_run_is_not_blamed(work):
    page = Page(work, "resumable_import")
    result = page.run(right("resumable_import").replace("enumerate(page, start)", "enumerate(page)"))
    assert "only when the job ends" in result
    assert "Line " not in result


@pytest.mark.slow
def test_prints_show_after_a_pass_and_stay_text(work):
    page = Page(work, "tenants_and_cost")
    printing = "old = TenantQueue.poll\nTenantQueue.poll = lambda *a: print('<blink>') or old(*a)"
    page.run(right("tenants_and_cost") + printing)
    assert "&lt;blink&gt;" in page.html.partition("Your code printed this")[2]


@pytest.mark.slow
def test_a_rehearsal_that_begins_later_takes_the_hints_away(work):
    page = Page(work, "coding_round")
    assert "Hint" in page.result()
    jobkit("start", "coding_round")
    assert "Hint" in page.result()
    jobkit("start", "coding_round", "--clock", "--no-hints")
    assert "Hint" not in page.result()
    assert "Timer: 0 of 45 minutes used." in page.html


@pytest.mark.slow
def test_a_teachers_exercise_opens_and_follows_an_edit(work, tmp_path, monkeypatch):
    jobkit("new-exercise", "Rate limit", "--exercises", tmp_path / "own")
    monkeypatch.setenv(OWN_EXERCISES, str(tmp_path / "own"))
    page = Page(work, "ex51")
    assert "All tasks pass" in page.run(right("ex51"))
    settings = page.exercise.folder / "exercise.toml"
    settings.write_text(settings.read_text().replace("allow 1_000", "allow 999"))
    assert page.result().startswith("✕")

    settings.write_text("[[[")
    assert page.client.post(page.addresses["post"]).headers["HX-Refresh"] == "true"
    assert "TOML" in page.client.get("/build?exercise=ex51").text
    assert "TOML" in page.client.post(page.addresses["open"]).json["problem"]


@pytest.mark.slow
@pytest.mark.parametrize("address", ["/course", "/exercises", "/exercises/dead_letters_and_redrive"])
def test_only_a_learners_own_board_leads_to_the_page(work, address):
    link = 'href="/build?exercise=dead_letters_and_redrive"'
    assert link in create_app({"WORK_FOLDER": str(work)}).test_client().get(address).text
    assert link not in create_app().test_client().get(address).text


def test_a_shared_board_has_only_the_text():
    client = create_app().test_client()
    assert client.get("/build?exercise=tenants_and_cost").location == "/exercises/tenants_and_cost"
    assert client.post("/build/moves?exercise=tenants_and_cost").status_code == 404
    assert (
        client.post("/build/save?exercise=tenants_and_cost", json={"text": "", "replace": "yes"}).status_code
        == 404
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "said"),
    [
        ("exercise=ex49", "There is no exercise"),
        ("exercise=tenants_and_cost&task=pay", "The steps of tenants_and_cost are 1, 2, 3, 4."),
    ],
)
def test_a_wrong_address_says_what_there_is(work, query, said):
    response = create_app({"WORK_FOLDER": str(work)}).test_client().get(f"/build?{query}")
    assert response.status_code == 404
    assert said in response.text


@pytest.mark.slow
def test_the_workbench_needs_no_flask():
    code = "import sys, webui.workbench.tab, webui.workbench.editor_requests; sys.exit('flask' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


@pytest.mark.slow
def test_the_command_and_a_lessons_end_lead_to_the_running_board(work, monkeypatch):
    monkeypatch.syspath_prepend(find("tenants_and_cost").folder.parents[1] / "notebooks")
    from lesson import progress  # noqa: PLC0415 - it's beside the notebooks

    monkeypatch.setattr(progress, "has_reader", lambda: True)
    monkeypatch.setattr(progress, "folder", lambda: work)
    with (
        closing(listen("127.0.0.1", 0)) as sock,
        serve_in_background(create_app({"WORK_FOLDER": str(work)}), sock),
    ):
        board = f"http://127.0.0.1:{sock.getsockname()[1]}"
        monkeypatch.setenv("JOBKIT_BOARD", board)
        assert (
            f'href="{board}/build?exercise=tenants_and_cost"' in progress.finish("priorities_and_fairness").html
        )
        assert f"{board}/build?exercise=tenants_and_cost" in jobkit("build", "tenants", "--no-browser")
    assert Progress.read(work).last == find("tenants_and_cost").id
    assert "%%exercise tenants_and_cost" in progress.finish("priorities_and_fairness").html


@pytest.mark.slow
def test_a_learners_only_test_that_never_ends_is_shown_with_its_line(work):
    result = Page(work, "break_the_queue").run("def test_mine(make_queue):\n    while True: pass\n")
    assert "Line 2: while True" in result
    assert "no call" not in result


@pytest.mark.slow
def test_a_tasks_block_of_sql_stays_among_its_rules(tmp_path):
    (tmp_path / "task.md").write_text("## Task 1: a table\n\n```sql\nSELECT a FROM b\n```\n")
    exercise = replace(find("tenants_and_cost"), folder=tmp_path)
    assert tasks.read_runnable_example(exercise, 1) == ""
    assert "SELECT a FROM b" in tasks.read_rules(exercise, 1)


def ticks_on_the_tabs(page):
    return re.findall(r'title="Task \d: [^"]*, (passes|passed)', page.html)


def ticks_on_the_map(page):
    items = re.findall(r'(?s)class="item done".*?</a>', page.client.get("/course").text)
    return ["passed" if "passed earlier" in item else "passes" for item in items]


@pytest.mark.weekly
@pytest.mark.usefixtures("known_passes")
def test_the_tabs_and_the_map_tell_a_pass_from_an_earlier_one(work):
    page = Page(work, "your_own_queue", task=4)
    late_expiry = after_task(4).replace("now >= job.lease_until", "now > job.lease_until")
    for source, verdict, ticks in [
        (late_expiry, "Task 2 must pass first", "passes"),
        (after_task(4), "Task 4 passes", "passes passes passes passes"),
        (late_expiry + "# again", "Task 2 now fails", "passes passed passed passed"),
        ("def x(:", "Your file can't be checked", "passed passed passed passed"),
        (
            late_expiry,
            "Task 2 must pass first It passed earlier",
            "passes passed passed passed",
        ),  # a kept version
        (after_task(4), "Task 4 passes", "passes passes passes passes"),
    ]:
        assert verdict in page.run(source)
        assert ticks_on_the_tabs(page) == ticks.split()
        assert ticks_on_the_map(page) == ticks.split()


@pytest.mark.slow
def test_a_whole_exercise_keeps_its_pass_after_a_setback(work):
    page = Page(work, "tenants_and_cost")
    page.run(right("tenants_and_cost"))
    assert ticks_on_the_map(page) == ["passes"]
    page.run("def x(:")
    assert ticks_on_the_map(page) == ["passed"]


@pytest.mark.slow
def test_a_line_is_highlighted_for_its_harm_but_not_for_a_crash_before_it(work):
    page = Page(work, "charge_and_receipt")
    page.run("def charge_order(order, bank, db, mail):\n    bank.charge(order.customer, order.cents)\n")
    assert 'class="blamed"' in page.html
    too_early = next(mistake for mistake in page.exercise.misconceptions if "done too early" in mistake.title)
    assert "crashes before bank.charge" in page.run(too_early.applied_to(right("charge_and_receipt")))
    assert 'class="blamed"' not in page.html


@pytest.mark.weekly
@pytest.mark.usefixtures("known_passes")
def test_a_slip_in_part_twos_first_task_gets_the_broken_rule_of_part_one(work):
    Page(work, "your_own_queue").run(right("your_own_queue"))
    page = Page(work, "your_queue_grows", task=1)
    source = grown_queue_stages.after_task(1)
    result = page.run(re.sub(r".*job.attempts = 0\n", "", source))
    assert re.search("Hint: the broken rule.*After retry_dead", result)
    assert "Hint: the broken rule" not in page.run(source.replace("max(job.lease_until", "min(job.lease_until"))


@pytest.mark.weekly
@pytest.mark.usefixtures("known_passes")
def test_after_a_repair_the_next_task_is_red_only_if_it_has_code(work):
    page = Page(work, "your_own_queue", task=4)
    setback = after_task(3).replace("now >= job.lease_until", "now > job.lease_until")
    assert "Task 4: to do" in page.run(after_task(3))
    assert "Task 2 now fails" in page.run(setback)
    assert "Task 4: to do" in page.run(after_task(3))
    assert "Task 2 now fails" in page.run(setback)
    assert "Task 4 fails" in page.run(after_task(4).replace("(job.attempts - 1)", "job.attempts"))
