"""A teacher's own exercise from its start to a graded class, and the autograder for Gradescope."""

import json
import os
import re
import shutil
import subprocess
import sys
import zipfile
from codecs import BOM_UTF8
from dataclasses import fields, replace
from pathlib import Path

import pytest

from exercises import OWN_EXERCISES
from exercises.course.progress.outlook import after_pass
from exercises.course.progress.progress_file import Progress
from exercises.grader import UnknownExerciseError
from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import BadExerciseError, Task, find, load
from exercises.grader.judging.check import check
from exercises.grader.judging.toml_keys import LIMITS_KEYS, TASK_KEYS
from exercises.grader.process.answer_process import Limits
from exercises.harness.driver import AnswerClass, Driver, Method
from exercises.harness.script_syntax import FLOAT
from exercises.harness.scripts import steps_of, take
from tests.exercises.classroom.classes import ANSWER, OTHER, RATE_LIMIT, TENANTS, downloaded, jobkit, table_in
from tests.small_exercise import EXERCISE
from webui.app import create_app

RIGHT = TENANTS.text("solution.py") + "AUTHOR = 'Ada'\n"


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    folder = tmp_path_factory.mktemp("teacher") / "my exercises"
    assert jobkit("new-exercise", "Rate limit", "--exercises", folder).exit_code == 0
    return folder


@pytest.mark.weekly
def test_a_new_exercise_is_sound_and_a_weakened_one_is_not(own, tmp_path):
    said = jobkit("verify", "--exercises", own)
    assert (said.exit_code, said.output.splitlines()[-1]) == (0, "Verified: 1. Problems: 0.")
    stories = shutil.copytree(own, tmp_path / "weak") / "ex51_rate_limit/exercise.toml"
    stories.write_text(
        stories.read_text(encoding="utf-8").replace("allow 1_000", "allow 1_001"), encoding="utf-8"
    )
    said = jobkit("verify", "ex51", "--exercises", tmp_path / "weak")
    assert (said.exit_code, "counts_too_long survives ends_on_time" in said.output) == (1, True)


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        ('happy_path = "happy_path"', 'happy_path = "sad"', "the happy path 'sad' isn't the name of a check"),
        ("happy_path =", 'kind = "essay"\nhappy_path =', "its kind is 'essay'"),
        ("happy_path =", 'independent = ["x"]\nhappy_path =', "'x' is listed as independent"),
        ("happy_path =", 'scenarios = {x = "zombie"}\nhappy_path =', "'x' has a scenario"),
        ("points = 4", "points = 5", "task 1 is worth 5 points, but its checks add up to 4"),
        (
            'needs = ["happy_path"]',
            'needs = ["ends_on_time"]',
            "needs ends_on_time, which isn't an earlier check",
        ),
    ],
    ids=["happy path", "kind", "independent", "scenario", "points", "needs"],
)
def test_a_contradiction_in_the_settings_is_named(own, tmp_path, old, new, said):
    folder = shutil.copytree(own, tmp_path / "changed") / "ex51_rate_limit"
    settings = folder / "exercise.toml"
    settings.write_text(settings.read_text(encoding="utf-8").replace(old, new), encoding="utf-8")
    with pytest.raises(BadExerciseError, match=said):
        load(folder)


@pytest.mark.weekly
def test_it_is_started_checked_and_graded_like_the_kits(own, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert "ex51" not in jobkit("list").output
    download = downloaded(
        tmp_path,
        {"ada/mine.py": RATE_LIMIT, "bo_ex51.py": RATE_LIMIT.replace("<=", "<").replace("[0] *", "[-1] *")},
    )
    assert jobkit("grade", download, "--exercises", own, "--out", "out").exit_code == 0
    assert [row["ex51_rate_limit"] for row in table_in(Path("out/grades.csv"))] == ["4", "3"]
    monkeypatch.setenv("JOBKIT_EXERCISES", str(own))
    assert jobkit("start", "rate_limit").exit_code == 0
    Path("answers/ex51_rate_limit.py").write_text(RATE_LIMIT, encoding="utf-8")
    assert jobkit("check").exit_code == 0


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("name", "says"),
    [
        ("rate_limit", "already exists"),
        ("newest_wins", "newest_wins already exists"),
        ("ex05_mine", "dead_letters_and_redrive already exists"),
        ("../x", "isn't a valid name"),
    ],
)
def test_a_name_that_is_taken_or_malformed_writes_nothing(own, name, says):
    said = jobkit("new-exercise", name, "--exercises", own)
    assert (said.exit_code, says in said.output) == (2, True)
    assert [path.name for path in own.iterdir()] == ["ex51_rate_limit"]


def test_a_folder_without_exercises_or_with_a_number_twice_is_named(tmp_path):
    assert (
        "contains no exercise folder, such as ex51_rate_limit" in jobkit("--exercises", tmp_path, "list").output
    )
    (tmp_path / "ex51_mine").mkdir()
    (tmp_path / "ex51_other").mkdir()
    assert "have the same number" in jobkit("list", "--exercises", tmp_path).output


@pytest.mark.weekly
@pytest.mark.parametrize("name", ["ex18_rate_limit", "ex18_your_own_queue", "ex51_your_own_queue"])
def test_a_teachers_exercise_keeps_its_id_beside_the_kits(own, tmp_path, monkeypatch, name):
    shutil.copytree(own / "ex51_rate_limit", tmp_path / name)
    monkeypatch.setenv(OWN_EXERCISES, str(tmp_path))
    assert [find(spelling).id for spelling in (name, name[:4], name[2:4])] == [name] * 3
    assert not find("your_own_queue").is_teacher_made
    with pytest.raises(UnknownExerciseError):
        find(name[:3])


# Stands for Gradescope's Python 3.10: too old, but its pip can install uv, which brings a newer one.
OLD_PYTHON = """#!/bin/sh
[ "$1 $2" = "-m pip" ] || exit 1
[ "$3" = install ] || exit 0
mkdir -p "$5/bin"
printf '#!/bin/sh\\nfor last; do :; done\\nexec "%s" -m venv "$last"\\n' "{python}" >"$5/bin/uv"
chmod +x "$5/bin/uv"
"""


@pytest.fixture(scope="module")
def image(own, tmp_path_factory):
    """Build the autograder as Gradescope does, without the network; return its root and how to run in it."""
    if sys.platform == "win32":
        pytest.skip("the scripts are for Gradescope's Linux")
    root, programs = tmp_path_factory.mktemp("autograder"), tmp_path_factory.mktemp("bin")
    assert (
        jobkit("autograder", "tenants_and_cost", "ex51", "--exercises", own, "--out", root / "a.zip").exit_code
        == 0
    )
    with zipfile.ZipFile(root / "a.zip") as archive:
        assert archive.getinfo("run_autograder").external_attr >> 16 & 0o111
        archive.extractall(root / "source")
    shutil.copy(root / "source/run_autograder", root)
    for name in ("bash", "cat", "chmod", "dirname", "mkdir", "rm"):
        (programs / name).symlink_to(shutil.which(name))
    (programs / "python3").write_text(OLD_PYTHON.format(python=sys.executable))
    (programs / "python3").chmod(0o755)
    how = {"cwd": root, "env": {"PATH": str(programs), "PIP_NO_INDEX": "1", "PIP_CONFIG_FILE": os.devnull}}
    subprocess.run([programs / "bash", "source/setup.sh"], check=True, **how)
    return root, [programs / "bash", "run_autograder"], how


def submitted(image, files):
    root, command, how = image
    shutil.rmtree(root / "submission", ignore_errors=True)
    (root / "submission").mkdir()
    for name, text in files.items():
        (root / "submission" / name).write_text(text, encoding="utf-8")
    subprocess.run(command, check=False, **how)
    return json.loads((root / "results/results.json").read_text(encoding="utf-8"))


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("files", "score", "says"),
    [
        ({"tenants_and_cost.py": RIGHT, "ex51.py": RATE_LIMIT}, 38, "A rate limit: 4 of 4 points"),
        ({"solution.py": RIGHT}, 34, "Expected a file named tenants_and_cost.py; graded solution.py"),
        ({"tenants_and_cost.py": ANSWER[:17]}, 0, "Python cannot read the file"),
        (
            {"homework.pdf": ""},
            0,
            "tenants_and_cost: no answer found. Hand in a file named tenants_and_cost.py.",
        ),
        ({}, 0, "Hand in a file named ex51_rate_limit.py."),
    ],
    ids=["right", "other name", "broken", "no answer", "nothing"],
)
def test_each_submission_gets_its_results(image, files, score, says):
    results = submitted(image, files)
    assert results["score"] == score
    assert says in results["output"]


@pytest.mark.weekly
def test_there_are_results_even_if_the_grader_fails(image):
    assigned = image[0] / "source/assigned.txt"
    hidden = assigned.rename(assigned.with_suffix(".gone"))
    try:
        assert "The autograder gave no result" in submitted(image, {"tenants_and_cost.py": RIGHT})["output"]
    finally:
        hidden.rename(assigned)


SHARES = """\
class Shares:
    def share(self, whole: int, parts: int) -> float:
        {}

    def shares(self, whole: int, parts: int) -> list[float]:
        {}
"""


@pytest.mark.weekly
def test_the_manuals_story_checks_floats_lists_and_exceptions_without_known_mistakes(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    manual = (Path(__file__).parents[2] / "docs/own-exercises.md").read_text(encoding="utf-8")
    jobkit("new-exercise", "shares", "--exercises", "own")
    folder = Path("own/ex51_shares")
    settings = (folder / "exercise.toml").read_text(encoding="utf-8").partition("[1.happy_path]")[0]
    methods = ", ".join(f'Method("{name}(whole, parts)", "{name}", "share")' for name in ("share", "shares"))
    holes = (f'raise NotImplementedError("ex51, task 1: {name}")' for name in ("share", "shares"))
    right = SHARES.format("return whole / parts", "return [whole / parts] * parts")
    for name, text in {
        "exercise.toml": settings.replace('happy_path"', 'splits_evenly"').replace("points = 4", "points = 2")
        + re.search(r"(?s)```toml\n(.*?)```", manual)[1],
        "checks.py": re.sub(
            r"(?s)AnswerClass\(.*\)\nCHECKS",
            f'AnswerClass("Shares", ({methods}))\nCHECKS',
            (folder / "checks.py").read_text(encoding="utf-8"),
        ),
        "task.md": "Shares: share, shares. Task 1: allow",
        "starter.py": SHARES.format(*holes),
        "solution.py": right,
        "mutants.toml": "",
    }.items():
        (folder / name).write_text(text, encoding="utf-8")
    said = jobkit("verify", "ex51", "--write", "--exercises", "own")
    assert said.exit_code == 0, said.output
    own = SHARES.format("return float(whole) / parts", "return tuple(whole / parts for _ in range(parts))")
    answers = {
        "a": own,
        "b": own.replace("float(whole) /", "whole //"),
        "c": own.replace("range(parts)", "range(2)"),
        "d": own.replace("/ parts\n", "/ (parts or 1)\n"),
        "e": right,
    }
    jobkit(
        "grade",
        downloaded(tmp_path, {f"{name}{name}/ex51.py": text for name, text in answers.items()}),
        "--exercises",
        "own",
        "--out",
        "out",
    )
    assert [row["ex51_shares"] for row in table_in(Path("out/grades.csv"))] == [
        "2",
        "0",
        "0",
        "0",
        "not graded",
    ]
    assert json.loads(Path("out/gradescope/ee/results.json").read_text(encoding="utf-8"))["score"] == 0


@pytest.mark.weekly
def test_a_float_or_a_list_in_a_story_stays_text_in_quotes_or_where_the_starter_says_so():
    story = 'f 1.10 1.10 "1.10" [a, [2, "b; c"]] v1.10 x=0.5 -> [x]; g [unclosed -> 1.5'
    first, second = steps_of(story, {("f", 0), ("g", "gives")})
    assert (first.args, first.named) == (
        ("1.10", 1.1, "1.10", ["a", [2, "b; c"]], "v1.10"),
        {"gives": ["x"], "x": 0.5},
    )
    assert (second.args, second.named) == (("[unclosed",), {"gives": "1.5"})


@pytest.mark.weekly
def test_a_whole_number_is_expected_as_a_float_where_the_starter_says_so():
    total, count = steps_of("total -> 0; count -> 0", {("total", FLOAT)})
    assert (repr(total.named["gives"]), repr(count.named["gives"])) == ("0.0", "0")


@pytest.mark.weekly
@pytest.mark.parametrize(("wanted", "passes"), [("0.3", True), ("0.4", False)])
def test_a_dict_in_a_script_is_a_dict_as_argument_and_as_result(wanted, passes):
    declared = AnswerClass("Sums", (Method("add(first, others)", "add", "sums"),))
    steps = list(steps_of(f'add {{"a b": 0.1}} [{{c: 0.2}}] -> {{sum: {wanted}, rest: {{}}}}'))
    adds = check(promise="It adds.", task=1, points=1)(lambda case: take(lambda: Driver(declared, case), steps))
    answer = b"class Sums:\n def add(_, first, others): return dict(rest={}, sum=first['a b'] + others[0]['c'])"
    exercise = replace(EXERCISE, checks=(adds,), misconceptions=())
    assert runner.run(exercise, answer, Path("a.py")).passed == passes


@pytest.mark.weekly
def test_braces_stay_text_where_the_starter_says_str_or_they_are_no_dict():
    (step,) = steps_of("send {} {name} {1}", {("send", 0)})
    assert step.args == ("{}", "{name}", "{1}")


@pytest.fixture
def settings(own, tmp_path, monkeypatch):
    """Return the exercise.toml of a copy of the teacher's exercise, which commands and pages find."""
    folder = shutil.copytree(own, tmp_path / "changed")
    monkeypatch.setenv("JOBKIT_EXERCISES", str(folder))
    monkeypatch.chdir(tmp_path)
    return folder / "ex51_rate_limit/exercise.toml"


@pytest.mark.parametrize(
    ("name", "old", "new", "said"),
    [
        ("exercise.toml", '"\n', "\n", "exercise.toml: TOMLDecodeError: .*line 1"),
        ("exercise.toml", "title =", "tile =", "exercise.toml has the unknown key `tile`. The keys are title,"),
        ("exercise.toml", "title =", "# title =", "exercise.toml: 'title' is missing"),
        ("exercise.toml", "promise =", "# promise =", "a check in exercise.toml: 'promise' is missing"),
        (
            "exercise.toml",
            "points = 4",
            'points = "4"',
            "exercise.toml: task 1: `points` must be a whole number without",
        ),
        (
            "exercise.toml",
            "number = 1",
            'number = "1"',
            "task 1: `number` must be a whole number without quotes",
        ),
        (
            "exercise.toml",
            "story =",
            'points = "1"\nstory =',
            r"\[1.happy_path\]: `points` must be a whole number",
        ),
        (
            "exercise.toml",
            "[[tasks]]",
            '[limits]\ncall_seconds = "2"\n[[tasks]]',
            "`call_seconds` must be a number",
        ),
        (
            "exercise.toml",
            "points = 4",
            "point = 4",
            "task 1 has the unknown key `point`. The keys are number,",
        ),
        ("exercise.toml", "points = 4", "", "exercise.toml: task 1 has no `points`"),
        ("exercise.toml", "story =", "Story =", r"\[1.happy_path\] has the unknown key `Story`"),
        ("exercise.toml", "promise =", "Promise =", "the unknown key `Promise`. The keys are promise,"),
        ("exercise.toml", "[[tasks]]", "[tasks]", "with double brackets"),
        (
            "exercise.toml",
            "story =",
            "# story =",
            r"\[1.happy_path\] has no `story`, and checks.py doesn't pass",
        ),
        ("exercise.toml", "[[tasks]]", "[[limits]]\n[[tasks]]", "`limits` must be a table, .* single brackets"),
        ("exercise.toml", "[1.happy_path]", "[[1.happy_path]]", "`1` must be a table of checks"),
        ("exercise.toml", "[1.happy_path]", "[1]", "`1` must be a table of checks"),
        ("exercise.toml", '["happy_path"]', '"happy_path"', r"limit\]: `needs` must be a list of strings"),
        ("exercise.toml", '["happy_path"]', "[1]", "`needs` must be a list of strings"),
        ("exercise.toml", "title =", 'task_by_task = "no"\ntitle =', "`task_by_task` must be true or false"),
        ("exercise.toml", "points = 4", "points = true", "task 1: `points` must be a whole number"),
        ("exercise.toml", '"allow 0 -> True"', '["allow 0"]', "`story` must be a string"),
        ("exercise.toml", "allow 0 -> True", "begin 0 -> refused ValueError", "`begin` only creates an object"),
        ("mutants.toml", "'''>= self._limit'''", "3", "mutants.toml: mutant 1: `old` must be a string or"),
        ("mutants.toml", "hints = [", "hints = [3,", "mutant 1: `hints` must be a list of strings"),
        ("mutants.toml", "hints = [", 'hints = ["One more.",', "one_too_many: needs 3 hints, but has 4"),
        ("mutants.toml", "killed_by =", "killedby =", "mutants.toml: .*killed_?by"),
        ("mutants.toml", 'killed_by = "', 'killed_by = "x', "mutants.toml: "),
        ("checks.py", "CHECKS =", "CHECKS = 1 / 0,", "checks.py.*ZeroDivisionError"),
    ],
)
def test_a_typo_is_named_with_its_file(settings, name, old, new, said):
    file = settings.with_name(name)
    file.write_text(file.read_text(encoding="utf-8").replace(old, new, 1), encoding="utf-8")
    with pytest.raises(BadExerciseError, match=said):
        load(settings.parent)


def test_an_unknown_key_stops_the_exercise_only_together_with_another_error(settings):
    text = settings.read_text(encoding="utf-8").replace("story =", "point = 2\nstory =", 1)
    settings.write_text(text, encoding="utf-8")
    assert load(settings.parent).points == 4

    settings.write_text(text.replace("points = 4", "points = 5"), encoding="utf-8")
    with pytest.raises(BadExerciseError, match=r"\[1.happy_path\] has the unknown key `point`") as raised:
        load(settings.parent)
    assert str(raised.value).startswith(str(raised.value.__cause__).rstrip("."))


@pytest.mark.parametrize(
    ("name", "before", "line", "said"),
    [
        (
            "exercise.toml",
            "story =",
            "hidden = true",
            "[1.happy_path] has the unknown key `hidden`. The keys are",
        ),
        ("exercise.toml", "title =", "prerequisites = []", "exercise.toml has the unknown key `prerequisites`"),
        ("mutants.toml", "title =", 'hint = "Look."', "mutants.toml: mutant 1 has the unknown key `hint`"),
    ],
    ids=["check", "from release 0.12.0", "mistake"],
)
def test_an_unknown_key_fails_the_verification_but_not_the_students(settings, name, before, line, said):
    file = settings.with_name(name)
    file.write_text(file.read_text(encoding="utf-8").replace(before, f"{line}\n{before}", 1), encoding="utf-8")
    assert jobkit("start", "ex51").exit_code == 0
    verified = jobkit("verify", "ex51")
    assert (verified.exit_code, said in verified.output) == (1, True)


@pytest.mark.parametrize(
    ("name", "old", "new", "said"),
    [
        (
            "exercise.toml",
            "allow 900",
            "alow 900",  # codespell:ignore alow
            "must pass or fail refusals_are_free, but gets 'grader fault'",
        ),
        ("mutants.toml", "'now <= at'", "'now - 1 < at'", "counts_too_long can't be diagnosed with certainty"),
    ],
    ids=["undecided check", "twin"],
)
def test_verify_says_why_a_diagnosis_is_uncertain(settings, name, old, new, said):
    file = settings.with_name(name)
    text = file.read_text(encoding="utf-8")
    changed = text.replace(old, new)
    if name == "mutants.toml":  # the last mistake again, under another id
        changed = text + changed[changed.rindex("[[mutant]]") :].replace("counts_too_long", "twin")
    file.write_text(changed, encoding="utf-8")
    output = jobkit("verify", "ex51").output
    assert said in output
    assert not re.search(r"(\w+) is diagnosed as \1", output)


def test_a_script_can_begin_with_other_arguments(settings):
    text = settings.read_text(encoding="utf-8").replace("allow 0 -> True", "begin 1; allow 0 -> True False", 1)
    settings.write_text(text, encoding="utf-8")
    assert runner.run(load(settings.parent), RATE_LIMIT.encode(), Path("a.py")).passed


@pytest.mark.parametrize(("keys", "record"), [(TASK_KEYS, Task), (LIMITS_KEYS, Limits)], ids=["task", "limits"])
def test_each_field_of_a_record_is_a_known_key(keys, record):
    assert set(keys) == {field.name for field in fields(record)}


@pytest.mark.parametrize("key", ["output_kilobytes", "memory_megabytes", "call_seconds", "total_seconds"])
def test_a_quoted_limit_is_rejected_by_its_key(settings, key):
    text = settings.read_text(encoding="utf-8")
    settings.write_text(text.replace("[[tasks]]", f'[limits]\n{key} = "512"\n[[tasks]]'), "utf-8")
    with pytest.raises(BadExerciseError, match=f"`{key}` must be a (whole )?number without quotes"):
        load(settings.parent)


def test_the_other_exercises_work_until_a_typo_is_repaired(settings, tmp_path):
    original = settings.read_bytes()
    settings.write_text("title = oops")
    client = create_app({"WORK_FOLDER": str(tmp_path)}).test_client()
    for text in (client.get("/course").text, client.get("/exercises").text, jobkit("list").output):
        assert "ex51_rate_limit: exercise.toml: TOMLDecodeError" in text
        assert "dead_letters_and_redrive" in text
    assert jobkit("progress").exit_code == 0

    settings.write_bytes(BOM_UTF8 + original)
    text = client.get("/exercises").text
    assert ("ex51" in text, "exercise.toml" in text) == (True, False)


def test_an_exercise_that_does_not_load_is_not_offered_after_a_pass(settings, tmp_path, monkeypatch):
    monkeypatch.setattr(Progress, "has_passed", lambda _self, name: not name.startswith("ex51"))
    monkeypatch.setattr(Progress, "has_built", lambda *_: False)
    progress = Progress.read(tmp_path)
    assert after_pass(progress, find("dead_letters_and_redrive")).exercise == "ex51_rate_limit"
    settings.write_text("title = oops")
    assert after_pass(progress, find("dead_letters_and_redrive")).exercise == ""


def test_a_page_names_two_exercises_with_one_number(settings, tmp_path):
    shutil.copytree(settings.parent, settings.parent.with_name("ex51_copy"))
    assert (
        "have the same number" in create_app({"WORK_FOLDER": str(tmp_path)}).test_client().get("/course").text
    )


@pytest.mark.parametrize(
    ("words", "exit_code"),
    [
        ("grade class.zip --dry-run", 2),
        ("grade class.zip --dry-run --only tenants_and_cost --only ex51", 2),
        ("grade class.zip --dry-run --only tenants_and_cost", 0),
        ("site out", 1),
    ],
)
def test_a_command_stops_if_it_would_leave_out_a_broken_exercise(settings, tmp_path, words, exit_code):
    settings.write_text("title = oops")
    downloaded(tmp_path, {"ada/tenants_and_cost.py": ANSWER, "bo/tenants_and_cost.py": OTHER})
    said = jobkit(*words.split())
    assert (said.exit_code, "ex51_rate_limit: exercise.toml" in said.output) == (exit_code, True)
