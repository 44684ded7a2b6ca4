"""Which story or mission comes next on a learner's path."""

from collections.abc import Callable, Sequence

from exercises.course import IDEAS, CoursePath, Idea
from jobqueue.simulation import Scenario
from jobqueue.simulation.missions import Mission


def next_story(story: Scenario, path: CoursePath) -> str | None:
    """Return the name of the path's next story; None after its last."""
    return _next(story.name, story.lesson, path, lambda idea: idea.stories)


def next_mission(mission: Mission, path: CoursePath) -> str | None:
    """Return the name of the path's next mission; None after its last."""
    return _next(mission.name, mission.lesson, path, lambda idea: idea.missions)


def _next(name: str, lesson: str, path: CoursePath, items: Callable[[Idea], Sequence[str]]) -> str | None:
    """Return the name of the story or mission that follows `name` on the path; None after the last.

    If `name` isn't on the path, return the path's first item that belongs to a later lesson.
    """
    on_path: list[str] = []
    for idea in path.ideas:
        on_path += items(idea)
    if name in on_path:
        later = on_path[on_path.index(name) + 1 :]
        return later[0] if later else None

    number = next((idea.number for idea in IDEAS.values() if name in items(idea)), lesson.partition("_")[0])
    return next((items(idea)[0] for idea in path.ideas if idea.number > number and items(idea)), None)
