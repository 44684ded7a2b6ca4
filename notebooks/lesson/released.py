"""Keeps learners' copies of the lessons of release 056418b working.

A current lesson names its question: `predict("03/lease_end")`. Those lessons write it out in the cell, with a
function that computes the answer: `predict("Who is next?", key=..., options=[...])`, and later `compare(box)`.

Importing this module, as `import lesson` does, changes the classes `Box` and `JobQueue`: see the last lines.
The old names are added from here, so that the classes which learners read have none of them.
"""

from collections.abc import Callable, Iterable, Mapping

from jobqueue import JobQueue
from jobqueue.simulation.drawing.svg import tag
from lesson import questions
from lesson.display import Shown, card
from lesson.questions import Box, Quiz, current_name, squeezed, written


class KeyedBox(Box):
    """An old-style prediction, whose answer is computed by the function `key`; `compare` shows it.

    Args:
        question: its text, which also serves as its name.
        key: returns the right answer. It can use variables of the notebook.
        options: the answers to choose from; without any, the learner types one.
        why: what each wrong answer overlooks, with "" as the key for all others. A string names the question in
            `feedback/` that has this table, such as "01/idle".
    """

    def __init__(
        self,
        question: str,
        key: Callable[[], object],
        options: Iterable[object] = (),
        why: Mapping[str, str] | str | None = None,
    ) -> None:
        # No `super().__init__`: that would look the question up in `feedback/`.
        self.name = question
        self.question = question
        self.key = key
        self.options = tuple(map(str, options))
        if isinstance(why, str):
            feedback_name = current_name(why)
            why = written(feedback_name)["why"] if feedback_name else None
        self.why = why or {}

    def guess(self, answer: object) -> Shown:
        """Record an answer; without options, any text is one."""
        if self.options:
            return super().guess(answer)
        questions._ANSWERS[self.name] = str(answer).strip()  # noqa: SLF001 - `Box.said` reads it there
        return self.heard()

    def heard(self) -> Shown:
        """Return what `guess` shows. A current `Box` only confirms a guess; this one judges it at once."""
        return self.reply()

    def reply(self) -> Shown:
        """Return a card that compares the guess with the answer that `key` computes."""
        try:
            answer = str(self.key())
        except NameError as missing:
            return _reply_card(self.question, f"Run the cells above first: {missing.name} is not there yet.")
        if self.said is None:
            return _reply_card(self.question, f"No guess yet. The answer is {answer}.")
        if squeezed(self.said) == squeezed(answer):
            return _reply_card(self.question, f"✓ You said {self.said}, and so it is.", right=True)
        why = self.why.get(self.said, self.why.get("", ""))
        words = " ".join(filter(None, [f"✗ You said {self.said}.", why, f"The answer is {answer}."]))
        return _reply_card(self.question, words, right=False)

    def _example(self) -> str:
        option = self.options[0] if self.options else "..."
        return f'call .guess("{option}") on this box'


class KeyedQuiz(KeyedBox, Quiz):
    """An old-style question at a lesson's end, whose answer is computed by the function `key`."""


def _new_box(cls: type[Box], *args: object, **named: object) -> Box:
    """Serve as `Box.__new__`: create a `KeyedBox` or `KeyedQuiz` if the call has an old lesson's arguments.

    Python then calls `__init__` of the class that was chosen here, with the same arguments.
    """
    is_old_call = len(args) + len(named) > 1  # a current lesson passes only the question's name
    if is_old_call and cls is Box:
        return object.__new__(KeyedBox)
    if is_old_call and cls is Quiz:
        return object.__new__(KeyedQuiz)
    return object.__new__(cls)


def compare(*boxes: KeyedBox) -> Shown:
    """Show each old-style prediction's guess beside the right answer."""
    replies = [box.reply() for box in boxes]
    return Shown("".join(reply.html for reply in replies), "\n\n".join(reply.text for reply in replies))


def _reply_card(question: str, words: str, *, right: bool | None = None) -> Shown:
    return Shown(card([tag("small", question), tag("div", words)], right=right), f"{question}\n{words}")


def _add_old_name(owner: type, name: str, value: object) -> None:
    """Give a class an attribute for the old lessons, unless the class has its own of that name."""
    if name not in vars(owner):
        setattr(owner, name, value)


_add_old_name(Box, "__new__", staticmethod(_new_box))
# `reply` is the released name of `heard`. The lambda finds a subclass's own `heard`, such as that of `Quiz`.
_add_old_name(Box, "reply", lambda box: box.heard())
# An old lesson shows how leases expire with `lesson.code(JobQueue._settle)`. That method is `sweep`.
_add_old_name(JobQueue, "_settle", JobQueue.sweep)
