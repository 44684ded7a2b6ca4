"""Defines an answer's classes and functions in the notebook's kernel, so that later cells can call them.

`magic.py` calls `define_answer_in_kernel` after it has checked a `%%exercise` cell. The answer runs in a
namespace of its own, and its names are then copied into the notebook's. A name that the notebook has imported
is left alone: an answer called `JobQueue` mustn't replace the one that the lesson's other cells use.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import ModuleType
from typing import Any

from lesson.browser import limit_answer_run_time

_MISSING = object()
"""The default for looking up a variable, whose value can be None."""

_DEFINED: dict[str, object] = {}
"""The notebook's names that answers have defined, with their values. A later answer can replace these."""


def define_answer_in_kernel(shell: Any, source: str, file: Path) -> str:
    """Run an answer, and copy its top-level names into the notebook.

    Names that the notebook has imported stay unchanged. Return a note that lists those names, or "".
    """
    notebook = shell.user_ns
    not_copied = []
    for name, value in _run_answer(shell, source, file).items():
        if name.startswith("__") or notebook.get(name, _MISSING) is value:
            continue
        if _is_imported(name, notebook):
            not_copied.append(name)
        else:
            notebook[name] = value
            _DEFINED[name] = value
    if not not_copied:
        return ""
    names = ", ".join(not_copied)
    return f"Other cells still use the imported versions of these names, not your own: {names}.\n\n"


def _run_answer(shell: Any, source: str, file: Path) -> dict[str, Any]:
    """Run an answer as a program, and return its variables.

    If the answer raises an error, show the traceback, and return the variables defined so far.
    """
    namespace: dict[str, Any] = {"__name__": "__main__", "__file__": str(file)}
    # The shell's cache keeps these lines for tracebacks, also after the file has changed.
    cached_name = shell.compile.cache(source)
    try:
        with _allow_imports_from(file.parent), limit_answer_run_time(file):
            code = compile(source, cached_name, "exec", dont_inherit=True)
            exec(code, namespace)  # noqa: S102 - the learner's cell
    except SystemExit:  # a demo can end with it
        pass
    except (Exception, KeyboardInterrupt):  # the report still has to appear
        shell.showtraceback()
    return namespace


def _is_imported(name: str, notebook: dict[str, Any]) -> bool:
    """Return whether a notebook's variable holds a module, or something imported from a module."""
    if name not in notebook or notebook[name] is _DEFINED.get(name, _MISSING):
        return False
    value = notebook[name]
    if isinstance(value, ModuleType):
        return True
    if callable(value):
        return getattr(value, "__module__", "__main__") != "__main__"
    # A constant doesn't know where it's from, so look for a module that has it under this name.
    namespaces = (getattr(module, "__dict__", {}) for module in list(sys.modules.values()))
    return any(other is not notebook and other.get(name, _MISSING) is value for other in namespaces)


@contextmanager
def _allow_imports_from(answers: Path) -> Iterator[None]:
    """Let an answer import the learner's other modules from the folder `answers`.

    The modules are unloaded afterward, so each run reads them again, as the check does.
    """
    before = set(sys.modules)
    sys.path.append(str(answers))
    try:
        yield
    finally:
        sys.path.remove(str(answers))
        for name in set(sys.modules) - before:
            if Path(getattr(sys.modules[name], "__file__", None) or "").is_relative_to(answers):
                del sys.modules[name]
