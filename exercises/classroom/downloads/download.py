"""Reads a class's download, which is a folder or a zip file and can contain further zip files.

`read_download` returns a `DownloadListing` with each file's content, which submissions.py sorts. Nothing is
unpacked to disk. Paths get forward slashes and composed accents (NFC), whichever system packed them.

Learners control a download's content, so its size is limited and links aren't followed. A file that exceeds a
limit is listed in `refused`, with the reason. Only a download that is too large as a whole raises an error. A
first pass opens only the zip files and adds up the sizes, so that such a download is rejected before it fills
the memory.
"""

import io
import lzma
import os
import re
import zipfile
import zlib
from dataclasses import dataclass, field, replace
from pathlib import Path, PurePosixPath
from typing import IO

from exercises.classroom.downloads.skipped_files import (
    find_project_folders,
    is_hidden_or_tool_file,
    is_inside,
    list_subfolders_to_search,
)
from exercises.classroom.downloads.zip_members import list_members_to_read, normalize_path
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import MAX_ANSWER_BYTES, read_regular_file

MEGABYTE = 1_000_000
MAX_FILES = 50_000
MAX_UNPACKED_BYTES = 1_000_000_000  # of the files that are read; a picture or a video never is
MAX_ZIP_DEPTH = 3  # a learner's zip file, inside the course system's, inside the teacher's
MAX_NOTEBOOK_BYTES = 10_000_000  # with pictures in it
MAX_ZIP_BYTES = 200_000_000
GRADESCOPE_METADATA = "submission_metadata.yml"
# An ending that names another kind of file, such as .pdf or .mp4. A file without one can be a misnamed answer.
NON_ANSWER_SUFFIX = re.compile(r"(?i)\.(?!py|txt$)[a-z]{2,4}\d?$")

DAMAGED_ZIP_ERRORS = (
    zipfile.BadZipFile,
    zlib.error,
    lzma.LZMAError,
    RuntimeError,
    OSError,
    EOFError,
    ValueError,
)


@dataclass(slots=True)
class DownloadListing:
    """The files in a course system's download of submissions.

    A zip file inside the download counts as a folder.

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


def read_download(folder: Path, most: int = MAX_FILES) -> DownloadListing:
    """Read all files in a folder or a zip file, except hidden files and folders like `__pycache__`.

    `most` is the maximum number of files.

    Raises:
        ExerciseError: It doesn't exist, is damaged, or is beyond a limit.
    """
    name = normalize_path(folder.resolve().name).removesuffix(".zip")
    first_pass = _DownloadReader(DownloadListing(name), most, only_measures=True)
    reader = _DownloadReader(DownloadListing(name), most, only_measures=False)
    try:
        if folder.is_dir():
            first_pass.add_folder(folder)
            reader.add_folder(folder)
        elif folder.is_file():
            with _open_zip(folder) as archive:
                first_pass.add_zip(archive, PurePosixPath(), depth=1)
                reader.add_zip(archive, PurePosixPath(), depth=1)
        else:
            raise ExerciseError(f"There is no folder {folder}.")
    except _RejectedZipError as rejection:
        raise ExerciseError(
            f"{folder}: {rejection}. Is this the file of submissions that you downloaded?"
        ) from None
    except _TooLargeError as excess:
        raise ExerciseError(
            f"{folder}: {excess}. Remove the files that aren't needed, or grade the download in parts."
        ) from None
    return _drop_project_folders(reader.listing)


def _drop_project_folders(listing: DownloadListing) -> DownloadListing:
    projects = find_project_folders([*listing.files, *listing.refused])
    return replace(
        listing,
        files={path: content for path, content in listing.files.items() if not is_inside(path.parts, projects)},
        refused={path: why for path, why in listing.refused.items() if not is_inside(path.parts, projects)},
    )


def is_notebook(name: str) -> bool:
    """Return whether a file name is that of a notebook, even if a browser has added an extension."""
    return name.lower().endswith((".ipynb", ".ipynb.txt", ".ipynb.json"))


def get_size_limit(name: str) -> int:
    """Return the size limit in bytes for a file of this name, or 0 if such files are never read."""
    if is_notebook(name):
        return MAX_NOTEBOOK_BYTES
    if name.lower().endswith(".zip") or name == GRADESCOPE_METADATA:
        return MAX_ZIP_BYTES
    return 0 if NON_ANSWER_SUFFIX.search(name) else MAX_ANSWER_BYTES


def _is_within_size_limit(path: PurePosixPath, size: int) -> bool:
    limit = get_size_limit(path.name)
    return limit > 0 and size <= limit


def _is_zip(path: PurePosixPath) -> bool:
    return path.suffix.lower() == ".zip"


def _open_zip(file: Path | IO[bytes]) -> zipfile.ZipFile:
    try:
        return zipfile.ZipFile(file)
    except DAMAGED_ZIP_ERRORS:
        raise _RejectedZipError("it isn't a zip file, or it's damaged") from None


class _RejectedZipError(Exception):
    """A zip file is rejected for the reason in the message."""


class _TooLargeError(Exception):
    """The download as a whole exceeds the limit that the message names."""


class _DownloadReader:
    """Reads folders and zip files into a `DownloadListing`, and enforces the limits on their number and size.

    A reader created with `only_measures=True` opens only zip files, so its listing is incomplete.
    """

    def __init__(self, listing: DownloadListing, max_files: int, *, only_measures: bool) -> None:
        self.listing = listing
        self._max_files = max_files
        self._only_measures = only_measures
        self._total_files = 0
        self._total_bytes = 0

    def add_folder(self, root: Path) -> None:
        """Add the files in a folder on disk, and in the folders below it."""

        def to_relative_path(path: Path) -> PurePosixPath:
            return PurePosixPath(normalize_path(path.relative_to(root).as_posix()))

        def note_unreadable(problem: OSError) -> None:
            path = to_relative_path(Path(problem.filename or root))
            self.listing.refused[path] = f"it can't be read: {problem.strerror}"

        in_clones: set[Path] = set()  # the folders of Git clones, whose files' times are those of the checkout
        for folder_path, folders, names in os.walk(root, onerror=note_unreadable):
            here = Path(folder_path)
            if ".git" in (*folders, *names) or here.parent in in_clones:
                in_clones.add(here)
            if here != root and "grades.json" in names and "learners" in folders:  # an earlier run's results
                folders.clear()
                continue

            folders[:] = list_subfolders_to_search(
                folders, names
            )  # os.walk enters only those that stay in its list
            files = [here / name for name in sorted(names) if not is_hidden_or_tool_file(name)]
            self._add_to_totals(files=len(files))
            for path in (*files, *(here / folder for folder in folders)):
                if path.is_symlink():
                    self.listing.refused[to_relative_path(path)] = "it's a link, and links aren't followed"
                elif not path.is_dir():
                    self._add_file(
                        path, self._make_path_unique(to_relative_path(path)), is_dated=here not in in_clones
                    )

    def _add_file(self, file: Path, path: PurePosixPath, *, is_dated: bool) -> None:
        try:
            status = file.stat()
            if _is_within_size_limit(path, status.st_size):
                self._add_to_totals(size=status.st_size)
                if self._only_measures and not _is_zip(path):
                    return
                self._store_or_unzip(path, read_regular_file(file, status.st_size), depth=0)
            else:
                self._add_unread_file(path, status.st_size)
            if is_dated:
                self.listing.saved_at[path] = status.st_mtime
        except OSError as problem:
            self.listing.refused[path] = f"it can't be read: {problem.strerror}"

    def add_zip(self, archive: zipfile.ZipFile, below: PurePosixPath, depth: int) -> None:
        """Add a zip file's members to the listing, under the path `below`.

        `depth` is the number of zip files that enclose the members.
        """
        members = list_members_to_read(archive)
        is_download = below == PurePosixPath()
        if not members and not is_download:
            raise _RejectedZipError("it's empty")

        # zipfile reads no more than the sizes in the zip's directory, so a zip bomb is rejected unread.
        sizes = [
            member.info.file_size for member in members if member.info.file_size <= get_size_limit(member.name)
        ]
        if excess := self._describe_exceeded_limit(len(members), sum(sizes)):
            raise _RejectedZipError(excess)
        # An inner zip file was counted as a file, and its members take its place.
        self._add_to_totals(files=len(members) if is_download else len(members) - 1, size=sum(sizes))

        for member in members:
            path = self._make_path_unique(below.joinpath(*member.parts))
            if self._only_measures and not _is_zip(path):
                continue
            if member.saved_at is not None:
                self.listing.saved_at[path] = member.saved_at
            self._add_member(archive, member.info, path, depth)

    def _add_member(
        self, archive: zipfile.ZipFile, member: zipfile.ZipInfo, path: PurePosixPath, depth: int
    ) -> None:
        if not _is_within_size_limit(path, member.file_size):
            self._add_unread_file(path, member.file_size)
            return
        try:
            with archive.open(member) as file:
                self._store_or_unzip(path, file.read(member.file_size), depth)
        except DAMAGED_ZIP_ERRORS:
            self.listing.refused[path] = "it can't be unpacked: it's damaged, or has a password"

    def _add_unread_file(self, path: PurePosixPath, size: int) -> None:
        """Add a file to the listing without reading its content.

        A file that could hold an answer goes into `refused`. Any other file is listed with empty content.
        """
        limit = get_size_limit(path.name)
        name = path.name.lower()
        if is_notebook(name) or name.endswith((".py", ".py.txt", ".zip")) or path.name == GRADESCOPE_METADATA:
            self.listing.refused[path] = (
                f"its size is {_format_size(size)}, "
                f"but the limit for this kind of file is {_format_size(limit)}"
            )
        else:
            self.listing.files[path] = b""

    def _store_or_unzip(self, path: PurePosixPath, content: bytes, depth: int) -> None:
        """Add a file's content to the listing, or its members if it's a zip file."""
        if not _is_zip(path):
            self.listing.files[path] = content
        elif depth >= MAX_ZIP_DEPTH:
            self.listing.refused[path] = f"it's a zip file that is nested more than {MAX_ZIP_DEPTH} levels deep"
        else:
            try:
                with _open_zip(io.BytesIO(content)) as archive:
                    self.add_zip(archive, path, depth + 1)
            except _RejectedZipError as rejection:  # one learner's zip file doesn't stop the class
                self.listing.refused[path] = str(rejection)

    def _add_to_totals(self, *, files: int = 0, size: int = 0) -> None:
        """Add files or bytes to the download's totals.

        Raise `_TooLargeError` if a total exceeds its limit.
        """
        self._total_files += files
        self._total_bytes += size
        if excess := self._describe_exceeded_limit(self._total_files, self._total_bytes):
            raise _TooLargeError(excess)

    def _describe_exceeded_limit(self, files: int, size: int) -> str | None:
        """Describe the download limit that this many files or bytes exceed, or return None."""
        if files > self._max_files:
            return f"when unpacked, it exceeds the limit of {self._max_files:,} files"
        if size > MAX_UNPACKED_BYTES:
            return f"when unpacked, it exceeds the limit of {_format_size(MAX_UNPACKED_BYTES)}"
        return None

    def _make_path_unique(self, path: PurePosixPath) -> PurePosixPath:
        """Return the path, with a number added if the listing already has that path.

        A zip file can hold the same name twice.
        """
        free = path
        number = len(self.listing.files)  # not 1, so that many files of one name don't try the same numbers
        while free in self.listing.files:
            number += 1
            free = path.with_name(f"{path.stem} copy{number}{path.suffix}")
        return free


def _format_size(size: int) -> str:
    if size >= 2 * MEGABYTE:
        return f"{size / MEGABYTE:,.0f} MB"
    return f"{size / 1_000:,.0f} KB"
