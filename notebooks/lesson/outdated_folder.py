"""Tells a student whose `notebooks` folder is from another release than the kit to get the new folder.

A teacher can edit the lessons in a folder that they hand out, so the lessons' text doesn't show whether they
are outdated. The folder's own `lesson/release.txt` does. Nothing in such a folder is changed.
"""

from pathlib import Path
from typing import Any

from lesson.display import Shown, build_message_card

_RELEASE_FILE = Path(__file__).with_name("release.txt")


def announce_outdated_folder(shell: Any, notebooks: Path) -> None:
    """If the folder `notebooks` is outdated, say so below the cell that imports `lesson`, and below errors."""
    if notebooks / "lesson" == _RELEASE_FILE.parent or not _is_from_another_release(notebooks):
        return

    def show_notice(result: Any) -> None:
        from IPython.display import display  # noqa: PLC0415 - only a notebook calls this

        if not result.success or "import lesson" in result.info.raw_cell:
            display(_build_notice())

    shell.events.register("post_run_cell", show_notice)


def _is_from_another_release(notebooks: Path) -> bool:
    release_file = notebooks / "lesson" / _RELEASE_FILE.name
    if not release_file.exists():
        return True
    return release_file.read_bytes().strip() != _RELEASE_FILE.read_bytes().strip()


def _build_notice() -> Shown:
    return build_message_card(
        [
            "This lesson's folder is from a different release of jobkit, so some of its cells may fail.",
            "1. To keep what you wrote in its lessons, rename the folder, unless you already have.",
            "2. Then get the new folder from your teacher, and put it beside the old one.",
            "3. Open the lesson in the new folder, and restart its kernel.",
            "Your answers to exercises and your progress are outside these folders, and stay as they are.",
        ],
        right=False,
    )
