"""Makes the learner's copies of the lessons, and replaces outdated copies.

A lesson that was run and saved must not change the kit itself, so `jobkit lab` calls `copy_lessons`. An
outdated copy can hold the learner's code, so it's moved to the subfolder `earlier`. Besides the notebooks, the
folder gets a file of hashes (`HASHES_FILE`) and an *import shim*, a small `lesson.py` that replaces itself with
the kit's package of that name.
"""

import json
from collections.abc import Callable
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

from exercises.course import OWN_QUEUE, find_topic_for_notebook
from exercises.grader.judging.answers import LESSON_COPIES_MARKER, LESSON_PACKAGE
from exercises.migration import translate_exercise, translate_lesson
from exercises.system.files import (
    PRIVATE_MODE,
    USUAL_MODE,
    create_if_missing,
    find_file_mode,
    make_private_folder,
    read_bytes_with_retry,
    remove,
    write_whole,
)
from webui.jupyter.terms import mark_glossary_terms, render_tooltip, strip_tooltips

NOTEBOOKS = Path(__file__).resolve().parents[2] / "notebooks"
HASHES_FILE = LESSON_COPIES_MARKER
"""The file beside the copies that holds the hash of each one's original. It also marks a folder of copies."""
_OLD_CONTENTS = "00_contents.ipynb"  # up to 0.12.0, written beside the copies without a hash

IMPORT_SHIM = '''"""Leads `import lesson` to the kit's own module, for the lessons in this folder."""

import os
import sys

# While the kit is imported, this folder is off the path: a queue.py in it would replace Python's own.
_path = sys.path[:]
_here = os.path.dirname(os.path.realpath(__file__))
sys.path[:] = [folder for folder in _path if os.path.realpath(folder) != _here]
try:
    try:
        from webui.jupyter.copies import NOTEBOOKS
    except ImportError:
        if "webui" in sys.modules and not hasattr(sys.modules["webui"], "__path__"):
            raise ImportError(f"Rename {sys.modules['webui'].__file__}, then restart the kernel.") from None
        raise ImportError(
            "This Python does not have the kit. Choose the Python of the kit's .venv as this notebook's kernel,"
            " or start the lessons from the kit's folder with `make lab` or `uv run jobkit lab`."
        ) from None
    _path.insert(0, str(NOTEBOOKS))
    sys.path.insert(0, str(NOTEBOOKS))
    del sys.modules["lesson"]
    import lesson  # the real one, which takes this one's place
finally:
    sys.path[:] = _path
'''
"""The `lesson.py` beside the copies: VS Code, Notebook 7 and nbconvert can import only from that folder."""
_IMPORT_SHIM_FIRST_LINE = IMPORT_SHIM.partition("\n")[0]
"""The line by which our `lesson.py` is recognized. If it changed, existing folders would be rejected."""


def list_original_lessons(folder: Path) -> list[Path]:
    """Return the paths of the notebooks in `folder` that come with jobkit.

    Part one's notebook is skipped. On a JupyterHub, release 0.12.0 wrote the learner's own copy of it there.
    """
    return sorted(path for path in folder.glob("*.ipynb") if translate_exercise(path.stem) != OWN_QUEUE)


def copy_lessons(folder: Path, on_move: Callable[[Path], object] = lambda _: None) -> None:
    """Give a folder a copy of each of today's lessons, and move its outdated or damaged copies aside.

    `on_move` gets each moved copy's new path immediately, so that a later error can't hide where the copy is.
    A `notebooks` folder, such as one that a teacher has handed out, holds originals and is left as it is.

    Raises:
        FileExistsError: the folder has a `lesson.py` of the learner's own, which the lessons would import.
            Or it has a file called `earlier`.
        OSError: a file can't be written or moved, or the file of hashes exists but can't be read.
    """
    if (folder / LESSON_PACKAGE).exists():
        return
    make_private_folder(folder)
    write_lesson_import_shim(folder)
    hashes_when_copied = _read_hashes(folder / HASHES_FILE)
    originals = {original.name: original for original in list_original_lessons(NOTEBOOKS)}

    for copy in sorted(folder.glob("*.ipynb")):
        if _is_outdated(copy, originals.get(copy.name), hashes_when_copied.get(copy.name)):
            with suppress(FileNotFoundError):  # another lab has just moved it
                on_move(move_notebook(copy, folder / "earlier"))

    for name, original in originals.items():
        if not (folder / name).exists():
            create_if_missing(folder / name, _add_glossary_tooltips(original), PRIVATE_MODE)
    hashes = {name: _hash_file(original) for name, original in originals.items()}
    write_whole(folder / HASHES_FILE, json.dumps(hashes))


def write_lesson_import_shim(folder: Path) -> None:
    """Write the `lesson.py` for the notebooks in a folder. Raise `FileExistsError` if it has another."""
    shim = folder / "lesson.py"
    if shim.exists() and not read_bytes_with_retry(shim).startswith(_IMPORT_SHIM_FIRST_LINE.encode()):
        raise FileExistsError(f"{shim} is a file of your own; choose another folder")
    write_whole(shim, IMPORT_SHIM)


def _is_outdated(copy: Path, original: Path | None, hash_when_copied: str | None) -> bool:
    """Return whether a copy is damaged, or the kit's lesson has changed or gone since it was copied.

    The learner's edits don't make a copy outdated.
    """
    if copy.name == _OLD_CONTENTS:
        return True
    if original is None:
        # Any other is a notebook of the learner's own, or an exercise's.
        has_old_number = "_" in copy.stem and translate_lesson(copy.stem) != copy.stem
        return has_old_number or hash_when_copied is not None
    is_todays_lesson = hash_when_copied == _hash_file(original)
    try:
        sources = _read_cell_sources(copy)
    except OSError:  # another program has it open, so it may well be intact
        return not is_todays_lesson
    if sources is None:
        return True
    return not is_todays_lesson and sources != _read_cell_sources(original)


def move_notebook(copy: Path, folder: Path) -> Path:
    """Move a notebook into `folder`, under a name that is still free, and return its new path."""
    if folder.is_file():
        raise FileExistsError(f"{folder} is a file of your own; rename it")
    make_private_folder(folder)

    # Not a rename, which would overwrite a file of that name, and would break a relative link.
    content = read_bytes_with_retry(copy)
    mode = find_file_mode(copy) or USUAL_MODE
    target = folder / copy.name
    number = 1
    while not create_if_missing(target, content, mode | PRIVATE_MODE):
        number += 1
        target = folder / f"{copy.stem}-{number}{copy.suffix}"
    remove(copy)
    return target


def _hash_file(file: Path) -> str:
    return sha256(file.read_bytes()).hexdigest()


def _add_glossary_tooltips(original: Path) -> bytes:
    """Return a lesson's notebook file with a tooltip added to the first use of each glossary term."""
    notebook = json.loads(original.read_bytes())
    idea = find_topic_for_notebook(original.name)
    cells = mark_glossary_terms(notebook["cells"], idea.lesson if idea else "", render_tooltip)
    if cells == notebook["cells"]:
        return original.read_bytes()
    return json.dumps(notebook | {"cells": cells}, indent=1, ensure_ascii=False).encode()


def _read_hashes(hashes_file: Path) -> dict[str, str]:
    """Return the hash that each lesson had when it was copied for the learner, by file name.

    The result is empty if the file is missing or damaged.
    """
    try:
        hashes = json.loads(read_bytes_with_retry(hashes_file).decode())
    except (FileNotFoundError, ValueError):
        return {}
    return hashes if isinstance(hashes, dict) else {}


def _read_cell_sources(notebook: Path) -> list[str] | None:
    """Return the source text of each cell without tooltips, or None if the notebook is damaged."""
    try:
        cells = json.loads(read_bytes_with_retry(notebook).decode())["cells"]
        return [strip_tooltips("".join(cell["source"])) for cell in cells]
    except (ValueError, KeyError, TypeError):
        return None
