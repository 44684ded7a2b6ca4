"""Imports a user's module for its handlers or its queue, and explains any import failure."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from pathlib import Path
from types import ModuleType

from jobqueue.arguments import error_text
from jobqueue.wording import masked
from jobqueue.worker.handler_calls import traceback_of
from webui.name_clashes import describe_name_clashes


class HandlersError(Exception):
    """A user's module, or its handlers, couldn't be loaded. The message says why.

    Attributes:
        traceback: where the module's import failed; empty if it didn't.
    """

    def __init__(self, message: str, traceback: str = "") -> None:
        super().__init__(message)
        # It quotes the module's source, where a store's URL can have a password.
        self.traceback = "\n".join(masked(line) for line in traceback.split("\n"))


def import_user_module(module: str) -> ModuleType:
    """Import a user's module, which can also be in the current directory.

    Raise `HandlersError` if the import fails.
    """
    if "/" in module or "\\" in module:
        raise HandlersError("pass the module's import name, not its path: for shop/tasks.py, write shop.tasks")
    folder = str(Path.cwd())
    if folder not in sys.path:  # an installed command does not look there by itself
        sys.path.insert(0, folder)
    try:
        return import_module(module)
    except ModuleNotFoundError as error:
        # What is missing can be the module or a package above it, or else something that it imports.
        if error.name and f"{module}.".startswith(f"{error.name}."):
            raise HandlersError(f"no module {error.name!a} in {folder} or in the installed packages") from error
        raise HandlersError(
            f"{module} needs {error.name!a}, which is not installed", traceback_of(error)
        ) from error
    except (Exception, SystemExit) as error:  # whatever the module does when it is imported
        raise HandlersError(f"{module} can't be imported: {error_text(error)}", traceback_of(error)) from error


@contextmanager
def explain_name_clashes() -> Iterator[None]:
    """Extend a `HandlersError` from the block with the user's packages that jobkit's packages shadow."""
    try:
        yield
    except HandlersError as error:
        clashes = describe_name_clashes(error.__cause__)
        if not clashes:
            raise
        # "Not installed" would be wrong for a module that is only hidden.
        problem = error.__cause__ if isinstance(error.__cause__, ModuleNotFoundError) else error
        raise HandlersError(f"{problem}. {' '.join(clashes)}", error.traceback) from error
