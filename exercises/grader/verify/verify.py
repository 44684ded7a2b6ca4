"""Tests an exercise's checks with right answers, wrong answers and the starter.

Learners have to be able to trust the checks. A check that lets a misconception pass, or a hint that names the
wrong misconception, is worse than none.

`verify` runs each function in `PARTS`, which yields a sentence for each problem. The terms are:

    alternative    a right answer that is designed differently from solution.py
    misconception  a known mistake, from mutants.toml. Each of its forms is a set of edits to solution.py
    mutant         a copy of a right answer with one change, made by mechanical.py
    equivalent     a mutant that is still right, so that no check can fail it
"""

import os
from collections.abc import Callable, Iterator
from functools import partial

from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.misconceptions import FILE
from exercises.grader.judging.queues_under_test import subjects
from exercises.grader.judging.records import Verdict
from exercises.grader.verify import verify_flaws
from exercises.grader.verify.grading_pool import detect_failing_answers, grade_answers
from exercises.grader.verify.mechanical import (
    MechanicalMutant,
    build_mechanical_mutants,
    build_ordering_mutants,
)
from exercises.grader.verify.verify_files import list_file_problems, list_hint_problems, list_text_mismatches
from exercises.grader.verify.verify_mistakes import (
    generate_verdicts_text,
    list_known_mistake_problems,
    list_verdicts_file_problems,
)
from exercises.system import postgres_server

STARTER_VERDICTS = {
    Verdict.NOT_ATTEMPTED,
    Verdict.SKIPPED,
}  # the only verdicts that an untouched starter can get

Tell = Callable[[str], None]


def verify_exercise(
    exercise: Exercise, tell: Tell = lambda _: None, *, write: bool = False, quick: bool = False
) -> list[str]:
    """Test one exercise, and return a message for each problem that is found.

    Args:
        exercise: The exercise.
        tell: Called with each part's name as it begins.
        write: Whether to write the checks that each mistake fails to verdicts.toml, instead of comparing them
            with that file. Nothing is written if there is any other problem.
        quick: Whether to save time by skipping most checks that a known mistake passes. `write` overrides it.
    """
    if exercise.is_handout:
        return [f"{exercise.id}: solution.py is missing. Only the teacher's complete folder can be verified."]
    if exercise.server and (problem := postgres_server.describe_server_problem()):
        return [f"{exercise.id}: {problem}"]
    found: list[str] = []
    parts = QUICK_PARTS if quick and not write else PARTS
    for name, part in parts.items():
        if write and part is list_verdicts_file_problems:
            continue
        tell(name)
        found += [f"{exercise.id}, {name}: {problem}" for problem in part(exercise)]
    if write and found:
        found.append(f"{exercise.id}: {FILE} wasn't written, because the other problems must be fixed first")
    elif write:
        (exercise.folder / FILE).write_text(generate_verdicts_text(exercise), encoding="utf-8")
    return found


def describe_skip_reason(exercise: Exercise) -> str:
    """Return why an exercise can't be verified on this machine.

    Return "" if it can, or if `CI` is set.
    """
    return "" if os.environ.get("CI") or not exercise.server else postgres_server.describe_server_problem()


def _list_starter_problems(exercise: Exercise) -> Iterator[str]:
    (result,) = grade_answers(exercise, [exercise.text("starter.py")])
    wrong = [check.name for check in result.checks if check.verdict not in STARTER_VERDICTS]
    yield from (f"{name} is neither 'not attempted' nor 'skipped'" for name in wrong)


def _list_solution_problems(exercise: Exercise) -> Iterator[str]:
    paths = exercise.list_solutions()
    results = grade_answers(exercise, [path.read_text(encoding="utf-8") for path in paths])
    for path, result in zip(paths, results, strict=True):
        for check in result.checks:
            if check.verdict is not Verdict.PASS:
                yield f"{path.name}: {check.name}: {check.verdict.value}: {check.reason or check.got}"


def _list_stale_equivalent_mutants(exercise: Exercise) -> Iterator[str]:
    """Yield a message for each mutant that the exercise lists as equivalent, but that is never generated.

    An equivalent mutant is a small change to the code that doesn't affect its behavior.
    """
    if not exercise.equivalents:
        return
    if exercise.kind == "tests":  # there the queue is changed, and the solution has to notice
        mutants = build_mechanical_mutants(subjects(exercise.folder).text)
    else:
        mutants = _build_exercise_mutants(exercise)
    names = {mutant.change for mutant in mutants}
    yield from (
        f"equivalent {name!r} doesn't match any generated mutant"
        for name in exercise.equivalents
        if name not in names
    )


def _build_exercise_mutants(exercise: Exercise) -> list[MechanicalMutant]:
    """Return mutants (copies with one small change) of an exercise's solution.

    Alternative solutions that use a heap or a sorted list are mutated too, unless they are another exercise's.
    """
    mutants = build_mechanical_mutants(exercise.text("solution.py"))
    if exercise.builds_on:  # the alternatives are tried there
        return mutants
    for path in exercise.list_alternative_solutions():
        source = path.read_text(encoding="utf-8")
        if slips := build_ordering_mutants(source):
            for mutant in [*build_mechanical_mutants(source), *slips]:
                mutants.append(MechanicalMutant(f"{path.name}: {mutant.change}", mutant.text))
    return mutants


def list_mutant_problems(exercise: Exercise) -> Iterator[str]:
    """Yield a message for each generated mutant (code with one small change) that passes all checks.

    Mutants that the exercise lists as equivalent must pass, and are reported if they fail. `make check-long`
    runs this function, and `verify` doesn't.
    """
    if exercise.kind == "tests":
        yield from verify_flaws.list_mutant_problems(exercise)
        return
    mutants = _build_exercise_mutants(exercise)
    killed = detect_failing_answers(exercise, [mutant.text for mutant in mutants])
    for mutant, is_killed in zip(mutants, killed, strict=True):
        is_listed = mutant.change in exercise.equivalents
        if is_killed and is_listed:
            yield f"{mutant.change!r} is listed as equivalent, but a check fails it"
        elif not is_killed and not is_listed:
            yield (
                f"no check fails {mutant.change!r}: add a check, or list the mutant as equivalent and give "
                "the reason"
            )


PARTS: dict[str, Callable[[Exercise], Iterator[str]]] = {
    "files": list_file_problems,
    "texts": list_text_mismatches,
    "starter": _list_starter_problems,
    "right answers": _list_solution_problems,
    "misconceptions": list_known_mistake_problems,
    "flaws": verify_flaws.list_flaw_problems,
    "equivalents": _list_stale_equivalent_mutants,
    "hints": list_hint_problems,
    "written verdicts": list_verdicts_file_problems,
}
QUICK_PARTS = PARTS | {
    "misconceptions": partial(list_known_mistake_problems, quick=True),
    "written verdicts": partial(list_verdicts_file_problems, quick=True),
}
