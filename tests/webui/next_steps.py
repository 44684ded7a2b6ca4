"""One table of what comes next. The board and the static site each have their own code for that."""

from pathlib import Path
from typing import NamedTuple

from exercises.course import IDEAS, PATHS, PAY_ONCE, QUEUE_IDS, CourseStep
from exercises.grader.judging.catalogue import find
from exercises.grader.progress.progress_file import Progress
from exercises.grader.progress.standing import Standing

STEPS = {
    f"{step.exercise}:{step.task}" if step.task else step.exercise or step.idea.number: step
    for step in [*PATHS["all"].steps, *map(CourseStep, IDEAS.values())]
}
"""Each step by a short name, such as "02b", "ex18:3" or "ex14". The course's come first, in order."""
FROM_KIT = "kit"
"""At the start of a case's `done`: part two began as the kit's queue."""


class Case(NamedTuple):
    """What is `done`, the lesson that ends now if any, and the step that follows; "" at the end."""

    done: str
    after: str
    expected: str
    path: str = "all"
    is_done: bool = False
    ends_part_one: bool = False

    @property
    def names(self):
        """Return the done steps. "..03" stands for the course up to that step, and "-00" takes one back."""
        names = []
        for word in self.done.removeprefix(FROM_KIT).split():
            if word.startswith(".."):
                names += list(STEPS)[: list(STEPS).index(word[2:]) + 1]
            elif word.startswith("-"):
                names.remove(word[1:])
            else:
                names.append(word)
        return names

    @property
    def expected_key(self):
        return STEPS[self.expected].key if self.expected else ""

    def on_a_board(self):
        progress = Progress(Path(), course=Standing(self.path))
        if self.done.startswith(FROM_KIT):
            progress.of(QUEUE_IDS["ex19"]).has_used_kit_queue = True
        for step in (STEPS[name] for name in self.names):
            if not step.exercise:
                progress.course.note_finished(step.idea.number)
                continue
            state = progress.of(QUEUE_IDS.get(step.exercise) or find(step.exercise).id)
            if step.task == PAY_ONCE:
                state.has_paid_once = True
            elif step.task and f"{step.exercise}:{step.task + 1}" in STEPS:
                state.open_task = step.task + 1
            else:
                state.passed = state.has_passed = True
        return progress

    def on_a_site(self):
        done = [STEPS[name].key for name in self.names]
        if self.done.startswith(FROM_KIT):
            done.append("exercises/ex19#from-kit")
        return {"path": self.path, "done": done, "undecided": []}


SAFE = "01b 02 03 04 05 08 08b 08c 12"
LESSONS_OF_0_9_0 = " ".join(number for number in IDEAS if number != "14")
AFTER_PART_ONE = " ".join(list(STEPS)[list(STEPS).index("02b") : list(STEPS).index("14") + 1])

CASES = [
    # The map's button
    Case("", "", "00"),
    Case("00", "", "01"),
    Case("01", "", "ex18:1"),
    Case("..ex18:1", "", "02"),
    Case("..ex18:3", "", "ex18:pay"),
    Case("..ex18:pay", "", "04"),
    Case("..04 -ex18:pay", "", "ex18:4"),
    Case("..ex18:3 ex18:4", "", "04"),
    Case("..ex18:5", "", "ex18:6"),
    Case("..06 -ex18:pay", "", "ex18:8"),
    Case("..ex18:8 -ex18:pay", "", "ex18:pay", ends_part_one=True),
    Case("..ex18:8", "", "02b", ends_part_one=True),
    Case("..02b", "", "ex19:1"),
    Case("..ex19:1 -ex18:pay", "", "07"),
    Case("..ex19:6", "", "08b"),
    Case("..ex16", "", "08c"),
    Case("..08c", "", "09"),
    Case("..09", "", "10"),
    Case("..10", "", "11"),
    Case("..11", "", "14", is_done=True),
    Case("..14", "", "", is_done=True),
    Case("..14 -07", "", "07"),
    Case("..14 -ex19:6", "", "", is_done=True),
    Case(LESSONS_OF_0_9_0, "", "14", is_done=True),
    Case(f"..ex19:6 {LESSONS_OF_0_9_0}", "", "14", is_done=True),
    Case(f"{LESSONS_OF_0_9_0} 14", "", "", is_done=True),
    Case("", "", "01b", path="safe"),
    Case("01b 02", "", "03", path="safe"),
    Case("01 02 03 04 05", "", "05b", path="interview"),
    Case("..ex18:8 05b", "", "02b", path="interview"),
    Case(SAFE + " ex14 ex15 ex16", "", "", path="safe", is_done=True),
    # A lesson's last button
    Case("", "00", "01"),
    Case("00", "01", "ex18:1"),
    Case("", "08", "ex18:1"),
    Case("..ex18:2", "05", "ex18:3"),
    Case("..ex18:3", "03", "ex18:pay"),
    Case("..ex18:3", "04", "ex18:4"),
    Case("..ex18:8 -ex18:pay", "06", "02b", ends_part_one=True),
    Case("..ex19:4", "08", "ex19:5"),
    Case("..ex16", "08c", "09"),
    Case("..08c", "09", "10"),
    Case("..09", "10", "11"),
    Case("..10", "11", "14"),
    Case("..11", "14", "", is_done=True),
    Case("..14", "03", "", is_done=True),
    Case("..ex19:6", "14", "08b"),  # the finale's shortcut
    Case("..10 14", "11", "", is_done=True),
    Case("00", "01b", "01"),
    Case("..05", "05b", "ex18:5"),
    Case("..14", "13", "", is_done=True),
    Case("", "01b", "02", path="safe"),
    Case("", "01", "02", path="safe"),
    Case("ex18:1", "02", "ex18:2", path="safe"),
    Case("01b", "12", "02", path="safe"),
    # Part two from the kit's queue
    Case("kit", "", "02b"),
    Case("kit 02b", "", "ex19:1"),
    Case("kit ..03 02b ex19:1", "", "07"),
    Case("kit ..ex18:3 02b ex19:1 07", "", "ex19:2"),
    Case("kit", "02b", "ex19:1"),
    Case("kit", "08", "ex19:1"),
    Case("kit", "00", "01"),
    Case("kit 00", "02", "ex18:1"),
    Case(f"kit {AFTER_PART_ONE}", "", "", is_done=True),
    Case(f"kit {AFTER_PART_ONE} -14", "14", "", is_done=True),
    Case("kit ..ex18:8 -06", "", "06"),
    Case("kit 01b", "", "02", path="safe"),
]
