"""Matches the download's learners with a roster. Where the evidence disagrees, the teacher decides.

A `Learner` comes from the download, and has a label: their name, made unique. An `Entry` is a person on the
roster. `match` pairs them by the rules in name_keys.py, and then takes back the doubtful pairs. `enrol` and the
`flag_` functions write the result into the learners.
"""

import re
import unicodedata
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from itertools import chain

from exercises.grader.classroom import name_keys as keys
from exercises.grader.classroom.exports import BLACKBOARD
from exercises.grader.classroom.file_names import letters, short_name
from exercises.grader.classroom.name_keys import Rule
from exercises.grader.classroom.roster import Entry, Roster
from exercises.grader.classroom.submissions import Learner, Sorted

NEAR_MATCHES = {keys.WITHOUT_ACCENTS, keys.WITHOUT_MIDDLE_NAMES, keys.PART_OF_THE_NAME}

Index = dict[str, set[Entry]]
"""A roster's entries, by each key that they have."""


@dataclass(slots=True)
class Matches:
    """The result of matching: each learner's roster entry and the rule that found it, and who is unmatched."""

    entries: dict[str, Entry] = field(default_factory=dict)
    rules: dict[str, str] = field(default_factory=dict)
    unclear: dict[str, list[Entry]] = field(default_factory=dict)  # who could be any of these, or not alone
    disputed: dict[str, tuple[Entry, str]] = field(default_factory=dict)  # a match, and what speaks against it
    unknown: list[str] = field(default_factory=list)  # handed in, and not on the roster
    missing: list[Entry] = field(default_factory=list)  # on the roster, and handed in nothing

    def take_back(self, label: str) -> Entry:
        """Undo a learner's match, and return the entry that they had."""
        del self.rules[label]
        return self.entries.pop(label)


def enrolled_in(rosters: Sequence[Roster]) -> Callable[[str], bool]:
    """Return a function that tells whether the name of a file or folder fits anybody on the rosters."""
    entries = list(chain.from_iterable(roster.entries for roster in rosters))
    rules = keys.rules(has_same_ids=False) if entries else []

    @cache
    def index(rule: Rule) -> Index:
        return _index(entries, rule.entry_keys)

    def is_enrolled(name: str) -> bool:
        return any(_look_up(index(rule), rule.learner_keys(Learner(name))) for rule in rules)

    return is_enrolled


def _index(entries: Iterable[Entry], keys_of: Callable[[Entry], Iterable[str]]) -> Index:
    index: Index = {}
    for entry in entries:
        for key in keys_of(entry):
            index.setdefault(key, set()).add(entry)
    return index


def _look_up(index: Index, wanted_keys: Iterable[str]) -> frozenset[Entry]:
    return frozenset(chain.from_iterable(index.get(key, ()) for key in wanted_keys))


def match(found: Sorted, roster: Roster) -> Matches:
    """Match learners with a roster's entries. A pair matches only if neither of them fits anybody else."""
    matches = Matches()
    has_same_ids = roster.has_ids_of(found.layout)
    waiting = {label: learner for label, learner in found.learners.items() if not learner.is_missing}
    taken: set[Entry] = set()

    # The first rule by which a learner fits anybody decides, even if its result is unclear.
    for rule in keys.rules(has_same_ids=has_same_ids):
        if not waiting:
            break
        claims = _claims(rule, waiting, roster, taken, has_same_ids=has_same_ids)
        claim_counts = Counter(chain.from_iterable(claims))
        for fitting, labels in claims.items():
            entries = sorted(fitting, key=lambda entry: entry.row)
            are_free = all(entry not in taken and claim_counts[entry] == 1 for entry in entries)
            # A list that has Wei Lark twice, and nothing else about them, fits two Wei Larks in any order.
            if are_free and _are_identical(entries) and len(labels) == len(entries):
                matches.entries |= dict(zip(labels, entries, strict=True))
                matches.rules |= dict.fromkeys(labels, rule.name)
                taken |= fitting
            else:
                matches.unclear |= dict.fromkeys(labels, entries)
            for label in labels:
                del waiting[label]
    matches.unknown = list(waiting)

    # An entry stays in `taken` when its match is taken back, so that it isn't listed as missing.
    unmatched = [entry for entry in roster.entries if entry not in taken]
    _dispute(found, roster, matches)
    _doubt_logins(found, matches, unmatched)
    maybe_there = _maybe_there(matches.unclear)
    matches.missing = [entry for entry in unmatched if entry not in maybe_there]
    return matches


def _claims(
    rule: Rule, learners: Mapping[str, Learner], roster: Roster, taken: set[Entry], *, has_same_ids: bool
) -> dict[frozenset[Entry], list[str]]:
    """Return the labels of the learners who fit anybody by a rule, grouped by the entries that they fit."""
    index = _index(roster.entries, rule.entry_keys)
    claims: dict[frozenset[Entry], list[str]] = {}
    for label, learner in learners.items():
        fitting = _look_up(index, rule.learner_keys(learner))
        # Under the same system another id is another person, whatever the name.
        if has_same_ids and learner.id and rule.name != keys.ID:
            fitting = frozenset(entry for entry in fitting if not entry.ids)
        # Of two namesakes, one may have been found by a surer rule. That leaves the other.
        if rule.name == keys.NAME and fitting - taken:
            fitting -= taken
        if fitting:
            claims.setdefault(fitting, []).append(label)
    return claims


def _are_identical(entries: Iterable[Entry]) -> bool:
    return len({(entry.name, entry.id) for entry in entries}) == 1


def _maybe_there(unclear: Mapping[str, list[Entry]]) -> set[Entry]:
    """Return the roster entries not to count as missing, because ambiguous submissions may be theirs.

    Of identical entries, only as many are returned as there are such learners.
    """
    maybe_there: set[Entry] = set()
    for entries, learner_count in Counter(map(tuple, unclear.values())).items():
        maybe_there.update(entries[:learner_count] if _are_identical(entries) else entries)
    return maybe_there


# -- what speaks against a match -------------------------------------------------------------------------


def _dispute(found: Sorted, roster: Roster, matches: Matches) -> None:
    """Move each match to `disputed` where the name, the id and the login point to different people."""
    is_one_system = roster.is_from(found.layout)
    by_name = _index(roster.entries, lambda entry: keys.as_written(entry.name))
    by_id = _index(roster.entries, lambda entry: map(keys.id_key, entry.ids))

    for label, entry in list(matches.entries.items()):
        learner = found.learners[label]
        rule = matches.rules[label]
        id_owners = by_id.get(keys.id_key(learner.id))
        if found.layout == "Gradescope" and id_owners and entry not in id_owners:  # learners type that id
            owner = max(id_owners, key=lambda owner: owner.row)
            why = f"{learner.id} is {owner.name}, a different name"
        elif rule == keys.LOGIN_IN_THE_NAME:
            why = _against_login_in_name(learner, entry, by_name)
        elif rule in {keys.ID, keys.LOGIN}:
            why = _against_id(learner, entry, by_name, is_one_system=is_one_system)
        else:
            why = _against_name(learner, entry, rule, found.layout, is_one_system=is_one_system)
        if why:
            matches.disputed[label] = matches.take_back(label), why


def _against_id(learner: Learner, entry: Entry, by_name: Index, *, is_one_system: bool) -> str:
    """Return a warning if a learner who matched by id or login has a different name; else ""."""
    name_is_a_login = letters(learner.name) in {letters(learner.id), *keys.logins(entry)}
    if not learner.id or name_is_a_login or not entry.has_name:
        return ""  # there are no two names to compare

    in_download = keys.without_accents(learner.name) | keys.shortened(learner.name)
    on_roster = keys.without_accents(entry.name)
    if in_download & (on_roster | keys.shortened(entry.name)):
        return ""
    if letters(learner.name).endswith(tuple(on_roster)):  # behind the name of a group
        return ""

    is_somebody_elses = _look_up(by_name, keys.as_written(learner.name))
    shares_a_word = keys.single_words(learner.name) & keys.single_words(entry.name)
    if is_one_system or is_somebody_elses or not shares_a_word:
        return f"{learner.id} is {entry.name}, a different name"
    return ""


def _against_login_in_name(learner: Learner, entry: Entry, by_name: Index) -> str:
    """Return a warning if the name and the login in `Lark, Bo(blark)` seem to be different people; else ""."""
    # The name is what is left without the login's last occurrence, digits and brackets.
    login = max(keys.logins_and_ids(entry) & keys.login_parts(learner.name), key=len)
    without_login = " ".join(learner.name.casefold().rsplit(login, 1))
    name = re.sub(r"[^\w,]|\d", " ", without_login)

    bearers = _look_up(by_name, keys.as_written(name))
    is_somebody_elses = bearers and entry not in bearers
    # `Ada Lark` isn't Ada Quill, although her login is ada.
    entry_words = keys.single_words(entry.name)
    is_chance = letters(login) in entry_words and keys.single_words(name) - entry_words
    return f"{login} is {entry.name}, a different name" if is_somebody_elses or is_chance else ""


def _against_name(learner: Learner, entry: Entry, rule: str, layout: str, *, is_one_system: bool) -> str:
    """Say why a name that has matched may be another person's; empty if nothing suggests that."""
    if is_one_system and rule in NEAR_MATCHES:
        composed = unicodedata.normalize("NFC", learner.name)
        if keys.as_written(composed).isdisjoint(keys.as_written(entry.name)):
            return f"the nearest name is {entry.name}, but one system spells a name one way"

    # The rules for logins came first and didn't fit. So if both have one, those differ.
    login = learner.id if layout == BLACKBOARD else learner.email
    comparable = [other for other in entry.logins if ("@" in other) == ("@" in login)]
    if login and comparable and rule != keys.ID_AND_NAME:
        return f"{entry.name} is {comparable[0]}, not {login}"
    return ""


def _doubt_logins(found: Sorted, matches: Matches, unmatched: Iterable[Entry]) -> None:
    """Mark a folder like `ada` as unclear if it matched a login, while another Ada has no submission."""
    by_word = _index(unmatched, lambda entry: keys.single_words(entry.name))
    for label, rule in list(matches.rules.items()):
        learner = found.learners[label]
        namesakes = sorted(by_word.get(letters(learner.name), ()), key=lambda entry: entry.row)
        if rule == keys.LOGIN and not learner.id and namesakes:
            matches.unclear[label] = [matches.take_back(label), *namesakes]


# -- what the matches mean for the learners --------------------------------------------------------------


def enrol(found: Sorted, matches: Matches) -> None:
    """Copy ids and lateness from the roster to the learners, and add the people who handed in nothing."""
    handed_in: dict[str, list[str]] = {}
    for submission in found.submissions:
        handed_in.setdefault(submission.learner, []).append(short_name(submission.exercise))

    for label, entry in matches.entries.items():
        learner = found.learners[label]
        learner.id = learner.id or entry.id
        if entry.is_late and not learner.late:
            learner.late = handed_in.get(label, [])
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

    # "Submitted" in any language: the status of those who have a folder, and not a file that came by email.
    matched_by_id = [entry for label, entry in matches.entries.items() if matches.rules[label] == keys.ID]
    submitted_statuses = {entry.status for entry in matched_by_id if entry.status}

    flag = (
        f"{roster.path.name} shows a submission, but the download has none. Is it older, or only one group's?"
    )
    missing = {(learner.name, learner.id): learner for learner in found.learners.values() if learner.is_missing}
    for entry in matches.missing:
        if not (entry.has_submitted or entry.status in submitted_statuses or awaits_grading(entry)):
            continue
        if learner := missing.get((entry.name, entry.id)):
            learner.flags.append(flag)
        else:  # the missing learners were taken from another roster
            found.doubts.append(f"{entry.name}: {flag}")


def flag_unmatched(found: Sorted, roster: Roster, matches: Matches, *, needs_all: bool) -> None:
    """Flag the learners without a sure roster entry.

    One who isn't on the roster is flagged only with `needs_all`, or if somebody on it has no submission.
    """
    file_name = roster.path.name
    owners = {entry: found.learners[label] for label, entry in matches.entries.items()}
    for label, entries in matches.unclear.items():
        fits = " or ".join(f"{entry.name} ({entry.id})" if entry.id else entry.name for entry in entries[:5])
        if len(entries) == 1:
            fits += ", and so does another learner"
            if owner := owners.get(entries[0]):  # one person, perhaps, with two submissions
                owner.flags.append(f"In {file_name}, {label} fits their row too.")
        found.learners[label].flags.append(f"In {file_name} this learner fits {fits}.")

    for label, (_, why) in matches.disputed.items():
        found.learners[label].flags.append(f"In {file_name}, {why}.")
    if needs_all or matches.missing:
        for label in matches.unknown:
            found.learners[label].flags.append(f"Not found in {file_name}.")
