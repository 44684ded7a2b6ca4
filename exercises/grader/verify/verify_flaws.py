"""Verifies an exercise in which the learner writes tests for a queue.

Its flaws must be valid, and its solution must catch them.

A flaw is a deliberate bug in the queue under test. A hidden flaw can have variants, which share one
point. `Subjects` holds the correct and the flawed queues, and `Trials` runs tests on them. verify.py calls
`list_flaw_problems` and `list_mutant_problems`.

    family          a group of hidden flaws, such as "leases". A report names the family, and never the flaw.
    worked example  a test that is given to the learner, and that even the flawed queues must pass
    misconception   a known mistake in a learner's tests; each of its `forms` is an edit to solution.py
    mutant          the correct queue with one small mechanical change; an *equivalent* one breaks no promise
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import chain
from typing import NamedTuple

from exercises.grader import BadExerciseError
from exercises.grader.judging import runner
from exercises.grader.judging.case import Case
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.check import Check
from exercises.grader.judging.learner_test_runs import End
from exercises.grader.judging.learner_tests import Trials
from exercises.grader.judging.queues_under_test import (
    FLAWS,
    OTHERS,
    RIGHT,
    Flaw,
    Subjects,
    load_queue_factory,
    subjects,
)
from exercises.grader.judging.records import Verdict
from exercises.grader.verify.cache import GradingCache
from exercises.grader.verify.grading_pool import get_displayed_path
from exercises.grader.verify.mechanical import MechanicalMutant, build_mechanical_mutants

FILES = {RIGHT, OTHERS, FLAWS}
MIN_HIDDEN_FLAWS = 12
MIN_OTHER_QUEUES = 2
TIME_LIMIT_SECONDS = 60.0


class _Findings(NamedTuple):
    """The result of running a file of tests against flawed queues or mutants."""

    names: list[str]  # the flaws or mutants that the experiment returned
    problems: list[str]  # why the tests couldn't be run


def list_flaw_problems(exercise: Exercise) -> Iterator[str]:
    """Yield a message for each problem with the flaws (deliberate queue bugs) of a test-writing exercise.

    Each flaw must apply cleanly, pass the worked example and be caught by the solution. A hidden flaw's name
    must not be shown.
    """
    if exercise.kind != "tests":
        return
    queues = subjects(exercise.folder)
    hidden = queues.hidden()  # a tuple for each hidden flaw, with its variants
    if len(hidden) < MIN_HIDDEN_FLAWS:
        yield f"there are {len(hidden)} hidden flaws, but there must be at least {MIN_HIDDEN_FLAWS}"
    if len(queues.rights) <= MIN_OTHER_QUEUES:  # `rights` has all correct queues, the main one too
        yield f"there are fewer than {MIN_OTHER_QUEUES} correct queues with a different design"
    yield from _list_text_mismatches(exercise, queues)
    broken = dict(_list_invalid_flaw_edits(queues))
    yield from broken.values()
    usable = [flaw for flaw in queues.flaws if flaw.id not in broken]

    def list_flaws_failing_example(trials: Trials) -> list[str]:
        ends = {flaw.id: trials.end(exercise.worked_example, queues.flawed(flaw)) for flaw in usable}
        return [name for name, end in ends.items() if end is not End.PASSED]

    failing, problems = _run_experiment_on_tests(
        exercise, "worked example", exercise.text("solution.py"), list_flaws_failing_example
    )
    yield from problems
    yield from (f"{name} does not even pass the worked example" for name in failing)
    yield from _list_missed_bug_problems(exercise, queues, usable)


def _list_missed_bug_problems(exercise: Exercise, queues: Subjects, usable: list[Flaw]) -> Iterator[str]:
    """Yield a message for each deliberate bug that a correct answer's tests miss.

    Also report a bug if tests with a known mistake catch only some of its variants.
    """
    for path in exercise.list_solutions():
        caught, problems = _list_caught_flaws(exercise, path.read_text(encoding="utf-8"), usable)
        yield from problems
        yield from (f"{path.name} does not catch {flaw.id}" for flaw in usable if flaw.id not in caught)

    with_variants: list[Flaw] = []  # the flaws that have variants
    for variants in queues.hidden():
        if len(variants) > 1:
            with_variants += [flaw for flaw in variants if flaw in usable]

    # Tests with a known mistake must catch all variants of a flaw or none. A teacher's copy can draw just one.
    solution = exercise.text("solution.py")
    for misconception in exercise.misconceptions:
        for form in misconception.forms:
            caught, problems = _list_caught_flaws(exercise, form.applied_to(solution), with_variants)
            yield from problems
            for flaw in with_variants:
                first = flaw.variant_of or flaw.id
                if (flaw.id in caught) != (first in caught):
                    yield f"{misconception.id} shows at only one of {first} and {flaw.id}"


def _list_caught_flaws(exercise: Exercise, tests: str, flaws: Sequence[Flaw]) -> _Findings:
    """Return the ids of the flaws that these tests catch, and any problems in running the tests."""
    cache_key = f"caught of {' '.join(flaw.id for flaw in flaws)}"
    return _run_experiment_on_tests(
        exercise, cache_key, tests, lambda trials: [flaw.id for flaw in flaws if trials.catches(flaw)]
    )


def list_mutant_problems(exercise: Exercise) -> Iterator[str]:
    """Yield a message for each mutant of the correct queue that the solution's tests miss.

    Mutants that are listed as equivalent are exempt, and are reported if a test does fail on them.
    """
    mutants = build_mechanical_mutants(subjects(exercise.folder).text)

    def list_caught_mutants(trials: Trials) -> list[str]:
        return [mutant.change for mutant in mutants if _is_mutant_caught(trials, mutant)]

    cache_key = "\n".join(["noticed of", *(mutant.change for mutant in mutants)])
    noticed, problems = _run_experiment_on_tests(
        exercise, cache_key, exercise.text("solution.py"), list_caught_mutants
    )
    yield from problems
    if problems:
        return
    for change in [mutant.change for mutant in mutants]:
        listed = change in exercise.equivalents
        if change in noticed and listed:
            yield f"{change!r} is listed as equivalent, but a test of the solution fails on it"
        elif change not in noticed and not listed:
            yield f"no test of the solution fails on {change!r}: add one, or list it as equivalent"


def _is_mutant_caught(trials: Trials, mutant: MechanicalMutant) -> bool:
    """Return whether any of the tests fails on a mutant of the correct queue."""
    try:
        make_queue = load_queue_factory(mutant.text, "mechanical")
        make_queue()
    except Exception:  # the queue can't even be created
        return True
    return next(trials.catching(make_queue), None) is not None


def _list_text_mismatches(exercise: Exercise, queues: Subjects) -> Iterator[str]:
    """Yield a message for each mismatch between the deliberate bugs, their groups and task.md."""
    task = exercise.text("task.md")
    methods = set(chain.from_iterable(queues.methods.values()))  # all that a learner's test can call
    yield from (f"task.md does not mention {name}" for name in sorted(methods) if name not in task)
    main_variants = {(flaw.id, flaw.family) for flaw in queues.flaws if flaw.hidden and not flaw.variant_of}
    for flaw in queues.flaws:
        if flaw.variant_of and (flaw.variant_of, flaw.family) not in main_variants:
            yield f"{flaw.id} isn't a variant of any hidden flaw in its family"
        if flaw.family not in queues.families:
            yield f"{flaw.id} belongs to a family that isn't in {FLAWS}"
        names_a_check = any(check.name == flaw.id for check in exercise.checks)
        if flaw.hidden and (names_a_check or flaw.id in task):
            yield f"{flaw.id} is hidden, but its name is shown"


def _list_invalid_flaw_edits(queues: Subjects) -> Iterator[tuple[str, str]]:
    """Yield (flaw id, message) for each flaw whose edit doesn't apply, or duplicates another flaw's."""
    flaw_by_source: dict[str, Flaw] = {}
    for flaw in queues.flaws:
        try:
            source = flaw.applied_to(queues.text)
        except BadExerciseError as problem:
            yield flaw.id, str(problem)
            continue
        if source in flaw_by_source:
            yield flaw.id, f"{flaw.id} is the same queue as {flaw_by_source[source].id}"
        flaw_by_source[source] = flaw


def _run_experiment_on_tests(
    exercise: Exercise, cache_key: str, tests: str, experiment: Callable[[Trials], list[str]]
) -> _Findings:
    """Load the `tests` and call `experiment` on them. Return its result, and any problems in running them.

    A result without problems is cached under `cache_key`, which must tell this experiment from all others.
    """
    cache = GradingCache(exercise)
    cached = cache.get(cache_key, tests)
    if isinstance(cached, list):
        return _Findings(cached, problems=[])
    found: list[str] = []

    def run_experiment(case: Case) -> None:
        trials = Trials(case, subjects(exercise.folder))
        found.extend(experiment(trials))
        trials.demand_tried()  # raises if time ran out, since a test that wasn't tried could have caught more

    # The experiment is the only check of a copy of the exercise, so the tests load as a learner's do.
    check = Check("tests", "The tests can be run.", task=1, points=1, needs=(), about="", run=run_experiment)
    patient = replace(exercise.limits, total_seconds=TIME_LIMIT_SECONDS)
    alone = replace(exercise, checks=(check,), misconceptions=(), limits=patient)
    result = runner.run(alone, tests.encode(), get_displayed_path(exercise), is_learners=False)
    problems = [outcome.reason for outcome in result.checks if outcome.verdict is not Verdict.PASS]
    if not problems:
        cache.put(cache_key, tests, found)
    return _Findings(found, problems)
