"""A learner's steps through the course."""

import re
import shutil
from dataclasses import replace
from importlib import import_module
from pathlib import Path

from click.testing import CliRunner

import tests.notebooks.conftest  # noqa: F401 - it puts `lesson` on the path
from exercises.course import OWN_QUEUE, PART_ONE_LESSONS
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.catalogue import find
from webui.cli import main

lesson = import_module("lesson")
PART_ONE = [idea.lesson for idea in PART_ONE_LESSONS]


def jobkit(*arguments, typed=None):
    return CliRunner().invoke(main, arguments, input=typed).output


def continues_with(client):
    return re.search(r'class="b primary big"\s+href="([^"]+)"', client.get("/course").text)[1]


def build_up_to(task, name=OWN_QUEUE):
    """Save what a check saves once this task passes. None stands for the last."""
    progress = Progress.read(Path())
    state = progress.of(find(name).id)
    state.has_passed = task in {None, len(find(name).tasks)}
    state.open_task = 0 if state.has_passed else task + 1
    progress.write()


def note_in_own_queue(**fields):
    progress = Progress.read(Path())
    progress.exercises[OWN_QUEUE] = replace(progress.of(OWN_QUEUE), **fields)
    progress.write()


def add_teachers_exercise(monkeypatch, name):
    shutil.copytree(find("dead_letters_and_redrive").folder, Path("mine", name))
    monkeypatch.setenv("JOBKIT_EXERCISES", str(Path("mine").resolve()))


def ending(client, name):
    return client.get(f"/lessons/{name}").text.partition('class="card finish"')[2]
