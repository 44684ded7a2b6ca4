"""Writes files so that a failure, such as a full disk, leaves no empty or partial file behind.

It also waits for a file that is in use. Windows can't replace, rename or remove a file while a page's request,
a kernel or a virus scanner has it open, and can't open one while it's being replaced.
"""

import secrets
import stat
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from time import sleep
from typing import TypeVar

USUAL_MODE = 0o666  # of a new file, before the umask
PRIVATE_MODE = 0o600
PRIVATE_FOLDER_MODE = 0o700
SHORT_FOLDER = None if sys.platform == "win32" else "/tmp"  # noqa: S108
"""Where to make a temporary folder for Unix sockets, whose paths have about 100 characters at most."""
RETRIES = 100
RETRY_SECONDS = 0.02

T = TypeVar("T")
_given_up_on: set[Path] = set()  # the files whose last operation was still denied after all retries


def retry_while_in_use(path: Path, operation: Callable[[Path], T]) -> T:
    """Return `operation(path)`, retrying for about two seconds while it raises `PermissionError`.

    Once the retries for a path have run out, later calls for that path don't retry until one succeeds.
    Otherwise a web page, which reads the progress file many times for each request, would hang.
    """
    retries_left = 0 if path in _given_up_on else RETRIES
    while True:
        try:
            result = operation(path)
        except PermissionError as error:
            if retries_left == 0:
                _given_up_on.add(path)
                if sys.platform == "win32":  # Windows often says only "Access is denied"
                    reason = f"{error.strerror} (another program may have {path.name} open)"
                    raise PermissionError(error.errno, reason, str(path)) from error
                raise
            retries_left -= 1
            sleep(RETRY_SECONDS)
        else:
            _given_up_on.discard(path)
            return result


def read_bytes_with_retry(path: Path) -> bytes:
    """Read a file's bytes, retrying briefly while another program has it open."""
    return retry_while_in_use(path, Path.read_bytes)


def rename(path: Path, target: Path) -> Path:
    """Rename a file or a folder, retrying briefly while it's in use, and return its new path."""
    return retry_while_in_use(path, lambda source: source.rename(target))


def remove(path: Path) -> None:
    """Remove a file if it exists, retrying briefly while it's in use."""
    retry_while_in_use(path, lambda file: file.unlink(missing_ok=True))


def make_private_folder(folder: Path) -> None:
    """Create a folder and its missing parents, for this user only. An existing folder keeps its mode."""
    if folder.parent != folder and not folder.parent.exists():  # `parents=True` would ignore the mode
        make_private_folder(folder.parent)
    folder.mkdir(PRIVATE_FOLDER_MODE, exist_ok=True)


def write_whole(
    path: Path, content: str | bytes, *, before_replacing: Callable[[], object] = lambda: None
) -> None:
    """Write a file atomically, and create a private folder for it if needed.

    Text is encoded as UTF-8. Several processes can write at the same time.

    A reader finds the old file or the new one, never a part. `before_replacing` is called once the new content
    is safely written, and can back up the old file. It's called again if another program changes the file
    while this one waits for it. The new file has the old one's permissions.
    """
    make_private_folder(path.parent)
    temporary = path.with_name(f"{path.name}.{secrets.token_hex(4)}.new")
    encoded = content.encode() if isinstance(content, str) else content
    mode = find_file_mode(path)
    try:
        with _add_filename_to_errors(path):
            temporary.touch(USUAL_MODE if mode is None else PRIVATE_MODE)
            retry_while_in_use(temporary, lambda file: file.write_bytes(encoded))
        if mode is not None:
            with suppress(OSError):  # some file systems have no modes
                temporary.chmod(mode)
        _replace_with_temporary(path, temporary, before_replacing)
    except BaseException:
        with suppress(OSError):
            temporary.chmod(PRIVATE_MODE)  # Windows can't remove a read-only file
        with suppress(OSError):  # the first error is the one to report
            remove(temporary)
        raise


def _replace_with_temporary(path: Path, temporary: Path, before_replacing: Callable[[], object]) -> None:
    before_replacing()
    seen = _read_mtime_and_size(path)

    def replace(target: Path) -> None:
        nonlocal seen
        if (
            _read_mtime_and_size(target) != seen
        ):  # the program that had it open was an editor, which has saved it
            before_replacing()
            seen = _read_mtime_and_size(target)
        temporary.replace(target)

    retry_while_in_use(path, replace)


def _read_mtime_and_size(path: Path) -> tuple[int, int] | None:
    """Return a file's modification time and size, or None if it can't be found."""
    try:
        status = path.stat()
    except OSError:
        return None
    return status.st_mtime_ns, status.st_size


def create_if_missing(path: Path, content: str | bytes, mode: int = USUAL_MODE) -> bool:
    """Create a file, with text as UTF-8. Return False if the name is taken; that file stays untouched."""
    try:
        path.touch(mode, exist_ok=False)
    except FileExistsError:
        return False
    try:
        open_mode, encoding = ("wb", None) if isinstance(content, bytes) else ("w", "utf-8")
        file = retry_while_in_use(path, lambda new: new.open(open_mode, encoding=encoding))
        with _add_filename_to_errors(path), file:
            file.write(content)
    except BaseException:
        remove(path)  # else the next try would take it for somebody's work, and keep it
        raise
    return True


def find_file_mode(path: Path) -> int | None:
    """Return a file's permission bits, or None if it can't be found."""
    try:
        return stat.S_IMODE(path.stat().st_mode)
    except OSError:
        return None


@contextmanager
def _add_filename_to_errors(path: Path) -> Iterator[None]:
    """Add the file's path to an `OSError` from the `with` block that has no file name."""
    try:
        yield
    except OSError as error:
        if error.errno is not None and error.filename is None:
            error.filename = str(path)
        raise
