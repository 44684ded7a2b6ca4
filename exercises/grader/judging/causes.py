"""Finds the obvious cause of a failed check, such as an exception or a forgotten `return`.

A report starts with such a cause, and not with the rule that the check tests. A learner whose `poll` crashes
with a NameError needs to know that, and nothing about leases. `check_loop.py` calls `describe_obvious_cause`
for a failure.
"""

import ast
import re
from collections.abc import Iterator, Sequence

from exercises.grader.judging.endings import Broken
from exercises.grader.judging.missing_imports import describe_missing_import
from exercises.grader.judging.records import CHANGED_ARGUMENT_PREFIX, How
from exercises.syntax import FUNCTIONS, contains_line, get_unqualified_name, parse_statements

# By a part of the database's message: what the function did. The rule that the check tests says nothing here.
SQL_CAUSES = {
    'OperationalError: near "FOR"': "uses FOR UPDATE, which SQLite lacks. Use BEGIN IMMEDIATE instead.",
    "cannot start a transaction within a transaction": (
        "begins a transaction while one is still open. Look for a return or a raise before COMMIT, "
        "or for a BEGIN inside another one."
    ),
    "no transaction is active": "ends a transaction, but none is open.",
    "OperationalError: no such column": "names a column that the table doesn't have.",
    "UndefinedColumn: ": "names a column that the table doesn't have.",
}
_SETS_THE_POLICY = re.compile(r"(self\.)?_?policy\.\w+ *\S{0,2}=")  # as in `self.policy.max_attempts += 1`


def describe_obvious_cause(broken: Broken, lines: Sequence[str], solution: Sequence[str]) -> str:
    """Return a sentence that blames a failure on an exception or a forgotten return, or "" if neither fits.

    Args:
        broken: The failure. `line` is the learner's line at which the last call ended, `gave_none` whether
            that call returned None, `how` the kind of failure, and `got` what happened, in words.
        lines: The lines of the learner's source.
        solution: Those of the solution. A function that returns nothing there needn't return anything here.
    """
    line = broken.line
    if line is None:
        return ""
    name = line.function if line.function.isidentifier() else "Your code"
    if (
        broken.gave_none
        and not never_returns_value(solution, name)
        and (cause := _describe_forgotten_return(lines, name))
    ):
        return cause
    missing_import = describe_missing_import(broken.got, line, lines)
    if not broken.how.startswith(How.CRASHED):
        sql_causes = (f"{name} {cause}" for message, cause in SQL_CAUSES.items() if message in broken.got)
        return next(sql_causes, missing_import)
    if "FrozenInstanceError" in broken.got:
        return _describe_frozen_record_error(name, line.text)
    if "NoneType" in broken.got:
        for callee in _find_calls_with_used_results(lines, line.number):
            if never_returns_value(lines, callee):
                return f"{callee} never returns a value, so {name} gets None from it."
    return missing_import or f"{name} stops with an error. {broken.got}"


def _describe_frozen_record_error(name: str, line_text: str) -> str:
    if _SETS_THE_POLICY.match(line_text):
        return (
            f"{CHANGED_ARGUMENT_PREFIX}{name} assigns to the policy. All jobs share the policy, "
            "so your code must "
            "only read it."
        )
    return (
        f"{name} changes a frozen record. Call dataclasses.replace to get a changed copy, or keep the "
        "changing data in your own class and build the record from it."
    )


def _describe_forgotten_return(lines: Sequence[str], name: str) -> str:
    """Return a sentence if the named function or its decorator's wrapper never returns a value, or ""."""
    if never_returns_value(lines, name):
        return f"{name} never returns a value, so it returns None."
    functions = {node.name: node for node in parse_statements(tuple(lines)) if isinstance(node, FUNCTIONS)}
    decorators = functions[name].decorator_list if name in functions else []
    for decorator in map(get_unqualified_name, decorators):
        last_statement = functions[decorator].body[-1] if decorator in functions else None
        match last_statement:
            case ast.Return(value=ast.Name(id=wrapper)) if never_returns_value(lines, wrapper):
                return (
                    f"{wrapper}, in the decorator of {name}, never returns a value. So the call returns None."
                )
    return ""


def _find_calls_with_used_results(lines: Sequence[str], number: int) -> Iterator[str]:
    """Yield the names of the calls whose results are used in the function that contains this line."""
    functions = [
        node
        for node in parse_statements(tuple(lines))
        if isinstance(node, FUNCTIONS) and contains_line(node, number)
    ]
    if not functions:
        return
    innermost = functions[-1]
    for node in ast.walk(innermost):
        # As in `job = find()`, `find().status` and `find()[0]`.
        if isinstance(node, ast.Assign | ast.Attribute | ast.Subscript) and isinstance(node.value, ast.Call):
            yield get_unqualified_name(node.value.func)


def never_returns_value(lines: Sequence[str], name: str) -> bool:
    """Return whether the source defines a function of this name that never returns or yields a value.

    >>> never_returns_value(["def f():", "    g()", "def g():", "    return 1"], "f")
    True
    >>> never_returns_value(["def f():", "    return g()"], "f"), never_returns_value([], "f")
    (False, False)
    """
    functions = [
        node for node in parse_statements(tuple(lines)) if isinstance(node, FUNCTIONS) and node.name == name
    ]
    for function in functions:
        if any(map(_returns_or_yields_value, ast.walk(function))):
            return False
    return bool(functions)


def _returns_or_yields_value(node: ast.AST) -> bool:
    match node:
        case ast.Return(value=None | ast.Constant(value=None)):
            return False
        case ast.Return() | ast.Yield() | ast.YieldFrom():
            return True
    return False
