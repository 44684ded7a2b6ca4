"""Decides whether a folder belongs to one learner or is a section.

A *section* is any folder that holds several learners' work, such as a lab group's folder.

The folder structure can be ambiguous. `Mon/ada/newest_wins.py` is a section with a learner, and
`ada/heap/newest_wins.py` is a learner with a project. So plain_layout.py asks `classify_folder_by_roster`
first, and otherwise takes the result of `guess_learner_or_section`, which warns the teacher where it's unsure.
name_tree.py explains the nodes.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import chain

from exercises.classroom.downloads.spelling import normalize_case_and_spaces
from exercises.classroom.owners.name_tree import NameNode, NodeKey, find_names_if_several_people

# A folded name like "section a", "group-2" or "sec1".
SECTION = re.compile(
    r"(?:sec|section|group|class|cohort|tutorial|recitation|period)(?:[ -]*\d+\w?|[ -]+\w+|\w)"
)
# Days, times of day, rooms and single letters. Some are people's names too, so these only confirm a guess.
LIKE_A_SECTION = re.compile(
    r"(?:mon|tues?|wed(?:nes)?|thu(?:rs?)?|fri|sat(?:ur)?|sun)(?:day)?\b.*"
    r"|morning|afternoon|evening|room\b.*|\w"
)
MAX_PROJECTS_PER_LEARNER = 3  # a folder with more names below it is no single learner's
MAX_LISTED_PEOPLE = 5  # people in one warning
ADVICE = "Pass a --roster that lists the student, or rename the folders."


@dataclass(frozen=True, slots=True)
class FolderRole:
    """The decision whether a folder is a class section or one learner's folder.

    A `warning` says why the teacher should check the decision.
    """

    is_section: bool
    warning: str = ""


def classify_folder_by_roster(node: NameNode, is_enrolled: Callable[[str], bool]) -> FolderRole | None:
    """Use the roster to decide whether a folder is a learner's or a class section.

    Return None if the roster doesn't settle that.
    """
    answers = node.copy_with_only_answer_files()
    inner_names: set[str] = set()
    for file in answers.files:
        inner_names.update(inner.name for inner in answers.list_names_below(file))
    if not inner_names:
        return None

    is_learner = is_enrolled(node.name)
    holds_learners = any(map(is_enrolled, inner_names))
    if is_learner and not holds_learners:
        return FolderRole(is_section=False)
    if holds_learners and not is_learner and not answers.has_direct_file:
        return FolderRole(is_section=True)
    return None


def guess_learner_or_section(level: Sequence[NameNode]) -> dict[NodeKey, FolderRole]:
    """Guess whether each folder at one depth of the tree is a learner's or a class section.

    The guess is based on the answers below the folders.
    """
    with_answers = [
        node.copy_with_only_answer_files() for node in level if node.copy_with_only_answer_files().files
    ]
    sections = _guess_class_section_folders(with_answers)

    is_clear = len(with_answers) <= 1 or any(SECTION.fullmatch(node.normalized_name) for node in with_answers)
    if is_clear:
        warnings = {}
    elif sections:
        warnings = _build_section_warnings(sections)
    else:
        warnings = _build_learner_warnings(with_answers)

    section_keys = {section.key for section in sections}
    roles = {}
    for node in level:
        is_section = node.key in section_keys
        warning = warnings.get(node.key, "")
        if not is_section and (people := sorted(find_names_if_several_people(node))):
            warning = (
                f"The folder may hold the work of several people: {', '.join(people[:MAX_LISTED_PEOPLE])}."
            )
        roles[node.key] = FolderRole(is_section, warning)
    return roles


def _guess_class_section_folders(level: Sequence[NameNode]) -> list[NameNode]:
    """Return the folders at one depth of the tree that seem to be class sections.

    The whole level is weighed together. So one learner with two projects isn't taken for a section, and a
    section with a single learner is recognized beside larger sections.
    """
    people_in = {node.key: find_names_if_several_people(node) for node in level}
    people = set(chain.from_iterable(people_in.values()))
    possible_learners = [node for node in level if node.has_direct_file or people_in[node.key]]
    if len(people) > len(possible_learners) and len(people) >= len(level):
        return [node for node in level if people_in[node.key] or not node.has_direct_file]

    # With few people below the level, a section needs a name like one, or must be the only folder of folders.
    sections = []
    for node in level:
        if node.has_direct_file:
            continue
        holds_only_folders = all(node.list_names_below(file)[0].is_folder for file in node.files)
        if SECTION.fullmatch(node.normalized_name) or (len(level) == 1 and holds_only_folders):
            sections.append(node)
    return sections


def _build_section_warnings(sections: Sequence[NameNode]) -> dict[NodeKey, str]:
    """Warn that each of these folders, although treated as a class section, may belong to one learner.

    Return the warnings by folder, or none if any of the folders is clearly a section.
    """
    for node in sections:
        if (
            LIKE_A_SECTION.fullmatch(node.normalized_name)
            or len(find_names_if_several_people(node)) > MAX_PROJECTS_PER_LEARNER
        ):
            return {}
    return {
        node.key: f"{node.name} is treated as a class section, but it may be a student's name. {ADVICE}"
        for node in sections
    }


def _build_learner_warnings(learners: Sequence[NameNode]) -> dict[NodeKey, str]:
    """Warn that each of these folders, although treated as one learner's, may be a class section.

    Return the warnings by folder, but only if all of the folders could be sections with one person each.
    """
    warnings = {}
    inner_names_seen = set()
    for node in learners:
        if node.has_direct_file or not all(
            node.list_names_below(file)[0].is_likely_a_person for file in node.files
        ):
            return {}

        # It's a project's name if other folders have it too, or if it repeats a word: ada/ada_queue.
        inner_name = node.list_names_below(node.files[0])[0].name
        repeats_a_word = any(
            word in normalize_case_and_spaces(inner_name)
            for word in re.findall(r"\w{3,}", node.normalized_name)
        )
        if repeats_a_word or normalize_case_and_spaces(inner_name) in inner_names_seen:
            return {}
        inner_names_seen.add(normalize_case_and_spaces(inner_name))
        warnings[node.key] = (
            f"This folder may be a class section, and {inner_name} may be the student. {ADVICE}"
        )
    return warnings
