"""Renders the table of `exercises.migration` into a page, for static/js/migration.js."""

import json
from collections.abc import Collection

from markupsafe import Markup

from exercises import get_kit_folder
from exercises.course import IDEAS
from exercises.grader.judging.answers import EXERCISE_NOTEBOOKS
from exercises.grader.judging.catalogue import EXERCISES, folders
from exercises.migration import EXERCISE_NAMES, LESSON_NAMES, translate_exercise


def render_old_names(taken: Collection[str] = (), *, with_notebooks: bool = False) -> Markup:
    """Return a `<meta>` tag with the lessons' and the exercises' names by their numbers in release 0.12.0.

    `taken` has the short names of a site's exercises, because a teacher's exercise keeps its number.
    `with_notebooks` adds each notebook's path in JupyterLite by its path in that release.
    """
    exercises = {
        number: name
        for number, name in EXERCISE_NAMES.items()
        if translate_exercise(number) == name and number not in taken
    }
    table = {"lessons": LESSON_NAMES, "exercises": exercises}
    if with_notebooks:
        stems = {f"{number}_{name}": IDEAS[name].notebook for number, name in LESSON_NAMES.items()}
        for number, name in exercises.items():
            for folder in ("", f"{EXERCISE_NOTEBOOKS}/"):
                stems[f"{folder}{number}_{name}"] = f"{EXERCISE_NOTEBOOKS}/{get_kit_folder(name).name}"
        for own in folders():  # a teacher's notebook keeps its name, but was beside the lessons too
            if own.parent != EXERCISES:
                stems[own.name] = f"{EXERCISE_NOTEBOOKS}/{own.name}"
        table["notebooks"] = {f"{old}.ipynb": f"{new}.ipynb" for old, new in stems.items() if old != new}
    return Markup('<meta name="old-names" content="{}">').format(json.dumps(table))
