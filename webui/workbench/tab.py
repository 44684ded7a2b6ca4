"""A browser's tab at one step of a workbench: makes the move in its form, and returns what it shows next.

While a scene plays or a check runs, the form posts a "tick" five times a second. A still page posts "watch"
once a second, with the *stamp* of what it shows, and gets no content unless that has changed.
"""

import math
import secrets
from dataclasses import dataclass, field
from typing import Any

from exercises.course import PAY_ONCE, idea_for_task, idea_of
from exercises.grader import ExerciseError
from exercises.grader.checking import Checked, now
from exercises.grader.judging.answers import LARGEST_ANSWER_BYTES
from exercises.grader.judging.catalogue import Task
from exercises.grader.judging.stubs import first_method
from exercises.grader.progress import challenge
from exercises.grader.progress.outlook import after_pass, lesson_before_task, steps_after
from exercises.grader.progress.progress_file import Progress, mark
from exercises.grader.reports import tasks
from jobqueue.display.markup import excerpt
from webui.front.picture import IN_DEAD
from webui.front.workers import TICK
from webui.reading.prose import coloured
from webui.workbench import pay_once, texts
from webui.workbench.bench import FREE_PLAY, Workbench
from webui.workbench.editing import ChangedElsewhereError
from webui.workbench.free_play import GOALS, MINUTE
from webui.workbench.given_types import types_of
from webui.workbench.part_two import bad_day
from webui.workbench.part_two.picture import grown_picture_of
from webui.workbench.part_two.recording import FINALE
from webui.workbench.paying import key_words
from webui.workbench.picture import picture_of
from webui.workbench.playback import Form, Playback, after_move, number_in
from webui.workbench.plays import MOST_PRESSES, PlayState
from webui.workbench.race import RaceFrame
from webui.workbench.revisions import Revision
from webui.workbench.scenes import SCENES
from webui.workbench.world import STARTING_FRAME, Caption, Frame

View = dict[str, Any]
"""The variables of the templates in `templates/workbench/`."""

_PAGE_KINDS = {PAY_ONCE: "workbench last-step", FREE_PLAY: "front-page free-play"}  # the classes of the body
_ALL_BUTTONS = 99


@dataclass(frozen=True)
class Tab:
    """One request of a tab. `step` is one of the bench's. A tab `in_cell` stands beside a notebook's cell."""

    bench: Workbench
    step: str
    form: Form = field(default_factory=dict)
    in_cell: bool = False

    def first_view(self) -> View:
        """Return what the tab shows before its first move. It runs no code, and changes nothing."""
        return self._view(None, self._play(None))

    def move(self) -> View | None:
        """Notice a save, and make the form's move. Return the next view; None if the last one still holds."""
        try:
            return self._move()
        except (ExerciseError, OSError) as problem:
            return self._without_an_answer(str(problem))

    def _move(self) -> View | None:
        move = self.form.get("move")
        self.bench.check_part_one()
        if move == "start":
            self.bench.begin()
        stub_problem = self.form.get("stub_problem", "")
        if move == "add-pay" and self.bench.file.path.exists():
            stub_problem = self._add_pay()
        revision = self.bench.revision(in_cell=self.in_cell, again=move in {"start", "check"})
        if revision is None:
            return self._without_an_answer(self.form.get("problem", ""))

        state = revision.state
        stamp = self._stamp(state)
        if self._has_seen(stamp):
            return None
        view = self._view(revision, self._play(revision))
        # Work that has ended since the stamp can be missing from this view.
        is_settled = not revision.is_working and revision.state == state
        return view | {"stamp": stamp, "is_settled": is_settled, "stub_problem": stub_problem}

    def _without_an_answer(self, problem: str) -> View | None:
        stamp = self._stamp(f"{problem} {self.bench.waits_for_part_one()} {self.bench.is_part_one_unchecked()}")
        if self._has_seen(stamp):
            return None
        return self.first_view() | {"stamp": stamp, "is_settled": True, "problem": problem}

    def _add_pay(self) -> str:
        """Add the stub for a page without the editor. Return why that has failed, if it has."""
        try:
            self.bench.add_pay(self.bench.open())
        except ChangedElsewhereError:
            return "Something else has just changed your file. Press the button again."
        except (ExerciseError, OSError) as problem:
            return f"Your file is unchanged. {problem}"
        return ""

    def _stamp(self, state: str) -> str:
        """Return a hash of what can change a still page: the answer's state, the progress and a timer."""
        progress = self.bench.progress()
        return mark(ascii([state, progress, self._clock_note(progress)]).encode())

    def _has_seen(self, stamp: str) -> bool:
        return self.form.get("move") == "watch" and self.form.get("stamp") == stamp

    # -- the moves in a scene -----------------------------------------------------------------------------

    def _play(self, revision: Revision | None) -> View:
        """Make the move in this step's scene, and return that scene's variables."""
        if not self.bench.has_scenes:
            return {}
        if self.step == FREE_PLAY:
            return self._play_freely(revision)
        if self.step == PAY_ONCE:
            # Somebody who comes back has pressed each button already.
            has_paid_once = self.bench.progress().of(self.bench.exercise.id).has_paid_once
            pressed = number_in(self.form, "pressed", _ALL_BUTTONS if has_paid_once else 0)
            return self._play_back(
                revision, revision.pay_frames() if revision else None, STARTING_FRAME, pressed
            )
        if self.bench.is_part_two:
            frames = revision.part_two_frames(self.step) if revision else None
            return self._play_back(revision, frames, STARTING_FRAME, number_in(self.form, "pressed", 0))
        task = int(self.step)
        waiting = STARTING_FRAME if task in SCENES else RaceFrame(Caption("Looking for a race…"))
        return self._play_back(revision, revision.frames(task) if revision else None, waiting)

    def _play_back(
        self, revision: Revision | None, frames: list[Frame] | None, waiting: Frame, pressed: int | None = None
    ) -> View:
        """Move in a recorded scene. Until its `frames` are there, it shows the frame `waiting`."""
        scene_id = revision.id if revision and frames else ""
        frames = frames or [waiting]
        playback = Playback(pressed=pressed)
        if revision and scene_id and scene_id == self.form.get("scene"):
            playback = after_move(self.form, frames, pressed)
            self.bench.note_played(revision, frames[playback.position])
        return {
            "scene_id": scene_id,
            "frames": frames,
            **playback._asdict(),
            **grown_picture_of(frames, playback.position),
        }

    def _play_freely(self, revision: Revision | None) -> View:
        plays = self.bench.plays
        name = self.form.get("scene") or secrets.token_hex(8)
        move = self.form.get("move", "")
        state = plays.named(name).move(self.bench.exercise, revision, move) if revision else PlayState()

        followed = self.form.get("followed", "")
        if move.startswith("show "):
            followed = "" if move == f"show {followed}" else move.removeprefix("show ")
        return {
            "goals": GOALS,
            "reached": set(plays.goals),
            "play": state,
            "has_presses_left": state.is_replaying or state.presses < MOST_PRESSES,
            "seconds_left": math.ceil((MINUTE - state.frame.now) / 1000),
            "scene_id": name,
            "frames": [state.frame],
            **Playback(0, state.is_paused, state.frame.views.get(followed), None, state.is_replaying)._asdict(),
            **picture_of([state.frame], 0, IN_DEAD),
        }

    # -- the view -----------------------------------------------------------------------------------------

    def _view(self, revision: Revision | None, scene: View) -> View:
        bench = self.bench
        exercise = bench.exercise
        checked = revision.checked() if revision else None  # before the verdicts, which are complete by then
        open_tasks = revision.open_tasks() if revision else {task.number for task in exercise.tasks}
        progress = bench.progress()
        if self.step == PAY_ONCE:
            step = self._last_step()
        elif self.step == FREE_PLAY:
            step = {"task": exercise.tasks[0], "first_method": "pay"}
        elif self.step == FINALE:
            step = self._finale()
        else:
            step = self._task(revision, checked, progress)

        return {
            "exercise": exercise,
            "has_scenes": bench.has_scenes,
            "is_part_two": bench.is_part_two,
            "waits_for_part_one": bench.waits_for_part_one(),
            "is_part_one_unchecked": bench.is_part_one_unchecked(),
            "named": None if bench.is_part_one else exercise.short,  # in the page's addresses
            "step": self.step,
            "kind": _PAGE_KINDS.get(self.step, "workbench part-two" if bench.is_part_two else "workbench"),
            "is_bare": self.in_cell,
            "file": bench.file,
            "has_file": bench.file.path.exists() and not bench.is_unbegun(),
            "most_bytes": LARGEST_ANSWER_BYTES,
            "revision": revision,
            "main_output": revision.main_output() if revision else None,
            "checked": checked,
            "verdicts": dict(revision.verdicts) if revision else {},
            "open_tasks": open_tasks,
            "undecided_tasks": revision.undecided_tasks() if revision else set(),
            "earned_tasks": bench.earned_tasks(),
            "has_paid_once": progress.of(exercise.id).has_paid_once,
            "later_steps": steps_after(progress, exercise.short),
            "clock_note": self._clock_note(progress),
            "tick": TICK,
            "coloured": coloured,
            "excerpt": excerpt,
            "sentence": texts.sentence,
            "what_happened": texts.what_happened,
            **step,
            **scene,
        }

    def _task(self, revision: Revision | None, checked: Checked | None, progress: Progress) -> View:
        exercise = self.bench.exercise
        task = self._shown_task(checked)
        following = next((later for later in exercise.tasks if later.number > task.number), None)
        shows_example = "example" in self.form or self.form.get("move") == "example"
        view: View = {
            "task": task,
            "following_task": following,
            "rules": texts.rules(exercise, task.number, checked),
            "reference": texts.reference(exercise),
            "example": coloured(tasks.runnable_example(exercise, task.number).rstrip()),
            "shows_example": shows_example,
            "example_output": revision.example_output(task.number) if revision and shows_example else None,
            "types": revision.types if revision else types_of(exercise),
            "first_method": first_method(exercise, task),
        }
        if self.bench.is_part_two:
            view["types"] = []  # the learner knows them by now, and the lanes need their room
        if self.bench.has_scenes:
            idea = idea_for_task(task.number, exercise.short)
            view["idea"] = idea if task.number == idea.tasks_of(exercise.short)[0] else None
            if following:
                view["next_lesson"] = lesson_before_task(progress, following.number, exercise.short)
        else:
            view["idea"] = None if exercise.is_own else idea_of(exercise.short)
            view["figure"] = revision.figure(task.number) if revision else None
            view["after_pass"] = after_pass(progress, exercise) if checked and checked.result.passed else None
        return view

    def _shown_task(self, checked: Checked | None) -> Task:
        """Return the step's task. A text that is read as a whole has one page, which follows the report."""
        exercise = self.bench.exercise
        number = int(self.step)
        if checked and not exercise.task_by_task:
            reported = checked.result.reported_check
            number = reported.task if reported else exercise.tasks[-1].number
        return next(task for task in exercise.tasks if task.number == number)

    def _last_step(self) -> View:
        return {
            "task": self.bench.exercise.tasks[pay_once.TOKENS_TASK - 1],
            "rules": texts.rules_of_last_step(self.bench.exercise),
            "first_method": "pay",
            "types": [pay_once.LEASE],
            "stub": pay_once.STUB,
            "promises": pay_once.PARTS,
            "pay_hints": pay_once.HINTS,
            "cures": pay_once.CURES,
            "key_words": key_words,
        }

    def _finale(self) -> View:
        return {
            "task": self.bench.exercise.tasks[-1],
            "is_finale": True,
            "first_method": "pay",
            "troubles": bad_day.TROUBLES,
            "outcome_titles": bad_day.OUTCOME_TITLES,
        }

    def _clock_note(self, progress: Progress) -> str:
        exercise = self.bench.exercise
        return challenge.words(progress.of(exercise.id), exercise, now())
