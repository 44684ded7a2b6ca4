"""Finds the known misconception behind an answer's failures, or a simple cause such as a forgotten return.

A diagnosis must never contradict the learner's own trace. So a misconception is matched on pairs of a check and
how it failed. If no known misconception matches, there is no diagnosis.
"""

import ast
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from exercises.grader.judging.case import Broken
from exercises.grader.judging.misconceptions import Form, Misconception
from exercises.grader.judging.records import PAID_TWICE, CheckResult, Diagnosis, How, Result, Verdict
from exercises.grader.judging.syntax import FUNCTIONS, bare_code, spans, statements

LIKE_ENOUGH = 0.6  # the least `likeness` at which a mistake that doesn't fit is still named
EVIDENCE = (Verdict.PASS, Verdict.FAIL, Verdict.SKIPPED)  # with any other verdict, no diagnosis is exact

Pattern = frozenset[tuple[str, str]]  # pairs of a check and how it failed


@dataclass(frozen=True, slots=True)
class Suspect:
    """A candidate diagnosis: one variant of a misconception, and how it fails the checks that were decided."""

    wrong: Misconception
    form: Form
    fails: Pattern


def diagnose(
    results: Sequence[CheckResult], known: Sequence[Misconception], source: str | None = None
) -> Diagnosis | None:
    """Return the diagnosis of the known misconception behind the first failure, or None.

    Only checks that passed or failed count as evidence; unwritten and skipped ones don't. A check with random
    inputs can pass by luck, so such a pass helps to choose between candidates but doesn't count against the
    chosen one. If `source` is given, a misconception is named only if its code patterns match the source.
    """
    failed = [(result.name, result.how) for result in results if result.verdict is Verdict.FAIL]
    if not failed:
        return None
    failed.sort(key=lambda pair: pair[1] != PAID_TWICE)  # the failure that does harm is explained first

    decided = {result.name for result in results if result.verdict in {Verdict.PASS, Verdict.FAIL}}
    suspects: list[Suspect] = []
    for wrong in known:
        suspects += [_suspect(wrong, form, decided) for form in wrong.forms]
    found = choose(failed, suspects)
    if source is not None:
        found = [suspect for suspect in found if suspect.wrong.fits(bare_code(source))]
    if not found:
        return None

    conclusive = all(result.verdict in EVIDENCE for result in results)
    lucky = {result.name for result in results if result.hidden and result.verdict is Verdict.PASS}
    shown_by = _check_to_show(found[0], results)
    return _diagnosis(failed, found, lucky, shown_by, conclusive=conclusive)


def _check_to_show(suspect: Suspect, results: Sequence[CheckResult]) -> str:
    """Return the failed check that shows a mistake best: its `killed_by`, unless only others show a script."""
    explained = [
        result
        for result in results
        if result.verdict is Verdict.FAIL
        and (result.name == suspect.form.killed_by or (result.name, result.how) in suspect.fails)
    ]
    candidates = [result for result in explained if not result.hides_its_script] or explained
    names = [result.name for result in candidates]
    if suspect.form.killed_by in names:
        return suspect.form.killed_by
    return next((result.name for result in candidates if result.how == PAID_TWICE), names[0])


def with_task_to_write(result: Result, looks_like: Mapping[int, Sequence[str]]) -> Result:
    """Return the result with the failures of a task that isn't begun changed to "not attempted".

    A task isn't begun if all earlier tasks pass, and either its first check reaches a stub, or the diagnosis is
    one of its `looks_like` misconceptions, which behave just like a missing feature. The failures of later
    tasks become "skipped", and the diagnosis is dropped.
    """
    task = min((check.task for check in result.checks if check.verdict is not Verdict.PASS), default=0)
    first = next((check for check in result.checks if check.task == task), None)
    found = result.diagnosis.misconception if result.diagnosis else ""
    if first is None or not (first.verdict is Verdict.NOT_ATTEMPTED or found in looks_like[task]):
        return result
    checks = (_not_begun(check, task) if check.verdict is Verdict.FAIL else check for check in result.checks)
    return replace(result, checks=tuple(checks), diagnosis=None)


def _not_begun(check: CheckResult, task: int) -> CheckResult:
    if check.task > task:
        return replace(check, verdict=Verdict.SKIPPED, reason=f"It waits for task {task}.")
    return replace(
        check,
        verdict=Verdict.NOT_ATTEMPTED,
        reason=f"Your code doesn't do this yet: {check.promise}",
        line=None,
    )


def choose(failed: Sequence[tuple[str, str]], suspects: Sequence[Suspect]) -> list[Suspect]:
    """Return the candidate misconceptions that best explain the failures; empty rather than a guess.

    A candidate fits if it explains the first failure, and every failure that it predicts was observed. The one
    that explains most wins; other failures belong to another mistake, which is reported later. Several are
    returned only if they predict the same failures. If none fits, the most similar one is chosen, provided that
    it is similar enough and contradicts no observed failure.
    """
    observed = frozenset(failed)
    fitting = [suspect for suspect in suspects if failed[0] in suspect.fails and suspect.fails <= observed]
    if not fitting:
        return _most_alike(observed, suspects)
    most = max(len(suspect.fails) for suspect in fitting)
    best = _first_forms([suspect for suspect in fitting if len(suspect.fails) == most])
    predictions = {suspect.fails for suspect in best}
    return best if len(predictions) == 1 else []


def _most_alike(observed: Pattern, suspects: Sequence[Suspect]) -> list[Suspect]:
    """Return the candidate whose failures are most like the observed ones; empty if that's unclear."""
    scored = [
        (likeness(observed, suspect.fails), suspect) for suspect in suspects if _is_shown(suspect, observed)
    ]
    highest = max((score for score, _ in scored), default=0.0)
    if highest < LIKE_ENOUGH:
        return []
    best = _first_forms([suspect for score, suspect in scored if score == highest])
    return best if len(best) == 1 else []


def _suspect(wrong: Misconception, form: Form, decided: set[str]) -> Suspect:
    return Suspect(wrong, form, frozenset((name, how) for name, how in form.fails.items() if name in decided))


def _is_shown(suspect: Suspect, observed: Pattern) -> bool:
    """Return whether a candidate's key check failed as predicted, and no failure contradicts it."""
    predicted = suspect.form.fails
    key_check = suspect.form.killed_by
    is_contradicted = any(name in predicted and predicted[name] != how for name, how in observed)
    return (key_check, predicted.get(key_check, "")) in observed and not is_contradicted


def _first_forms(suspects: Sequence[Suspect]) -> list[Suspect]:
    """Keep only the first candidate of each misconception."""
    by_mistake: dict[str, Suspect] = {}
    for suspect in suspects:
        by_mistake.setdefault(suspect.wrong.id, suspect)
    return list(by_mistake.values())


def _diagnosis(
    failed: Sequence[tuple[str, str]],
    found: Sequence[Suspect],
    lucky: set[str],
    shown_by: str,
    *,
    conclusive: bool,
) -> Diagnosis:
    """Build the `Diagnosis` for the first of the `found` suspects, with the others as its rivals.

    `lucky` names the hidden checks that passed, perhaps by chance. `shown_by` is the check for the report.
    """
    first = found[0]
    fails = {pair for pair in first.fails if pair[0] not in lucky}
    names = [name for name, _ in failed]
    return Diagnosis(
        misconception=first.wrong.id,
        title=first.wrong.title,
        sentence=first.wrong.sentence,
        check=shown_by,
        hints=first.wrong.hints,
        exact=conclusive and len(found) == 1 and fails == set(failed),
        against=tuple(sorted(name for name, _ in fails if name not in names)),
        rivals=tuple(f"{rival.wrong.title}. {rival.wrong.sentence}" for rival in found[1:]),
        scenario=first.wrong.scenario if len(found) == 1 else "",
    )


def likeness(first: Pattern, second: Pattern) -> float:
    """Return the Jaccard similarity of two sets of failures: 0.0 if they share none, 1.0 if they are equal.

    >>> likeness(frozenset({("a", "accepted")}), frozenset({("a", "accepted"), ("b", "accepted")}))
    0.5
    """
    return len(first & second) / len(first | second) if first | second else 1.0


def cause_of(broken: Broken, lines: Sequence[str], solution: Sequence[str]) -> str:
    """Return a sentence on a failure's obvious cause, an exception or a forgotten return; else "".

    Args:
        broken: The failure.
        lines: The learner's source.
        solution: The solution's source. A function that returns nothing there needn't return anything here.
    """
    line = broken.line
    if line is None:
        return ""
    name = line.function if line.function.isidentifier() else "Your code"
    if broken.gave_none and never_returns(lines, name) and not never_returns(solution, name):
        return f"{name} never returns a value, so it returns None."
    if not broken.how.startswith(How.CRASHED):
        return ""
    if "FrozenInstanceError" in broken.got:
        return (
            f"{name} changes a frozen record. A view or a lease is a copy for the caller, and can't change. "
            "Keep each job in a class of your own, and make the view from that."
        )
    called = _calls_with_used_results(lines, line.number) if "NoneType" in broken.got else ()
    for callee in called:
        if never_returns(lines, callee):
            return f"{callee} never returns a value, so {name} gets None from it."
    return f"{name} stops with an error. {broken.got}"


def _calls_with_used_results(lines: Sequence[str], number: int) -> Iterator[str]:
    """Yield the names of the calls whose results are used in the function that contains this line."""
    around = [
        statement
        for statement in statements(tuple(lines))
        if isinstance(statement, FUNCTIONS) and spans(statement, number)
    ]
    for node in ast.walk(around[-1]) if around else ():
        match node:
            case (
                ast.Assign(value=ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)))
                | ast.Attribute(value=ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)))
                | ast.Subscript(value=ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)))
            ):
                yield name


def never_returns(lines: Sequence[str], name: str) -> bool:
    """Whether a function of this name is in the text and none of its returns gives a value.

    >>> never_returns(["def f():", "    g()", "def g():", "    return 1"], "f")
    True
    >>> never_returns(["def f():", "    return g()"], "f"), never_returns([], "f")
    (False, False)
    """
    functions = [step for step in statements(tuple(lines)) if isinstance(step, FUNCTIONS) and step.name == name]
    for function in functions:
        if any(map(_gives_a_value, ast.walk(function))):
            return False
    return bool(functions)


def _gives_a_value(node: ast.AST) -> bool:
    match node:
        case ast.Return(value=None | ast.Constant(value=None)):
            return False
        case ast.Return() | ast.Yield() | ast.YieldFrom():
            return True
    return False
