"""Arranges files in a tree by the names in their paths (see trails.py).

Each node is a name, with the files below it:

    Monday/ada/newest_wins.py        monday
    Monday/bo_newest_wins.py    ->     ada
    Friday/cy/newest_wins.py           bo
                                     friday
                                       cy

plain_layout.py goes down this tree, and sections.py decides which of its nodes are learners.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import chain

from exercises.classroom.downloads.spelling import normalize_case_and_spaces
from exercises.classroom.owners.trails import PathName, TrailedFile

NodeKey = tuple[str, ...]
"""Identifies a node by the normalized names from the root down to it, such as ("monday", "ada")."""


@dataclass(frozen=True, slots=True)
class NameNode:
    """A node in the tree of names in a download's paths, with the files that belong to it.

    A node stands for a folder, or for a name within file names, like `ada` in ada_newest_wins.py. The root's
    `key` is empty.
    """

    key: NodeKey
    files: Sequence[TrailedFile]

    @property
    def name(self) -> str:
        """The node's name, as spelled in the path of its first file."""
        return self.get_node_name_in_path(self.files[0]).name

    @property
    def normalized_name(self) -> str:
        """The name in lower case, with spaces for underscores."""
        return self.key[-1]

    @property
    def has_direct_file(self) -> bool:
        """Whether any file is directly in this node, with no further name below it."""
        return any(not self.list_names_below(file) for file in self.files)

    def get_node_name_in_path(self, file: TrailedFile) -> PathName:
        """Return the name in a file's path that corresponds to this node."""
        return file.trail[len(self.key) - 1]

    def list_names_below(self, file: TrailedFile) -> tuple[PathName, ...]:
        """Return the names in a file's path that come after this node's name."""
        return file.trail[len(self.key) :]

    def copy_with_only_answer_files(self) -> "NameNode":
        """Return a copy of this node with only the files that answer an exercise."""
        return NameNode(self.key, [file for file in self.files if file.exercises])

    def children(self) -> list["NameNode"]:
        """Return a node for each name directly below this one, in the order of the files."""
        files_by_name: dict[str, list[TrailedFile]] = {}
        for file in self.files:
            if below := self.list_names_below(file):
                files_by_name.setdefault(normalize_case_and_spaces(below[0].name), []).append(file)
        return [NameNode((*self.key, name), files) for name, files in files_by_name.items()]


def find_names_if_several_people(node: NameNode) -> set[str]:
    """Return the lowercase names below a node if they seem to be several people, or else an empty set."""
    node = node.copy_with_only_answer_files()
    if node.has_direct_file:
        # Beside newest_wins.py, the second word of newest_wins_heap.py is a remark and no person.
        deeper_files = [file for file in node.files if node.list_names_below(file)]
        node = NameNode(
            node.key, [file for file in deeper_files if node.list_names_below(file)[0].is_likely_a_person]
        )

    children = node.children()
    are_several = _are_different_people(children)
    people: set[str] = set()
    for child in children:
        if people_in_child := find_names_if_several_people(child):
            are_several = True
            people |= people_in_child
        else:
            people.add(child.normalized_name)
    return people if are_several else set()


def _are_different_people(siblings: Sequence[NameNode]) -> bool:
    """Return whether sibling nodes seem to be different people.

    They do if two of them answer the same exercise, or if two have their name before the exercise in a file's
    name, as in ada_newest_wins.py.
    """
    answered: set[str] = set()
    signers = []
    for sibling in siblings:
        exercises = set(chain.from_iterable(file.exercises for file in sibling.files))
        if exercises & answered:
            return True
        answered |= exercises
        if any(sibling.get_node_name_in_path(file).is_before_exercise for file in sibling.files):
            signers.append(sibling)
    return len(signers) > 1
