"""The kinds of steps on an exercise's page, each with its text, scene, advice and next link."""

# ruff: noqa: ARG002, D102 - `Step` explains these methods and their arguments

from functools import partial

from markupsafe import Markup

from exercises.course import FINALE, FINALE_STORY, OWN_QUEUE_ID, PAY_ONCE, PAY_ONCE_FOLLOWS
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.catalogue import Task, find
from exercises.grader.judging.stubs import first_method
from exercises.grader.progress.outlook import after_pass, steps_after
from exercises.grader.progress.progress_file import Progress
from exercises.grader.reports.tasks import runnable_example
from exercises.postgres_server import NEEDS_SERVER
from webui.reading.prose import coloured
from webui.workbench import texts
from webui.workbench.given_types import types_of
from webui.workbench.guidance import Controls, Link, Situation, Step, StepText, link_to_task, scene_button
from webui.workbench.parts import Part, PartOne, PartTwo
from webui.workbench.revisions import Revision
from webui.workbench.scenes import pay_once
from webui.workbench.scenes.part_one import PATIENT_POLICY, SCENES, record, record_scene
from webui.workbench.scenes.part_two.recording import record_step
from webui.workbench.scenes.part_two.world import GrownFrame
from webui.workbench.scenes.paying import PayingWorld
from webui.workbench.scenes.race import RaceFrame, record_race
from webui.workbench.scenes.world import Caption, Frame
from webui.workbench.status import TaskState, TaskStatus


class TaskStep(Step):
    """A numbered task. Outside ex18 and ex19, it has a still figure instead of a scene."""

    def __init__(self, part: Part, task: Task) -> None:
        super().__init__(part, task.number)
        self.name = str(task.number)
        self.sign = self.name
        self.label = task.title
        self.title = f"Task {task.number}: {task.title}"
        self.short_title = f"Task {task.number}"

    def text(self, status: TaskStatus, revision: Revision | None) -> StepText:
        exercise = self.part.exercise
        task = status.task
        return StepText(
            first_method(exercise, task),
            rules=texts.rules(exercise, task.number, status.findings.checked),
            example=coloured(runnable_example(exercise, task.number).rstrip()),
            reference=texts.reference(exercise),
            lesson=self.part.lesson_of(task.number),
            types=revision.types if revision else types_of(exercise),
        )

    def next_link(self, situation: Situation) -> Link | None:
        if situation.status.passes:
            return self._link_after_a_pass(situation)
        return _past_a_missing_server(situation)

    def _link_after_a_pass(self, situation: Situation) -> Link | None:
        checked = situation.status.findings.checked
        if following := situation.status.following:
            return Link("Next task", "Next task", "step", str(following.number))
        if checked is None or not checked.result.passed:
            return None

        offer = after_pass(situation.progress, checked.exercise)
        if offer.lesson:
            return Link(f"Continue to “{offer.lesson.title}”", "Next lesson", "lesson", offer.lesson)
        if offer.exercise:
            exercise = find(offer.exercise)
            return Link(f"Continue to “{exercise.title}”", "Next exercise", "exercise", exercise.short)
        return Link("Continue the course", "Continue", "onward")

    def controls_at_the_end(self, situation: Situation) -> Controls:
        first_button = situation.playback.first_button
        again = () if first_button is None else (scene_button(situation.playback, first_button, is_main=False),)
        return Controls(self.next_link(situation), again)

    def advice(self, situation: Situation) -> str:
        playback = situation.playback
        if situation.status.state is TaskState.UNDECIDED:
            return "You can continue, although some of this task's checks couldn't run here."
        if situation.status.passes and playback.position == playback.first_button:
            return "Press the button to watch your code handle this case."
        return super().advice(situation)


class PartOneTask(TaskStep):
    """A task of ex18."""

    replays_presses = False  # its scene has only one button

    def frames(self, revision: Revision, answer: Answer) -> list[Frame] | None:
        return revision.once(f"scene {self.name}", partial(record, self.part.exercise, answer, self.task))

    def _link_after_a_pass(self, situation: Situation) -> Link | None:
        following = situation.status.following
        if not situation.has_paid_once and (following is None or self.task == PAY_ONCE_FOLLOWS):
            return Link("Continue to “Pay once”", "Pay once", "step", PAY_ONCE)
        if following:
            return link_to_task(situation, following.number)
        return Link("Finish part one", "Finish", "step", PAY_ONCE)


class RaceTask(PartOneTask):
    """The last task of ex18, whose scene shows a race condition that the checks have to find first."""

    waiting_frame = RaceFrame(Caption("Looking for a race condition…"))

    def frames(self, revision: Revision, answer: Answer) -> list[Frame] | None:
        if checked := revision.checked():
            return revision.once("race", partial(record_race, self.part.exercise, answer, checked.result))
        return None


class PartTwoTask(TaskStep):
    """A task of ex19."""

    def frames(self, revision: Revision, answer: Answer) -> list[Frame] | None:
        return revision.once(f"scene {self.name}", partial(record_step, self.part.exercise, answer, self.name))

    def _link_after_a_pass(self, situation: Situation) -> Link | None:
        if following := situation.status.following:
            return link_to_task(situation, following.number)
        return Link("Start the finale", "Finale", "step", FINALE)


class PayOnce(Step):
    """The step of ex18 in which the learner writes the function `pay`.

    No check tests that function. The step's scene does.
    """

    name = PAY_ONCE
    sign = "$"
    label = "pay once"
    title = "Pay once"
    short_title = title
    text_template = "workbench/pay.html"
    comes_after_its_task = True
    has_last_screen = True

    def text(self, status: TaskStatus, revision: Revision | None) -> StepText:
        return StepText(rules=texts.rules_of_pay_once(self.part.exercise), types=[pay_once.LEASE])

    def frames(self, revision: Revision, answer: Answer) -> list[Frame] | None:
        exercise = self.part.exercise
        scene = partial(record_scene, exercise, answer, pay_once.pay_once, PayingWorld, PATIENT_POLICY)
        return revision.once("pay", scene)

    def has_been_won(self, progress: Progress) -> bool:
        return progress.of(self.part.exercise.id).has_paid_once

    def result_templates(self, situation: Situation) -> list[str]:
        if situation.status.failed:  # a task that the step needs comes first
            return super().result_templates(situation)
        return ["workbench/pay_verdict.html"]

    def next_link(self, situation: Situation) -> Link | None:
        findings = situation.status.findings
        if findings.open_tasks and findings.checked:
            return link_to_task(situation, min(findings.open_tasks))
        return super().next_link(situation)

    def controls_at_the_end(self, situation: Situation) -> Controls:
        return Controls() if situation.has_won else super().controls_at_the_end(situation)

    def advice(self, situation: Situation) -> str:
        findings = situation.status.findings
        if findings.checked and not situation.status.passes:
            return f"Tasks 1 to {self.task} must pass before you can do this step."
        if situation.playback.has_held and findings.open_tasks and not findings.checked:
            return "Running your queue's remaining checks…"
        if not situation.playback.has_failed:
            return ""
        if situation.has_pay:
            advice = Markup("Change your <code>pay</code>, then {}. The page will replay your actions.")
            return advice.format(texts.how_to_run(in_cell=situation.in_cell))
        place = "cell" if situation.in_cell else "file"
        return Markup("Add the <code>pay</code> function to your {}, then fix it.").format(place)


class FreePlay(Step):
    """The step of ex18 in which the learner uses the front page's buttons on their own queue.

    It runs live instead of being recorded. See `scenes/plays.py`.
    """

    name = "play"
    sign = "▶"
    label = "free play"
    title = "Free play"
    replay_advice = "Replaying your actions. Press any worker's button to take over."

    def advice(self, situation: Situation) -> str:
        if situation.playback.is_playing and not situation.playback.takes_presses:
            return Markup("You've used all the actions that one simulation allows.")
        return ""


class Finale(Step):
    """The last step of ex19.

    Its workers use the learner's `pay` function, from part one or part two.
    """

    name = FINALE
    sign = "★"
    label = "a bad day"
    title = "Finale: a bad day"
    short_title = "Finale"
    text_template = "workbench/part_two/day.html"
    has_last_screen = True

    def frames(self, revision: Revision, answer: Answer) -> list[Frame] | None:
        def record_frames() -> list[Frame]:
            part_one = Answer(revision.content.part_one, answer.path.with_name(f"{OWN_QUEUE_ID}.py"))
            return record_step(self.part.exercise, answer, self.name, pay_once.with_own_pay(answer, part_one))

        return revision.once(f"scene {self.name}", record_frames)

    def has_been_won(self, progress: Progress) -> bool:
        return FINALE_STORY in progress.course.watched

    def result_templates(self, situation: Situation) -> list[str]:
        templates = []
        if not situation.status.passes:
            templates.append("workbench/checks.html")
        if isinstance(situation.playback.frame, GrownFrame):  # the day has been recorded
            templates.append("workbench/part_two/outcomes.html")
        return templates


def list_steps(part: Part) -> dict[str, Step]:
    """Return a page's steps by name, in the order of their tabs."""
    tasks = part.exercise.tasks
    steps: list[Step]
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


def _past_a_missing_server(situation: Situation) -> Link | None:
    """Return a link that skips this exercise if it can't run because PostgreSQL is missing, or else None."""
    checked = situation.status.findings.checked
    if checked is None or not checked.result.checks[0].reason.startswith(NEEDS_SERVER):
        return None
    later_steps = steps_after(situation.progress, checked.exercise.short)
    lesson = next((step.idea for step in later_steps if not step.exercise), None)
    if lesson is None:
        return Link("Return to the course →", "Course", "map")
    return Link(f"Skip to “{lesson.title}”", "Skip", "lesson", lesson)
