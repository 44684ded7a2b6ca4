"""Grades a class's submissions and writes the results, even if Ctrl-C interrupts the grading.

`jobkit grade` and the autograder create a `ClassRun`, and call `go`. That collects the grades from
worker_pool.py, has comparison.py weigh each learner's other answers, has similarity.py look for similar
answers, and passes each learner's `Record` to results.py.
"""

from collections.abc import Callable, Mapping
from contextlib import closing
from itertools import chain

from exercises.grader.classroom.answer_code.answer_cells import read_answer_source
from exercises.grader.classroom.gradebooks.results import ResultsFolder
from exercises.grader.classroom.grading.comparison import describe_competing_answers, list_alternatives_to_grade
from exercises.grader.classroom.grading.record import Course, Grade, Record, build_error_grade
from exercises.grader.classroom.grading.similarity import SimilarityGroup, SubmittedAnswer, find_similar_answers
from exercises.grader.classroom.grading.worker_pool import Outcome, WorkerPool
from exercises.grader.classroom.owners.learners import SortedDownload, Submission, build_name_sort_key
from exercises.grader.judging.answers import EncodingError, source_of
from exercises.grader.judging.catalogue import Exercise

NOT_REACHED = "Grading was stopped before it reached this answer."


class ClassRun:
    """The grading of one class, with the grades so far.

    `records` can be read before the grading has finished.

    Attributes:
        found: The learners and their submissions.
        exercises: All exercises, by id.
        results: The folder to write to.
        maximum: What full marks are scaled to, if the teacher asked for that.
        tasks: The numbers from --tasks. The assigned exercise in `exercises` has only those.
        grades: The grade of each submission that is finished, and of the alternatives to it.
        similar: Whose work an answer resembles, by learner and exercise.
        groups: The groups of similar answers, by exercise.
        not_compared: The learners whose answers the search for similar ones has left out, by exercise.
        stopped: Whether Ctrl-C ended the run.
    """

    def __init__(
        self,
        found: SortedDownload,
        exercises: Mapping[str, Exercise],
        results: ResultsFolder,
        maximum: float | None = None,
        tasks: tuple[int, ...] = (),
    ) -> None:
        self.found = found
        self.exercises = exercises
        self.results = results
        self.maximum = maximum
        self.tasks = tasks
        self.grades: dict[Submission, Grade] = {}
        self.similar: dict[str, dict[str, str]] = {}
        self.groups: dict[str, list[SimilarityGroup]] = {}
        self.not_compared: dict[str, list[str]] = {}
        self.stopped = False

        self._by_learner: dict[str, list[Submission]] = {
            label: [] for label, learner in found.learners.items() if not learner.is_missing
        }
        for submission in found.submissions:
            self._by_learner[submission.learner].append(submission)

    def go(self, pool: WorkerPool, at_once: int, on_graded: Callable[[Outcome], None]) -> None:
        """Grade all submissions, and write the result files.

        A learner's files are written as soon as their grades are complete, and the class's files at the end.
        `at_once` is the number of grader processes that run at the same time.

        After Ctrl-C the finished grades are still written, and the other submissions are marked as not graded.
        """
        for label, submissions in self._by_learner.items():
            if not submissions:
                self._write_learner_results(label)

        try:
            self._grade_all(pool, at_once, on_graded)
            for exercise_id in self.found.assigned:
                self._record_similar_answers(self.exercises[exercise_id])
        except KeyboardInterrupt:
            self.stopped = True
            for label, submissions in self._by_learner.items():
                is_begun = any(submission in self.grades for submission in submissions)
                if is_begun and not all(map(self._is_fully_graded, submissions)):
                    self._write_learner_results(label)

        course = Course(
            records=tuple(self.records),
            seed=pool.seed,
            similar=self.similar,
            exercises=tuple(self.found.assigned),
            doubts=tuple(self.found.doubts),
            maximum=self.maximum,
            groups=self.groups,
            tasks=self.tasks,
            not_compared=self.not_compared,
        )
        self.results.write_class_files(course)

    def _grade_all(self, pool: WorkerPool, at_once: int, on_graded: Callable[[Outcome], None]) -> None:
        """Grade the submissions, and then the learners' other answers that need to be compared with them."""
        self._grade_batch(
            {submission: submission for submission in self.found.submissions}, pool, at_once, on_graded
        )

        alternatives: dict[Submission, Submission] = {}
        for submission in self.found.submissions:
            alternatives |= dict.fromkeys(
                list_alternatives_to_grade(submission, self.grades[submission]), submission
            )
        self._grade_batch(alternatives, pool, at_once, on_graded)

    def _grade_batch(
        self,
        batch: Mapping[Submission, Submission],
        pool: WorkerPool,
        at_once: int,
        on_graded: Callable[[Outcome], None],
    ) -> None:
        """Grade the submissions that are the keys of `batch`, and write each finished learner's results.

        A key can be a learner's main submission or an alternative to it. Its value is always the main
        submission.
        """
        # Closing the generator ends the grader processes that still run.
        with closing(pool.grade(list(batch), at_once)) as outcomes:
            for outcome in outcomes:
                self.grades[outcome.submission] = outcome.grade
                submission = batch[outcome.submission]
                if all(map(self._is_fully_graded, self._by_learner[submission.learner])):
                    self._write_learner_results(submission.learner)
                if self._is_fully_graded(submission):
                    on_graded(Outcome(submission, self.grades[submission]))

    def _is_fully_graded(self, submission: Submission) -> bool:
        if submission not in self.grades:
            return False
        return all(
            other in self.grades for other in list_alternatives_to_grade(submission, self.grades[submission])
        )

    def _write_learner_results(self, label: str) -> None:
        self.results.write_learner_files(self._build_record(label))

    def _record_similar_answers(self, exercise: Exercise) -> None:
        # A team's members share one file, and aren't compared with each other.
        by_file: dict[str, list[Submission]] = {}
        for submission in self.found.submissions:
            if submission.exercise == exercise.id:
                by_file.setdefault(str(submission.path), []).append(submission)

        grown_from = {
            submission.learner: _read_submission_source(self.exercises[submission.exercise], submission)
            for submission in self.found.submissions
            if submission.exercise == exercise.grows_from
        }
        answers = []
        for team in by_file.values():
            learners = tuple(submission.learner for submission in team)
            answers.append(
                SubmittedAnswer(
                    learners, _read_submission_source(exercise, team[0]), grown_from.get(learners[0], "")
                )
            )

        similarities = find_similar_answers(exercise, answers)
        self.groups[exercise.id] = similarities.groups
        self.not_compared[exercise.id] = similarities.not_compared
        for label, classmates in similarities.whose.items():
            self.similar.setdefault(label, {})[exercise.id] = classmates

    @property
    def records(self) -> list[Record]:
        """A record for each learner, sorted by name.

        A record has no grades if the learner handed in nothing.
        """
        return [self._build_record(label) for label in sorted(self.found.learners, key=build_name_sort_key)]

    @property
    def ungraded_submissions(self) -> list[tuple[str, Grade]]:
        """The learner's label and the `Grade` of each submission that couldn't be graded."""
        problems = []
        for record in self.records:
            problems += [(record.label, grade) for grade in record.problems]
        return problems

    @property
    def undecided_grades(self) -> list[Grade]:
        """Every grade with a check that neither passed nor failed."""
        return list(chain.from_iterable(record.undecided_grades for record in self.records))

    def _build_record(self, label: str) -> Record:
        learner = self.found.learners[label]
        submissions = self._by_learner.get(label, [])
        handed_in = {submission.exercise for submission in submissions}
        return Record(
            learner=learner.name,
            grades=tuple(map(self._get_grade, submissions)),
            older=tuple(learner.older),
            late=tuple(learner.late),
            id=learner.id,
            not_graded=tuple((str(path), why) for path, why in learner.not_graded.items()),
            flags=tuple(self._list_review_flags(label)),
            assigned=sum(self.exercises[name].points for name in self.found.assigned),
            missing=tuple(name for name in self.found.assigned if name not in handed_in),
            unique_name=label if label != learner.name else "",
            roster_name=learner.roster_name,
        )

    def _list_review_flags(self, label: str) -> list[str]:
        """Return the messages that ask the teacher to review the learner with this label.

        If the learner handed in competing answers, the message about them includes each answer's points.
        """
        flags = self.found.learners[label].flags
        for submission in self._by_learner.get(label, []):
            if submission in self.grades and (
                with_points := describe_competing_answers(submission, self.grades)
            ):
                flags = [with_points, *(flag for flag in flags if flag != submission.ambiguous_answer_flag)]
        return flags

    def _get_grade(self, submission: Submission) -> Grade:
        if submission in self.grades:
            return self.grades[submission]
        return build_error_grade(self.exercises[submission.exercise], submission.path.as_posix(), NOT_REACHED)


def _read_submission_source(exercise: Exercise, submission: Submission) -> str:
    """Return the Python code of a submission's answer and its helper modules, joined into one text."""
    try:
        answer = read_answer_source(exercise, submission.path.name, submission.content)
        return "\n".join([answer, *map(source_of, submission.helpers.values())])
    except EncodingError:
        return ""
