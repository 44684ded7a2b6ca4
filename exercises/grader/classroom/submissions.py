"""Sorts a download into learners and their submissions, and records why each other file isn't graded."""

import math
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import PurePosixPath

from exercises.grader import ExerciseError
from exercises.grader.classroom.answer_files import PYTHON, Candidate, Finding, Recogniser, choose, helpers_of
from exercises.grader.classroom.download import GRADESCOPE_METADATA, Listing, is_notebook
from exercises.grader.classroom.file_names import KITS_ID, folded, letters
from exercises.grader.classroom.layouts import PLAIN, Upload, recognise_layout
from exercises.grader.classroom.own_tests import own_tests
from exercises.grader.classroom.plain_layout import plain
from exercises.grader.judging.catalogue import Exercise

MOST_LEARNERS = 5_000
COPIED_WITHIN_SECONDS, FEWEST_COPIED = 60, 3  # so many learners don't all save their work in the same minute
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

    def add(self, learner: Learner, *, has_namesake: bool = False) -> str:
        """Add a learner, and return their label: the name, made unique by the id or a number."""
        is_taken = has_namesake or learner.name in self.learners
        label = f"{learner.name} ({learner.id})" if is_taken and learner.id else learner.name
        free, number = label, 1
        while free in self.learners:
            number += 1
            free = f"{label} ({number})"
        self.learners[free] = learner
        return free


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
    own_paths = {path: path for path in sorted((*listing.files, *listing.refused))}
    own_paths |= {one.path: one.own_path for one in uploads}
    findings = {
        path: Finding(why_not=listing.refused[path], could_be_work=True)
        if path in listing.refused
        else recogniser.finding(own, listing.files[path])
        for path, own in own_paths.items()
    }
    findings |= {
        one.path: Finding(why_not=f"{layout} wrote it", is_generated=True) for one in uploads if one.is_receipt
    }
    by_system = {one.path for one in uploads}
    rest = {path: finding.exercises for path, finding in findings.items() if path not in by_system}
    if learner:
        uploads = [Upload(path, learner, "", path) for path in rest]
    else:
        # Beside a course system's files there can be some that came by email.
        wrappers = {folder for one in uploads for folder in one.path.parents}
        uploads += plain(rest, recogniser.names, wrappers, is_enrolled)
        if not uploads and any(rest.values()):  # no name says whose: it's one learner's own folder
            uploads = [Upload(path, listing.name, "", path, home=path.parts) for path in rest]
    people = _by_learner(uploads)
    findings |= own_tests(people, findings, listing.files, recogniser, only)
    titles = {one.assignment for one in uploads}
    found = Sorted(layout, title=min(titles) if len(titles) == 1 and layout == "Blackboard" else "")
    owned = {one.path for one in uploads}
    loose = [Upload(path, "", "", path) for path in rest if path not in owned and path.name not in INDEXES]
    times = _evident_times(listing, [one for one in uploads if rest.get(one.path)])
    sorter = _Sorter(listing, recogniser, findings, times, loose, due, only, found)
    if layout == "Canvas" and len(people) > 1:  # alone, it's a teacher who tries the assignment out
        trials = [mine for mine in people if letters(mine[0].name) in TEST_STUDENT]
        found.strays |= {one.path: "it's from Canvas's Test Student" for mine in trials for one in mine}
        people = [mine for mine in people if mine not in trials]
    namesakes = Counter(folded(mine[0].name) for mine in people)
    for mine in people:
        sorter.add(mine, has_namesake=namesakes[folded(mine[0].name)] > 1)
    sorter.add_strays()
    for one in found.learners.values():
        if not one.id and namesakes[folded(one.name)] > 1:
            one.flags.append(f"{layout} has a learner of this name too; each has a row.")
    found.submissions.sort(key=lambda one: (in_order(one.learner), one.exercise))
    found.assigned = sorted({*only} or {one.exercise for one in found.submissions})
    return found


def _by_learner(uploads: Iterable[Upload]) -> list[list[Upload]]:
    """Group files by the learner's id and address, or else by name. People mistype ids in Gradescope."""
    people: dict[tuple[str, str], list[Upload]] = {}
    for one in sorted(uploads, key=lambda one: one.path):
        people.setdefault((one.id, one.email.casefold() if one.id else folded(one.name)), []).append(one)
    if len(people) > MOST_LEARNERS:
        raise ExerciseError(
            f"The download has {len(people):,} learners, and the limit is {MOST_LEARNERS:,}. Grade it in parts."
        )
    return list(people.values())


def _evident_times(listing: Listing, answers: Sequence[Upload]) -> dict[PurePosixPath, float]:
    """Return when each file was saved; nothing if the times only show when the folder was copied."""
    times = {one.path: listing.saved_at[one.path] for one in answers if one.path in listing.saved_at}
    learners = {one.name for one in answers if one.path in times}
    is_copy = (
        len(learners) >= FEWEST_COPIED and max(times.values()) - min(times.values()) < COPIED_WITHIN_SECONDS
    )
    return {} if is_copy else times


@dataclass(slots=True)
class _Sorter:
    """Adds each learner, with submissions and flags, to `found`. `loose` has the files without a learner."""

    listing: Listing
    recogniser: Recogniser
    findings: Mapping[PurePosixPath, Finding]
    saved_at: Mapping[PurePosixPath, float]
    loose: Sequence[Upload]
    due: float
    only: Sequence[str]
    found: Sorted
    used: set[PurePosixPath] = field(default_factory=set)  # as an answer or its helper

    def add(self, uploads: Sequence[Upload], *, has_namesake: bool) -> None:
        first = uploads[0]
        learner = Learner(first.name, first.id, first.email, flags=[first.doubt] if first.doubt else [])
        label = self.found.add(learner, has_namesake=has_namesake)
        candidates: dict[str, list[Candidate]] = {}
        for one in uploads:
            finding = self.findings[one.path]
            learner.not_graded[one.path] = finding.why_not
            for name in finding.exercises:
                if self.only and name not in self.only:
                    learner.not_graded[one.path] = f"{name[:4]} isn't graded in this run"
                    self.found.unassigned.setdefault(name, set()).add(label)
                    continue
                content, exercise = self.listing.files[one.path], self.recogniser.exercises[name]
                candidate = Candidate(
                    one, content, exercise, finding.has_the_class, self.saved_at.get(one.path)
                )
                candidates.setdefault(name, []).append(candidate)
        used = {path for name in sorted(candidates) for path in self._submit(label, candidates[name], uploads)}
        self.used |= used
        learner.not_graded = {path: why for path, why in learner.not_graded.items() if path not in used}
        learner.older = [path for path in learner.older if PurePosixPath(path) not in used]
        self._flag_lost_work(learner, [one for one in uploads if one.path not in used], {*candidates})
        self._flag_other_exercises(learner, uploads, {*candidates})
        self._flag_later_versions(learner, uploads, candidates)
        self._flag_spare_work(learner, uploads, candidates)

    def _submit(
        self, label: str, candidates: list[Candidate], uploads: Sequence[Upload]
    ) -> list[PurePosixPath]:
        """Choose a learner's file for one exercise and add it as a submission. Return the paths used."""
        learner = self.found.learners[label]
        best, rivals = choose(candidates, self.recogniser.names)
        upload, short = best.upload, best.exercise.short
        for one in candidates:
            if one is not best:
                why = "it's the untouched starter" if one.is_starter else f"{upload.path} counts for {short}"
                learner.not_graded[one.upload.path] = why
                learner.older.append(one.upload.path.as_posix())
        if rivals:
            named = ", ".join(str(one.upload.path) for one in rivals)
            learner.flags.append(f"Different answers to {short}: {upload.path} is graded, and {named} isn't.")
        others = [one.path for one in uploads if not self._is_placed(one.path)]
        if best.is_starter and others:
            learner.flags.append(f"{upload.path} is the untouched starter. The answer may be in {others[0]}.")
        shared = [one for one in self.loose if one.path.parent == upload.path.parent]
        helpers = helpers_of(upload, [*shared, *uploads], self.listing.files)
        contents = {name: self.listing.files[one.path] for name, one in helpers.items()}
        self.found.submissions.append(Submission(label, best.exercise.id, upload.path, best.content, contents))
        at = upload.submitted_at or best.saved_at
        if at is not None and at > self.due:
            learner.late.append(f"{short} by {_duration(at - self.due)}")
        elif upload.is_late:
            learner.late.append(short)
        elif at is None:
            self.found.undated += 1
        return [upload.path, *(one.path for one in helpers.values())]

    def _is_placed(self, path: PurePosixPath) -> bool:
        return bool(self.findings[path].exercises) or self.findings[path].is_generated

    def _flag_lost_work(self, learner: Learner, unused: Sequence[Upload], answered: set[str]) -> None:
        """Flag each file that isn't graded although it may be the learner's answer."""
        for one in unused:
            finding = self.findings[one.path]
            if finding.exercises or finding.is_generated:
                continue
            named = {*self.recogniser.named(one.own_path)} & {*(self.only or self.recogniser.exercises)}
            is_all_there_is = not answered and not any(self.findings[other.path].exercises for other in unused)
            if finding.could_be_work or named - answered or is_all_there_is:
                learner.flags.append(f"Handed in, not graded: {one.path}: {finding.why_not}.")
                if is_all_there_is:  # the row lists the other files
                    return

    def _flag_other_exercises(self, learner: Learner, uploads: Sequence[Upload], answered: set[str]) -> None:
        """Flag a learner who handed in another exercise than the assigned one, or than the file's name says."""
        for one in uploads:
            answers, name = self.findings[one.path].exercises, one.own_path.name
            called = {*self.recogniser.names.file(name).exercises} if KITS_ID.search(name) else set()
            if not answers:
                continue
            if called and called.isdisjoint(answers) and not called <= answered:
                words = f"is named for {min(called)[:4]}, but it answers {answers[0][:4]}"
            elif {*self.only}.isdisjoint(answers) and (unanswered := {*self.only} - answered):
                words = f"answers {answers[0][:4]}, and there is no answer to {min(unanswered)[:4]}"
            else:
                continue
            learner.flags.append(f"{one.path} {words}.")
            return

    def _flag_later_versions(
        self, learner: Learner, uploads: Sequence[Upload], candidates: Mapping[str, list[Candidate]]
    ) -> None:
        """Flag a later upload that is named like a new version of an answer, but holds no answer to it."""
        for one in uploads if not learner.flags else ():
            if self.findings[one.path].is_generated:
                continue
            name = self.recogniser.names.file(one.own_path.name)
            for exercise in {*name.exercises} & {*candidates} - {*self.findings[one.path].exercises}:
                answers = [each.upload for each in candidates[exercise]]
                if all(
                    (one.submitted_at or 0, one.number) > (each.submitted_at or 0, each.number)
                    and name.version > self.recogniser.names.file(each.own_path.name).version
                    for each in answers
                ):
                    learner.flags.append(
                        f"{one.path} looks like a later version of {exercise[:4]}, but is no answer to it."
                    )

    def _flag_spare_work(
        self, learner: Learner, uploads: Sequence[Upload], candidates: Mapping[str, list[Candidate]]
    ) -> None:
        """Flag a learner whose only work on an exercise is in a file that jobkit wrote, such as a backup."""
        for one in uploads if not learner.flags else ():
            for exercise in self.findings[one.path].spare_for:
                is_assigned = exercise in self.only or (
                    not self.only and (exercise in candidates or not candidates)
                )
                if is_assigned and all(each.is_starter for each in candidates.get(exercise, ())):
                    learner.flags.append(
                        f"The only work on {exercise[:4]} is in {one.path}, which isn't graded."
                    )
                    return

    def add_strays(self) -> None:
        for one in self.loose:
            finding = self.findings[one.path]
            if one.path not in self.used:
                self.found.strays[one.path] = why = finding.why_not or "its name doesn't say whose it is"
                is_code = PYTHON.search(one.path.name) or is_notebook(one.path.name)
                if finding.exercises or finding.could_be_work or (is_code and not finding.is_generated):
                    self.found.doubts.append(f"Nobody's file: {one.path}: {why}.")


def _duration(seconds: float) -> str:
    """Say roughly how late something is.

    >>> _duration(59), _duration(7_300), _duration(200_000)
    ('1 min', '2 h', '2 days')
    """
    for unit, length in (("days", 86_400), ("h", 3_600)):
        if seconds >= 2 * length:
            return f"{seconds / length:.0f} {unit}"
    return f"{math.ceil(seconds / 60)} min"
