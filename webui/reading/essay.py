"""Turns a lesson's notebook and its outputs into the blocks of the lesson's page.

`pages.py` calls `build_lesson_blocks`. A Markdown cell becomes prose, and a code cell becomes its code followed
by its outputs. The cells of an optional task are folded into one block. `blocks.py` has the kinds of block, and
`notebook_cleanup.py` removes what makes sense only in Jupyter.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import groupby

from markupsafe import Markup

from exercises.course.pace import REHEARSAL, Cell, pair_cells_with_tasks
from webui.course.questions import find_question
from webui.reading import blocks
from webui.reading.blocks import Block
from webui.reading.notebook_cleanup import adapt_output_html, strip_helper_code, strip_jupyter_only_text
from webui.reading.outputs import Outputs
from webui.reading.prose import LinkResolver, highlight_python, render_markdown


def build_lesson_blocks(cells: list[Cell], outputs: Outputs, resolve: LinkResolver) -> Iterator[Block]:
    """Convert a lesson's cells into the blocks of its web page, such as prose, code and outputs.

    `cells` are the cells after the lesson's title.
    """
    # `pair_cells_with_tasks` pairs each cell with the title of the optional task that it's in; "" outside of
    # any.
    for task_title, pairs in groupby(pair_cells_with_tasks(cells), key=lambda pair: pair[0]):
        section = [cell for _title, cell in pairs]
        if task_title in {"", REHEARSAL}:
            yield from _build_cell_blocks(section, outputs, resolve)
        elif _works_without_jupyter(section):
            first, *rest = section
            inner = _build_cell_blocks([_strip_heading(first), *rest], outputs, resolve)
            yield blocks.PlayableTask(task_title, list(inner))
        else:
            inner = _build_cell_blocks(map(_strip_heading, section), outputs={}, resolve=resolve)
            yield blocks.JupyterTask(task_title, list(inner))


def _works_without_jupyter(section: list[Cell]) -> bool:
    """Return whether an optional section of a lesson works without Jupyter.

    That's the case for an optional topic, and for a task that asks the reader to predict a result.
    """
    is_topic = section[0]["id"].startswith("optional-")
    return is_topic or any("lesson.predict(" in _join_cell_source(cell) for cell in section)


def _build_cell_blocks(cells: Iterable[Cell], outputs: Outputs, resolve: LinkResolver) -> Iterator[Block]:
    text_id = ""  # the id of the latest Markdown cell, which states a puzzle's goal
    for cell in cells:
        if cell["cell_type"] == "markdown":
            text_id = cell["id"]
            yield blocks.Prose(
                render_markdown(strip_jupyter_only_text(_join_cell_source(cell)), resolve), cell["id"]
            )
            continue
        if code := _extract_visible_code(cell, outputs):
            yield blocks.Code(highlight_python(code))
        yield from _build_output_blocks(cell["id"], text_id, outputs, resolve)


def _extract_visible_code(cell: Cell, outputs: Outputs) -> str:
    if cell["metadata"]:  # only a cell that is folded in Jupyter has metadata
        return ""
    kinds = {kind for kind, _content in outputs.get(cell["id"], ())}
    if "ideas" in kinds:  # each of a puzzle's proposed solutions shows its own code
        return ""
    return _join_cell_source(cell) if "whole" in kinds else strip_helper_code(_join_cell_source(cell))


def _build_output_blocks(
    cell_id: str, text_id: str, outputs: Outputs, resolve: LinkResolver
) -> Iterator[Block]:
    """Yield a block for each output of a code cell.

    `notebooks/lesson/runner.py` lists the kinds of output. `text_id` is the id of the preceding Markdown cell.
    """
    picture = Markup()  # comes just before the guess that it belongs to
    for kind, content in outputs.get(cell_id, ()):
        match kind:
            case "text":
                yield blocks.TextOutput(content)
            case "html":
                yield blocks.HtmlOutput(adapt_output_html(content, resolve))
            case "picture":
                picture = adapt_output_html(content, resolve)
            case "guess":
                yield blocks.Guess(find_question(content), picture)
            case "reveal":
                yield blocks.Reveal(find_question(content))
            case "quiz":
                yield blocks.Quiz(find_question(content))
            case "slider":
                frames = [
                    blocks.SliderFrame(label, adapt_output_html(html, resolve), is_initial)
                    for label, html, is_initial in content["frames"]
                ]
                radio_name = f"{cell_id} {content['label']}"
                yield blocks.Slider(content["label"], frames, content["has_names"], radio_name)
            case "ideas":
                frames = [
                    blocks.SliderFrame(
                        label, adapt_output_html(html, resolve), index == 0, highlight_python(code)
                    )
                    for index, (label, code, html) in enumerate(content)
                ]
                label = "Which idea reaches the goal?"
                yield blocks.Slider(label, frames, has_names=True, radio_name=cell_id, puzzle_cell=text_id)


def _join_cell_source(cell: Cell) -> str:
    return "".join(cell["source"])


def _strip_heading(cell: Cell) -> Cell:
    """Return a Markdown cell without the heading in its first line, since the folded block shows the title."""
    if cell["cell_type"] != "markdown":
        return cell
    return {**cell, "source": re.sub(r"\A#.*", "", _join_cell_source(cell))}
