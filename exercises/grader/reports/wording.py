"""Puts a failed check and its diagnosis into words, for the terminal, a notebook and the page.

A diagnosis is *proved* if repairing the answer made the check pass, or got it past an exception. Only then is
it stated as a fact. Any other comes from a likeness of failed checks, which many slips share, and is
offered as a common cause.
"""

import re
from dataclasses import dataclass, replace
from textwrap import shorten

from exercises import grader
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import (
    CLASS_FOR_OBJECT,
    PART_ONE_RULE,
    TOO_BUSY,
    CheckResult,
    Diagnosis,
    How,
    RepairedLine,
    Result,
    Setback,
    Verdict,
)
from jobqueue.installation import argument, is_for_powershell, jobkit, plain_commands, program, with_programs

MAX_VALUE_CHARS = 160  # in a headline
MAX_REPAIRED_LINES = 2

# By the kind of failure: advice for when no known mistake explains it.
_ADVICE: dict[str, str] = {
    How.NO_ANSWER: (
        "Look for an infinite loop: does each iteration change a value in the loop's condition? Don't sleep "
        "or wait for the clock, because the clock doesn't advance during a call. If the arguments are huge, "
        "compute the result instead of counting up to it."
    ),
    How.OUT_OF_TIME: (
        "A very busy machine can cause this, so run the checks again. "
        "If it also happens on an idle machine, look for a sleep, or for slow work that every call repeats."
    ),
    How.OUT_OF_MEMORY: "Look for a loop that keeps adding to a list, or for a huge number.",
    "nothing imported": "Does your job insert the rows, and commit?",
    "not committed": "Uncommitted changes are rolled back. Does your job insert the rows, and commit?",
}
# The same, by what the check got.
_ADVICE_BY_OUTCOME = {
    re.compile("the connection is closed$"): (
        "Does your code close the connection? In psycopg, `with connection:` closes it. "
        "For a transaction, write `with connection.transaction():`."
    ),
    CLASS_FOR_OBJECT: (
        "Does your code use a class where it needs an instance of that class? Only an instance has values in "
        "its fields."
    ),
}
_RETURNED_ERROR = (
    "Your code returns an error as an ordinary value. To reject a call, use `raise` instead of `return`."
)
_IDS_FROM_ZERO = "The job ids must start at J1, but yours start at J0. Add 1 to the number in each id."
_CHECK_AGAIN = "This isn't a problem in your code, so run the checks again."
_START_THERE = "Start with that line of your code. If the line is correct, check where its values come from."
_SLOW_DATABASE = "A very busy machine can stall a database, so first run the checks again."
_NO_INPUT = "There is no keyboard input during a check, so remove the call to input()."


@dataclass(frozen=True, slots=True)
class Wording:
    """The sentences that explain a check that didn't pass, any of which can be empty.

    Attributes:
        setback: A note that the check has passed before, shown above the headline.
        headline: What went wrong.
        states_values: Whether the headline is the expected and the actual value.
        rule: The rule that the check tests, unless that is the headline.
        lead: The diagnosis, or else advice.
        details: The paragraphs below it.
        repaired: The lines whose repair has proved the diagnosis.
        hints: For the diagnosis, each clearer than the one before.
        broken_rule: The rule, if an edit has broken code that worked. It's the hint if there are no `hints`.
        debugging: How to look into the failure, unless a repair has settled it.
        without_the_page: How to follow `lead` in a terminal or a notebook, if it names a button of the page.
    """

    headline: str
    states_values: bool = False
    rule: str = ""
    lead: str = ""
    details: tuple[str, ...] = ()
    repaired: tuple[RepairedLine, ...] = ()
    hints: tuple[str, ...] = ()
    setback: str = ""
    debugging: str = ""
    broken_rule: str = ""
    without_the_page: str = ""

    @property
    def has_proof(self) -> bool:
        """Whether the cause is certain, because the check improved after a repair."""
        return bool(self.repaired)


def choose_wording(check: CheckResult, result: Result, exercise: Exercise, *, hints: bool = True) -> Wording:
    """Return the words for a result's reported check.

    If `hints` is false, as in a timed challenge without hints, they say only what went wrong.
    """
    if result.setback and result.is_code_missing:
        return _explain_how_to_restore(result.setback, exercise)
    wording = _build_headline_and_rule(check, result, exercise)
    if hints and result.setback:
        wording = replace(wording, setback=_describe_setback(result.setback, check))
    if hints:
        wording = replace(wording, broken_rule=_find_broken_rule(check, result))
    if not hints or check.verdict in {Verdict.NOT_ATTEMPTED, Verdict.GRADER_FAULT}:
        return wording

    wording = replace(wording, debugging=_describe_how_to_debug(check, result, exercise))
    if result.diagnosis:
        return _add_diagnosis(wording, result.diagnosis)
    advice = choose_general_advice(check, exercise)
    if advice or result.setback_in:
        return replace(wording, lead=advice)
    return _add_fallback_advice(wording, check)


def _find_broken_rule(check: CheckResult, result: Result) -> str:
    """Return the rule that the learner's code followed before an edit, or "" if it may never have."""
    if check.note.startswith(PART_ONE_RULE):  # part two starts as a copy of part one
        return check.note.removeprefix(PART_ONE_RULE)
    return check.promise if result.setback_in else ""


def _explain_how_to_restore(setback: Setback, exercise: Exercise) -> Wording:
    """Explain how to restore an answer that was emptied."""
    if setback.latest_copy:
        otherwise = f"copy the code from {setback.latest_copy}"
    else:
        otherwise = f"start over with: {jobkit()} reset {exercise.as_argument}"
    return Wording(
        setback.loss,
        lead="To restore an earlier version, press Go back below the editor on the exercise's page.",
        without_the_page=f"Otherwise, use your editor's Undo, or {otherwise}",
    )


def _add_fallback_advice(wording: Wording, check: CheckResult) -> Wording:
    if check.cause:
        return replace(wording, lead=_START_THERE if check.blamed_line else "")
    if not _has_failed_while_running(check):
        return wording
    return replace(wording, lead="What the check is about:", details=(check.purpose,))


@plain_commands()  # progress.json stores these lines
def list_advice_after_hints(result: Result, exercise: Exercise) -> list[str]:
    """Return the advice that `jobkit hint` prints after the last hint.

    The list is empty if a repair has proved the mistake, or if all checks pass.
    """
    check = result.reported_check
    if check is None or (result.diagnosis and result.diagnosis.is_proved):
        return []
    if result.is_code_missing:
        way_back = choose_wording(check, result, exercise)
        return [way_back.lead, way_back.without_the_page]
    if check.how == How.STUB_LEFT and not result.setback_in:
        return ["After you delete that line, the checks can test the rest of your code."]
    if check.verdict is Verdict.NOT_ATTEMPTED and check.trace and not result.setback_in:
        task = next(task for task in exercise.tasks if task.number == check.task)
        return [
            f"Task {task.number}. {task.first_step}",
            describe_debugging_if_written(check, result, exercise),
        ]
    debugging = choose_wording(check, result, exercise).debugging
    return list(filter(None, [choose_general_advice(check, exercise), debugging]))


def describe_debugging_if_written(check: CheckResult, result: Result, exercise: Exercise) -> str:
    """Return debugging advice for a task that looks unstarted, but may in fact be implemented.

    A small mistake can behave just like missing code.
    """
    return (
        f"Already implemented? {_describe_how_to_debug(replace(check, verdict=Verdict.FAIL), result, exercise)}"
    )


def describe_diagnosis(title: str, *, is_proved: bool) -> str:
    """Return a sentence that presents a mistake's title as certain or as a common cause."""
    return f"The mistake in your code: {title}." if is_proved else f"A common cause of this failure: {title}."


def describe_symptom(sentence: str, *, is_proved: bool) -> str:
    """Return a mistake's sentence, which speaks of "your queue", as a fact or else as a claim to test."""
    return sentence if is_proved else f'Check whether this describes your code: "{sentence}"'


def get_plain_headline(check: CheckResult) -> str:
    """Return a headline for a check, which is its failure's obvious cause, or else its requirement or reason.

    Teachers' verdicts.toml files have recorded this text.
    """
    return check.cause or (check.promise if _has_failed_while_running(check) else check.reason)


def describe_failed_requirement(check: CheckResult, exercise: Exercise) -> str:
    """Return the requirement that a failed check tests, as a headline.

    If the learner writes tests, it's prefixed with "Not true yet". Otherwise a requirement such as "One of your
    tests fails on ..." would read like a statement of fact.
    """
    return f"Not true yet: {check.promise}" if exercise.kind == "tests" else check.promise


def can_debug_failure(exercise: Exercise, check: CheckResult) -> bool:
    """Return whether a check has gone wrong in a way that a debugger can show."""
    if exercise.kind == "tests" or check.hidden or check.schedule:
        return False
    return check.verdict in {Verdict.FAIL, Verdict.STOPPED} and bool(check.trace or check.expected)


def describe_check_failure(check: CheckResult) -> str:
    """Return what happened in a check that didn't pass, whereas its `promise` states the general rule."""
    if check.cause:
        return check.cause
    if check.expected:
        return f"Expected: {check.expected.removesuffix('.')}. Got: {check.got.removesuffix('.')}."
    if check.reason:
        return check.reason
    return f"A check with hidden inputs fails: {check.promise}" if check.hidden else "A check fails."


def _build_headline_and_rule(check: CheckResult, result: Result, exercise: Exercise) -> Wording:
    """Return a `Wording` with the headline for a failed check and the rule that the check tests.

    A script can fail on something simpler than its requirement, so that requirement is never its headline.
    """
    is_plain_script = bool(check.expected) and not check.schedule and exercise.kind == "code"
    rule = f"In the check: {check.promise}"
    if is_plain_script and not check.cause:
        expected = shorten(check.expected, MAX_VALUE_CHARS, placeholder=" ...")
        got = shorten(check.got, MAX_VALUE_CHARS, placeholder=" ...")
        headline = describe_check_failure(replace(check, expected=expected, got=got))
        return Wording(headline, states_values=True, rule=rule)
    if _has_failed_while_running(check) and not check.cause:
        return Wording(describe_failed_requirement(check, exercise))
    return Wording(get_plain_headline(check), rule="" if _has_failed_to_load(check, result) else rule)


def _describe_setback(setback: Setback, check: CheckResult) -> str:
    task = "it" if check.task == setback.since_task else f"task {setback.since_task}"
    return (
        f"Task {check.task} has passed before. This check still passes on the version that first passed {task}."
    )


def _add_diagnosis(wording: Wording, diagnosis: Diagnosis) -> Wording:
    if diagnosis.rivals:
        causes = (f"{diagnosis.title}. {diagnosis.sentence}", *diagnosis.rivals)
        lead = "Common causes of this failure. Check whether one of these describes your code:"
        return replace(wording, lead=lead, details=tuple(f"- {cause}" for cause in causes))

    lead = describe_diagnosis(diagnosis.title, is_proved=diagnosis.is_proved)
    wording = replace(wording, lead=lead, hints=diagnosis.hints)
    details = [describe_symptom(diagnosis.sentence, is_proved=diagnosis.is_proved)]
    if diagnosis.is_proved:
        shown = diagnosis.repaired[:MAX_REPAIRED_LINES]
        if others := [str(other.line.number) for other in diagnosis.repaired[MAX_REPAIRED_LINES:]]:
            details.append(f"Other lines with the same mistake: {', '.join(others)}.")
        return replace(wording, details=tuple(details), repaired=shown, debugging="")

    if diagnosis.against:
        names = ", ".join(name.replace("_", " ") for name in diagnosis.against)
        details.append(
            f"In jobkit's own example, this mistake also fails these checks, which your code passes: {names}."
        )
    return replace(wording, details=tuple(details))


def choose_general_advice(check: CheckResult, exercise: Exercise) -> str:
    """Return advice on a check's kind of failure, such as an endless loop, or "" if there is none."""
    if check.reason.startswith(TOO_BUSY):
        return _CHECK_AGAIN
    if EOFError.__name__ in check.got + check.reason:
        return _NO_INPUT
    if (check.expected, check.got) == ("job id 'J1'", "job id 'J0'"):
        return _IDS_FROM_ZERO
    if check.is_line_only_a_return and check.line and re.match(r"return \w+Error\b", check.line.text):
        return _RETURNED_ERROR
    for pattern, advice in _ADVICE_BY_OUTCOME.items():
        if pattern.search(check.got):
            return advice
    kind, _, _circumstance = check.how.partition(", ")
    advice = _ADVICE.get(kind, "")
    if kind == How.NO_ANSWER and _uses_a_database(exercise):
        # A wait for a processor doesn't count as the answer's time, but one for the disk or a server does.
        advice = f"{_SLOW_DATABASE} {advice}"
    return advice


def _uses_a_database(exercise: Exercise) -> bool:
    return exercise.server or "sqlite" in exercise.text("task.md").lower()


def _describe_how_to_debug(check: CheckResult, result: Result, exercise: Exercise) -> str:
    """Return advice on how to debug this failure in the current environment.

    For example, Python in a browser has no terminal.
    """
    has_terminal = not grader.IN_BROWSER
    if check.verdict is Verdict.INCONCLUSIVE:
        return ""
    if _has_failed_to_load(check, result):
        return "No check can run until that is fixed."
    if has_terminal and can_debug_failure(exercise, check):
        return f"Step through the check in a terminal: {jobkit()} check {exercise.as_argument} --debug"
    if has_terminal and exercise.kind == "tests":
        lead = "To debug" if is_for_powershell() else "To debug, activate jobkit's venv, then"
        return f"{lead}: {program('pytest')} {argument(result.path)} -k test_ --trace"
    return _describe_manual_debugging(check)


def _describe_manual_debugging(check: CheckResult) -> str:
    if check.schedule:
        return (
            "A debugger can't stop these threads. Follow the failing run instead. At each step, what has each "
            "thread read, and which locks does it hold?"
        )
    if check.are_calls_hidden or not check.trace:
        return "Test that rule with your own examples, including edge cases."
    return "Follow these calls through your code, one line at a time."


def _has_failed_to_load(check: CheckResult, result: Result) -> bool:
    return result.is_unloadable and not check.trace


def _has_failed_while_running(check: CheckResult) -> bool:
    """Return whether a check ran and failed, as opposed to failing because the file can't be loaded."""
    return check.verdict is Verdict.FAIL and bool(check.trace or check.expected)


def format_hint(number: int, hints: tuple[str, ...]) -> str:
    """Format one hint with its number, counted from 1.

    >>> format_hint(2, ("Look.", "Think.", "Compare."))
    'Hint 2 of 3: Think.'
    """
    return f"Hint {number} of {len(hints)}: {with_programs(hints[number - 1])}"
