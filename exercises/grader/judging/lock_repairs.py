"""The repairs for a class in which some methods lack the lock that the others take.

A method's *guard* is the text by which it takes its lock: "with self._lock" for a block, or "@locked" for a
decorator.

A repair changes a copy of a learner's code (the *answer*). If a failed check passes afterwards, the report can
name that mistake. So a repair that guesses wrong only fails to help. `repairs.py` lists them.
"""

import ast
from collections import Counter

from exercises.syntax import get_unqualified_name, parse_expression

NOT_LOCKS = {"property", "cached_property", "setter", "staticmethod", "classmethod"}  # among decorators


def lock_every_method(tree: ast.Module) -> None:
    """Add locking to each public method that lacks it, in the way that most methods of its class lock."""
    classes = [node for node in ast.walk(tree) if isinstance(node, ast.ClassDef)]
    for class_node in classes:
        _add_missing_locks([node for node in class_node.body if isinstance(node, ast.FunctionDef)])


def share_one_lock(tree: ast.Module) -> None:
    """Replace the new lock in each `with threading.Lock():` with the one that other methods take."""
    items = [node for node in ast.walk(tree) if isinstance(node, ast.withitem)]
    kept_locks = [item.context_expr for item in items if not isinstance(item.context_expr, ast.Call)]
    for item in items:
        match item.context_expr:
            case ast.Call(func=made) if kept_locks and get_unqualified_name(made) in {"Lock", "RLock"}:
                item.context_expr = kept_locks[0]


def _add_missing_locks(methods: list[ast.FunctionDef]) -> None:
    public_methods = [method for method in methods if not method.name.startswith("_")]
    guard_counts = Counter(guard for method in public_methods if (guard := _find_lock_guard(method)))
    if not guard_counts:
        return
    usual_guard, _count = guard_counts.most_common(1)[0]
    guarded_names = {method.name for method in methods if _find_lock_guard(method)}
    for method in public_methods:
        called_names = {
            get_unqualified_name(node.func) for node in ast.walk(method) if isinstance(node, ast.Call)
        }
        # A method that calls a guarded one is left alone: it might wait for its own lock.
        if method.name not in guarded_names and guarded_names.isdisjoint(called_names):
            _add_lock_guard(method, usual_guard)


def _find_lock_guard(method: ast.FunctionDef) -> str | None:
    """Return the text of the decorator or `with` statement by which a method seems to take a lock, or None.

    The guess can be wrong, in which case the repair just doesn't help.
    """
    for decorator in method.decorator_list:
        if get_unqualified_name(decorator) not in NOT_LOCKS:
            return f"@{ast.unparse(decorator)}"
    for node in ast.walk(method):
        if isinstance(node, ast.With):
            return f"with {ast.unparse(node.items[0].context_expr)}"
    return None


def _add_lock_guard(method: ast.FunctionDef, guard: str) -> None:
    if guard.startswith("@"):
        method.decorator_list.append(parse_expression(guard.removeprefix("@")))
    else:
        lock = ast.withitem(parse_expression(guard.removeprefix("with ")))
        method.body = [ast.With(items=[lock], body=method.body)]
