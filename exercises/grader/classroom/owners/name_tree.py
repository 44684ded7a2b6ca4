"""Arranges files in a tree by the names in their paths (see trails.py).

Each node is a name, with the files below it:

    Monday/ada/ex01.py        monday
    Monday/bo_ex01.py    ->     ada
    Friday/cy/ex01.py           bo
                              friday
                                cy

plain_layout.py goes down this tree, and sections.py decides which of its nodes are learners.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import chain

from exercises.grader.classroom.downloads.spelling import folded
from exercises.grader.classroom.owners.trails import PathName, TrailedFile

Key = tuple[str, ...]
"""Identifies a node by the names from the root down to it, as `folded` writes them: ("monday", "ada")."""


@dataclass(frozen=True, slots=True)
class Node:
    """A folder, or a name that several files share, with the files below it.

    The root's key is empty.
    """

    key: Key
    files: Sequence[TrailedFile]

    @property
    def name(self) -> str:
        """The node's name, as spelled in the path of its first file."""
        return self.name_in(self.files[0]).name

    @property
    def folded_name(self) -> str:
        """The name in lower case, with spaces for underscores."""
        return self.key[-1]

    @property
    def has_own_file(self) -> bool:
        """Whether any file is directly in this node, with no further name below it."""
        return any(not self.names_below(file) for file in self.files)

    def name_in(self, file: TrailedFile) -> PathName:
        """Return the name in a file's path that corresponds to this node."""
        return file.trail[len(self.key) - 1]

    def names_below(self, file: TrailedFile) -> tuple[PathName, ...]:
        """Return the names in a file's path that come after this node's name."""
        return file.trail[len(self.key) :]

    def only_answers(self) -> "Node":
        """Return a copy of this node with only the files that answer an exercise."""
        return Node(self.key, [file for file in self.files if file.exercises])

    def children(self) -> list["Node"]:
        """Return a node for each name directly below this one, in the order of the files."""
        files_by_name: dict[str, list[TrailedFile]] = {}
        for file in self.files:
            if below := self.names_below(file):
                files_by_name.setdefault(folded(below[0].name), []).append(file)
        return [Node((*self.key, name), files) for name, files in files_by_name.items()]


def several_people_in(node: Node) -> set[str]:
    """Return the lowercase names below a node if they seem to be several people, or else an empty set."""
    node = node.only_answers()
    if node.has_own_file:
        # Beside ex01.py, the second word of ex01_heap.py is a remark and no person.
        deeper_files = [file for file in node.files if node.names_below(file)]
        node = Node(node.key, [file for file in deeper_files if node.names_below(file)[0].is_likely_a_person])

    children = node.children()
    are_several = _are_different_people(children)
    people: set[str] = set()
    for child in children:
        if people_in_child := several_people_in(child):
            are_several = True
            people |= people_in_child
        else:
            people.add(child.folded_name)
    return people if are_several else set()


def _are_different_people(siblings: Sequence[Node]) -> bool:
    """Return whether sibling nodes seem to be different people.

    They do if two of them answer the same exercise, or if two have their name before the exercise in a file's
    name, as in ada_ex01.py.
    """
    answered: set[str] = set()
    signers = []
    for sibling in siblings:
        exercises = set(chain.from_iterable(file.exercises for file in sibling.files))
        if exercises & answered:
            return True
        answered |= exercises
        if any(sibling.name_in(file).is_before_exercise for file in sibling.files):
            signers.append(sibling)
    return len(signers) > 1
