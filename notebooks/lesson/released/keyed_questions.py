"""Questions in the form that the lessons of release 056418b use.

Only learners' copies of those lessons need this module.

A current lesson names its question, and `feedback/` has the answer: `predict("03/lease_end")`. Those lessons
write the question out in the cell, with a function that computes the answer:

    box = predict("Who is next?", key=lambda: queue.next_up(1)[0], options=["J1", "J2"])
    compare(box)

`add_compatibility_aliases` makes `predict` return a `KeyedBox` for such a call.

A `Box` is a question in a notebook, and keeps the learner's latest guess in `said`. A `Shown` is a cell's
output, as HTML and as text.
"""

from collections.abc import Callable, Iterable, Mapping

from jobqueue.simulation.drawing.svg import tag
from lesson.display import Shown, card
from lesson.questions import Box, Quiz, find_current_question_name, normalize_answer, written


class KeyedBox(Box):
    """An old-style prediction, whose answer is computed by the function `key`.

    `compare` shows the answer.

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
        self.why = _load_explanations(why) if isinstance(why, str) else why or {}

    def guess(self, answer: object) -> Shown:
        """Record an answer, which can be any text if the question has no options."""
        if self.options:
            return super().guess(answer)
        self._remember_answer(str(answer).strip())
        return self.heard()

    def heard(self) -> Shown:
        """Return a card that immediately says whether the guess is right.

        A current `Box` only confirms the guess.
        """
        return self.reply()

    def reply(self) -> Shown:
        """Return a card that compares the guess with the answer that `key` computes."""
        try:
            answer = str(self.key())
        except NameError as missing:
            return _build_reply_card(
                self.question, f"Run the cells above first: {missing.name} isn't defined yet."
            )
        if self.said is None:
            return _build_reply_card(self.question, f"No guess yet. The answer is {answer}.")
        if normalize_answer(self.said) == normalize_answer(answer):  # ignoring spaces and case
            return _build_reply_card(self.question, f"✓ You said {self.said}, and that's right.", right=True)
        why = self.why.get(self.said, self.why.get("", ""))
        sentences = [f"✗ You said {self.said}.", why, f"The answer is {answer}."]
        return _build_reply_card(self.question, " ".join(filter(None, sentences)), right=False)

    def _format_example_call(self) -> str:
        option = self.options[0] if self.options else "..."
        return f'call .guess("{option}") on this box'


class KeyedQuiz(KeyedBox, Quiz):
    """An old-style question at a lesson's end, whose answer is computed by the function `key`."""


def compare(*boxes: KeyedBox) -> Shown:
    """Show each old-style prediction's guess beside the right answer."""
    replies = [box.reply() for box in boxes]
    return Shown("".join(reply.html for reply in replies), "\n\n".join(reply.text for reply in replies))


def _load_explanations(name: str) -> Mapping[str, str]:
    """Return the explanation of each wrong option of a question in `feedback/`, or {} if it was removed."""
    found = find_current_question_name(name)
    return written(found)["why"] if found else {}


def _build_reply_card(question: str, message: str, *, right: bool | None = None) -> Shown:
    return Shown(card([tag("small", question), tag("div", message)], right=right), f"{question}\n{message}")
