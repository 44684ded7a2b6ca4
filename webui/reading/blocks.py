"""The blocks that a lesson's page consists of.

`essay.py` builds them from the lesson's notebook. The macro `part` in `templates/lesson.html` has a branch for
each `kind`.
"""

from dataclasses import dataclass
from typing import ClassVar, Literal, NamedTuple

from markupsafe import Markup

from webui.course.questions import Question

BlockKind = Literal["prose", "code", "html", "text", "guess", "reveal", "quiz", "slider", "task", "optional"]


class Block:
    """One part of a lesson's page."""

    kind: ClassVar[BlockKind]


@dataclass(frozen=True)
class Prose(Block):
    """A Markdown cell, which search results link to by the cell's id."""

    kind = "prose"
    html: Markup
    cell_id: str


@dataclass(frozen=True)
class Code(Block):
    """A code cell, highlighted."""

    kind = "code"
    html: Markup


@dataclass(frozen=True)
class HtmlOutput(Block):
    """A picture or a card that a cell displayed."""

    kind = "html"
    html: Markup


@dataclass(frozen=True)
class TextOutput(Block):
    """The text that a code cell printed."""

    kind = "text"
    text: str


@dataclass(frozen=True)
class Guess(Block):
    """A question that asks the reader to predict an experiment's result, shown below its picture.

    The page hides the following blocks until the question is answered.
    """

    kind = "guess"
    question: Question | None
    picture: Markup


@dataclass(frozen=True)
class Reveal(Block):
    """The answer to a `Guess`, with its explanation."""

    kind = "reveal"
    question: Question | None


@dataclass(frozen=True)
class Quiz(Block):
    """A question at the lesson's end."""

    kind = "quiz"
    question: Question | None


class SliderFrame(NamedTuple):
    """One choice of a `Slider`, with the picture that it shows.

    For a puzzle, the choice is a proposed solution, and `code` is shown above the picture.
    """

    label: str
    html: Markup
    is_initial: bool
    code: Markup = Markup()


@dataclass(frozen=True)
class Slider(Block):
    """A slider or a puzzle, shown as radio buttons that switch between pictures drawn in advance."""

    kind = "slider"
    label: str
    frames: list[SliderFrame]
    has_names: bool  # whether the values are names, as opposed to numbers
    radio_name: str  # unique on the page
    puzzle_cell: str = ""  # the id of the cell with a puzzle's goal


@dataclass(frozen=True)
class JupyterTask(Block):
    """An optional task that only Jupyter can run, shown collapsed and without outputs."""

    kind = "task"
    title: str
    blocks: list[Block]


@dataclass(frozen=True)
class PlayableTask(Block):
    """An optional section of a lesson that works on the web page without Jupyter, shown collapsed.

    It's either an extra topic, or a task that asks the reader to predict a result.
    """

    kind = "optional"
    title: str
    blocks: list[Block]
