"""Follows a wrong value back through a call's steps, to the line that has made it wrong.

backoff = base * 2 ** job.attempts      <- this is the line to name
job.run_at = at + backoff               <- the field gets its value here, but `at` is right
"""

import ast
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from exercises.replay.comparing import is_same
from exercises.replay.pointing import Place, Run, get_field_name, is_field
from exercises.replay.tracing import Step
from exercises.syntax import FUNCTIONS, get_unqualified_name


class WrongValue(NamedTuple):
    """The wrong value of a field, and the right values that a computation of that field can use.

    Attributes:
        fields: The names of all fields of the job or the result, in order.
        required: The right value, or None if there are several.
        terms: The numbers that add up to the right value, such as a time and a backoff.
        factors: Other right numbers, such as the number of doublings.
        uncapped: The backoff before its limit, if the limit matters. It's right until a line has to limit it.
    """

    name: str
    actual: Any
    fields: Sequence[str]
    required: Any = None
    terms: tuple[int, ...] = ()
    factors: tuple[int, ...] = ()
    uncapped: int | None = None


class _Source(NamedTuple):
    """The step and the expression that have given a variable or a helper's result its value."""

    step: Step
    expression: ast.expr
    value: Any = None
    variable: str = ""
    is_argument: bool = False


def find_field_origin(run: Run, job_id: str, wrong: WrongValue) -> Place:
    """Return where a job's field has got its wrong value. The place is empty if the call hasn't set it."""
    changes = [step for step, _ in run.list_changes(job_id, wrong.name)]
    for step in reversed(run.steps):
        for target, expression in run.list_assignments(step):
            is_own = step in changes or step.function == "__init__"
            if is_field(step, target, job_id, wrong.name) or (is_own and get_field_name(target) == wrong.name):
                return _follow(run, _Source(step, expression, wrong.actual), wrong)
        if step in changes and not _has_constructor(run, step):  # it has stored a whole new object
            stored = [expression for _, expression in run.list_assignments(step)]
            return _follow_field(run, step, stored[-1], wrong) if stored else Place((), step.function)
    return Place()


def find_result_origin(run: Run, wrong: WrongValue) -> Place:
    """Return where a field of the call's result has got its wrong value."""
    returned = _find_returned(run, run.entry.caller, run.entry.function)
    return _follow_field(run, returned.step, returned.expression, wrong) if returned else Place()


def find_whole_result_origin(run: Run) -> Place:
    """Return the line that has computed the call's result, unless several lines have built it."""
    source = returned = _find_returned(run, run.entry.caller, run.entry.function)
    if source is None or returned is None or isinstance(returned.expression, ast.Constant):
        return Place()
    while earlier := _find_source(run, source.step, source.expression):
        source = earlier
    match source.expression:
        case ast.List([]) if source.variable:  # later lines have filled it
            return Place((), source.step.function)
        case ast.Call(ast.Name()) | ast.ListComp():
            return Place.of(source.step)
    return Place.of(returned.step)  # it returns something that it has only looked up


def find_id_origin(run: Run) -> Place:
    """Return the line that has put together the text that the call returns, if the run shows one."""
    source = _find_returned(run, run.entry.caller, run.entry.function)
    while source and not isinstance(source.expression, ast.JoinedStr | ast.BinOp):
        source = _find_source(run, source.step, source.expression)
    return Place.of(source.step) if source else Place()


def _has_constructor(run: Run, step: Step) -> bool:
    return any(other.function == "__init__" and other.caller >= 0 for other in run.steps[step.start :])


def _follow_field(run: Run, step: Step, expression: ast.expr, wrong: WrongValue) -> Place:
    """Follow an object back to where it was built, and then follow the value that it got for the field."""
    if source := _find_source(run, step, expression):
        return _follow_field(run, source.step, source.expression, wrong)

    parts: dict[Any, ast.expr] = {}
    match expression:
        case ast.IfExp(_, ast.Call() as call, _) if _find_source(run, step, call):
            return _follow_field(run, step, call, wrong)
        case ast.Dict(keys, values):
            parts = {getattr(key, "value", None): value for key, value in zip(keys, values, strict=True)}
        case ast.Call(function, args, keywords):
            if get_unqualified_name(function).lstrip("_").istitle() or len(args) == len(wrong.fields):
                parts = dict(zip(wrong.fields, args, strict=False))
            parts |= {keyword.arg: keyword.value for keyword in keywords}
    if wrong.name not in parts:
        return Place((), step.function)
    return _follow(run, _Source(step, parts[wrong.name], wrong.actual), wrong)


def _follow(run: Run, source: _Source, wrong: WrongValue) -> Place:
    """Return the place of a source, unless one of the values that its expression uses was wrong already."""
    step = source.step
    terms = list(wrong.terms)
    unexplained = []
    for used in dict(_list_inputs(run, step, source.expression)).values():
        if any(is_same(used.value, term) for term in terms):
            terms.remove(used.value)
        else:
            unexplained.append(used)
    wrong = wrong._replace(terms=tuple(terms))

    suspects = _list_suspects(run, source, unexplained, wrong)
    if len(suspects) > 1:
        return Place((), step.function)
    if suspects:
        (suspect,) = suspects
        could_be_right = _is_given(run, suspect) or suspect.value == wrong.uncapped
        if could_be_right and (skipped := _find_skipped_assignment(run, suspect, step)):
            return Place.of(skipped)
        if not _is_passed_on(run, suspect, wrong):
            return _follow(run, suspect, wrong)
    return _locate(run, source, wrong)


def _locate(run: Run, source: _Source, wrong: WrongValue) -> Place:
    """Return the place of a source whose inputs are right. It has no line if the mistake is a missing one."""
    step = source.step
    if source.value is None and isinstance(source.expression, ast.Name) and _is_given(run, source):
        return Place((), run.entry.function)  # no line has replaced a missing argument
    if wrong.uncapped is not None and source.value == wrong.uncapped:  # no line has limited it
        return Place((), step.function)

    # If a line only replaces a variable with a plain value, then the mistake can be that it ran.
    guard = run.find_guard(step)
    is_replaced = any(source.variable in earlier.assigned for earlier in run.list_earlier(step))
    if guard and guard is not step and is_replaced and _is_copy(source):
        return Place((guard.line, step.line), step.function)
    return Place((source.expression.lineno,), step.function)


def _list_suspects(run: Run, source: _Source, unexplained: list[_Source], wrong: WrongValue) -> list[_Source]:
    """Return those variables and helpers' results in a source's expression that can have made it wrong."""
    if isinstance(source.expression, ast.Name):
        return unexplained
    if same := [used for used in unexplained if is_same(used.value, source.value)]:
        return same
    suspects = []
    for used in unexplained:
        are_numbers = all(type(value) in {int, float} for value in (used.value, wrong.actual, wrong.required))
        has_the_error = are_numbers and used.value - (wrong.actual - wrong.required) in wrong.terms
        is_right = any(is_same(used.value, factor) for factor in wrong.factors)
        if has_the_error or not (is_right or _is_copy(used) or _is_passed_on(run, used, wrong)):
            suspects.append(used)
    return suspects


def _list_inputs(run: Run, step: Step, node: ast.AST) -> Iterator[tuple[str, _Source]]:
    if isinstance(node, ast.Name | ast.Call) and (source := _find_source(run, step, node)):
        is_copied_object = isinstance(source.expression, ast.Attribute) and source.value == []
        if not isinstance(source.value, list) or is_copied_object:  # a job is no value, but `time.now` is
            yield ast.unparse(node), source
    elif not get_field_name(node):
        for child in ast.iter_child_nodes(node):
            yield from _list_inputs(run, step, child)


def _is_copy(source: _Source) -> bool:
    return isinstance(source.expression, ast.Constant) or bool(get_field_name(source.expression))


def _is_given(run: Run, source: _Source) -> bool:
    """Return whether a value is just the current time, or an argument of the check's call."""
    if earlier := _find_source(run, source.step, source.expression):
        return _is_given(run, earlier)
    match source.expression:
        case ast.Name() | ast.Call(ast.Attribute(attr="now")):
            return True
    return False


def _is_passed_on(run: Run, source: _Source, wrong: WrongValue) -> bool:
    """Return whether a variable holds what it's meant to hold, so that the mistake is to use it here."""
    is_computed_by_caller = source.is_argument and isinstance(source.expression, ast.BinOp)
    if source.variable in wrong.fields and not is_computed_by_caller:
        return source.variable != wrong.name
    is_copied = source.is_argument or isinstance(source.expression, ast.Name)
    is_renamed = is_copied and get_unqualified_name(source.expression) != source.variable
    return _is_given(run, source) and not is_renamed


def _find_skipped_assignment(run: Run, source: _Source, use: Step) -> Step | None:
    """Return an `if` that could have assigned a variable again before a step used it, but didn't."""
    for step in run.list_earlier(use):
        if step is source.step:
            break
        if isinstance(statement := run.get_statement(step), ast.If):
            names = (node for node in ast.walk(statement) if isinstance(node, ast.Name))
            if any(name.id == source.variable and isinstance(name.ctx, ast.Store) for name in names):
                return step
    return None


def _find_source(run: Run, step: Step, expression: ast.expr) -> _Source | None:
    """Return where the value of a variable, an entry or a helper's call comes from, if the run shows that."""
    if isinstance(expression, ast.Call):
        return _find_returned(run, run.steps.index(step), get_unqualified_name(expression.func))
    text = ast.unparse(expression)
    for earlier in run.list_earlier(step):
        if isinstance(expression, ast.Name) and text not in earlier.assigned:
            continue
        if earlier is run.steps[earlier.start]:
            return _find_argument(run, earlier, text)
        for target, value in run.list_assignments(earlier):
            if ast.unparse(target) == text:
                return _Source(earlier, value, earlier.assigned.get(text), text)
        if isinstance(expression, ast.Name):  # a loop or a method has changed it
            break
    return None


def _find_returned(run: Run, caller: int, function: str) -> _Source | None:
    """Return the `return` statement of the function that the step with this index has called."""
    for step in reversed(run.steps):
        if step.caller == caller and "return" in step.assigned and step.function == function:
            # The last step can be the end of a `with` block.
            for earlier in [step, *run.list_earlier(step)]:
                for node in run.list_nodes(earlier):
                    if isinstance(node, ast.Return) and node.value:
                        return _Source(earlier, node.value, step.assigned["return"])
    return None


def _find_argument(run: Run, start: Step, parameter: str) -> _Source | None:
    function = run.get_statement(start)
    if start.caller < 0 or not isinstance(function, FUNCTIONS) or parameter not in start.assigned:
        return None
    caller = run.steps[start.caller]
    for node in run.list_nodes(caller):
        if isinstance(node, ast.Call) and get_unqualified_name(node.func) == function.name:
            names = [argument.arg for argument in function.args.args]
            passed = dict(
                zip(names[1:] if isinstance(node.func, ast.Attribute) else names, node.args, strict=False)
            )
            passed |= {keyword.arg or "": keyword.value for keyword in node.keywords}
            if parameter in passed:
                return _Source(
                    caller, passed[parameter], start.assigned[parameter], parameter, is_argument=True
                )
    return None
