"""Finds mistakes that any exercise can have, by repairing them in a copy of the answer.

They look like many other mistakes from outside, and a search of the text alone would accuse harmless code.
So one is named only if the failed check passes once it's repaired. `mistake_search.py` finds that out.
"""

import ast
from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple

from exercises.grader.judging.instance_repairs import replace_classes_with_objects
from exercises.grader.judging.lock_repairs import lock_every_method, share_one_lock
from exercises.grader.judging.order_repairs import (
    ReplaceIfWithWhile,
    replace_appends_to_sorted_lists,
    restore_heap_order,
)
from exercises.grader.judging.slips import CALLED_WITHOUT_ARGUMENTS
from exercises.grader.judging.time_repairs import make_millis_division_exact, make_millis_division_float
from exercises.syntax import (
    FUNCTIONS,
    UNREADABLE,
    fill_expression_template,
    find_attribute_names,
    get_unqualified_name,
    list_methods,
    parse,
    parse_expression,
)

CONTAINERS = {"dict", "list", "set", "deque", "defaultdict", "OrderedDict", "Counter"}
BY_VALUE: dict[type[ast.cmpop], ast.cmpop] = {ast.Is: ast.Eq(), ast.IsNot: ast.NotEq()}


class Repair(NamedTuple):
    """A change to an answer's syntax tree that removes one mistake."""

    mistake_id: str  # its table under [repairable] in misconceptions.toml
    apply: Callable[[ast.Module], object]  # changes the tree in place
    edit: Callable[[str], str] = str  # changes the text first, where the mistake gives the tree a wrong shape
    is_model: bool = True  # False if a learner wouldn't write the repaired line so, or should work it out


def apply_repairs(source: str, repairs: Sequence[Repair]) -> Iterator[tuple[str, str]]:
    """Apply each repair to the source separately, and yield its mistake's id and the repaired source.

    A repair that changes nothing is skipped.

    >>> list(apply_repairs("ok = token is job.token and job.error is not None", REPAIRS))
    [('compared_with_is', 'ok = token == job.token and job.error is not None')]
    """
    try:
        unchanged = _normalize(source)
        for repair in repairs:
            tree = parse(repair.edit(source))
            repair.apply(tree)
            changed = ast.unparse(ast.fix_missing_locations(tree))
            if changed != unchanged:
                yield repair.mistake_id, changed
    except UNREADABLE:
        return


@lru_cache(maxsize=8)  # a search applies its repairs one at a time
def _normalize(source: str) -> str:
    return ast.unparse(parse(source))


def _replace_is_with_equals(tree: ast.Module) -> None:
    """Replace `is` with `==`, except beside None, a bool or a name in capitals, such as an enum's member."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Compare) and not any(
            map(_is_safe_to_compare_with_is, [node.left, *node.comparators])
        ):
            node.ops = [BY_VALUE.get(type(operator), operator) for operator in node.ops]


def _is_safe_to_compare_with_is(node: ast.expr) -> bool:
    if isinstance(node, ast.Constant):
        return not isinstance(node.value, str)
    return get_unqualified_name(node).isupper()


def _use_or_in_token_check(tree: ast.Module) -> None:
    """Replace `and` with `or` in a condition like `status != RUNNING and token != job.token`."""
    for node in ast.walk(tree):
        if isinstance(node, ast.BoolOp) and _compares_status_and_token(node, (ast.NotEq, ast.IsNot)):
            node.op = ast.Or()


def _use_and_in_token_check(tree: ast.Module) -> None:
    """Replace `or` with `and` in a condition like `status == RUNNING or token == job.token`."""
    for node in ast.walk(tree):
        if isinstance(node, ast.BoolOp) and _compares_status_and_token(node, (ast.Eq, ast.Is)):
            node.op = ast.And()


def _compares_status_and_token(test: ast.BoolOp, operators: tuple[type[ast.cmpop], ...]) -> bool:
    """Return whether a condition uses these operators to compare both a status with RUNNING and a token."""
    compared = " ".join(
        ast.unparse(part).lower()
        for part in test.values
        if isinstance(part, ast.Compare) and isinstance(part.ops[0], operators)
    )
    return "running" in compared and ("token" in compared or "generation" in compared)


def _add_status_check_to_expiry(tree: ast.Module) -> None:
    """Add a missing test for RUNNING to each loop that begins with `if now >= job.lease_until`."""
    for node in ast.walk(tree):
        match node:
            case ast.For(target=ast.Name(job), body=[ast.If(test) as branch, *_]):
                if f"{job}.lease_until" not in ast.unparse(test) or "RUNNING" in ast.unparse(branch):
                    continue
                parts = test.values if isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And) else [test]
                others = [part for part in parts if f"{job}.status" not in ast.unparse(part)]
                is_running = parse_expression(f"{job}.status == JobStatus.RUNNING")
                if others:
                    branch.test = ast.BoolOp(ast.And(), [is_running, *others])


def _replace_xor_with_power(source: str) -> str:
    """Replace `^` with `**`, which binds more tightly."""
    has_xor = any(isinstance(node, ast.BitXor) for node in ast.walk(parse(source)))
    return source.replace("^", "**") if has_xor else source


class _AssignInsteadOfComparing(ast.NodeTransformer):
    """Turns a statement like `job.status == PENDING` into an assignment."""

    def visit_Expr(self, node: ast.Expr) -> ast.stmt:
        match node.value:
            case ast.Compare(ast.Name() | ast.Attribute() | ast.Subscript() as target, [ast.Eq()], [value]):
                return ast.Assign([target], value)
        return node


class _RaiseAndCall(ast.NodeTransformer):
    """Adds the missing `raise` to a bare `StaleTokenError(...)`, and `()` to a bare `self.expire`."""

    def visit_Expr(self, node: ast.Expr) -> ast.stmt:
        if _is_an_error(node.value):
            return ast.Raise(node.value)
        if isinstance(node.value, ast.Attribute):
            return ast.Expr(ast.Call(node.value, [], []))
        return node


def _call_tested_methods(tree: ast.Module) -> None:
    """Add the missing `()` to a method that is tested or compared, as in `if not type.strip:`.

    Such a test raises no exception, so `slips.py` doesn't find it.
    """
    classes = [node for node in ast.walk(tree) if isinstance(node, ast.ClassDef)]
    names = CALLED_WITHOUT_ARGUMENTS.difference(*map(find_attribute_names, classes))  # `items` can be a field
    for owner in classes:
        names.update(method.name for method in list_methods(owner) if not method.decorator_list)

    def call(node: ast.expr) -> ast.expr:
        return ast.Call(node, [], []) if isinstance(node, ast.Attribute) and node.attr in names else node

    for node in ast.walk(tree):
        match node:
            case ast.If() | ast.While() | ast.IfExp():
                node.test = call(node.test)
            case ast.UnaryOp():
                node.operand = call(node.operand)
            case ast.BoolOp():
                node.values = list(map(call, node.values))
            case ast.comprehension():
                node.ifs = list(map(call, node.ifs))
            case ast.Compare():
                node.left, *node.comparators = map(call, [node.left, *node.comparators])


class _RaiseInsteadOfReturning(ast.NodeTransformer):
    """Turns `return UnknownJobError(job_id)` into a `raise`."""

    def visit_Return(self, node: ast.Return) -> ast.stmt:
        return ast.Raise(node.value) if node.value and _is_an_error(node.value) else node


def _is_an_error(node: ast.expr) -> bool:
    named = node.func if isinstance(node, ast.Call) else node
    return get_unqualified_name(named).endswith("Error")


def _unshare_class_containers(tree: ast.Module) -> None:
    """Give each instance its own container, where a class body says `jobs = {}` and so shares one."""
    classes = [node for node in ast.walk(tree) if isinstance(node, ast.ClassDef)]
    for class_node in classes:
        shared_names = set()
        for node in class_node.body:
            if isinstance(node, ast.Assign | ast.AnnAssign) and node.value and _is_container(node.value):
                shared_names.add(
                    get_unqualified_name(node.targets[0] if isinstance(node, ast.Assign) else node.target)
                )
                # A `cached_property` builds the container once for each instance.
                node.value = fill_expression_template(
                    "__import__('functools').cached_property(lambda _: {})", node.value
                )
        _redirect_access_to_self(class_node, shared_names)


def _unshare_mutable_defaults(tree: ast.Module) -> None:
    """Give each call its own container, where a parameter says `history=[]` and so shares one."""
    functions = [node for node in ast.walk(tree) if isinstance(node, FUNCTIONS)]
    for function in functions:
        signature = function.args
        positional = [*signature.posonlyargs, *signature.args]
        with_defaults = [
            *zip(reversed(positional), reversed(signature.defaults), strict=False),
            *zip(signature.kwonlyargs, signature.kw_defaults, strict=True),
        ]
        for parameter, default in with_defaults:
            if default and _is_container(default):
                name = parameter.arg
                function.body[:0] = parse(f"{name} = {name} or {ast.unparse(default)}").body


class _UnshareRepeated(ast.NodeTransformer):
    """Gives each entry its own container, where `dict.fromkeys(keys, [])` or `[[]] * 3` repeats one."""

    def generic_visit(self, node: ast.AST) -> ast.AST:
        match node:
            case ast.Call(ast.Attribute(attr="fromkeys"), [keys, value]) if _is_container(value):
                return parse_expression(f"{{key: {ast.unparse(value)} for key in {ast.unparse(keys)}}}")
            case ast.BinOp(ast.List([value]), ast.Mult(), count) if _is_container(value):
                return parse_expression(f"[{ast.unparse(value)} for _ in range({ast.unparse(count)})]")
        return super().generic_visit(node)


def _drop_trailing_commas(tree: ast.Module) -> None:
    """Remove a stray comma that turns a value into a tuple, as in `error = "lease expired",`.

    A tuple in parentheses is taken to be intended.
    """
    for node in ast.walk(tree):
        if isinstance(node, ast.Assign | ast.AnnAssign | ast.Return):
            match node.value:
                case ast.Tuple(elts=[item]) if item.col_offset == node.value.col_offset:
                    node.value = item


def _is_container(node: ast.expr) -> bool:
    if isinstance(node, ast.Call):
        return get_unqualified_name(node.func) in CONTAINERS
    return ast.unparse(node) in {"{}", "[]"}


def _redirect_access_to_self(class_node: ast.ClassDef, names: set[str]) -> None:
    """Replace `Queue.jobs` and the like with `self.jobs`, for the attributes of these names."""
    ways_to_the_class = {class_node.name, "type(self)", "self.__class__"}
    for node in ast.walk(class_node):
        if (
            isinstance(node, ast.Attribute)
            and node.attr in names
            and ast.unparse(node.value) in ways_to_the_class
        ):
            node.value = ast.Name("self")


# For an answer that consists of tests. The other repairs are about a queue's code.
TEST_REPAIRS = (Repair("compared_with_is", _replace_is_with_equals),)
# They are tried in this order, and the first that helps is reported.
REPAIRS = (
    *TEST_REPAIRS,
    Repair("compared_and_not_assigned", _AssignInsteadOfComparing().visit),
    Repair("statement_without_effect", _RaiseAndCall().visit),
    Repair("missing_call", _call_tested_methods),
    Repair("returned_error", _RaiseInsteadOfReturning().visit),
    Repair("class_for_object", replace_classes_with_objects),
    # These three are a task's own idea, so the repaired line would give the task away.
    Repair("and_for_or", _use_or_in_token_check, is_model=False),
    Repair("or_for_and", _use_and_in_token_check, is_model=False),
    Repair("expires_without_a_lease", _add_status_check_to_expiry, is_model=False),
    Repair("caret_for_a_power", lambda _: None, edit=_replace_xor_with_power),
    Repair("shared_by_the_class", _unshare_class_containers, is_model=False),
    Repair("shared_default", _unshare_mutable_defaults, is_model=False),
    Repair("one_container_repeated", _UnshareRepeated().visit),
    Repair("trailing_comma", _drop_trailing_commas),
    Repair("cut_to_seconds", make_millis_division_exact, is_model=False),
    Repair("cut_to_seconds", make_millis_division_float, is_model=False),
    Repair("broken_heap", restore_heap_order, is_model=False),
    Repair("appended_out_of_order", replace_appends_to_sorted_lists, is_model=False),
    Repair("one_due_lease", ReplaceIfWithWhile(of_leases=True).visit),
    Repair("one_entry_of_the_front", ReplaceIfWithWhile(of_leases=False).visit),
)
# Only for a race that matches no known mistake exactly, since a known mistake has more specific hints.
LOCK_REPAIRS = (
    Repair("method_without_lock", lock_every_method, is_model=False),
    Repair("new_lock_in_a_with", share_one_lock, is_model=False),
)
