"""Recognizes a copy of some Python code, even with other names, comments, docstrings and type hints.

Code is reduced to its *shape*: a dump of its syntax tree, in which its own names are numbered in order of
appearance. Python's names stay, since `max` is no other name for `min`.
Two texts with the same shape are copies of each other.
"""

import ast
from collections.abc import Iterable, Iterator

from exercises.syntax import UNREADABLE, is_docstring, parse

NAME_FIELDS = ("name", "id", "arg", "attr")  # where the nodes of a syntax tree keep a name
TYPE_HINT_FIELDS = ("annotation", "returns")


def is_copy(source: str, originals: Iterable[str]) -> bool:
    """Return whether `source` equals an original, apart from names, comments, docstrings and type hints.

    All of the texts must be valid Python.
    """
    # Counting is much quicker than finding a shape, and rules out nearly all.
    size = _count_statements(parse(source))
    of_same_size = [original for original in originals if _count_statements(parse(original)) == size]
    if not of_same_size:
        return False
    shape = dump_normalized_tree(source)
    return shape is not None and any(dump_normalized_tree(original) == shape for original in of_same_size)


def dump_normalized_tree(source: str) -> str | None:
    r"""Return a dump of the source's syntax tree that ignores its choice of names, docstrings and type hints.

    Return None if the source can't be parsed.

    >>> shape = dump_normalized_tree("def f(x: int) -> int:\n    return x + 1")
    >>> shape == dump_normalized_tree("def g(n):  # better\n    'Add one.'\n    return n + 1")
    True
    >>> shape == dump_normalized_tree("def g(n):\n    return n + 2")
    False
    """
    try:
        tree = parse(source)
        return ast.dump(_TreeNormalizer(set(_find_defined_names(tree))).visit(tree))
    except UNREADABLE:
        return None


def _find_defined_names(tree: ast.Module) -> Iterator[str]:
    """Yield each name that the code defines or assigns, and that its author could therefore choose."""
    for node in ast.walk(tree):
        match node:
            case ast.Name(id=name, ctx=ast.Store()) | ast.Attribute(attr=name, ctx=ast.Store()):
                yield name
            case ast.arg(arg=name) | ast.alias(asname=str(name)):
                yield name
            case ast.alias():
                continue
            case _ if isinstance(defined := getattr(node, "name", None), str):  # def, class, `except ... as`
                yield defined


class _TreeNormalizer(ast.NodeTransformer):
    """Replaces names with numbers, and removes docstrings and type hints."""

    def __init__(self, own_names: set[str]) -> None:
        self._own_names = own_names
        self._numbered: dict[str, str] = {}

    def generic_visit(self, node: ast.AST) -> ast.AST:
        for field, value in ast.iter_fields(node):
            if field in NAME_FIELDS and isinstance(value, str) and value in self._own_names:
                setattr(node, field, self._numbered.setdefault(value, f"n{len(self._numbered)}"))
            elif field in TYPE_HINT_FIELDS:
                # An annotated assignment can't be without an annotation.
                setattr(node, field, ast.Constant(None) if isinstance(node, ast.AnnAssign) else None)
            elif field == "body" and isinstance(value, list):
                setattr(node, field, [statement for statement in value if not is_docstring(statement)])
        return super().generic_visit(node)


def _count_statements(tree: ast.Module) -> int:
    """Count a module's statements, nested ones too, without docstrings and `else` or `except` parts."""
    count = 0
    waiting = list(tree.body)
    while waiting:
        statement = waiting.pop()
        if not is_docstring(statement):
            count += 1
            waiting += getattr(statement, "body", [])
    return count
