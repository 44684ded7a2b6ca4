"""Exports a learner's progress to a file, and imports it on another machine, keeping the better results.

An imported file is accepted whole or rejected, because a partly valid file can't be trusted.
"""

import json
from dataclasses import dataclass
from pathlib import Path

from exercises.course.progress.exercise_progress import MAX_HINT_COUNTS, ExerciseProgress
from exercises.course.progress.mission_wins import record_win
from exercises.course.progress.progress_file import Progress
from exercises.course.progress.standing import Standing
from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import EXERCISES, TEACHER_FOLDER, folders, get_exercise_id
from exercises.system.files import PRIVATE_MODE, create_if_missing
from jobqueue.installation import jobkit

MAX_EXERCISES = 1_000


@dataclass(frozen=True, slots=True)
class MergeResult:
    """The names of the entries that an imported progress file has added, improved or left unchanged."""

    new: tuple[str, ...]
    better: tuple[str, ...]
    same: tuple[str, ...]


def export_progress(progress: Progress, to: Path) -> None:
    """Write the learner's progress to a new JSON file.

    Raises:
        ExerciseError: There is no progress yet, it couldn't be read, or the file already exists.
        OSError: The file can't be written.
    """
    progress.require_readable()
    if not progress.exercises and not progress.missions and progress.course == Standing():
        raise ExerciseError(f"There is no progress to export yet. Begin with: {jobkit()} start")
    if not create_if_missing(to, json.dumps(progress.to_json_values(), indent=2) + "\n", PRIVATE_MODE):
        raise ExerciseError(f"{to} already exists. Choose another name.")


def import_progress(progress: Progress, source: Path) -> MergeResult:
    """Merge an exported file into the progress, keeping the better result for each exercise.

    Raises:
        ExerciseError: The file is not what `export_progress` writes; nothing was imported.
    """
    other = _read_exported_file(source)
    new: list[str] = []
    better: list[str] = []
    same: list[str] = []
    for name, theirs in sorted(other.exercises.items()):
        mine = progress.exercises.get(name)
        if mine is None:
            progress.exercises[name] = theirs
            new.append(name)
            continue
        if theirs.best > mine.best:
            better.append(name)
        else:
            same.append(name)
        _merge_exercise(mine, theirs)

    for name, moves in sorted(other.missions.items()):
        is_new = name not in progress.missions
        is_better = record_win(progress.missions, name, moves)
        if is_new:
            new.append(name)
        elif is_better:
            better.append(name)
        else:
            same.append(name)

    new += [f"lesson {lesson}" for lesson in other.course.finished if lesson not in progress.course.finished]
    progress.course.merge(other.course)
    progress.last = progress.last or other.last
    return MergeResult(tuple(new), tuple(better), tuple(same))


def _merge_exercise(mine: ExerciseProgress, theirs: ExerciseProgress) -> None:
    """Merge the best score and the hints of `theirs` into `mine`.

    The result of the last check in `mine` is kept.
    """
    mine.best = max(mine.best, theirs.best)
    mine.possible = max(mine.possible, theirs.possible)
    mine.has_passed = mine.has_passed or theirs.has_passed
    mine.has_paid_once = mine.has_paid_once or theirs.has_paid_once
    mine.has_used_kit_queue = mine.has_used_kit_queue or theirs.has_used_kit_queue
    for hint_key, shown in theirs.hints.items():
        if hint_key in mine.hints or len(mine.hints) < MAX_HINT_COUNTS:
            mine.hints[hint_key] = max(shown, mine.hints.get(hint_key, 0))


def _read_exported_file(source: Path) -> Progress:
    if not source.is_file():
        raise ExerciseError(f"There is no file {source}.")
    other = Progress.read_file(source)
    other.require_readable()
    if other.newer is not None:
        raise ExerciseError(
            f"{source} comes from a newer jobkit (version {other.newer}). Upgrade jobkit first."
        )
    problems = other.ignored or _list_impossible_values(other)
    if problems:
        raise ExerciseError(
            f"{source} isn't a progress file from jobkit; nothing was imported. Problem: {problems[0]}."
        )
    return other


def _list_impossible_values(other: Progress) -> list[str]:
    """Return a description of each impossible value in imported progress, such as a score above the maximum."""
    if len(other.exercises) > MAX_EXERCISES:
        return [f"{len(other.exercises)} exercises"]
    names = list(other.exercises)
    if other.last:
        names.append(other.last)
    of_the_kit = set(map(get_exercise_id, folders(EXERCISES)))
    unknown = [name for name in names if name not in of_the_kit and not TEACHER_FOLDER.fullmatch(name)]
    found = [f"the name {name!r}" for name in unknown]
    for name, state in other.exercises.items():
        if max(state.points, state.best) > state.possible and state.best > 0:
            found.append(f"{state.best} of {state.possible} points of {name}")
        elif state.points > state.best:
            found.append(f"the latest result of {name} is higher than its best result")
    return found
