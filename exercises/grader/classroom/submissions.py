"""Sorts a download into learners and their submissions, and records why each other file isn't graded.

`sort_out` is the entry point. An upload is any file of a learner, and a submission is the one that is graded
for an exercise. A flag asks the teacher to decide about one learner; a doubt concerns no single learner.
"""

import math
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain
from pathlib import PurePosixPath

from exercises.grader import ExerciseError
from exercises.grader.classroom.answer_files import (
    PYTHON,
    Candidate,
    Finding,
    Findings,
    Recogniser,
    choose,
    helpers_of,
)
from exercises.grader.classroom.download import GRADESCOPE_METADATA, Listing, is_notebook
from exercises.grader.classroom.file_names import folded, letters, short_name
from exercises.grader.classroom.hand_in import HandIn
from exercises.grader.classroom.layouts import PLAIN, Upload, recognise_layout
from exercises.grader.classroom.own_tests import own_tests
from exercises.grader.classroom.plain_layout import plain
from exercises.grader.judging.catalogue import Exercise

MOST_LEARNERS = 5_000
# If the files of this many learners were all saved within a minute, the times are those of a copy.
FEWEST_COPIED = 3
COPIED_WITHIN_SECONDS = 60
TEST_STUDENT = {"studenttest", "teststudent"}  # the account behind Canvas's Student View
INDEXES = {GRADESCOPE_METADATA, "index.html"}  # what Gradescope and Brightspace put beside the submissions


@dataclass(frozen=True, slots=True)
class Submission:
    """One file to grade. `learner` is the learner's label; `helpers` has the modules that the file imports."""

    learner: str
    exercise: str
    path: PurePosixPath
    content: bytes = field(default=b"", compare=False, repr=False)
    helpers: Mapping[str, bytes] = field(default_factory=dict, compare=False, repr=False)


@dataclass(slots=True)
class Learner:
    """What is known about one learner before grading.

    Args:
        name: As the download, or else the roster, has it.
        id: The course system's, or else the roster's; empty if there is none.
        email: The address, if the download has it.
        not_graded: Each file that isn't graded, with the reason.
        older: Those of these files that answer an exercise for which another file counts.
        late: The exercises that came late, each with how late, if that's known.
        flags: What the teacher has to decide. The gradebook gets no points until then.
        team: The name of the team that handed in their work; empty if they did.
        is_missing: Whether only the roster knows this learner.
    """

    name: str
    id: str = ""
    email: str = ""
    not_graded: dict[PurePosixPath, str] = field(default_factory=dict)
    older: list[str] = field(default_factory=list)
    late: list[str] = field(default_factory=list)
    flags: list[str] = field(default_factory=list)
    is_missing: bool = False
    team: str = ""


@dataclass(slots=True)
class Sorted:
    """A download, sorted into learners, files to grade, and files that belong to no learner.

    Args:
        layout: The course system that packed it, or `PLAIN`.
        learners: By label: the name, and the id too where two share a name.
        submissions: What is graded.
        assigned: The ids of the exercises that count.
        strays: The files that are nobody's, each with the reason.
        doubts: Problems for the teacher to decide that concern no single learner.
        title: The assignment's title, where the download has one.
        undated: How many submissions have no time that could show whether they're late.
        unassigned: For each exercise that `--only` leaves out, the labels of the learners who handed it in.
    """

    layout: str
    learners: dict[str, Learner] = field(default_factory=dict)
    submissions: list[Submission] = field(default_factory=list)
    assigned: list[str] = field(default_factory=list)
    strays: dict[PurePosixPath, str] = field(default_factory=dict)
    doubts: list[str] = field(default_factory=list)
    undated: int = 0
    title: str = ""
    unassigned: dict[str, set[str]] = field(default_factory=dict)

    @property
    def counts(self) -> Counter[str]:
        """How many submissions each exercise has."""
        return Counter(submission.exercise for submission in self.submissions)

    @property
    def flags(self) -> list[str]:
        """Every learner's flags, each behind their label."""
        flags = []
        for label, learner in self.learners.items():
            flags += [f"{label}: {flag}" for flag in learner.flags]
        return flags

    def add(self, learner: Learner, *, has_namesake: bool = False) -> str:
        """Add a learner, and return their label: the name, made unique by the id or a number."""
        is_taken = has_namesake or learner.name in self.learners
        stem = f"{learner.name} ({learner.id})" if is_taken and learner.id else learner.name
        label = stem
        number = 1
        while label in self.learners:
            number += 1
            label = f"{stem} ({number})"
        self.learners[label] = learner
        return label

    def sort_submissions(self) -> None:
        """Sort the submissions by learner, and then by exercise."""
        self.submissions.sort(key=lambda submission: (in_order(submission.learner), submission.exercise))


def in_order(learner: str) -> tuple[str, str]:
    """Return the key that sorts learners by name, ignoring case and the machine's locale."""
    return learner.casefold(), learner


def sort_out(
    listing: Listing,
    exercises: Sequence[Exercise],
    learner: str | None = None,
    due: float = math.inf,
    only: Sequence[str] = (),
    *,
    is_enrolled: Callable[[str], bool] = lambda _: False,
) -> Sorted:
    """Recognise the layout, then find each learner's answers.

    Args:
        listing: What the download holds.
        exercises: All exercises.
        learner: The learner's name, if the whole download is one learner's.
        due: What was handed in after this instant (in seconds since the epoch) is late.
        only: The ids of the exercises that were assigned; by default every one that somebody handed in.
        is_enrolled: Tells whether a name fits somebody on the roster; that tells learners' folders from others.

    Raises:
        ExerciseError: There are too many learners.
    """
    recogniser = Recogniser(exercises, only)
    layout, uploads = (PLAIN, []) if learner else recognise_layout(listing)
    findings = _findings(listing, layout, uploads, recogniser)

    # The files that people named themselves, each with the exercises that it answers. Beside a course
    # system's files there can be some that came by email.
    named_by_system = {upload.path for upload in uploads}
    named_by_people = {path: findings[path].exercises for path in findings if path not in named_by_system}
    if learner:
        uploads = [Upload(path, learner, "", path) for path in named_by_people]
    else:
        system_folders = set(chain.from_iterable(upload.path.parents for upload in uploads))
        uploads += plain(named_by_people, recogniser.names, system_folders, is_enrolled)
        if not uploads and any(named_by_people.values()):  # no name says whose: it's one learner's own folder
            uploads = [Upload(path, listing.name, "", path, home=path.parts) for path in named_by_people]

    people = _by_learner(uploads)
    findings |= own_tests(people, findings, listing.files, recogniser, only)
    owned = {upload.path for upload in uploads}
    loose = [Upload(path, "", "", path) for path in findings if path not in owned and path.name not in INDEXES]
    # Only a file that people named themselves is dated by when it was saved.
    saved_at = _trusted_times(listing, [upload for upload in uploads if named_by_people.get(upload.path)])

    found = Sorted(layout, title=_title(layout, uploads))
    sorter = _Sorter(listing, recogniser, findings, saved_at, loose, due, only, found)
    sorter.add_learners(people)
    sorter.add_strays()
    found.sort_submissions()
    found.assigned = sorted(set(only) or {submission.exercise for submission in found.submissions})
    return found


def _findings(listing: Listing, layout: str, uploads: Sequence[Upload], recogniser: Recogniser) -> Findings:
    """Classify each file of the download, in the order of the paths. `uploads` are the course system's."""
    by_path = {upload.path: upload for upload in uploads}
    findings = {}
    for path in sorted((*listing.files, *listing.refused)):
        upload = by_path.get(path)
        if upload and upload.is_receipt:
            findings[path] = Finding(why_not=f"{layout} wrote it", is_generated=True)
        elif path in listing.refused:
            findings[path] = Finding(why_not=listing.refused[path], could_be_work=True)
        else:
            findings[path] = recogniser.finding(upload.own_path if upload else path, listing.files[path])
    return findings


def _title(layout: str, uploads: Sequence[Upload]) -> str:
    """Return the assignment's title, which only Blackboard puts into its file names; "" if it's unclear."""
    titles = {upload.assignment for upload in uploads}
    return titles.pop() if layout == "Blackboard" and len(titles) == 1 else ""


def _by_learner(uploads: Iterable[Upload]) -> list[list[Upload]]:
    """Group files by the learner's id and address, or else by name. People mistype ids in Gradescope."""
    people: dict[tuple[str, str], list[Upload]] = {}
    for upload in sorted(uploads, key=lambda upload: upload.path):
        email_or_name = upload.email.casefold() if upload.id else folded(upload.name)
        people.setdefault((upload.id, email_or_name), []).append(upload)
    if len(people) > MOST_LEARNERS:
        raise ExerciseError(
            f"The download has {len(people):,} learners, and the limit is {MOST_LEARNERS:,}. Grade it in parts."
        )
    return list(people.values())


def _trusted_times(listing: Listing, answers: Sequence[Upload]) -> dict[PurePosixPath, float]:
    """Return when each file was saved; nothing if the times only show when the folder was copied."""
    dated = [answer for answer in answers if answer.path in listing.saved_at]
    times = {answer.path: listing.saved_at[answer.path] for answer in dated}
    if len({answer.name for answer in dated}) < FEWEST_COPIED:
        return times
    is_copy = max(times.values()) - min(times.values()) < COPIED_WITHIN_SECONDS
    return {} if is_copy else times


@dataclass(slots=True)
class _Sorter:
    """Adds each learner, with submissions and flags, to `found`. `loose` has the files without a learner."""

    listing: Listing
    recogniser: Recogniser
    findings: Findings
    saved_at: Mapping[PurePosixPath, float]
    loose: Sequence[Upload]
    due: float
    only: Sequence[str]
    found: Sorted
    used: set[PurePosixPath] = field(default_factory=set)  # as an answer or its helper

    def add_learners(self, people: Sequence[Sequence[Upload]]) -> None:
        """Add a learner for each list of uploads."""
        layout = self.found.layout
        learners = []
        for uploads in people:
            # Alone, the Test Student is a teacher who tries the assignment out.
            if layout == "Canvas" and len(people) > 1 and letters(uploads[0].name) in TEST_STUDENT:
                self.found.strays |= {upload.path: "it's from Canvas's Test Student" for upload in uploads}
            else:
                learners.append(uploads)

        name_counts = Counter(folded(uploads[0].name) for uploads in learners)
        for uploads in learners:
            self._add_learner(uploads, has_namesake=name_counts[folded(uploads[0].name)] > 1)

    def _add_learner(self, uploads: Sequence[Upload], *, has_namesake: bool) -> None:
        first = uploads[0]
        learner = Learner(first.name, first.id, first.email, flags=[first.doubt] if first.doubt else [])
        label = self.found.add(learner, has_namesake=has_namesake)

        # Every file starts as not graded. Those that get used are taken off that list.
        learner.not_graded = {upload.path: self.findings[upload.path].why_not for upload in uploads}
        candidates = self._candidates(label, uploads)
        used: set[PurePosixPath] = set()
        for exercise_id in sorted(candidates):
            used.update(self._submit(label, candidates[exercise_id], uploads))
        learner.not_graded = {path: why for path, why in learner.not_graded.items() if path not in used}
        learner.older = [path for path in learner.older if PurePosixPath(path) not in used]
        self.used |= used

        hand_in = HandIn(uploads, candidates, used, self.findings, self.recogniser, self.only)
        learner.flags += hand_in.lost_work()
        learner.flags += hand_in.other_exercise()
        # These two are weaker signs, and say nothing new about a learner who needs a look anyway.
        if not learner.flags:
            learner.flags += hand_in.later_versions() or hand_in.spare_work()
        if has_namesake and not learner.id:
            learner.flags.append(f"{self.found.layout} has a learner of this name too; each has a row.")

    def _candidates(self, label: str, uploads: Sequence[Upload]) -> dict[str, list[Candidate]]:
        """Return a learner's files for each assigned exercise, and record those for other exercises."""
        learner = self.found.learners[label]
        candidates: dict[str, list[Candidate]] = {}
        for upload in uploads:
            finding = self.findings[upload.path]
            for exercise_id in finding.exercises:
                if self.only and exercise_id not in self.only:
                    learner.not_graded[upload.path] = f"{short_name(exercise_id)} isn't graded in this run"
                    self.found.unassigned.setdefault(exercise_id, set()).add(label)
                    continue
                candidate = Candidate(
                    upload=upload,
                    content=self.listing.files[upload.path],
                    exercise=self.recogniser.exercises[exercise_id],
                    has_the_class=finding.has_the_class,
                    saved_at=self.saved_at.get(upload.path),
                    names=self.recogniser.names,
                )
                candidates.setdefault(exercise_id, []).append(candidate)
        return candidates

    def _submit(
        self, label: str, candidates: list[Candidate], uploads: Sequence[Upload]
    ) -> list[PurePosixPath]:
        """Choose a learner's file for one exercise and add it as a submission. Return the paths used."""
        learner = self.found.learners[label]
        best, rivals = choose(candidates)
        path = best.upload.path
        short = best.exercise.short

        for other in candidates:
            if other is not best:
                why = "it's the untouched starter" if other.is_starter else f"{path} counts for {short}"
                learner.not_graded[other.upload.path] = why
                learner.older.append(other.upload.path.as_posix())
        if rivals:
            rival_paths = ", ".join(str(rival.upload.path) for rival in rivals)
            learner.flags.append(f"Different answers to {short}: {path} is graded, and {rival_paths} isn't.")
        unplaced = [upload.path for upload in uploads if not self.findings[upload.path].is_placed]
        if best.is_starter and unplaced:
            learner.flags.append(f"{path} is the untouched starter. The answer may be in {unplaced[0]}.")
        self._note_lateness(learner, best)

        # A module that is nobody's serves every answer in its folder.
        shared = [upload for upload in self.loose if upload.path.parent == path.parent]
        helpers = helpers_of(best.upload, [*shared, *uploads], self.listing.files)
        contents = {name: self.listing.files[helper.path] for name, helper in helpers.items()}
        self.found.submissions.append(Submission(label, best.exercise.id, path, best.content, contents))
        return [path, *(helper.path for helper in helpers.values())]

    def _note_lateness(self, learner: Learner, graded: Candidate) -> None:
        handed_in_at = graded.upload.submitted_at or graded.saved_at
        if handed_in_at is not None and handed_in_at > self.due:
            learner.late.append(f"{graded.exercise.short} by {_duration(handed_in_at - self.due)}")
        elif graded.upload.is_late:
            learner.late.append(graded.exercise.short)
        elif handed_in_at is None:
            self.found.undated += 1

    def add_strays(self) -> None:
        """Record the files that are nobody's, and a doubt for each that may be somebody's work."""
        for upload in self.loose:
            if upload.path in self.used:
                continue
            finding = self.findings[upload.path]
            why = finding.why_not or "its name doesn't say whose it is"
            self.found.strays[upload.path] = why

            is_code = PYTHON.search(upload.path.name) or is_notebook(upload.path.name)
            is_somebodys_code = is_code and not finding.is_generated
            if finding.exercises or finding.could_be_work or is_somebodys_code:
                self.found.doubts.append(f"Nobody's file: {upload.path}: {why}.")


def _duration(seconds: float) -> str:
    """Say roughly how late something is.

    >>> _duration(59), _duration(7_300), _duration(200_000)
    ('1 min', '2 h', '2 days')
    """
    for unit, length in (("days", 86_400), ("h", 3_600)):
        if seconds >= 2 * length:
            return f"{seconds / length:.0f} {unit}"
    return f"{math.ceil(seconds / 60)} min"
