"""Starts a teacher's own exercise: a copy of `template/`, a small exercise that passes `jobkit verify`."""

import re
from pathlib import Path

from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import EXERCISES, FOLDER_NAME, Exercise, folders, load
from exercises.grader.judging.misconceptions import FILE
from exercises.grader.verify.verify import found_verdicts

TEMPLATE = Path(__file__).parent / "template"
FIRST_OWN = 51  # the lower numbers are left for the kit
LAST_OWN = 99


def new_exercise(name: str, root: Path) -> Exercise:
    """Write a new exercise into a folder of exercises.

    Args:
        name: Its topic, like `rate_limit`; or with a number, like `ex60_rate_limit`.
        root: The folder; it's made if needed.

    Raises:
        ExerciseError: The name is malformed, or it or its number is taken.
    """
    existing = folders(EXERCISES)
    if root.is_dir():
        existing += folders(root)
    folder = root.resolve() / _folder_name(name, [taken.name for taken in existing])
    short, _, topic = folder.name.partition("_")
    class_name = topic.title().replace("_", "")

    folder.mkdir(parents=True)
    for file in filter(Path.is_file, TEMPLATE.iterdir()):
        text = file.read_text(encoding="utf-8").replace("Example", class_name).replace("ex00", short)
        (folder / file.name).write_text(text, encoding="utf-8")
    (folder / FILE).write_text(found_verdicts(load(folder)), encoding="utf-8")
    return load(folder)


def _folder_name(name: str, existing: list[str]) -> str:
    """Return the full name for a new exercise, with the first free number unless `name` has one."""
    wanted = re.sub(r"[ -]+", "_", name.strip().lower())
    if not re.match(r"ex\d", wanted):
        free = set(range(FIRST_OWN, LAST_OWN + 1)) - {int(taken[2:4]) for taken in existing}
        wanted = f"ex{min(free, default=LAST_OWN)}_{wanted}"
    if not FOLDER_NAME.fullmatch(wanted):
        raise ExerciseError(f"{name!r} can't name an exercise. Write it like rate_limit, or ex60_rate_limit.")

    short, _, topic = wanted.partition("_")
    for taken in existing:
        taken_short, _, taken_topic = taken.partition("_")
        if taken_short == short or taken_topic == topic:
            raise ExerciseError(f"{taken} exists already. Choose another name or number.")
    return wanted
