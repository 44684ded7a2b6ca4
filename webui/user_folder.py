"""The folder in which jobkit keeps a user's queue, tokens and records of running boards."""

from collections.abc import Mapping
from pathlib import Path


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
