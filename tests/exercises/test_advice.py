"""Each kind of failure gets advice that fits it, and that works where the learner is."""

import ast
import re
from dataclasses import replace
from pathlib import Path
from textwrap import dedent

import pytest

from exercises import grader
from exercises.grader.judging import runner
from exercises.grader.judging.acts import Act, attach_step_fields
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.causes import describe_obvious_cause
from exercises.grader.judging.endings import Broken
from exercises.grader.judging.race_failures import build_deadlock_failure
from exercises.grader.judging.records import (
    TOO_BUSY,
    Diagnosis,
    How,
    RaceRow,
    RepairedLine,
    RowKind,
    SourceLine,
    Verdict,
)
from exercises.grader.judging.repaired_lines import find_repaired_lines
from exercises.grader.judging.repairs import LOCK_REPAIRS, REPAIRS, apply_repairs
from exercises.grader.judging.shown_lines import choose_line_to_show, get_statement_text
from exercises.grader.judging.time_repairs import make_millis_division_float
from exercises.grader.reports import interview, report
from exercises.grader.reports.trace import shorten_race_trace
from exercises.grader.reports.wording import list_advice_after_hints
from exercises.harness.driver import as_fault
from tests.exercises.graded_answers import patient, report_text, up_to
from tests.small_exercise import EXERCISE, SOLUTION


@pytest.fixture(scope="module")
def wrong_id():
    """Return the result of an answer whose `submit` returns 7."""
    exercise = replace(up_to(patient(EXERCISE), EXERCISE.checks[0].name), independent=())
    source = SOLUTION.replace("return job_id", "return 7")
    return runner.run(exercise, source.encode(), Path("answer.py"), is_learners=False, seed=1)


def report_on(result, *, every=False):
    return " ".join(report_text(result, EXERCISE, every=every).split())


def test_a_report_in_a_browser_sends_nobody_to_a_terminal(wrong_id, monkeypatch):
    assert "in a terminal: jobkit check ex60 --debug" in report_on(wrong_id, every=True)
    monkeypatch.setattr(grader, "IN_BROWSER", True)
    assert "terminal" not in report_on(wrong_id, every=True)
    assert "Follow these calls through your code" in report_on(wrong_id, every=True)


def with_check(result, **fields):
    return replace(result, checks=(replace(result.checks[0], **fields),), diagnosis=None)


@pytest.mark.parametrize(
    ("fields", "advice"),
    [
        ({"got": "EOFError: EOF when reading a line"}, "There is no keyboard input"),
        ({"expected": "job id 'J1'", "got": "job id 'J0'"}, "The job ids must start at J1"),
        ({"got": "OperationalError: the connection is closed"}, "with connection.transaction():"),
        (
            {"line": SourceLine(9, "submit", "return ValueError('no')")},
            "To reject a call, use `raise` instead of `return`.",
        ),
        ({"verdict": Verdict.STOPPED, "how": How.NO_ANSWER}, "Look for an infinite loop"),
        ({"verdict": Verdict.STOPPED, "how": How.OUT_OF_MEMORY}, "keeps adding to a list"),
    ],
    ids=["input", "J0", "closed connection", "returned error", "endless loop", "memory"],
)
def test_a_failure_without_a_diagnosis_gets_advice_for_its_kind(wrong_id, fields, advice):
    assert advice in report_on(with_check(wrong_id, **fields))


@pytest.mark.parametrize(
    ("fields", "advice"),
    [
        ({"schedule": "AB"}, "A debugger can't stop these threads."),
        ({"hidden": True, "expected": ""}, "Test that rule with your own examples"),
        ({"how": How.STUB_LEFT}, "After you delete that line"),
    ],
    ids=["race", "hidden check", "stub"],
)
def test_the_last_hint_offers_no_debugger_where_none_can_help(wrong_id, fields, advice):
    (last_hint,) = list_advice_after_hints(with_check(wrong_id, **fields), EXERCISE)
    assert last_hint.startswith(advice)


def test_an_inconclusive_check_gets_no_advice_on_debugging(wrong_id):
    assert list_advice_after_hints(with_check(wrong_id, verdict=Verdict.INCONCLUSIVE), EXERCISE) == []


def test_a_report_shows_two_repaired_lines_and_the_numbers_of_the_others(wrong_id):
    lines = [
        RepairedLine(SourceLine(number, "", f"a{number} is b"), f"a{number} == b") for number in (1, 2, 3, 4)
    ]
    diagnosis = Diagnosis(
        "compared_with_is",
        "Is",
        "Use ==.",
        wrong_id.checks[0].name,
        ("A hint.",),
        exact=True,
        repaired=tuple(lines),
    )
    text = report_on(replace(wrong_id, diagnosis=diagnosis))
    assert "a2 == b" in text
    assert "a3 is b" not in text
    assert "Other lines with the same mistake: 3, 4." in text


@pytest.mark.parametrize(
    ("verdict", "first_line"),
    [
        (Verdict.PASS, "The check passes in this run."),
        (Verdict.FAIL, "A job is leased once."),
        (Verdict.STOPPED, "poll gave no answer."),
    ],
)
def test_a_replay_begins_with_how_its_run_ended(wrong_id, verdict, first_line):
    result = with_check(
        wrong_id, verdict=verdict, promise="A job is leased once.", reason="poll gave no answer."
    )
    assert report.build_replay_report(result)[0].text == first_line


@pytest.mark.parametrize(
    ("steps", "problem", "said"),
    [
        ({100: 50, 1000: 60, 10_000: 70}, "", "1.4 times as many steps. The work hardly grows"),
        ({100: 50, 1000: 100, 10_000: 150}, "", "3.0 times as many steps. A step is"),
        (
            {100: 50, 1000: 300, 10_000: 1000},
            "",
            "20.0 times as many steps. The work grows with the number of jobs.",
        ),
        ({100: 50}, "Your code raised KeyError", "10,000 jobs waiting not counted Your code raised KeyError"),
    ],
    ids=["flat", "between", "growing", "error"],
)
def test_the_interviewer_says_how_a_poll_grows_and_waits_before_each_answer(monkeypatch, steps, problem, said):
    exercise = find("coding_round")
    monkeypatch.setattr(interview, "measure_steps_per_poll", lambda *_: (steps, problem))
    shown = []
    for line in interview.build_interview_lines(
        exercise, b"", Path("answer.py"), {}, wait=lambda: shown.append("ENTER")
    ):
        shown.append(line.text)  # noqa: PERF401 - `wait` appends between the lines
    text = " ".join(" ".join(shown).split())
    assert said in text
    for question, model_answer in exercise.interview.follow_ups.items():
        assert f"{question} ENTER {model_answer}" in text


def result_of(code):
    names = {}
    exec(code, names)  # noqa: S102 - the test's own text
    return names["result"]


SORTED_LINE = """
    import bisect
    class Queue:
        line = None
        def submit(self, job):
            {keeps_order}
        def retry(self, job):
            self.line.append(job)
    queue = Queue()
    queue.line = []
    queue.submit(2)
    queue.retry(1)
    result = queue.line == [1, 2]
"""
BROKEN_HEAP = """
    import heapq
    heaps = dict(mail=[])
    for job in 1, 3, 2:
        heapq.heappush(heaps["mail"], job)
    heaps["mail"].remove(1)
    result = {top} == 2
"""
ONE_LOCK = """
    import threading
    lock = threading.Lock()
    def locked(method):
        def call(self):
            with lock:
                return method(self)
        return call
    class Queue:
        {guarded}
        def poll(self):
            {poll}
    result = Queue().poll()
"""
WITH_BLOCK = "def submit(self):\n            with lock: pass"
DECORATED = "@locked\n        def submit(self): pass"
MISTAKES = [
    ("compared_and_not_assigned", "result = False\nresult == True"),
    ("caret_for_a_power", "result = 1000 * 2 ^ 3 == 8000"),
    ("statement_without_effect", "jobs = [1]\njobs.clear\nresult = not jobs"),
    ("statement_without_effect", "result = False\ntry: ValueError('late')\nexcept ValueError: result = True"),
    ("shared_by_the_class", "class Queue:\n    jobs = {}\nresult = Queue().jobs is not Queue().jobs"),
    ("shared_default", "def add(jobs=[]):\n    jobs.append(1)\n    return jobs\nadd()\nresult = add() == [1]"),
    (
        "one_container_repeated",
        "lines = dict.fromkeys('ab', [])\nlines['a'].append(1)\nresult = not lines['b']",
    ),
    ("one_container_repeated", "lines = [[]] * 2\nlines[0].append(1)\nresult = not lines[1]"),
    ("cut_to_seconds", "result = 1500 // 1000 * 1000 == 1500"),
    ("cut_to_seconds", "result = int(1500 / 1000) * 1000 == 1500"),
    ("trailing_comma", "result = 0,\nresult = result == 0"),
    ("broken_heap", BROKEN_HEAP.format(top='heapq.heappop(heaps["mail"])')),
    ("broken_heap", BROKEN_HEAP.format(top='heaps["mail"][0]')),
    ("broken_heap", BROKEN_HEAP.format(top='heaps["mail"].pop(0)')),
    ("appended_out_of_order", SORTED_LINE.format(keeps_order="bisect.insort(self.line, job)")),
    ("appended_out_of_order", SORTED_LINE.format(keeps_order="self.line.append(job); self.line.sort()")),
    ("appended_out_of_order", SORTED_LINE.format(keeps_order="self.line = sorted([*self.line, job])")),
    ("one_due_lease", "leases = [1, 2, 9]\nif leases[0] <= 5: leases.pop(0)\nresult = leases == [9]"),
    ("one_entry_of_the_front", "due = [1, 2, 9]\nif due[0] <= 5: del due[0]\nresult = due == [9]"),
    ("method_without_lock", ONE_LOCK.format(guarded=WITH_BLOCK, poll="return lock.locked()")),
    ("method_without_lock", ONE_LOCK.format(guarded=DECORATED, poll="return lock.locked()")),
    (
        "new_lock_in_a_with",
        ONE_LOCK.format(guarded=WITH_BLOCK, poll="with threading.Lock(): return lock.locked()"),
    ),
]


@pytest.mark.parametrize(("mistake", "source"), MISTAKES, ids=[mistake for mistake, _ in MISTAKES])
def test_only_the_repair_of_its_own_mistake_makes_a_program_right(mistake, source):
    source = dedent(source)
    assert not result_of(source)
    candidates = apply_repairs(source, [*REPAIRS, *LOCK_REPAIRS])
    assert {name for name, code in candidates if result_of(code) is True} == {mistake}


NO_STATUS = "AttributeError: 'NoneType' object has no attribute 'status'"


@pytest.mark.parametrize(
    ("source", "got", "cause"),
    [
        ("def poll():\n  lease = 1", "None", "poll never returns a value, so it returns None."),
        (
            "def locked(method):\n  def call(): method()\n  return call\n@locked\ndef poll():\n  return 1",
            "None",
            "call, in the decorator of poll, never returns a value.",
        ),
        (
            "def find(): pass\ndef poll():\n  return find().status",
            NO_STATUS,
            "find never returns a value, so poll",
        ),
        (
            "def find(): return {}.get(1)\ndef poll():\n  return find().status",
            NO_STATUS,
            "poll stops with an error.",
        ),
        ("def poll():\n  lease.attempt = 1", "FrozenInstanceError", "poll changes a frozen record."),
        ("def poll():\n  self.policy.max_attempts -= 1", "FrozenInstanceError", "poll assigns to the policy."),
    ],
    ids=["no return", "decorator", "helper", "another None", "frozen record", "policy"],
)
def test_an_obvious_cause_names_its_function(source, got, cause):
    lines = source.splitlines()
    last_line = SourceLine(len(lines), "poll", lines[-1].strip())
    gave_none = got == "None"
    broken = Broken("a lease", got, last_line, How.MISSING if gave_none else How.CRASHED, gave_none=gave_none)
    assert cause in describe_obvious_cause(broken, lines, solution=["def poll(): return 1"])


def waiting(thread, holder, what="a lock"):
    return {"thread": thread, "line": 12, "for": what, "holder": holder, "since": 30}


@pytest.mark.parametrize(
    ("waits", "how"),
    [
        ([waiting("A", "A")], How.OWN_LOCK),
        ([waiting("A", "B"), waiting("B", "A")], How.DEADLOCK),
        ([waiting("A", "B")], How.LEFT_HELD),
        ([waiting("A", "", "a notify")], How.NEVER_WOKEN),
    ],
)
def test_blocked_threads_are_told_apart_by_who_holds_the_lock(waits, how):
    failure = build_deadlock_failure(waits)
    assert failure.how == how
    assert failure.got.count("waits in line 12") == len(waits)


def test_a_folded_race_keeps_the_lines_beside_a_switch_and_those_before_the_failure(wrong_id):
    kinds = {"polls": RowKind.CALL, "interrupted": RowKind.SWITCH, "gets J1": RowKind.RESULT}
    steps = ("polls", "1", "2", "interrupted", "3", "4", "gets J1", "5", "6", "after the failure")
    rows = tuple(RaceRow(kinds.get(step, RowKind.LINE), step) for step in steps)
    check = shorten_race_trace(replace(wrong_id.checks[0], trace=steps, rows=rows, here=8))
    assert check.trace == ("polls", "2", "interrupted", "3", "gets J1", "5", "6")
    assert check.trace[check.here] == "6"


def test_a_repair_that_adds_lines_blames_only_the_lines_that_matter():
    source = (
        "def add(jobs=[]):\n    jobs.append(1)\n    return len(jobs)\nbig = int('999') is 999\nsmall = 1 is 1"
    )
    repaired = source.replace("=[]):", "=None):\n    jobs = jobs or []").replace(" is ", " == ")

    def passes(code):
        lines = code.splitlines()
        return {"    jobs = jobs or []", "    return len(jobs)", "big = int('999') == 999"} <= set(lines)

    assert [found.line.number for found in find_repaired_lines(source, repaired, passes)] == [1, 4]


def test_an_opening_ticks_only_the_earlier_tasks_and_repeats_only_rules_that_were_never_shown():
    exercise = find("your_own_queue")
    opening = report.build_exercise_intro(
        exercise, AnswerFile.of(exercise, Path()), fresh=False, task=4, shown_before=2
    )
    text = "\n".join(line.text for line in opening)
    assert re.findall(r"\[x\] Task (\d)", text) == ["1", "2", "3"]
    assert re.findall(r"Task (\d).*\s+Your code passes this task already", text) == ["3"]


def test_the_interviews_follow_ups_are_numbered_from_1(monkeypatch):
    monkeypatch.setattr(interview, "measure_steps_per_poll", lambda *_: ({}, "Not measured."))
    exercise = find("coding_round")
    text = "\n".join(
        line.text for line in interview.build_interview_lines(exercise, b"", Path("answer.py"), {})
    )
    numbers = [int(number) for number in re.findall(r"(?m)^ *(\d+)\. ", text)]
    assert numbers == list(range(1, len(exercise.interview.follow_ups) + 1))


@pytest.mark.parametrize("branch", ["if a:\n pass\nelse:", "try:\n pass\nexcept E:", "try:\n pass\nfinally:"])
def test_a_statement_of_several_lines_is_shown_whole_in_any_branch(branch):
    assert get_statement_text(f"{branch}\n x = f(\n 1)".splitlines(), 5) == "x = f(1)"


def test_a_call_that_ends_at_its_functions_head_shows_the_last_statement():
    assert choose_line_to_show(["def poll():", " 'Hand out a job.'", " job = 1", " print(job)"], 1) == 4


@pytest.mark.parametrize(
    ("source", "repaired_source"),
    [("until = now // 1000 * 1000", "until = round(now / 1000 * 1000)"), ("until = 5 * 1000",) * 2],
)
def test_the_repair_of_whole_seconds_gives_whole_milliseconds_and_changes_nothing_else(source, repaired_source):
    tree = ast.parse(source)
    make_millis_division_float(tree)
    assert ast.unparse(tree) == repaired_source


@pytest.mark.parametrize(
    ("ending", "can_be_a_sleep"),
    [
        ({"verdict": Verdict.INCONCLUSIVE, "how": How.OUT_OF_TIME}, True),
        ({"verdict": Verdict.INCONCLUSIVE, "how": "", "reason": f"{TOO_BUSY}: 0 of 9 checks were run."}, False),
    ],
)
def test_a_report_on_a_time_limit_says_to_check_again(wrong_id, ending, can_be_a_sleep):
    said = report_on(with_check(wrong_id, **ending))
    assert "run the checks again" in said
    assert ("sleep" in said) == can_be_a_sleep
    assert "run the checks again" not in report_on(wrong_id)


@pytest.mark.parametrize(
    ("short", "has_database"), [("tenants_and_cost", False), ("durable_claim", True), ("skip_locked", True)]
)
def test_a_stopped_call_is_worth_another_check_only_with_a_database(wrong_id, short, has_database):
    stopped = with_check(wrong_id, verdict=Verdict.STOPPED, how=How.NO_ANSWER)
    assert ("run the checks again" in list_advice_after_hints(stopped, find(short))[0]) == has_database


def test_a_long_script_keeps_the_calls_for_the_job_that_fails(wrong_id):
    others = [f"B completes J{number} -> accepted" for number in range(70, 100)]
    view = Act("view J7", method="view")
    views = [attach_step_fields(f"{second} s  view J7 -> fine", view) for second in range(3)]
    trace = (*others, "A fails J7 -> accepted", *views, *others, "view J7 -> attempts 0")
    said = report_on(with_check(wrong_id, trace=trace))
    assert "28 more steps, see --all A fails J7 -> accepted ..." in said


@pytest.mark.parametrize("words", ["the power fails", "the connection of A is cut", "anything else"])
def test_a_long_script_keeps_a_fault_whatever_its_words_are(wrong_id, words):
    others = [f"B completes J{number} -> accepted" for number in range(70, 100)]
    with_fault = (*others, as_fault(words), *others, "view J7 -> attempts 0")
    assert words in report_on(with_check(wrong_id, trace=with_fault))
    assert words not in report_on(with_check(wrong_id, trace=tuple(map(str, with_fault))))


def test_a_long_race_keeps_its_switch_and_the_interrupted_call(wrong_id):
    others = [RaceRow(RowKind.RESULT, "-> fine")] * 30
    rows = (*others, RaceRow(RowKind.CALL, "A polls"), RaceRow(RowKind.SWITCH, "A is interrupted"), *others)
    said = report_on(with_check(wrong_id, trace=tuple(row.words for row in rows), rows=rows, schedule="AB"))
    assert "30 more steps, see --all A polls A is interrupted ..." in said
