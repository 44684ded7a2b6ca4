"""Finds the student that a teacher means by a name, an id or a login.

Only a whole name counts, because a wrong match would change another student's points.
"""

from collections.abc import Iterable, Mapping
from difflib import get_close_matches

from exercises.classroom.downloads.spelling import fold_to_alnum, split_name
from exercises.classroom.owners.learners import Learner
from exercises.classroom.rosters.name_keys import build_name_keys, normalize_id
from exercises.grader import ExerciseError


class StudentIndex:
    """The learners of a class, by everything that they can be called."""

    def __init__(self, learners: Mapping[str, Learner]) -> None:
        self._learners = learners
        self._labels_by_key: dict[str, set[str]] = {}
        for label, learner in learners.items():
            for key in _build_keys(_list_spellings(label, learner)):
                self._labels_by_key.setdefault(key, set()).add(label)

    def find(self, text: str) -> str | None:
        """Return the label of the student that `text` means, or None if it fits nobody.

        Raises:
            ExerciseError: It fits several students.
        """
        labels = self._list_fitting(text)
        if len(labels) > 1:
            names = " or ".join(f'"{self.get_unique_name(label)}"' for label in labels)
            raise ExerciseError(f'"{text}" fits several students. Write {names}.')
        return labels[0] if labels else None

    def require(self, text: str) -> str:
        """Like `find`, but raise `ExerciseError` if `text` fits nobody."""
        if label := self.find(text):
            return label
        names = {" ".join(split_name(name)): name for name in map(self.get_unique_name, self._learners)}
        similar = get_close_matches(" ".join(split_name(text)), names, n=1)
        advice = f'Did you mean "{names[similar[0]]}"?' if similar else "Write their whole name, or their id."
        raise ExerciseError(f'There is no student "{text}" in this class. {advice}')

    def get_unique_name(self, label: str) -> str:
        """Return a student's name, with their id if the name alone fits somebody else too."""
        learner = self._learners[label]
        name = learner.roster_name or learner.name
        names = (name, f"{name} ({learner.id})")
        return next((text for text in names if self._list_fitting(text) == [label]), label)

    def _list_fitting(self, text: str) -> list[str]:
        labels: set[str] = set()
        for key in _build_keys([text]):
            labels |= self._labels_by_key.get(key, set())
        # Wei Li and Li Wei have the same keys, and so do José and Jose.
        exact = [label for label in labels if text in _list_spellings(label, self._learners[label])]
        return sorted(exact or labels)


def _list_spellings(label: str, learner: Learner) -> list[str]:
    names = [name for name in (learner.name, learner.roster_name) if name]
    with_ids = [f"{name} ({learner.id})" for name in names if learner.id]
    return [label, *names, *with_ids, learner.id, learner.email, *learner.roster_ids]


def _build_keys(spellings: Iterable[str]) -> set[str]:
    keys: set[str] = set()
    for spelling in spellings:
        keys.update(normalize_id(fold_to_alnum(key)) for key in build_name_keys(spelling))
    return keys - {""}
