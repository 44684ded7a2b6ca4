"""Runs a lesson's cells without Jupyter, for its page on the board and for the tests.

As a program, `python -m lesson.runner NOTEBOOK FILE` writes what each cell shows into FILE, as JSON.
"""

import ast
import contextlib
import io
import json
import linecache
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from lesson.display import Drag, Shown
from lesson.props.l00_recording import is_recorded, recorded_outputs
from lesson.questions import Box, Questions, Reveal

_MOST_FRAMES = 9
"""How many of a slider's pictures are drawn in advance for the page, which has no kernel to draw more."""


@dataclass
class Session:
    """A minimal stand-in for a Jupyter kernel: its variables, and each cell's outputs or exception."""

    names: dict[str, Any] = field(default_factory=dict)
    shown: dict[str, list[Any]] = field(default_factory=dict)
    failed: dict[str, Exception] = field(default_factory=dict)

    def run(self, cell_id: str, source: str) -> None:
        """Run a cell, and store its outputs, with the printed text last. An exception is stored, not raised."""
        shown = self.shown[cell_id] = []
        if is_recorded(cell_id, source):  # these cells need a kernel
            shown += [*recorded_outputs(cell_id), ""]
            return
        if source.startswith("%%shop "):  # there are no magics here, so call the magic's function
            name, _, file_text = source.removeprefix("%%shop ").partition("\n")
            source = f"lesson.DjangoShop.write({name!r}, {file_text!r})"

        self.names["display"] = shown.append
        file = f"{cell_id}/cell"  # a crash test's story shows only the part after the slash
        # As IPython does, so that a traceback or a race's trace can quote the cell's lines.
        linecache.cache[file] = (len(source), None, source.splitlines(keepends=True), file)
        *statements, last = ast.parse(source).body
        try:
            with contextlib.redirect_stdout(io.StringIO()) as printed:
                if isinstance(last, ast.Expr):  # as in Jupyter, a cell shows its last expression
                    exec(compile(ast.Module(statements, []), file, "exec"), self.names)  # noqa: S102
                    shown.append(eval(compile(ast.Expression(last.value), file, "eval"), self.names))  # noqa: S307
                else:
                    exec(compile(ast.Module([*statements, last], []), file, "exec"), self.names)  # noqa: S102
        except Exception as error:
            self.failed[cell_id] = error
        shown.append(printed.getvalue())

    def text(self, cell_id: str) -> str:
        """Return everything that a cell showed, as text."""
        return "\n".join(map(str, self.shown[cell_id]))


def outputs_of(notebook: Path) -> dict[str, list[tuple[str, Any]]]:
    """Run a lesson, and return each code cell's outputs by its id. An output is its kind and its content.

    The kinds are "text", "html" and "picture"; "guess", "reveal" and "quiz", each with a question's name;
    "slider", with its frames; and "whole", which has no content.
    """
    session, outputs = Session(), {}
    for cell in json.loads(notebook.read_text(encoding="utf-8"))["cells"]:
        if cell["cell_type"] == "code":
            source = "".join(cell["source"])
            session.run(cell["id"], source)
            if cell["id"] in session.failed:
                raise session.failed[cell["id"]]
            *values, printed = session.shown[cell["id"]]
            outputs[cell["id"]] = [("text", printed.rstrip())] if printed.strip() else []
            if is_recorded(cell["id"], source) and not cell["metadata"] and not source.startswith("%%"):
                outputs[cell["id"]].append(("whole", None))  # the page shows every line of this cell
            for value in values:
                outputs[cell["id"]] += _outputs(value)
    return outputs


def _outputs(value: object) -> Iterator[tuple[str, Any]]:
    """Yield the outputs for one value that a cell showed, each as its kind and its content."""
    if isinstance(value, Questions):
        yield from (("quiz", question.name) for question in value)
    elif isinstance(value, Box):
        if value.picture:
            yield "picture", value.picture.html
        yield "guess", value.name
    elif isinstance(value, Reveal) and value.question:
        yield "reveal", value.question
    elif isinstance(value, Drag):
        frames = [
            (value.words(stop), value.draw(stop).html, stop == value.start)
            for stop in value.some_values(_MOST_FRAMES)
        ]
        yield "slider", {"label": value.label, "frames": frames, "has_names": value.has_names}
    elif isinstance(value, Shown):
        if html := value.html if value.essay is None else value.essay:
            yield "html", html
    elif hasattr(value, "_repr_html_"):
        yield "html", value._repr_html_()
    elif value is not None:
        yield "text", repr(value)


if __name__ == "__main__":
    Path(sys.argv[2]).write_text(json.dumps(outputs_of(Path(sys.argv[1]))), encoding="utf-8")
