"""Looks for evidence against a match that matching.py has made, so that no grade goes to the wrong person.

A match rests on one of id, login and name. It's disputed if another of them points to somebody else. For
example, the download has "Ada Quill, id 4712", and on the roster 4712 is Bo Lark.

A `Learner` is a person in the download of submissions, and a `RosterEntry` is a row of the roster. The
`layout` is the name of the course system that packed the download, and a `rule` names what matched, such as
`keys.ID`.

The functions in name_keys.py turn a name into a set of spellings, or *keys*. Names fit if they share a key:

    build_name_keys("Ada Quill")            {"adaquill", "quillada"}
    build_ascii_name_keys("Jo Müller")      the same for each ASCII form, such as "jomuller" and "jomueller"
    build_short_name_keys("Ada May Quill")  the same without the middle name, and so on; empty for two words
    build_word_keys("Ada Quill")            {"ada", "quill"}
"""

import re
import unicodedata

from exercises.classroom.downloads.spelling import fold_to_alnum
from exercises.classroom.owners.learners import Learner
from exercises.classroom.rosters import name_keys as keys
from exercises.classroom.rosters.exports import BLACKBOARD
from exercises.classroom.rosters.roster import Roster
from exercises.classroom.rosters.roster_entry import RosterEntry
from exercises.classroom.rosters.roster_index import index_entries, look_up_entries

NEAR_MATCHES = {keys.WITHOUT_ACCENTS, keys.WITHOUT_MIDDLE_NAMES, keys.PART_OF_THE_NAME}


class MatchCheck:
    """Checks the matches between one download and one roster."""

    def __init__(self, roster: Roster, layout: str) -> None:
        self._layout = layout
        self._is_one_system = roster.is_from_same_system(layout)  # then both spell each name in the same way
        self._by_name = index_entries(roster.entries, lambda entry: keys.build_name_keys(entry.name))
        self._by_id = index_entries(roster.entries, lambda entry: map(keys.normalize_id, entry.ids))

    def describe_conflict(self, learner: Learner, entry: RosterEntry, rule: str) -> str:
        """Return why a learner may not be the person in the matched roster entry, or "".

        `rule` is the name of the rule that made the match.
        """
        # In Gradescope learners type their id, so it can be somebody else's.
        id_owners = self._by_id.get(keys.normalize_id(learner.id))
        if self._layout == "Gradescope" and id_owners and entry not in id_owners:
            owner = max(id_owners, key=lambda owner: owner.row)
            return f"the id {learner.id} belongs to someone with a different name, {owner.name}"

        if rule == keys.LOGIN_IN_THE_NAME:
            return self._describe_login_conflict(learner, entry)
        if rule in {keys.ID, keys.LOGIN}:
            return self._describe_id_conflict(learner, entry)
        return self._describe_name_conflict(learner, entry, rule)

    def _describe_id_conflict(self, learner: Learner, entry: RosterEntry) -> str:
        """Describe the conflict if a learner who matched by id or login has another name, or return ""."""
        name_is_a_login = fold_to_alnum(learner.name) in {
            fold_to_alnum(learner.id),
            *keys.list_alphanumeric_logins(entry),
        }
        if not learner.id or name_is_a_login or not entry.has_name:
            return ""  # there are no two names to compare

        in_download = keys.build_ascii_name_keys(learner.name) | keys.build_short_name_keys(learner.name)
        on_roster = keys.build_ascii_name_keys(entry.name)
        if in_download & (on_roster | keys.build_short_name_keys(entry.name)):
            return ""
        if fold_to_alnum(learner.name).endswith(tuple(on_roster)):  # like "Team Red-Ada Quill"
            return ""

        # Two systems can differ, as "Bob Lark" and "Robert Lark" do. One word in common is enough then.
        is_somebody_elses = look_up_entries(self._by_name, keys.build_name_keys(learner.name))
        shares_a_word = keys.build_word_keys(learner.name) & keys.build_word_keys(entry.name)
        if self._is_one_system or is_somebody_elses or not shares_a_word:
            return f"{learner.id} belongs to someone with a different name, {entry.name}"
        return ""

    def _describe_login_conflict(self, learner: Learner, entry: RosterEntry) -> str:
        """Describe the conflict if a folder's name and login belong to different people, or return "".

        Such a folder is called, for example, `Lark, Bo(blark)`.
        """
        # The name is what is left without the login's last occurrence, digits and brackets: "lark, bo".
        login = max(keys.list_logins_and_ids(entry) & keys.list_possible_logins(learner.name), key=len)
        if not entry.has_name and f"({login})" in learner.name.casefold():
            return ""  # there are no two names to compare
        without_login = " ".join(learner.name.casefold().rsplit(login, 1))
        name = re.sub(r"[^\w,]|\d", " ", without_login)

        people_of_that_name = look_up_entries(self._by_name, keys.build_name_keys(name))
        is_somebody_elses = people_of_that_name and entry not in people_of_that_name
        # `Ada Lark` isn't Ada Quill, although Ada Quill's login is ada.
        entry_words = keys.build_word_keys(entry.name)
        is_coincidence = fold_to_alnum(login) in entry_words and keys.build_word_keys(name) - entry_words
        return (
            f"{login} belongs to someone with a different name, {entry.name}"
            if is_somebody_elses or is_coincidence
            else ""
        )

    def _describe_name_conflict(self, learner: Learner, entry: RosterEntry, rule: str) -> str:
        """Describe the evidence against a match that was made by name, or return "".

        The evidence is a different login, or a different spelling of the name within the same course system.
        """
        if self._is_one_system and rule in NEAR_MATCHES:
            composed = unicodedata.normalize("NFC", learner.name)
            if keys.build_name_keys(composed).isdisjoint(keys.build_name_keys(entry.name)):
                return (
                    f"the closest name is {entry.name}, but names from the same course system should match "
                    "exactly"
                )

        # matching.py tries the rules for logins before those for names, and none has fitted. So if the learner
        # and the entry both have a username, or both have an address, then those must differ.
        login = learner.id if self._layout == BLACKBOARD else learner.email
        comparable = [other for other in entry.logins if ("@" in other) == ("@" in login)]
        if login and comparable and rule != keys.ID_AND_NAME:
            return f"{entry.name} has the login {comparable[0]}, not {login}"
        return ""
