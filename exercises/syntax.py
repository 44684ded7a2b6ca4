"""Reads a learner's source as lines and as a syntax tree, without running it."""

import ast
import re
import threading
import warnings
from collections.abc import Iterator, Sequence
from functools import lru_cache

FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
UNREADABLE = (SyntaxError, ValueError, RecursionError, MemoryError)  # what `parse` can raise

# The grader checks several answers at once, each in a thread. CPython 3.11 shares one recursion counter among
# all threads that build a syntax tree, and a thread switch midway raises SystemError (CPython issue 106905).
PARSER_LOCK = threading.RLock()
_LINE_END = re.compile(r"\r\n|\r|\n")


def parse(source: str) -> ast.Module:
    """Parse source into a syntax tree, in a thread-safe way.

    Warnings are suppressed, because the answer's process shows them.

    Raises:
        SyntaxError: It isn't valid Python.
        ValueError: It has a null character.
        RecursionError, MemoryError: It is nested too deeply.
    """
    with PARSER_LOCK, warnings.catch_warnings():
        warnings.simplefilter("ignore")
        return ast.parse(source)


def parse_expression(text: str) -> ast.expr:
    """Return the syntax tree of one expression."""
    with PARSER_LOCK:
        return ast.parse(text, mode="eval").body


def fill_expression_template(template: str, inner: ast.expr) -> ast.expr:
    """Return the expression `template`, with `inner` in place of its braces.

    >>> ast.unparse(fill_expression_template("{} / 1000", parse_expression("now + lease")))
    '(now + lease) / 1000'
    """
    return parse_expression(template.format(f"({ast.unparse(inner)})"))


@lru_cache(maxsize=8)
def split_lines(source: str) -> tuple[str, ...]:
    r"""Split source into lines as Python does, so that form feeds and Unicode line separators don't end a line.

    >>> split_lines("a\u2028b\r\nc\x0c\n")
    ('a\u2028b', 'c\x0c')
    """
    lines = tuple(_LINE_END.split(source))
    return lines[:-1] if lines[-1] == "" else lines  # a final newline begins no line


def contains_line(statement: ast.stmt, number: int) -> bool:
    """Return whether a statement's lines include this line number."""
    return statement.lineno <= number <= (statement.end_lineno or statement.lineno)


def get_unqualified_name(node: ast.AST) -> str:
    """Return a variable's name or the last part of a dotted name, or "" for any other expression."""
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name
    return ""


def dump_definitions(source: str) -> dict[str, str]:
    """Return the `ast.dump` of each top-level class and function, by name.

    The result is empty if the source can't be parsed.
    """
    try:
        nodes = parse(source).body
        return {node.name: ast.dump(node) for node in nodes if isinstance(node, (ast.ClassDef, *FUNCTIONS))}
    except UNREADABLE:
        return {}


def list_methods(owner: ast.ClassDef) -> list[ast.FunctionDef]:
    """Return the functions in a class's body."""
    return [node for node in owner.body if isinstance(node, ast.FunctionDef)]


def takes_self(method: ast.FunctionDef) -> bool:
    """Return whether a function has the parameter `self`."""
    return any(parameter.arg == "self" for parameter in method.args.args)


def find_attribute_names(owner: ast.ClassDef) -> set[str]:
    """Return the names of a class's methods, fields and members, and of what it assigns to `self`."""
    names = {method.name for method in list_methods(owner)}
    for statement in owner.body:
        match statement:
            case ast.Assign([target]) | ast.AnnAssign(target):
                names.add(get_unqualified_name(target))
    for node in ast.walk(owner):
        match node:
            case ast.Attribute(ast.Name("self"), name, ast.Store()):
                names.add(name)
    return names


def strip_comments_and_docstrings(source: str) -> str:
    """Return the source without its comments and docstrings, or unchanged if it can't be parsed.

    >>> strip_comments_and_docstrings("'Not now().'; x = 1  # not now()").split()
    ['pass', 'x', '=', '1']
    """
    try:
        return ast.unparse(_WithoutDocstrings().visit(parse(source)))
    except UNREADABLE:
        return source


def is_docstring(statement: ast.AST) -> bool:
    """Return whether a statement is only a constant, as a docstring is."""
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


class _WithoutDocstrings(ast.NodeTransformer):
    def visit_Expr(self, node: ast.Expr) -> ast.stmt:
        return ast.Pass() if isinstance(node.value, ast.Constant) else node


@lru_cache(maxsize=8)
def parse_statements(lines: tuple[str, ...]) -> list[ast.stmt]:
    """Return all statements in the source, each followed by the statements nested in it.

    The list is empty if the source can't be parsed.
    """
    try:
        return list(_walk_statements(parse("\n".join(lines)).body))
    except UNREADABLE:
        return []


def _walk_statements(body: Sequence[ast.stmt]) -> Iterator[ast.stmt]:
    """Yield the statements of a block, each followed by those in its own blocks."""
    for statement in body:
        yield statement
        for name in ("body", "orelse", "finalbody"):
            yield from _walk_statements(getattr(statement, name, []))
        for handler in getattr(statement, "handlers", []):
            yield from _walk_statements(handler.body)
        for case in getattr(statement, "cases", []):
            yield from _walk_statements(case.body)
