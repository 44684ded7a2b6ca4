"""What a learner is offered next: a lesson, their path's closing exercise, or another path."""

from dataclasses import dataclass, replace

from exercises.course import PATHS, WHOLE_COURSE, CoursePath, Idea
from exercises.grader.progress.progress_file import Progress
from exercises.grader.progress.standing import Standing


@dataclass(frozen=True, slots=True)
class Outlook:
    """Where a learner stands on the chosen path. The map, the lessons and the terminal all show this.

    Attributes:
        path: the chosen path.
        lesson: the next unfinished lesson, also beyond the path. None if all are finished.
        has_lessons_left: whether the path has unfinished lessons.
        exercise: the path's closing exercise, such as "ex14", until it has passed; else empty.
        then: the name of the path to take after this one; empty if all are done.
    """

    path: CoursePath
    lesson: Idea | None
    has_lessons_left: bool
    exercise: str
    then: str

    @property
    def is_done(self) -> bool:
        """Whether the path's lessons are finished, and its closing exercise has passed."""
        return not self.has_lessons_left and not self.exercise


def outlook(progress: Progress, after: Idea | None = None) -> Outlook:
    """Return what comes next. The lesson `after` counts as finished, and later ones come first."""
    standing = progress.course
    if after is not None:
        standing = replace(standing, finished=[*standing.finished, after.number])
    # Short names, like "ex14".
    passed = {name.partition("_")[0] for name, state in progress.exercises.items() if state.has_passed}

    lesson_on_path = standing.next_idea(after)
    next_path = _next_path(standing, passed, after)
    return Outlook(
        path=standing.chosen,
        lesson=lesson_on_path or _lesson_beyond_path(standing, next_path, after),
        has_lessons_left=lesson_on_path is not None,
        exercise=_open_exercise(standing.path, passed),
        then=next_path,
    )


def _next_path(standing: Standing, passed: set[str], after: Idea | None) -> str:
    """Return the recommended path if anything is left of it, or else any path with lessons left, or ""."""
    recommended = standing.chosen.then
    if recommended != standing.path and (
        _open_lesson(standing, recommended, after) or _open_exercise(recommended, passed)
    ):
        return recommended
    return next((name for name in PATHS if name != standing.path and _open_lesson(standing, name, after)), "")


def _lesson_beyond_path(standing: Standing, next_path: str, after: Idea | None) -> Idea | None:
    """Return a lesson of the next path. After a lesson that it lacks, follow the whole course instead."""
    fits_next_path = next_path and (after is None or after in PATHS[next_path].ideas)
    if fits_next_path and (lesson := _open_lesson(standing, next_path, after)):
        return lesson
    return _open_lesson(standing, WHOLE_COURSE, after)


def _open_lesson(standing: Standing, path_name: str, after: Idea | None) -> Idea | None:
    """Return the lesson that would come next if the learner had chosen this path."""
    return replace(standing, path=path_name).next_idea(after)


def _open_exercise(path_name: str, passed: set[str]) -> str:
    """Return a path's closing exercise; "" if it has passed."""
    closing = PATHS[path_name].ends_with
    return "" if closing in passed else closing
