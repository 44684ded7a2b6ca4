"""Code that only learners' copies of older lessons use.

Readers of the current lessons can skip this folder.

    cells.json          the code cells of rewritten lessons, which cell_errors.py compares with
    keyed_questions.py  the questions of release 056418b
    own_function.py     `own`: checks a function that a learner writes in a cell
    logs.py             `facts`, `same` and others that read a log
    pictures.py         `parts`, `tiles` and other pictures
    l08b_ledger.py      a cache and a database for the crash test
    l09_speed.py        claims per second, and bloat
    l11_night.py        a queue that runs through a night, and its numbers

`import lesson` calls `add_compatibility_aliases`, so the modules and classes that learners read stay free of
old names.
`tests/released/` runs the old lessons.
"""

from jobqueue import JobQueue
from jobqueue.released import keep_old_names
from lesson.display import Shown
from lesson.props.l09_sessions import Sessions
from lesson.questions import Box, Quiz
from lesson.released.keyed_questions import KeyedBox, KeyedQuiz, compare
from lesson.released.l08b_ledger import Cache, shop_database, verdict
from lesson.released.l09_speed import CLAIMS, claims_per_second, pages, recorded_claims
from lesson.released.l11_night import night
from lesson.released.logs import Fact, done_by, facts, got, same
from lesson.released.own_function import own
from lesson.released.pictures import parts, rounds, slow_report, story_link, tiles, two_requests

__all__ = [
    "CLAIMS",
    "Cache",
    "Fact",
    "add_compatibility_aliases",
    "compare",
    "done_by",
    "facts",
    "got",
    "night",
    "own",
    "parts",
    "recorded_claims",
    "rounds",
    "same",
    "shop_database",
    "slow_report",
    "story_link",
    "tiles",
    "two_requests",
    "verdict",
]

_FORMER_MODULES = (
    "charts",
    "drawings",
    "references",
    "views",
    "props.l00_pictures",
    "props.l08b_shop",
    "props.l09_recording",
)
"""The modules that had some of these names."""
_MOVED_WHOLE = {
    "lesson.keyed_questions": "lesson.released.keyed_questions",
    "lesson.own_function": "lesson.released.own_function",
    "lesson.props.l11_night": "lesson.released.l11_night",
}
_OLD_STYLE_CLASSES: dict[type[Box], type[Box]] = {Box: KeyedBox, Quiz: KeyedQuiz}


def add_compatibility_aliases() -> None:
    """Add aliases to modules and classes, so that notebooks from earlier releases keep working."""
    keep_old_names({f"lesson.{home}": "lesson.released" for home in _FORMER_MODULES}, moved_whole=_MOVED_WHOLE)
    _add_attribute(Sessions, "pages", pages)
    _add_attribute(Sessions, "claims_per_second", claims_per_second)
    # The lessons of 056418b call `Box("Who is next?", key=...)`, in place of `Box("03/lease_end")`.
    _add_attribute(Box, "__new__", staticmethod(_create_question_box))
    # They call `box.reply()`, which is `box.heard()` today.
    _add_attribute(Box, "reply", _reply_to_guess)
    # They show how leases expire with `lesson.code(JobQueue._settle)`, which is `sweep` today.
    _add_attribute(JobQueue, "_settle", JobQueue.sweep)


def _add_attribute(owner: type, name: str, value: object) -> None:
    """Set an attribute on a class, but never replace one that the class defines itself."""
    if name not in vars(owner):
        setattr(owner, name, value)


def _create_question_box(cls: type[Box], *args: object, **kwargs: object) -> Box:
    """Create the instance for a call of `Box` or `Quiz`, using the old-style class for an old-style call.

    Python then calls `__init__` of the class that was chosen here, with the same arguments.
    """
    is_old_call = len(args) + len(kwargs) > 1  # a current lesson passes only the question's name
    return object.__new__(_OLD_STYLE_CLASSES.get(cls, cls) if is_old_call else cls)


def _reply_to_guess(box: Box) -> Shown:
    return box.heard()
