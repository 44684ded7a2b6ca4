"""Decides what a learner is offered next: a lesson, a task, an exercise, or the rest of the course.

`outlook` answers that for the course map and for the end of a lesson, and `after_pass` for a passed exercise.

    path      the course, or a shortcut through it; a shortcut can have a closing exercise
    lesson    an `Idea`; `after` is always the lesson that the learner has just ended, or None
    step      a lesson, a task of the learner's own queue, or a whole exercise
    work      the steps that aren't lessons
    open      not done yet
    standing  the learner's finished lessons and chosen path; `progress.course` is a `Standing`
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import pairwise, takewhile
from pathlib import Path

from exercises import get_kit_folder
from exercises.course import (
    COURSE,
    OWN_QUEUE,
    PART_ONE_LESSONS,
    PART_TWO,
    PART_TWO_LESSONS,
    PAY_ONCE,
    PAY_ONCE_NAME,
    WHOLE_COURSE,
    CoursePath,
    CourseStep,
    Idea,
    get_part_title,
    idea_for_task,
    list_queue_building_steps,
    work_words,
)
from exercises.course.progress.progress_file import Progress
from exercises.course.progress.standing import Standing
from exercises.grader import IN_BROWSER
from exercises.grader.judging.catalogue import (
    EXERCISES,
    Exercise,
    find,
    folders,
    get_exercise_id,
    load_valid_exercises,
)
from jobqueue.installation import jobkit


@dataclass(frozen=True, slots=True)
class Outlook:
    """The lesson and the tasks or exercises to offer a learner next.

    The course map, the lessons and the terminal all show this.

    Attributes:
        path: the course, or the shortcut that the learner has chosen.
        lesson: the next open lesson, which can be beyond `path`. None if there is none.
        has_lessons_left: whether `path` has open lessons. A lesson that isn't required counts only at the
            end of another lesson.
        exercise: the closing exercise of `path`, such as "coding_round". Empty once it has passed.
        lesson_path: the path that `lesson` was taken from.
        work: the open steps that come before `lesson`. They all belong to one exercise.
        ends_part_one: whether the learner has finished part one, and part two comes next.
    """

    path: CoursePath
    lesson: Idea | None
    has_lessons_left: bool
    exercise: str
    lesson_path: CoursePath
    work: tuple[CourseStep, ...] = ()
    ends_part_one: bool = False

    @property
    def is_done(self) -> bool:
        """Whether the path's lessons are finished, and its closing exercise has passed."""
        return not self.has_lessons_left and not self.exercise

    @property
    def ends_course(self) -> bool:
        """Whether the learner's path is the course, and the learner has finished it."""
        return self.path is COURSE and self.is_done

    @property
    def offers_course(self) -> bool:
        """Whether the learner has finished a shortcut, and the course has lessons left."""
        return self.step is None and self.lesson is not None and self.lesson_path is COURSE

    @property
    def step(self) -> CourseStep | None:
        """The course step that the main button opens, or None at the end of the path."""
        if self.work:
            return self.work[0]
        if self.lesson and (self.has_lessons_left or self.ends_course):
            return CourseStep(self.lesson)
        return None

    def lead(self, after: Idea) -> str:
        """Return the label to put before the link to the next lesson, such as "Next" or "Then".

        `after` is the lesson that has just ended.
        """
        word = "Then" if self.work else "Next"
        if self.lesson_path is not self.path:
            return f"{word}, beyond your path"

        lessons = self.path.ideas
        leads_back = after not in lessons or self.lesson in lessons[: lessons.index(after)]
        return "Still to do on your path" if leads_back else word


def build_outlook(
    progress: Progress, after: Idea | None = None, *, sees_answers: bool = True, can_pay: bool = False
) -> Outlook:
    """Return the lesson and the tasks or exercises to offer a learner next.

    Args:
        progress: what the learner has done.
        after: the lesson that has just ended. It counts as finished, and the search for the next lesson
            starts behind it.
        sees_answers: whether `progress` records which exercises are done. On a shared board it doesn't, so
            only the tasks and exercises of the lesson `after` are offered.
        can_pay: whether the caller can open the page "Pay once". If not, a lesson's end doesn't lead there.
    """
    is_detour = after in COURSE.optional and after not in progress.course.chosen.ideas
    if after and is_detour:
        return _plan_after_optional_lesson(progress, after, sees_answers=sees_answers, can_pay=can_pay)

    standing = progress.course
    if progress.has_skipped_part_one() and standing.chosen is COURSE and after not in PART_ONE_LESSONS:
        standing = _copy_with_finished_lessons(standing, *PART_ONE_LESSONS)
    if after:
        standing = _copy_with_finished_lessons(standing, after)

    path = standing.chosen
    course_lesson = replace(standing, path=WHOLE_COURSE).next_idea(after)
    path_lesson = standing.next_idea(after)
    follows_course = path_lesson is None or _has_left_path(path, after, course_lesson)
    ahead = Outlook(
        path=path,
        lesson=(course_lesson if follows_course else path_lesson) or _find_unrequired_lesson(standing),
        has_lessons_left=path_lesson is not None,
        exercise=_find_unpassed_closing_exercise(progress),
        lesson_path=COURSE if follows_course else path,
    )

    work = _choose_next_tasks_or_exercises(progress, ahead, after, sees_answers=sees_answers, can_pay=can_pay)
    ahead = replace(ahead, work=tuple(step for step in work if step.exercise == work[0].exercise))

    has_built_queue = progress.has_passed(OWN_QUEUE) or not sees_answers
    return replace(ahead, ends_part_one=has_built_queue and _is_part_two_next(standing, ahead.step))


def _plan_after_optional_lesson(
    progress: Progress, lesson: Idea, *, sees_answers: bool, can_pay: bool
) -> Outlook:
    """Return what to offer after an optional lesson that isn't on the learner's course path.

    The offer is the same as on the course map, once that lesson is finished.
    """
    progress = replace(progress, course=_copy_with_finished_lessons(progress.course, lesson))
    ahead = build_outlook(progress, sees_answers=sees_answers)
    if can_pay:
        return ahead
    return replace(ahead, work=tuple(_drop_pay_once_step(ahead.work)))


# -- where the learner stands ----------------------------------------------------------------------------


def _is_part_two_next(standing: Standing, step: CourseStep | None) -> bool:
    """Return whether part one's lessons are finished, and the next `step` leads into part two."""
    if standing.chosen is not COURSE or step is None:
        return False
    has_read_part_one = all(lesson.lesson in standing.finished for lesson in PART_ONE_LESSONS)
    return has_read_part_one and (step.task == PAY_ONCE or step == CourseStep(PART_TWO_LESSONS[0]))


def _copy_with_finished_lessons(standing: Standing, *lessons: Idea) -> Standing:
    """Return a copy of the learner's course progress, with these lessons marked as finished."""
    return replace(standing, finished=[*standing.finished, *(lesson.lesson for lesson in lessons)])


# -- the next lesson -------------------------------------------------------------------------------------


def _has_left_path(path: CoursePath, after: Idea | None, course_lesson: Idea | None) -> bool:
    """Return whether the lesson `after` isn't on `path`, and the course continues with a later lesson."""
    if after is None or after in path.ideas:
        return False
    return course_lesson in COURSE.ideas[COURSE.ideas.index(after) :]


def _find_unrequired_lesson(standing: Standing) -> Idea | None:
    """Return the chosen path's first unfinished lesson that isn't required, or None."""
    for lesson in standing.chosen.ideas:
        if not lesson.is_required and lesson.lesson not in standing.finished:
            return lesson
    return None


def _find_unpassed_closing_exercise(progress: Progress) -> str:
    """Return the name of the exercise that ends the chosen path, or "" if it has passed or there is none."""
    path = progress.course.chosen
    open_exercises = {step.exercise for step in path.steps if not progress.has_done(step)}
    return path.ends_with if path.ends_with in open_exercises else ""


# -- the work before the next lesson ---------------------------------------------------------------------


def _choose_next_tasks_or_exercises(
    progress: Progress, ahead: Outlook, after: Idea | None, *, sees_answers: bool, can_pay: bool
) -> list[CourseStep]:
    """Return the tasks or exercises to offer before the next lesson.

    Unfinished ones of the lesson that has just ended (`after`) are preferred to others that are due.
    """
    work = _list_unfinished_lesson_work(progress, after) if after else []
    if not sees_answers:
        return work

    if not work and not ahead.is_done:
        steps = _list_upcoming_steps(progress, after, can_pay=can_pay)
        open_steps = [step for step in steps if _is_step_still_to_do(progress, step)]
        work = list(takewhile(lambda step: step.exercise, open_steps))  # up to the first open lesson

    # If only the closing exercise keeps the path from its end, it goes before any other work.
    closing_work = [step for step in work if step.exercise == ahead.exercise]
    if closing_work and not ahead.has_lessons_left:
        work = closing_work

    return _prepend_earlier_tasks(progress, work)


def _list_unfinished_lesson_work(progress: Progress, lesson: Idea) -> list[CourseStep]:
    """Return a lesson's unfinished tasks, or else its unfinished required exercises."""
    path = progress.course.chosen
    all_open_tasks = _list_unfinished_tasks(progress)
    tasks = [step for step in all_open_tasks if step.idea == lesson]
    if tasks:
        # Even a path without tasks offers them if the learner's queue has got that far.
        has_reached_tasks = progress.has_built(1) and tasks[0] == all_open_tasks[0]
        if path.builds_queue or has_reached_tasks:
            return tasks

    required = [CourseStep(lesson, name) for name in lesson.exercises if name not in path.practice(lesson)]
    return [step for step in required if not progress.has_done(step)]


def _list_upcoming_steps(progress: Progress, after: Idea | None, *, can_pay: bool) -> list[CourseStep]:
    """Return the course map's steps in the order in which to offer them after the lesson `after`."""
    steps = progress.course.chosen.steps
    if after is None:
        # A lesson without work, such as the first, doesn't block the work of a later lesson.
        lessons_with_work = {step.idea.lesson for step in steps if step.exercise}
        return [step for step in steps if step.idea.lesson in lessons_with_work]
    if CourseStep(after) not in steps:
        return steps

    position = steps.index(CourseStep(after))
    later = steps[position + 1 :]
    if not can_pay:
        later = _drop_pay_once_step(later)
    return later + _drop_pay_once_step(steps[:position])


def _prepend_earlier_tasks(progress: Progress, work: list[CourseStep]) -> list[CourseStep]:
    """Return `work` with the earlier unfinished tasks in front, so that no task is skipped."""
    open_tasks = _list_unfinished_tasks(progress)
    if not work or work[0] not in open_tasks:
        return work

    position = open_tasks.index(work[0])
    earlier = [step for step in open_tasks[:position] if not progress.is_undecided(step)]
    if progress.has_skipped_part_one():
        earlier = [step for step in earlier if step.exercise == work[0].exercise]
    return earlier + [step for step in work if step not in earlier]


def _drop_pay_once_step(steps: Sequence[CourseStep]) -> list[CourseStep]:
    return [step for step in steps if step.task != PAY_ONCE]


def _list_unfinished_tasks(progress: Progress) -> list[CourseStep]:
    """Return the unfinished numbered tasks of part one and part two, in order."""
    tasks = [step for step in COURSE.steps if isinstance(step.task, int)]
    return [step for step in tasks if not progress.has_done(step)]


def _is_step_still_to_do(progress: Progress, step: CourseStep) -> bool:
    """Return whether the learner still has to do this step."""
    is_in_part_one = progress.course.chosen is COURSE and step.idea in PART_ONE_LESSONS
    if is_in_part_one and progress.has_skipped_part_one():
        return False
    if step.task == PAY_ONCE:  # it's optional, so it doesn't block a learner who has skipped it
        return progress.is_pay_once_due() and PART_TWO not in progress.exercises
    return not progress.has_done(step) and not progress.is_undecided(step)


# -- after a passed exercise or task ---------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class AfterPass:
    """The next exercise, lesson or message to offer after an exercise has passed.

    Any field can be empty.

    Attributes:
        finished_path: the learner's outlook, if the exercise has closed their path.
        exercise: the id of the next exercise, such as "newest_wins".
        lesson: the lesson to read next. It comes before `exercise`.
        closing_words: what to say if there is no next exercise.
    """

    finished_path: Outlook | None = None
    exercise: str = ""
    lesson: Idea | None = None
    closing_words: str = ""


def after_pass(progress: Progress, done: Exercise) -> AfterPass:
    """Return what to offer after this exercise has passed, in a terminal, a notebook or a page."""
    if done.id == OWN_QUEUE and progress.is_at_last_step():
        return AfterPass()  # the report has linked to that step

    ahead = build_outlook(progress)
    has_closed_path = ahead.is_done and ahead.path.ends_with == done.short and ahead.step is None
    if has_closed_path:
        message = f"You've finished {ahead.path.name}. To see what comes next: {jobkit()} progress"
        return AfterPass(finished_path=ahead, closing_words=message)

    exercise_ids = [get_exercise_id(folder) for folder in folders()]
    has_own_queue = progress.has_built(1) or done.id == PART_TWO or progress.has_skipped_part_one()
    if has_own_queue and not done.is_teacher_made and progress.list_unpassed_ids(exercise_ids):
        return _suggest_first_course_step(list_steps_after_exercise(progress, done.short))
    # Without a queue of their own, a learner goes from one practice exercise to the next.
    return _suggest_next_exercise(progress, done, exercise_ids)


def _suggest_first_course_step(steps: list[CourseStep]) -> AfterPass:
    """Suggest the first of these course steps as the learner's next activity.

    If that step is a lesson, the suggestion includes the exercise that follows the lesson.
    """
    if not steps:
        return AfterPass(closing_words=f"To see what comes next: {jobkit()} progress")

    first = steps[0]
    lesson = None if first.exercise else first.idea
    work = next((step for step in steps if step.exercise and step.idea == first.idea), None)
    if work is None:
        return AfterPass(lesson=lesson, closing_words=describe_next_step_for_terminal(steps))

    if work.task == PAY_ONCE:  # `jobkit start` doesn't lead there
        return AfterPass(lesson=lesson, closing_words=describe_next_step_for_terminal([first]))
    return AfterPass(exercise=work.exercise, lesson=lesson)


def _suggest_next_exercise(progress: Progress, done: Exercise, exercise_ids: list[str]) -> AfterPass:
    """Suggest the next exercise that hasn't passed as the learner's next activity.

    A teacher's exercise is skipped if it can't be loaded.
    """
    from_teacher, _problems = load_valid_exercises(folder for folder in folders() if folder.parent != EXERCISES)
    loadable_ids = {get_exercise_id(folder) for folder in folders(EXERCISES)}
    loadable_ids.update(exercise.id for exercise in (done, *from_teacher))

    next_id = progress.next_open_id([name for name in exercise_ids if name in loadable_ids], done)
    if next_id is None:
        return AfterPass(closing_words=progress.closing_words(exercise_ids))
    return AfterPass(exercise=next_id, lesson=progress.course.lesson_between(done.id, next_id))


def list_steps_after_exercise(progress: Progress, exercise: str) -> list[CourseStep]:
    """Return the unfinished course steps that come after `exercise`.

    If the exercise isn't on the learner's path, return all unfinished steps.
    """
    path = COURSE if exercise in {OWN_QUEUE, PART_TWO} else progress.course.chosen
    later: list[CourseStep] = []
    for step in path.steps:
        if exercise in {step.exercise, step.idea.offers}:
            later.clear()  # an exercise can have several steps, and the last one counts
        else:
            later.append(step)
    return [step for step in later if _is_step_still_to_do(progress, step)]


def lesson_before_task(progress: Progress, task: int, exercise: str = OWN_QUEUE) -> Idea | None:
    """Return the lesson to read before this queue-building task, or None.

    Return None if that lesson is finished. Also return None if the previous task's lesson is unfinished, since
    the learner then seems to skip the lessons.
    """
    finished = progress.course.finished
    lesson = idea_for_task(task, exercise)
    reads_lessons = idea_for_task(task - 1, exercise).lesson in finished
    return lesson if reads_lessons and lesson.lesson not in finished else None


# -- listing and naming steps ----------------------------------------------------------------------------


def work_shown(progress: Progress, idea: Idea) -> list[CourseStep]:
    """Return the tasks and exercises to list beside a lesson.

    On a path without tasks, the list still includes the tasks that are done.
    """
    path = progress.course.chosen
    work = [step for step in path.steps if step.idea == idea and step.exercise]
    if path.builds_queue:
        return work
    done_tasks = [step for step in list_queue_building_steps(idea) if progress.has_done(step)]
    return done_tasks + work


def find_optional_exercise(progress: Progress, step: CourseStep | None) -> CourseStep | None:
    """Return the optional exercise to suggest beside the lesson `step`, or None.

    The previous lesson names that exercise. Return None if it has passed, or if `step` isn't a lesson.
    """
    for previous, lesson in pairwise(progress.course.chosen.ideas):
        if step == CourseStep(lesson) and previous.offers:
            offer = CourseStep(previous, previous.offers)
            return None if progress.has_done(offer) else offer
    return None


def list_exercise_folders(path: CoursePath) -> list[Path]:
    """Return the folders of the exercises that are steps of a path, in order. They're never a teacher's."""
    return list(dict.fromkeys(get_kit_folder(step.exercise) for step in path.steps if step.exercise))


def group_exercise_folders() -> dict[str, list[Path]]:
    """Return the exercises' folders, grouped by heading.

    The parts of the course come first, then a teacher's exercises, and then optional practice.
    """
    ungrouped = {get_exercise_id(folder): folder for folder in folders(EXERCISES)}
    groups: dict[str, list[Path]] = {}
    for step in COURSE.steps:
        if folder := ungrouped.pop(step.exercise, None):
            groups.setdefault(get_part_title(step.idea), []).append(folder)
    groups["From your teacher"] = [folder for folder in folders() if folder.parent != EXERCISES]
    groups["Optional practice"] = list(ungrouped.values())
    return {heading: group for heading, group in groups.items() if group}


def titled(*steps: CourseStep) -> str:
    """Return a name for these course steps, for use in a sentence.

    A lesson or an exercise gets its title in quotes. Tasks of one exercise are listed together.
    """
    first = steps[0]
    if first.task:
        return work_words(steps)
    if not first.exercise:
        return f"“{first.idea.title}”"
    title = find(first.exercise).title
    return f"the exercise “{title}”" if title == first.idea.title else f"“{title}”"


def describe_next_step_for_terminal(steps: Sequence[CourseStep]) -> str:
    """Return a "Continue with ..." line for a lesson or one exercise's steps, with its command."""
    step = steps[0]
    if not step.exercise:
        return f"Continue with {step.name}: {jobkit()} lab"
    if not step.task:
        return f"Continue with {titled(step)}: {jobkit()} start {step.exercise}"
    command = format_pay_once_command() if step.task == PAY_ONCE else format_build_command(step.exercise)
    return f"Continue with {work_words(steps)}: {command}"


def format_pay_once_command() -> str:
    """Return the command for the step "Pay once". A notebook in a browser can't run that step's scene."""
    return format_build_command() if IN_BROWSER else f"{jobkit()} check {PAY_ONCE_NAME}"


def format_build_command(exercise: str = OWN_QUEUE) -> str:
    """Return the command that opens a part of the learner's own queue, even if other work is in progress."""
    return f"{jobkit()} build {exercise}"
