"""Defines the rules that match a learner in the download with an entry of a roster.

A rule builds *keys* for both, which are strings such as the spellings of a name. The two match if they share a
key. matching.py tries the rules in order. Several rules can have the same name, and then the stricter one comes
first. A *folded* login is reduced to its lowercase letters and digits.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from itertools import combinations_with_replacement, product
from typing import NamedTuple

from exercises.grader.classroom.downloads.spelling import letters, words_of
from exercises.grader.classroom.owners.learners import Learner
from exercises.grader.classroom.rosters.roster_entry import Entry

UMLAUTS = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue", "ø": "oe", "å": "aa"})  # codespell:ignore ue
_ID_IN_A_NAME = re.compile(r"[^\W_]*\d[^\W_]*")  # a word with a digit

# The rules' names, as a dry run shows them.
ID = "id"
ID_AND_NAME = "id and name"
ID_ALONE = "id, without a name"
LOGIN = "login"
NAME = "name"
LOGIN_IN_THE_NAME = "login in the name"
WITHOUT_ACCENTS = "name, without accents"
WITHOUT_MIDDLE_NAMES = "name, without middle names"
PART_OF_THE_NAME = "part of the name"


class Rule(NamedTuple):
    """A way to match a learner with a roster entry, by comparing the keys that it builds for each."""

    name: str
    learner_keys: Callable[[Learner], Iterable[str]]
    entry_keys: Callable[[Entry], Iterable[str]]


def rules(*, has_same_ids: bool) -> list[Rule]:
    """Return the matching rules, the most reliable first.

    `has_same_ids` says whether the roster and the download use the same learner ids.
    """
    by_shared_id = Rule(ID, _learners_id, lambda entry: map(id_key, entry.ids[:1]))
    # Each comment has an example of a learner, and of the entry that fits.
    others = [
        # 4712_Lark_Bo: Bo Lark, id 4712
        Rule(ID_AND_NAME, _learners_ids_with_name, lambda entry: _ids_with_name(entry.ids, entry.name)),
        # A login that the course system gave is surer than a name. Only a learner with an id has such a login.
        Rule(LOGIN, lambda learner: _learners_exact_logins(learner) if learner.id else [], _exact_logins),
        Rule(LOGIN, lambda learner: _learners_logins(learner) if learner.id else [], logins),
        # "Quill, Ada", and then quillada: Ada Quill
        _name_rule(NAME, _word_for_word, _word_for_word),
        _name_rule(NAME, as_written, as_written),
        # a folder a.quill, and then a_quill: a.quill@example.edu
        Rule(LOGIN, _learners_exact_logins, _exact_logins),
        Rule(LOGIN, _learners_logins, logins),
        # Lark(blark): the login blark
        Rule(LOGIN_IN_THE_NAME, _logins_in_learners_name, logins_and_ids),
        # a folder 4711: id 04711
        Rule(ID, lambda learner: [id_key(learner.name)], lambda entry: map(id_key, entry.ids)),
        # Jo Mueller: Jo Müller
        _name_rule(WITHOUT_ACCENTS, without_accents, without_accents),
        # Ada Quill: Ada May Quill, and then the other way round
        _name_rule(WITHOUT_MIDDLE_NAMES, without_accents, shortened),
        _name_rule(WITHOUT_MIDDLE_NAMES, shortened, without_accents),
        # quill: Ada Quill
        _name_rule(PART_OF_THE_NAME, lambda name: {letters(name)}, single_words),
    ]
    return [by_shared_id, *others] if has_same_ids else others


def id_alone_rule() -> Rule:
    """Return the rule that matches by id alone, for roster entries that have no name."""
    return Rule(
        ID_ALONE,
        lambda learner: _learners_id(learner) or map(id_key, _ID_IN_A_NAME.findall(learner.name)),
        lambda entry: [] if entry.has_name else map(id_key, entry.ids),
    )


def _name_rule(name: str, in_download: Callable[[str], set[str]], on_roster: Callable[[str], set[str]]) -> Rule:
    return Rule(name, lambda learner: in_download(learner.name), lambda entry: on_roster(entry.name))


# -- names -----------------------------------------------------------------------------------------------


def _word_for_word(name: str) -> set[str]:
    return {" ".join(words_of(name))}


def _rotations(words: Sequence[str]) -> set[str]:
    """Return each rotation of the words, joined into one string.

    Rotations are needed because a surname of any number of words can come first or last.
    """
    rotations = ("".join([*words[start:], *words[:start]]) for start in range(len(words)))
    return {"".join(filter(str.isalnum, rotation)) for rotation in rotations}


def as_written(name: str) -> set[str]:
    """Return each rotation of a name's words, joined without spaces, as Canvas joins them.

    >>> sorted(as_written("Ada Quill"))
    ['adaquill', 'quillada']
    """
    return _rotations(words_of(name))


def without_accents(name: str) -> set[str]:
    """Return the matching keys for each ASCII spelling of a name.

    For example, Müller can be spelled Muller, Mueller or Mller.
    """
    # Canvas has also dropped accented letters whole.
    spellings = (name, name.casefold().translate(UMLAUTS), name.encode("ascii", "ignore").decode())
    keys: set[str] = set()
    for spelling in spellings:
        keys.update(map(letters, as_written(spelling)))
    return keys - {""}


def shortened(name: str) -> set[str]:
    """Return the matching keys for the short forms of a name that has three or more words.

    A short form omits the middle names, abbreviates them to initials, or omits a second surname.
    """
    words = words_of(name)
    if len(words) < 3:  # noqa: PLR2004  first, middle, last
        return set()

    first, *middle, last = words
    initials = [word[0] for word in middle]
    keys: set[str] = set()
    for short_form in ([first, last], [first, *initials, last], [first, *middle[1:], last], [first, *middle]):
        keys.update(map(letters, _rotations(short_form)))
    return keys


def single_words(name: str) -> set[str]:
    """Return the words of a name, without initials."""
    return {letters(word) for word in words_of(name) if len(word) > 1}


# -- ids -------------------------------------------------------------------------------------------------


def id_key(id: str) -> str:
    """Return an id without case and leading zeros, which spreadsheets drop."""
    return id.casefold().lstrip("0") or id


def _learners_id(learner: Learner) -> set[str]:
    return {id_key(learner.id)} if learner.id else set()


def _ids_with_name(ids: Iterable[str], name: str) -> set[str]:
    # Another system's number can be the same by chance, so the name has to fit too.
    spellings = without_accents(name) | shortened(name)
    return {f"{id_key(id)} {spelling}" for id, spelling in product(ids, spellings)}


def _learners_ids_with_name(learner: Learner) -> set[str]:
    if learner.id:
        return _ids_with_name([learner.id], learner.name)

    # A folder's name can hold an id, as `4712_Lark_Bo` does.
    keys: set[str] = set()
    for id in _ID_IN_A_NAME.findall(learner.name):
        keys |= _ids_with_name([id], learner.name.replace(id, " "))
    return keys


# -- logins ----------------------------------------------------------------------------------------------


def _learners_exact_logins(learner: Learner) -> set[str]:
    """Return a learner's possible logins, which are their email address and their id or else their name."""
    possible = (learner.email, learner.id or learner.name)
    return {login.casefold() for login in possible if login and not login.isdecimal()}


def _learners_logins(learner: Learner) -> set[str]:
    return set(map(letters, _learners_exact_logins(learner)))


def _logins_in_learners_name(learner: Learner) -> set[str]:
    """Return the parts of a learner's folder name that could be a login.

    The result is empty for a learner with an id, whose name comes from a course system.
    """
    return set() if learner.id else login_parts(learner.name)


def _exact_logins(entry: Entry) -> set[str]:
    usernames = [login.partition("@")[0] for login in entry.logins]
    return {login.casefold() for login in (*entry.logins, *usernames)}


def logins(entry: Entry) -> set[str]:
    """Return a roster entry's logins, reduced to letters and digits.

    An email address is included both with and without its domain.
    """
    return set(map(letters, _exact_logins(entry)))


def logins_and_ids(entry: Entry) -> set[str]:
    """Return a roster entry's logins, and its non-numeric ids, which some systems use as logins."""
    return _exact_logins(entry) | {id.casefold() for id in entry.ids if not id.isdecimal()}


def login_parts(name: str) -> set[str]:
    """Return each part of a name that could be a login.

    A login can itself contain dots, dashes and underscores.

    >>> sorted(login_parts("Lark(b.lark)"))
    ['b', 'b.lark', 'lark']
    """
    parts = set()
    for run in re.findall(r"[\w.@+-]+", name.casefold()):
        pieces = re.split(r"([._-])", run)  # words at the even indexes, and separators between them
        word_indexes = range(0, len(pieces), 2)
        for first, last in combinations_with_replacement(word_indexes, 2):  # every run of neighboring words
            parts.add("".join(pieces[first : last + 1]))
    return parts - {""}
