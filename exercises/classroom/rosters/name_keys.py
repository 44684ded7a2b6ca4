"""Defines the rules that match a learner in the download with an entry of a roster.

A rule builds *keys* for both, which are strings such as the spellings of a name. The two match if they share a
key. matching.py tries the rules in order. Several rules can have the same name, and then the stricter one comes
first. A *folded* login is reduced to its lowercase letters and digits.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from itertools import combinations_with_replacement, product
from typing import NamedTuple

from exercises.classroom.downloads.spelling import fold_to_alnum, split_name
from exercises.classroom.owners.learners import Learner
from exercises.classroom.rosters.roster_entry import RosterEntry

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


class MatchRule(NamedTuple):
    """A way to match a learner with a roster entry, by comparing the keys that it builds for each."""

    name: str
    learner_keys: Callable[[Learner], Iterable[str]]
    entry_keys: Callable[[RosterEntry], Iterable[str]]


def build_match_rules(*, has_same_ids: bool) -> list[MatchRule]:
    """Return the matching rules, the most reliable first.

    `has_same_ids` says whether the roster and the download use the same learner ids.
    """
    by_shared_id = MatchRule(ID, _build_learner_id_keys, lambda entry: map(normalize_id, entry.ids[:1]))
    # Each comment has an example of a learner, and of the entry that fits.
    others = [
        # 4712_Lark_Bo: Bo Lark, id 4712
        MatchRule(
            ID_AND_NAME,
            _build_learner_id_plus_name_keys,
            lambda entry: _build_id_plus_name_keys(entry.ids, entry.name),
        ),
        # A login that the course system gave is surer than a name. Only a learner with an id has such a login.
        MatchRule(
            LOGIN, lambda learner: _list_exact_learner_logins(learner) if learner.id else [], _list_exact_logins
        ),
        MatchRule(
            LOGIN,
            lambda learner: _list_alnum_learner_logins(learner) if learner.id else [],
            list_alphanumeric_logins,
        ),
        # "Quill, Ada", and then quillada: Ada Quill
        _build_name_rule(NAME, _build_exact_name_keys, _build_exact_name_keys),
        _build_name_rule(NAME, build_name_keys, build_name_keys),
        # a folder a.quill, and then a_quill: a.quill@example.edu
        MatchRule(LOGIN, _list_exact_learner_logins, _list_exact_logins),
        MatchRule(LOGIN, _list_alnum_learner_logins, list_alphanumeric_logins),
        # Lark(blark): the login blark
        MatchRule(LOGIN_IN_THE_NAME, _guess_logins_from_name, list_logins_and_ids),
        # a folder 4711: id 04711
        MatchRule(ID, lambda learner: [normalize_id(learner.name)], lambda entry: map(normalize_id, entry.ids)),
        # Jo Mueller: Jo Müller
        _build_name_rule(WITHOUT_ACCENTS, build_ascii_name_keys, build_ascii_name_keys),
        # Ada Quill: Ada May Quill, and then the other way round
        _build_name_rule(WITHOUT_MIDDLE_NAMES, build_ascii_name_keys, build_short_name_keys),
        _build_name_rule(WITHOUT_MIDDLE_NAMES, build_short_name_keys, build_ascii_name_keys),
        # quill: Ada Quill
        _build_name_rule(PART_OF_THE_NAME, lambda name: {fold_to_alnum(name)}, build_word_keys),
    ]
    return [by_shared_id, *others] if has_same_ids else others


def build_id_only_rule() -> MatchRule:
    """Return the rule that matches by id alone, for roster entries that have no name."""
    return MatchRule(
        ID_ALONE,
        lambda learner: (
            _build_learner_id_keys(learner) or map(normalize_id, _ID_IN_A_NAME.findall(learner.name))
        ),
        lambda entry: [] if entry.has_name else map(normalize_id, entry.ids),
    )


def _build_name_rule(
    name: str, in_download: Callable[[str], set[str]], on_roster: Callable[[str], set[str]]
) -> MatchRule:
    return MatchRule(name, lambda learner: in_download(learner.name), lambda entry: on_roster(entry.name))


# -- names -----------------------------------------------------------------------------------------------


def _build_exact_name_keys(name: str) -> set[str]:
    return {" ".join(split_name(name))}


def _join_word_rotations(words: Sequence[str]) -> set[str]:
    """Return each rotation of the words, joined into one string.

    Rotations are needed because a surname of any number of words can come first or last.
    """
    rotations = ("".join([*words[start:], *words[:start]]) for start in range(len(words)))
    return {"".join(filter(str.isalnum, rotation)) for rotation in rotations}


def build_name_keys(name: str) -> set[str]:
    """Return each rotation of a name's words, joined without spaces, as Canvas joins them.

    >>> sorted(build_name_keys("Ada Quill"))
    ['adaquill', 'quillada']
    """
    return _join_word_rotations(split_name(name))


def build_ascii_name_keys(name: str) -> set[str]:
    """Return the matching keys for each ASCII spelling of a name.

    For example, Müller can be spelled Muller, Mueller or Mller.
    """
    # Canvas has also dropped accented letters whole.
    spellings = (name, name.casefold().translate(UMLAUTS), name.encode("ascii", "ignore").decode())
    keys: set[str] = set()
    for spelling in spellings:
        keys.update(map(fold_to_alnum, build_name_keys(spelling)))
    return keys - {""}


def build_short_name_keys(name: str) -> set[str]:
    """Return the matching keys for the short forms of a name that has three or more words.

    A short form omits the middle names, abbreviates them to initials, or omits a second surname.
    """
    words = split_name(name)
    if len(words) < 3:  # noqa: PLR2004  first, middle, last
        return set()

    first, *middle, last = words
    initials = [word[0] for word in middle]
    keys: set[str] = set()
    for short_form in ([first, last], [first, *initials, last], [first, *middle[1:], last], [first, *middle]):
        keys.update(map(fold_to_alnum, _join_word_rotations(short_form)))
    return keys


def build_word_keys(name: str) -> set[str]:
    """Return the words of a name, without initials."""
    return {fold_to_alnum(word) for word in split_name(name) if len(word) > 1}


# -- ids -------------------------------------------------------------------------------------------------


def normalize_id(id: str) -> str:
    """Return an id without case and leading zeros, which spreadsheets drop."""
    return id.casefold().lstrip("0") or id


def _build_learner_id_keys(learner: Learner) -> set[str]:
    return {normalize_id(learner.id)} if learner.id else set()


def _build_id_plus_name_keys(ids: Iterable[str], name: str) -> set[str]:
    # Another system's number can be the same by chance, so the name has to fit too.
    spellings = build_ascii_name_keys(name) | build_short_name_keys(name)
    return {f"{normalize_id(id)} {spelling}" for id, spelling in product(ids, spellings)}


def _build_learner_id_plus_name_keys(learner: Learner) -> set[str]:
    if learner.id:
        return _build_id_plus_name_keys([learner.id], learner.name)

    # A folder's name can hold an id, as `4712_Lark_Bo` does.
    keys: set[str] = set()
    for id in _ID_IN_A_NAME.findall(learner.name):
        keys |= _build_id_plus_name_keys([id], learner.name.replace(id, " "))
    return keys


# -- logins ----------------------------------------------------------------------------------------------


def _list_exact_learner_logins(learner: Learner) -> set[str]:
    """Return a learner's email address and id in lower case, as possible logins.

    If the learner has no id, the name is used instead. Plain numbers are left out.
    """
    possible = (learner.email, learner.id or learner.name)
    return {login.casefold() for login in possible if login and not login.isdecimal()}


def _list_alnum_learner_logins(learner: Learner) -> set[str]:
    return set(map(fold_to_alnum, _list_exact_learner_logins(learner)))


def _guess_logins_from_name(learner: Learner) -> set[str]:
    """Return the parts of a learner's folder name that could be a login.

    The result is empty for a learner with an id, whose name comes from a course system.
    """
    return set() if learner.id else list_possible_logins(learner.name)


def _list_exact_logins(entry: RosterEntry) -> set[str]:
    usernames = [login.partition("@")[0] for login in entry.logins]
    return {login.casefold() for login in (*entry.logins, *usernames)}


def list_alphanumeric_logins(entry: RosterEntry) -> set[str]:
    """Return a roster entry's logins, reduced to letters and digits.

    An email address is included both with and without its domain.
    """
    return set(map(fold_to_alnum, _list_exact_logins(entry)))


def list_logins_and_ids(entry: RosterEntry) -> set[str]:
    """Return a roster entry's logins, and its non-numeric ids, which some systems use as logins."""
    return _list_exact_logins(entry) | {id.casefold() for id in entry.ids if not id.isdecimal()}


def list_possible_logins(name: str) -> set[str]:
    """Return each part of a name that could be a login.

    A login can itself contain dots, dashes and underscores.

    >>> sorted(list_possible_logins("Lark(b.lark)"))
    ['b', 'b.lark', 'lark']
    """
    parts = set()
    for run in re.findall(r"[\w.@+-]+", name.casefold()):
        pieces = re.split(r"([._-])", run)  # words at the even indexes, and separators between them
        word_indexes = range(0, len(pieces), 2)
        for first, last in combinations_with_replacement(word_indexes, 2):  # every run of neighboring words
            parts.add("".join(pieces[first : last + 1]))
    return parts - {""}
