"""What a learner reads of a check, and which of their own lines it names.

After a wanted change of words: pytest --rewrite tests/exercises, and read the difference.
"""

import json
import re
import textwrap
from dataclasses import replace
from pathlib import Path

import pytest

from exercises.grader.judging.case import source_line
from exercises.grader.judging.records import RaceRow, RowKind, Verdict
from exercises.grader.process import answer_process
from exercises.grader.reports import report
from exercises.grader.reports.trace import FAILURE_MARKER, shorten_race_trace
from tests.cases import differences, slow
from tests.exercises.graded_answers import LAST_TASK, grade, known, named, report_text
from tests.small_exercise import EXERCISE, SOLUTION, with_fail

WRONG = EXERCISE.misconceptions
LOST_AT_THE_THIRD = """job = self._held(job_id, token)
self._end_attempt(job, error if job.attempts != 3 else None)"""


ENDS = {
    "starter": EXERCISE.text("starter.py"),
    "solution": SOLUTION,
    "empty": "",
    "syntax error": "def broken(:\n",
    "endless loop": with_fail("while True: pass"),
    "unforeseen": with_fail(LOST_AT_THE_THIRD),
    "wrapper": "from jobqueue import JobQueue\n",
}


@pytest.mark.slow
def test_the_other_ends_are_reported_in_the_agreed_words(rewrite: bool) -> None:
    """Nothing written, nothing that Python reads, nothing that ends, nothing that is known, not one's own."""
    reports = {name: report_text(grade(text), EXERCISE) for name, text in ENDS.items()}
    assert differences(Path(__file__).parent / "reports.txt", reports, rewrite=rewrite) == []


@pytest.mark.parametrize("steps", [1, 12, 300])
@pytest.mark.parametrize("place", [slow(0), 0.5, slow(1)])
def test_a_report_fits_a_screen_and_shows_the_broken_step(steps: int, place: float) -> None:
    """20 lines, however long the story, whatever was printed; the whole story and every check on request."""
    here = round(place * (steps - 1))
    result = known(WRONG[0].applied_to(SOLUTION))
    first = named(result, WRONG[0].killed_by)
    trace = tuple(f"t={number}.0 s     step {number}" for number in range(steps))
    long = replace(first, trace=trace, here=here, printed="loud\n" * 50)
    checks = tuple(long if check is first else check for check in result.checks)
    lines = report_text(replace(result, checks=checks), EXERCISE, "Watch it on the board").splitlines()
    assert len(lines) <= report.MAX_REPORT_LINES
    assert [line for line in lines if line.endswith(FAILURE_MARKER)] == [f"  {trace[here]}{FAILURE_MARKER}"]
    assert WRONG[0].title in "\n".join(lines)
    whole = report_text(replace(result, checks=checks), EXERCISE, every=True).splitlines()
    assert whole.count("    loud") == 50
    assert {f"  {step}" for step in trace} - {*whole} == {f"  {trace[here]}"}
    assert sum(line.startswith("  pass  ") for line in whole) == len(
        result.list_checks_with_verdict(Verdict.PASS)
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("method", "headline"),
    [
        ("view", "view never returns a value, so it returns None."),
        ("poll", "poll never returns a value, so it returns None."),
        ("_held", "_held never returns a value, so complete gets None from it."),
    ],
)
def test_a_forgotten_return_is_reported_as_such(method: str, headline: str) -> None:
    """In the headline, above the promise that it breaks."""
    head, body = SOLUTION.split(f"    def {method}(", 1)
    mine, following, rest = body.partition("\n    def ")
    text = f"{head}    def {method}({re.sub(r'return (?!None)', '', mine)}{following}{rest}"
    assert report_text(grade(text), EXERCISE).splitlines()[2] == headline


@pytest.mark.slow
def test_what_has_nothing_to_return_forgets_no_return() -> None:
    """`complete` is wrong for accepting a stale token, not for returning None."""
    text = SOLUTION.replace(
        "        job = self._held(job_id, token)\n        job.status = Status.SUCC",
        "        job = self._job(job_id)\n        job.status = Status.SUCC",
    )
    reported = grade(text).reported_check
    assert reported is not None
    assert (reported.got, reported.cause) == ("no error; the call succeeded", "")


@pytest.mark.slow
def test_of_threads_that_meet_the_interruption_is_shown() -> None:
    """Of the lines of code the last before it, and the first after it."""
    column = " " * 47
    rows = ("submit mail -> J1", "A polls", "    70  x", "    71  y", "- - A is interrupted before line 72 - -")
    others = (
        f"{column}B polls",
        f"{column}  70  x",
        f"{column}-> J1",
        "    72  z",
        "    73  z",
        "-> J1",
        "more",
    )
    kinds = "alone call line line switch call line result line line result alone"
    typed = tuple(RaceRow(RowKind(kind)) for kind in kinds.split())
    check = replace(named(known(SOLUTION), "handed_out"), trace=(*rows, *others), rows=typed, here=10)
    short = shorten_race_trace(check)
    assert short.trace == (*rows[:2], *rows[3:], others[0], others[2], others[3], "-> J1")
    assert short.here == 7


@pytest.mark.slow
def test_an_error_is_shown_by_its_deepest_own_line() -> None:
    """Of all lines that an error passed through, the innermost of the learner's file is named."""
    result = grade(SOLUTION.replace("        return self._jobs[job_id]", "        return {}[job_id]"))
    check = named(result, "handed_out")
    assert check.line is not None
    assert (check.line.function, check.line.text) == ("_job", "return {}[job_id]")
    assert check.got == "KeyError: 'J1'"
    assert check.trace[-1].endswith("view J1 -> raised KeyError")


@pytest.mark.slow
def test_what_the_answer_printed_stands_in_the_report() -> None:
    """Whoever debugs with print finds it again."""
    text = report_text(grade(with_fail("print('here I am')")), EXERCISE)
    assert "    here I am" in text.splitlines()


@pytest.mark.slow
def test_each_check_shows_only_what_was_printed_during_it() -> None:
    """Checks share a process, but not their output."""
    result = grade(with_fail("print('fail', job_id, error)"))
    printed = [named(result, name).printed for name in LAST_TASK]
    assert printed == ["fail J1 disk full\n", "fail J1 too late\n", "fail J1 disk full\n"]


@pytest.mark.slow
def test_an_answer_that_closes_its_output_is_judged_all_the_same() -> None:
    """Nothing printed is no reason to wait or to stumble."""
    result = grade(with_fail("import os\nos.close(1)\nos.close(2)"))
    assert set(result.list_checks_with_verdict(Verdict.FAIL)) == set(LAST_TASK)
    assert [named(result, name).printed for name in LAST_TASK] == ["", "", ""]


@pytest.mark.slow
def test_the_json_form_holds_the_same_record() -> None:
    """It survives the way through text, and its numbers are those of the record."""
    result = known(WRONG[0].applied_to(SOLUTION))
    reported = json.loads(json.dumps(result.as_json()))
    assert (reported["points"], reported["possible"], reported["passed"]) == (result.points, 12, False)
    assert reported["diagnosis"]["misconception"] == WRONG[0].id
    assert [check["verdict"] for check in reported["checks"]] == [str(check.verdict) for check in result.checks]


@pytest.mark.slow
def test_partial_points_are_given_for_each_check_that_passes() -> None:
    """Without task 3 everything else counts."""
    result = grade(with_fail("raise NotImplementedError('ex60, task 3: fail')"))
    assert (result.points, result.possible) == (7, 12)
    assert result.reported_check is named(result, "failed_and_ready")
    assert named(result, "failed_and_ready").verdict is Verdict.NOT_ATTEMPTED


@pytest.mark.slow
def test_not_attempted_and_skipped_are_explained_where_they_occur() -> None:
    """One line says what the words mean; a report without them does not speak of them."""
    both = report_text(known(EXERCISE.text("starter.py")), EXERCISE, every=True)
    explained = "(not attempted = not implemented yet; skipped = a check that it builds on"
    assert both.count(explained) == 1
    assert "skipped" not in report_text(known(SOLUTION), EXERCISE, every=True)


@pytest.mark.slow
def test_several_possible_misconceptions_are_all_reported_and_none_of_them_is_hinted_at() -> None:
    """Where what is written cannot tell them apart, neither can the report."""
    result = known(WRONG[0].applied_to(SOLUTION))
    assert result.diagnosis is not None
    torn = replace(result, diagnosis=replace(result.diagnosis, exact=False, rivals=("Another. So it is.",)))
    text = report_text(torn, EXERCISE)
    assert "Common causes of this failure. Check whether one of these describes your code:" in text
    assert f"  - {WRONG[0].title}." in text
    assert "  - Another. So it is." in text
    assert "Hint 1" in report_text(result, EXERCISE, every=True)
    assert "Hint 1" not in report_text(torn, EXERCISE, every=True)


@pytest.mark.slow
def test_what_speaks_against_a_diagnosis_is_reported() -> None:
    """A check that passes although the named mistake would break it."""
    result = known(WRONG[0].applied_to(SOLUTION))
    assert result.diagnosis is not None
    unsure = replace(result, diagnosis=replace(result.diagnosis, exact=False, against=("zombie_fails",)))
    words = " ".join(report_text(unsure, EXERCISE).split())
    assert f"A common cause of this failure: {WRONG[0].title}." in words
    assert "this mistake also fails these checks, which your code passes: zombie fails." in words


LOCKED = textwrap.dedent("""\
    def poll(self):
        with self._lock:
            for job in self._jobs:
                if job.ready:
                    return Lease(
                        job.id,
                        job.token,
                    )
            self._asked += 1

    def peek(self):
        with self._lock: return self._first()

    def name(self):
        with self._lock:
            with self._other:
                return self._lock

    def word(self):
        try:
            return 'word'
        finally:
            self._lock.release()
""").splitlines()


@pytest.mark.parametrize(
    ("place", "number", "text"),
    [
        ((2, "poll", 7, 6, 5), 5, "return Lease(job.id, job.token,)"),
        ((15, "name", 16, 17), 17, "return self._lock"),
        ((23, "word", 21, 20), 21, "return 'word'"),
        ((23, "word", 5, 6), 23, "self._lock.release()"),
        ((2, "poll", 9, 6, 5), 9, "self._asked += 1"),
        ((2, "poll"), 2, "with self._lock:"),
        ((2, "poll", 0), 2, "with self._lock:"),
        ((6, "poll", 4), 6, "return Lease(job.id, job.token,)"),
        ((12, "peek", 9), 12, "with self._lock: return self._first()"),
        ((4, "poll", 3), 4, "if job.ready:"),
    ],
)
def test_a_line_is_shown_that_says_something(place: tuple[int, ...], number: int, text: str) -> None:
    """The `return` within the `with`; the method's head where it just ended; else the line itself."""
    shown = source_line(place, LOCKED)
    assert shown is not None
    assert (shown.number, shown.text) == (number, text)


@pytest.mark.slow
def test_a_text_that_python_cannot_read_still_has_lines() -> None:
    """Also the line of a syntax error is shown."""
    shown = source_line((1, "", 2), ["def broken(:", "    x = ("])
    assert shown is not None
    assert (shown.number, shown.text) == (1, "def broken(:")


WRONG_RETURN = "return dict(a=1)"
WAYS = {
    "with": f"with LOCK:\n    {WRONG_RETURN}",
    "two withs": f"with LOCK:\n    with OTHER:\n        {WRONG_RETURN}",
    "one with for two": f"with LOCK, OTHER:\n    {WRONG_RETURN}",
    "finally": f"LOCK.acquire()\ntry:\n    {WRONG_RETURN}\nfinally:\n    LOCK.release()",
    "with in a loop": f"for _ in (1, 2):\n    with LOCK:\n        if _ == 2:\n            {WRONG_RETURN}",
    "on its own": WRONG_RETURN,
}


@pytest.mark.slow
@pytest.mark.parametrize("way", WAYS)
def test_an_answer_with_a_lock_is_shown_its_return(way: str) -> None:
    """Seen through the whole grader: the wrong value comes from a `return`, and something is left after it."""
    old = SOLUTION[SOLUTION.index("    def submit") : SOLUTION.index("    def poll")]
    new = f"    def submit(self, type, payload=''):\n{textwrap.indent(WAYS[way], ' ' * 8)}\n\n"
    locks = "LOCK, OTHER = threading.Lock(), threading.Lock()"
    text = f"import threading\n{SOLUTION.replace(old, new)}\n\n{locks}\n"
    result = grade(text)
    reported = result.reported_check
    assert reported is not None
    assert reported.line is not None
    assert reported.line.text == WRONG_RETURN
    assert text.splitlines()[reported.line.number - 1].strip() == WRONG_RETURN
    assert named(result, reported.name).line == reported.line


@pytest.mark.slow
def test_lines_are_those_that_python_counts() -> None:
    """A separator of Unicode or a form feed within a line is none to Python, so it is none in a report."""
    text = f"# one\u2028still one\n# two\x0cstill two\n{SOLUTION}".replace(
        "        return Lease(", "        return None and Lease("
    )
    reported = grade(text).reported_check
    assert reported is not None
    assert reported.line is not None
    assert text.split("\n")[reported.line.number - 1].strip().startswith(reported.line.text[:12])


@pytest.mark.slow
def test_a_loop_is_shown_by_its_line_although_nobody_asked_in_time(monkeypatch: pytest.MonkeyPatch) -> None:
    """On a busy machine the time can be over before anybody has asked where the code is."""
    monkeypatch.setattr(answer_process, "WATCHDOG_SHARE", 2.0)
    check = named(grade(with_fail("while True: pass")), LAST_TASK[0])
    assert check.line is not None
    assert (check.line.function, check.line.text) == ("fail", "while True: pass")


@pytest.mark.slow
def test_a_report_about_a_later_task_says_so() -> None:
    """Where a story of a later task shows the mistake best, the reader learns which task fails first."""
    by_clock = next(wrong for wrong in WRONG if wrong.id == "token_from_the_clock")
    said = [report_text(known(form.applied_to(SOLUTION)), EXERCISE) for form in by_clock.forms]
    assert [", task 3 of 3" in text for text in said] == [True, True]
    assert ["(Task 2 fails too. This check from task 3 " in text for text in said] == [False, True]


@pytest.mark.slow
def test_an_endless_loop_comes_before_the_mistakes_of_later_tasks() -> None:
    """Of what is broken, the earliest task is reported, whether its code gave a wrong answer or none."""
    result = grade(with_fail(LOST_AT_THE_THIRD))
    first = replace(named(result, "handed_out_again"), verdict=Verdict.STOPPED)
    checks = tuple(first if check.name == first.name else check for check in result.checks)
    assert replace(result, checks=checks, diagnosis=None).reported_check is first
