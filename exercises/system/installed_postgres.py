"""Finds the PostgreSQL programs that are installed on this machine, and runs a server with them.

postgres_server.py prefers these to the bundled ones of the extra `postgres`. Such a server has no TCP port, and
is reached by a Unix socket.
"""

import os
import re
import shlex
import shutil
import stat
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote

from exercises.system.files import SHORT_FOLDER

MAX_SOCKET_FOLDER_BYTES = 90
MIN_VERSION = 15  # of PostgreSQL, that the kit is tested with
SERVER_USER = "postgres"  # the user that Debian's package makes; root starts the server as this one
UNQUOTABLE = set(',$`"\\')  # characters that the option `unix_socket_directories` can't take
CONNECT_SECONDS = 10
PASSWORD_FILE = "jobkit-password"  # noqa: S105  in the data folder of a server with a TCP port


class Installation(NamedTuple):
    """A PostgreSQL on this machine: its major version, and the folder that has `initdb` and `pg_ctl`."""

    version: int
    programs: Path


def list_installations() -> list[Installation]:
    """Return each supported PostgreSQL on this machine, the newest first."""
    if sys.platform == "win32":  # there a server has no socket
        return []
    on_path = shutil.which("pg_ctl")
    folders = [Path(on_path).parent] if on_path else []
    folders += Path("/usr/lib/postgresql").glob("*/bin")  # Debian's, which has no server on the PATH

    installations = []
    for programs in filter(_has_postgres_binary, folders):
        with suppress(OSError, subprocess.SubprocessError):
            command: list[str | Path] = [programs / "pg_ctl", "--version"]
            output = subprocess.run(command, capture_output=True, text=True, check=True).stdout  # noqa: S603
            version = re.search(r"\d+", output)  # 15 in "pg_ctl (PostgreSQL) 15.8"
            if version and int(version[0]) >= MIN_VERSION:
                installations.append(Installation(int(version[0]), programs))
    return sorted(installations, reverse=True)


def _has_postgres_binary(programs: Path) -> bool:
    """Return whether a folder's `pg_ctl` has `postgres` beside it. Homebrew's libpq has only the clients."""
    pg_ctl = programs / "pg_ctl"
    return pg_ctl.with_name("postgres").exists() or pg_ctl.resolve().with_name("postgres").exists()


def can_server_access_folder(folder: Path) -> bool:
    """Return whether an installed PostgreSQL server would be able to access a folder.

    A server that root starts runs as the user `postgres`.
    """
    if not is_root():
        return True
    import pwd  # noqa: PLC0415  Windows has none, nor this user

    try:
        pwd.getpwnam(SERVER_USER)
    except KeyError:
        return False
    # That user has to be able to enter each folder on the way.
    return all(parent.stat().st_mode & stat.S_IXOTH for parent in folder.parents)


def can_hold_socket(folder: Path) -> bool:
    """Return whether a folder's path is short and plain enough for the server's socket."""
    return len(os.fsencode(folder)) <= MAX_SOCKET_FOLDER_BYTES and not UNQUOTABLE.intersection(str(folder))


class InstalledServer:
    """A PostgreSQL server that is run by this machine's `pg_ctl`, and reached by a Unix socket.

    The server trusts every caller, so its socket is always in a folder that other users can't enter.

    Args:
        programs: the folder that has `initdb` and `pg_ctl`.
        folder: the data folder.
    """

    def __init__(self, programs: Path, folder: Path) -> None:
        self._programs = programs
        self._folder = folder
        self._sockets = folder  # `start` can choose another folder
        self._start_failed = False  # `stop` then leaves the folder's server alone

    def start(self) -> None:
        """Start the server unless it is running, and initialize its data folder first if needed."""
        if find_running_server_url(self._folder):
            return
        is_new = not (self._folder / "PG_VERSION").exists()
        if is_new and any(self._folder.iterdir()):
            self._start_failed = True
            raise OSError("it isn't empty and contains no PostgreSQL data; choose an empty or new folder")
        _chown_to_server_user(self._folder)
        if is_new:
            self._run("initdb", "--auth=trust", "--encoding=UTF8", "--username=postgres")

        if not can_hold_socket(self._folder):
            example = Path(tempfile.gettempdir(), "jk-pg-12345678")
            is_usable = can_hold_socket(example) and can_server_access_folder(example)
            self._sockets = Path(tempfile.mkdtemp(prefix="jk-pg-", dir=None if is_usable else SHORT_FOLDER))
            _chown_to_server_user(self._sockets)
        options = shlex.join(["-c", "listen_addresses=", "-c", f'unix_socket_directories="{self._sockets}"'])
        self._run("pg_ctl", "start", "--wait", "--log", "log", "--options", options)

    def stop(self) -> None:
        """Stop the server, and keep its data."""
        # After a failed start, a server in this folder belongs to another program that started it first.
        if read_server_url(self._folder) and not self._start_failed:
            with suppress(OSError):  # the server may have been killed already
                self._run("pg_ctl", "stop", "--wait", "--mode=fast")
        if self._sockets != self._folder:
            shutil.rmtree(self._sockets, ignore_errors=True)

    def get_uri(self) -> str:
        """Return the URL for `open_queue`."""
        return read_server_url(self._folder)

    def _run(self, program: str, *arguments: str) -> None:
        """Run one of PostgreSQL's programs on the data folder. Raise `OSError` with its output if it fails."""
        # PostgreSQL refuses to run as root.
        as_user: dict[str, Any] = (
            {"user": SERVER_USER, "group": SERVER_USER, "extra_groups": []} if is_root() else {}
        )
        # A file, not a pipe: the server inherits it, and a pipe would stay open for as long as that runs.
        with tempfile.TemporaryFile() as output:
            process = subprocess.Popen(  # noqa: S603
                [self._programs / program, *arguments],
                cwd=self._folder,
                # `pg_ctl` would pass a folder given as an argument to a shell, unescaped. PGDATA avoids that.
                env={**os.environ, "PGDATA": str(self._folder)},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                **as_user,
            )
            try:
                process.wait()
            except BaseException:  # after Ctrl-C, `initdb` removes the half of the data that it has made
                process.terminate()
                process.wait()
                raise
            if process.returncode:
                self._start_failed = True
                output.seek(0)
                raise OSError(f"{program}: {output.read().decode(errors='replace').strip()}")


def read_server_url(folder: Path) -> str:
    """Return the server's URL from the postmaster.pid in a data folder, or "" if there is none.

    The server may have been killed since it wrote that file.
    """
    with suppress(OSError, ValueError):
        # The file's lines: pid, data folder, start time, port, socket folder, listening address.
        _, _, _, port, sockets, host, *_ = (folder / "postmaster.pid").read_text().splitlines()
        if sockets:
            return f"postgresql://postgres@/postgres?host={quote(sockets)}&port={port}"
        file = folder / PASSWORD_FILE
        user = f"postgres:{file.read_text(encoding='ascii')}" if file.exists() else "postgres"
        return f"postgresql://{user}@{host}:{port}/postgres"
    return ""


def find_running_server_url(folder: Path) -> str:
    """Return the URL of the server that is running in a data folder, or "" if none is."""
    import psycopg  # noqa: PLC0415  an extra

    url = read_server_url(folder)
    if not url:
        return ""
    try:
        psycopg.connect(url, connect_timeout=CONNECT_SECONDS).close()
    except psycopg.Error:
        return ""
    return url


def _chown_to_server_user(folder: Path) -> None:
    if is_root():
        shutil.chown(folder, SERVER_USER, SERVER_USER)


def is_root() -> bool:
    """Return whether this process runs as root, which PostgreSQL refuses to do."""
    return hasattr(os, "geteuid") and os.geteuid() == 0
