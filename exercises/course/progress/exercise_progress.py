"""A learner's progress in one exercise, and how to read it from untrusted JSON.

progress_file.py stores an `ExerciseProgress` under its fields' names, so renaming a field would lose what
learners have saved.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, fields
from typing import Any

# Limits on what a progress file can hold. A field beyond its limit is ignored.
MAX_POINTS = 100_000
MAX_SECONDS = 2**40
MAX_MINUTES = 7 * 24 * 60
MAX_HINT_COUNTS = 50  # entries in `hints`; each new version of an answer can add one
MAX_FINDING_LINES = 20
MAX_HINTS_SHOWN = 20  # for one diagnosis
MAX_MISTAKES_MET = 200  # entries in `met`
MAX_TEXT_CHARS = 20_000  # characters


@dataclass(slots=True)
class ExerciseProgress:
    """A learner's progress in one exercise.

    Attributes:
        points: The score of the last check.
        best: The best score so far.
        possible: The exercise's full score.
        passed: Whether the last check passed.
        answer: A hash of the source that was checked last.
        check: The check that the last report explained.
        verdict: That check's verdict.
        finding: A short summary of that check's failure.
        misconception: The id of the diagnosed mistake.
        hints: How many hints were shown, for each misconception in each version of the answer.
        clock: When the timer of a challenge was started, in seconds since the epoch.
        in_time: The points reached within the time limit.
        took: The seconds from the timer's start to the pass.
        met: The misconceptions diagnosed and the failed checks reported so far.
        has_passed: Whether an answer once passed every check that the exercise had then.
        no_hints: Whether the timer was started for a rehearsal.
        minutes: The time limit, if the learner chose one.
        task_shown: The furthest task that the learner was shown.
        open_task: The first task that didn't pass in the last check that could run the file; else 0.
        way_on: What to try after that check, if no hint helps.
        has_paid_once: Whether the learner's own queue has passed the step "Pay once".
        undecided_tasks: The tasks that lacked only races which a browser couldn't decide, until they pass.
        is_pay_outdated: Whether `pay` has changed or failed since "Pay once" last passed.
        passed_pay: A hash of the `pay` that passed then.
        has_used_kit_queue: Whether an answer to part two has ever begun as the kit's finished queue.
    """

    points: int = 0
    best: int = 0
    possible: int = 0
    passed: bool = False
    answer: str = ""
    check: str | None = None
    verdict: str = ""
    finding: list[str] = field(default_factory=list)
    misconception: str | None = None
    hints: dict[str, int] = field(default_factory=dict)
    clock: int | None = None
    in_time: int = 0
    took: int | None = None
    met: list[str] = field(default_factory=list)
    has_passed: bool = False
    no_hints: bool = False
    minutes: int = 0
    task_shown: int = 1
    open_task: int = 0
    way_on: list[str] = field(default_factory=list)
    has_paid_once: bool = False
    undecided_tasks: list[int] = field(default_factory=list)
    is_pay_outdated: bool = False
    passed_pay: str = ""
    has_used_kit_queue: bool = False

    def __post_init__(self) -> None:
        """Derive `has_passed` from the scores, since older progress files lack it."""
        self.has_passed = self.has_passed or 0 < self.possible <= self.best

    def record_mistakes(self, *names: str) -> None:
        """Remember that the learner has made these mistakes or failed these checks.

        The names are appended to `self.met`, without duplicates.
        """
        self.met = list(dict.fromkeys([*self.met, *names]))[:MAX_MISTAKES_MET]

    @property
    def shown(self) -> int:
        """The number of hints shown for the last diagnosed mistake."""
        return self.hints.get(self._hint_key, 0)

    def increment_hints_shown(self, top: int) -> None:
        """Count one more hint as shown for the last diagnosed mistake, up to a count of `top`."""
        self.hints[self._hint_key] = min(self.shown + 1, top)
        while len(self.hints) > MAX_HINT_COUNTS:
            oldest = next(iter(self.hints))
            del self.hints[oldest]

    @property
    def _hint_key(self) -> str:
        """The key in `hints` for the last diagnosed mistake in the last checked answer."""
        return f"{self.misconception} in {self.answer}"


def read_progress(saved: Any, wanted: tuple[str, ...]) -> tuple[ExerciseProgress, list[str]]:
    """Build an `ExerciseProgress` from those `wanted` fields of untrusted JSON that are valid.

    Also return the names of the invalid fields.

    >>> state, ignored = read_progress({"points": 3, "best": "x"}, ("points", "best"))
    >>> state.points, state.best, ignored
    (3, 0, ['best'])
    """
    if not isinstance(saved, dict):
        return ExerciseProgress(), ["all"]
    valid = {}
    ignored = []
    for name in wanted:
        if name not in saved and name in OPTIONAL_FIELDS:
            continue
        if name in saved and IS_VALID[name](saved[name]):
            valid[name] = saved[name]
        else:
            ignored.append(name)
    return ExerciseProgress(**valid), ignored


def _is_valid_score(saved: object) -> bool:
    return type(saved) is int and 0 <= saved <= MAX_POINTS


def _is_seconds_or_none(saved: object) -> bool:
    return saved is None or (type(saved) is int and 0 <= saved <= MAX_SECONDS)


def _is_text(saved: object) -> bool:
    return isinstance(saved, str) and len(saved) <= MAX_TEXT_CHARS


def _is_text_or_none(saved: object) -> bool:
    return saved is None or _is_text(saved)


def _is_list_of_lines(saved: object) -> bool:
    return isinstance(saved, list) and len(saved) <= MAX_FINDING_LINES and all(_is_text(line) for line in saved)


def _is_list_of_names(saved: object) -> bool:
    return isinstance(saved, list) and len(saved) <= MAX_MISTAKES_MET and all(_is_text(name) for name in saved)


def _is_hint_count_dict(saved: object) -> bool:
    if not isinstance(saved, dict) or len(saved) > MAX_HINT_COUNTS:
        return False
    return all(type(shown) is int and 1 <= shown <= MAX_HINTS_SHOWN for shown in saved.values())


# Each field of `ExerciseProgress` needs an entry here. A new one also belongs in `OPTIONAL_FIELDS`.
IS_VALID: dict[str, Callable[[object], bool]] = {
    "points": _is_valid_score,
    "best": _is_valid_score,
    "possible": _is_valid_score,
    "passed": lambda saved: isinstance(saved, bool),
    "answer": _is_text,
    "check": _is_text_or_none,
    "verdict": _is_text,
    "finding": _is_list_of_lines,
    "misconception": _is_text_or_none,
    "hints": _is_hint_count_dict,
    "clock": _is_seconds_or_none,
    "in_time": _is_valid_score,
    "took": _is_seconds_or_none,
    "met": _is_list_of_names,
    "has_passed": lambda saved: isinstance(saved, bool),
    "no_hints": lambda saved: isinstance(saved, bool),
    "minutes": lambda saved: type(saved) is int and 0 <= saved <= MAX_MINUTES,
    "task_shown": lambda saved: type(saved) is int and 1 <= saved <= MAX_POINTS,
    "open_task": _is_valid_score,
    "way_on": _is_list_of_lines,
    "has_paid_once": lambda saved: isinstance(saved, bool),
    "passed_pay": _is_text,
    "has_used_kit_queue": lambda saved: isinstance(saved, bool),
    "is_pay_outdated": lambda saved: isinstance(saved, bool),
    "undecided_tasks": lambda saved: isinstance(saved, list) and all(map(_is_valid_score, saved)),
}
# Older files lack these, so a file without them isn't damaged.
OPTIONAL_FIELDS = {
    "clock",
    "in_time",
    "took",
    "met",
    "has_passed",
    "no_hints",
    "minutes",
    "task_shown",
    "open_task",
    "way_on",
    "has_paid_once",
    "undecided_tasks",
    "is_pay_outdated",
    "passed_pay",
    "has_used_kit_queue",
}
SCORE_FIELDS = ("points", "best", "possible", "passed")
ALL_FIELDS = tuple(declared.name for declared in fields(ExerciseProgress))
