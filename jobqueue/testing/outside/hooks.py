"""Wraps libraries' functions for the duration of one search, and restores them afterwards.

The crash test runs a user's test many times, and injects faults such as a crash or a lost reply. All runs of
one test are a *search*, and `Testbed.active` is the state of the run in progress. The test starts its jobs with
`trial.run`.

A hook is a wrapper of ours in place of a library's function. Each module in auto/libraries/ has an `install`
that calls `wrap`. After `hooks.wrap(Session, "send", wrapper)`, a job's `session.send(request)` becomes
`wrapper(testbed, real_send, session, request)`. Between runs, and inside `hooks_off()`, it goes straight
through.
"""

import importlib.util
import sys
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from functools import partial, wraps
from importlib.machinery import ModuleSpec
from types import ModuleType, SimpleNamespace
from typing import TYPE_CHECKING, Any, NamedTuple

from jobqueue.testing.outside.findings import Findings
from jobqueue.testing.outside.hooks_off import hooks_are_on, hooks_off
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.run_queue import Job

if TYPE_CHECKING:
    from jobqueue.testing.workers.fault_errors import FaultErrors

Wrapper = Callable[..., Any]
"""A function that replaces a library's; it gets the testbed, the real function and the call's arguments."""

Adapter = Callable[[Testbed, Any, int], list[Job] | None]
"""Converts an argument of `trial.run`, given its number, if it's a job of one library; else returns None."""

_SEARCH_LOCK = threading.RLock()  # the wrappers are global, so only one search can run at a time
_MISSING = object()


class _Hook(NamedTuple):
    """The arguments of one call of `Hooks.wrap`."""

    holder: Any  # a class or a module
    name: str
    wrapper: Wrapper
    any_thread: bool


class Hooks:
    """Installs and removes the wrappers around libraries' functions for one crash test.

    Attributes:
        findings: what the runs share. Its `cleanup` is closed when the search ends, and removes the hooks.
        auto: whether the test has `crash_test(auto=True)`, for which some libraries need more hooks.
        errors: for each library, what an error and a lost reply raise. `trial.watch` uses them too.
        adapters: one for each queue library, to convert its jobs, such as Celery's signatures.
        before_run: functions that `trial.run` calls first, with the testbed.
    """

    def __init__(self, findings: Findings) -> None:
        self.findings = findings
        self.auto = findings.auto
        self.errors: dict[str, FaultErrors] = {}
        self.adapters: list[Adapter] = []
        self.before_run: list[Callable[[Testbed], object]] = []
        # Both dicts are keyed by the class or module, and the function's name.
        self._hooks: dict[tuple[Any, str], _Hook] = {}
        self._stand_ins: dict[tuple[Any, str], object] = {}  # the function that `wrap` has put there

    @contextmanager
    def installed(self, libraries: Mapping[str, str]) -> Iterator[None]:
        """Hook the supported libraries for the duration of the block.

        A library that isn't imported yet is hooked when the test or a job imports it.

        Args:
            libraries: for each library's module, the module of ours that has its `install`.
        """
        with _SEARCH_LOCK, self.findings.cleanup as cleanup:
            watcher = _ImportWatcher(
                libraries, on_import=lambda name: self._install_library_hooks(name, libraries[name])
            )
            for name in libraries:
                if sys.modules.get(name) is not None:
                    watcher.imported(name)
            sys.meta_path.insert(0, watcher)
            cleanup.callback(sys.meta_path.remove, watcher)
            yield

    def wrap(self, holder: Any, name: str, wrapper: Wrapper, *, any_thread: bool = False) -> None:
        """Send the test's and the jobs' calls of a function or method through `wrapper`.

        A call from any other thread goes straight through, and `Testbed.check_caller` can report it as I/O that
        no fault reaches. With `any_thread` it goes to the wrapper like any other.
        """
        if (holder, name) not in self._hooks:
            hook = _Hook(holder, name, wrapper, any_thread)
            stand_in = _build_stand_in(hook)
            self.replace(holder, name, stand_in)
            self._stand_ins[holder, name] = stand_in
            self._hooks[holder, name] = hook

    def replace(self, holder: Any, name: str, value: object, until: ExitStack | None = None) -> None:
        """Temporarily set an attribute of a class or a module.

        The old value is restored when the `ExitStack` in `until` closes, or by default when the crash test
        ends.
        """
        old = vars(holder).get(name, _MISSING)
        undo = partial(delattr, holder, name) if old is _MISSING else partial(setattr, holder, name, old)
        setattr(holder, name, value)
        (until or self.findings.cleanup).callback(undo)

    @contextmanager
    def rewrapped(self) -> Iterator[None]:
        """Wrap again, during the block, each hooked function that the test has replaced with its own patch.

        For example, requests-mock patches a hooked function.
        """
        with ExitStack() as block:
            for (holder, name), hook in list(self._hooks.items()):
                if getattr(holder, name) is not self._stand_ins[holder, name]:
                    self.replace(holder, name, _build_stand_in(hook), until=block)
            yield

    def _install_library_hooks(self, library: str, our_module: str) -> None:
        """Import the crash test's module for a library, and call its `install` function.

        If that fails, record the library in `findings.missing_hooks`.
        """
        try:
            with hooks_off():
                importlib.import_module(our_module).install(self)
        except Exception as error:
            # That matters only if a job uses the library, and probe.py notices whether one does.
            problem = f"this version of {library} lacks a hook that the crash test needs ({error})"
            self.findings.missing_hooks[library] = problem


def _build_stand_in(hook: _Hook) -> Callable[..., Any]:
    """Return a replacement for a hooked function, which sends the calls during a run to the hook's wrapper."""
    real = getattr(hook.holder, hook.name)
    dotted_name = f"{hook.holder.__name__}.{hook.name}"

    @wraps(real)
    def call(*args: Any, **kwargs: Any) -> Any:
        testbed = Testbed.active
        if testbed is not None and hooks_are_on() and (hook.any_thread or testbed.check_caller(dotted_name)):
            return hook.wrapper(testbed, real, *args, **kwargs)
        return real(*args, **kwargs)

    return call


class _ImportWatcher:
    """An import finder that calls `on_import` once for each of the given modules, after it's imported.

    A test or a job can import a library in the middle of a search. It can't be imported in advance: it may be
    slow, or not installed. So this finder is in `sys.meta_path`, which Python asks about each new module.
    """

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
