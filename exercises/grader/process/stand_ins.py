"""Replaces the debugging calls that a learner may leave in: `display()`, `breakpoint()` and `set_trace()`.

Like `print`, these cost no points. IPython itself isn't imported: it may be missing, and it loads too slowly.
"""

import builtins
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from types import ModuleType
from typing import Any

Replacement = tuple[dict[str, Any], str, object]
"""A namespace, a name in it, and the value that this name is to get."""

_DEBUGGERS = ("ipdb", "pudb", "IPython.core.debugger")
REAL_SETTRACE = sys.settrace  # bound before an exercise with threads replaces it


def build_debug_stand_ins(source: str, at_breakpoint: Callable[..., None]) -> list[Replacement]:
    """Return the patches that make `display` calls and breakpoints in `source` harmless.

    Once they are applied, every kind of breakpoint calls `at_breakpoint`.
    """
    replacements: list[Replacement] = [
        (vars(sys), "breakpointhook", at_breakpoint),
        (vars(builtins), "display", getattr(builtins, "display", _display)),
    ]
    if "set_trace" in source:
        import pdb  # noqa: PLC0415, T100  slow to load, and few answers need it

        replacements.append((vars(pdb), "set_trace", at_breakpoint))

    for name, module in _build_fake_modules(at_breakpoint).items():
        package = name.partition(".")[0]
        if package in source and package not in sys.modules:
            replacements.append((sys.modules, name, module))
    return replacements


@contextmanager
def replace_temporarily(replacements: Iterable[Replacement]) -> Iterator[None]:
    """Apply the replacements during the `with` block, and restore the original values afterward."""
    with ExitStack() as undo:
        for namespace, name, stand_in in replacements:
            undo.callback(restore_name, namespace, name, namespace.get(name))
            namespace[name] = stand_in
        yield


def restore_name(namespace: dict[str, Any], name: str, value: object) -> None:
    """Set a name in a namespace back to `value`, or remove the name if `value` is None."""
    if value is None:
        namespace.pop(name, None)
    else:
        namespace[name] = value


def _build_fake_modules(at_breakpoint: Callable[..., None]) -> dict[str, ModuleType]:
    """Build fake modules for IPython's `display` and for third-party debuggers."""
    names = ("IPython", "IPython.core", "IPython.display", *_DEBUGGERS)
    modules = {name: ModuleType(name) for name in names}
    for name, module in modules.items():
        parent, _, attribute = name.rpartition(".")
        if parent:
            setattr(modules[parent], attribute, module)
    for name in _DEBUGGERS:
        vars(modules[name]).update(set_trace=at_breakpoint)
    vars(modules["IPython.display"]).update(display=_display, clear_output=lambda **_: None)
    vars(modules["IPython.display"]).update(
        HTML=_return_unchanged, JSON=_return_unchanged, Markdown=_return_unchanged
    )
    return modules


def _display(*values: object, **_: object) -> None:
    for value in values:
        sys.stdout.write(f"{value!r}\n")


def _return_unchanged(data: object = None, **_: object) -> object:
    return data
