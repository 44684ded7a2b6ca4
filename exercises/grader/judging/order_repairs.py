"""Repairs for answers that keep jobs or leases in a heap or a sorted list.

Each changes a syntax tree in place:

    restore_heap_order               heappop(self._ready)       ->  heappop(MEND_HEAP(self._ready))
    ReplaceIfWithWhile               if due and due[0] <= now:  ->  while due and due[0] <= now:
    replace_appends_to_sorted_lists  self._ready.append(job)    ->  insort(self._ready, job)

A repair changes a copy of a learner's code (the *answer*). If a failed check passes afterwards, the report can
name that mistake. So a repair that guesses wrong only fails to help. `repairs.py` calls them.
"""

import ast
import re
from collections.abc import Iterator

from exercises.syntax import FUNCTIONS, get_unqualified_name, parse_expression

INSERT_FUNCTIONS = {"insort", "insort_left", "insort_right", "heappush"}
HEAP_FUNCTIONS = {"heappush", "heappop", "heapify", "heapreplace", "heappushpop"}
POP_FUNCTIONS = {"heappop", "pop", "popleft"}
ABOUT_LEASES = re.compile(r"lease|expir", re.IGNORECASE)
# An expression, and no function at the file's end: an example in the answer can use a heap before that.
# It leaves a sound heap alone: heapify could reorder equal entries, and so hide another mistake.
MEND_HEAP = """lambda heap: (
    (__import__("heapq").heapify(heap) or heap)
    if isinstance(heap, list) and any(heap[n] < heap[(n - 1) // 2] for n in range(1, len(heap)))
    else heap
)"""


def restore_heap_order(tree: ast.Module) -> None:
    """Restore the order of each heap wherever the answer reads its top or takes an entry from it."""
    heaps = {
        _unparse_without_keys(node.args[0])
        for node in ast.walk(tree)
        if isinstance(node, ast.Call) and get_unqualified_name(node.func) in HEAP_FUNCTIONS and node.args
    }
    if not heaps:
        return
    for node in list(ast.walk(tree)):
        match node:
            case ast.Call(func=called, args=[heap, *_]) if (
                get_unqualified_name(called) in HEAP_FUNCTIONS
            ):  # heappop(heap)
                node.args[0] = _wrap_in_heap_repair(heap)
            case ast.Call(
                func=ast.Attribute(value=heap, attr="pop") as method, args=[ast.Constant(0)]
            ):  # heap.pop(0)
                if _unparse_without_keys(heap) in heaps:
                    method.value = _wrap_in_heap_repair(heap)
            case ast.Subscript(value=heap, slice=ast.Constant(0)) if (
                _unparse_without_keys(heap) in heaps
            ):  # heap[0]
                node.value = _wrap_in_heap_repair(heap)


def _wrap_in_heap_repair(heap: ast.expr) -> ast.expr:
    return ast.Call(func=parse_expression(MEND_HEAP), args=[heap], keywords=[])


def _unparse_without_keys(node: ast.expr) -> str:
    """Return an expression's text with its subscripts emptied, as in `self.heaps[]`.

    All heaps in one dict then have the same name.
    """
    if isinstance(node, ast.Subscript):
        return f"{_unparse_without_keys(node.value)}[]"
    return ast.unparse(node)


class ReplaceIfWithWhile(ast.NodeTransformer):
    """Turns each `if` that tests and pops a list's first entry into a `while`.

    If `of_leases` is true, only statements that mention leases or expiry are changed. Otherwise only the others
    are.
    """

    def __init__(self, *, of_leases: bool) -> None:
        self._of_leases = of_leases

    def visit_If(self, node: ast.If) -> ast.stmt:
        """Convert the `if` to a `while` if the repair applies to it, or else return it unchanged."""
        self.generic_visit(node)
        is_about_leases = ABOUT_LEASES.search(ast.unparse(node)) is not None
        if node.orelse or is_about_leases != self._of_leases or not _pops_first_entry(node):
            return node
        return ast.While(test=node.test, body=node.body, orelse=[])


def _pops_first_entry(branch: ast.If) -> bool:
    """Return whether an `if` tests item `[0]`, removes an item, and doesn't end by returning or raising."""
    if "[0]" not in ast.unparse(branch.test) or isinstance(branch.body[-1], ast.Return | ast.Raise):
        return False
    for node in ast.walk(branch):
        if isinstance(node, ast.Delete) or (
            isinstance(node, ast.Call) and get_unqualified_name(node.func) in POP_FUNCTIONS
        ):
            return True
    return False


def replace_appends_to_sorted_lists(tree: ast.Module) -> None:
    """Replace each `append` to a list that another function keeps sorted with an insertion in order."""
    functions = [node for node in ast.walk(tree) if isinstance(node, FUNCTIONS)]
    orderings: dict[str, ast.Call] = {}  # by a list's name, a call that keeps it in order
    for function in functions:
        orderings.update(_find_sorting_calls(function))

    for function in functions:
        ordered_here = dict(_find_sorting_calls(function))
        for statement in [node for node in ast.walk(function) if isinstance(node, ast.Expr)]:
            match statement.value:
                # As in `self._ready.append(job)`.
                case (
                    ast.Call(
                        func=ast.Attribute(value=ast.Attribute() as target, attr="append"), args=[_]
                    ) as append
                ):
                    name = ast.unparse(target)
                    if name in orderings and name not in ordered_here:
                        statement.value = _build_ordered_insert(append, target, orderings[name])


def _build_ordered_insert(append: ast.Call, target: ast.expr, ordering: ast.Call) -> ast.expr:
    """Return an expression that replaces an `append` call and keeps the list sorted.

    It uses the same kind of call and the same sort key as `ordering`.
    """
    if get_unqualified_name(ordering.func) in INSERT_FUNCTIONS:
        return ast.Call(func=ordering.func, args=[target, *append.args], keywords=ordering.keywords)
    sort = ast.Call(func=ast.Attribute(target, "sort"), args=[], keywords=ordering.keywords)
    return ast.Tuple([append, sort])  # both calls as one expression


def _find_sorting_calls(function: ast.AST) -> Iterator[tuple[str, ast.Call]]:
    """Yield each list that a function sorts or inserts into in order, with the call that does it."""
    for node in ast.walk(function):
        match node:
            case ast.Call(func=ast.Attribute(value=target, attr="sort")):  # target.sort()
                yield ast.unparse(target), node
            case ast.Call(func=called, args=[target, _]) if (
                get_unqualified_name(called) in INSERT_FUNCTIONS
            ):  # insort(target, x)
                yield ast.unparse(target), node
            case ast.Assign(targets=[target], value=ast.Call(func=ast.Name("sorted")) as call):
                yield ast.unparse(target), call
