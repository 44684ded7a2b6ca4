"""Calls a function right after a library has been imported, so that hooks.py can hook it at that moment.

A test or a job can import a library in the middle of a search. It can't be imported in advance: it may be
slow, or not installed. So `ImportWatcher` is a finder in `sys.meta_path`, which Python asks about each new
module.
"""

import importlib.util
from collections.abc import Callable, Iterable
from importlib.machinery import ModuleSpec
from types import ModuleType, SimpleNamespace


class ImportWatcher:
    """An import finder that calls `on_import` once for each of the given modules, after it's imported."""

    def __init__(self, modules: Iterable[str], on_import: Callable[[str], None]) -> None:
        self._waiting = set(modules)
        self._on_import = on_import

    def imported(self, name: str) -> None:
        """Call `on_import` for a module that has been imported, at most once for each module."""
        if name in self._waiting:
            self._waiting.remove(name)
            self._on_import(name)

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        """Return a watched module's spec, with a loader that calls `imported` after running the module."""
        if name not in self._waiting:
            return None
        self._waiting.remove(name)  # the next line asks all finders, this one too
        spec = importlib.util.find_spec(name)
        self._waiting.add(name)  # it isn't imported yet, and somebody may only be asking whether it's installed
        if spec is None or (loader := spec.loader) is None:
            return spec

        def exec_module_and_notify(module: ModuleType) -> None:
            module.__loader__ = spec.loader = loader  # the library sees only its real loader
            loader.exec_module(module)
            self.imported(name)

        spec.loader = SimpleNamespace(create_module=loader.create_module, exec_module=exec_module_and_notify)  # type: ignore[assignment]
        return spec
