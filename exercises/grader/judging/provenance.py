"""Decides whether an answer is the learner's own work, without running it.

It finds only the obvious cases: an import that does the task's work, and a copy of the solution, even
with other names and comments. Anyone who wants to get around it can. It is no sandbox and no search for
plagiarism; it keeps learners from fooling themselves.
"""

import ast
from collections import deque
from collections.abc import Iterator
from functools import lru_cache
from typing import NamedTuple

from exercises.course import OWN_QUEUE
from exercises.grader.judging.answers import KIT_QUEUE_MARK
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.copies import is_copy
from exercises.grader.judging.records import SourceLine
from exercises.syntax import UNREADABLE, get_unqualified_name, parse, split_lines

LIBRARY = "jobqueue"
KIT = "exercises"
EXAMPLES = "exercises.examples"  # what the examples in a task import
CLOCKS = frozenset({"ManualClock", "SystemClock", "TimeSource"})  # they do none of any task's work
LOADERS = {"__import__", "import_module", "find_spec", "run_module"}
WHOLE_MODULE = ""  # in place of an imported name
COPIED = (
    "This is the exercise's solution, perhaps with different names. Write your own code, and use the hints if "
    "you get stuck."
)


class Objection(NamedTuple):
    """Why an answer isn't the learner's own work."""

    reason: str
    line: SourceLine | None = None


class _Import(NamedTuple):
    line: int
    module: str
    name: str = WHOLE_MODULE


def find_borrowed_code(exercise: Exercise, source: str, *, is_learners: bool = True) -> Objection | None:
    """Return why an answer isn't the learner's own work, or None.

    Args:
        exercise: The exercise that it is an answer to.
        source: The answer's source. If it can't be parsed, there is no objection.
        is_learners: Whether to object to copies of the solutions. False when the kit verifies itself.
    """
    try:
        tree = parse(source)
    except UNREADABLE:
        return None

    allowed_names = _find_jobqueue_imports(exercise.text("starter.py")) | CLOCKS
    for found in _find_imports(tree):
        if reason := _describe_forbidden_import(found, allowed_names):
            lines = split_lines(source)
            text = lines[found.line - 1].strip() if found.line <= len(lines) else ""
            return Objection(reason, SourceLine(found.line, "", text))

    if is_learners and is_copy(
        source, (path.read_text(encoding="utf-8") for path in exercise.list_solutions())
    ):
        return Objection(COPIED)
    if is_kit_queue_for_part_one(exercise, source):
        return Objection(
            "This file began as jobkit's finished queue, so it counts only for part two (your_queue_grows)."
        )
    return None


def is_kit_queue_for_part_one(exercise: Exercise, source: str) -> bool:
    """Return whether the exercise is part one, and the source began as the kit's solution to it."""
    return exercise.id == OWN_QUEUE and KIT_QUEUE_MARK in source


def _describe_forbidden_import(found: _Import, allowed_names: set[str]) -> str | None:
    package = _get_top_level_package(found.module)
    if EXAMPLES in {found.module, f"{found.module}.{found.name}"}:
        return (
            f"{EXAMPLES} is only for trying out your code, so it can't be imported during a check. Remove the "
            'import and the code that uses it, or indent both under if __name__ == "__main__":'
        )
    if package == KIT:
        return (
            "Your code opens the exercise's own files, which isn't allowed. Write your own code, and use the "
            "hints if you get stuck."
        )
    is_allowed = found.module in {LIBRARY, f"{LIBRARY}.clock"} and found.name in allowed_names
    if package == LIBRARY and not is_allowed:
        return f"Write this yourself. From {LIBRARY}, you can import only {', '.join(sorted(allowed_names))}."
    return None


@lru_cache(maxsize=16)
def _find_jobqueue_imports(starter: str) -> set[str]:
    return {found.name for found in _find_imports(parse(starter)) if found.module == LIBRARY}


def _find_imports(tree: ast.AST) -> Iterator[_Import]:
    """Yield each import that could run during grading, including dynamic ones such as `import_module`."""
    for node in _walk_without_main_block(tree):
        match node:
            case ast.Import():  # import jobqueue
                for alias in node.names:
                    if alias.name == LIBRARY:
                        used = _find_attributes_used(tree, alias.asname or alias.name)
                        yield from (_Import(node.lineno, LIBRARY, name) for name in used)
                    else:
                        yield _Import(node.lineno, alias.name)
            case ast.ImportFrom(level=0, module=str(module)):  # from jobqueue import JobQueue
                yield from (_Import(node.lineno, module, alias.name) for alias in node.names)
            case ast.Call(args=[ast.Constant(str(module)), *_]):
                called = get_unqualified_name(node.func)
                # As in `import_module("jobqueue")` or `sys.modules.get("jobqueue")`.
                if called in LOADERS or (called in {"get", "pop"} and _is_jobkit_module(module)):
                    yield _Import(node.lineno, module)
            case ast.Subscript(slice=ast.Constant(str(module))) if _is_jobkit_module(
                module
            ):  # sys.modules["jobqueue"]
                yield _Import(node.lineno, module)


def _is_jobkit_module(module: str) -> bool:
    return _get_top_level_package(module) in {LIBRARY, KIT}


def _get_top_level_package(module: str) -> str:
    return module.partition(".")[0]


def _walk_without_main_block(tree: ast.AST) -> Iterator[ast.AST]:
    """Like `ast.walk`, but skip a demo under `if __name__ == "__main__"`, which the grader never runs."""
    waiting = deque([tree])
    while waiting:
        node = waiting.popleft()
        yield node
        match node:
            case ast.If(test=ast.Compare(ast.Name("__name__"), [ast.Eq()], [ast.Constant("__main__")])):
                waiting += node.orelse
            case _:
                waiting += ast.iter_child_nodes(node)


def _find_attributes_used(tree: ast.AST, module: str) -> list[str]:
    """Return the attribute names that the code reads from a module.

    Any other use of the module, or no use at all, is returned as `WHOLE_MODULE`.

    >>> _find_attributes_used(parse("clock = jobqueue.ManualClock(); show(jobqueue)"), "jobqueue")
    ['', 'ManualClock']
    """
    attribute_of: dict[ast.expr, str] = {
        node.value: node.attr for node in ast.walk(tree) if isinstance(node, ast.Attribute)
    }
    uses = [node for node in ast.walk(tree) if isinstance(node, ast.Name) and node.id == module]
    return [attribute_of.get(use, WHOLE_MODULE) for use in uses] or [WHOLE_MODULE]
