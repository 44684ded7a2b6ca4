"""An exercise's picture shows the learner's own run, and says only what is true of it."""

from dataclasses import replace
from pathlib import PurePath
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from flask import render_template

from exercises.checking import check_answer
from exercises.grader.judging import runner
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.records import TIME_PASSES, Result
from jobqueue.display.markup import excerpt
from tests.cases import weekly_except
from tests.exercises.graded_answers import built, need_server_for, patient
from webui import create_app
from webui.workbench.figures import record_figure
from webui.workbench.step_table import (
    DAMAGE_MARK,
    FAULT_MARK,
    MAX_TABLE_LINES,
    StepRow,
    build_step_table,
    shorten_sql,
)

PATH = PurePath("answer.py")
DRAWN = [
    "tenants_and_cost",
    "durable_claim",
    "skip_locked",
    "charge_and_receipt",
    "resumable_import",
    "newest_wins",
    "coding_round",
]
COUNTS_THE_ROWS = """def import_sales(context, source, db):
    start = db.execute("SELECT count(*) FROM sales").fetchone()[0]
    while page := source.read(start):
        db.executemany("INSERT INTO sales (product, cents) VALUES (?, ?)", page)
        db.commit()
        start += len(page)
"""
LOOKS_FIRST = """def charge_order(order, bank, db, mail):
    charge = bank.charge(order.customer, order.cents, key=str(order.id))
    if not db.execute("SELECT 1 FROM payments WHERE order_id=?", (order.id,)).fetchone():
        db.execute("INSERT OR IGNORE INTO payments VALUES (?,?)", (order.id, charge))
        db.execute("UPDATE customers SET spent=spent+? WHERE name=?", (order.cents, order.customer))
        db.commit()
"""


def drawn(exercise, source, *names, task=None):
    """Grade only the named checks, and return the picture of their task."""
    need_server_for(exercise)
    checks = tuple(replace(check, needs=()) for check in exercise.checks if check.name in names)
    exercise = replace(patient(exercise), checks=checks)
    with runner.open_host() as host:
        result = Result(exercise.id, str(PATH), runner.run_until_failure(exercise, source, PATH, host))
    checked = SimpleNamespace(result=result, progress=Mock())
    return record_figure(exercise, Answer(source, PATH), checked, task or checks[0].task)


def of_mistake(short, name, check=""):
    exercise = find(short)
    return drawn(exercise, built(exercise, name), check or exercise.find_mistake(name).killed_by)


def of_pass(short, number, file="solution.py"):
    exercise = find(short)
    task = exercise.tasks[number - 1]
    return drawn(exercise, (exercise.folder / file).read_text(encoding="utf-8"), task.shows, task.or_shows)


def of_file(short, source, task, folder):
    exercise = find(short)
    need_server_for(exercise)
    file = AnswerFile.of(exercise, folder)
    file.start(exercise)
    return record_figure(
        exercise, Answer(source, file.path), check_answer(exercise, file, source.encode()), task
    )


def in_view(figure):
    """Return the steps that aren't folded, with "!" before a fault and "x" before the damage."""
    marks = {FAULT_MARK: "! ", DAMAGE_MARK: "x ", "": ""}
    lines = []
    for turns, is_folded in figure.steps.stretches:
        if not is_folded:
            lines += [f"{marks[turn.mark]}{turn.who}: {turn.text} > {turn.result}" for turn in turns]
    return "\n".join(lines)


def assert_in_order(figure, parts):
    rest = in_view(figure)
    for part in parts.split(" | "):
        assert part in rest, in_view(figure)
        rest = rest.partition(part)[2]


def html_of(figure):
    with create_app().test_request_context():
        return render_template("workbench/figure.html", figure=figure, excerpt=excerpt)


@pytest.fixture(autouse=True)
def no_swallowed_error(caplog):
    yield
    assert not [record for record in caplog.get_records("call") if record.exc_info]


@pytest.mark.slow
@pytest.mark.parametrize("short", DRAWN)
def test_a_starter_has_no_picture(short, tmp_path):
    assert of_file(short, find(short).text("starter.py"), 1, tmp_path) is None


MISTAKES = {
    "coding_round no_lock_anywhere": (
        "Two workers get the same job",
        "! A: A is interrupted | B:  > J1 | x A:  > J1",
    ),
    "durable_claim claim_without_transaction": (
        "the same job",
        "A: SELECT | > 1 | B: SELECT | > 1 | B:  > J1 | x A:  > J1",
    ),
    "durable_claim submit_with_an_old_clock": (
        "",
        "A: reads the clock > 0.0 s | it is 5.0 s | ! A: has waited | INSERT | x A: view",
    ),
    "durable_claim by_id_and_running": (
        "can still report",
        "WHERE number = 1 | > 1 row | COMMIT > \nx A:  > accepted",
    ),
    "durable_claim taken_in_two_commits": (
        "Only part of",
        "! : the power fails > \n: the power comes back | x A: view",
    ),
    "durable_claim error_leaves_it_open": ("stays open", "BEGIN | ! A: INSERT | raises | x A"),
    "durable_claim text_in_the_statement": ("", "raises OperationalError | ROLLBACK | x A"),
    "skip_locked no_row_lock": (
        "the same job",
        "A: SELECT | WHERE | LIMIT 1 > 1 | B: SELECT | LIMIT 1 > 1 | x A",
    ),
    "skip_locked waits_for_others": (
        "waits",
        "FOR UPDATE > 1 | B: SELECT | FOR UPDATE > \nx B: waits for A's lock",
    ),
    "skip_locked clock_before_the_row": (
        "can still report",
        "! : Z locks | UPDATE | ! A: that statement has waited 60 | x A",
    ),
    "skip_locked dated_from_the_beginning": (
        "is shorter",
        "! : a moment passes | now() | x : J1's lease expires",
    ),
    "skip_locked locks_the_whole_line": ("gets no job", "> 1, 2 | x B:  > nothing | \nA:  > J1"),
    "skip_locked generation_stays": ("same generation", "x B:  > J1, generation 1"),
    "skip_locked lock_without_a_transaction": (
        "the same job",
        "A: SELECT | A: no transaction | B: SELECT | x A",
    ),
    "skip_locked locks_in_the_callers_order": (
        "each needs",
        "x B: waits | aborts B's | frees its locks | A: UPDATE",
    ),
    "skip_locked locks_in_no_fixed_order": (
        "different orders",
        "two other workers | A: UPDATE | J1, J2, and waits for B | J3, J4, and waits for A | x : deadlock",
    ),
    "durable_claim clock_before_the_lock": ("", "x A:  > J1, generation 1, lease_until 10.0 s"),
    "durable_claim complete_looks_first": ("contradict", "B:  > J1 | x A:  > accepted"),
    "durable_claim still_pending_is_not_ready": ("aren't atomic", "B:  > J1 | x A:  > J1"),
    "charge_and_receipt no_key": (
        "After a crash, the bank has 2 charges for 1 order",
        "A: bank | ! A: crashes | x B: bank",
    ),
    "charge_and_receipt no_commit": ("No payment is committed", "INSERT | rolled back | x A: completes"),
    "charge_and_receipt swallows_the_database_error": ("no payment", "! A: INSERT | raises; no effect"),
    "charge_and_receipt fails_on_its_own_row": (
        "never completes",
        "! A | B: INSERT | raises | rolled back | x B: fails",
    ),
    "resumable_import never_stops": (
        "keeps reading",
        "read(0) | ! A: is asked to stop: context.cancelled | x A: source",
    ),
    "newest_wins checks_then_writes": (
        "version 9 overwrites",
        "A: crm.get | ! A: freezes | (version 12 | A: wakes | x A: crm.put",
    ),
    "newest_wins gives_up": ("is lost", "another worker writes | x A"),
}


@pytest.mark.slow
@pytest.mark.sampled(5)
@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_mistake_shows_its_cause_and_its_damage(mistake):
    headline, steps = MISTAKES[mistake]
    figure = of_mistake(*mistake.split())
    assert headline in figure.headline
    assert_in_order(figure, steps)
    assert 'data-mark="dead"' in html_of(figure)


DANGERS = {
    "durable_claim 1": "> J1 | claims again | > nothing",
    "durable_claim 2": "A:  > J1 | ! : the power fails | B: claims",
    "durable_claim 3": "B: claims | A: completes | WHERE | A:  > rejected",
    "durable_claim 4": "A: BEGIN | B: claims | ! B: waits for A's lock | aborts B's | A:  > J1 | > nothing",
    "skip_locked 1": "A: claims | it is 11.0 s | B:  > J1",
    "skip_locked 2": "SKIP LOCKED | > J2",
    "skip_locked 3": "B: claims | A: completes | WHERE | A:  > rejected",
    "skip_locked 4": "A: cancels | wait | A:  > ['J1', 'J2']",
    "charge_and_receipt 1": "A: bank.charge | ! A: crashes | B: bank.charge",
    "charge_and_receipt 2": "A: db.commit | ! A: crashes | B: completes",
    "charge_and_receipt 3": "A: db.commit | ! A: crashes | B: mail.send",
    "resumable_import 1": "read(0) | A: completes",
    "resumable_import 2": "INTO sales | ! A: crashes before | B: source.read",
    "resumable_import 3": "INTO sales | ! A: crashes | B: source.read",
    "resumable_import 4": "! A: is asked to stop | attempt 2",
    "newest_wins 1": "(version 12 | (version 9",
    "newest_wins 2": "A: crm.get | ! A: freezes | B: crm.put | A: crm.put | > False",
    "newest_wins 3": "A: crm.get | ! A: freezes | deleted | B: crm.put | A: crm.put | > False",
    "coding_round 3": "! A: A is interrupted | ! B: B waits",
}


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    "task",
    weekly_except(
        ["coding_round 3", "durable_claim 4", "skip_locked 2", "charge_and_receipt 1", "newest_wins 2"], DANGERS
    ),
)
def test_each_right_answer_meets_the_danger(task):
    short, number = task.split()
    for file in ["solution.py", *find(short).list_alternative_solutions()]:
        figure = of_pass(short, int(number), file)
        assert figure.headline
        assert_in_order(figure, DANGERS[task])
        assert 'data-mark="dead"' not in html_of(figure)


@pytest.mark.slow
def test_a_zombie_doubles_the_rows_that_it_had_counted():
    figure = drawn(find("resumable_import"), COUNTS_THE_ROWS, "with_a_zombie")
    assert figure.headline == "After a freeze, the table has 8 rows, not 4"
    assert [held.flaw for held in figure.holdings] == [""] * 4 + ["extra"] * 4
    assert_in_order(figure, "A: SELECT count(*) FROM sales > 0 | ! A: freezes | B: INSERT | x A: INSERT")


@pytest.mark.slow
def test_a_passing_import_crashes_after_a_commit():
    assert_in_order(
        of_pass("resumable_import", 2), "A: db.commit | ! A: crashes | B: source.read(0) | > 0 rows"
    )
    assert_in_order(of_pass("resumable_import", 3), "A: context.checkpoint | ! A: crashes | B: source.read(3)")


@pytest.mark.slow
def test_a_cancel_that_has_waited_gets_its_result():
    assert_in_order(
        of_pass("skip_locked", 4), "! B: waits | aborts B's | A:  > ['J1', 'J2'] | B: cancels J2, J1 > []"
    )


@pytest.mark.slow
@pytest.mark.parametrize("name", ["waits_for_others", "locks_in_the_callers_order", "cancelled_one_by_one"])
def test_an_interrupted_call_is_not_blamed_for_its_return(name):
    exercise = find("skip_locked")
    need_server_for(exercise)
    one_check = runner.restrict_to_check(patient(exercise), exercise.find_mistake(name).killed_by)
    with runner.open_host() as host:
        (check,) = runner.run_until_failure(one_check, built(exercise, name), PATH, host)
    assert check.line_label == "returned at"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("short", "old", "new", "title"),
    [
        ("tenants_and_cost", "< self._max_running", "<= self._max_running", "more jobs than its limit"),
        ("skip_locked", "ORDER BY run_at, number", "ORDER BY number", "ready first doesn't go first"),
    ],
)
def test_a_common_cause_is_true_of_a_near_miss(short, old, new, title, tmp_path):
    exercise = find(short)
    need_server_for(exercise)
    file = AnswerFile.of(exercise, tmp_path)
    file.start(exercise)
    source = exercise.text("solution.py").replace(old, new)
    assert title in check_answer(exercise, file, source.encode()).result.diagnosis.title


@pytest.mark.slow
def test_a_step_is_shown_with_the_job_that_it_belongs_to(tmp_path):
    figure = of_file("charge_and_receipt", LOOKS_FIRST, 2, tmp_path)
    assert_in_order(figure, "A: takes J1 | ! A: freezes | B: takes J1 | spent+1200 | x A: UPDATE")


@pytest.mark.slow
def test_lanes_say_when_a_job_came_and_keep_its_whole_id():
    html = html_of(of_mistake("tenants_and_cost", "idle_keeps_credit"))
    assert "Submitted at the start: J1 for A" in html
    assert "Submitted after poll 4: J11 to J16 for A" in html
    assert ">J14<small>" in html


@pytest.mark.slow
def test_the_books_mark_only_what_is_wrong():
    holdings = of_mistake("charge_and_receipt", "counts_again").holdings
    assert [held.text for held in holdings if held.flaw] == ["ada has spent 2400, not 1200"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mistake", "headline", "wrong"),
    [
        ("tenants_and_cost always_from_the_first", "Poll 2 serves A, but it's B's turn", [2]),
        (
            "tenants_and_cost tenants_ignored many",
            "B has jobs waiting, but none of the 4 polls returns one",
            [2],
        ),
        ("tenants_and_cost limit_stops_all", "Poll 5 returns no job, although J5 is waiting", [5]),
        (
            "tenants_and_cost limit_once_per_batch",
            "Poll 3 serves A, which is at its limit of 1 running job",
            [3],
        ),
        (
            "tenants_and_cost counted_not_weighed",
            "Poll 2 serves B, whose credit of 10 doesn't cover the job's cost of 30",
            [2],
        ),
        ("tenants_and_cost dear_jobs_starve forty_turns", "Poll 41 serves A, but it's B's turn", [41]),
    ],
)
def test_lanes_mark_the_first_wrong_poll(mistake, headline, wrong):
    figure = of_mistake(*mistake.split())
    assert figure.headline == headline
    assert [poll.number for poll in figure.lanes.visible_columns if poll.is_wrong] == wrong
    assert 'data-mark="dead"' in html_of(figure)


@pytest.mark.slow
@pytest.mark.sampled(3)
@pytest.mark.parametrize("number", [1, 2, 3, 4])
def test_lanes_find_no_mistake_in_a_right_answer(number):
    for file in ["solution.py", *find("tenants_and_cost").list_alternative_solutions()]:
        assert "data-mark" not in html_of(of_pass("tenants_and_cost", number, file))


def test_lanes_show_bands_limits_and_credit():
    assert [bool(poll.waiting) for poll in of_pass("tenants_and_cost", 1).lanes.poll_columns[:3]] == [
        False,
        True,
        False,
    ]
    assert [poll.at_limit for poll in of_pass("tenants_and_cost", 3).lanes.poll_columns[3:5]] == [
        {"A", "B"},
        {"A"},
    ]
    assert [poll.credit["B"] for poll in of_pass("tenants_and_cost", 4).lanes.poll_columns[:5]] == [
        0,
        10,
        20,
        30,
        0,
    ]


@pytest.mark.slow
def test_a_task_that_is_not_begun_has_nothing_red(tmp_path):
    source = (
        built(find("tenants_and_cost"), "tenants_ignored")
        .replace("def complete", "def later")
        .replace("def poll_many", "def last")
    )
    html = html_of(of_file("tenants_and_cost", source, 2, tmp_path))
    assert 'data-mark="to-do"' in html
    assert 'data-mark="dead"' not in html


def teachers_figure(*, hides=False, task=None):
    def run(case):
        if hides:
            case.hide("secret")
        case.retell(("A new job arrives", "B: <b>crashes before</b> lunch"))
        case.broken("this", "that", "wrong")

    exercise = find("idempotent_submit_and_receiver")
    check = replace(exercise.checks[0], run=run, task=2)
    return drawn(replace(exercise, checks=(check,)), "", check.name, task=task)


def test_plain_steps_make_a_plain_list():
    figure = teachers_figure()
    assert figure.steps.workers == []
    assert "<b>" not in html_of(figure)
    assert FAULT_MARK not in html_of(figure)


@pytest.mark.slow
def test_a_plain_list_has_the_time_of_each_step():
    figure = of_mistake("coding_round", "good_at_its_end")
    assert_in_order(figure, "0.0 s  A polls | x : | 1.0 s  A completes J1")
    assert TIME_PASSES not in in_view(figure)


@pytest.mark.slow
def test_an_answer_that_exits_only_after_the_failing_poll_still_gets_its_calls():
    exercise = find("tenants_and_cost")
    mistake = exercise.find_mistake("always_from_the_first")
    exits = "if self._running.get('A', 0) > 1: raise SystemExit\n        order = self._in_order(band)"
    source = built(exercise, mistake.id).replace("order = self._in_order(band)", exits)
    assert_in_order(drawn(exercise, source, mistake.killed_by), "x : poll")


def test_neither_a_hidden_check_nor_a_later_task_is_drawn():
    assert teachers_figure(hides=True) is None
    assert teachers_figure(task=1) is None


def test_folding_keeps_the_fault_and_the_damage():
    turns = [
        StepRow(f"step {index}", "A", mark={3: FAULT_MARK, 70: DAMAGE_MARK}.get(index, ""))
        for index in range(90)
    ]
    stretches = build_step_table(turns).stretches
    assert sum(len(stretch.turns) for stretch in stretches) == len(turns)
    assert sum(1 if is_folded else len(part) for part, is_folded in stretches) < MAX_TABLE_LINES
    assert not any(any(turn.mark for turn in part) for part, is_folded in stretches if is_folded)


def test_shortening_keeps_a_subquerys_conditions_and_lock():
    inner = "WHERE number = (SELECT number FROM jobs WHERE status = 'PENDING' FOR UPDATE SKIP LOCKED)"
    statement = f"UPDATE jobs SET a = 1, b = 2 {inner} RETURNING number, generation"
    assert shorten_sql(statement, is_race=True) == f"UPDATE jobs SET a = 1, … {inner} RETURNING …"
