"""What a learner is offered next: a lesson, their path's closing exercise, or another path."""

from dataclasses import dataclass, replace

from exercises.course import PATHS, WHOLE_COURSE, CoursePath, Idea
from exercises.grader.progress.progress_file import Progress


@dataclass(frozen=True, slots=True)
class Outlook:
    """Where a learner stands on the chosen path. The map, the lessons and the terminal all show this.

    Attributes:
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
    passed = {name.partition("_")[0] for name, state in progress.exercises.items() if state.has_passed}

    def open_lesson(path_name: str) -> Idea | None:
        return replace(standing, path=path_name).next_idea(after)

    def open_exercise(path_name: str) -> str:
        closing = PATHS[path_name].ends_with
        return "" if closing in passed else closing

    def next_path() -> str:
        """Return the recommended path if anything is left of it, or else any path with lessons left."""
        recommended = standing.chosen.then
        if recommended != standing.path and (open_lesson(recommended) or open_exercise(recommended)):
            return recommended
        return next((name for name in PATHS if name != standing.path and open_lesson(name)), "")

    own_lesson = open_lesson(standing.path)
    then = next_path()
    # A lesson that the next path lacks leads on through the whole course.
    leads_into_next_path = bool(then) and (after is None or after in PATHS[then].ideas)
    onward = then if leads_into_next_path else WHOLE_COURSE
    lesson = own_lesson or open_lesson(onward) or open_lesson(WHOLE_COURSE)
    return Outlook(standing.chosen, lesson, own_lesson is not None, open_exercise(standing.path), then)
