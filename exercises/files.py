"""Writes files so that a failure, such as a full disk, leaves no empty or partial file behind."""

import secrets
import stat
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

USUAL_MODE = 0o666  # of a new file, before the umask
PRIVATE_MODE = 0o600


def write_whole(
    path: Path, content: str | bytes, *, before_replacing: Callable[[], object] = lambda: None
) -> None:
    """Write bytes, or text as UTF-8, and make the folder if needed. Several processes can write at once.

    A reader finds the old file or the new one, never a part. `before_replacing` is called once the new content
    is safely written, and can back up the old file. The new file has the old one's permissions.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f"{path.name}.{secrets.token_hex(4)}.new")
    mode = mode_of(path)
    try:
        with _errors_named(path):
            temporary.touch(USUAL_MODE if mode is None else PRIVATE_MODE)
            temporary.write_bytes(content.encode() if isinstance(content, str) else content)
        if mode is not None:
            with suppress(OSError):  # some file systems have no modes
                temporary.chmod(mode)
        before_replacing()
        temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)


def write_new(path: Path, content: str | bytes, mode: int = USUAL_MODE) -> bool:
    """Create a file, with text as UTF-8. Return False if the name is taken; that file stays untouched."""
    try:
        path.touch(mode, exist_ok=False)
    except FileExistsError:
        return False
    try:
        file = path.open("wb") if isinstance(content, bytes) else path.open("w", encoding="utf-8")
        with _errors_named(path), file:
            file.write(content)  # type: ignore[arg-type]  # the mode fits the content
    except BaseException:
        path.unlink(missing_ok=True)  # else the next try would take it for somebody's work, and keep it
        raise
    return True


def mode_of(path: Path) -> int | None:
    """Return a file's permissions; None if it can't be found."""
    try:
        return stat.S_IMODE(path.stat().st_mode)
    except OSError:
        return None


@contextmanager
def _errors_named(path: Path) -> Iterator[None]:
    """Add the file's name to the error of a failed write, which has none."""
    try:
        yield
    except OSError as error:
        if error.errno is not None and error.filename is None:
            error.filename = str(path)
        raise
