"""The repair for an answer that truncates times to whole seconds.

`repairs.py` explains how repairs are used.

Such an answer divides milliseconds by 1,000 and drops the rest. The repair keeps the rest:

    until = now // 1000 + lease // 1000    becomes    until = now / 1000 + lease / 1000
    return until * 1000                               return round(until * 1000)
"""

import ast
import re

from exercises.syntax import fill_expression_template, get_unqualified_name

MILLIS_PER_SECOND = 1_000
ROUNDING_FUNCTIONS = {"int", "round", "floor", "ceil", "trunc"}
METHODS_WITH_A_KEY = {"setdefault", "get", "pop"}  # of a dict
SQL_DIVISION = re.compile(r"/\s*1000(?![\d.])")  # "/ 1000", but neither "/ 10000" nor "/ 1000.0"


def make_millis_division_exact(tree: ast.Module) -> None:
    """Make divisions by 1,000 give a `Fraction`, which compares exactly."""
    _make_divisions_exact(tree, "__import__('fractions').Fraction({}) / 1000")


def make_millis_division_float(tree: ast.Module) -> None:
    """Make divisions by 1,000 give a float, since `timedelta` and the databases don't accept a `Fraction`."""
    _make_divisions_exact(tree, "{} / 1000")


def _make_divisions_exact(tree: ast.Module, division: str) -> None:
    before = ast.dump(tree)
    _ExactDivisions(division).visit(tree)
    if ast.dump(tree) != before:
        _RoundedProducts().visit(tree)


class _ExactDivisions(ast.NodeTransformer):
    """Replaces each rounding division by 1,000 with the template `division`, in which {} is the dividend.

    A division that computes a key is left alone. It groups jobs by the second without rounding their times, and
    finer groups would hide a mistake in that grouping.
    """

    def __init__(self, division: str) -> None:
        self._division = division

    def visit_BinOp(self, node: ast.BinOp) -> ast.expr:
        self.generic_visit(node)
        if _is_operation_by_thousand(node, ast.FloorDiv):  # millis // 1000
            return fill_expression_template(self._division, node.left)
        if _is_operation_by_thousand(
            node, ast.Mod
        ):  # the quotient has the remainder now, so it must not be added again
            return ast.Constant(0)
        return node

    def visit_Call(self, node: ast.Call) -> ast.expr:
        called = get_unqualified_name(node.func)
        if called in METHODS_WITH_A_KEY:
            return node
        self.generic_visit(node)
        match node.args:
            case [ast.BinOp() as argument] if called in ROUNDING_FUNCTIONS and _is_operation_by_thousand(
                argument, ast.Div
            ):
                return fill_expression_template(self._division, argument.left)  # it was int(millis / 1000)
        return node

    def visit_Subscript(self, node: ast.Subscript) -> ast.expr:
        node.value = self.visit(node.value)  # but not the key
        return node

    def visit_Constant(self, node: ast.Constant) -> ast.expr:
        if isinstance(node.value, str):  # in SQL, dividing two integers rounds
            return ast.Constant(SQL_DIVISION.sub("/ 1000.0", node.value))
        return node


class _RoundedProducts(ast.NodeTransformer):
    """Wraps each multiplication by 1,000 in `round`, so that seconds become whole milliseconds again."""

    def visit_BinOp(self, node: ast.BinOp) -> ast.expr:
        self.generic_visit(node)
        return (
            fill_expression_template("round({})", node) if _is_operation_by_thousand(node, ast.Mult) else node
        )


def _is_operation_by_thousand(node: ast.BinOp, operator: type[ast.operator]) -> bool:
    return (
        isinstance(node.op, operator)
        and isinstance(node.right, ast.Constant)
        and node.right.value == MILLIS_PER_SECOND
    )
