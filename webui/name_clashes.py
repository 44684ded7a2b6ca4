"""Finds packages in a user's project that have the same name as one of the kit's.

A process can import only one package of each name.
"""

import sys
from pathlib import Path

_KIT_PACKAGES = ("exercises", "webui")


def describe_name_clashes(error: BaseException | None = None) -> list[str]:
    """Return a message for each package or module on the import path that clashes with one of the kit's.

    A folder without `__init__.py` can hold anything, so it counts only if `error` is a failed import from it.
    """
    failed_package = error.name.partition(".")[0] if isinstance(error, ImportError) and error.name else None
    messages = []
    for folder in dict.fromkeys(Path(entry).resolve() for entry in sys.path):
        if _has_matching_path(folder, "jobqueue/core.py"):  # the kit itself, or another copy of it
            continue
        names = [
            name
            for name in _KIT_PACKAGES
            if _has_matching_path(folder, f"{name}.py")
            or _has_matching_path(folder, name if name == failed_package else f"{name}/__init__.py")
        ]
        messages += [
            f"Your {name!r} in {folder} clashes with jobkit's own package {name!r}, and Python can import "
            "only one of them. Rename yours, or run jobqueue.Worker from a script of your own."
            for name in names
        ]
    return messages


def _has_matching_path(folder: Path, pattern: str) -> bool:
    try:
        return any(folder.glob(pattern))
    except OSError:  # Python can't import from a folder that it can't read, either
        return False
