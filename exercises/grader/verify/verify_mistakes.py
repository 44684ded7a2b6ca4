"""Verifies that each known mistake of an exercise fails its check, and is diagnosed and recorded correctly.

Each variant (`Form`) of each mistake is built into the solution, and graded like a learner's answer. Both
`list_known_mistake_problems` and `list_verdicts_file_problems` do that; the second gets its results from
`cache.py`.

    killed_by   the check that a variant must fail; if it passes, the variant *survives*
    happy_path  the exercise's basic check, which a mistake's first variant must still pass
    Written     a variant's record in verdicts.toml: how it fails each check, and the start of its report
    Text        a source to grade; if it names some checks, only those run, and the others count as passed
"""

import builtins
import difflib
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import NamedTuple

from exercises.grader import BadExerciseError
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.diagnosis import CONCLUSIVE, diagnose
from exercises.grader.judging.misconceptions import FILE as VERDICTS_FILE
from exercises.grader.judging.misconceptions import Form, Misconception, RecordedVerdicts
from exercises.grader.judging.records import BY_A_GAP, CheckResult, Result, Verdict
from exercises.grader.reports import report
from exercises.grader.verify.grading_pool import AnswerSource, grade_answers
from exercises.grader.verify.verdicts_file import format_verdicts_file

MAX_DIFF_LINES = 40
FULL_GRADING_INTERVAL = 8  # even in a quick run, every eighth wrong answer takes all checks


class _GradedVariant(NamedTuple):
    """One variant of a known mistake, with its grading result."""

    mistake: Misconception
    form: Form
    result: Result

    @property
    def is_first_variant(self) -> bool:
        return self.form is self.mistake.forms[0]

    @property
    def failures(self) -> dict[str, str]:
        """A mapping from each failed check's name to a short label for the way it failed."""
        return {check.name: check.how for check in self.result.checks if check.verdict is Verdict.FAIL}


def list_known_mistake_problems(exercise: Exercise, *, quick: bool = False) -> Iterator[str]:
    """Yield a message for each known mistake that the checks don't catch or don't identify.

    That covers a mistake that passes its check, is misdiagnosed, or fails in the same way as another mistake.
    """
    solution = exercise.text("solution.py")
    unusable = set()  # their edits don't apply, so the rest goes on without them
    for mistake, form in _list_mistake_variants(exercise):
        try:
            form.applied_to(solution)
        except BadExerciseError as problem:
            yield f"{mistake.id}: {problem}"
            unusable.add(mistake.id)
    usable = tuple(mistake for mistake in exercise.misconceptions if mistake.id not in unusable)

    variants = _grade_variants(replace(exercise, misconceptions=usable), quick=quick)
    known = _apply_observed_failures(usable, variants)
    mistake_by_failures: dict[frozenset[tuple[str, str]], str] = {}
    for variant in variants:
        name = variant.mistake.id
        if variant.is_first_variant and exercise.happy_path not in variant.result.list_checks_with_verdict(
            Verdict.PASS
        ):
            yield f"{name} does not even pass the happy path"
        if variant.form.killed_by not in variant.failures:
            yield f"{name} survives {variant.form.killed_by}"
        diagnosis = diagnose(variant.result.checks, known, variant.form.applied_to(solution))
        if diagnosis is None or diagnosis.misconception != name:
            yield f"{name} is diagnosed as {diagnosis.misconception if diagnosis else 'nothing'}"
        elif undecided := [check for check in variant.result.checks if check.verdict not in CONCLUSIVE]:
            yield f"{name} must pass or fail {undecided[0].name}, but gets '{undecided[0].verdict.value}'"
        elif not diagnosis.exact:
            yield f"{name} can't be diagnosed with certainty, because another mistake or form fails like it"
        failures = frozenset(variant.failures.items())
        if twin := mistake_by_failures.get(failures):
            yield f"{name} fails in the same way as {twin}: add a check that tells them apart"
        mistake_by_failures[failures] = name


def list_verdicts_file_problems(exercise: Exercise, *, quick: bool = False) -> Iterator[str]:
    """Yield a diff if verdicts.toml differs from how the known mistakes really fail and are reported."""
    try:
        found = generate_verdicts_text(exercise, quick=quick, ignore_chance=True)
    except BadExerciseError:
        return  # an edit doesn't apply, which `list_known_mistake_problems` reports
    path = exercise.folder / VERDICTS_FILE
    written = path.read_text(encoding="utf-8-sig") if path.is_file() else ""
    if strip_builtin_error_messages(found) == strip_builtin_error_messages(written):
        return
    changes = difflib.unified_diff(
        written.splitlines(),
        found.splitlines(),
        f"{VERDICTS_FILE}, as written",
        f"{VERDICTS_FILE}, as found",
        n=2,
        lineterm="",
    )
    shown = list(islice(changes, MAX_DIFF_LINES))
    command = f"jobkit verify {exercise.as_argument} --write"
    yield "\n".join(
        [f"{VERDICTS_FILE} differs from the actual results. To record them, run: {command}", *shown]
    )


def strip_builtin_error_messages(text: str) -> str:
    """Cut each line after the name of a built-in error: its message differs between Pythons and systems.

    >>> strip_builtin_error_messages("got ValueError: min() arg is an empty sequence")
    'got ValueError'
    >>> strip_builtin_error_messages("got StaleTokenError: J1:1 is stale")
    'got StaleTokenError: J1:1 is stale'
    """
    names = "|".join(name for name in vars(builtins) if name.endswith("Error"))
    return re.sub(rf"\b({names}): .*", r"\1", text)


def generate_verdicts_text(exercise: Exercise, *, quick: bool = False, ignore_chance: bool = False) -> str:
    """Grade every known mistake, and return the text that verdicts.toml should have.

    With `ignore_chance`, a variant keeps its recorded failures if it differs from them only by chance.
    """
    variants = _grade_variants(exercise, quick=quick)
    known = _apply_observed_failures(exercise.misconceptions, variants)
    verdicts: dict[str, list[RecordedVerdicts]] = {}
    for variant in variants:
        head = ""
        if variant.is_first_variant:
            head = report.format_report_for_verdicts_file(
                replace(variant.result, diagnosis=diagnose(variant.result.checks, known))
            )
        failures: Mapping[str, str] = variant.failures
        if ignore_chance and _differs_only_by_thread_timing(variant):
            failures = variant.form.fails
        verdicts.setdefault(variant.mistake.id, []).append(RecordedVerdicts(failures, head))
    return format_verdicts_file(exercise.short, verdicts)


def _differs_only_by_thread_timing(variant: _GradedVariant) -> bool:
    """Return whether random thread scheduling explains why a mistake's failures differ from verdicts.toml.

    The check that is meant to catch the mistake must still fail as recorded, on a race that needs several
    thread switches. Only other schedule-dependent checks may differ. Such schedules are sampled, and the sample
    depends on the Python version's bytecode.
    """
    recorded = variant.form.fails
    found = variant.failures
    differing = {name for name in (*recorded, *found) if recorded.get(name) != found.get(name)}
    key_check = variant.form.killed_by
    if key_check in differing or BY_A_GAP not in found.get(key_check, ""):
        return False
    return differing <= {check.name for check in variant.result.checks if _depends_on_thread_schedules(check)}


def _depends_on_thread_schedules(check: CheckResult) -> bool:
    """Return whether a check's result can depend on which thread schedules were tried.

    That holds if the check searched for a race, or was skipped and so may depend on a check that did.
    """
    if check.verdict is Verdict.PASS:
        return bool(check.note)  # it says how much was searched
    if check.verdict is Verdict.FAIL:
        return bool(check.schedule)
    return check.verdict is Verdict.SKIPPED


def _list_mistake_variants(exercise: Exercise) -> Iterator[tuple[Misconception, Form]]:
    for mistake in exercise.misconceptions:
        for form in mistake.forms:
            yield mistake, form


def _grade_variants(exercise: Exercise, *, quick: bool) -> list[_GradedVariant]:
    """Grade each variant of each known mistake.

    With `quick`, most variants skip the checks that verdicts.toml says they pass.
    """
    solution = exercise.text("solution.py")
    forms = list(_list_mistake_variants(exercise))
    texts = []
    for number, (_, form) in enumerate(forms):
        recorded_failures = form.fails  # from verdicts.toml
        takes_all_checks = not quick or not recorded_failures or number % FULL_GRADING_INTERVAL == 0
        only = () if takes_all_checks else (exercise.happy_path, form.killed_by, *recorded_failures)
        texts.append(AnswerSource(form.applied_to(solution), frozenset(only)))
    results = grade_answers(exercise, texts)
    return [
        _GradedVariant(mistake, form, result) for (mistake, form), result in zip(forms, results, strict=True)
    ]


def _apply_observed_failures(
    mistakes: Sequence[Misconception], variants: Sequence[_GradedVariant]
) -> list[Misconception]:
    """Return copies of the known mistakes with the failures that grading has just found.

    The failures in verdicts.toml may be out of date, or missing.
    """
    observed = []
    for mistake in mistakes:
        own_variants = [variant for variant in variants if variant.mistake is mistake]
        forms = tuple(
            replace(variant.form, written=RecordedVerdicts(variant.failures)) for variant in own_variants
        )
        observed.append(replace(mistake, forms=forms))
    return observed
