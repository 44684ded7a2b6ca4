"""The option `--exercises DIR`, which adds a teacher's own exercises to the kit's."""

import os
from pathlib import Path

import click

from exercises import OWN_EXERCISES


def _set_exercises_env_var(context: click.Context, _: click.Parameter, folder: Path | None) -> None:
    """Store the folder of --exercises in an environment variable until the command ends.

    That way, the command's child processes find the folder too.
    """
    if folder is None:
        return
    before = os.environ.get(OWN_EXERCISES)
    os.environ[OWN_EXERCISES] = str(folder.resolve())

    @context.call_on_close
    def restore_env_var() -> None:
        if before is None:
            del os.environ[OWN_EXERCISES]
        else:
            os.environ[OWN_EXERCISES] = before


own_exercises = click.option(
    "--exercises",
    metavar="DIR",
    type=click.Path(path_type=Path, file_okay=False),
    callback=_set_exercises_env_var,
    expose_value=False,
    help=f"Your own exercises' folder. Defaults to ${OWN_EXERCISES}.",
)
