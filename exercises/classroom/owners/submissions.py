"""Sorts a download into learners and their submissions, and records why each other file isn't graded.

`jobkit grade` and the autograder call `sort_download_by_learner`. Its steps are:

1. layouts.py finds the learners of the files that a course system named.
2. answer_files.py classifies every file: which exercise it answers, or why it's no answer.
3. plain_layout.py finds the learners of the remaining files.
4. learner_files.py picks each learner's files to grade. Files that are left without a learner are strays.

    listing     the download's files: `files` has their contents, and `refused` says why others weren't read
    layout      the course system that packed the download, and the files that it named
    upload      a file with its learner; `own_path` is what the learner called it, and `home` is their folder
    finding     the exercises that a file answers, or why it answers none
    submission  the upload that is graded for an exercise
    doubt       a question for the teacher that concerns no single learner

learners.py has the records of the result.
"""

import math
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import chain
from pathlib import PurePosixPath

from exercises.classroom.downloads.download import GRADESCOPE_METADATA, DownloadListing, is_notebook
from exercises.classroom.downloads.exercise_names import build_exercise_sort_key
from exercises.classroom.downloads.file_names import NameReader
from exercises.classroom.downloads.skipped_files import PathParts, find_lesson_folders, is_inside
from exercises.classroom.downloads.spelling import fold_to_alnum, normalize_case_and_spaces
from exercises.classroom.learner_work.answer_files import PYTHON, AnswerRecognizer, FileFinding, Findings
from exercises.classroom.learner_work.learner_files import DownloadFacts, add_learner
from exercises.classroom.learner_work.own_tests import reclassify_learner_tests
from exercises.classroom.owners.layouts import PLAIN, Layout, recognize_layout
from exercises.classroom.owners.learners import MAX_LEARNERS, SortedDownload
from exercises.classroom.owners.plain_layout import infer_uploads_from_paths
from exercises.classroom.owners.uploads import Upload
from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import Exercise

# If the files of this many learners were all saved within a minute, the times are those of a copy.
MIN_LEARNERS_IN_BULK_COPY = 3
COPIED_WITHIN_SECONDS = 60
TEST_STUDENT = {"studenttest", "teststudent"}  # the account behind Canvas's Student View
INDEX_FILES = {GRADESCOPE_METADATA, "index.html"}  # what Gradescope and Brightspace put beside the submissions


def sort_download_by_learner(
    listing: DownloadListing,
    exercises: Sequence[Exercise],
    learner: str | None = None,
    due: float = math.inf,
    only: Sequence[str] = (),
    *,
    is_enrolled: Callable[[str], bool] = lambda _: False,
) -> SortedDownload:
    """Sort a download's files into learners and their submissions.

    Args:
        listing: The download's files.
        exercises: All exercises.
        learner: The learner's name, if the whole download is one learner's.
        due: What was handed in after this instant (in seconds since the epoch) is late.
        only: The ids of the exercises that were assigned; by default every one that somebody handed in.
        is_enrolled: Returns whether a name fits somebody on the roster, which helps to find learners' folders.

    Raises:
        ExerciseError: There are too many learners.
    """
    recogniser = AnswerRecognizer(exercises, only)
    layout = Layout(PLAIN, uploads=[]) if learner else recognize_layout(listing)
    lessons = find_lesson_folders([*listing.files, *listing.refused])
    findings = _classify_files(listing, layout, recogniser, lessons)

    # Beside the files that a course system named, there can be some that came by email.
    named_by_system = {upload.path for upload in layout.uploads}
    named_by_people = {path: findings[path].exercises for path in findings if path not in named_by_system}
    if learner:
        other_uploads = [Upload(path, name=learner, id="", own_path=path) for path in named_by_people]
    else:
        other_uploads = _assign_files_to_learners(
            named_by_people, layout, listing.name, recogniser.names, is_enrolled, lessons=lessons
        )
    uploads = layout.uploads + other_uploads

    uploads_by_learner = _group_by_learner(uploads)
    findings |= reclassify_learner_tests(uploads_by_learner, findings, listing.files, recogniser, only)
    # Only an answer that no course system has named is dated by when its file was saved.
    other_answers = [upload for upload in other_uploads if named_by_people[upload.path]]
    saved_at = _find_reliable_save_times(listing, other_answers)
    facts = DownloadFacts(
        listing=listing,
        recogniser=recogniser,
        findings=findings,
        saved_at=saved_at,
        ownerless=_list_ownerless_uploads(findings, uploads),
        due=due,
        only=only,
        assigned=set(only) or set(chain.from_iterable(findings[upload.path].exercises for upload in uploads)),
    )

    download = SortedDownload(layout.system, title=_read_assignment_title(layout.system, uploads))
    used = _add_learners(download, uploads_by_learner, facts)
    for upload in facts.ownerless:
        if upload.path not in used:
            _record_ownerless_file(download, upload.path, findings[upload.path])
    download.sort_submissions()
    download.assigned = sorted(
        set(only) or {submission.exercise for submission in download.submissions}, key=build_exercise_sort_key
    )
    return download


def _classify_files(
    listing: DownloadListing, layout: Layout, recogniser: AnswerRecognizer, lessons: set[PathParts]
) -> Findings:
    """Classify each file of the download, in the order of the paths.

    `lessons` are the folders of lesson copies that jobkit wrote.
    """
    by_path = {upload.path: upload for upload in layout.uploads}
    findings = {}
    for path in sorted((*listing.files, *listing.refused)):
        upload = by_path.get(path)
        if upload and upload.is_receipt:
            findings[path] = FileFinding(why_not=f"{layout.system} wrote it", is_generated=True)
        elif is_inside(path.parts, lessons) and path in listing.files:
            findings[path] = recogniser.classify_jobkit_file(PurePosixPath(path.name), listing.files[path])
        elif path in listing.refused:
            findings[path] = FileFinding(why_not=listing.refused[path], could_be_work=True)
        else:
            findings[path] = recogniser.classify_file(upload.own_path if upload else path, listing.files[path])
    return findings


def _assign_files_to_learners(
    answers: Mapping[PurePosixPath, Sequence[str]],
    layout: Layout,
    download_name: str,
    names: NameReader,
    is_enrolled: Callable[[str], bool],
    *,
    lessons: set[PathParts],
) -> list[Upload]:
    """Return an upload with its learner for each file that doesn't follow a course system's naming.

    `answers` maps each file to the exercises that it answers. A file whose learner isn't found is left out.
    """
    nobodys_folders = set(chain.from_iterable(upload.path.parents for upload in layout.uploads))
    nobodys_folders.update(PurePosixPath(*parts) for parts in lessons)
    uploads = infer_uploads_from_paths(answers, names, nobodys_folders, is_enrolled)
    if uploads or layout.uploads or not any(answers.values()):
        return uploads
    # There are answers, but no path names anybody: the download is one learner's own folder.
    return [Upload(path, name=download_name, id="", own_path=path, home=path.parts) for path in answers]


def _list_ownerless_uploads(paths: Iterable[PurePosixPath], uploads: Sequence[Upload]) -> list[Upload]:
    """Return the files that no learner was found for, as uploads without a name."""
    owned = {upload.path for upload in uploads}
    return [
        Upload(path, name="", id="", own_path=path)
        for path in paths
        if path not in owned and path.name not in INDEX_FILES
    ]


def _read_assignment_title(layout: str, uploads: Sequence[Upload]) -> str:
    """Return the assignment's title, or "" if it's unclear.

    Only Blackboard puts the title into its file names.
    """
    titles = {upload.assignment for upload in uploads}
    return titles.pop() if layout == "Blackboard" and len(titles) == 1 else ""


def _group_by_learner(uploads: Iterable[Upload]) -> list[list[Upload]]:
    """Group uploads by the learner's id and email address, or by name if there is no id.

    The id alone isn't enough, because people mistype ids in Gradescope.
    """
    people: dict[tuple[str, str], list[Upload]] = {}
    for upload in sorted(uploads, key=lambda upload: upload.path):
        email_or_name = upload.email.casefold() if upload.id else normalize_case_and_spaces(upload.name)
        people.setdefault((upload.id, email_or_name), []).append(upload)
    if len(people) > MAX_LEARNERS:
        raise ExerciseError(
            f"The download has {len(people):,} students, but the limit is {MAX_LEARNERS:,}. Grade it in parts."
        )
    return list(people.values())


def _find_reliable_save_times(
    listing: DownloadListing, answers: Sequence[Upload]
) -> dict[PurePosixPath, float]:
    """Return the time at which each answer was saved, by its path.

    The result is empty if the times only show when the whole folder was copied.
    """
    dated = [answer for answer in answers if answer.path in listing.saved_at]
    times = {answer.path: listing.saved_at[answer.path] for answer in dated}
    if len({answer.name for answer in dated}) < MIN_LEARNERS_IN_BULK_COPY:
        return times
    is_copy = max(times.values()) - min(times.values()) < COPIED_WITHIN_SECONDS
    return {} if is_copy else times


def _add_learners(
    download: SortedDownload, uploads_by_learner: Sequence[Sequence[Upload]], facts: DownloadFacts
) -> set[PurePosixPath]:
    """Add each learner to the download, and return the paths of all graded answers and helper modules."""
    learners = []
    for uploads in uploads_by_learner:
        is_test_student = download.layout == "Canvas" and fold_to_alnum(uploads[0].name) in TEST_STUDENT
        # Alone, the Test Student is a teacher who tries the assignment out, and is graded.
        if is_test_student and len(uploads_by_learner) > 1:
            download.strays |= {upload.path: "it's from Canvas's Test Student" for upload in uploads}
        else:
            learners.append(uploads)

    name_counts = Counter(normalize_case_and_spaces(uploads[0].name) for uploads in learners)
    used: set[PurePosixPath] = set()
    for uploads in learners:
        used |= add_learner(
            download, uploads, facts, has_namesake=name_counts[normalize_case_and_spaces(uploads[0].name)] > 1
        )
    return used


def _record_ownerless_file(download: SortedDownload, path: PurePosixPath, finding: FileFinding) -> None:
    """Record a file that has no learner, and ask the teacher about it if it may be somebody's work."""
    why = finding.why_not or "its name doesn't show which student it belongs to"
    download.strays[path] = why

    is_code = PYTHON.search(path.name) or is_notebook(path.name) or finding.holds_work_on
    is_somebodys_code = is_code and not finding.is_generated
    if finding.exercises or finding.could_be_work or is_somebodys_code:
        download.doubts.append(f"No student was found for this file: {path}: {why}.")
