"""The folder in which jobkit keeps a user's queue, tokens and records of running boards."""

import os
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from exercises.system.files import PRIVATE_FOLDER_MODE, make_private_folder


def prepare_user_data_folder() -> Path:
    """Return this user's data folder, after creating it if needed and closing it to other users."""
    folder = get_user_data_folder(sys.platform, os.environ, Path.home())
    with suppress(OSError):  # most commands work with a read-only home folder
        make_private_folder(folder)
        folder.chmod(PRIVATE_FOLDER_MODE)
    return folder


def get_user_data_folder(platform: str, environment: Mapping[str, str], home: Path) -> Path:
    """Return the platform's per-user data folder for jobkit.

    >>> get_user_data_folder("linux", {}, Path("/home/bo")).as_posix()
    '/home/bo/.local/share/jobkit'
    """
    if platform == "win32":
        base = environment.get("LOCALAPPDATA") or str(home / "AppData" / "Local")
    elif platform == "darwin":
        base = str(home / "Library" / "Application Support")
    else:
        given = environment.get("XDG_DATA_HOME", "")
        # The XDG standard says to ignore a relative path.
        base = given if given.startswith("/") else str(home / ".local" / "share")
    return Path(base) / "jobkit"
