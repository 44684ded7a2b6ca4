"""Adds one learner to a `SortedDownload`, with the file to grade for each exercise.

It also records why each of the learner's other files isn't graded.

submissions.py calls `add_learner` once for each learner. candidates.py chooses among several files for one
exercise, and hand_in.py looks for work that this choice may have missed.
"""

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath

from exercises.classroom.downloads.download import DownloadListing
from exercises.classroom.downloads.exercise_names import build_exercise_sort_key
from exercises.classroom.learner_work.answer_files import A_TEST_FILE, AnswerRecognizer, Findings
from exercises.classroom.learner_work.candidates import CandidateFile, FileChoice, choose_file_to_grade
from exercises.classroom.learner_work.hand_in import HandIn
from exercises.classroom.learner_work.helper_modules import find_helper_modules
from exercises.classroom.owners.learners import AlternativeAnswer, Learner, SortedDownload, Submission
from exercises.classroom.owners.uploads import Upload
from exercises.grader import shorten_exercise_id

MAX_LISTED_FILES = 5  # in one flag; the learner's row lists them all


@dataclass(frozen=True, slots=True)
class DownloadFacts:
    """What is known about the whole download before its learners are added.

    Args:
        listing: Its files.
        recogniser: Provides the exercises, and finds them in files and paths.
        findings: The classification of each file.
        saved_at: When a file was saved, for the files whose time can be trusted.
        ownerless: The files that no learner was found for.
        due: The deadline, in seconds since the epoch.
        only: The ids of the assigned exercises; empty if the teacher didn't name them.
        assigned: The same, or else those of the exercises that anybody handed in.
    """

    listing: DownloadListing
    recogniser: AnswerRecognizer
    findings: Findings
    saved_at: Mapping[PurePosixPath, float]
    ownerless: Sequence[Upload]
    due: float
    only: Sequence[str]
    assigned: Collection[str]


def add_learner(
    download: SortedDownload, uploads: Sequence[Upload], facts: DownloadFacts, *, has_namesake: bool
) -> set[PurePosixPath]:
    """Add the learner who handed in these uploads to the download.

    Return the paths of the learner's graded answers and helper modules.
    """
    first = uploads[0]
    learner = Learner(first.name, first.id, first.email, flags=[first.doubt] if first.doubt else [])
    learner.feedback_path = max(uploads, key=lambda upload: upload.order).feedback_path
    label = download.add(learner, has_namesake=has_namesake)

    # Every file starts as not graded. Those that get used are taken off that list below.
    learner.not_graded = {upload.path: facts.findings[upload.path].why_not for upload in uploads}
    _record_unassigned_answers(download, label, uploads, facts)

    candidates = _group_files_by_exercise(uploads, facts)
    used: set[PurePosixPath] = set()
    for exercise_id in sorted(candidates, key=build_exercise_sort_key):
        choice = choose_file_to_grade(candidates[exercise_id])
        answer = choice.best.upload
        helpers = _find_imported_helpers(answer, uploads, facts)
        alternatives = _list_alternative_answers(choice, helpers, uploads, facts)
        submission = Submission(
            label,
            exercise_id,
            answer.path,
            choice.best.content,
            _get_helper_contents(helpers, facts),
            alternatives,
            order=answer.submitted_at or (0 if answer.is_numbered_by_attempt else answer.number),
        )
        download.submissions.append(submission)
        if submission.ambiguous_answer_flag:
            learner.flags.append(submission.ambiguous_answer_flag)

        _record_unchosen_files(learner, choice, uploads, facts.findings)
        counts_from = _find_upload_deciding_lateness(answer, helpers.values(), uploads, facts)
        _record_lateness(download, learner, shorten_exercise_id(exercise_id), counts_from, facts)
        used |= {upload.path for upload in (answer, *helpers.values())}
    learner.not_graded = {path: why for path, why in learner.not_graded.items() if path not in used}
    learner.older = [path for path in learner.older if PurePosixPath(path) not in used]

    hand_in = HandIn(uploads, candidates, used, facts.findings, facts.recogniser, facts.only, facts.assigned)
    learner.flags += hand_in.flag_ungraded_work()
    learner.flags += hand_in.flag_wrong_exercise()
    # These are weaker signs, and say nothing new about a learner who is flagged anyway.
    if not learner.flags:
        learner.flags += (
            hand_in.flag_later_versions()
            or hand_in.flag_work_in_other_file()
            or hand_in.flag_unclear_exercise()
        )
    if has_namesake and not learner.id:
        learner.flags.append(
            f"{download.layout} has another student with the same name. Each student gets a separate row."
        )
    return used


def _record_unassigned_answers(
    download: SortedDownload, label: str, uploads: Sequence[Upload], facts: DownloadFacts
) -> None:
    """Record a learner's answers to exercises that --only leaves out."""
    for upload in uploads:
        for exercise_id in facts.findings[upload.path].exercises:
            if facts.only and exercise_id not in facts.only:
                download.learners[label].not_graded[upload.path] = (
                    f"{shorten_exercise_id(exercise_id)} isn't graded in this run"
                )
                download.unassigned.setdefault(exercise_id, set()).add(label)


def _group_files_by_exercise(uploads: Sequence[Upload], facts: DownloadFacts) -> dict[str, list[CandidateFile]]:
    """Return a learner's files for each assigned exercise."""
    candidates: dict[str, list[CandidateFile]] = {}
    for upload in uploads:
        for exercise_id in facts.findings[upload.path].exercises:
            if not facts.only or exercise_id in facts.only:
                candidates.setdefault(exercise_id, []).append(_build_candidate_file(upload, exercise_id, facts))
    return candidates


def _build_candidate_file(upload: Upload, exercise_id: str, facts: DownloadFacts) -> CandidateFile:
    return CandidateFile(
        upload=upload,
        content=facts.listing.files[upload.path],
        exercise=facts.recogniser.exercises[exercise_id],
        has_the_class=facts.findings[upload.path].has_the_class,
        saved_at=facts.saved_at.get(upload.path),
        recogniser=facts.recogniser,
    )


def _list_alternative_answers(
    choice: FileChoice, helpers: Mapping[str, Upload], uploads: Sequence[Upload], facts: DownloadFacts
) -> list[AlternativeAnswer]:
    """Return the learner's other answers that may have been intended, or that could earn more points."""
    best = choice.best
    others = [other for other in choice.others if other in choice.rivals or other.has_the_class]
    hidden = [upload for upload in uploads if _has_overlooked_answer(upload, best.exercise.id, facts)]
    others += [_build_candidate_file(upload, best.exercise.id, facts) for upload in hidden]

    alternatives = []
    for other in others:
        # A module that the answer imports is graded with it, even if it defines the class too.
        if other.upload in helpers.values():
            continue
        modules = _get_helper_contents(_find_imported_helpers(other.upload, uploads, facts), facts)
        is_rival = other in choice.rivals
        is_the_same = other.code_fingerprint == best.code_fingerprint and modules == _get_helper_contents(
            helpers, facts
        )
        if is_rival or not (is_the_same or other.is_starter):
            alternatives.append(AlternativeAnswer(other.upload.path, other.content, modules, is_rival))
    return alternatives


def _has_overlooked_answer(upload: Upload, exercise_id: str, facts: DownloadFacts) -> bool:
    """Return whether a file has work on an exercise, although it wasn't classified as an answer to it."""
    finding = facts.findings[upload.path]
    is_backup = ".backup-" in upload.path.name  # the learner has replaced it on purpose
    if is_backup or exercise_id in finding.exercises:
        return False
    if exercise_id in finding.holds_work_on:
        return True
    if finding.why_not != A_TEST_FILE:
        return False
    return facts.recogniser.defines_exercise_class(exercise_id, upload.path, facts.listing.files[upload.path])


def _record_unchosen_files(
    learner: Learner, choice: FileChoice, uploads: Sequence[Upload], findings: Findings
) -> None:
    """Record why the learner's other files for an exercise aren't graded.

    Also flag the learner if the chosen file is only starter code and the answer may be in another file.
    """
    path = choice.best.upload.path
    short = choice.best.exercise.short
    for other in choice.others:
        why = (
            f"it's {other.starter_description}" if other.is_starter else f"{path} is graded for {short} instead"
        )
        learner.not_graded[other.upload.path] = why
        learner.older.append(other.upload.path.as_posix())

    unidentified = [upload.path for upload in uploads if not findings[upload.path].is_answer_or_support_file]
    if choice.best.is_starter and unidentified:
        places = " or ".join(map(str, unidentified[:MAX_LISTED_FILES]))
        learner.flags.append(f"{path} is {choice.best.starter_description}. The answer may be in {places}.")


def _find_imported_helpers(
    answer: Upload, uploads: Sequence[Upload], facts: DownloadFacts
) -> dict[str, Upload]:
    """Return the modules that an answer imports.

    A module that belongs to no learner is available to every answer in its folder.
    """
    shared = [upload for upload in facts.ownerless if upload.path.parent == answer.path.parent]
    return find_helper_modules(answer, [*shared, *uploads], facts.listing.files)


def _get_helper_contents(helpers: Mapping[str, Upload], facts: DownloadFacts) -> dict[str, bytes]:
    return {name: facts.listing.files[helper.path] for name, helper in helpers.items()}


def _find_upload_deciding_lateness(
    answer: Upload, helpers: Collection[Upload], uploads: Sequence[Upload], facts: DownloadFacts
) -> Upload:
    """Return the upload whose time decides whether an answer is late.

    The earliest copy of each file is used, so sending the same files again doesn't make them late.
    """
    files = facts.listing.files

    def build_arrival_key(upload: Upload) -> tuple[bool, float]:
        return upload.is_late, _get_submission_time(upload, facts) or math.inf

    first_copies = []
    for file in (answer, *helpers):
        copies = [
            upload
            for upload in uploads
            if files.get(upload.path) == files[file.path] and upload.assignment == file.assignment
        ]
        first_copies.append(min([file, *copies], key=build_arrival_key))
    completed_by = max(first_copies, key=build_arrival_key)
    return min(answer, completed_by, key=build_arrival_key)


def _get_submission_time(upload: Upload, facts: DownloadFacts) -> float | None:
    return upload.submitted_at or facts.saved_at.get(upload.path)


def _record_lateness(
    download: SortedDownload, learner: Learner, exercise: str, upload: Upload, facts: DownloadFacts
) -> None:
    handed_in_at = _get_submission_time(upload, facts)
    if handed_in_at is not None and handed_in_at > facts.due:
        learner.late.append(f"{exercise} by {_format_duration(handed_in_at - facts.due)}")
    elif upload.is_late:
        learner.late.append(exercise)
    elif handed_in_at is None:
        download.undated += 1


def _format_duration(seconds: float) -> str:
    """Format a duration as a rough number of minutes, hours or days.

    >>> _format_duration(59), _format_duration(7_300), _format_duration(200_000)
    ('1 min', '2 h', '2 days')
    """
    for unit, length in (("days", 86_400), ("h", 3_600)):
        if seconds >= 2 * length:
            return f"{seconds / length:.0f} {unit}"
    return f"{math.ceil(seconds / 60)} min"
