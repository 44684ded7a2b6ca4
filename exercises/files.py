"""Writes files so that a failure, such as a full disk, leaves no empty or partial file behind."""

import secrets
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path


def write_whole(
    path: Path, content: str | bytes, *, before_replacing: Callable[[], object] = lambda: None
) -> None:
    """Write bytes, or text as UTF-8, and make the folder if needed. Several processes can write at once.

    A reader finds the old file or the new one, never a part. `before_replacing` is called once the new content
    is safely written, and can back up the old file.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f"{path.name}.{secrets.token_hex(4)}.new")
    try:
        with _errors_named(path):
            temporary.write_bytes(content.encode() if isinstance(content, str) else content)
        before_replacing()
        temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)


def write_new(path: Path, content: str | bytes) -> bool:
    """Create a file, with text as UTF-8. Return False if the name is taken; that file stays untouched."""
    try:
        file = path.open("xb") if isinstance(content, bytes) else path.open("x", encoding="utf-8")
    except FileExistsError:
        return False
    try:
        with _errors_named(path), file:
            file.write(content)  # type: ignore[arg-type]  # the mode fits the content
    except BaseException:
        path.unlink(missing_ok=True)  # else the next try would take it for somebody's work, and keep it
        raise
    return True


@contextmanager
def _errors_named(path: Path) -> Iterator[None]:
    """Add the file's name to the error of a failed write, which has none."""
    try:
        yield
    except OSError as error:
        if error.errno is not None and error.filename is None:
            error.filename = str(path)
        raise
