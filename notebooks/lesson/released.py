"""Keeps learners' copies of the lessons of release 056418b working.

Those lessons write each prediction in its cell, with a function that asks a queue for the answer, and they show
the source of rules that have moved since. This module makes `Box` and `Quiz` accept those calls.
"""

from collections.abc import Callable, Iterable, Mapping

from jobqueue import JobQueue
from jobqueue.simulation.drawing.svg import tag
from lesson import questions
from lesson.display import Shown, card
from lesson.questions import Box, Quiz, name_today, written


class KeyedBox(Box):
    """An old-style prediction, whose answer is computed by the function `key`; `compare` shows it."""

    def __init__(
        self,
        question: str,
        key: Callable[[], object],
        options: Iterable[object] = (),
        why: Mapping[str, str] | str | None = None,
    ) -> None:
        self.name = self.question = question
        self.key = key
        self.options = tuple(map(str, options))
        if isinstance(why, str):
            why = written(today)["why"] if (today := name_today(why)) else None
        self.why = why or {}

    def guess(self, answer: object) -> Shown:
        """Record an answer; without options, any text is one."""
        if self.options:
            return super().guess(answer)
        questions._ANSWERS[self.name] = str(answer).strip()  # noqa: SLF001 - where a box keeps it
        return self.heard()

    def heard(self) -> Shown:
        """Return the verdict on a guess at once, as the old lessons expect."""
        return self.reply()

    def reply(self) -> Shown:
        """Return a card that compares the guess with the answer that `key` computes."""
        try:
            answer = str(self.key())
        except NameError as missing:
            return _said(self.question, f"Run the cells above first: {missing.name} is not there yet.")
        if self.said is None:
            return _said(self.question, f"No guess yet. The answer is {answer}.")
        if "".join(self.said.split()).casefold() == "".join(answer.split()).casefold():
            return _said(self.question, f"✓ You said {self.said}, and so it is.", right=True)
        why = self.why.get(self.said, self.why.get("", ""))
        words = " ".join(filter(None, [f"✗ You said {self.said}.", why, f"The answer is {answer}."]))
        return _said(self.question, words, right=False)

    def _example(self) -> str:
        option = self.options[0] if self.options else "..."
        return f'call .guess("{option}") on this box'


class KeyedQuiz(KeyedBox, Quiz):
    """An old-style question at a lesson's end, whose answer is computed by the function `key`."""


def _new_box(cls: type[Box], *args: object, **named: object) -> Box:
    """Create a `KeyedBox` or `KeyedQuiz` when `Box` or `Quiz` is called with an old lesson's arguments."""
    keyed = {Box: KeyedBox, Quiz: KeyedQuiz} if len(args) + len(named) > 1 else {}
    return object.__new__(keyed.get(cls, cls))


def compare(*boxes: KeyedBox) -> Shown:
    """Show each old-style prediction's guess beside the right answer."""
    replies = [box.reply() for box in boxes]
    return Shown("".join(reply.html for reply in replies), "\n\n".join(reply.text for reply in replies))


def _said(question: str, words: str, *, right: bool | None = None) -> Shown:
    return Shown(card([tag("small", question), tag("div", words)], right=right), f"{question}\n{words}")


for _owner, _name, _source in (
    (Box, "__new__", staticmethod(_new_box)),
    (Box, "reply", lambda box: box.heard()),
    (JobQueue, "_settle", JobQueue.sweep),
):
    if _name not in vars(_owner):
        setattr(_owner, _name, _source)
