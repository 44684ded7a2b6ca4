"""Finds the exercises that a text names, such as a file's name, a column's title or a line of an answer.

A kit's exercise goes by its name, and a teacher's by its number. Any other number means what it meant in
release 0.12.0 (see migration.py), and never the position of a folder.

The functions return short ids, like "newest_wins" or "ex51". They keep a number like "ex99" that no exercise
has. Their argument `available` has the ids of the exercises at hand, so that a teacher's keeps its number.
"""

import re
from collections.abc import Collection

from exercises.course import IDEAS
from exercises.grader import shorten_exercise_id
from exercises.grader.judging.catalogue import EXERCISES, folders, get_exercise_id
from exercises.migration import LESSON_NAMES, translate_exercise

GAP = r"[ _.+-]"  # what people put between the words of a file's name
KIT_FOLDERS = {get_exercise_id(folder): folder.name for folder in folders(EXERCISES)}
ANY_NAME = "|".join(KIT_FOLDERS)
ANY_FOLDER = "|".join(KIT_FOLDERS.values())
ANSWER_STEM = rf"(?:ex\d\d_\w+|{ANY_NAME})"  # of the files that jobkit writes for an answer

NUMBER = re.compile(
    rf"""
    (?: (?<![^\W\d_]) | (?<=[a-z])(?=Ex) )  # not behind a letter, as in "alex51"; but "AdaEx51" counts
    (?i:exercise|ex) {GAP}?
    (\d{{1,2}}) (?!\d)                      # the number, in "ex51" or "Exercise 51"
    """,
    re.VERBOSE,
)
# The folders come first, so that the 05 of "05_newest_wins" is part of the match.
_ANY_SPELLING = f"{ANY_FOLDER}|{ANY_NAME}".replace("_", f"{GAP}?")
NAME = re.compile(
    rf"""
    (?: (?<![^\W\d_])(?<!\d(?=\d)) | (?<=[a-z])(?=[A-Z]) )  # where a word or a number begins
    ((?i:{_ANY_SPELLING}))                                  # "newest_wins", "Newest wins" or "NewestWins"
    (?![a-z])
    """,
    re.VERBOSE,
)
# Only the kit's own spelling. That is surer, since any course can have an "Exercise 51" or a "Coding round".
EXACT_NAME = re.compile(rf"(?i)\b(?:{ANY_FOLDER}|{ANY_NAME})\b")
EXACT_ID = re.compile(rf"{EXACT_NAME.pattern}|(?<![a-z])ex\d\d(?!\d)")

# A lesson can have the name of an exercise. Only the number of its notebook tells them apart.
_LESSON_STEMS = [idea.notebook for name, idea in IDEAS.items() if name in KIT_FOLDERS]
_LESSON_STEMS += [f"{number}_{name}" for number, name in LESSON_NAMES.items() if name in KIT_FOLDERS]
LESSON_NOTEBOOK = re.compile("|".join(rf"(?<!\d){stem}" for stem in _LESSON_STEMS) or "(?!)")


def list_named_exercises(text: str, available: Collection[str], *, allow_spaces: bool = True) -> list[str]:
    """Return the exercises in a name or a title that a person typed.

    Beside a number, only an exact name counts. Any other, as in ex51_newest_wins, describes that number.

    >>> list_named_exercises("ada_newest-wins (1)", []), list_named_exercises("Exercise 16", [])
    (['newest_wins'], ['newest_wins'])
    >>> list_named_exercises("newest_wins ex51", []), list_named_exercises("ex51_newest_wins", [])
    (['ex51', 'newest_wins'], ['ex51'])
    """
    numbers = [f"ex{int(digits):02}" for digits in NUMBER.findall(text)]
    names = (EXACT_NAME if numbers else NAME).findall(LESSON_NOTEBOOK.sub("", text))
    words = numbers + [name for name in names if allow_spaces or " " not in name]
    return list(dict.fromkeys(identify_exercise(word, available) for word in words))


def split_at_exercises(text: str) -> list[str]:
    """Return the parts of a name around its exercises: "ada_ex51_v2" gives "ada_" and "_v2"."""
    pattern = NUMBER if NUMBER.search(text) else NAME
    return pattern.split(text)[::2]


def identify_exercise(word: str, available: Collection[str]) -> str:
    """Return the exercise that an id, a name or a unique beginning of a name stands for, or "".

    >>> [identify_exercise(word, ["ex18_mine"]) for word in ("ex18", "ex19", "your_own", "your", "05")]
    ['ex18', 'your_queue_grows', 'your_own_queue', '', '']
    """
    if number := re.match(r"ex\d\d(?!\d)", word.lower()):
        is_a_teachers = number[0] in map(shorten_exercise_id, available)
        return number[0] if is_a_teachers else translate_exercise(number[0])
    letters = re.sub(r"[^a-z]", "", word.lower())
    names = [name for name in KIT_FOLDERS if letters and name.replace("_", "").startswith(letters)]
    return names[0] if len(names) == 1 else ""


def build_exercise_sort_key(exercise_id: str) -> str:
    """Return the key that sorts the kit's exercises in the course's order, and a teacher's after them."""
    return KIT_FOLDERS.get(exercise_id, exercise_id)
