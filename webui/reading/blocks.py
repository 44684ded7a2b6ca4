"""The blocks that a lesson's page consists of. `essay.py` makes them from the lesson's notebook.

The macro `part` in `templates/lesson.html` has a branch for each `kind`.
"""

from dataclasses import dataclass
from typing import ClassVar, NamedTuple

from markupsafe import Markup

from webui.course.questions import Question


class Block:
    """One part of a lesson's page."""

    kind: ClassVar[str]


@dataclass(frozen=True)
class Prose(Block):
    """A Markdown cell. Search results link to it by the cell's id."""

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
    """What a cell printed."""

    kind = "text"
    text: str


@dataclass(frozen=True)
class Guess(Block):
    """A question before an experiment, below its picture. The page hides what follows until it's answered."""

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


class Frame(NamedTuple):
    """A slider's picture for one value, or the run of a puzzle's idea below its `code`."""

    label: str
    html: Markup
    is_initial: bool
    code: Markup = Markup()


@dataclass(frozen=True)
class Slider(Block):
    """A slider or a puzzle, as radio buttons that each show a picture which was drawn in advance."""

    kind = "slider"
    label: str
    frames: list[Frame]
    has_names: bool  # whether the values are names, as opposed to numbers
    radio_name: str  # unique on the page
    puzzle_cell: str = ""  # the id of the cell with a puzzle's goal


@dataclass(frozen=True)
class JupyterTask(Block):
    """An optional task that only Jupyter can run. It's folded, and has no outputs."""

    kind = "task"
    title: str
    blocks: list[Block]


@dataclass(frozen=True)
class PlayableTask(Block):
    """A further topic, or an optional task with guesses, which can be played on the page. It's folded too."""

    kind = "optional"
    title: str
    blocks: list[Block]
