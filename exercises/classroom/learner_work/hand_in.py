"""Flags a learner whose work seems to be in a file that isn't graded.

A flag is a sentence for the teacher. The gradebook gets no points for a flagged learner. learner_files.py
calls these checks after it has chosen each learner's files.

An `Upload` is one file. Its `path` is where it is in the download, its `own_path` is what the learner called
it, and its `order` sorts it by when it was handed in. A `FileFinding` says what the file's content is:

    exercises      the ids of the exercises that it answers; if there are none, `why_not` has the reason
    is_generated   it's a supporting file, such as one of jobkit's own or a receipt
    could_be_work  it may hold an answer, although it isn't graded
    holds_work_on  exercises that it contains work on but isn't graded for, as in a backup or in a sequel
    may_answer     other exercises that it fits as well, if nothing says which is meant
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath

from exercises.classroom.downloads.exercise_names import EXACT_ID, NAME
from exercises.classroom.learner_work.answer_files import JOBKITS_FILE, AnswerRecognizer, Findings
from exercises.classroom.learner_work.candidates import CandidateFile
from exercises.classroom.owners.uploads import Upload
from exercises.grader import shorten_exercise_id


@dataclass(frozen=True, slots=True)
class HandIn:
    """All files that one learner handed in.

    Each public method returns one kind of flag, as a list of messages for the teacher.

    Args:
        uploads: The learner's files.
        candidates: Those that answer an assigned exercise, by its id.
        used: The paths of those that are graded, as an answer or its helper.
        findings: The classification of each file.
        recogniser: Finds the exercises and the version in a file's name, and the exercises in its path.
        only: The ids of the assigned exercises; empty if the teacher didn't name them.
        assigned: The same, or else those of the exercises that anybody handed in.
    """

    uploads: Sequence[Upload]
    candidates: Mapping[str, list[CandidateFile]]
    used: Collection[PurePosixPath]
    findings: Findings
    recogniser: AnswerRecognizer
    only: Sequence[str]
    assigned: Collection[str]

    def flag_ungraded_work(self) -> list[str]:
        """Flag each file that isn't graded although it may be the learner's answer."""
        unanswered = set(self.only or self.recogniser.exercises) - set(self.candidates)
        has_no_answer = not any(self.findings[upload.path].exercises for upload in self.uploads)

        flags = []
        unlikely = []
        for upload in self.uploads:
            finding = self.findings[upload.path]
            if upload.path in self.used or finding.is_answer_or_support_file:
                continue
            flag = f"Handed in, not graded: {upload.path}: {finding.why_not}."
            named = self.recogniser.list_exercises_in_path(upload.own_path)
            if (
                finding.could_be_work
                or (has_no_answer and finding.holds_work_on)
                or unanswered.intersection(named)
            ):
                flags.append(flag)
            elif has_no_answer:
                unlikely.append(flag)
        return flags or unlikely[:1]  # one is enough: the learner's row lists the other files

    def flag_wrong_exercise(self) -> list[str]:
        """Return a warning about the first file that seems to answer the wrong exercise, or an empty list.

        Either the file is named after another exercise, or an assigned exercise has no answer.
        """
        answered = set(self.candidates)
        unanswered = set(self.only) - answered
        # In a whole answers folder, the answer to another exercise is no sign that the wrong file was picked.
        is_whole_folder = any(self.findings[upload.path].why_not == JOBKITS_FILE for upload in self.uploads)
        for upload in self.uploads:
            answers = self.findings[upload.path].exercises
            if not answers:
                continue
            actual = shorten_exercise_id(answers[0])

            file_name = upload.own_path.name
            named = set(self.recogniser.names.file(file_name).exercises)
            # Only a name or an id like "ex51" is trusted, because any course can have an "Exercise 51".
            is_misnamed = (NAME.search(file_name) or EXACT_ID.search(file_name)) and named.isdisjoint(answers)
            if is_misnamed and named - answered:
                expected = shorten_exercise_id(min(named))
                return [f"{upload.path} is named after {expected}, but it contains an answer to {actual}."]
            if unanswered and set(self.only).isdisjoint(answers) and not is_whole_folder:
                missing = shorten_exercise_id(min(unanswered))
                return [f"{upload.path} contains an answer to {actual}, but there is no answer to {missing}."]
        return []

    def flag_later_versions(self) -> list[str]:
        """Flag each later upload that is named like a new version of an answer but isn't an answer.

        For example, newest_wins.py is graded, and newest_wins_v2.py came later, but isn't recognized as an
        answer.
        """
        flags = []
        for upload in self.uploads:
            finding = self.findings[upload.path]
            if finding.is_generated:
                continue
            for exercise_id in self.recogniser.names.file(upload.own_path.name).exercises:
                if exercise_id in finding.exercises or exercise_id not in self.candidates:
                    continue
                if all(
                    self._is_later_version(upload, answer.upload) for answer in self.candidates[exercise_id]
                ):
                    short = shorten_exercise_id(exercise_id)
                    why = (
                        finding.why_not
                        if finding.holds_work_on and finding.why_not
                        else "it contains no answer to that exercise"
                    )
                    flags.append(f"{upload.path} looks like a later version of {short}, but {why}.")
        return flags

    def _is_later_version(self, upload: Upload, other: Upload) -> bool:
        """Return whether a file came after another, and also has a higher version in its name."""
        version = self.recogniser.names.file(upload.own_path.name).version
        other_version = self.recogniser.names.file(other.own_path.name).version
        return upload.order > other.order and version > other_version

    def flag_work_in_other_file(self) -> list[str]:
        """Flag the first file that holds the learner's only work on an exercise but isn't graded for it.

        Examples are a backup, and the answer to a follow-up exercise.
        """
        assigned = self.assigned or self.recogniser.exercises
        for upload in self.uploads:
            for exercise_id in self.findings[upload.path].holds_work_on:
                answers = self.candidates.get(exercise_id, ())
                if exercise_id in assigned and all(answer.is_starter for answer in answers):
                    short = shorten_exercise_id(exercise_id)
                    return [
                        f"The only work on {short} is in {upload.path}, but that file isn't graded as {short}."
                    ]
        return []

    def flag_unclear_exercise(self) -> list[str]:
        """Flag the first file that fits several possible exercises, and doesn't say which it answers."""
        for upload in self.uploads:
            finding = self.findings[upload.path]
            others = [name for name in finding.may_answer if name in self.only or not self.only]
            if others:
                taken_for = shorten_exercise_id(finding.exercises[0])
                other = " or ".join(map(shorten_exercise_id, others))
                return [f"{upload.path} is graded as {taken_for}, but it may be the answer to {other}."]
        return []
