"""Defines an answer's classes and functions in the notebook's kernel, so that later cells can call them."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import ModuleType
from typing import Any

_MISSING = object()
"""The default for looking up a variable, whose value can be None."""

_DEFINED: dict[str, object] = {}
"""The notebook's names that answers have defined, with their values. A later answer can replace these."""


def define(shell: Any, source: str, file: Path) -> str:
    """Run an answer, and copy its names into the notebook. Return a note on imported names left unchanged.

    The answer has names of its own, as it has in the check. So its functions find its own `JobQueue`, even
    where the notebook keeps the one that it imported.
    """
    names: dict[str, Any] = {"__name__": "__main__", "__file__": str(file)}
    # The shell's cache keeps these lines for tracebacks, also after the file has changed.
    cached_name = shell.compile.cache(source)
    try:
        with _importing_from(file.parent):
            exec(compile(source, cached_name, "exec", dont_inherit=True), names)  # noqa: S102 - the learner's cell
    except SystemExit:  # a demo can end with it
        pass
    except (Exception, KeyboardInterrupt):  # the report still has to appear
        shell.showtraceback()

    kept = []  # names whose imported value the notebook keeps
    for name, value in names.items():
        if name.startswith("__") or shell.user_ns.get(name, _MISSING) is value:
            continue
        if _is_imported(name, shell.user_ns):
            kept.append(name)
        else:
            shell.user_ns[name] = _DEFINED[name] = value
    if not kept:
        return ""
    return f"In this notebook, these names keep what it imported, and not your answer's: {', '.join(kept)}.\n\n"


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
    homes = (getattr(module, "__dict__", {}) for module in list(sys.modules.values()))
    return any(home is not notebook and home.get(name, _MISSING) is value for home in homes)


@contextmanager
def _importing_from(answers: Path) -> Iterator[None]:
    """Let the answer import the learner's modules beside it. They're read afresh each time, as in the check."""
    before = set(sys.modules)
    sys.path.append(str(answers))
    try:
        yield
    finally:
        sys.path.remove(str(answers))
        for name in set(sys.modules) - before:
            if Path(getattr(sys.modules[name], "__file__", None) or "").is_relative_to(answers):
                del sys.modules[name]
