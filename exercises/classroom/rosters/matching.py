"""Matches the download's learners with a roster, leaving conflicts for the teacher to decide.

A `Learner` comes from the download, and has a *label*, which is their name made unique. A `RosterEntry` is a
person on the roster. `jobkit grade` calls `match_learners`, which pairs them by the rules in name_keys.py, and
then undoes the pairs in which match_check.py finds a conflict. Matching changes no learner. enrolment.py does
that with the result.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import chain

from exercises.classroom.downloads.spelling import fold_to_alnum
from exercises.classroom.owners.layouts import PLAIN
from exercises.classroom.owners.learners import Learner, SortedDownload
from exercises.classroom.rosters import name_keys as keys
from exercises.classroom.rosters.match_check import MatchCheck
from exercises.classroom.rosters.name_keys import MatchRule
from exercises.classroom.rosters.roster import Roster
from exercises.classroom.rosters.roster_entry import RosterEntry
from exercises.classroom.rosters.roster_index import RosterIndex, index_entries, look_up_entries


@dataclass(slots=True)
class RosterMatches:
    """The result of matching learners with a roster, in which learners are identified by their labels.

    Args:
        entries: The roster entry of each matched learner.
        rules: The name of the rule that matched each of them.
        unclear: The learners who fit several entries, or share one with another learner, with those entries.
        disputed: The learners whose match was undone, with the evidence against it.
        unknown: The learners who fit no entry.
        missing: The people on the roster who handed in nothing.
    """

    entries: dict[str, RosterEntry] = field(default_factory=dict)
    rules: dict[str, str] = field(default_factory=dict)
    unclear: dict[str, list[RosterEntry]] = field(default_factory=dict)
    disputed: dict[str, str] = field(default_factory=dict)
    unknown: list[str] = field(default_factory=list)
    missing: list[RosterEntry] = field(default_factory=list)

    def undo(self, label: str) -> RosterEntry:
        """Undo a learner's match, and return the entry that they had."""
        del self.rules[label]
        return self.entries.pop(label)


def match_learners(found: SortedDownload, roster: Roster) -> RosterMatches:
    """Match the download's learners with a roster's entries.

    A learner and an entry match only if neither of them fits anybody else.
    """
    matches = _match_by_rules(found, roster)
    # Taken before any match is undone: the entry of a doubtful match isn't missing.
    matched = set(matches.entries.values())
    unmatched = [entry for entry in roster.entries if entry not in matched]

    check = MatchCheck(roster, found.layout)
    for label, entry in list(matches.entries.items()):
        if objection := check.describe_conflict(found.learners[label], entry, matches.rules[label]):
            matches.undo(label)
            matches.disputed[label] = objection
    _undo_unclear_login_matches(found, matches, unmatched)

    possibly_present = _find_possible_submitters(matches.unclear)
    matches.missing = [entry for entry in unmatched if entry not in possibly_present]
    return matches


def match_missing_learners(
    found: SortedDownload, roster: Roster, matches: RosterMatches
) -> dict[str, RosterEntry]:
    """Return the entry of each learner who handed in nothing, by label. They may be from another roster."""
    missing = {
        label: replace(learner, is_missing=False)
        for label, learner in found.learners.items()
        if learner.is_missing
    }
    return match_learners(
        SortedDownload(PLAIN, missing), replace(roster, entries=tuple(matches.missing))
    ).entries


def _match_by_rules(download: SortedDownload, roster: Roster) -> RosterMatches:
    """Match learners with roster entries by trying the rules in order.

    The first rule that finds any entry for a learner is final, even if its result is ambiguous.
    """
    matches = RosterMatches()
    has_same_ids = roster.has_same_ids(download.layout)
    remaining = {label: learner for label, learner in download.learners.items() if not learner.is_missing}
    taken: set[RosterEntry] = set()

    rules = keys.build_match_rules(has_same_ids=has_same_ids)
    if _can_match_by_id_alone(list(remaining.values()), roster):
        rules.append(keys.build_id_only_rule())

    for rule in rules:
        if not remaining:
            break
        claims = _group_learners_by_matches(rule, remaining, roster, taken, has_same_ids=has_same_ids)
        claim_counts = Counter(chain.from_iterable(claims))
        for fitting, labels in claims.items():
            entries = sorted(fitting, key=lambda entry: entry.row)
            are_free = all(entry not in taken and claim_counts[entry] == 1 for entry in entries)
            # Usually it's one learner and one entry. But a list that has Wei Lark twice, and nothing else
            # about them, fits two Wei Larks in any order.
            if are_free and _have_same_name_and_id(entries) and len(labels) == len(entries):
                matches.entries |= dict(zip(labels, entries, strict=True))
                matches.rules |= dict.fromkeys(labels, rule.name)
                taken |= fitting
            else:
                matches.unclear |= dict.fromkeys(labels, entries)
            for label in labels:
                del remaining[label]
    matches.unknown = list(remaining)
    return matches


def _can_match_by_id_alone(learners: Sequence[Learner], roster: Roster) -> bool:
    """Return whether learners can be matched by id alone with a teacher's list that has no names.

    Ids from different systems can be equal by chance, so more than half of the shorter list has to match.
    """
    if roster.export.system:  # `Roster.has_same_ids` knows which downloads have an export's ids
        return False
    rule = keys.build_id_only_rule()
    index = index_entries(roster.entries, rule.entry_keys)
    fitting = [learner for learner in learners if look_up_entries(index, rule.learner_keys(learner))]
    return len(fitting) > min(len(learners), len(roster.entries)) / 2


def _group_learners_by_matches(
    rule: MatchRule,
    learners: Mapping[str, Learner],
    roster: Roster,
    taken: set[RosterEntry],
    *,
    has_same_ids: bool,
) -> dict[frozenset[RosterEntry], list[str]]:
    """Group the learners' labels by the set of roster entries that each learner matches under a rule.

    Learners who match no entry are left out.
    """
    index = index_entries(roster.entries, rule.entry_keys)
    claims: dict[frozenset[RosterEntry], list[str]] = {}
    for label, learner in learners.items():
        fitting = look_up_entries(index, rule.learner_keys(learner))
        # Under the same system another id is another person, whatever the name.
        if has_same_ids and learner.id and rule.name != keys.ID:
            fitting = frozenset(entry for entry in fitting if not entry.ids)
        # Of two namesakes, one may have been found by a surer rule. That leaves the other.
        if rule.name == keys.NAME and fitting - taken:
            fitting -= taken
        if fitting:
            claims.setdefault(fitting, []).append(label)
    return claims


def _have_same_name_and_id(entries: Iterable[RosterEntry]) -> bool:
    return len({(entry.name, entry.id) for entry in entries}) == 1


def _undo_unclear_login_matches(
    download: SortedDownload, matches: RosterMatches, unmatched: Iterable[RosterEntry]
) -> None:
    """Mark a match by login as unclear if the login is also part of an unmatched person's name.

    For example, the folder `ada` matches one person's login, but another Ada has no submission.
    """
    by_word = index_entries(unmatched, lambda entry: keys.build_word_keys(entry.name))
    for label, rule in list(matches.rules.items()):
        learner = download.learners[label]
        namesakes = sorted(by_word.get(fold_to_alnum(learner.name), ()), key=lambda entry: entry.row)
        if rule == keys.LOGIN and not learner.id and namesakes:
            matches.unclear[label] = [matches.undo(label), *namesakes]


def _find_possible_submitters(unclear: Mapping[str, list[RosterEntry]]) -> set[RosterEntry]:
    """Return the roster entries that may own an ambiguous submission, and so don't count as missing.

    `unclear` maps each such learner to the entries that fit. Of several identical entries, only as many are
    returned as there are learners who fit them.
    """
    possibly_present: set[RosterEntry] = set()
    for entries, learner_count in Counter(map(tuple, unclear.values())).items():
        possibly_present.update(entries[:learner_count] if _have_same_name_and_id(entries) else entries)
    return possibly_present


def build_enrollment_check(rosters: Sequence[Roster]) -> Callable[[str], bool]:
    """Return a function that says whether the name of a file or folder fits anybody on the rosters."""
    entries = list(chain.from_iterable(roster.entries for roster in rosters))
    rules = keys.build_match_rules(has_same_ids=False) if entries else []

    @cache
    def build_rule_index(rule: MatchRule) -> RosterIndex:
        return index_entries(entries, rule.entry_keys)

    def is_enrolled(name: str) -> bool:
        return any(look_up_entries(build_rule_index(rule), rule.learner_keys(Learner(name))) for rule in rules)

    return is_enrolled
