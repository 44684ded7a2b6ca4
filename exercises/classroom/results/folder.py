"""Reads and writes a class's results folder.

Nothing is written until every new file is ready, so the files always come from one run. The folder lists the
hash of each file that jobkit wrote. A file with another hash is the teacher's, and is moved aside.
"""

import itertools
import json
import shutil
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from exercises.classroom.grading.record import Course, hash_values
from exercises.classroom.results.adjustments import ADJUSTMENTS
from exercises.classroom.results.files import GRADEBOOK, GRADES_JSON
from exercises.grader import ExerciseError
from exercises.system.files import (
    make_private_folder,
    read_bytes_with_retry,
    remove,
    retry_while_in_use,
    write_whole,
)

HASHES = ".written.json"
STAGE = ".writing"


def read_results(folder: Path, assignment: str) -> Course:
    """Return the results in a folder. They have no records if the folder is new.

    `assignment` is like "your_own_queue tasks 1-3" in a run with --tasks, and otherwise empty.

    Raises:
        ExerciseError: The folder holds other files, or the grades for other tasks.
    """
    path = folder / GRADES_JSON
    if not path.is_file():
        if any(file.name != ADJUSTMENTS for file in folder.glob("[!.]*")):
            raise ExerciseError(
                f"{folder} already contains other files. Choose an empty or new folder with --out."
            )
        return Course(records=())
    try:
        course = Course.read(json.loads(read_bytes_with_retry(path)))
    except (ValueError, KeyError, TypeError, AttributeError):
        raise ExerciseError(
            f"{path} is damaged, or from a newer jobkit. Choose a new folder with --out, and copy "
            f"{ADJUSTMENTS} into it."
        ) from None
    has_adjustments = any(record.is_settled or record.comment for record in course.records)
    if has_adjustments and not (folder / ADJUSTMENTS).exists():
        raise ExerciseError(
            f"{folder / ADJUSTMENTS} is missing. Put it back, or choose a new folder with --out."
        )
    if course.assignment != assignment:
        raise ExerciseError(
            f"{folder} already contains the grades for {course.assignment or 'whole exercises'}. To keep them, "
            "choose a different folder with --out."
        )
    return course


def write_results(folder: Path, files: Mapping[str, bytes]) -> list[Path]:
    """Make `files` the folder's results, and return the new places of the files that the teacher had edited.

    `files` has a blank adjustments.csv, which is used only until the teacher edits that file.
    """
    written = _read_hashes(folder)
    present = {
        name: hash_values(read_bytes_with_retry(folder / name))
        for name in sorted({*files, *written, GRADEBOOK})
        if (folder / name).is_file()
    }
    edited = [name for name, digest in present.items() if digest not in written.get(name, ())]
    if ADJUSTMENTS in edited:
        edited.remove(ADJUSTMENTS)
        del present[ADJUSTMENTS]
        files = {name: content for name, content in files.items() if name != ADJUSTMENTS}
    hashes = {name: [hash_values(content)] for name, content in files.items()}
    changed = [name for name in files if name in edited or present.get(name) not in hashes[name]]
    outdated = [name for name in present if name in changed or name not in files]

    aside = next(path for number in itertools.count(1) if not (path := folder / f"edited-{number}").exists())
    stage = folder / STAGE
    try:
        for name in changed:
            make_private_folder((stage / name).parent)
            (stage / name).write_bytes(files[name])
        for name in outdated:  # on Windows, this fails while a spreadsheet program has the file open
            (folder / name).open("ab").close()

        # If the next steps are interrupted, the following run has to know both versions as its own.
        both = {name: [*written.get(name, ()), *hashes.get(name, ())] for name in {*written, *hashes}}
        write_whole(folder / HASHES, json.dumps(both))
        for name in edited:
            make_private_folder((aside / name).parent)
            shutil.copy2(folder / name, aside / name)
        for name in sorted(changed, key=lambda name: name != GRADES_JSON):
            make_private_folder((folder / name).parent)
            retry_while_in_use(folder / name, (stage / name).replace)
        for name in present.keys() - files.keys():
            remove(folder / name)
        write_whole(folder / HASHES, json.dumps(hashes))
    finally:
        shutil.rmtree(stage, ignore_errors=True)
    return [aside / name for name in edited]


def _read_hashes(folder: Path) -> dict[str, list[str]]:
    with suppress(FileNotFoundError, ValueError):
        return dict(json.loads(read_bytes_with_retry(folder / HASHES)))
    return {}
