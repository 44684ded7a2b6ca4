"""Finds the learner's own modules that an answer imports, so that they are graded with it."""

import re
from collections.abc import Mapping, Sequence
from pathlib import PurePosixPath

from exercises.classroom.downloads.file_names import ENDINGS
from exercises.classroom.learner_work.answer_files import PYTHON, UPLOADED_AGAIN, read_python_source
from exercises.classroom.owners.uploads import Upload
from exercises.grader.judging.answers import read_imported_modules


def find_helper_modules(
    answer: Upload, uploads: Sequence[Upload], files: Mapping[PurePosixPath, bytes]
) -> dict[str, Upload]:
    """Return the learner's modules that an answer imports, directly or indirectly.

    The keys are paths like "utils.py" or "lib/heap.py".

    Args:
        answer: The file that is graded.
        uploads: The files that it could import.
        files: The content of each file that could be read.
    """
    # Oldest first, so that a later upload of a module replaces an earlier one.
    oldest_first = sorted(uploads, key=lambda upload: upload.order)
    modules: dict[str, Upload] = {}
    for upload in oldest_first:
        if upload.path == answer.path or upload.path not in files:
            continue
        module_path = _find_import_path(upload.own_path, answer.own_path.parent)
        if module_path is not None:
            modules[module_path] = upload
    if not modules:
        return {}

    def read_module(module_path: str) -> str:
        content = files[modules[module_path].path]
        return read_python_source(PurePosixPath(module_path), content)

    source = read_python_source(answer.own_path, files[answer.path])
    imported = read_imported_modules(source, modules, read_module)
    return {module_path: modules[module_path] for module_path in imported}


def _find_import_path(path: PurePosixPath, folder: PurePosixPath) -> str | None:
    """Return the path by which a script in `folder` would import a file, or None if it couldn't.

    Suffixes that were added during the upload are removed, so "utils (1).py.txt" becomes "utils.py".
    """
    if not PYTHON.search(path.name) or not path.is_relative_to(folder):
        return None

    relative_path = path.relative_to(folder).as_posix()
    stem = ENDINGS.sub("", relative_path)
    stem = re.sub(f"{UPLOADED_AGAIN}$", "", stem)
    if not all(part.isidentifier() for part in stem.split("/")):
        return None
    return f"{stem}.py"
