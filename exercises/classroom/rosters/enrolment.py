"""Updates the learners with the ids, lateness, missing work and flags that result from matching.py.

The *download* has a class's work, sorted into learners and submissions. A *roster* is a teacher's list of the
class, with a `RosterEntry` for each person. A *label* is a learner's name, made unique. A *flag* asks the
teacher to decide about one learner, and a *doubt* about the download as a whole.

`RosterMatches` says how the learners fit one roster:

    entries   by label, the entry of each matched learner; `rules` says how each was matched, such as by id
    unclear   by label, the entries of a learner who fits several, or who shares one with another learner
    disputed  by label, the evidence for which a match was undone
    unknown   the labels of the learners who fit no entry
    missing   the entries of the people who handed in nothing

`jobkit grade` calls `flag_unmatched_learners` for each roster, then `apply_roster_matches` with the class list,
and then `flag_missing_submissions` for each roster. That order matters, because the last step flags the missing
learners that the second has added.
"""

from collections.abc import Callable, Mapping

from exercises.classroom.owners.learners import APPEAL, Learner, SortedDownload
from exercises.classroom.rosters import name_keys as keys
from exercises.classroom.rosters.matching import RosterMatches
from exercises.classroom.rosters.roster import Roster
from exercises.classroom.rosters.roster_entry import RosterEntry
from exercises.grader import shorten_exercise_id

MAX_LISTED_ENTRIES = 5  # roster entries in one flag


def flag_unmatched_learners(
    download: SortedDownload, roster: Roster, matches: RosterMatches, *, needs_all: bool
) -> None:
    """Flag the learners who weren't clearly matched with a roster entry.

    A learner who isn't on the roster is flagged only if `needs_all` is set, or if somebody on the roster has no
    submission.
    """
    file_name = roster.path.name
    owners = {entry: download.learners[label] for label, entry in matches.entries.items()}
    for label, entries in matches.unclear.items():
        fits = " or ".join(
            f"{entry.name} ({entry.id})" if entry.id else entry.name for entry in entries[:MAX_LISTED_ENTRIES]
        )
        if len(entries) == 1:
            fits += ", and so does another student"
            if owner := owners.get(entries[0]):  # the two may be one person with two submissions
                owner.flags.append(f"In {file_name}, {label} also matches this student's row.")
        download.learners[label].flags.append(f"In {file_name}, this student matches {fits}.")

    for label, why in matches.disputed.items():
        download.learners[label].flags.append(f"In {file_name}, {why}.")
    if needs_all or matches.missing:
        flag = f"This student isn't listed in {file_name}."
        if not any(entry.has_name for entry in roster.entries):
            flag += " That file has no names to compare, so add a column with the heading Name."
        for label in matches.unknown:
            download.learners[label].flags.append(flag)


def apply_roster_matches(download: SortedDownload, matches: RosterMatches) -> None:
    """Copy names and ids from the roster to the learners, and add those who handed in nothing."""
    for label, entry in matches.entries.items():
        learner = download.learners[label]
        learner.has_roster_id = not learner.id
        learner.id = learner.id or entry.id
        learner.roster_name = entry.name if entry.has_name else ""
        learner.roster_ids = (*entry.ids, *entry.logins)
    for entry in matches.missing:
        download.add(Learner(entry.name, entry.id, is_missing=True, roster_ids=(*entry.ids, *entry.logins)))


def copy_lateness(download: SortedDownload, matches: RosterMatches) -> None:
    """Mark the work that Moodle's worksheet shows as late. It doesn't say which exercise, so all are."""
    on_time = {label for label, learner in download.learners.items() if not learner.late}
    for submission in download.submissions:
        entry = matches.entries.get(submission.learner)
        if entry and entry.late_by and submission.learner in on_time:
            exercise = shorten_exercise_id(submission.exercise)
            download.learners[submission.learner].late.append(f"{exercise} by {entry.late_by}")


def flag_newer_submissions(
    download: SortedDownload, matches: RosterMatches, earlier_dates: Mapping[str, str]
) -> dict[str, str]:
    """Flag each learner whose submission has a new date in Moodle's worksheet, but the same files.

    Return `earlier_dates` with the date that the worksheet first showed for each learner's files.
    """
    dates = dict(earlier_dates)
    for label, entry in matches.entries.items():
        learner = download.learners[label]
        digests = {stamp.exercise: stamp.digest for stamp in learner.hand_ins if stamp.source != APPEAL}
        work = " ".join([entry.id, *sorted(digests.values())])
        if digests and entry.submitted_at and dates.setdefault(work, entry.submitted_at) != entry.submitted_at:
            learner.flags.append(
                f"The worksheet has a new submission from {entry.submitted_at}, but the files are unchanged. "
                "Is the download out of date?"
            )
    return dates


def flag_missing_submissions(
    download: SortedDownload,
    roster: Roster,
    matches: RosterMatches,
    awaits_grading: Callable[[RosterEntry], bool],
) -> None:
    """Flag each learner whose submission the course system shows, but the download lacks.

    Also flag Moodle's drafts: their files are in the download, although they weren't handed in.
    `awaits_grading` returns whether the gradebook shows ungraded work for an entry.
    """
    for label, entry in matches.entries.items():
        if entry.status.startswith("Draft") and label in download.learners:
            download.learners[label].flags.append(
                f"{roster.path.name} shows this work as a draft, not submitted."
            )

    # Moodle's status is in the course's language. To learn its word for "submitted", look at the learners who
    # were matched by id: their files came through Moodle, and not by email.
    matched_by_id = [entry for label, entry in matches.entries.items() if matches.rules[label] == keys.ID]
    submitted_statuses = {entry.status for entry in matched_by_id if entry.status}

    flag = (
        f"{roster.path.name} shows a submission, but the download has none. Is the download out of date, or "
        "does it cover only one group?"
    )
    missing = {
        (learner.name, learner.id): learner for learner in download.learners.values() if learner.is_missing
    }
    for entry in matches.missing:
        if not (entry.has_submitted or entry.status in submitted_statuses or awaits_grading(entry)):
            continue
        if learner := missing.get((entry.name, entry.id)):
            learner.flags.append(flag)
        else:  # the missing learners were taken from another roster
            download.doubts.append(f"{entry.name}: {flag}")
