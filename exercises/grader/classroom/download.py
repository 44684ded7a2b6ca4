"""Reads a class's download once: a folder or a zip file, and the zip files in it. Nothing is unpacked to disk.

Paths get forward slashes and composed accents (NFC), whichever system packed them.
"""

import io
import lzma
import os
import re
import unicodedata
import zipfile
import zlib
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path, PurePosixPath
from typing import IO

from exercises.grader import ExerciseError
from exercises.grader.judging.answers import LARGEST_ANSWER_BYTES, read_regular

MOST_FILES = 50_000
MOST_UNPACKED_BYTES = 1_000_000_000  # of the files that are read; a picture or a video never is
DEEPEST_ZIP = 3  # the teacher's, around the course system's, around a learner's
LARGEST_NOTEBOOK_BYTES = 10_000_000  # with pictures in it
LARGEST_ZIP_BYTES = 200_000_000
GRADESCOPE_METADATA = "submission_metadata.yml"

LEFT_BY_TOOLS = {"__pycache__", "__macosx", "node_modules", "site-packages", "venv", "thumbs.db", "desktop.ini"}
# A learner who hands in a whole clone of the kit hands in its solutions too. These folders give it away.
KIT_FOLDERS = {"jobqueue", "exercises", "webui"}
OF_THE_KIT = {*KIT_FOLDERS, "notebooks", "tests", "docs"}
# The folders of a virtual environment, skipped where they are beside a pyvenv.cfg.
OF_AN_ENVIRONMENT = {"bin", "Scripts", "lib", "lib64", "Lib", "include", "Include", "share"}
UTF8_FLAG = 0x800  # set in a zip member's flags if its name is in UTF-8
DAMAGED = (zipfile.BadZipFile, zlib.error, lzma.LZMAError, RuntimeError, OSError, EOFError, ValueError)

Parts = tuple[str, ...]
"""A path inside a zip file, as the names of its folders and of the file."""


@dataclass(slots=True)
class Listing:
    """The files in a course system's download of submissions. A zip file inside it counts as a folder.

    Args:
        name: The download's own name, without `.zip`.
        files: Each file with its content; empty where that can't matter, as for a PDF.
        refused: Each file that could hold an answer but wasn't read, with the reason.
        saved_at: When a file was saved, in seconds since the epoch. A clone's files have no entry: their times
            are those of the checkout.
    """

    name: str = ""
    files: dict[PurePosixPath, bytes] = field(default_factory=dict)
    refused: dict[PurePosixPath, str] = field(default_factory=dict)
    saved_at: dict[PurePosixPath, float] = field(default_factory=dict)


def files_below(folder: Path, most: int = MOST_FILES) -> Listing:
    """Read all files in a folder or a zip file. It skips hidden files, and folders like `__pycache__`.

    Raises:
        ExerciseError: It doesn't exist, is damaged, or is beyond a limit.
    """
    reader = _Reader(Listing(_normalised(folder.resolve().name).removesuffix(".zip")), most)
    try:
        if folder.is_dir():
            reader.add_folder(folder)
        elif folder.is_file():
            reader.add_zip(folder, PurePosixPath(), depth=1)
        else:
            raise ExerciseError(f"There is no folder {folder}.")
    except _RefusedError as refused:
        raise ExerciseError(f"{folder}: {refused}. Is it the download of the submissions?") from None
    return reader.listing


def is_notebook(name: str) -> bool:
    """Whether a file's name is a notebook's, also if a browser has added an ending."""
    return name.lower().endswith((".ipynb", ".ipynb.txt", ".ipynb.json"))


def largest(name: str) -> int:
    """Return the size limit for a file of this name, in bytes; 0 for a kind of file that is never read."""
    if is_notebook(name):
        return LARGEST_NOTEBOOK_BYTES
    if name.lower().endswith(".zip") or name == GRADESCOPE_METADATA:
        return LARGEST_ZIP_BYTES
    return LARGEST_ANSWER_BYTES if name.lower().endswith((".py", ".txt")) else 0


class _RefusedError(Exception):
    """A folder or a zip file isn't read; the message says why."""


class _Reader:
    """Reads folders and zip files into a `Listing`, and enforces the limits on their number and size."""

    def __init__(self, listing: Listing, most_files: int) -> None:
        self.listing = listing
        self._most_files = most_files
        self._bytes_read = 0

    @property
    def _file_count(self) -> int:
        return len(self.listing.files) + len(self.listing.refused)

    def add_folder(self, root: Path) -> None:
        def relative(path: Path) -> PurePosixPath:
            return PurePosixPath(_normalised(path.relative_to(root).as_posix()))

        def note_unreadable(problem: OSError) -> None:
            path = relative(Path(problem.filename or root))
            self.listing.refused[path] = f"it can't be read: {problem.strerror}"

        in_clones: set[Path] = set()  # the folders of Git clones, whose files' times are those of the checkout
        for folder_path, folders, names in os.walk(root, onerror=note_unreadable):
            here = Path(folder_path)
            if ".git" in (*folders, *names) or here.parent in in_clones:
                in_clones.add(here)
            if here != root and "grades.json" in names and "learners" in folders:  # an earlier run's results
                folders.clear()
                continue

            folders[:] = _folders_to_enter(folders, names)  # os.walk enters only those that stay in its list
            files = [here / name for name in sorted(names) if not _is_passed_over(name)]
            self._demand_room(files=len(files))
            for path in (*files, *(here / folder for folder in folders)):
                if path.is_symlink():
                    self.listing.refused[relative(path)] = "it's a link, and links aren't followed"
                elif not path.is_dir():
                    self._add_file(path, self._free_path(relative(path)), is_dated=here not in in_clones)

    def _add_file(self, file: Path, path: PurePosixPath, *, is_dated: bool) -> None:
        try:
            status = file.stat()
            if self._admit(path, status.st_size):
                self._demand_room(size=status.st_size)
                self._add(path, read_regular(file, largest(path.name)), depth=0)
            if is_dated:
                self.listing.saved_at[path] = status.st_mtime
        except OSError as problem:
            self.listing.refused[path] = f"it can't be read: {problem.strerror}"

    def add_zip(self, file: Path | IO[bytes], below: PurePosixPath, depth: int) -> None:
        """Add a zip file's members under the path `below`. `depth` counts the zip files around them."""
        try:
            archive = zipfile.ZipFile(file)
        except DAMAGED:
            raise _RefusedError("it isn't a zip file, or it's damaged") from None

        with archive:
            paths = {member: _parts(member) for member in archive.infolist()}
            clones = {parts[: parts.index(".git")] for parts in paths.values() if ".git" in parts}
            kit_folders = _kit_folders(paths.values())
            wanted = {
                member: parts
                for member, parts in paths.items()
                if _is_learners_file(member, parts) and not _is_inside(parts, kit_folders)
            }

            # The directory has the sizes, and zipfile reads no more than it says: a bomb is refused unopened.
            sizes = [
                member.file_size for member, parts in wanted.items() if member.file_size <= largest(parts[-1])
            ]
            self._demand_room(files=len(wanted), size=sum(sizes))
            for member, parts in wanted.items():
                path = self._free_path(below.joinpath(*parts))
                if not _is_inside(parts[:-1], clones):
                    with suppress(ValueError, OverflowError, OSError):
                        self.listing.saved_at[path] = datetime(*member.date_time).timestamp()  # noqa: DTZ001  a zip file has the local time
                self._add_member(archive, member, path, depth)

    def _add_member(
        self, archive: zipfile.ZipFile, member: zipfile.ZipInfo, path: PurePosixPath, depth: int
    ) -> None:
        try:
            if self._admit(path, member.file_size):
                with archive.open(member) as file:
                    self._add(path, file.read(member.file_size), depth)
        except DAMAGED:
            self.listing.refused[path] = "it can't be unpacked: it's damaged, or has a password"

    def _admit(self, path: PurePosixPath, size: int) -> bool:
        """Return whether to read a file. If not, list it as too large or as a file without content."""
        limit = largest(path.name)
        if limit and size <= limit:
            return True

        is_mere_text = re.search(r"(?i)(?<!\.py)(?<!\.ipynb)\.txt$", path.name)  # such as a long log
        if limit and not is_mere_text:
            self.listing.refused[path] = (
                f"it has {_size_text(size)}, and the limit for such a file is {_size_text(limit)}"
            )
        else:
            self.listing.files[path] = b""
        return False

    def _add(self, path: PurePosixPath, content: bytes, depth: int) -> None:
        """Add a file that was read. A zip file is opened, and its members are added instead."""
        self._bytes_read += len(content)
        if path.suffix.lower() != ".zip":
            self.listing.files[path] = content
        elif depth >= DEEPEST_ZIP:
            self.listing.refused[path] = f"zip files are opened {DEEPEST_ZIP} deep, and it's deeper"
        else:
            count_before = self._file_count
            try:
                self.add_zip(io.BytesIO(content), path, depth + 1)
            except _RefusedError as refused:  # one learner's zip file doesn't stop the class
                self.listing.refused[path] = str(refused)
            if self._file_count == count_before:
                self.listing.refused[path] = "it's empty"

    def _demand_room(self, *, files: int = 0, size: int = 0) -> None:
        """Raise `_RefusedError` if this many more files or bytes would exceed the download's limits."""
        if self._file_count + files > self._most_files:
            raise _RefusedError(f"it takes the download past the limit of {self._most_files:,} files")
        if self._bytes_read + size > MOST_UNPACKED_BYTES:
            raise _RefusedError(
                f"unpacked, it takes the download past the limit of {_size_text(MOST_UNPACKED_BYTES)}"
            )

    def _free_path(self, path: PurePosixPath) -> PurePosixPath:
        """Return a path, with a number added if it's taken: a zip file can hold one name twice."""
        free = path
        number = len(self.listing.files)  # not 1, so that many files of one name don't try the same numbers
        while free in self.listing.files:
            number += 1
            free = path.with_name(f"{path.stem} copy{number}{path.suffix}")
        return free


def _parts(member: zipfile.ZipInfo) -> Parts:
    """Split a zip member's path. Dropping ".." keeps the path inside the download."""
    name = member.filename
    if not member.flag_bits & UTF8_FLAG:  # macOS writes UTF-8 without saying so; zipfile then takes it as cp437
        with suppress(UnicodeError):
            name = name.encode("cp437").decode("utf-8")
    return tuple(part for part in _normalised(name).split("/") if part not in {"", ".", ".."})


def _normalised(name: str) -> str:
    """Return a path with forward slashes and composed accents."""
    try:
        name.encode()
    except UnicodeEncodeError:  # unpacked on Linux from a Windows zip file
        name = os.fsencode(name).decode("cp437")
    return unicodedata.normalize("NFC", name.replace("\\", "/"))


def _is_passed_over(name: str) -> bool:
    return name.startswith(".") or name.lower() in LEFT_BY_TOOLS


def _folders_to_enter(folders: Sequence[str], file_names: Sequence[str]) -> list[str]:
    """Return a folder's subfolders, without those of tools, of a copy of the kit, or of an environment."""
    wanted = {folder for folder in folders if not _is_passed_over(folder)}
    if KIT_FOLDERS.issubset(folders):
        wanted -= OF_THE_KIT
    if "pyvenv.cfg" in file_names:
        wanted -= OF_AN_ENVIRONMENT
    return sorted(wanted)


def _is_learners_file(member: zipfile.ZipInfo, parts: Parts) -> bool:
    is_folder = not parts or member.filename.endswith(("/", "\\"))
    return not is_folder and not any(map(_is_passed_over, parts))


def _is_inside(parts: Parts, folders: set[Parts]) -> bool:
    """Return whether a path is one of the folders, or is below one."""
    return any(parts[:end] in folders for end in range(len(parts) + 1))


def _kit_folders(paths: Iterable[Parts]) -> set[Parts]:
    """Return the folders in a zip file that belong to a copy of the kit."""
    telltales: dict[Parts, set[str]] = {}
    for parts in paths:
        for depth, folder in enumerate(parts[:-1]):
            if folder in KIT_FOLDERS:
                telltales.setdefault(parts[:depth], set()).add(folder)

    kit_folders: set[Parts] = set()
    for root, folders in telltales.items():
        if folders == KIT_FOLDERS:
            kit_folders.update((*root, folder) for folder in OF_THE_KIT)
    return kit_folders


def _size_text(size: int) -> str:
    return f"{size / 1_000_000:,.0f} MB" if size >= 2_000_000 else f"{size / 1_000:,.0f} KB"  # noqa: PLR2004
