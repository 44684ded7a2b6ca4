"""The kinds of steps on an exercise's page, each with its text, scene, advice and next link."""

# ruff: noqa: ARG002, D102 - `PageStep` explains these methods and their arguments

from functools import partial

from markupsafe import Markup

from exercises.checking import find_first_method_to_write
from exercises.course import FINALE, FINALE_STORY, FREE_PLAY, OWN_QUEUE, PAY_ONCE, PAY_ONCE_FOLLOWS
from exercises.course.progress import Progress, after_pass, list_steps_after_exercise
from exercises.grader.judging.catalogue import Task, find
from exercises.grader.reports import read_runnable_example
from exercises.grader.running import Answer
from exercises.system.postgres_server import NEEDS_SERVER
from webui.reading.prose import highlight_python
from webui.workbench import texts
from webui.workbench.given_types import list_types_and_tables
from webui.workbench.guidance import (
    Controls,
    NextLink,
    PageStep,
    Situation,
    StepText,
    build_scene_button,
    build_task_link,
)
from webui.workbench.parts import ExercisePart, PartOne, PartTwo
from webui.workbench.revisions import Revision
from webui.workbench.scenes import pay_once
from webui.workbench.scenes.part_one import SCENES, record_task_scene
from webui.workbench.scenes.part_two.recording import record_part_two_scene
from webui.workbench.scenes.part_two.world import PartTwoFrame
from webui.workbench.scenes.race import RaceFrame, record_race
from webui.workbench.scenes.world import Caption, Frame
from webui.workbench.status import TaskState, TaskStatus


class TaskStep(PageStep):
    """A numbered task. Outside the learner's own queue, it has a still figure instead of a scene."""

    def __init__(self, part: ExercisePart, task: Task) -> None:
        super().__init__(part, task.number)
        self.name = str(task.number)
        self.title = f"Task {task.number}: {task.title}"
        self.short_title = f"Task {task.number}"

    def build_text(self, status: TaskStatus, revision: Revision | None) -> StepText:
        exercise = self.part.exercise
        task = status.task
        return StepText(
            find_first_method_to_write(exercise, task),
            rules=texts.render_task_rules(exercise, task.number, status.findings.checked),
            example=highlight_python(read_runnable_example(exercise, task.number).rstrip()),
            reference=texts.render_shared_rules(exercise),
            lesson=self.part.find_task_lesson(task.number),
            types=revision.types if revision else list_types_and_tables(exercise),
        )

    def find_next_link(self, situation: Situation) -> NextLink | None:
        if situation.status.passes:
            return self._find_link_after_pass(situation)
        return _find_postgres_skip_link(situation)

    def _find_link_after_pass(self, situation: Situation) -> NextLink | None:
        checked = situation.status.findings.checked
        if following := situation.status.next_task:
            return NextLink("Next task", "Next task", "step", str(following.number))
        if checked is None or not checked.result.passed:
            return None

        offer = after_pass(situation.progress, checked.exercise)
        if offer.lesson:
            return NextLink(f"Continue to “{offer.lesson.title}”", "Next lesson", "lesson", offer.lesson)
        if offer.exercise:
            exercise = find(offer.exercise)
            return NextLink(f"Continue to “{exercise.title}”", "Next exercise", "exercise", exercise.short)
        return NextLink("Continue the course", "Continue", "onward")

    def build_end_controls(self, situation: Situation) -> Controls:
        first_button = situation.playback.first_button_position
        again = (
            ()
            if first_button is None
            else (build_scene_button(situation.playback, first_button, is_main=False),)
        )
        return Controls(self.find_next_link(situation), again)

    def choose_advice(self, situation: Situation) -> str:
        playback = situation.playback
        if situation.status.state is TaskState.UNDECIDED:
            return "You can continue, although some of this task's checks couldn't run here."
        if situation.status.passes and playback.position == playback.first_button_position:
            return "Press the button to watch your code handle this case."
        return super().choose_advice(situation)


class PartOneTask(TaskStep):
    """A task of part one."""

    replays_presses = False  # its scene has only one button

    def request_frames(self, revision: Revision, answer: Answer) -> list[Frame] | None:
        return revision.compute_once(
            f"scene {self.name}", partial(record_task_scene, self.part.exercise, answer, self.task)
        )

    def _find_link_after_pass(self, situation: Situation) -> NextLink | None:
        following = situation.status.next_task
        if not situation.has_paid_once and (following is None or self.task == PAY_ONCE_FOLLOWS):
            return NextLink("Continue to “Pay once”", "Pay once", "step", PAY_ONCE)
        if following:
            return build_task_link(situation, following.number)
        return NextLink("Finish part one", "Finish", "step", PAY_ONCE)


class RaceTask(PartOneTask):
    """The last task of part one, whose scene shows a race condition that the checks have to find first."""

    waiting_frame = RaceFrame(Caption("Looking for a race condition…"))

    def request_frames(self, revision: Revision, answer: Answer) -> list[Frame] | None:
        if checked := revision.get_final_result():
            return revision.compute_once(
                "race", partial(record_race, self.part.exercise, answer, checked.result)
            )
        return None


class PartTwoTask(TaskStep):
    """A task of part two."""

    def request_frames(self, revision: Revision, answer: Answer) -> list[Frame] | None:
        return revision.compute_once(
            f"scene {self.name}", partial(record_part_two_scene, self.part.exercise, answer, self.name)
        )

    def _find_link_after_pass(self, situation: Situation) -> NextLink | None:
        if following := situation.status.next_task:
            return build_task_link(situation, following.number)
        return NextLink("Start the finale", "Finale", "step", FINALE)


class PayOnce(PageStep):
    """The step of part one in which the learner writes the function `pay`.

    No check tests that function. The step's scene does.
    """

    name = PAY_ONCE
    title = "Pay once"
    short_title = title
    text_template = "workbench/pay.html"
    comes_after_its_task = True
    has_last_screen = True

    def build_text(self, status: TaskStatus, revision: Revision | None) -> StepText:
        return StepText(rules=texts.render_pay_once_rules(self.part.exercise), types=[pay_once.LEASE])

    def request_frames(self, revision: Revision, answer: Answer) -> list[Frame] | None:
        return revision.compute_once("pay", partial(pay_once.record_pay_scene, self.part.exercise, answer))

    def is_completed(self, progress: Progress) -> bool:
        return progress.of(self.part.exercise.id).has_paid_once

    def list_result_templates(self, situation: Situation) -> list[str]:
        if situation.status.reported_failure:  # a task that the step needs comes first
            return super().list_result_templates(situation)
        return ["workbench/pay_verdict.html"]

    def find_next_link(self, situation: Situation) -> NextLink | None:
        findings = situation.status.findings
        if findings.unpassed_tasks and findings.checked:
            return build_task_link(situation, min(findings.unpassed_tasks))
        return super().find_next_link(situation)

    def build_end_controls(self, situation: Situation) -> Controls:
        return Controls() if situation.shows_last_screen else super().build_end_controls(situation)

    def choose_advice(self, situation: Situation) -> str:
        findings = situation.status.findings
        if findings.checked and not situation.status.passes:
            return f"Tasks 1 to {self.task} must pass before you can do this step."
        if situation.playback.has_succeeded and findings.unpassed_tasks and not findings.checked:
            return "Running your queue's remaining checks…"
        if not situation.playback.has_failed:
            is_the_finish = situation.has_paid_once and not findings.unpassed_tasks
            return "Part one ends here, with “Pay once” on your finished queue." if is_the_finish else ""
        if situation.has_pay:
            advice = Markup("Change your <code>pay</code>, then {}. The page will replay your actions.")
            return advice.format(texts.render_run_instruction(in_cell=situation.in_cell))
        place = "cell" if situation.in_cell else "file"
        return Markup("Add the <code>pay</code> function to your {}, then fix it.").format(place)


class FreePlay(PageStep):
    """The step of part one in which the learner uses the front page's buttons on their own queue.

    It runs live instead of being recorded. See `scenes/plays.py`.
    """

    name = FREE_PLAY
    title = "Free play"
    replay_advice = "Replaying your actions. Press any worker's button to take over."

    def choose_advice(self, situation: Situation) -> str:
        if situation.playback.is_playing and not situation.playback.accepts_button_presses:
            return Markup("You've used all the actions that one simulation allows.")
        return ""


class Finale(PageStep):
    """The last step of part two.

    Its workers use the learner's `pay` function, from part one or part two.
    """

    name = FINALE
    title = "Finale: a bad day"
    short_title = "Finale"
    text_template = "workbench/part_two/day.html"
    has_last_screen = True

    def request_frames(self, revision: Revision, answer: Answer) -> list[Frame] | None:
        def record_frames() -> list[Frame]:
            part_one = Answer(revision.content.part_one, answer.path.with_name(f"{OWN_QUEUE}.py"))
            return record_part_two_scene(
                self.part.exercise, answer, self.name, pay_once.find_answer_defining_pay(answer, part_one)
            )

        return revision.compute_once(f"scene {self.name}", record_frames)

    def is_completed(self, progress: Progress) -> bool:
        return FINALE_STORY in progress.course.watched

    def list_result_templates(self, situation: Situation) -> list[str]:
        templates = []
        if not situation.status.passes:
            templates.append("workbench/checks.html")
        if isinstance(situation.playback.frame, PartTwoFrame):  # the day has been recorded
            templates.append("workbench/part_two/outcomes.html")
        return templates


def list_steps(part: ExercisePart) -> dict[str, PageStep]:
    """Return a page's steps by name, in the order of their tabs."""
    tasks = part.exercise.tasks
    steps: list[PageStep]
    match part:
        case PartOne():
            steps = [
                PartOneTask(part, task) if task.number in SCENES else RaceTask(part, task) for task in tasks
            ]
            steps.insert(PAY_ONCE_FOLLOWS, PayOnce(part, PAY_ONCE_FOLLOWS))
            steps.append(FreePlay(part, 1))
        case PartTwo():
            steps = [PartTwoTask(part, task) for task in tasks]
            steps.append(Finale(part, tasks[-1].number))
        case _:
            steps = [TaskStep(part, task) for task in tasks]
    return {step.name: step for step in steps}


def _find_postgres_skip_link(situation: Situation) -> NextLink | None:
    """Return a link that skips this exercise if it can't run because PostgreSQL is missing, or else None."""
    checked = situation.status.findings.checked
    if checked is None or not checked.result.checks[0].reason.startswith(NEEDS_SERVER):
        return None
    later_steps = list_steps_after_exercise(situation.progress, checked.exercise.short)
    lesson = next((step.idea for step in later_steps if not step.exercise), None)
    if lesson is None:
        return NextLink("Return to the course →", "Course", "map")
    return NextLink(f"Skip to “{lesson.title}”", "Skip", "lesson", lesson)
