"""Records the URLs of this user's running boards, so that a report in another terminal can link to one.

A board writes its URL to a file in the user's folder, and locks the file while it runs. Only the lock shows
that the URL is current: after a board was killed, another user's board can take its port.

A board's *key* lets a page edit the learner's answer. It's new at each start, and a file that only this user
can read passes it on to their other programs. A link has it in its fragment, which no request includes.
"""

import os
import secrets
import socket
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from urllib.parse import quote, urlsplit

from exercises.system.files import remove
from webui.user_folder import prepare_user_data_folder

if sys.platform != "win32":
    import fcntl

LOOPBACK = frozenset({"127.0.0.1", "localhost", "::1"})
_OWN_KEYS: dict[Path, str] = {}  # of this process's boards, by their files, which it may be unable to write


def _get_boards_folder() -> Path:
    """Return the folder that has one file for each running board, named after the board's port."""
    # A lab's machines can share home folders, and each has its own 127.0.0.1.
    # A Mac's host name doesn't identify it, because it can change with the Wi-Fi network.
    machine = "this-mac" if sys.platform == "darwin" else quote(socket.gethostname(), safe="")
    return prepare_user_data_folder() / "boards" / f"on-{machine}"


@contextmanager
def noted(address: str) -> Iterator[None]:
    """Record a running board's URL in a locked file until the block ends. File errors are ignored."""
    board_file = _get_boards_folder() / str(urlsplit(address).port)
    with suppress(OSError):
        board_file.parent.mkdir(parents=True, exist_ok=True)
    with ExitStack() as stack:
        stack.callback(
            _try_remove_file, board_file
        )  # registered first, so it runs last: Windows can't remove an open file
        with suppress(OSError):
            file = stack.enter_context(board_file.open("wb", buffering=0))
            if sys.platform != "win32":
                fcntl.flock(file, fcntl.LOCK_SH)
            file.write(address.encode())
        yield


@contextmanager
def editor_key(address: str) -> Iterator[str]:
    """Yield a new secret key that lets the pages of the board at this address edit answers.

    `with_key` can find the key until the block ends.
    """
    key = secrets.token_urlsafe(32)
    file = _get_key_path(address)
    _try_remove_file(file)  # a killed board has left it
    with suppress(OSError):
        file.parent.mkdir(parents=True, exist_ok=True)
        with open(file, "xb", opener=lambda path, flags: os.open(path, flags, 0o600)) as opened:
            opened.write(key.encode())
    _OWN_KEYS[file] = key
    try:
        yield key
    finally:
        del _OWN_KEYS[file]
        _try_remove_file(file)


def with_key(address: str) -> str:
    """Return a page's URL with its board's editor key appended, if this user runs that board.

    A URL with a key must be kept secret.
    """
    file = _get_key_path(address)
    try:
        return f"{address}#key={_OWN_KEYS.get(file) or file.read_text(encoding='ascii')}"
    except (OSError, ValueError):
        return address


def _get_key_path(address: str) -> Path:
    return _get_boards_folder() / "keys" / quote(urlsplit(address).netloc, safe="")


def _try_remove_file(note: Path) -> None:
    with suppress(OSError):
        remove(note)


def noted_addresses() -> list[str]:
    """Return the addresses of the boards that this user is running on this machine."""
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
