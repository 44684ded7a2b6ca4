"""Finds mistakes that any exercise can have, by repairing them in a copy of the answer.

They look like many other mistakes from outside, and a search of the text alone would accuse harmless code.
So one is named only if the failed check passes once it's repaired. Their words are in misconceptions.toml.
"""

import ast
import re
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial

from exercises.grader.judging.order_repairs import LoopOverTheFront, insert_in_order, mend_heaps
from exercises.grader.judging.syntax import UNREADABLE, last_name, parse

CONTAINERS = {"dict", "list", "set", "deque", "defaultdict", "OrderedDict", "Counter"}
ROUNDING = {"int", "round", "floor", "ceil", "trunc"}
NO_LOCKS = {"property", "cached_property", "setter", "staticmethod", "classmethod"}  # among decorators
MILLIS_A_SECOND = 1_000
BY_KEY = {"setdefault", "get", "pop"}  # a dict's methods whose first argument is a key
SQL_DIVISION = re.compile(r"/\s*1000(?![\d.])")

Repair = Callable[[ast.Module], object]  # changes the tree in place
Repairs = tuple[tuple[str, Repair], ...]  # each with the id of its mistake


def repaired(source: str, repairs: Repairs) -> Iterator[tuple[str, str]]:
    """Yield the id of each mistake that a text might have, and the text without that mistake.

    >>> list(repaired("ok = token is job.token and job.error is not None", REPAIRS))
    [('compared_with_is', 'ok = token == job.token and job.error is not None')]
    """
    try:
        unchanged = ast.unparse(parse(source))
        for name, repair in repairs:
            tree = parse(source)
            repair(tree)
            if (text := ast.unparse(ast.fix_missing_locations(tree))) != unchanged:
                yield name, text
    except UNREADABLE:
        return


def _compare_by_value(tree: ast.Module) -> None:
    """Replace `is` with `==`, except beside None, a bool or a name in capitals, such as an enum's member."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Compare) and not any(map(_is_singleton, [node.left, *node.comparators])):
            by_value: dict[type, ast.cmpop] = {ast.Is: ast.Eq(), ast.IsNot: ast.NotEq()}
            node.ops = [by_value.get(type(op), op) for op in node.ops]


def _is_singleton(node: ast.expr) -> bool:
    return (isinstance(node, ast.Constant) and not isinstance(node.value, str)) or last_name(node).isupper()


def _keep_per_object(tree: ast.Module) -> None:
    """Repair empty class-level containers, which all instances share, so that each instance has its own."""
    for kind in [node for node in ast.walk(tree) if isinstance(node, ast.ClassDef)]:
        shared = set()
        for step in kind.body:
            if isinstance(step, ast.Assign | ast.AnnAssign) and step.value and _is_empty_container(step.value):
                shared.add(last_name(step.targets[0] if isinstance(step, ast.Assign) else step.target))
                # A `cached_property` builds the container once for each instance.
                step.value = _filled("__import__('functools').cached_property(lambda _: {})", step.value)
        # Access through the class, as in `Queue.jobs`, has to go through the instance now.
        owners = {kind.name, "type(self)", "self.__class__"}
        for node in ast.walk(kind):
            if isinstance(node, ast.Attribute) and node.attr in shared and ast.unparse(node.value) in owners:
                node.value = ast.Name("self")


def _is_empty_container(node: ast.expr) -> bool:
    return ast.unparse(node) in {"{}", "[]"} or (
        isinstance(node, ast.Call) and last_name(node.func) in CONTAINERS
    )


class _KeepMillis(ast.NodeTransformer):
    """Rewrites divisions by 1,000, in Python and in SQL strings, so that they don't round to whole seconds.

    A key is left alone: a bucket for each second rounds no time, and finer buckets would hide a slip in them.
    """

    def __init__(self, quotient: str) -> None:
        self._quotient = quotient

    def visit_BinOp(self, node: ast.BinOp) -> ast.expr:
        self.generic_visit(node)
        if _by_thousand(node, ast.FloorDiv):
            return _filled(self._quotient, node.left)
        # The quotient now holds the milliseconds, so the remainder `% 1000` must not add them again.
        return ast.Constant(0) if _by_thousand(node, ast.Mod) else node

    def visit_Subscript(self, node: ast.Subscript) -> ast.expr:
        node.value = self.visit(node.value)
        return node

    def visit_Call(self, node: ast.Call) -> ast.expr:
        if last_name(node.func) in BY_KEY:
            return node
        self.generic_visit(node)
        match node.args:
            case [ast.BinOp() as inner] if last_name(node.func) in ROUNDING and _by_thousand(inner, ast.Div):
                return _filled(self._quotient, inner.left)
        return node

    def visit_Constant(self, node: ast.Constant) -> ast.expr:
        return ast.Constant(SQL_DIVISION.sub("/ 1000.0", node.value)) if isinstance(node.value, str) else node


class _WholeMillis(ast.NodeTransformer):
    """Wraps each multiplication by 1,000 in `round`, so that seconds become whole milliseconds again."""

    def visit_BinOp(self, node: ast.BinOp) -> ast.expr:
        self.generic_visit(node)
        return _filled("round({})", node) if _by_thousand(node, ast.Mult) else node


def _keep_millis(quotient: str, tree: ast.Module) -> None:
    """Keep the milliseconds in divisions by 1,000. `quotient` is the template for one, like "{} / 1000"."""
    before = ast.dump(tree)
    if ast.dump(_KeepMillis(quotient).visit(tree)) != before:
        _WholeMillis().visit(tree)


def _by_thousand(node: ast.BinOp, operator: type) -> bool:
    return isinstance(node.op, operator) and getattr(node.right, "value", None) == MILLIS_A_SECOND


def _lock_every_method(tree: ast.Module) -> None:
    """Give each public method without a lock the `with` block or the decorator that most others have."""
    for kind in [node for node in ast.walk(tree) if isinstance(node, ast.ClassDef)]:
        methods = [node for node in kind.body if isinstance(node, ast.FunctionDef)]
        public = [method for method in methods if not method.name.startswith("_")]
        guards = Counter(guard for method in public if (guard := _guard_of(method)))
        if not guards:
            continue
        ((usual, _),) = guards.most_common(1)
        guarded = {method.name for method in methods if _guard_of(method)}
        for method in public:
            called = {last_name(node.func) for node in ast.walk(method) if isinstance(node, ast.Call)}
            # A method that calls a locked one is left alone: it might wait for its own lock.
            if method.name not in guarded and guarded.isdisjoint(called):
                _add_guard(method, usual)


def _guard_of(method: ast.FunctionDef) -> str:
    """Return what may be a method's lock, such as "with self._lock" or "@locked"; empty if it has nothing."""
    for decorator in method.decorator_list:
        if last_name(decorator) not in NO_LOCKS:
            return f"@{ast.unparse(decorator)}"
    for node in ast.walk(method):
        if isinstance(node, ast.With):
            return f"with {ast.unparse(node.items[0].context_expr)}"
    return ""


def _add_guard(method: ast.FunctionDef, guard: str) -> None:
    if guard.startswith("@"):
        method.decorator_list.append(_expression(guard.removeprefix("@")))
    else:
        lock = ast.withitem(_expression(guard.removeprefix("with ")))
        method.body = [ast.With([lock], method.body)]


def _filled(template: str, inner: ast.expr) -> ast.expr:
    """Return the expression `template`, with `inner` in place of its braces."""
    return _expression(template.format(f"({ast.unparse(inner)})"))


def _expression(text: str) -> ast.expr:
    return ast.parse(text, mode="eval").body


REPAIRS: Repairs = (
    ("compared_with_is", _compare_by_value),
    ("shared_by_the_class", _keep_per_object),
    # A fraction compares exactly, but timedelta and the databases only take a float.
    ("cut_to_seconds", partial(_keep_millis, "__import__('fractions').Fraction({}) / 1000")),
    ("cut_to_seconds", partial(_keep_millis, "{} / 1000")),
    ("broken_heap", mend_heaps),
    ("appended_out_of_order", insert_in_order),
    ("one_due_lease", LoopOverTheFront(of_leases=True).visit),
    ("one_entry_of_the_front", LoopOverTheFront(of_leases=False).visit),
)
LOCK_REPAIRS: Repairs = (("method_without_lock", _lock_every_method),)
"""For a race that matches no known mistake exactly. A known mistake has more specific words."""
