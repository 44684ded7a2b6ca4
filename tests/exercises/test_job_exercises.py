"""The exercises in which the learner writes a job: fresh answers get just grades, and a failure is a story."""

import re
from pathlib import Path, PurePosixPath

import pytest

from exercises.classroom.grading.similarity import SubmittedAnswer, find_similar_answers
from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.records import Verdict
from exercises.grader.reports import report
from exercises.grader.reports.problem import build_problem_lines
from exercises.harness.jobs.failing_run import report_rows
from exercises.harness.jobs.world import Harm
from jobqueue.testing.story import CHECKPOINT, Line
from tests.cases import one_in
from tests.exercises.classroom.classes import jobkit, table_in
from tests.exercises.graded_answers import report_text

pytestmark = pytest.mark.slow

_, *_PARTS = Path(__file__).with_name("job_answers.txt").read_text(encoding="utf-8").split("\n=== ")
HEADS = [tuple(part.partition("\n")[0].split()) for part in _PARTS]
ANSWERS = {head[1]: part.partition("\n")[2] for head, part in zip(HEADS, _PARTS, strict=True)}
JOBS = {"charge_and_receipt": "charge_order", "resumable_import": "import_sales", "newest_wins": "sync_contact"}


def grade(short, text):
    exercise = find(short)
    return runner.run(exercise, text.encode(), PurePosixPath(f"answers/{exercise.id}.py"))


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("short", "name", "points", "mistake"), one_in(3, HEADS), ids=[one[1] for one in HEADS]
)
def test_an_answer_earns_its_points_and_is_told_its_mistake(short, name, points, mistake):
    result = grade(short, ANSWERS[name])
    assert (result.points, result.diagnosis.misconception if result.diagnosis else "-") == (
        int(points),
        mistake,
    )
    assert {check.verdict for check in result.checks} <= {
        Verdict.PASS,
        Verdict.FAIL,
        Verdict.SKIPPED,
        Verdict.NOT_ATTEMPTED,
    }
    assert len(report_text(result, find(short)).splitlines()) <= report.MAX_REPORT_LINES


@pytest.mark.sampled(1)
@pytest.mark.parametrize("short", JOBS)
def test_a_job_that_does_nothing_earns_nothing(short):
    result = grade(short, f"def {JOBS[short]}(*_):\n    pass\n")
    assert (result.points, result.reported_check.verdict) == (0, Verdict.FAIL)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "head", [head for head in HEADS if head[1].startswith("knows_")], ids=lambda head: head[0]
)
def test_a_job_that_knows_the_shown_inputs_earns_nothing_and_learns_no_others(head):
    result = grade(head[0], ANSWERS[head[1]])
    check = result.reported_check
    assert (result.points, check.hidden, len(check.trace), check.got) == (0, True, 1, "")


def test_a_failure_shows_the_shortest_story_with_its_line_and_only_its_own_output():
    text = "def charge_order(order, bank, db, mail):\n    print(bank.charge(order.customer, order.cents))\n"
    check = grade("charge_and_receipt", text).reported_check
    assert check.trace == (
        "A  bank.charge('ada', 1200) -> 'ch_51'",
        "A  crashes before it reports",
        "    B  takes J1, attempt 2",
        "    B  bank.charge('ada', 1200) -> 'ch_52'",
        "    B  completes",
    )
    assert (check.here, check.line.number, check.printed.split()) == (3, 2, ["ch_51", "ch_52"])
    assert check.note == ""


def test_a_job_that_writes_a_file_is_told_where(tmp_path):
    text = f"def sync_contact(change, crm):\n    open({str(tmp_path / 'seen')!r}, 'w')\n"
    assert re.fullmatch(r"the job changes \S+seen at \S+:2", grade("newest_wins", text).reported_check.got)
    assert not (tmp_path / "seen").exists()


def test_a_missing_step_is_not_blamed_on_the_last_call():
    text = (
        find("resumable_import")
        .text("solution.py")
        .replace("position += len(page)", "position += len(page) + 1")
    )
    assert "only when the job ends" in grade("resumable_import", text).reported_check.note


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("body", "verdict", "words"),
    [
        ("while True: pass", Verdict.STOPPED, "didn't return"),
        ("raise SystemExit", Verdict.STOPPED, "tried to exit Python"),
        ("crm.set(change.contact)", Verdict.FAIL, "'crm' object has no attribute 'set'"),
        ("raise RuntimeError('busy')", Verdict.FAIL, "every retry fails with RuntimeError: busy"),
    ],
)
def test_a_job_that_never_completes_is_told_where(body, verdict, words):
    result = grade("newest_wins", f"def sync_contact(change, crm):\n    {body}\n")
    check = result.reported_check
    assert (result.points, check.verdict, check.line.number) == (0, verdict, 2)
    assert words in check.reason + check.got


def test_a_class_is_graded_by_the_functions_that_its_files_define(tmp_path):
    (tmp_path / "class").mkdir()
    for learner, name in {"ada": "right_by_recursion", "bo": "one_try"}.items():
        (tmp_path / "class" / learner).mkdir()
        (tmp_path / "class" / learner / "homework.py").write_text(ANSWERS[name], encoding="utf-8")
    jobkit("grade", tmp_path / "class", "--only", "newest_wins", "--out", tmp_path / "out")
    assert [row["points"] for row in table_in(tmp_path / "out" / "grades.csv")] == ["20", "12"]


def test_the_obvious_first_try_is_like_nobodys_work():
    first_try = """def import_sales(context, source, db):
    pos = 0
    while rows := source.read(pos):
        db.executemany("INSERT INTO sales (product, cents) VALUES (?, ?)", rows)
        pos += len(rows)
        db.commit()
"""
    assert (
        find_similar_answers(
            find("resumable_import"),
            [SubmittedAnswer(("ada",), first_try), SubmittedAnswer(("bo",), f"{first_try}# mine")],
        ).whose
        == {}
    )


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("name", "old", "new", "passes"),
    [
        ("charge_and_receipt", 'f"order-{order.id}"', "hash((order.id, order.customer))", False),
        ("charge_and_receipt", 'f"order-{order.id}"', "id(order)", False),
        ("charge_and_receipt", 'f"order-{order.id}"', "hash((order.id, order.cents))", True),
        ("idempotent_submit_and_receiver", 'f"done {job_id}"', 'f"done {hash(job_id)}"', False),
    ],
)
def test_a_new_process_has_another_hash_of_text_and_other_ids(name, old, new, passes):
    answer = find(name).text("solution.py").replace(old, new)
    assert runner.run(find(name), answer.encode(), Path("a.py"), is_learners=False).passed == passes


_GIVES_UP = "for _ in range(3):\n        try:\n            return mail.send(order.customer, charge_id)\n"
_BLIND = "crm.put(change.contact, email, change.version)"
_PUT = "return crm.put(change.contact, email, change.version, if_match=record.etag)"


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("name", "old", "new", "broken"),
    [
        ("charge_and_receipt", "order-{", "{__import__('os').getpid()}-{", "charged_after_a_crash"),
        (
            "charge_and_receipt",
            "order-{",
            "{__import__('datetime').datetime.now().year}-{",
            "charged_after_a_crash",
        ),
        (
            "charge_and_receipt",
            "mail.send(order.customer, charge_id)",
            f"{_GIVES_UP}        except OSError:\n            pass",
            "receipt_after_an_error",
        ),
        ("newest_wins", _PUT, f"{_PUT} or crm.get(change.contact).email == email", "many_writers"),
        (
            "newest_wins",
            _PUT,
            f"{_PUT} or crm.get(change.contact).version >= change.version or {_BLIND}",
            "a_writer_after_an_error",
        ),
        (
            "newest_wins",
            _PUT,
            (
                f"try:\n        {_PUT}\n    except ConnectionError:\n"
                "        return crm.put(change.contact, email, change.version)"
            ),
            "a_writer_after_an_error",
        ),
    ],
)
def test_a_retry_meets_another_process_another_day_an_outage_and_other_writers(name, old, new, broken):
    answer = find(name).text("solution.py").replace(old, new)
    result = runner.run(find(name), answer.encode(), Path("a.py"), is_learners=False)
    assert broken in [check.name for check in result.checks if check.verdict == "fail"]


_SEND = "mail.send(order.customer, charge_id)"


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("name", "old", "new", "job", "step"),
    [
        ("charge_and_receipt", "spent = spent + ?", "spent = ?", "J2", "(500, 'ada')"),
        ("charge_and_receipt", "if is_new:", "if is_new and order.cents > 500:", "J2", "completes"),
        ("charge_and_receipt", "order-{order.id}", "{order.customer}", "J2", "bank.charge('ada'"),
        ("charge_and_receipt", "(order.id, charge_id)", "(order.id, order.cents)", "J1", "(17, 1200)"),
        ("charge_and_receipt", _SEND, "mail.send(order.customer, order.id)", "J1", "mail.send('ada', 17)"),
        ("charge_and_receipt", _SEND, f"{_SEND}; {_SEND}", "J1", "mail.send('ada', 'ch_51')"),
        ("charge_and_receipt", _SEND, "pass", "J1", "completes"),
        ("resumable_import", "if context.cancelled:", "if False:", "J1", "source.read(9)"),
        ("resumable_import", "[(line, product, cents)", "[(line, cents, product)", "J1", "-> 3 rows"),
        ("newest_wins", "else change.email", "else change.contact", "J1", "crm.put('ada', 'ada'"),
        ("newest_wins", "None if change.deleted else ", "", "J2", "crm.put('ada', 'ada@old', 11"),
    ],
)
def test_the_marked_step_belongs_to_the_stated_failure(name, old, new, job, step):
    check = grade(name, find(name).text("solution.py").replace(old, new)).reported_check
    jobs = ["J1", *re.findall(r"takes (J\d+)", "\n".join(check.trace[: check.here]))]
    assert jobs[-1] == job
    assert step in check.trace[check.here]


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("short", "mistake", "steps"),
    [
        (
            "charge_and_receipt",
            "checks_then_books",
            ["A  db.execute('SELECT 1", "A  freezes", "B  db.execute('UPDATE"],
        ),
        ("charge_and_receipt", "receipt_only_when_new", ["A  db.commit", "B  db.execute('SELECT 1"]),
        ("charge_and_receipt", "key_too_wide", ["A  takes J2"]),
        ("resumable_import", "steps_by_three", ["source.read(0)", "source.read(3)"]),
        ("resumable_import", "checks_then_inserts", ["A  db.execute('SELECT COUNT", "B  db.executemany"]),
        (
            "resumable_import",
            "checkpoint_counts_this_attempt",
            ["A  context.checkpoint", "B  context.checkpoint"],
        ),
        ("newest_wins", "checks_then_writes", ["A  crm.get", "B  crm.put"]),
    ],
)
def test_the_shortest_report_keeps_the_steps_that_decide(short, mistake, steps):
    exercise = find(short)
    result = grade(short, exercise.find_mistake(mistake).applied_to(exercise.text("solution.py")))
    said = "\n".join(line.text for line in build_problem_lines(result, exercise, room=0, hints=True))
    assert [step for step in steps if step not in said] == []
    assert "more step" in said


def test_a_long_start_is_cut_as_teachers_have_recorded_it():
    names = [*["db.execute"] * 5, CHECKPOINT, *["db.execute"] * 2]
    lines = [Line(name, name, worker="A", attempt=1) for name in names]
    lines += [Line("crashes", worker="A", attempt=1, fault="crash"), Line("completes", worker="B", attempt=2)]
    rows, here, deciding = report_rows(lines, lines[-1], Harm("skipped", "5 rows", "2 rows", clue="db"))
    assert rows[:2] == ["... 5 steps without a fault", f"A  {CHECKPOINT}"]
    assert (here, deciding) == (5, [1, 2, 3, 4, 5])
