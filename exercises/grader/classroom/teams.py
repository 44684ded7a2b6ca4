"""Gives a team's submission to each of its members, as a roster's column of groups lists them."""

from collections.abc import Sequence
from dataclasses import replace

from exercises.grader.classroom.file_names import letters
from exercises.grader.classroom.roster import Entry, Roster
from exercises.grader.classroom.submissions import Learner, Sorted


def share_with_members(found: Sorted, rosters: Sequence[Roster]) -> None:
    """Replace each team in the download by its members, and give each of them the team's submissions."""
    for roster in rosters:
        teams = _teams(found, roster)
        people = {letters(entry.name) for entry in roster.entries}
        for label, learner in list(found.learners.items()):
            name = letters(learner.name)
            if name in teams and name not in people:  # a person's name wins over a team's
                _share(found, label, teams[name], has_same_ids=roster.has_ids_of(found.layout))
    found.sort_submissions()


def _teams(found: Sorted, roster: Roster) -> dict[str, list[Entry]]:
    """Return the members of each team, by the names that its folder can have."""
    teams: dict[str, list[Entry]] = {}
    for entry in roster.entries:
        for group in entry.groups:
            teams.setdefault(letters(group), []).append(entry)

    # A folder can be called `Team Red-Ada Quill`. If the team has one such folder, that names who handed the
    # work in for all. If it has several, each member has a copy.
    folders = {letters(learner.name) for learner in found.learners.values()}
    for group, members in list(teams.items()):
        possible = {group + letters(member.name): member for member in members}
        present = [folder for folder in possible if folder in folders]
        for folder in present:
            teams[folder] = members if len(present) == 1 else [possible[folder]]
    return teams


def _share(found: Sorted, label: str, members: Sequence[Entry], *, has_same_ids: bool) -> None:
    """Replace the team with this label by one learner for each member, each with the team's submissions."""
    team = found.learners.pop(label)
    team_work = [submission for submission in found.submissions if submission.learner == label]
    found.submissions = [submission for submission in found.submissions if submission.learner != label]

    somebody_submitted = any(member.has_submitted for member in members)
    for member in members:
        learner: Learner = replace(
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
            learner.flags.append(f"The worksheet shows no submission, although {team.name} has one.")
        member_label = found.add(learner)
        found.submissions += [replace(submission, learner=member_label) for submission in team_work]
