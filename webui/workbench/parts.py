"""What differs between the pages of part one, part two and any other exercise. The templates never ask."""

from collections.abc import Sequence
from functools import cache, partial
from typing import NamedTuple

from exercises.course import (
    FINALE,
    OWN_QUEUE_ID,
    PART_TWO_ID,
    PAY_ONCE,
    PAY_ONCE_FOLLOWS,
    Idea,
    idea_for_task,
    idea_of,
)
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.catalogue import EXERCISES, Exercise, load
from webui.workbench.given_types import GivenType
from webui.workbench.revisions import Revision
from webui.workbench.scenes import pay_once
from webui.workbench.scenes.part_one import PATIENT_POLICY, SCENES, record, record_scene
from webui.workbench.scenes.part_two.recording import record_step
from webui.workbench.scenes.paying import PayingWorld
from webui.workbench.scenes.race import RaceFrame, record_race
from webui.workbench.scenes.world import STARTING_FRAME, Caption, Frame

FREE_PLAY = "play"


@cache
def own_queue() -> Exercise:
    """Return the kit's ex18, even if a teacher's exercise has taken its number."""
    return load(EXERCISES / OWN_QUEUE_ID)


class ExtraStep(NamedTuple):
    """A step that is no task: its name in an address, and the words on its tab."""

    name: str
    sign: str
    label: str
    title: str


class Part:
    """An exercise outside the learner's own queue, which has still figures instead of scenes.

    Attributes:
        has_scenes: Whether workers run on the answer.
        is_a_copy: Whether the answer begins as a copy of part one.
        last_step: The step with the part's last screen, to which the last task leads.
        all_pass: The verdict on the last task's page; empty if that is like any other task's.
        invitation: The caption before the learner has a file.
    """

    has_scenes = False
    is_a_copy = False
    extra_steps: tuple[ExtraStep, ...] = ()
    last_step = ""
    body_classes = "workbench"
    picture_template = "workbench/outcome.html"
    crumb = ("Exercises", "course.all_exercises")
    all_pass = "All tasks pass"  # noqa: S105  a verdict
    invitation = Caption("")
    start_button = ("start", "Create my file")
    starter_name = "Starter code"

    def __init__(self, exercise: Exercise) -> None:
        self.exercise = exercise

    @property
    def name_in_addresses(self) -> str | None:
        """How the page's addresses name the exercise."""
        return self.exercise.short

    @property
    def steps(self) -> list[str]:
        """What an address can name: the tasks' numbers, and the extra steps."""
        return [str(task.number) for task in self.exercise.tasks] + [step.name for step in self.extra_steps]

    def lesson_of(self, task: int) -> Idea | None:  # noqa: ARG002
        """Return the lesson to link beside a task's text."""
        return None if self.exercise.is_own else idea_of(self.exercise.short)

    def shown_types(self, types: Sequence[GivenType]) -> Sequence[GivenType]:
        """Return the given types to list below a task's result."""
        return types


class PartWithScenes(Part):
    """A part of the learner's own queue."""

    has_scenes = True
    picture_template = "workbench/playing.html"
    crumb = ("Course", "course.home")

    def lesson_of(self, task: int) -> Idea | None:
        """Only a lesson's first task links to it."""
        idea = idea_for_task(task, self.exercise.short)
        return idea if task == idea.tasks_of(self.exercise.short)[0] else None

    def frames(self, revision: Revision, answer: Answer, step: str) -> list[Frame] | None:
        """Return the frames of a step's scene; None while they're being recorded."""
        raise NotImplementedError

    def waiting_frame(self, step: str) -> Frame:  # noqa: ARG002
        """Return what to show until then."""
        return STARTING_FRAME

    def replays_presses(self, step: str) -> bool:  # noqa: ARG002
        """Return whether a save replays the buttons that the learner has pressed in this step."""
        return True


class PartOne(PartWithScenes):
    """The kit's ex18."""

    extra_steps = (
        ExtraStep(PAY_ONCE, "$", "pay once", "Pay once"),
        ExtraStep(FREE_PLAY, "▶", "free play", "Free play"),
    )
    last_step = PAY_ONCE
    all_pass = "You've built a job queue"  # noqa: S105  a verdict
    invitation = Caption(
        "Three workers are waiting for your queue.", "In eight tasks, you'll build the queue in a single file."
    )

    @property
    def name_in_addresses(self) -> None:
        """An address without an exercise means this one."""
        return None

    @property
    def steps(self) -> list[str]:
        """The step "Pay once" comes as soon as the queue has tokens."""
        numbers = [str(task.number) for task in self.exercise.tasks]
        return [*numbers[:PAY_ONCE_FOLLOWS], PAY_ONCE, *numbers[PAY_ONCE_FOLLOWS:], FREE_PLAY]

    def frames(self, revision: Revision, answer: Answer, step: str) -> list[Frame] | None:
        """The last task shows a race, which the checks have to find first."""
        if step == PAY_ONCE:
            scene = partial(record_scene, self.exercise, answer, pay_once.pay_once, PayingWorld, PATIENT_POLICY)
            return revision.once("pay", scene)
        if int(step) in SCENES:
            return revision.once(f"scene {step}", partial(record, self.exercise, answer, int(step)))
        if checked := revision.checked():
            return revision.once("race", partial(record_race, self.exercise, answer, checked.result))
        return None

    def waiting_frame(self, step: str) -> Frame:
        """A race has no workers."""
        is_race = step != PAY_ONCE and int(step) not in SCENES
        return RaceFrame(Caption("Looking for a race condition…")) if is_race else STARTING_FRAME

    def replays_presses(self, step: str) -> bool:
        """A task's scene has only one button."""
        return step == PAY_ONCE


class PartTwo(PartWithScenes):
    """The kit's ex19."""

    is_a_copy = True
    extra_steps = (ExtraStep(FINALE, "★", "a bad day", "Finale: a bad day"),)
    last_step = FINALE
    body_classes = "workbench part-two"
    all_pass = ""
    invitation = Caption("Part two starts from a copy of your queue.", "Your file from part one won't change.")
    start_button = ("copy", "Copy my queue")
    starter_name = "A new copy of part one"

    def shown_types(self, types: Sequence[GivenType]) -> Sequence[GivenType]:  # noqa: ARG002
        """The learner knows them by now, and the lanes need their room."""
        return ()

    def frames(self, revision: Revision, answer: Answer, step: str) -> list[Frame] | None:
        """In the finale, the workers use the learner's `pay`, from either part."""

        def record_frames() -> list[Frame]:
            part_one = Answer(revision.content.part_one, answer.path.with_name(f"{OWN_QUEUE_ID}.py"))
            paying = pay_once.with_own_pay(answer, part_one) if step == FINALE else None
            return record_step(self.exercise, answer, step, paying)

        return revision.once(f"scene {step}", record_frames)


def part_of(exercise: Exercise) -> Part:
    """Return an exercise's part. A teacher's exercise has still figures, even with the kit's number."""
    parts = {EXERCISES / OWN_QUEUE_ID: PartOne, EXERCISES / PART_TWO_ID: PartTwo}
    return parts.get(exercise.folder, Part)(exercise)
