"""Each path is whole, and the minutes that the course names are computed."""

import json
import re
import tomllib
from pathlib import Path

import pytest
from lesson.props.the_design_round.design import WORKED
from lesson.questions import written

import exercises.course
from exercises.course import COURSE, IDEAS, PATHS, get_part_title
from exercises.course.pace import (
    WORDS_A_MINUTE,
    estimate_exercise_minutes,
    estimate_lesson_minutes,
    format_optional_minutes,
    format_path_duration,
)
from exercises.course.progress.standing import Standing
from exercises.grader.judging.catalogue import folders, get_exercise_id
from tests.notebooks.conftest import FILES, code_cells, prose, read

DECLARATION = Path(exercises.course.__file__).with_name("course.toml")
LINKED = re.compile(r"\(\d\d_(\w+)\.ipynb")


def all_needs(name):
    return {each for need in IDEAS[name].needs for each in (need, *all_needs(need))}


@pytest.mark.parametrize("path", PATHS)
def test_a_path_has_every_lesson_that_its_lessons_need(path):
    names = [idea.lesson for idea in PATHS[path].ideas]
    assert len(names) == len(set(names))
    for place, name in enumerate(names):
        assert all_needs(name) <= set(names[:place]), name


@pytest.mark.parametrize("name", IDEAS)
def test_a_lesson_looks_back_only_at_what_it_needs(name):
    (before,) = re.findall(r"\*\d+ minutes.*", read(name).cells[0].source)
    assert LINKED.findall(before) == list(IDEAS[name].needs)
    asked = re.findall(rf'"({name}/\w+)"', "\n".join(code_cells(name).values()))
    text = " ".join([prose(name), *(str(written(question)) for question in asked)])
    assert not re.search(r"\b[Ll]essons? \d", text)
    cited = {idea.lesson for idea in IDEAS.values() if f"“{idea.title}”" in text} | set(LINKED.findall(text))
    earlier = cited.intersection(list(IDEAS)[: list(IDEAS).index(name)])
    assert earlier <= all_needs(name)


def test_a_newcomer_gets_the_course_and_a_chosen_shortcut_stays():
    assert Standing().chosen is COURSE
    assert Standing.read({"path": "safe"})[0].chosen is PATHS["safe"]
    for here, there, merged in [
        ("safe", "all", "safe"),
        ("all", "safe", "safe"),
        ("safe", "interview", "safe"),
    ]:
        standing = Standing(here)
        standing.merge(Standing(there))
        assert standing.path == merged


@pytest.mark.parametrize("name", IDEAS)
def test_the_minutes_are_computed(name, rewrite):
    """With --rewrite, they are written into the lesson and into course.toml."""
    idea, file = IDEAS[name], FILES[name]
    minutes, optional = estimate_lesson_minutes(file)
    if name == "the_design_round":  # its stages run against the clock, and their worked answers are read too
        optional += 45 + worked_minutes()
    line = header(idea, minutes, optional)
    if rewrite:
        in_json = json.dumps(f"{line}\n", ensure_ascii=False)
        text = re.sub(r'".*\*\d+ minutes.*"', lambda _: in_json, file.read_text("utf-8"), count=1)
        file.write_text(text, "utf-8")
        declared = rf'(lesson = "{idea.lesson}"\n(?:.+\n)*?minutes = )\d+'
        DECLARATION.write_text(re.sub(declared, rf"\g<1>{minutes}", DECLARATION.read_text("utf-8")), "utf-8")
        return
    assert line in read(idea.lesson).cells[0].source
    assert idea.minutes == minutes


def header(idea, minutes, optional):
    """Return the line below a lesson's title. The lesson's page has the part above the title."""
    links = "; ".join(f"[{IDEAS[need].title}]({IDEAS[need].notebook}.ipynb)" for need in idea.needs)
    after = f" Builds on: {links}." if idea.needs else ""
    more = format_optional_minutes(optional)
    if idea.lesson == "the_design_round":
        more = more.replace("tasks", "tasks and the rehearsal")
    part = f"Section: “{get_part_title(idea)}”."
    return f'*{minutes} minutes.{more}{after} <span class="jupyter by-hand">{part}</span>*'


def worked_minutes():
    stages = tomllib.loads(WORKED.read_text("utf-8"))["stages"]
    words = " ".join(point["text"] for stage in stages for point in stage["points"]).split()
    return 5 * round(len(words) / WORDS_A_MINUTE / 5)


def test_the_course_has_every_lesson():
    assert sorted(idea.lesson for idea in [*COURSE.ideas, *COURSE.optional]) == sorted(IDEAS)


def test_the_interviews_shortcut_has_heartbeats_and_redrive():
    parts = PATHS["interview"].parts
    assert IDEAS["redrive"] in parts["Part one: build a queue"]
    assert IDEAS["heartbeats"] in parts["Part two: your queue grows"]


def test_a_paths_time_includes_its_exercises_and_no_practice():
    minutes = sum(idea.minutes for idea in PATHS["safe"].ideas)
    minutes += sum(
        estimate_exercise_minutes(folder)
        for folder in folders()
        if get_exercise_id(folder) in {"charge_and_receipt", "resumable_import", "newest_wins"}
    )
    assert float(format_path_duration(PATHS["safe"]).split()[0]) * 60 == pytest.approx(minutes, abs=15)


def test_a_whole_queue_takes_longer_than_one_job():
    minutes = {get_exercise_id(folder): estimate_exercise_minutes(folder) for folder in folders()}
    assert 5 <= minutes["charge_and_receipt"] < minutes["your_own_queue"]
