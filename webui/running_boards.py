"""Records the URLs of this user's running boards, so that a report in another terminal can link to one.

A board writes its URL to a file in the user's folder, and locks the file while it runs. Only the lock shows
that the URL is current: after a board was killed, another user's board can take its port.
"""

import os
import socket
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from urllib.parse import quote, urlsplit

from webui.user_folder import own_folder

if sys.platform != "win32":
    import fcntl

LOOPBACK = frozenset({"127.0.0.1", "localhost", "::1"})


def _notes() -> Path:
    """Return the folder with one file (a note) for each board, named after its port."""
    # A lab's machines can share home folders, and each has its own 127.0.0.1.
    machine = quote(socket.gethostname(), safe="")
    return own_folder(sys.platform, os.environ, Path.home()) / "boards" / f"on-{machine}"


@contextmanager
def noted(address: str) -> Iterator[None]:
    """Record a running board's URL in a locked file until the block ends. File errors are ignored."""
    note = _notes() / str(urlsplit(address).port)
    with suppress(OSError):
        note.parent.mkdir(parents=True, exist_ok=True)
    with ExitStack() as held:
        held.callback(_remove, note)  # registered first, so it runs last: Windows can't remove an open file
        with suppress(OSError):
            file = held.enter_context(note.open("wb", buffering=0))
            if sys.platform != "win32":
                fcntl.flock(file, fcntl.LOCK_SH)
            file.write(address.encode())
        yield


def _remove(note: Path) -> None:
    with suppress(OSError):
        note.unlink()


def noted_addresses() -> list[str]:
    """Return the addresses of the boards that this user is running on this machine."""
    found = []
    for note in sorted(_notes().glob("*")):
        with suppress(OSError, ValueError):
            address = note.read_text(encoding="utf-8")
            if urlsplit(address).hostname in LOOPBACK and _is_locked(note):
                found.append(address)
    return found


def _is_locked(note: Path) -> bool:
    """Return whether a running board holds this note. On Windows, the test deletes a note that none holds."""
    try:
        if sys.platform == "win32":
            note.unlink()  # Windows refuses this while the board has the file open
        else:
            with note.open("r+b") as file:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except PermissionError:
        return sys.platform == "win32"
    except BlockingIOError:
        return True
    return False
