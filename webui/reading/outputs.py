"""A lesson's outputs for its page: the kit's own notebook is run in another process, and cached on disk."""

import json
import os
import subprocess
import sys
import tempfile
from contextlib import suppress
from functools import cache
from hashlib import sha256
from html import escape
from pathlib import Path
from typing import Any

from exercises.files import write_whole
from jobqueue.installation import install_command, module_command
from webui.jupyter.copies import NOTEBOOKS
from webui.jupyter.proxy import ADDRESS_VARIABLE
from webui.user_folder import own_folder

Outputs = dict[str, list[Any]]
"""Maps each code cell's id to its outputs, as `notebooks/lesson/runner.py` writes them."""

BOARD = "http://board.invalid/"
"""Stands for the board's address in cached outputs, since that can change."""

_LONGEST_SECONDS = 600


class LessonFailedError(Exception):
    """A lesson failed before its end; the message is the last line of its error output."""


def run_lesson(name: str) -> Outputs:
    """Run a lesson in a subprocess, and cache and return its outputs. Other queues' runs are replayed."""
    environment = os.environ | {ADDRESS_VARIABLE: BOARD, "JOBKIT_WIDGETS": "0", "JOBKIT_COMPARE": "recorded"}
    environment["PYTHONPATH"] = os.pathsep.join(filter(None, [str(NOTEBOOKS), os.environ.get("PYTHONPATH")]))
    with tempfile.TemporaryDirectory(prefix="jobkit-lesson-", ignore_cleanup_errors=True) as folder:
        written = Path(folder, "outputs.json")
        command = module_command("lesson.runner", str(NOTEBOOKS / f"{name}.ipynb"), str(written))
        try:
            subprocess.run(  # noqa: S603 - our own program
                command, cwd=folder, env=environment, capture_output=True, timeout=_LONGEST_SECONDS, check=True
            )
        except subprocess.SubprocessError as error:
            said = (getattr(error, "stderr", None) or b"").decode(errors="replace").strip()
            raise LessonFailedError(said.rpartition("\n")[2] or "it took too long") from error
        text = _without_install_commands(written.read_text(encoding="utf-8"))
    with suppress(OSError):  # then it runs again at the next start
        file = _file_of(name)
        write_whole(file, text)
        for outdated in set(file.parent.glob(f"{name}-*.json")) - {file}:
            outdated.unlink()
    outputs: Outputs = json.loads(text)
    return outputs


def _without_install_commands(text: str) -> str:
    """Reword the install commands in the outputs' JSON: they name local folders, and pages get published."""
    for extra in ("postgres", "compare", "django"):
        command = install_command(extra)
        for written in (command, escape(command)):
            in_json = json.dumps(written).removeprefix('"').removesuffix('"')
            text = text.replace(in_json, f"install the kit with its {extra} extra.")
    return text


def cached_outputs(name: str) -> Outputs | None:
    """Return a lesson's outputs if this version of the kit has run it before."""
    try:
        outputs: Outputs = json.loads(_file_of(name).read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return None
    return outputs


def _file_of(name: str) -> Path:
    return own_folder(sys.platform, os.environ, Path.home()) / "lesson-outputs" / f"{name}-{_version()}.json"


@cache
def _version() -> str:
    """Return a hash of everything that an output can depend on."""
    digest = sha256()
    for folder in ("notebooks", "jobqueue", "webui/compare", "exercises/course"):
        for path in sorted((NOTEBOOKS.parent / folder).rglob("*")):
            if path.suffix in {".py", ".ipynb", ".toml", ".json", ".jsonl", ".css"}:
                digest.update(path.read_bytes())
    return digest.hexdigest()[:16]
