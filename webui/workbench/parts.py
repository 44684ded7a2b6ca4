"""What differs between the pages of part one, part two and any other exercise. The templates never ask."""

from functools import cache

from exercises.course import (
    FINALE,
    OWN_QUEUE_ID,
    PART_TWO_ID,
    PAY_ONCE,
    Idea,
    idea_for_task,
    idea_of,
)
from exercises.grader.judging.catalogue import EXERCISES, Exercise, load
from webui.workbench.scenes.world import Caption


@cache
def own_queue() -> Exercise:
    """Return the kit's ex18, even if a teacher's exercise has taken its number."""
    return load(EXERCISES / OWN_QUEUE_ID)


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

    def lesson_of(self, task: int) -> Idea | None:  # noqa: ARG002
        """Return the lesson to link beside a task's text."""
        return None if self.exercise.is_own else idea_of(self.exercise.short)


class PartWithScenes(Part):
    """A part of the learner's own queue."""

    has_scenes = True
    picture_template = "workbench/playing.html"
    crumb = ("Course", "course.home")

    def lesson_of(self, task: int) -> Idea | None:
        """Only a lesson's first task links to it."""
        idea = idea_for_task(task, self.exercise.short)
        return idea if task == idea.tasks_of(self.exercise.short)[0] else None


class PartOne(PartWithScenes):
    """The kit's ex18."""

    last_step = PAY_ONCE
    all_pass = "You've built a job queue"  # noqa: S105  a verdict
    invitation = Caption(
        "Three workers are waiting for your queue.", "In eight tasks, you'll build the queue in a single file."
    )

    @property
    def name_in_addresses(self) -> None:
        """An address without an exercise means this one."""
        return None


class PartTwo(PartWithScenes):
    """The kit's ex19."""

    is_a_copy = True
    last_step = FINALE
    body_classes = "workbench part-two"
    all_pass = ""
    invitation = Caption("Part two starts from a copy of your queue.", "Your file from part one won't change.")
    start_button = ("copy", "Copy my queue")
    starter_name = "A new copy of part one"


def part_of(exercise: Exercise) -> Part:
    """Return an exercise's part. A teacher's exercise has still figures, even with the kit's number."""
    parts = {EXERCISES / OWN_QUEUE_ID: PartOne, EXERCISES / PART_TWO_ID: PartTwo}
    return parts.get(exercise.folder, Part)(exercise)
