"""Finds which global names a Python statement binds or changes, and which it reads.

trimming.py keeps a statement if it binds a name that a needed statement reads. This looks only at the syntax,
and knows the usual ways to change an object: `Queue.poll = ...`, `JOBS[id] = ...`, `JOBS.append(...)`.
"""

import ast
from collections.abc import Iterator, Sequence
from itertools import chain

DEFINITIONS = (ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)


def find_bound_names(node: ast.AST) -> Iterator[str]:
    """Yield the global names that a statement binds or changes."""
    match node:
        case ast.ClassDef(name=name) | ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
            yield name
            yield from _list_decorator_arguments(node.decorator_list)
        case ast.ImportFrom(module="__future__"):
            yield "__future__"  # no real name; trimming.py always keeps it
        case ast.alias():  # `import a.b` binds a
            yield node.asname or node.name.partition(".")[0]
        case (
            ast.Name(id=name, ctx=ast.Store())  # name = ...
            | ast.Attribute(value=ast.Name(id=name), ctx=ast.Store())  # name.field = ...
            | ast.Subscript(value=ast.Name(id=name), ctx=ast.Store())  # name[key] = ...
            | ast.Expr(ast.Call(ast.Name(id="setattr"), [ast.Name(id=name), *_]))  # setattr(name, ...)
            | ast.Expr(ast.Call(ast.Attribute(ast.Name(id=name), "append" | "extend" | "update" | "add")))
        ):
            yield name
        case ast.Tuple(elts=parts) | ast.List(elts=parts) | ast.Set(elts=parts):  # a, b = ...
            for part in parts:
                yield from find_bound_names(part)
        # Look inside `if`, `try` and the like, but not in expressions: a comprehension's variable isn't global.
        case _ if not isinstance(node, ast.expr):
            for child in ast.iter_child_nodes(node):
                yield from find_bound_names(child)


def _list_decorator_arguments(decorators: Sequence[ast.expr]) -> Iterator[str]:
    """Yield the names that are passed to decorators. `@add_to(Queue)` changes that class."""
    for decorator in decorators:
        if isinstance(decorator, ast.Call):
            yield from (argument.id for argument in decorator.args if isinstance(argument, ast.Name))


def find_referenced_globals(statement: ast.AST) -> set[str]:
    """Return the global names that a statement reads."""
    if isinstance(statement, ast.ClassDef):  # each method has local names of its own
        return set(chain.from_iterable(map(find_referenced_globals, ast.iter_child_nodes(statement))))

    read = set()
    assigned = set()
    declared_global: set[str] = set()
    for node in ast.walk(statement):
        match node:
            case ast.Name(id=name, ctx=ast.Load()):
                read.add(name)
            case ast.Name(id=name, ctx=ast.Store()) | ast.arg(arg=name):
                assigned.add(name)
            case ast.Global(names=names):
                declared_global.update(names)

    if isinstance(statement, DEFINITIONS):  # what a function assigns is local to it
        return (read - assigned) | declared_global
    return read
