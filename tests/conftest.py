"""What all tests share: which of them `make test` runs, golden files, and how examples are drawn."""

from __future__ import annotations

import gc
import os
import sys
import threading
from collections import Counter
from functools import partial
from importlib.util import find_spec
from typing import TYPE_CHECKING

import pytest

from exercises.grader.process.interpreter import count_usable_processors
from jobqueue.installation import PLAIN_COMMANDS
from tests import children, passed_checks, patience, tiers
from tests.missing_tools import MissingTools, ModuleWithTools

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

# jsonschema takes it for the formats of addresses where it is there, and nobody here checks those. It builds 38
# parsers when it is imported: four seconds in each process that reads a notebook.
sys.modules["rfc3987_syntax"] = None  # type: ignore[assignment]  # so that importing it fails, as if it were absent

# The tests' own clients talk to servers on this machine, whatever proxy the user has.
for _name in ("no_proxy", "NO_PROXY"):
    os.environ[_name] = ",".join(filter(None, [os.environ.get(_name), "127.0.0.1", "localhost"]))

# Expected texts name `jobkit` and `make` on every system. test_printed_commands.py tests the other forms.
os.environ[PLAIN_COMMANDS] = "1"

# With thousands of tests in memory, looking for garbage as often as Python usually does takes much of the time.
gc.set_threshold(50_000)


@pytest.hookimpl(tryfirst=True)  # before xdist reads its options
def pytest_cmdline_main(config: pytest.Config) -> None:
    """Let plain `pytest` run what `make test` runs. A path, `-m`, `-k` or `--rewrite` also gets slow tests."""
    arguments = config.invocation_params.args
    has_path = config.args_source is pytest.Config.ArgsSource.ARGS
    has_filter = any(argument.startswith(("-m", "-k", "--rewrite")) for argument in arguments)
    if not has_path and not has_filter and config.option.markexpr == "not long":
        config.option.markexpr = "not long and not slow"
    is_xdist_worker = hasattr(config, "workerinput")
    if not arguments and config.pluginmanager.hasplugin("xdist") and not is_xdist_worker:
        config.option.numprocesses = "auto"
        config.option.dist = "loadfile"
        config.option.loadscopereorder = False


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Start with the workers' tests. Those mostly wait, so at the end they'd leave the processors idle."""
    items.sort(key=lambda item: item.path.parent.name != "worker")


def pytest_pycollect_makemodule(module_path: Path, parent: pytest.Collector) -> pytest.Module:
    """Skip a test file if its tool is missing."""
    return ModuleWithTools.from_parent(parent, path=module_path)


def pytest_collection_finish() -> None:
    """Keep the garbage collector away from modules and tests, which stay until the end."""
    gc.collect()
    gc.freeze()


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    """Add the flags. Golden files are rewritten only when somebody asks for it."""
    # pyproject.toml turns these plugins off, for a learner's answers.
    for package, plugin in {"hypothesis": "hypothesispytest", "playwright": "playwright"}.items():
        if find_spec(package):
            pluginmanager.unblock(plugin)
            pluginmanager.load_setuptools_entrypoints("pytest11", plugin)
    parser.addoption("--need-tools", action="store_true", help="fail if a test file's tool isn't installed")
    parser.addoption(
        "--rewrite",
        action="store_true",
        help="write all golden files anew; then read the difference before you keep it",
    )


def pytest_configure(config: pytest.Config) -> None:
    """Register our plugins, pass `--rewrite` on to xdist's processes, and say how examples are drawn."""
    config.pluginmanager.register(MissingTools(config))
    config.pluginmanager.register(children)
    config.pluginmanager.register(patience)
    config.pluginmanager.register(passed_checks)
    config.pluginmanager.register(tiers)
    if config.getoption("--rewrite"):
        os.environ["JOBKIT_WRITE_GOLDEN"] = "1"
    if config.pluginmanager.has_plugin("hypothesispytest"):
        from hypothesis import HealthCheck, settings  # noqa: PLC0415 - it may not be installed

        # The same examples each time: a failure shows on every machine. A busy one draws them slowly.
        steady = settings(derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow])
        settings.register_profile("steady", steady)
        settings.load_profile("steady")


@pytest.hookimpl(optionalhook=True)  # also with `-p no:xdist`
def pytest_xdist_auto_num_workers() -> int:
    """Return for `-n auto` one more than there are processors: many tests wait for a browser or a server."""
    return count_usable_processors() + 1


def pytest_report_collectionfinish(config: pytest.Config, items: list[pytest.Item]) -> list[str]:
    """Before heavy runs, say what each is: minutes may pass without a dot."""
    if config.getoption("markexpr") != "long":
        return []
    cases = Counter((item.nodeid.partition("[")[0], _rule(item)) for item in items)
    return [f"{count} x {test}: {rule}".removesuffix(": ") for (test, rule), count in cases.items()]


def _rule(item: pytest.Item) -> str:
    """Return the first line of a test's docstring."""
    return (getattr(getattr(item, "function", None), "__doc__", None) or "").partition("\n")[0]


@pytest.fixture
def rewrite() -> bool:
    """Return whether golden files are to be rewritten."""
    return bool(os.environ.get("JOBKIT_WRITE_GOLDEN"))


@pytest.fixture(scope="session", autouse=True)
def no_developers_settings() -> None:
    """A test's commands must not use the store, or pytest's flags, that a developer has exported."""
    os.environ.pop("PYTEST_ADDOPTS", None)
    os.environ.pop("JOBKIT_DB", None)


@pytest.fixture(scope="module", autouse=True)
def no_revision_left() -> Iterator[None]:
    """Wait for the checks that a page has begun. They would meet a later file's patches, such as IN_BROWSER."""
    yield
    for thread in threading.enumerate():
        if thread.name == "revision":
            thread.join(patience.PATIENCE)


@pytest.fixture
def no_board(monkeypatch: pytest.MonkeyPatch) -> None:
    """Whatever else runs on this machine: no board is at the address that reports name."""
    monkeypatch.setenv("JOBKIT_BOARD", "http://127.0.0.1:9/")


@pytest.fixture(scope="session", autouse=True)
def templates_compiled_once(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Hundreds of tests start a board of their own, and most of that time would go into its templates."""
    with pytest.MonkeyPatch.context() as patch:
        if "flask" in sys.modules:  # the tests of the core don't import it
            from flask.templating import Environment  # noqa: PLC0415
            from jinja2 import FileSystemBytecodeCache  # noqa: PLC0415

            compiled = FileSystemBytecodeCache(str(tmp_path_factory.mktemp("templates")))
            with_cache = partial(Environment, bytecode_cache=compiled)
            patch.setattr("flask.Flask.jinja_environment", staticmethod(with_cache))
        yield


@pytest.fixture(scope="session", autouse=True)
def quick_lessons(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """A lesson's page runs no cells, and a lesson starts no other queue, unless a test asks for that."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("JOBKIT_COMPARE", "recorded")
        if "webui.app" in sys.modules:  # the tests of the core don't import Flask
            folder = tmp_path_factory.mktemp("data")
            patch.setattr("webui.app.read_cached_outputs", lambda _: {})
            patch.setattr("webui.reading.outputs.prepare_user_data_folder", lambda: folder)
        yield
