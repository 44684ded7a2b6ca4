"""Lists the files in a zip file that download.py should read, with paths that are safe and decoded."""

import os
import unicodedata
import zipfile
from contextlib import suppress
from datetime import datetime
from typing import NamedTuple

from exercises.classroom.downloads.skipped_files import (
    PathParts,
    find_kit_folders,
    is_hidden_or_tool_file,
    is_inside,
)

UTF8_FLAG = 0x800  # set in a zip member's flags if its name is in UTF-8


class ZipMember(NamedTuple):
    """A file in a zip file.

    `saved_at` is in seconds since the epoch, or None if the file has no meaningful time.
    """

    info: zipfile.ZipInfo
    parts: PathParts
    saved_at: float | None

    @property
    def name(self) -> str:
        """The file's name, without its folders."""
        return self.parts[-1]


def list_members_to_read(archive: zipfile.ZipFile) -> list[ZipMember]:
    """Return the files of a zip file, without those that skipped_files.py leaves out."""
    paths = {info: _split_member_path(info) for info in archive.infolist()}
    kit_folders = find_kit_folders(paths.values())
    git_clones = {parts[: parts.index(".git")] for parts in paths.values() if ".git" in parts}

    members = []
    for info, parts in paths.items():
        is_folder = not parts or info.filename.endswith(("/", "\\"))
        if is_folder or any(map(is_hidden_or_tool_file, parts)) or is_inside(parts, kit_folders):
            continue
        # In a clone, a file's time is that of the checkout.
        saved_at = None if is_inside(parts[:-1], git_clones) else to_local_timestamp(*info.date_time)
        members.append(ZipMember(info, parts, saved_at))
    return members


def _split_member_path(member: zipfile.ZipInfo) -> PathParts:
    """Split a zip member's path into its parts.

    Each ".." is dropped, so that the path stays inside the download.
    """
    name = member.filename
    if not member.flag_bits & UTF8_FLAG:  # macOS writes UTF-8 without saying so; zipfile then takes it as cp437
        with suppress(UnicodeError):
            name = name.encode("cp437").decode("utf-8")
    return tuple(part for part in normalize_path(name).split("/") if part not in {"", ".", ".."})


def normalize_path(name: str) -> str:
    """Return a path with forward slashes, in Unicode's composed form (NFC)."""
    try:
        name.encode()
    except UnicodeEncodeError:  # unpacked on Linux from a Windows zip file
        name = os.fsencode(name).decode("cp437")
    return unicodedata.normalize("NFC", name.replace("\\", "/"))


def to_local_timestamp(*date_and_time: int) -> float | None:
    """Convert a local year, month, day, hour and so on to seconds since the epoch.

    Return None if there is no such date.
    """
    try:
        return datetime(*date_and_time).timestamp()  # type: ignore[arg-type]  # noqa: DTZ001  the teacher's time zone
    except (ValueError, OverflowError, OSError):
        return None
