"""Parses the name of a file or folder into the exercise, the person and the version that it mentions.

People name files freely. A name is split at its exercise, and what is left on either side, without words like
"final" or "copy", is taken for the person:

    Ada Quill_newest_wins_final.py    exercise newest_wins, person "Ada Quill", marked as final
    newest_wins_v2 (1).py             exercise newest_wins, no person, version 2
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from exercises.classroom.downloads.exercise_names import GAP, list_named_exercises, split_at_exercises
from exercises.classroom.downloads.spelling import normalize_spaces
from exercises.grader import shorten_exercise_id

ENDINGS = re.compile(r"(?i)(\.(py|ipynb|txt|json|zip|pdf|docx?|html?|md|png|jpe?g|rar|7z|tar|gz|tgz))+$")
# These words are removed from a name. None is a surname, so removing them can't merge two people.
_EXTRA_WORDS = rf"""
    final | draft | fixed | corrected | revised | updated | backup
    | solutions? | answers? | submissions | test
    | (?:v|version|attempt){GAP}?\d\d?                          # v2
    | (?:hw|homework|assignment|week|lab|pset|sheet){GAP}?\d?\d?  # hw, week 3
"""
EXTRA_WORD = re.compile(
    rf"^(?:{_EXTRA_WORDS})(?:{GAP}+|$) | {GAP}+(?:{_EXTRA_WORDS})$", re.IGNORECASE | re.VERBOSE
)
# What a system adds to the name of a copy: "queue (1)", "queue copy 2", "queue - Kopie", "Copy of queue".
COPY_MARK = re.compile(rf"(?i) ?\(\d+\)$|(?:^|{GAP}+)(?:copy|[ck]opi[ae]) ?\d*$|^copy of ")
LATE_MARK = re.compile(r"(?<=[_-])LATE(?=[_-]|$)")  # as Canvas marks it: ada_LATE_newest_wins
VERSION_NUMBER = re.compile(rf"(?:\(|{GAP}(?:v|version|attempt)?)(\d{{1,2}})(?=\)|{GAP})")  # (2), _v2, -2
# A name made of these words alone names nobody. Beside a name they stay: Kim Late isn't Kim.
GENERIC_NAME = re.compile(
    r"(?i)(?:(?:my|new|old|late|first|second|last|latest|try|main|src|code|work|files?|project|python|jobkit|docs?"
    r"|data|tests?|untitled|starter|submission|resubmissions?|uploads?|downloads?|archive|exercises?|notebooks?)"
    rf"{GAP}*)+|untitled\d+"
)


class Version(NamedTuple):
    """The version in a file's name, such as "final" or "v2".

    A later version compares as greater. `number` is 0 if the name has no version number.
    """

    is_final: bool
    number: int


@dataclass(frozen=True, slots=True)
class ParsedName:
    """The information in the name of a file or folder.

    Args:
        exercises: The ids of the exercises that it names.
        mentions_exercise: Whether it names any exercise, even a number like ex99 that no exercise has.
        person: What is left once the exercise and words like `final` are gone; empty if nothing is.
        is_person_first: Whether the person comes before the exercise. After it, any word could be a remark.
        is_late: Whether it's marked as late.
        is_test: Whether it's named as pytest's files are.
        is_old: Whether it's marked as a draft, a backup or the like.
        version: Greater for a later version: `final`, `v2`, `(1)`.
    """

    exercises: tuple[str, ...]
    mentions_exercise: bool
    person: str
    is_person_first: bool
    is_late: bool
    is_test: bool
    is_old: bool
    version: Version


class NameReader:
    """Finds the exercise, the person and the version in the names of files and folders.

    >>> names = NameReader(["newest_wins"])
    >>> files = ("Ada-4711 EX16 (2).py", "newest-wins_ada_v2.py.txt", "05_newest_wins copy.ipynb")
    >>> [names.file(name).person for name in files]
    ['Ada-4711', 'ada', '']
    >>> names.folder("Kim Late").person, names.folder("Homework 1").person, names.file("alex16.py").exercises
    ('Kim Late', '', ())
    """

    def __init__(self, exercises: Iterable[str], classes: Iterable[str] = ()) -> None:
        """Create a reader from the exercises' ids and class names.

        The words in those are topics, so that a file like job_queue.py isn't mistaken for a person.
        """
        self._ids = {shorten_exercise_id(exercise_id): exercise_id for exercise_id in exercises}
        self._folders: dict[str, ParsedName] = {}  # a cache: each file in a folder asks for its name again

        # A topic is a list of words: rate, limit from ex51_rate_limit, and Job, Queue from JobQueue.
        topics = [exercise_id.removeprefix(f"{short}_").split("_") for short, exercise_id in self._ids.items()]
        topics += [re.findall(r"[A-Z]?[a-z0-9]+", name) or [name] for name in classes]
        patterns = [f"{GAP}?".join(map(re.escape, words)) for words in topics if words]
        any_topic = "|".join(patterns) or "(?!)"  # an empty pattern would match everywhere
        self._topic = re.compile(rf"(?i)(?:^|{GAP}+)(?:{any_topic})(?={GAP}|\(|$)")

    def file(self, name: str) -> ParsedName:
        """Parse a file's name into the exercise, person and version that it mentions."""
        return self._parse_name(name, is_file=True)

    def folder(self, name: str) -> ParsedName:
        """Parse a folder's name into the exercise, person and version that it mentions.

        Unlike in a file's name, a `(1)` stays in the person's name, because it can distinguish two people with
        the same name.
        """
        if name not in self._folders:
            self._folders[name] = self._parse_name(name, is_file=False)
        return self._folders[name]

    def _parse_name(self, name: str, *, is_file: bool) -> ParsedName:
        text = ENDINGS.sub("", normalize_spaces(name))
        # A folder like "Build your own queue" can hold a whole course, so it names no exercise.
        named = list_named_exercises(text, self._ids, allow_spaces=is_file)

        # In a name that is all in capitals, LATE can be a surname.
        has_late_mark = not text.isupper() and bool(LATE_MARK.search(text))
        if has_late_mark:
            text = LATE_MARK.sub("", text)

        # The person's name comes before the first exercise, or else after the last.
        before, *rest = split_at_exercises(text) if named else [text]
        after = rest[-1] if rest else ""
        person_before = self._extract_person_name(before, is_file=is_file)
        person_after = self._extract_person_name(after, is_file=is_file)
        if re.fullmatch(r"\d{1,2}(\D+\d{1,2})*", person_after):  # ex51-2.py is a second file, not learner 2
            person_after = ""

        # Words like "old" or "v2" count only outside a leading name. The spaces give each word a gap around it.
        remarks = (f" {after} " if person_before else f" {before} {after} ").lower()
        # A file like queue_final.py names no exercise, so nothing shows where its remarks begin.
        version_remarks = f" {text} ".lower() if is_file and not named else remarks
        # In "ex51_late" the word is a remark. In "Kim Late" and "ex51_kim_late" it can be a surname.
        late_is_a_remark = not person_after and (bool(named) or not person_before)
        return ParsedName(
            exercises=tuple(self._ids[short] for short in named if short in self._ids),
            mentions_exercise=bool(named),
            person=person_before or person_after,
            is_person_first=bool(person_before and named),
            is_late=has_late_mark or (late_is_a_remark and _has_word(remarks, "late")),
            is_test=bool(re.search(rf"(?i)(?:^|{GAP})tests?(?:{GAP}|$)", text)),
            is_old=_has_word(version_remarks, "old|draft|backup|scratch"),
            version=_parse_version(version_remarks),
        )

    def _extract_person_name(self, part: str, *, is_file: bool) -> str:
        """Return the person's name in part of a file or folder name, or "" if there is none.

        The exercise's topic and extra words such as "final" are removed.
        """
        person = self._topic.sub("", part)
        previous = None
        while person != previous:  # cutting one word off can bring the next to the end: ada_final_v2
            previous = person
            person = EXTRA_WORD.sub("", person.strip(" _.+-"))
            if is_file:
                person = COPY_MARK.sub("", person)
        return "" if GENERIC_NAME.fullmatch(person) else person


def _has_word(remarks: str, pattern: str) -> bool:
    """Return whether `remarks` contains a word that matches a pattern like "old|draft"."""
    return bool(re.search(rf"{GAP}(?:{pattern})\d*{GAP}", remarks))


def _parse_version(remarks: str) -> Version:
    is_called_final = _has_word(remarks, "final|fixed|corrected|revised|updated|new|latest")
    is_negated = _has_word(remarks, "not|non|no|never|un|almost|nearly|semi|pre|before|maybe")  # "not final"
    numbers = [int(digits) for digits in VERSION_NUMBER.findall(remarks)]
    return Version(is_final=is_called_final and not is_negated, number=max(numbers, default=0))
