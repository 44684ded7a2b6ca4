"""Identifies the files and folders of a download that aren't a learner's work, which download.py skips.

Those are hidden files, what tools leave behind, virtual environments, copies of the kit itself, and the project
that a lesson builds from an answer. The learner's copies of the lessons are read, but hold no answer to grade.
"""

import re
from collections.abc import Collection, Iterable, Sequence
from pathlib import PurePosixPath

from exercises.classroom.downloads.exercise_names import ANSWER_STEM
from exercises.grader.judging.answers import PROJECT

LEFT_BY_TOOLS = {"__pycache__", "__macosx", "node_modules", "site-packages", "venv", "thumbs.db", "desktop.ini"}
# A learner who hands in a whole clone of the kit hands in its solutions too. These folders identify a clone.
SIGNS_OF_THE_KIT = {"jobqueue", "exercises", "webui"}
SKIPPED_IN_A_KIT = {*SIGNS_OF_THE_KIT, "notebooks", "tests", "docs"}
# The folders of a virtual environment, skipped where they are beside a pyvenv.cfg.
SKIPPED_IN_AN_ENVIRONMENT = {"bin", "Scripts", "lib", "lib64", "Lib", "include", "Include", "share"}
# jobkit writes two folders into answers/. A learner can rename answers/, so their files identify them.
SIGNS_OF_THE_LESSONS = {"lesson.py", "00_contents.ipynb", "00_start_here.ipynb"}
SIGNS_OF_THE_PROJECT = {"worker.py", "server.py", "test_project.py"}
SIGN_OF_ANSWERS = re.compile(rf"progress\.json|{ANSWER_STEM}\.(?:py|md)")

PathParts = tuple[str, ...]
"""A path inside a zip file, as the names of its folders and of the file."""


def is_hidden_or_tool_file(name: str) -> bool:
    """Return whether a file or folder of this name is hidden, or was left by a tool."""
    return name.startswith(".") or name.lower() in LEFT_BY_TOOLS


def list_subfolders_to_search(folders: Sequence[str], file_names: Sequence[str]) -> list[str]:
    """Return the subfolders to search for answers.

    Folders that belong to a tool, a copy of the kit or a virtual environment are left out.
    """
    wanted = {folder for folder in folders if not is_hidden_or_tool_file(folder)}
    if SIGNS_OF_THE_KIT.issubset(folders):
        wanted -= SKIPPED_IN_A_KIT
    if "pyvenv.cfg" in file_names:
        wanted -= SKIPPED_IN_AN_ENVIRONMENT
    return sorted(wanted)


def find_kit_folders(paths: Iterable[PathParts]) -> set[PathParts]:
    """Return the folders in a zip file that belong to a copy of the kit."""
    signs_by_parent: dict[PathParts, set[str]] = {}
    for parts in paths:
        for depth, folder in enumerate(parts[:-1]):
            if folder in SIGNS_OF_THE_KIT:
                signs_by_parent.setdefault(parts[:depth], set()).add(folder)

    kit_folders: set[PathParts] = set()
    for root, folders in signs_by_parent.items():
        if folders == SIGNS_OF_THE_KIT:
            kit_folders.update((*root, folder) for folder in SKIPPED_IN_A_KIT)
    return kit_folders


def find_lesson_folders(paths: Iterable[PurePosixPath]) -> set[PathParts]:
    """Return the `lessons` folders, which hold a learner's lesson copies and jobkit's exercise notebooks."""
    return {
        path.parent.parts
        for path in paths
        if path.parent.name == "lessons"
        and (path.name in SIGNS_OF_THE_LESSONS or path.parent.parent.name == "answers")
    }


def find_project_folders(paths: Collection[PurePosixPath]) -> set[PathParts]:
    """Return each `answers/my-queue` project folder among the paths.

    Such a folder holds only a copy of the learner's answer and code that runs the copy.
    """
    answer_folders = {path.parent for path in paths if SIGN_OF_ANSWERS.fullmatch(path.name)}
    return {
        path.parent.parts
        for path in paths
        if path.parent.name == PROJECT
        and path.name in SIGNS_OF_THE_PROJECT
        and path.parent.parent in answer_folders
    }


def is_inside(parts: PathParts, folders: set[PathParts]) -> bool:
    """Return whether a path is one of the folders, or is below one."""
    return any(parts[:end] in folders for end in range(len(parts) + 1))
