"""Grades a class: has worker_pool.py grade each new submission, and builds each learner's `Record`.

It also has comparison.py compare a learner's other answers, and similarity.py look for similar answers.
"""

from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import replace
from importlib.metadata import version

from exercises.classroom.downloads.exercise_names import build_exercise_sort_key
from exercises.classroom.grading.comparison import describe_competing_answers, list_alternatives_to_grade
from exercises.classroom.grading.record import Course, Grade, Origin, Record, build_error_grade, hash_values
from exercises.classroom.grading.similarity import SubmittedAnswer, find_similar_answers
from exercises.classroom.grading.worker_pool import Outcome, WorkerPool
from exercises.classroom.owners.learners import SortedDownload, Submission, build_name_sort_key
from exercises.classroom.results.hand_ins import describe_worse_work
from exercises.grader.judging.catalogue import Exercise

NOT_REACHED = "Grading was stopped before it reached this answer."


class ClassRun:
    """The grading of one class, with the grades so far.

    Attributes:
        found: The learners and their submissions.
        exercises: All exercises, by id. With --tasks, the assigned exercise has only those tasks.
        grades: The grade of each submission that is finished, and of the alternatives to it.
        stopped: Whether Ctrl-C ended the run.
    """

    def __init__(
        self,
        found: SortedDownload,
        exercises: Mapping[str, Exercise],
        pool: WorkerPool,
        earlier: Mapping[str, Record] | None = None,
    ) -> None:
        """Prepare the run. `earlier` has the records of earlier runs, by label."""
        self.found = found
        self.exercises = exercises
        self.grades: dict[Submission, Grade] = {}
        self.stopped = False
        self._pool = pool
        self._earlier = earlier or {}
        self._exercise_hashes = {name: _hash_exercise(exercises[name]) for name in found.assigned}
        self._by_learner: dict[str, list[Submission]] = {label: [] for label in found.learners}
        for submission in found.submissions:
            self._by_learner[submission.learner].append(submission)

    def reuse_grades(self) -> None:
        """Take over each earlier grade whose answer is unchanged, unless trying again may remove a doubt."""
        for submission in self.found.submissions:
            grade = self._get_earlier_grades(submission.learner).get(submission.exercise)
            is_certain = grade and not (grade.problem or grade.flag or grade.undecided_message)
            if (
                grade
                and is_certain
                and grade.digest == self._hash_submission(submission)
                and self.is_current(grade)
            ):
                self.grades[submission] = grade

    def is_current(self, grade: Grade) -> bool:
        """Return whether a grade comes from the checks as they are now."""
        return grade.checks_digest == self._exercise_hashes[grade.exercise]

    def go(self, at_once: int, on_graded: Callable[[Outcome], None]) -> None:
        """Grade the submissions, and then the learners' other answers that need to be compared with them.

        `at_once` is the number of grader processes that run at the same time. Ctrl-C keeps the finished grades.
        """
        try:
            new = [submission for submission in self.found.submissions if submission not in self.grades]
            self._grade_batch({submission: submission for submission in new}, at_once, on_graded)

            alternatives: dict[Submission, Submission] = {}
            for submission in self.found.submissions:
                others = list_alternatives_to_grade(submission, self.grades[submission])
                alternatives |= dict.fromkeys(others, submission)
            self._grade_batch(alternatives, at_once, on_graded)
        except KeyboardInterrupt:
            self.stopped = True

    def _grade_batch(
        self, batch: Mapping[Submission, Submission], at_once: int, on_graded: Callable[[Outcome], None]
    ) -> None:
        """Grade the submissions that are the keys of `batch`.

        A key can be a learner's main submission or an alternative to it. Its value is always the main
        submission.
        """
        # Closing the generator ends the grader processes that still run.
        with closing(self._pool.grade(list(batch), at_once)) as outcomes:
            for graded, grade in outcomes:
                self.grades[graded] = replace(
                    grade,
                    digest=self._hash_submission(graded),
                    checks_digest=self._exercise_hashes[graded.exercise],
                )
                submission = batch[graded]
                others = list_alternatives_to_grade(submission, self.grades[submission])
                if all(other in self.grades for other in others):
                    on_graded(Outcome(submission, self.grades[submission]))

    def _hash_submission(self, submission: Submission) -> str:
        return hash_values(str(submission.path), submission.content, submission.helpers, self._pool.seed)

    def build_course(self, settings: Course | None = None) -> Course:
        """Return `settings` with the learners' records, sorted by name, and the groups of similar answers."""
        records = [self._build_record(label) for label in sorted(self.found.learners, key=build_name_sort_key)]
        similar: dict[str, dict[str, str]] = {}
        groups = {}
        not_compared = {}
        for name in self.found.assigned:
            similarities = find_similar_answers(
                self.exercises[name], _list_answers(self.exercises[name], records)
            )
            groups[name] = similarities.groups
            not_compared[name] = similarities.not_compared
            for label, classmates in similarities.whose.items():
                similar.setdefault(label, {})[name] = classmates
        return replace(
            settings or Course(records=()),
            records=tuple(records),
            seed=self._pool.seed,
            similar=similar,
            exercises=tuple(self.found.assigned),
            doubts=tuple(self.found.doubts),
            groups=groups,
            not_compared=not_compared,
            layout=self.found.layout,
            title=self.found.title,
        )

    def _get_earlier_grades(self, label: str) -> dict[str, Grade]:
        grades = self._earlier[label].grades if label in self._earlier else ()
        return {grade.exercise: grade for grade in grades if grade.exercise in self.found.assigned}

    def _build_record(self, label: str) -> Record:
        learner = self.found.learners[label]
        grades = self._get_earlier_grades(label)
        for submission in self._by_learner[label]:
            exercise = self.exercises[submission.exercise]
            not_reached = build_error_grade(exercise, submission.path.as_posix(), NOT_REACHED)
            grades[exercise.id] = self.grades.get(submission, not_reached)

        before = self._earlier.get(label, Record(label, ()))  # it has what a roster said, if this run has none
        last = {stamp.exercise: stamp for stamp in learner.hand_ins if stamp.exercise in grades}
        hand_ins = tuple(
            stamp._replace(points=grades[stamp.exercise].points) if stamp in last.values() else stamp
            for stamp in learner.hand_ins
        )
        worse_work = describe_worse_work(hand_ins)
        renewed = (*learner.roster_flags, *worse_work)
        has_roster_id = learner.has_roster_id or not learner.id
        return Record(
            learner=learner.name,
            grades=tuple(grades[name] for name in sorted(grades, key=build_exercise_sort_key)),
            older=tuple(learner.older),
            late=tuple(learner.late),
            id=learner.id or before.id,
            not_graded=tuple((str(path), why) for path, why in learner.not_graded.items()),
            flags=(*self._list_review_flags(label), *worse_work),
            assigned=sum(
                grades[name].possible if name in grades else self.exercises[name].points
                for name in self.found.assigned
            ),
            missing=tuple(name for name in self.found.assigned if name not in grades),
            unique_name=label if label != learner.name else "",
            roster_name=learner.roster_name or before.roster_name,
            origin=Origin(learner.email, learner.team, has_roster_id, learner.feedback_path, hand_ins, renewed),
        )

    def _list_review_flags(self, label: str) -> list[str]:
        """Return the messages that ask the teacher to review the learner with this label.

        If the learner handed in competing answers, the message about them includes each answer's points.
        """
        flags = self.found.learners[label].flags
        for submission in self._by_learner[label]:
            if submission in self.grades and (
                with_points := describe_competing_answers(submission, self.grades)
            ):
                flags = [with_points, *(flag for flag in flags if flag != submission.ambiguous_answer_flag)]
        return flags


def _hash_exercise(exercise: Exercise) -> str:
    """Return a hash that changes when jobkit is upgraded, and when a teacher edits their exercise."""
    paths = [path for path in exercise.folder.rglob("*") if path.is_file() and path.suffix != ".pyc"]
    contents = [path.read_bytes() for path in sorted(paths)]
    return hash_values(version("jobkit"), contents)


def _list_answers(exercise: Exercise, records: list[Record]) -> list[SubmittedAnswer]:
    """Return the answers to an exercise. A team has one, so its members aren't compared."""
    answers: dict[tuple[str, str], SubmittedAnswer] = {}
    for record in records:
        sources = {grade.exercise: "\n".join(text for _, text in grade.code) for grade in record.grades}
        if exercise.id in sources:
            key = (record.origin.team or record.label, sources[exercise.id])
            teammates = answers[key].learners if key in answers else ()
            earlier_part = sources.get(exercise.grows_from, "")
            answers[key] = SubmittedAnswer((*teammates, record.label), sources[exercise.id], earlier_part)
    return list(answers.values())
