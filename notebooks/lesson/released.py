"""Keeps learners' copies of the lessons of release 056418b working.

Those copies use three things that the current classes don't have. `import lesson` calls `add_old_names`, which
attaches them. So the classes that learners read stay free of old names. `tests/released/` runs the old lessons.
"""

from jobqueue import JobQueue
from lesson.display import Shown
from lesson.keyed_questions import KeyedBox, KeyedQuiz
from lesson.questions import Box, Quiz

_OLD_STYLE_CLASSES: dict[type[Box], type[Box]] = {Box: KeyedBox, Quiz: KeyedQuiz}


def add_old_names() -> None:
    """Give `Box` and `JobQueue` the attributes that the old lessons use."""
    # They call `Box("Who is next?", key=...)`, where a current lesson calls `Box("03/lease_end")`.
    _add_attribute(Box, "__new__", staticmethod(_new_box))
    # They call `box.reply()`, which is `box.heard()` today.
    _add_attribute(Box, "reply", _reply)
    # They show how leases expire with `lesson.code(JobQueue._settle)`, which is `sweep` today.
    _add_attribute(JobQueue, "_settle", JobQueue.sweep)


def _add_attribute(owner: type, name: str, value: object) -> None:
    """Set an attribute on a class, but never replace one that the class defines itself."""
    if name not in vars(owner):
        setattr(owner, name, value)


def _new_box(cls: type[Box], *args: object, **kwargs: object) -> Box:
    """Create the object for a call of `Box` or `Quiz`: an old-style one if the call has an old lesson's form.

    Python then calls `__init__` of the class that was chosen here, with the same arguments.
    """
    is_old_call = len(args) + len(kwargs) > 1  # a current lesson passes only the question's name
    return object.__new__(_OLD_STYLE_CLASSES.get(cls, cls) if is_old_call else cls)


def _reply(box: Box) -> Shown:
    return box.heard()
