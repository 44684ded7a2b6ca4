"""Records the URLs of this user's running boards, so that a report in another terminal can link to one.

A board writes its URL to a file in the user's folder, and locks the file while it runs. Only the lock shows
that the URL is current: after a board was killed, another user's board can take its port.

The URL has the board's secret folder (see `key_gate.py`), so only this user can read the file.
"""

import os
import socket
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from urllib.parse import quote, urljoin, urlsplit

from exercises.system.files import remove
from webui.serving.user_folder import prepare_user_data_folder

if sys.platform != "win32":
    import fcntl

LOOPBACK = frozenset({"127.0.0.1", "localhost", "::1"})
_OWN_LINKS: list[str] = []  # of this process's boards, whose files it may be unable to write


def _get_boards_folder() -> Path:
    """Return the folder that has one file for each running board, named after the board's port."""
    # A lab's machines can share home folders, and each has its own 127.0.0.1.
    # A Mac's host name doesn't identify it, because it can change with the Wi-Fi network.
    machine = "this-mac" if sys.platform == "darwin" else quote(socket.gethostname(), safe="")
    return prepare_user_data_folder() / "boards" / f"on-{machine}"


@contextmanager
def noted(link: str) -> Iterator[None]:
    """Record a running board's secret URL in a locked file until the block ends. File errors are ignored."""
    board_file = _get_boards_folder() / str(urlsplit(link).port)
    _try_remove_file(board_file)  # a killed board has left it
    with ExitStack() as stack:
        _OWN_LINKS.append(link)
        stack.callback(_OWN_LINKS.remove, link)
        stack.callback(_try_remove_file, board_file)  # after the file is closed, as Windows requires
        with suppress(OSError):
            board_file.parent.mkdir(parents=True, exist_ok=True)
            file = stack.enter_context(open(board_file, "xb", buffering=0, opener=partial(os.open, mode=0o600)))
            if sys.platform != "win32":
                fcntl.flock(file, fcntl.LOCK_SH)
            file.write(link.encode())
        yield


def with_key(address: str) -> str:
    """Return a page's secret URL if this user runs the page's board, or else `address` as it is."""
    page = urlsplit(address)
    if page.hostname not in LOOPBACK:
        return address
    for link in [*_OWN_LINKS, *_read_noted_links()]:
        # The noted host stays, since another user can listen on the same port of another loopback address.
        if urlsplit(link).port == page.port:
            return link + address.partition(page.netloc)[2].removeprefix("/")
    return address


def _try_remove_file(note: Path) -> None:
    with suppress(OSError):
        remove(note)


def noted_addresses() -> list[str]:
    """Return the addresses of the boards that this user is running on this machine, without their keys."""
    return [urljoin(link, "/") for link in _read_noted_links()]


def _read_noted_links() -> list[str]:
    addresses = []
    for board_file in sorted(_get_boards_folder().glob("*")):
        with suppress(OSError, ValueError):
            address = board_file.read_text(encoding="utf-8")
            if urlsplit(address).hostname in LOOPBACK and _is_locked(board_file):
                addresses.append(address)
    return addresses


def _is_locked(note: Path) -> bool:
    """Return whether a running board has locked this file.

    On Windows, this deletes the file if no board has it open.
    """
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
