"""One table of what comes next. The board and the static site each have their own code for that."""

from pathlib import Path
from typing import NamedTuple

from exercises.course import IDEAS, PART_TWO, PATHS, PAY_ONCE, CourseStep
from exercises.course.progress.progress_file import Progress
from exercises.course.progress.standing import Standing

STEPS = {
    f"{step.exercise}:{step.task}" if step.task else step.exercise or step.idea.lesson: step
    for step in [*PATHS["all"].steps, *map(CourseStep, IDEAS.values())]
}
"""Each step by a name such as "heartbeats" or "your_own_queue:3". The course's come first, in order."""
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
        """Return the done steps. "..NAME" stands for the course up to that step, and "-NAME" takes one back."""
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
            progress.of(PART_TWO).has_used_kit_queue = True
        for step in (STEPS[name] for name in self.names):
            if not step.exercise:
                progress.course.note_finished(step.idea.lesson)
                continue
            state = progress.of(step.exercise)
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
            done.append("exercises/your_queue_grows#from-kit")
        return {"path": self.path, "done": done, "undecided": []}


SAFE = (
    "your_first_real_job leases_and_expiry zombies_and_fencing backoff_and_jitter dead_letters "
    "durability_and_idempotency is_your_job_safe submitting_safely the_queue_you_use_at_work"
)
LESSONS_OF_0_9_0 = " ".join(name for name in IDEAS if name != "your_queue_for_real")
AFTER_PART_ONE = " ".join(
    list(STEPS)[list(STEPS).index("heartbeats") : list(STEPS).index("your_queue_for_real") + 1]
)

CASES = [
    # The map's button
    Case("", "", "start_here"),
    Case("start_here", "", "life_of_a_job"),
    Case("life_of_a_job", "", "your_own_queue:1"),
    Case("..your_own_queue:1", "", "leases_and_expiry"),
    Case("..your_own_queue:3", "", "your_own_queue:pay"),
    Case("..your_own_queue:pay", "", "backoff_and_jitter"),
    Case("..backoff_and_jitter -your_own_queue:pay", "", "your_own_queue:4"),
    Case("..your_own_queue:3 your_own_queue:4", "", "backoff_and_jitter"),
    Case("..your_own_queue:5", "", "your_own_queue:6"),
    Case("..exactly_one_worker -your_own_queue:pay", "", "your_own_queue:8"),
    Case("..your_own_queue:8 -your_own_queue:pay", "", "your_own_queue:pay", ends_part_one=True),
    Case("..your_own_queue:8", "", "heartbeats", ends_part_one=True),
    Case("..heartbeats", "", "your_queue_grows:1"),
    Case("..your_queue_grows:1 -your_own_queue:pay", "", "priorities_and_fairness"),
    Case("..your_queue_grows:6", "", "is_your_job_safe"),
    Case("..newest_wins", "", "submitting_safely"),
    Case("..submitting_safely", "", "skip_locked"),
    Case("..skip_locked", "", "capacity_and_overload"),
    Case("..capacity_and_overload", "", "running_it"),
    Case("..running_it", "", "your_queue_for_real", is_done=True),
    Case("..your_queue_for_real", "", "", is_done=True),
    Case("..your_queue_for_real -priorities_and_fairness", "", "priorities_and_fairness"),
    Case("..your_queue_for_real -your_queue_grows:6", "", "", is_done=True),
    Case(LESSONS_OF_0_9_0, "", "your_queue_for_real", is_done=True),
    Case(f"..your_queue_grows:6 {LESSONS_OF_0_9_0}", "", "your_queue_for_real", is_done=True),
    Case(f"{LESSONS_OF_0_9_0} your_queue_for_real", "", "", is_done=True),
    Case("", "", "your_first_real_job", path="safe"),
    Case("your_first_real_job leases_and_expiry", "", "zombies_and_fencing", path="safe"),
    Case(
        "life_of_a_job leases_and_expiry zombies_and_fencing backoff_and_jitter dead_letters",
        "",
        "redrive",
        path="interview",
    ),
    Case("..your_own_queue:8 redrive", "", "heartbeats", path="interview"),
    Case(SAFE + " charge_and_receipt resumable_import newest_wins", "", "", path="safe", is_done=True),
    # A lesson's last button
    Case("", "start_here", "life_of_a_job"),
    Case("start_here", "life_of_a_job", "your_own_queue:1"),
    Case("", "durability_and_idempotency", "your_own_queue:1"),
    Case("..your_own_queue:2", "dead_letters", "your_own_queue:3"),
    Case("..your_own_queue:3", "zombies_and_fencing", "your_own_queue:pay"),
    Case("..your_own_queue:3", "backoff_and_jitter", "your_own_queue:4"),
    Case("..your_own_queue:8 -your_own_queue:pay", "exactly_one_worker", "heartbeats", ends_part_one=True),
    Case("..your_queue_grows:4", "durability_and_idempotency", "your_queue_grows:5"),
    Case("..newest_wins", "submitting_safely", "skip_locked"),
    Case("..submitting_safely", "skip_locked", "capacity_and_overload"),
    Case("..skip_locked", "capacity_and_overload", "running_it"),
    Case("..capacity_and_overload", "running_it", "your_queue_for_real"),
    Case("..running_it", "your_queue_for_real", "", is_done=True),
    Case("..your_queue_for_real", "zombies_and_fencing", "", is_done=True),
    Case("..your_queue_grows:6", "your_queue_for_real", "is_your_job_safe"),  # the finale's shortcut
    Case("..capacity_and_overload your_queue_for_real", "running_it", "", is_done=True),
    Case("start_here", "your_first_real_job", "life_of_a_job"),
    Case("..dead_letters", "redrive", "your_own_queue:5"),
    Case("..your_queue_for_real", "the_design_round", "", is_done=True),
    Case("", "your_first_real_job", "leases_and_expiry", path="safe"),
    Case("", "life_of_a_job", "leases_and_expiry", path="safe"),
    Case("your_own_queue:1", "leases_and_expiry", "your_own_queue:2", path="safe"),
    Case("your_first_real_job", "the_queue_you_use_at_work", "leases_and_expiry", path="safe"),
    # Part two from the kit's queue
    Case("kit", "", "heartbeats"),
    Case("kit heartbeats", "", "your_queue_grows:1"),
    Case("kit ..zombies_and_fencing heartbeats your_queue_grows:1", "", "priorities_and_fairness"),
    Case(
        "kit ..your_own_queue:3 heartbeats your_queue_grows:1 priorities_and_fairness", "", "your_queue_grows:2"
    ),
    Case("kit", "heartbeats", "your_queue_grows:1"),
    Case("kit", "durability_and_idempotency", "your_queue_grows:1"),
    Case("kit", "start_here", "life_of_a_job"),
    Case("kit start_here", "leases_and_expiry", "your_own_queue:1"),
    Case(f"kit {AFTER_PART_ONE}", "", "", is_done=True),
    Case(f"kit {AFTER_PART_ONE} -your_queue_for_real", "your_queue_for_real", "", is_done=True),
    Case("kit ..your_own_queue:8 -exactly_one_worker", "", "exactly_one_worker"),
    Case("kit your_first_real_job", "", "leases_and_expiry", path="safe"),
]
