"""Where boards run on this machine, so that a report in another terminal can link to one.

A board takes one of a few usual ports, or the one that it was given. It notes its address in the user's folder
while it runs. A board that was killed leaves its note behind, and its free port gives that away.
"""

import os
import socket
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from urllib.parse import urlsplit

from webui.user_folder import own_folder

DEFAULT_PORTS = (8000, 8001, 8002, 8003, 8004)
LOOPBACK = frozenset({"127.0.0.1", "localhost", "::1"})


def _notes() -> Path:
    return own_folder(sys.platform, os.environ, Path.home()) / "boards"


@contextmanager
def noted(address: str) -> Iterator[None]:
    """Note a board's address until the end of the block. A board works without its note, so errors pass."""
    note = _notes() / str(urlsplit(address).port)
    with suppress(OSError):
        note.parent.mkdir(parents=True, exist_ok=True)
        note.write_text(address, encoding="utf-8")
    try:
        yield
    finally:
        with suppress(OSError):
            note.unlink()


def noted_addresses() -> list[str]:
    """Return the noted addresses on this machine at which something still listens."""
    found = []
    for note in sorted(_notes().glob("*")):
        with suppress(OSError, ValueError):
            address = note.read_text(encoding="utf-8")
            if urlsplit(address).hostname in LOOPBACK and not is_free(address):
                found.append(address)
    return found


def is_free(address: str) -> bool:
    """Return whether nothing listens at an address on this machine; False for any other address.

    It binds the port for a moment. Connecting would say the same, but Windows takes two seconds to refuse.
    """
    try:
        parts = urlsplit(address)
        if parts.hostname not in LOOPBACK or parts.port is None:
            return False
        with socket.socket(socket.AF_INET6 if parts.hostname == "::1" else socket.AF_INET) as probe:
            probe.bind((parts.hostname, parts.port))
    except (OSError, ValueError):
        return False
    return True
