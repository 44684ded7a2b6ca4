"""Runs a lesson's notebook in another process, and caches its outputs on disk for the lesson's page.

The cache has one JSON file for each lesson, in the user's own folder. Its name holds a hash of the kit's code,
so a changed kit runs the lesson again.
"""

import json
import os
import subprocess
import tempfile
from contextlib import suppress
from functools import cache
from hashlib import sha256
from html import escape
from pathlib import Path
from typing import Any

from exercises.course import IDEAS
from exercises.system.files import write_whole
from jobqueue.installation import NO_COLORS, PLAIN_COMMANDS, install_command, module_command
from webui.jupyter.copies import NOTEBOOKS
from webui.jupyter.proxy import ADDRESS_VARIABLE
from webui.serving.user_folder import prepare_user_data_folder

Outputs = dict[str, list[Any]]
"""Maps each code cell's id to its outputs, as `notebooks/lesson/runner.py` writes them."""

BOARD_PLACEHOLDER = "http://board.invalid/"
"""A placeholder for the board's address in cached outputs, since that can change."""

_MAX_RUN_SECONDS = 600


class LessonFailedError(Exception):
    """A lesson's notebook didn't run to its end.

    The message is the last line of its error output.
    """


def run_lesson(name: str) -> Outputs:
    """Run a lesson's notebook, cache its outputs, and return them.

    Raise `LessonFailedError` if a cell fails.
    """
    text = _reword_install_commands(_run_notebook(name))
    with suppress(OSError):  # then it runs again at the next start
        _write_cache(name, text)
    outputs: Outputs = json.loads(text)
    return outputs


def _run_notebook(name: str) -> str:
    """Run a lesson in a subprocess and an empty folder, and return its outputs as JSON."""
    environment = os.environ | {
        **NO_COLORS,
        ADDRESS_VARIABLE: BOARD_PLACEHOLDER,
        PLAIN_COMMANDS: "1",  # a site publishes these outputs too
        "JOBKIT_WIDGETS": "0",
        "JOBKIT_COMPARE": "recorded",  # replay other queues' runs, even where those queues are installed
        "PYTHONPATH": os.pathsep.join(filter(None, [str(NOTEBOOKS), os.environ.get("PYTHONPATH")])),
    }
    with tempfile.TemporaryDirectory(prefix="jobkit-lesson-", ignore_cleanup_errors=True) as folder:
        result = Path(folder, "outputs.json")
        command = module_command("lesson.runner", str(NOTEBOOKS / f"{IDEAS[name].notebook}.ipynb"), str(result))
        try:
            subprocess.run(  # noqa: S603 - our own program
                command, cwd=folder, env=environment, capture_output=True, timeout=_MAX_RUN_SECONDS, check=True
            )
        except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
            stderr = (error.stderr or b"").decode(errors="replace").strip()
            _, _, last_line = stderr.rpartition("\n")
            raise LessonFailedError(last_line or "it took too long") from error
        return result.read_text(encoding="utf-8")


def _write_cache(name: str, text: str) -> None:
    """Write a lesson's cache file, and delete its cache files from other versions of the kit."""
    file = _get_cache_path(name)
    write_whole(file, text)
    for outdated in set(file.parent.glob(f"{name}-*.json")) - {file}:
        outdated.unlink()


def _reword_install_commands(text: str) -> str:
    """Replace the install commands in the outputs' JSON with a general instruction.

    The commands name local folders, and the pages may be published.
    """
    for extra in ("postgres", "compare", "django"):
        command = install_command(extra)
        for spelling in (command, escape(command)):
            in_json = json.dumps(spelling).removeprefix('"').removesuffix('"')
            text = text.replace(in_json, f"install the kit with its {extra} extra.")
    return text


def read_cached_outputs(name: str) -> Outputs | None:
    """Return a lesson's cached outputs, or None if this version of the kit hasn't run the lesson."""
    try:
        outputs: Outputs = json.loads(_get_cache_path(name).read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return None
    return outputs


def _get_cache_path(name: str) -> Path:
    return prepare_user_data_folder() / "lesson-outputs" / f"{name}-{_hash_kit_sources()}.json"


@cache
def _hash_kit_sources() -> str:
    """Return a hash of all the kit's files that a lesson's output can depend on."""
    digest = sha256()
    for folder in (
        "notebooks",
        "jobqueue",
        "webui/compare",
        "exercises/course",
        "exercises/stories",
        "exercises/missions",
    ):
        for path in sorted((NOTEBOOKS.parent / folder).rglob("*")):
            if path.suffix in {".py", ".ipynb", ".toml", ".json", ".jsonl", ".css"}:
                digest.update(path.read_bytes())
    return digest.hexdigest()[:16]
