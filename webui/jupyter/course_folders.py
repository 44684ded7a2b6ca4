"""Finds the learner's lessons and their work below Jupyter's root, which can hold several copies of the course.

A *work folder* is the folder that contains `answers/`. The board and each kernel choose it separately, so the
choice depends only on the files.
"""

import os
from contextlib import suppress
from glob import glob
from pathlib import Path
from typing import NamedTuple

from exercises import find_teacher_folder
from exercises.course.progress import Progress
from exercises.grader.judging.answers import (
    FOLDER,
    LESSON_COPIES_MARKER,
    LESSON_PACKAGE,
    MAX_ANSWER_BYTES,
    EncodingError,
    is_starter,
    read_regular_file,
    source_of,
    work_folder_of_lessons,
)
from exercises.grader.judging.catalogue import EXERCISES, TEACHER_FOLDER, folders, get_exercise_id
from exercises.migration import translate_exercise

_USUAL_FOLDERS = ("", "lessons/", "answers/lessons/", "notebooks/")
_COURSE_MARKERS = (LESSON_PACKAGE, LESSON_COPIES_MARKER)
FIRST_LESSON = "00_start_here.ipynb"


class _WorkFolderRank(NamedTuple):
    """A sort key that ranks work folders by how much of the learner's work they hold.

    Each field matters only if the earlier fields tie.
    """

    is_writable: bool = True
    has_edits: bool = False
    points: int = 0
    finished_lessons: int = 0
    seniority: float = float("-inf")  # the negated time of its oldest file, so an original beats its copy


def find_lessons_folder(root: Path = Path()) -> str | None:
    """Return the learner's lessons folder relative to `root`, such as "notebooks/", or None."""
    work = choose_work_folder(root)
    return max(
        _list_lesson_folders(root),
        key=lambda lessons: (_is_course_folder(root / lessons), _resolve_work_folder(root / lessons) == work),
        default=None,
    )


def choose_work_folder(root: Path) -> Path:
    """Return the folder below `root` whose `answers/` holds the learner's work.

    If the learner has no work yet, return the work folder that belongs to their lessons.
    """
    lesson_folders = [root / lessons for lessons in _list_lesson_folders(root)]
    courses = [lessons for lessons in lesson_folders if _is_course_folder(lessons)] or lesson_folders or [root]
    candidates = list(dict.fromkeys(map(_resolve_work_folder, courses)))
    # The editor also works before a class's files arrive, and beside a stray lesson.
    for work in map(_resolve_work_folder, [*lesson_folders, root]):
        if work not in candidates and _rank_work_folder(work).has_edits:
            candidates.append(work)
    return candidates[0] if len(candidates) == 1 else max(candidates, key=_rank_work_folder)


def _list_lesson_folders(root: Path) -> list[str]:
    """Return the relative path of each folder that has a whole course, or just its first lesson."""
    candidates = []
    for parent_pattern in "", "*/":  # a class often gets its files as a clone in the home folder
        for usual_folder in _USUAL_FOLDERS:
            matches = glob(parent_pattern + usual_folder or ".", root_dir=root)  # noqa: PTH207 - it raises no errors
            candidates += sorted(map(Path, matches))
    with_lessons = [
        path for path in candidates if _contains_any_file(root / path, FIRST_LESSON, *_COURSE_MARKERS)
    ]
    return ["".join(f"{part}/" for part in path.parts) for path in with_lessons]


def _is_course_folder(lessons: Path) -> bool:
    return _contains_any_file(lessons, *_COURSE_MARKERS)


def _contains_any_file(folder: Path, *names: str) -> bool:
    return any(os.path.exists(folder / name) for name in names)  # noqa: PTH110 - it raises no errors


def _resolve_work_folder(lessons: Path) -> Path:
    return work_folder_of_lessons(lessons.resolve())


def _rank_work_folder(work: Path) -> _WorkFolderRank:
    answers = work / FOLDER
    has_answers = _contains_any_file(work, FOLDER)
    if not os.access(answers if has_answers else work, os.R_OK | os.W_OK | os.X_OK):
        return _WorkFolderRank(is_writable=False)  # such as a teacher's shared folder
    if not has_answers:
        return _WorkFolderRank()

    progress = Progress.read(work)
    points = sum(state.best for state in progress.exercises.values())
    has_edits = any(_is_edited(answer) for answer in answers.glob("*.py"))
    # Reading a lesson in another copy mustn't hide an edited answer.
    finished = 0 if has_edits else len(progress.course.finished)
    return _WorkFolderRank(
        has_edits=has_edits, points=points, finished_lessons=finished, seniority=-_read_oldest_ctime(answers)
    )


def _is_edited(answer: Path) -> bool:
    """Return whether a file is an answer, or a backup of one, that differs from the exercise's starter code.

    That the file exists isn't enough, because opening the editor writes the starter code.
    """
    exercise_id = translate_exercise(answer.name.partition(".")[0])  # the folder may not be migrated yet
    starter_paths = [kit / "starter.py" for kit in folders(EXERCISES) if get_exercise_id(kit) == exercise_id]
    if not starter_paths and not TEACHER_FOLDER.fullmatch(exercise_id):
        return False
    if teacher_folder := find_teacher_folder():
        starter_paths.append(teacher_folder / exercise_id / "starter.py")
    try:
        source = source_of(read_regular_file(answer, MAX_ANSWER_BYTES))
        starters = [path.read_text(encoding="utf-8") for path in starter_paths if path.exists()]
    except EncodingError:
        return True
    except (OSError, ValueError):
        return False
    return not any(is_starter(source, starter) for starter in starters)


def _read_oldest_ctime(answers: Path) -> float:
    times = []
    for path in answers.glob("*"):
        with suppress(OSError):  # a save has just renamed it
            times.append(path.stat().st_ctime)  # a copy can keep the modification time, but not this one
    return min(times, default=float("inf"))
