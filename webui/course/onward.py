"""Finds the story or mission that comes next on a learner's path.

A path is a sequence of ideas (`exercises/course/`). Each idea has one lesson, and lists its stories and
missions by name. A learner can also open a story or a mission that their path leaves out.
"""

from collections.abc import Callable, Sequence

from exercises.course import IDEAS, CoursePath, Idea
from exercises.missions import Mission
from exercises.stories.story import Story


def find_next_story(story: Story, path: CoursePath) -> str | None:
    """Return the name of the path's next story; None after its last."""
    return _find_next_on_path(story.name, story.lesson, path, names_in=lambda idea: idea.stories)


def find_next_mission(mission: Mission, path: CoursePath) -> str | None:
    """Return the name of the path's next mission; None after its last."""
    return _find_next_on_path(mission.name, mission.lesson, path, names_in=lambda idea: idea.missions)


def _find_next_on_path(
    name: str, lesson: str, path: CoursePath, names_in: Callable[[Idea], Sequence[str]]
) -> str | None:
    """Return the name of the story or mission that follows `name` on the path; None after the last.

    If `name` isn't on the path, return the path's first item that belongs to a later lesson.
    """
    on_path: list[str] = []
    for idea in path.ideas:
        on_path += names_in(idea)
    if name in on_path:
        later = on_path[on_path.index(name) + 1 :]
        return later[0] if later else None

    # No idea lists most flawed queues' stories, but each names its lesson.
    own_lesson = next((idea.lesson for idea in IDEAS.values() if name in names_in(idea)), lesson)
    # In `IDEAS`, an optional lesson stands beside its subject, and not at the end as its file does.
    lessons = list(IDEAS)
    for idea in path.ideas:
        if lessons.index(idea.lesson) > lessons.index(own_lesson) and names_in(idea):
            return names_in(idea)[0]
    return None
