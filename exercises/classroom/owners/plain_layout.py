"""Finds the learners in folders and files that people arranged themselves, without a course system.

submissions.py calls `infer_uploads_from_paths`. For `CS 340/Section A/ada/newest_wins.py`, the steps are:

1. trails.py reads the names in the path: CS 340, Section A and ada.
2. name_tree.py arranges the names of all files in a tree.
3. This module goes down the tree level by level. sections.py says that CS 340 and Section A only hold other
   people, and that ada is a learner. All files below ada are hers.

A `NameNode` of the tree is one name with the files below it. Its `key` has the names from the root down to it,
in lower case: ("cs 340", "section a", "ada"). A file's `trail` has the same names as its path spells them. A
*section* is a node that only holds other people. The result is an `Upload` for each file, which names its
learner, and has their folder as `home`.
"""

from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from pathlib import PurePosixPath
from typing import NamedTuple

from exercises.classroom.downloads.file_names import NameReader
from exercises.classroom.owners.name_tree import NameNode, NodeKey
from exercises.classroom.owners.resubmissions import build_same_person_warnings
from exercises.classroom.owners.sections import classify_folder_by_roster, guess_learner_or_section
from exercises.classroom.owners.trails import read_possible_owner_names
from exercises.classroom.owners.uploads import Upload


class _LearnerNode(NamedTuple):
    """A folder or name that is treated as one learner's.

    A `warning` says why the teacher should check that.
    """

    node: NameNode
    warning: str


def infer_uploads_from_paths(
    answers: Mapping[PurePosixPath, Sequence[str]],
    names: NameReader,
    ignored_folders: Collection[PurePosixPath],
    is_enrolled: Callable[[str], bool],
) -> list[Upload]:
    """Return an upload for each file whose learner can be found from the names in its path.

    Args:
        answers: Every file, with the exercises that it answers.
        names: Reads the names of files and folders.
        ignored_folders: Folders that are known to be no learner's.
        is_enrolled: Returns whether a name fits somebody on the roster.
    """
    root = NameNode(key=(), files=read_possible_owner_names(answers, names, ignored_folders))
    learners = _find_learners(root, is_enrolled)
    same_person = build_same_person_warnings({learner.node.name for learner in learners}, is_enrolled)
    name_counts = Counter(learner.node.normalized_name for learner in learners)

    uploads = []
    for node, warning in learners:
        warnings = [warning, same_person.get(node.name, "")]
        learner_id = ""
        if name_counts[node.normalized_name] > 1:
            warnings.append(
                "Another folder has a student with the same name. Each student gets a separate row."
            )
            # An id like "Monday/ada" keeps submissions.py from merging the files of namesakes.
            names_from_root = node.files[0].trail[: len(node.key)]
            learner_id = "/".join(part.name for part in names_from_root)

        for file in node.files:
            upload = Upload(
                path=file.path,
                name=node.name,
                id=learner_id,
                own_path=file.path,  # no course system has renamed it
                is_late=file.is_late,
                doubt=" ".join(filter(None, warnings)),
                home=node.get_node_name_in_path(file).home,
            )
            uploads.append(upload)
    return uploads


def _find_learners(root: NameNode, is_enrolled: Callable[[str], bool]) -> list[_LearnerNode]:
    """Return the nodes that are learners, searching the tree level by level.

    The search continues below a node only if the node is a class section.
    """
    learners = []
    section_warnings: dict[NodeKey, str] = {}
    level = root.children()
    while level:
        guesses = guess_learner_or_section(level)
        next_level = []
        for node in level:
            role = classify_folder_by_roster(node, is_enrolled) or guesses[node.key]
            if role.is_section:
                section_warnings[node.key] = role.warning
                next_level += node.children()
            elif _may_contain_learner_work(node):
                # A section has no row in the results, so its learners carry its warning.
                parent_key = node.key[:-1]
                learners.append(_LearnerNode(node, role.warning or section_warnings.get(parent_key, "")))
        level = next_level
    return learners


def _may_contain_learner_work(node: NameNode) -> bool:
    """Return whether a node is a folder, or has a file that answers or names an exercise.

    That excludes a loose file like syllabus.pdf, whose name isn't a learner's.
    """
    return any(
        file.exercises or file.mentions_exercise or node.get_node_name_in_path(file).is_folder
        for file in node.files
    )
