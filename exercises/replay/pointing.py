"""Finds the statements that have set or tested a job's field during a call, for a finding to point to.

The steps from tracing.py say what ran, and on which job. The syntax only says which part of a statement did it.
"""

import ast
from collections.abc import Collection, Iterator, Sequence
from functools import lru_cache
from typing import Any, NamedTuple

from exercises.replay.tracing import Step
from exercises.syntax import FUNCTIONS, contains_line, parse_statements, split_lines


class Place(NamedTuple):
    """The learner's lines to look at, and their function. If no line is certain, there is only the function."""

    lines: tuple[int, ...] = ()
    function: str = ""

    @classmethod
    def of(cls, *steps: Step) -> "Place":
        """Return the place of these steps, but without a line if they're in different lines."""
        lines = {step.line for step in steps}
        functions = {step.function for step in steps}
        return cls(tuple(lines) if len(lines) == 1 else (), functions.pop() if len(functions) == 1 else "")


class Run:
    """The steps of one call, and the statements that they ran.

    `entry` is the step at which the called method starts. A decorator's steps come before it.
    """

    def __init__(self, source: str, steps: Sequence[Step], method: str) -> None:
        self.steps = list(steps)
        self.entry = next((step for step in steps if step.function == method), Step(0, method, 0, -1))
        self._statements = _index_statements(source)

    def get_statement(self, step: Step) -> ast.stmt:
        """Return the first statement in a step's line."""
        return self._statements.get(step.line, [ast.Pass()])[0]

    def list_nodes(self, step: Step) -> list[ast.AST]:
        """Return the syntax nodes in a step's line, without the blocks below it."""
        if self.steps[step.start] is step:
            return []
        return [node for statement in self._statements.get(step.line, ()) for node in _walk_head(statement)]

    def list_earlier(self, step: Step) -> list[Step]:
        """Return the earlier steps in the same run of a step's function, the latest first."""
        earlier = self.steps[step.start : self.steps.index(step)]
        return [other for other in reversed(earlier) if other.start == step.start]

    def list_assignments(self, step: Step) -> Iterator[tuple[ast.expr, ast.expr]]:
        """Yield each target of a step's assignments, and the expression that it gets."""
        for node in self.list_nodes(step):
            match node:
                case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)):
                    yield from zip(targets, values, strict=False)
                case ast.Assign(targets, value):
                    yield from ((target, value) for target in targets)
                case ast.AnnAssign(target, _, ast.expr() as value) | ast.NamedExpr(target, value):
                    yield target, value
                case ast.AugAssign(target, operator, value):
                    yield target, ast.copy_location(ast.BinOp(target, operator, value), node)

    def list_changes(self, owner: str, name: str) -> list[tuple[Step, Any]]:
        """Return the steps that changed a field of a job or of "self", each with the new value."""
        key = f"{owner}.{name}"
        return [(step, step.changed[key]) for step in self.steps if key in step.changed]

    def has_read(self, step: Step, job_id: str, name: str) -> bool:
        """Return whether a step has read a job's field. Only the syntax shows that for a dict or a lease."""
        return f"{job_id}.{name}" in step.reads or any(
            is_field(step, node, job_id, name) and isinstance(node.ctx, ast.Load)
            for node in self.list_nodes(step)
            if isinstance(node, ast.Attribute | ast.Subscript)
        )

    def list_tests(self, job_id: str, *names: str) -> list[Step]:
        """Return the steps that have tested one of a job's fields, or a local variable computed from it."""
        tests = []
        copies: set[tuple[int, str]] = set()
        for step in self.steps:
            uses_field = any(self.has_read(step, job_id, name) for name in names)
            if self._is_test(step):
                if uses_field or any((step.start, name) in copies for name in self._list_variables(step)):
                    tests.append(step)
                continue
            variables = {(step.start, name) for name, value in step.assigned.items() if type(value) is not list}
            copies = copies | variables if uses_field else copies - variables
        return tests

    def list_readiness_tests(self, job_id: str, *names: str) -> list[Step]:
        """Return the tests of these fields of a job, except in the loops that look for expired leases."""
        tests = self.list_tests(job_id, *names)
        return [step for step in tests if not self._is_about_expiry(step)]

    def list_argument_tests(self, name: str) -> list[Step]:
        """Return the steps that have tested the call's argument with this name, in any function."""
        if name not in self.entry.assigned:
            return []
        return [step for step in self.steps if self._is_test(step) and name in self._list_variables(step)]

    def find_guard(self, step: Step) -> Step | None:
        """Return the step of the innermost `if` that has led to a step."""
        for earlier in [step, *self.list_earlier(step)]:
            statement = self.get_statement(earlier)
            if isinstance(statement, ast.If) and contains_line(statement, step.line):
                return earlier
        return None

    def find_early_exit(self, job_id: str, name: str, *, is_listing: bool = False) -> Step | None:
        """Return a `break` or a `return` that has left a loop before it could test a job's field.

        A loop may return what it has found, unless the call `is_listing` all such jobs.
        """
        for step in self.steps:
            match self.get_statement(step):
                case ast.Break() | ast.Return(None | ast.Constant(None)):
                    is_exit = True
                case statement:
                    is_exit = is_listing and isinstance(statement, ast.Return)
            turns = self._list_turns(step) if is_exit else []
            seen = [list_ids(value) for turn in turns for value in turn.assigned.values()]
            loop = self.get_statement(turns[0]) if turns else ast.Pass()
            if any(seen) and [job_id] not in seen and name in map(get_field_name, ast.walk(loop)):
                return step
        return None

    def find_untested_argument(self, name: str, error: str) -> tuple[Step, str] | None:
        """Return the start of a helper that can raise an error, but tests a fixed text instead of an argument.

        Also return the parameter that has received the call's argument `name`.
        """
        value = self.entry.assigned.get(name, ...)
        for start in self.steps:
            if start is not self.steps[start.start] or start.caller < 0 or start is self.entry:
                continue
            raises = (node for node in ast.walk(self.get_statement(start)) if isinstance(node, ast.Raise))
            if not any(error in ast.unparse(node) for node in raises):
                continue
            nodes = self.list_nodes(self.steps[start.caller])
            texts = [node.value for node in nodes if isinstance(node, ast.Constant)]
            tests = [step for step in self.steps if step.start == start.start and self._is_test(step)]
            tested = {variable for test in tests for variable in self._list_variables(test)}
            untested = [key for key, given in start.assigned.items() if given == value and key not in tested]
            if untested and any(start.assigned.get(variable, ...) in texts for variable in tested):
                return start, untested[0]
        return None

    def find_disturbed_loop(self) -> tuple[Step, str] | None:
        """Return a loop over one of the queue's lists that has changed meanwhile, and the list's name."""
        for step in self.steps:
            match self.get_statement(step):
                case ast.For(iter=ast.Attribute(ast.Name("self"), name)):
                    turns = self._list_turns(step)
                    since = self.steps[self.steps.index(turns[-1]) : self.steps.index(step)] if turns else []
                    if any(f"self.{name}" in other.changed for other in since):
                        return step, name
        return None

    def list_rankings(self, first: str, second: str) -> list[Step]:
        """Return the steps that have chosen between two jobs: with a `key`, a comparison or an index."""
        sorts, comparisons, picks = [], [], []
        for step in self.steps:
            nodes = self.list_nodes(step)
            variables = self._list_variables(step)
            held = {entry.partition("=")[2] for entry in step.jobs if entry.partition("=")[0] in variables}
            is_loop = any(isinstance(node, ast.comprehension) for node in nodes)
            if any(isinstance(node, ast.keyword) and node.arg == "key" for node in nodes):
                sorts.append(step)
            elif self._is_test(step) and not is_loop and second in held and len(held) > 1:
                comparisons.append(step)
            elif [second] in step.assigned.values() and self.find_list(step, first, second):
                picks.append(step)
        return sorts or comparisons or picks[:1]

    def find_list(self, step: Step, *job_ids: str) -> list[str]:
        """Return the ids in a local list that a step uses and that holds all these jobs, if there is one."""
        for name in self._list_variables(step):
            values = (earlier.assigned[name] for earlier in self.list_earlier(step) if name in earlier.assigned)
            if set(job_ids) <= set(ids := list_ids(next(values, None))):
                return ids
        return []

    def _list_turns(self, step: Step) -> list[Step]:
        """Return the earlier steps of the head of the innermost `for` loop around a step, the latest first."""
        heads = [
            earlier
            for earlier in self.list_earlier(step)
            if isinstance(loop := self.get_statement(earlier), ast.For) and contains_line(loop, step.line)
        ]
        return [head for head in heads if head.line == heads[0].line]

    def _is_about_expiry(self, step: Step) -> bool:
        names = {get_field_name(node) for node in ast.walk(self.get_statement(step))}
        return "RUNNING" in names and "lease_until" in names and "PENDING" not in self._list_fields(step)

    def _is_test(self, step: Step) -> bool:
        return any(isinstance(node, ast.Compare | ast.If | ast.IfExp) for node in self.list_nodes(step))

    def _list_variables(self, step: Step) -> list[str]:
        return [node.id for node in self.list_nodes(step) if isinstance(node, ast.Name)]

    def _list_fields(self, step: Step) -> list[str]:
        return [get_field_name(node) for node in self.list_nodes(step)]


def list_ids(value: Any) -> list[str]:
    """Return the ids of the jobs in one of a step's values."""
    return value if isinstance(value, list) else []


def get_field_name(node: ast.AST) -> str:
    """Return the name in an expression like `job.status` or `job["status"]`, or "" for any other."""
    match node:
        case ast.Attribute(attr=name) | ast.Subscript(slice=ast.Constant(str(name))):
            return name
    return ""


def is_field(step: Step, node: ast.AST, job_id: str, name: str) -> bool:
    """Return whether an expression is this field of a variable that holds this job during a step."""
    match node:
        case ast.Attribute(ast.Name(variable)) | ast.Subscript(ast.Name(variable)):
            return get_field_name(node) == name and f"{variable}={job_id}" in step.jobs
    return False


def find_first_lines(source: str) -> dict[int, int]:
    r"""Return the first line of its statement for each line that continues one.

    >>> find_first_lines("if x:\n    f(\n        1)")
    {3: 2}
    """
    first_lines: dict[int, int] = {}
    for number, (statement, *_) in _index_statements(source).items():
        parts = [statement] if not hasattr(statement, "body") else list(_walk_head(statement))[1:]
        end = max((getattr(part, "end_lineno", number) for part in parts), default=number)
        first_lines |= dict.fromkeys(range(number + 1, end + 1), number)
    return first_lines


def find_comparisons(source: str, name: str) -> list[int]:
    """Return the numbers of the lines that compare a field with this name, whether or not they have run."""
    numbers = []
    for number, (statement, *_) in _index_statements(source).items():
        comparisons = [node for node in _walk_head(statement) if isinstance(node, ast.Compare)]
        if any(name in map(get_field_name, ast.walk(comparison)) for comparison in comparisons):
            numbers.append(number)
    return numbers


def list_attributes(source: str, numbers: Collection[int]) -> list[str]:
    """Return the names of the attributes in the statements that begin in these lines, sorted."""
    names = set()
    for number in numbers:
        for statement in _index_statements(source).get(number, ()):
            names |= {node.attr for node in _walk_head(statement) if isinstance(node, ast.Attribute)}
    return sorted(names)


def group_by_function(source: str, numbers: Collection[int]) -> dict[str, list[int]]:
    """Return these line numbers by the name of their function, in the file's order."""
    functions = [node for node in parse_statements(split_lines(source)) if isinstance(node, FUNCTIONS)]
    groups: dict[str, list[int]] = {}
    for number in sorted(numbers):
        names = [function.name for function in functions if contains_line(function, number)]
        groups.setdefault(names[-1] if names else "your file", []).append(number)
    return groups


@lru_cache(maxsize=8)
def _index_statements(source: str) -> dict[int, list[ast.stmt]]:
    statements: dict[int, list[ast.stmt]] = {}
    for statement in parse_statements(split_lines(source)):
        statements.setdefault(statement.lineno, []).append(statement)
    return statements


def _walk_head(statement: ast.stmt) -> Iterator[ast.AST]:
    """Yield a statement and the nodes in it, without the statements in its blocks."""
    yield statement
    for child in ast.iter_child_nodes(statement):
        if not isinstance(child, ast.stmt | ast.ExceptHandler | ast.match_case):
            yield from ast.walk(child)
