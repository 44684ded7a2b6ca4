"""Matches the download's learners with a roster. Where the evidence disagrees, the teacher decides."""

import re
import unicodedata
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import cache

from exercises.grader.classroom.exports import BLACKBOARD
from exercises.grader.classroom.file_names import letters, words_of
from exercises.grader.classroom.roster import Entry, Roster
from exercises.grader.classroom.submissions import Learner, Sorted

UMLAUTS = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue", "ø": "oe", "å": "aa"})  # codespell:ignore ue
WITHOUT_ACCENTS, WITHOUT_MIDDLE_NAMES = "name, without accents", "name, without middle names"
PART_OF_THE_NAME, LOGIN_IN_THE_NAME = "part of the name", "login in the name"


def _orders(words: Sequence[str]) -> set[str]:
    """Return each rotation of a name's words, joined without spaces: Canvas writes Ada Quill as quillada."""
    return {"".join(filter(str.isalnum, "".join((*words[n:], *words[:n])))) for n in range(len(words))}


def _as_written(name: str) -> set[str]:
    return _orders(words_of(name))


def _without_accents(name: str) -> set[str]:
    # Canvas has also dropped accented letters whole.
    spellings = (name, name.casefold().translate(UMLAUTS), name.encode("ascii", "ignore").decode())
    return {letters(one) for spelling in spellings for one in _as_written(spelling)} - {""}


def _shortened(name: str) -> set[str]:
    """Return the name without its middle names, or with their initials, or without a second surname."""
    words = words_of(name)
    if len(words) < 3:  # noqa: PLR2004  first, middle, last
        return set()
    first, *middle, last = words
    short = ([first, last], [first, *(one[0] for one in middle), last], [first, *words[2:]], words[:-1])
    return {letters(one) for words in short for one in _orders(words)}


def _single_words(name: str) -> set[str]:
    return {letters(word) for word in words_of(name) if len(word) > 1}


def _id_key(id: str) -> str:
    return id.casefold().lstrip("0") or id


def _logins(entry: Entry) -> set[str]:
    return {letters(one) for login in entry.logins for one in (login, login.partition("@")[0])}


def _exact_logins(entry: Entry) -> set[str]:
    return {one.casefold() for login in entry.logins for one in (login, login.partition("@")[0])}


def _any_logins(entry: Entry) -> set[str]:
    """Return a roster entry's logins, and its non-numeric ids, which some systems use as logins."""
    return _exact_logins(entry) | {one.casefold() for one in entry.ids if not one.isdecimal()}


def _parts(name: str) -> set[str]:
    """Return each part of a name that could be a login. A login can itself have dots, dashes and underscores.

    >>> sorted(_parts("Lark(b.lark)"))
    ['b', 'b.lark', 'lark']
    """
    pieces = [re.split(r"([._-])", run) for run in re.findall(r"[\w.@+-]+", name.casefold())]
    return {
        "".join(one[a : b + 1]) for one in pieces for a in range(0, len(one), 2) for b in range(a, len(one), 2)
    } - {""}


Rule = tuple[str, Callable[[Learner], Iterable[str]], Callable[[Entry], Iterable[str]]]


def _rules(*, has_same_ids: bool) -> list[Rule]:
    """Return the matching rules, the surest first. A learner and an entry match if they share a rule's key."""

    def id_with_name(name: str, ids: Iterable[str]) -> set[str]:
        # Another system's number can be the same by chance, so the name has to fit too.
        return {f"{_id_key(id)} {one}" for id in ids for one in _without_accents(name) | _shortened(name)}

    def login(one: Learner) -> set[str]:
        return {letters(text) for text in (one.email, one.id or one.name) if text and not text.isdecimal()}

    def exact_login(one: Learner) -> set[str]:
        return {text.casefold() for text in (one.email, one.id or one.name) if text and not text.isdecimal()}

    def id_in_name(one: Learner) -> set[str]:
        """Return the roster-matching keys of a learner whose folder name has an id, like `4712_Lark_Bo`."""
        ids = re.findall(r"[^\W_]*\d[^\W_]*", one.name)
        return {key for id in ids for key in id_with_name(one.name.replace(id, " "), [id])}

    own_ids: Rule = (
        "id",
        lambda one: [_id_key(one.id)] if one.id else [],
        lambda one: map(_id_key, one.ids[:1]),
    )
    return [
        *([own_ids] if has_same_ids else []),
        (
            "id and name",
            lambda one: id_with_name(one.name, [one.id]) if one.id else id_in_name(one),
            lambda one: id_with_name(one.name, one.ids),
        ),
        ("login", lambda one: exact_login(one) if one.id else [], _exact_logins),
        ("login", lambda one: login(one) if one.id else [], _logins),
        ("name", lambda one: [" ".join(words_of(one.name))], lambda one: [" ".join(words_of(one.name))]),
        ("name", lambda one: _as_written(one.name), lambda one: _as_written(one.name)),
        ("login", exact_login, _exact_logins),
        ("login", login, _logins),
        (LOGIN_IN_THE_NAME, lambda one: [] if one.id else _parts(one.name), _any_logins),
        ("id", lambda one: [_id_key(one.name)], lambda one: map(_id_key, one.ids)),
        (
            WITHOUT_ACCENTS,
            lambda one: _without_accents(one.name),
            lambda one: _without_accents(one.name),
        ),
        (
            WITHOUT_MIDDLE_NAMES,
            lambda one: _without_accents(one.name),
            lambda one: _shortened(one.name),
        ),
        (
            WITHOUT_MIDDLE_NAMES,
            lambda one: _shortened(one.name),
            lambda one: _without_accents(one.name),
        ),
        (PART_OF_THE_NAME, lambda one: [letters(one.name)], lambda one: _single_words(one.name)),
    ]


def enrolled_in(rosters: Sequence[Roster]) -> Callable[[str], bool]:
    """Return a function that tells whether the name of a file or folder fits anybody on the rosters."""
    entries = [entry for roster in rosters for entry in roster.entries]
    rules = _rules(has_same_ids=False) if entries else []

    @cache
    def keys(of_entry: Callable[[Entry], Iterable[str]]) -> set[str]:
        return {key for entry in entries for key in of_entry(entry)}

    return lambda name: any(
        not keys(of_entry).isdisjoint(of_learner(Learner(name))) for _, of_learner, of_entry in rules
    )


@dataclass(slots=True)
class Matches:
    """The result of matching: each learner's roster entry and the rule that found it, and who is unmatched."""

    entries: dict[str, Entry] = field(default_factory=dict)
    rules: dict[str, str] = field(default_factory=dict)
    unclear: dict[str, list[Entry]] = field(default_factory=dict)  # who could be any of these, or not alone
    disputed: dict[str, tuple[Entry, str]] = field(default_factory=dict)  # a match, and what speaks against it
    unknown: list[str] = field(default_factory=list)  # handed in, and not on the roster
    missing: list[Entry] = field(default_factory=list)  # on the roster, and handed in nothing


def match(found: Sorted, roster: Roster) -> Matches:
    """Match learners with a roster's entries. A pair matches only if neither of them fits anybody else."""
    matches, has_same_ids = Matches(), roster.has_ids_of(found.layout)
    waiting = {label: one for label, one in found.learners.items() if not one.is_missing}
    taken: set[Entry] = set()
    for rule, of_learner, of_entry in _rules(has_same_ids=has_same_ids):
        if not waiting:
            break
        index: dict[str, set[Entry]] = {}
        for entry in roster.entries:
            for key in of_entry(entry):
                index.setdefault(key, set()).add(entry)
        claims: dict[frozenset[Entry], list[str]] = {}
        for label, learner in waiting.items():
            fitting = frozenset(entry for key in of_learner(learner) for entry in index.get(key, ()))
            # Under the same system another id is another person, whatever the name.
            if has_same_ids and learner.id and rule != "id":
                fitting = frozenset(entry for entry in fitting if not entry.ids)
            if fitting:
                claims.setdefault(
                    fitting - taken if rule == "name" and fitting - taken else fitting, []
                ).append(label)
        claimed = Counter(entry for fitting in claims for entry in fitting)
        for fitting, labels in claims.items():
            entries = sorted(fitting, key=lambda entry: entry.row)
            # A list that has Wei Lark twice, and nothing else about them, fits two Wei Larks in any order.
            are_alike = len({(entry.name, entry.id) for entry in entries}) == 1 and len(labels) == len(entries)
            if are_alike and not fitting & taken and all(claimed[entry] == 1 for entry in entries):
                matches.entries |= dict(zip(labels, entries, strict=True))
                matches.rules |= dict.fromkeys(labels, rule)
                taken |= fitting
            else:
                matches.unclear |= dict.fromkeys(labels, entries)
            for label in labels:
                del waiting[label]
    matches.unknown = list(waiting)
    _dispute(found, roster, matches)
    _doubt_logins(found, matches, [entry for entry in roster.entries if entry not in taken])
    undecided = Counter(tuple(entries) for entries in matches.unclear.values())
    maybe = {entry for entries, learners in undecided.items() for entry in _maybe_there(entries, learners)}
    matches.missing = [entry for entry in roster.entries if entry not in taken and entry not in maybe]
    return matches


def _dispute(found: Sorted, roster: Roster, matches: Matches) -> None:
    """Move each match to `disputed` where the name, the id and the login point to different people."""
    by_name: dict[str, set[Entry]] = {}
    for entry in roster.entries:
        for key in _as_written(entry.name):
            by_name.setdefault(key, set()).add(entry)
    by_id = {_id_key(id): entry for entry in roster.entries for id in entry.ids}
    for label, entry in list(matches.entries.items()):
        learner, rule = found.learners[label], matches.rules[label]
        owner = by_id.get(_id_key(learner.id), entry) if found.layout == "Gradescope" else entry
        if owner != entry and _id_key(learner.id) not in map(_id_key, entry.ids):  # learners type that id
            why = f"{learner.id} is {owner.name}, a different name"
        elif rule == LOGIN_IN_THE_NAME:
            why = _against_login_in_name(learner, entry, by_name)
        elif rule in {"id", "login"}:
            why = _against_id(learner, entry, by_name, is_one_system=roster.is_from(found.layout))
        else:
            why = _against_name(learner, entry, rule, found.layout, is_one_system=roster.is_from(found.layout))
        if why:
            matches.disputed[label] = matches.entries.pop(label), why
            del matches.rules[label]


def _against_id(learner: Learner, entry: Entry, by_name: dict[str, set[Entry]], *, is_one_system: bool) -> str:
    """Return a warning if a learner who matched by id or login has a different name; else ""."""
    if not learner.id or letters(learner.name) in {letters(learner.id), *_logins(entry)} or not entry.has_name:
        return ""
    ours, theirs = _without_accents(learner.name), _without_accents(entry.name)
    if (ours | _shortened(learner.name)) & (theirs | _shortened(entry.name)):
        return ""
    if any(letters(learner.name).endswith(one) for one in theirs):  # behind the name of a group
        return ""
    is_anothers = any(key in by_name for key in _as_written(learner.name))
    is_unlike = not _single_words(learner.name) & _single_words(entry.name)
    return (
        f"{learner.id} is {entry.name}, a different name" if is_one_system or is_anothers or is_unlike else ""
    )


def _against_login_in_name(learner: Learner, entry: Entry, by_name: dict[str, set[Entry]]) -> str:
    """Return a warning if the name and the login in `Lark, Bo(blark)` seem to be different people; else ""."""
    login = max(_any_logins(entry) & _parts(learner.name), key=len)
    rest = re.sub(r"[^\w,]|\d", " ", " ".join(learner.name.casefold().rsplit(login, 1)))
    named = {one for key in _as_written(rest) for one in by_name.get(key, ())}
    own = _single_words(entry.name)
    # `Ada Lark` isn't Ada Quill, although her login is ada.
    is_chance = letters(login) in own and _single_words(rest) and not _single_words(rest) <= own
    return f"{login} is {entry.name}, a different name" if (named and entry not in named) or is_chance else ""


def _against_name(learner: Learner, entry: Entry, rule: str, layout: str, *, is_one_system: bool) -> str:
    """Say why a name that has matched may be another person's; empty if nothing suggests that."""
    is_near = rule in {WITHOUT_ACCENTS, WITHOUT_MIDDLE_NAMES, PART_OF_THE_NAME}
    if (
        is_one_system
        and is_near
        and not _as_written(unicodedata.normalize("NFC", learner.name)) & _as_written(entry.name)
    ):
        return f"the nearest name is {entry.name}, but one system spells a name one way"
    login = learner.id if layout == BLACKBOARD else learner.email
    same_kind = [one for one in entry.logins if ("@" in one) == ("@" in login)]
    if login and same_kind and rule != "id and name":
        return f"{entry.name} is {same_kind[0]}, not {login}"
    return ""


def _doubt_logins(found: Sorted, matches: Matches, unmatched: Iterable[Entry]) -> None:
    """Mark a folder like `ada` as unclear if it matched a login, while another Ada has no submission."""
    by_word: dict[str, list[Entry]] = {}
    for entry in unmatched:
        for word in _single_words(entry.name):
            by_word.setdefault(word, []).append(entry)
    for label, rule in list(matches.rules.items()):
        learner = found.learners[label]
        if rule == "login" and not learner.id and (others := by_word.get(letters(learner.name))):
            matches.unclear[label] = [matches.entries.pop(label), *others]
            del matches.rules[label]


def _maybe_there(entries: Sequence[Entry], learners: int) -> Sequence[Entry]:
    """Return the roster entries not to count as missing, because ambiguous submissions may be theirs.

    Of identical entries, only as many are returned as there are such learners.
    """
    return entries[:learners] if len({(entry.name, entry.id) for entry in entries}) == 1 else entries


def enrol(found: Sorted, matches: Matches) -> None:
    """Copy ids and lateness from the roster to the learners, and add the people who handed in nothing."""
    late: dict[str, list[str]] = {}
    for one in found.submissions:
        late.setdefault(one.learner, []).append(one.exercise[:4])
    for label, entry in matches.entries.items():
        learner = found.learners[label]
        learner.id = learner.id or entry.id
        if entry.is_late and not learner.late:
            learner.late = late.get(label, [])
    for entry in matches.missing:
        found.add(Learner(entry.name, entry.id, is_missing=True))


def flag_absent(
    found: Sorted, roster: Roster, matches: Matches, awaits_grading: Callable[[Entry], bool]
) -> None:
    """Flag each learner whose submission the course system shows, but the download lacks.

    Also flag Moodle's drafts: their files are in the download, although they weren't handed in.
    """
    for label, entry in matches.entries.items():
        if entry.status.startswith("Draft") and label in found.learners:
            found.learners[label].flags.append(f"{roster.path.name} shows this work as a draft, not submitted.")
    # In any language: the status of those who have a folder, and not a file that came by email.
    submitted = {entry.status for label, entry in matches.entries.items() if matches.rules[label] == "id"} - {
        ""
    }

    def has_submitted(entry: Entry) -> bool:
        return entry.has_submitted or entry.status in submitted or awaits_grading(entry)

    words = (
        f"{roster.path.name} shows a submission, but the download has none. Is it older, or only one group's?"
    )
    rows = {(one.name, one.id): one for one in found.learners.values() if one.is_missing}
    for entry in filter(has_submitted, matches.missing):
        if (entry.name, entry.id) in rows:
            rows[entry.name, entry.id].flags.append(words)
        else:  # the rows are those of another roster
            found.doubts.append(f"{entry.name}: {words}")


def flag_unmatched(found: Sorted, roster: Roster, matches: Matches, *, needs_all: bool) -> None:
    """Flag the learners without a sure roster entry.

    One who isn't on the roster is flagged only with `needs_all`, or if somebody on it has no submission.
    """
    owners = {entry: label for label, entry in matches.entries.items()}
    for label, entries in matches.unclear.items():
        if len(entries) == 1 and entries[0] in owners:  # one person, perhaps, with two submissions
            found.learners[owners[entries[0]]].flags.append(
                f"In {roster.path.name}, {label} fits their row too."
            )
        names = " or ".join(f"{one.name} ({one.id})" if one.id else one.name for one in entries[:5])
        rival = "" if len(entries) > 1 else ", and so does another learner"
        found.learners[label].flags.append(f"In {roster.path.name} this learner fits {names}{rival}.")
    for label, (_, why) in matches.disputed.items():
        found.learners[label].flags.append(f"In {roster.path.name}, {why}.")
    for label in matches.unknown if needs_all or matches.missing else ():
        found.learners[label].flags.append(f"Not found in {roster.path.name}.")
