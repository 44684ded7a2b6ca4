"""Decides from an answer's text alone whether it is the learner's own work; the answer doesn't run.

It finds what is written plainly: an import that does the task's work, and the kit's own answer copied, also
with other names and comments. Anyone who wants to get around it can. It is no sandbox and no search for
plagiarism; it keeps learners from fooling themselves.
"""

import ast
from collections.abc import Iterator
from functools import lru_cache

from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import SourceLine
from exercises.grader.judging.syntax import UNREADABLE, lines_of, parse

LIBRARY = "jobqueue"
KIT = "exercises"
CLOCKS = frozenset({"ManualClock", "SystemClock", "TimeSource"})  # they do none of any task's work
LOADERS = {"__import__", "import_module", "find_spec", "run_module"}


def objection(exercise: Exercise, source: str, *, copies: bool = True) -> tuple[str, SourceLine | None] | None:
    """Return why an answer isn't the learner's own work, as a message and a source line, or None.

    Args:
        exercise: The exercise that it is an answer to.
        source: The answer's source. If it can't be parsed, there is no objection.
        copies: Whether to object to copies of the kit's own answers. False when the kit verifies itself.
    """
    tree = _tree(source)
    if tree is None:
        return None
    allowed = _from_library(exercise.text("starter.py")) | CLOCKS
    for line, module, name in _imports(tree):
        words = _import_objection(module, name, allowed)
        if words:
            text = lines_of(source)[line - 1].strip() if line <= len(lines_of(source)) else ""
            return words, SourceLine(line, "", text)
    if copies and _is_the_kits_own(exercise, tree):
        return "This is the kit's own solution, perhaps with other names. Write your own; the hints help.", None
    return None


def _import_objection(module: str, name: str, allowed: set[str]) -> str:
    """Return what's wrong with importing this name from this module; empty if nothing is."""
    top = module.partition(".")[0]
    if top == KIT:
        return "The answer opens the exercise's own files. Write your own; the hints help."
    if top == LIBRARY and (module not in {LIBRARY, f"{LIBRARY}.clock"} or name not in allowed):
        return f"Build it yourself: from {LIBRARY} you can import only {', '.join(sorted(allowed))}."
    return ""


def _imports(tree: ast.AST) -> Iterator[tuple[int, str, str]]:
    """Yield (line, module, imported name or "") for each import that could run during grading."""
    for node in _outside_main(tree):
        match node:
            case ast.Import():
                for alias in node.names:
                    used = _attributes_used(tree, alias.asname or alias.name) if alias.name == LIBRARY else [""]
                    yield from ((node.lineno, alias.name, name) for name in used)
            case ast.ImportFrom(level=0, module=str(module)):
                yield from ((node.lineno, module, alias.name) for alias in node.names)
            case ast.Call(
                func=ast.Name(id=called) | ast.Attribute(attr=called), args=[ast.Constant(str(module)), *_]
            ):
                of_ours = module.partition(".")[0] in {LIBRARY, KIT}
                if called in LOADERS or (called in {"get", "pop"} and of_ours):
                    yield node.lineno, module, ""
            case ast.Subscript(slice=ast.Constant(str(module))) if module.partition(".")[0] in {LIBRARY, KIT}:
                yield node.lineno, module, ""  # out of sys.modules


def _outside_main(tree: ast.AST) -> Iterator[ast.AST]:
    """Yield all nodes except a demo under `if __name__ == "__main__"`, which the grader never runs."""
    nodes = [tree]
    for node in nodes:  # the list grows
        yield node
        if isinstance(node, ast.If) and _is_main_guard(node.test):
            nodes += node.orelse
        else:
            nodes += ast.iter_child_nodes(node)


def _is_main_guard(test: ast.expr) -> bool:
    match test:
        case ast.Compare(ast.Name("__name__"), [ast.Eq()], [ast.Constant("__main__")]):
            return True
    return False


def _attributes_used(tree: ast.AST, module: str) -> list[str]:
    """Return the names that the code takes from an imported module; "" stands for the module as a whole."""
    nodes = list(ast.walk(tree))
    taken = {id(node.value): node.attr for node in nodes if isinstance(node, ast.Attribute)}
    uses = [taken.get(id(node), "") for node in nodes if isinstance(node, ast.Name) and node.id == module]
    return uses or [""]


@lru_cache(maxsize=16)
def _from_library(starter: str) -> set[str]:
    return {name for _, module, name in _imports(parse(starter)) if module == LIBRARY}


def _is_the_kits_own(exercise: Exercise, tree: ast.Module) -> bool:
    paths = [exercise.folder / "solution.py", *exercise.alternatives()]
    own_trees = [parse(path.read_text(encoding="utf-8")) for path in paths]
    # Counting is much quicker than normalising, and rules out nearly all.
    size = _count_statements(tree)
    alike = [own for own in own_trees if _count_statements(own) == size]
    if not alike:
        return False
    shape = normalised(tree)
    return shape is not None and shape in map(normalised, alike)


def _count_statements(tree: ast.Module) -> int:
    """Count a module's statements, nested ones too, without docstrings and `else` or `except` parts."""
    found = [step for step in tree.body if not _is_text(step)]
    for step in found:  # the list grows, so nested blocks are counted too
        found += [inner for inner in getattr(step, "body", ()) if not _is_text(inner)]
    return len(found)


def _tree(source: str) -> ast.Module | None:
    try:
        return parse(source)
    except UNREADABLE:
        return None


def shape_of(source: str) -> str | None:
    """Return source code in the normal form of `normalised`, or None if it can't be parsed."""
    tree = _tree(source)
    return None if tree is None else normalised(tree)


def normalised(tree: ast.Module) -> str | None:
    r"""Dump a syntax tree without docstrings and type hints, and with numbered names, to detect copied code.

    >>> shape = normalised(parse("def f(x: int) -> int:\n    return x + 1"))
    >>> shape == normalised(parse("def g(n):  # better\n    'Add one.'\n    return n + 1"))
    True
    >>> shape == normalised(parse("def g(n):\n    return n + 2"))
    False
    """
    try:
        return ast.dump(_Normaliser().visit(tree))
    except UNREADABLE:  # nested deeper than any sane text
        return None


class _Normaliser(ast.NodeTransformer):
    """Replaces names with numbers, and removes docstrings and type annotations."""

    def __init__(self) -> None:
        self._numbers: dict[str, str] = {}

    def generic_visit(self, node: ast.AST) -> ast.AST:
        for field in ("name", "id", "arg", "attr"):
            value = getattr(node, field, None)
            if isinstance(value, str):
                setattr(node, field, self._numbers.setdefault(value, f"n{len(self._numbers)}"))
        for field in ("annotation", "returns"):
            if getattr(node, field, None) is not None:
                setattr(node, field, ast.Constant(None) if isinstance(node, ast.AnnAssign) else None)
        body = getattr(node, "body", None)
        if isinstance(body, list):
            setattr(node, "body", [step for step in body if not _is_text(step)])  # noqa: B010  not every node has one
        return super().generic_visit(node)


def _is_text(step: ast.AST) -> bool:
    return isinstance(step, ast.Expr) and isinstance(step.value, ast.Constant)
