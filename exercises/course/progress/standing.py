"""Tracks a learner's lessons, watched stories and missed questions, and picks the next lesson or exercise.

`Progress` keeps a `Standing` as its `course`. An `Idea` is one topic of the course: a lesson with a name
such as "heartbeats", its exercises, and its stories, which are simulations that end with a question. A
`CoursePath` is a selection of ideas, and `PATHS` has each by its name. A `Standing` is saved as JSON, so its
fields can't be renamed.
"""

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from typing import Any, Self

from exercises.course import IDEAS, PATHS, WHOLE_COURSE, CoursePath, Idea, find_topic_for_exercise
from exercises.migration import translate_lesson

STORY = "story"
"""The prefix in the names of a story's questions, as in "story/zombie". A lesson's prefix is its name."""

_MAX_NAMES = 1000
_NAME = re.compile(r"\w{1,50}(/\w{1,50})?")  # the name of a lesson, a story or a question
_LIST_FIELDS = ("begun", "finished", "watched", "missed")


@dataclass(slots=True)
class Standing:
    """A learner's place in the course.

    Attributes:
        path: the name of the chosen path.
        begun: the names of the lessons in which a question was answered.
        finished: the names of the finished lessons.
        watched: the animated stories that were watched until their question was answered.
        missed: the questions that the learner last answered wrongly, oldest first.
    """

    path: str = WHOLE_COURSE
    begun: list[str] = field(default_factory=list)
    finished: list[str] = field(default_factory=list)
    watched: list[str] = field(default_factory=list)
    missed: list[str] = field(default_factory=list)

    @classmethod
    def read(cls, saved: Any) -> tuple[Self, list[str]]:
        """Build a `Standing` from the valid fields of untrusted JSON.

        Also return the names of the invalid fields. A path that the kit no longer has is read as the course.

        >>> Standing.read({"finished": ["start_here"], "missed": 3})
        (Standing(path='all', begun=[], finished=['start_here'], watched=[], missed=[]), ['missed of the
        course'])
        """
        if not isinstance(saved, dict):
            return cls(), ["the course"]
        given = {name: saved[name] for name in ("path", *_LIST_FIELDS) if name in saved}
        valid = {name: value for name, value in given.items() if _is_valid_field(name, value)}
        standing = cls(**valid)
        for names in standing.begun, standing.finished, standing.missed:
            names[:] = dict.fromkeys(map(translate_lesson, names))
        if standing.path not in PATHS:
            standing.path = WHOLE_COURSE
        return standing, [f"{name} of the course" for name in given if name not in valid]

    @property
    def chosen(self) -> CoursePath:
        """The course, or the shortcut that the learner has chosen."""
        return PATHS[self.path]

    def note_guess(self, question: str, *, is_right: bool) -> None:
        """Add a question to `missed` after a wrong guess, or remove it after a right guess.

        The question's lesson counts as begun.
        """
        if question in self.missed:
            self.missed.remove(question)
        if not is_right:
            self.missed.append(question)
        if (lesson := question.partition("/")[0]) in IDEAS:
            _append_without_duplicates(self.begun, lesson)

    def note_finished(self, lesson: str) -> None:
        """Record that the lesson with this name is finished."""
        _append_without_duplicates(self.finished, lesson)

    def note_story_watched(self, story: str) -> None:
        """Record that the learner has watched a story up to the answer to its question."""
        _append_without_duplicates(self.watched, story)

    def merge(self, other: Self) -> None:
        """Merge in the course progress from another machine.

        A shortcut that was chosen here is kept.
        """
        if self.path == WHOLE_COURSE:
            self.path = other.path
        _append_without_duplicates(self.begun, *other.begun)
        _append_without_duplicates(self.finished, *other.finished)
        _append_without_duplicates(self.watched, *other.watched)
        _append_without_duplicates(self.missed, *other.missed)

    def list_missed_questions(self, idea: Idea) -> list[str]:
        """Return the questions that the learner got wrong in one course topic's lesson and stories."""
        stories = {f"{STORY}/{name}" for name in idea.stories}
        return [name for name in self.missed if name in stories or name.startswith(f"{idea.lesson}/")]

    def done_of(self, path: CoursePath) -> int:
        """Return how many lessons of a course path the learner has finished."""
        return sum(idea.lesson in self.finished for idea in path.ideas)

    def next_idea(self, after: Idea | None = None) -> Idea | None:
        """Return the next unfinished lesson on the chosen path, or None.

        If the lesson `after` is given, the search starts behind it and wraps around. Otherwise the search
        starts at the beginning, and skips lessons that aren't required.
        """
        unfinished = [
            idea
            for idea in _order_lessons_starting_after(self.chosen.ideas, after)
            if idea.lesson not in self.finished
        ]
        if after is None:
            unfinished = [idea for idea in unfinished if idea.is_required]
        return unfinished[0] if unfinished else None

    def find_next_exercise(self, after: str, left: Collection[str]) -> str | None:
        """Choose the next exercise among the unfinished ones in `left`, or return None.

        `after` is the exercise that was just done.
        """
        current = find_topic_for_exercise(after)
        # Practice exercises build on each other in the order of their topics.
        on_path = [idea for idea in IDEAS.values() if idea in (*self.chosen.ideas, *self.chosen.optional)]
        ideas = _order_lessons_starting_after(on_path, current)
        if current is not None:
            ideas.insert(0, current)
        for idea in ideas:
            for name in idea.exercises:
                if name in left:
                    return name
        return None

    def lesson_between(self, done: str, following: str) -> Idea | None:
        """Return the lesson to read between the exercises `done` and `following`.

        Return None if both belong to the same lesson, or if that lesson is finished.
        """
        idea = find_topic_for_exercise(following)
        if idea is None or idea == find_topic_for_exercise(done) or idea.lesson in self.finished:
            return None
        return idea


def _order_lessons_starting_after(ideas: Sequence[Idea], after: Idea | None) -> list[Idea]:
    """Return the lessons that come after `after`, followed by the earlier lessons."""
    if after in ideas:
        position = ideas.index(after)
        return [*ideas[position + 1 :], *ideas[:position]]
    topics = list(IDEAS.values())
    earlier = topics[: topics.index(after)] if after else []
    return sorted(ideas, key=lambda idea: idea in earlier)


def _append_without_duplicates(names: list[str], *more: str) -> None:
    """Append each of `more` to the list `names`, unless it's already there."""
    names[:] = dict.fromkeys([*names, *more])


def _is_valid_field(name: str, value: Any) -> bool:
    if name == "path":
        return isinstance(value, str) and bool(_NAME.fullmatch(value))
    is_list = isinstance(value, list) and len(value) <= _MAX_NAMES
    return is_list and all(isinstance(item, str) and _NAME.fullmatch(item) for item in value)
