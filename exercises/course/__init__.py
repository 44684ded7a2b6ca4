"""The course: its ideas, each with a lesson, stories, missions and exercises, and the paths through it.

`course.toml` declares it, and `pace.py` says how long its parts take. `examples.toml` has the cells that
try three exercises' worked examples. `grader/progress/standing.py` has what a learner has done of it.
"""

import tomllib
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True, slots=True)
class Idea:
    """One topic of the course, shown as a row of its map. It's done when its lesson is finished.

    Args:
        question: what the idea answers.
        teaser: the situation that its lesson starts from.
        lesson: the notebook's name, such as "03_zombies_and_fencing".
        minutes: how long the lesson takes a slow reader, without its optional tasks.
        needs: the numbers of the lessons that it builds on. A path that has this idea has those too.
        exercises: short names, such as "ex03".
        load_preset: the preset of the load lab that goes with it.
    """

    chapter: str
    question: str
    teaser: str
    lesson: str
    title: str
    minutes: int
    stories: Sequence[str] = ()
    missions: Sequence[str] = ()
    exercises: Sequence[str] = ()
    load_preset: str = ""
    needs: Sequence[str] = ()

    @property
    def number(self) -> str:
        """The lesson's number, such as "02b"."""
        return self.lesson.partition("_")[0]


@dataclass(frozen=True, slots=True)
class CoursePath:
    """The ideas that one kind of learner needs, in the course's order.

    Args:
        ends_with: the exercise that closes the path; empty if none does.
        one_exercise: whether only that exercise belongs to the path, and not all those of its ideas.
        can_now: what a learner can do at its end. Each entry goes on from "You can now".
        then: the name of the path to take next.
    """

    title: str
    for_whom: str
    ideas: tuple[Idea, ...]
    ends_with: str = ""
    one_exercise: bool = False
    can_now: Sequence[str] = ()
    then: str = "all"

    @property
    def duration(self) -> str:
        """How long its lessons take, to half an hour, such as "2.5 hours"."""
        hours = round(sum(idea.minutes for idea in self.ideas) / 30) / 2
        return "1 hour" if hours == 1 else f"{hours:g} hours"


_DECLARED = tomllib.loads(Path(__file__).with_name("course.toml").read_text(encoding="utf-8"))

IDEAS = {idea.number: idea for idea in (Idea(**fields) for fields in _DECLARED["ideas"])}
"""All topics of the course by their lesson's number, in order."""

PATHS = {
    name: CoursePath(
        path["title"],
        path["for_whom"],
        tuple(IDEAS[number] for number in path.get("lessons", IDEAS)),
        path.get("ends_with", ""),
        path.get("one_exercise", False),
        tuple(path["can_now"]),
        path["then"],
    )
    for name, path in _DECLARED["paths"].items()
}
READ_AT_THE_END: dict[str, str] = _DECLARED["read_at_the_end"]
"""The titles of the manual's pages that each path's end links to, by their files."""

WHOLE_COURSE = "all"
FEW_GUESSES = 3
"""How many missed guesses a learner is offered at a time."""

FIRST_HOUR = "first"
"""The path of a learner who hasn't chosen one."""


def idea_of(exercise: str) -> Idea | None:
    """Return the first course topic that includes this exercise; None for a teacher's own exercise."""
    return next((idea for idea in IDEAS.values() if exercise in idea.exercises), None)
