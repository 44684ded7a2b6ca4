"""Opens a URL in the user's browser, if the program runs in a terminal on a machine with a screen."""

import os
import sys
import tempfile
import webbrowser
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from html import escape
from pathlib import Path
from threading import Thread

from exercises.system.files import make_private_folder, remove


def has_screen(platform: str, environment: Mapping[str, str]) -> bool:
    """Return whether this session has a graphical display on which a browser window can open.

    >>> has_screen("linux", {}), has_screen("linux", {"DISPLAY": ":0"})
    (False, True)
    >>> has_screen("darwin", {}), has_screen("darwin", {"SSH_CONNECTION": "..."})
    (True, False)
    """
    if platform in {"darwin", "win32"}:
        return not environment.get("SSH_CONNECTION")
    return bool(environment.get("DISPLAY") or environment.get("WAYLAND_DISPLAY"))


def can_open_browser() -> bool:
    """Return whether this program runs in a terminal, on a machine with a screen."""
    return sys.stdout.isatty() and has_screen(sys.platform, os.environ)


def open_address(address: str) -> None:
    """Open a URL in the browser from a new thread, because with some browsers that call never returns.

    Any user of the machine can read the browser's command line, so the URL must not hold a secret.
    """
    Thread(target=webbrowser.open, args=(address,), daemon=True).start()


@contextmanager
def open_secret_address(address: str, folder: Path) -> Iterator[None]:
    """Open an address that holds a secret, through a file that only this user can read.

    The file is in `folder` until the end of the block. A browser in a sandbox may not see the temporary folder.
    """
    try:
        make_private_folder(folder)
        handle, name = tempfile.mkstemp(prefix=".open-", suffix=".html", dir=folder)
    except OSError:
        handle, name = tempfile.mkstemp(prefix=".open-", suffix=".html")
    file = Path(name)
    link = escape(address)
    try:
        with os.fdopen(handle, "w", encoding="utf-8") as page:
            page.write(
                f'<!DOCTYPE html><meta http-equiv="refresh" content="0;url={link}"><title>jobkit</title>'
            )
            page.write(f'<a href="{link}">Open jobkit</a>')
        open_address(file.as_uri())
        yield
    finally:
        remove(file)
