"""Exports a learner's progress to a file, and imports it on another machine, keeping the better results.

An imported file is accepted whole or rejected, because a partly valid file can't be trusted.
"""

import json
from dataclasses import dataclass
from pathlib import Path

from exercises.files import write_new
from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import FOLDER_NAME
from exercises.grader.progress.exercise_progress import MOST_HINT_COUNTS, ExerciseProgress
from exercises.grader.progress.mission_wins import note_win
from exercises.grader.progress.progress_file import Progress
from exercises.grader.progress.standing import Standing
from jobqueue.installation import jobkit

MOST_EXERCISES = 1_000


@dataclass(frozen=True, slots=True)
class Merged:
    """The names of the entries that an imported progress file has added, improved or left unchanged."""

    new: tuple[str, ...]
    better: tuple[str, ...]
    same: tuple[str, ...]


def export(progress: Progress, to: Path) -> None:
    """Write the learner's progress to a new JSON file.

    Raises:
        ExerciseError: There is no progress yet, it couldn't be read, or the file already exists.
        OSError: The file can't be written.
    """
    progress.require_read()
    if not progress.exercises and not progress.missions and progress.course == Standing():
        raise ExerciseError(f"There is no progress to export yet. Begin with: {jobkit()} start ex01")
    if not write_new(to, json.dumps(progress.packed(), indent=2) + "\n"):
        raise ExerciseError(f"{to} already exists. Choose another name.")


def take_in(progress: Progress, source: Path) -> Merged:
    """Merge an exported file into the progress, keeping the better result for each exercise.

    Raises:
        ExerciseError: The file is not what `export` writes; nothing was imported.
    """
    other = _read(source)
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
        _merge(mine, theirs)

    for name, moves in sorted(other.missions.items()):
        is_new = name not in progress.missions
        is_better = note_win(progress.missions, name, moves)
        if is_new:
            new.append(name)
        elif is_better:
            better.append(name)
        else:
            same.append(name)

    new += [f"lesson {number}" for number in other.course.finished if number not in progress.course.finished]
    progress.course.take_in(other.course)
    progress.last = progress.last or other.last
    return Merged(tuple(new), tuple(better), tuple(same))


def _merge(mine: ExerciseProgress, theirs: ExerciseProgress) -> None:
    """Merge the best score and the hints of `theirs` into `mine`.

    The result of the last check in `mine` is kept.
    """
    mine.best = max(mine.best, theirs.best)
    mine.possible = max(mine.possible, theirs.possible)
    mine.has_passed = mine.has_passed or theirs.has_passed
    mine.has_paid_once = mine.has_paid_once or theirs.has_paid_once
    for hint_key, shown in theirs.hints.items():
        if hint_key in mine.hints or len(mine.hints) < MOST_HINT_COUNTS:
            mine.hints[hint_key] = max(shown, mine.hints.get(hint_key, 0))


def _read(source: Path) -> Progress:
    if not source.is_file():
        raise ExerciseError(f"There is no file {source}.")
    other = Progress.read_file(source)
    other.require_read()
    if other.newer is not None:
        raise ExerciseError(
            f"{source} comes from a newer jobkit (version {other.newer}). Upgrade jobkit first."
        )
    problems = other.ignored or _contradictions(other)
    if problems:
        raise ExerciseError(
            f"{source} isn't a progress file from jobkit; nothing was imported. Problem: {problems[0]}."
        )
    return other


def _contradictions(other: Progress) -> list[str]:
    """Return a description of each impossible value in imported progress, such as a score above the maximum."""
    if len(other.exercises) > MOST_EXERCISES:
        return [f"{len(other.exercises)} exercises"]
    names = list(other.exercises)
    if other.last:
        names.append(other.last)
    found = [f"the name {name!r}" for name in names if not FOLDER_NAME.fullmatch(name)]
    for name, state in other.exercises.items():
        if max(state.points, state.best) > state.possible and state.best > 0:
            found.append(f"{state.best} of {state.possible} points of {name}")
        elif state.points > state.best:
            found.append(f"the latest result of {name} is higher than its best result")
    return found
