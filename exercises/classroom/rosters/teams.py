"""Gives a team's submission to each of its members, as a roster's column of groups lists them.

In a group assignment, a "learner" of the download can be a team, such as "Team Red". `jobkit grade` calls
`share_team_submissions` before it matches the learners with the roster.
Names are compared by their lowercase letters and digits, as in "teamred".
"""

from collections.abc import Sequence
from dataclasses import replace

from exercises.classroom.downloads.spelling import fold_to_alnum
from exercises.classroom.owners.learners import SortedDownload
from exercises.classroom.rosters.roster import Roster
from exercises.classroom.rosters.roster_entry import RosterEntry


def share_team_submissions(download: SortedDownload, rosters: Sequence[Roster]) -> None:
    """Replace each team in the download by its members, and give each of them the team's submissions."""
    for roster in rosters:
        members_by_folder = _group_members_by_folder(download, roster)
        people = {fold_to_alnum(entry.name) for entry in roster.entries}
        for label, learner in list(download.learners.items()):
            name = fold_to_alnum(learner.name)
            if name in members_by_folder and name not in people:  # a person's name wins over a team's
                _replace_team_with_members(
                    download, label, members_by_folder[name], has_same_ids=roster.has_same_ids(download.layout)
                )
    download.sort_submissions()


def _group_members_by_folder(download: SortedDownload, roster: Roster) -> dict[str, list[RosterEntry]]:
    """Map each possible name of a team's folder to the members who get credit for its files."""
    members_by_folder: dict[str, list[RosterEntry]] = {}
    for entry in roster.entries:
        for group in entry.groups:
            members_by_folder.setdefault(fold_to_alnum(group), []).append(entry)

    # A folder can be called `Team Red-Ada Quill`. If the team has one such folder, that names who handed the
    # work in for all. If it has several, each member has a copy.
    folders = {fold_to_alnum(learner.name) for learner in download.learners.values()}
    for team_name, members in list(members_by_folder.items()):
        own_folders = {team_name + fold_to_alnum(member.name): member for member in members}
        member_folders = [folder for folder in own_folders if folder in folders]
        for folder in member_folders:
            members_by_folder[folder] = members if len(member_folders) == 1 else [own_folders[folder]]
    return members_by_folder


def _replace_team_with_members(
    download: SortedDownload, label: str, members: Sequence[RosterEntry], *, has_same_ids: bool
) -> None:
    """Replace the team with this label by one learner for each member, each with the team's submissions."""
    team = download.learners.pop(label)
    team_work = [submission for submission in download.submissions if submission.learner == label]
    download.submissions = [submission for submission in download.submissions if submission.learner != label]

    somebody_submitted = any(member.has_submitted for member in members)
    for member in members:
        learner = replace(
            team,
            name=member.name,
            # Not the team's id: a group's number can be a participant's too.
            id=member.id if has_same_ids else "",
            email=next((login for login in member.logins if "@" in login), ""),
            team=team.name,
            flags=team.flags.copy(),
            late=team.late.copy(),
        )
        if somebody_submitted and not member.has_submitted:
            learner.flags.append(
                f"The worksheet shows no submission for this student, although their group {team.name} has one."
            )
        member_label = download.add(learner)
        download.submissions += [replace(submission, learner=member_label) for submission in team_work]
