"""Finds the one-line mistake (a *slip*) behind an exception, such as a missing `self.`, and repairs it.

The exception and the file suggest a repair, and the failed check runs again with it. Unlike in `repairs.py`,
the check needn't pass then: a first draft has stubs and further slips. It only has to get past that error.
"""

import ast
import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from exercises.grader.judging.instance_repairs import find_classes_used_as_objects
from exercises.grader.judging.records import (
    CLASS_FOR_OBJECT,
    CheckResult,
    How,
    RepairedLine,
    SourceLine,
    Verdict,
)
from exercises.syntax import (
    UNREADABLE,
    contains_line,
    find_attribute_names,
    get_unqualified_name,
    list_methods,
    parse,
    split_lines,
    takes_self,
)

MAX_TRIES = 4  # for one exception; each runs the failed check again
MAX_FURTHER_SLIPS = 2  # how many more slips may be repaired to get past one line
STRAIGHT_DOUBLE = str.maketrans(dict.fromkeys("\u201c\u201d\u201e", '"'))
STRAIGHT_SINGLE = str.maketrans(dict.fromkeys("\u2018\u2019\u201a", "'"))
CALLED_WITHOUT_ARGUMENTS = {
    "now",
    "values",
    "items",
    "keys",
    "strip",
    "isspace",
    "pop",
    "popleft",
    "fetchone",
    "fetchall",
    "uuid4",
    "Lock",
    "RLock",
}
ITERATING = {"min", "max", "sorted", "list", "tuple", "iter", "reversed", "enumerate"}

_OUTER_CURLY_QUOTES = re.compile("[\u201c\u2018](.*)[\u201d\u2019]")
_UNKNOWN_NAME = re.compile(r"(?:NameError: name|UnboundLocalError: cannot access local variable) '(\w+)'")
_UNKNOWN_ATTRIBUTE = re.compile(r"AttributeError: '(\w+)' object has no attribute '(\w+)'")
_TOO_MANY_ARGUMENTS = re.compile(r"TypeError: (\w+)\.(\w+)\(\) takes .*positional argument")
_FUNCTION_AS_VALUE = re.compile(
    r"('|of type )(builtin_function_or_method|method|function|type)\b|<bound method"
)
_ERROR_AS_VALUE = re.compile(r"'(\w+Error)'")
_KEY_AS_VALUE = re.compile(r"'(str|int|tuple)' object (has no attribute|does not support item)|string indices")


class Slip(NamedTuple):
    """A mistake in one line of the answer, with the corrected text of that line."""

    mistake_id: str  # its table under [repairable] in misconceptions.toml
    number: int
    text: str

    def repair(self, source: str) -> str:
        """Return the source with the faulty line replaced by its corrected text."""
        lines = list(split_lines(source))
        lines[self.number - 1] = self.text
        return "\n".join(lines)

    def build_repaired_line(self, source: str) -> RepairedLine:
        """Return the original line and its corrected text, for a report."""
        line = SourceLine(self.number, "", split_lines(source)[self.number - 1].strip())
        return RepairedLine(line, self.text.strip())


def find_confirmed_line_mistake(
    source: str, failed: CheckResult, rerun: Callable[[str], CheckResult], further: int = MAX_FURTHER_SLIPS
) -> Slip | None:
    """Return a one-line mistake whose repair gets the failed check past its error, or None.

    `rerun` runs the check on a given source.
    """
    for slip in _list_possible_line_mistakes(source, failed)[:MAX_TRIES]:
        repaired = slip.repair(source)
        again = rerun(repaired)
        if _gets_past_error(failed, again):
            return slip
        has_another_error = again.verdict is Verdict.FAIL and _get_error_and_line(again) != _get_error_and_line(
            failed
        )
        if has_another_error and further and find_confirmed_line_mistake(repaired, again, rerun, further - 1):
            return slip
    return None


def _get_error_text(check: CheckResult) -> str:
    """Return the error text of a failed call or a failed import.

    Memory addresses are removed, because they differ in each run.
    """
    return re.sub(r"0x\w*", "", check.got or check.reason)


def _get_error_and_line(check: CheckResult) -> tuple[str, int]:
    return _get_error_text(check), check.line.number if check.line else 0


def _gets_past_error(failed: CheckResult, again: CheckResult) -> bool:
    """Return whether the check gets further after a repair than it did before.

    A wrong repair only replaces one error with another.
    """
    if again.verdict is not Verdict.FAIL:
        return again.verdict in {Verdict.PASS, Verdict.NOT_ATTEMPTED}
    if _get_error_and_line(again) == _get_error_and_line(failed) or len(again.trace) < len(failed.trace):
        return False
    if len(again.trace) > len(failed.trace):
        return True
    has_crashed = again.how.startswith(How.CRASHED) or not again.expected
    if not has_crashed or _UNKNOWN_NAME.search(_get_error_text(again)):  # no repair here makes a name unknown
        return True
    return _crashes_at_later_line(failed, again)


def _crashes_at_later_line(failed: CheckResult, again: CheckResult) -> bool:
    """Return whether the second of two crashes in the same call happens at a later line.

    If the first crash was an unknown name, any other line counts as later.
    """
    if failed.line is None or again.line is None:
        return False
    if _UNKNOWN_NAME.search(_get_error_text(failed)):
        return again.line.number != failed.line.number
    return again.line.function == failed.line.function and again.line.number > failed.line.number


def _list_possible_line_mistakes(source: str, failed: CheckResult) -> list[Slip]:
    """Return the one-line mistakes that could explain a failure, nearest to the failing line first."""
    if failed.line is None:
        return []
    error = _get_error_text(failed)
    number = failed.line.number
    try:
        code = _SlipFinder(source)
    except UNREADABLE:
        return list(_find_curly_quotes(source, number))

    slips: list[Slip] = []
    if unknown := _UNKNOWN_NAME.search(error):
        slips += code.find_unqualified_names(unknown[1], number)
    if unknown := _UNKNOWN_ATTRIBUTE.search(error):
        slips += code.find_assignments_without_self(class_name=unknown[1], name=unknown[2])
    if called := _TOO_MANY_ARGUMENTS.search(error):
        slips += code.find_methods_without_self(class_name=called[1], name=called[2])
    if _FUNCTION_AS_VALUE.search(error):
        slips += code.find_uncalled_methods()
    if _KEY_AS_VALUE.search(error):
        slips += code.find_loops_over_keys()
    if CLASS_FOR_OBJECT.search(error):
        slips += code.find_classes_used_as_objects()
    if returned := _ERROR_AS_VALUE.search(error):
        slips += code.find_returned_errors(returned[1])
    return sorted(slips, key=lambda slip: abs(slip.number - number))


def _find_curly_quotes(source: str, number: int) -> Iterator[Slip]:
    text = split_lines(source)[number - 1]
    # Double quotes alone come first: between them, a single one is an apostrophe.
    for table in (STRAIGHT_DOUBLE, STRAIGHT_SINGLE, STRAIGHT_DOUBLE | STRAIGHT_SINGLE):
        if text.translate(table) != text:
            yield Slip("curly_quotes", number, text.translate(table))
    if _OUTER_CURLY_QUOTES.search(text):  # for a text with further quotes inside
        yield Slip("curly_quotes", number, _OUTER_CURLY_QUOTES.sub(r'"\1"', text))


class _SlipFinder:
    """Searches an answer's source for one-line mistakes.

    Each public method yields the possible slips of one kind.
    """

    def __init__(self, source: str) -> None:
        self._lines = split_lines(source)
        self._tree = parse(source)
        self._nodes = list(ast.walk(self._tree))
        self._classes = [node for node in self._nodes if isinstance(node, ast.ClassDef)]
        self._called = {node.func for node in self._nodes if isinstance(node, ast.Call)}

    def find_unqualified_names(self, name: str, number: int) -> Iterator[Slip]:
        """Yield repairs that turn a bare `PENDING` into `JobStatus.PENDING`, or `jobs` into `self.jobs`.

        Exactly one class must have an attribute of that name.
        """
        owners = [owner for owner in self._classes if name in find_attribute_names(owner)]
        uses = [use for use in _find_name_nodes(self._tree, name) if use.lineno >= number]
        if len(owners) != 1 or not uses:
            return
        (owner,) = owners
        first_line = min(use.lineno for use in uses)
        uses = [use for use in uses if use.lineno == first_line]
        is_method = any(method.name == name for method in list_methods(owner))
        if is_method and self._called.isdisjoint(uses):
            return  # in `return view`, a variable is missing that only shares the method's name

        if any(get_unqualified_name(base).endswith("Enum") for base in owner.bases):
            yield self._build_replacement_fix("member_without_its_enum", uses, f"{owner.name}.{name}")
        for method in list_methods(owner):
            is_local = any(target.lineno != first_line for target in _find_assignments(method, name))
            if contains_line(method, first_line) and takes_self(method) and not is_local:
                yield self._build_replacement_fix("missing_self", uses, f"self.{name}")

    def find_assignments_without_self(self, class_name: str, name: str) -> Iterator[Slip]:
        """Yield a repair for each `count = 0` in `__init__` that should be `self.count = 0`."""
        for method in self._find_methods(class_name, "__init__"):
            for target in _find_assignments(method, name):
                yield self._build_replacement_fix("missing_self", [target], f"self.{name}")

    def find_methods_without_self(self, class_name: str, name: str) -> Iterator[Slip]:
        """Yield a repair for a method such as `def expire():` that lacks the parameter `self`."""
        for method in self._find_methods(class_name, name):
            if not takes_self(method) and not method.decorator_list:
                opening = "(self, " if method.args.args else "(self"
                text = self._lines[method.lineno - 1].replace("(", opening, 1)
                yield Slip("method_without_self", method.lineno, text)

    def find_uncalled_methods(self) -> Iterator[Slip]:
        """Yield a repair for each method that is used without being called, as in `self.time.now`."""
        names = set(CALLED_WITHOUT_ARGUMENTS)
        for owner in self._classes:
            names |= {method.name for method in list_methods(owner) if _is_callable_without_args(method)}
        for node in self._nodes:
            match node:
                case ast.Attribute(_, name, ast.Load()) if name in names and node not in self._called:
                    yield self._build_appended_text_fix("missing_call", node, "()")

    def find_loops_over_keys(self) -> Iterator[Slip]:
        """Yield a repair for each loop over a dict's keys that may need `.values()` or `.items()`."""
        dicts = set(map(_get_assigned_dict_name, self._nodes))
        for iterable, target in self._find_loops():
            is_pair = isinstance(target, ast.Tuple)
            mistake_id, method = ("missing_items", "items") if is_pair else ("missing_values", "values")
            match iterable:
                case ast.Name() | ast.Attribute() if get_unqualified_name(iterable) in dicts:
                    yield self._build_appended_text_fix(mistake_id, iterable, f".{method}()")
                case ast.Call(ast.Attribute(mapping, "keys" | "items")) if (
                    iterable.lineno == iterable.end_lineno
                ):
                    yield self._build_replacement_fix(
                        mistake_id, [iterable], f"{ast.unparse(mapping)}.{method}()"
                    )

    def find_classes_used_as_objects(self) -> Iterator[Slip]:
        """Yield a repair for each class used in place of an instance, as in `RetryPolicy.max_attempts`."""
        names: dict[tuple[int, str], list[ast.expr]] = defaultdict(list)  # by their line, and what they mean
        for use, meant in find_classes_used_as_objects(self._tree):
            names[use.value.lineno, meant].append(use.value)
        for (_, meant), in_one_line in names.items():
            yield self._build_replacement_fix("class_for_object", in_one_line, meant)

    def find_returned_errors(self, name: str) -> Iterator[Slip]:
        """Yield a repair for each line like `return UnknownJobError(job_id)` that should use `raise`."""
        for node in self._nodes:
            match node:
                case ast.Return(ast.Call(error)) if get_unqualified_name(error) == name:
                    text = self._lines[node.lineno - 1].replace("return", "raise", 1)
                    yield Slip("returned_error", node.lineno, text)

    def _find_loops(self) -> Iterator[tuple[ast.expr, ast.expr | None]]:
        """Yield the iterable and the variable of each loop, unless the variable is used as a key.

        A call that iterates over its argument counts as a loop, with None as its variable.
        """
        for node in self._nodes:
            match node:
                case ast.For(variable, iterable) if not _is_used_as_a_key(variable, node):
                    yield iterable, variable
                case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
                    for loop in node.generators:
                        if not _is_used_as_a_key(loop.target, node):
                            yield loop.iter, loop.target
                case ast.Call(ast.Name(function), [iterable]) if function in ITERATING:
                    yield iterable, None

    def _find_methods(self, class_name: str, name: str) -> Iterator[ast.FunctionDef]:
        for owner in self._classes:
            if owner.name == class_name:
                yield from (method for method in list_methods(owner) if method.name == name)

    def _build_replacement_fix(self, mistake_id: str, nodes: Sequence[ast.expr], text: str) -> Slip:
        """Return a one-line mistake whose repair replaces the expressions `nodes` with `text`.

        The expressions must be on the same line.
        """
        number = nodes[0].lineno
        line = self._lines[number - 1].encode()  # a node's columns count bytes
        for node in sorted(nodes, key=lambda node: node.col_offset, reverse=True):
            line = line[: node.col_offset] + text.encode() + line[node.end_col_offset :]
        return Slip(mistake_id, number, line.decode())

    def _build_appended_text_fix(self, mistake_id: str, node: ast.expr, text: str) -> Slip:
        number = node.end_lineno or node.lineno
        line = self._lines[number - 1].encode()
        line = line[: node.end_col_offset] + text.encode() + line[node.end_col_offset :]
        return Slip(mistake_id, number, line.decode())


def _is_callable_without_args(method: ast.FunctionDef) -> bool:
    return len(method.args.args) - len(method.args.defaults) == 1


def _find_name_nodes(tree: ast.AST, name: str) -> list[ast.Name]:
    return [node for node in ast.walk(tree) if isinstance(node, ast.Name) and node.id == name]


def _find_assignments(method: ast.FunctionDef, name: str) -> list[ast.Name]:
    return [variable for variable in _find_name_nodes(method, name) if isinstance(variable.ctx, ast.Store)]


def _get_assigned_dict_name(node: ast.AST) -> str:
    """Return the name to which a statement assigns a new dict, or "" for any other statement."""
    match node:
        case ast.Assign([target], value) | ast.AnnAssign(target, _, value):
            is_call = isinstance(value, ast.Call) and get_unqualified_name(value.func).lower().endswith("dict")
            if is_call or isinstance(value, ast.Dict):
                return get_unqualified_name(target)
    return ""


def _is_used_as_a_key(variable: ast.expr, loop: ast.AST) -> bool:
    """Return whether a loop uses its variable as a lookup key or in a comparison.

    Changing such a loop to iterate over values could fail silently.
    """
    keys: list[ast.expr] = []
    for node in ast.walk(loop):
        match node:
            case ast.Subscript(slice=key) | ast.Call(ast.Attribute(attr="get"), [key, *_]):
                keys.append(key)
            case ast.Compare(left, _, others):
                keys += [left, *others]
    return ast.unparse(variable) in map(ast.unparse, keys)
