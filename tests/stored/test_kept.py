"""What users stored with a release opens whole: stories, progress, grades, answers and the project.

A release has a grade record in kept/ only if it differs from the earlier ones.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import zlib
from base64 import urlsafe_b64encode
from contextlib import ExitStack
from io import BytesIO
from pathlib import Path

import pytest
from click.testing import CliRunner

from exercises.classroom.grading.record import Record
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging import runner
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from exercises.migration import migrate_answers, translate_exercise, translate_text
from tests.children import Child
from tests.notebooks.conftest import one_address  # noqa: F401 - a fixture
from tests.patience import PATIENCE, until
from tests.stored.samples import KEPT
from webui import create_app
from webui.cli import main
from webui.cli.learn.lab import _copy_lessons
from webui.workbench.editing import OpenAnswer

from lesson.props.your_queue_for_real.project import read_project_template_files  # isort: skip - tests.notebooks.conftest puts it on the path
from lesson import Project  # isort: skip

pytestmark = pytest.mark.slow

RELEASES = sorted(path.name for path in KEPT.iterdir())
STORIES = [(release, story) for release in RELEASES for story in ("walk_1", "free_0")]


def read(release, name):
    return (KEPT / release / name).read_text(encoding="utf-8")


def releases_with(name):
    return [release for release in RELEASES if (KEPT / release / name).exists()]


@pytest.mark.parametrize(("release", "story"), STORIES)
def test_a_link_and_a_file_open_the_board_that_was_saved(release, story):
    client, saved = create_app().test_client(), json.loads(read(release, "boards.json"))[story]
    by_link = client.get(f"/b/{saved['link']}")
    in_first_form = client.get(f"/labs/zombie-abcdefgh?s={saved['link']}", follow_redirects=True)
    assert in_first_form.request.path == by_link.request.path
    file = {"file": (BytesIO(saved["file"].encode()), "story.json")}
    by_file = client.post("/boards", data=file, follow_redirects=True)
    assert (by_link.status_code, by_file.status_code) == (200, 200)
    moment = by_file.request.args  # a file opens after its last change
    timelines = [
        client.get(f"{page.request.path}/timeline.txt", query_string=moment) for page in (by_link, by_file)
    ]
    assert (timelines[0].status_code, timelines[0].text) == (200, timelines[1].text)
    content = json.loads(saved["file"])
    saved_at = content["recipes"][0].get("at", 0)
    assert client.get(f"{by_link.request.path}/story.json?at={saved_at}").json == content


@pytest.fixture(params=RELEASES)
def learner(request, tmp_path, monkeypatch):
    """A learner's folder in which a release noted that ex02 has passed and ex03 is begun."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "answers").mkdir()
    shutil.copy(KEPT / request.param / "progress.json", tmp_path / "answers")
    return json.loads(read(request.param, "progress.json"))


def with_lesson_names(course):
    """Return a stored place in the course, with the names of the lessons that the samples have."""
    names = {"02": "leases_and_expiry", "03": "zombies_and_fencing", "14": "your_queue_for_real"}
    return json.loads(re.sub(r'(?<=")\d\d', lambda number: names[number[0]], json.dumps(course)))


def row(short):
    lines = CliRunner().invoke(main, ["progress"]).output.splitlines()
    return " ".join(next(line for line in lines if line.startswith(short)).split())


def test_a_progress_file_opens_whole(learner):
    progress = Progress.read(Path())
    assert progress.warning is None
    for name, fields in learner["exercises"].items():
        opened = progress.to_json_values()["exercises"][translate_exercise(name)]
        if translate_exercise(name) != name:  # its last report names the exercise
            fields.update(json.loads(translate_text(json.dumps(fields))))
        assert fields.items() <= opened.items()
    assert with_lesson_names(learner.get("course", {})).items() <= progress.to_json_values()["course"].items()


def test_what_has_passed_stays_passed_when_there_are_new_checks(learner):
    """Not every release's record has an exercise that the kit still has, so a removed one lends its record."""
    done, begun, last = find("dead_letters_and_redrive"), find("tenants_and_cost"), find("durable_claim")
    reached = done.points - 1
    passed = learner["exercises"]["ex02_leases_and_expiry"] | dict.fromkeys(
        ("points", "best", "possible"), reached
    )
    learner["exercises"] = {begun.id: learner["exercises"]["ex03_tokens"], done.id: passed}
    Path("answers/progress.json").write_text(json.dumps(learner), encoding="utf-8")
    assert row("dead_letters_and_redrive").endswith(
        f"{reached} {done.points} done; new checks: jobkit check {done.id}"
    )
    assert row("tenants_and_cost").endswith("begun")
    assert CliRunner().invoke(main, ["solution", "dead_letters_and_redrive"]).exit_code == 0

    progress, starter = Progress.read(Path()), done.text("starter.py").encode()
    progress.record_result(runner.run(done, starter, Path("answer.py")), starter)
    progress.record_reset(done.id)
    progress.write()
    assert row("dead_letters_and_redrive").endswith(f"done; new checks: jobkit check {done.id}")
    assert Progress.read(Path()).next_open_id([done.id, begun.id, last.id], last) == begun.id


# -- 0.12.0, which had more paths and more exercises ------------------------------------------------------

REMOVED = ["ex02_leases_and_expiry", "ex03_tokens"]
OLD_PATHS = ["first", "all", "short"]


def jobkit(*words):
    result = CliRunner().invoke(main, words, input="1\n", catch_exceptions=False)
    assert "damaged" not in result.output
    return result


@pytest.fixture
def saved(tmp_path, monkeypatch):
    """The progress in a folder of 0.12.0, whose learner worked on a removed exercise last."""
    monkeypatch.chdir(tmp_path)
    Path("answers/lessons").mkdir(parents=True)
    with tarfile.open(KEPT / "2553f9fd" / "lessons.tar.gz") as archive:
        for file in filter(tarfile.TarInfo.isfile, archive):
            Path("answers", file.name).write_bytes(archive.extractfile(file).read())
    for name in REMOVED:
        Path(f"answers/{name}.py").write_text("raise SystemExit('mine')\n", encoding="utf-8")
    progress = json.loads(read("2553f9fd", "progress.json"))
    progress["course"]["path"] = "first"
    Path("answers/progress.json").write_text(json.dumps(progress), encoding="utf-8")
    return progress


def assert_shows_the_course(client):
    page = client.get("/course").text
    assert re.findall(r'value="(\w+)"\s+aria-pressed="true"', page) == ["all"]
    assert re.findall(r'class="item done" href="/lessons/(\w+)', page) == [
        "leases_and_expiry",
        "your_queue_for_real",
    ]


@pytest.mark.parametrize("path", OLD_PATHS)
def test_an_old_path_opens_as_the_course_from_a_file_an_export_and_a_cookie(saved, path, monkeypatch):
    saved["course"]["path"] = path
    Path("answers/progress.json").write_text(json.dumps(saved), encoding="utf-8")
    assert "Your path: The course. 2 of 16 lessons." in jobkit("progress").output
    assert_shows_the_course(create_app({"WORK_FOLDER": "."}).test_client())

    Path("other/answers").mkdir(parents=True)
    monkeypatch.chdir("other")
    assert jobkit("progress", "--import", "../answers/progress.json").exit_code == 0
    assert Progress.read(Path()).to_json_values() == saved | {
        "version": 3,
        "exercises": {translate_exercise(name): fields for name, fields in saved["exercises"].items()},
        "course": with_lesson_names(saved["course"]) | {"path": "all"},
    }

    shared = create_app().test_client()
    shared.set_cookie("course", urlsafe_b64encode(zlib.compress(json.dumps(saved["course"]).encode())).decode())
    assert_shows_the_course(shared)


def test_a_removed_exercise_keeps_its_files_and_its_score_and_is_never_chosen(saved, monkeypatch):
    files = {path: path.read_bytes() for path in Path("answers").rglob("ex0[1-46-8]_*")}
    for command in "progress", "list", "review":
        assert jobkit(command).exit_code == 0
    assert "Pass the name" in jobkit("reset").output
    assert "answers/charge_and_receipt.py" in jobkit("start").output.replace(os.sep, "/")
    assert jobkit("check").exit_code == 1
    _copy_lessons(Path("answers/lessons"))
    board = create_app({"WORK_FOLDER": "."}).test_client()
    assert (
        board.post("/progress/finished", data={"lesson": "start_here"}, follow_redirects=True).status_code
        == 200
    )
    assert board.get("/exercises").status_code == 200
    collect = [sys.executable, "-m", "pytest", "answers", "--collect-only", "-q"]
    assert "charge_and_receipt.py" in subprocess.check_output(collect, text=True, timeout=PATIENCE)
    assert files == {path: path.read_bytes() for path in Path("answers").rglob("ex0[1-46-8]_*")}

    jobkit("progress", "--export", "mine.json")
    Path("other/answers").mkdir(parents=True)
    monkeypatch.chdir("other")
    jobkit("progress", "--import", "../mine.json")
    for file in "../answers/progress.json", "../mine.json", "answers/progress.json":
        written = json.loads(Path(file).read_bytes())
        assert written["version"] == 3
        assert [written["exercises"][name] for name in REMOVED] == [
            saved["exercises"][name] for name in REMOVED
        ]


@pytest.mark.usefixtures("saved")
def test_an_edited_notebook_of_an_exercise_moves_into_the_subfolder(capsys):
    lessons = Path("answers/lessons")
    beside = lessons / "ex18_your_own_queue.ipynb"
    moved = lessons / "exercise-notebooks" / "01_your_own_queue.ipynb"
    mine = beside.read_bytes().replace(b"%%exercise ex18", b"%%exercise ex18\\n# mine")
    beside.write_bytes(mine)
    _copy_lessons(lessons)
    mine = mine.replace(b"%%exercise ex18", b"%%exercise your_own_queue")
    assert moved.read_bytes() == mine
    assert str(moved) in capsys.readouterr().out
    left = [path.name[:4] for path in sorted(lessons.glob("ex*.ipynb"))]
    assert left == ["ex01", "ex02", "ex03", "ex04", "ex06", "ex07", "ex08", "ex51"]
    assert [path.parent.name for path in lessons.rglob("00_contents.ipynb")] == ["earlier"]

    beside.write_bytes(b"edited with 0.12.0 again")
    _copy_lessons(lessons)
    assert moved.read_bytes() == mine
    assert beside.read_bytes() == b"edited with 0.12.0 again"
    assert f"{beside} wasn't renamed" in capsys.readouterr().out


def test_an_edited_notebook_takes_the_place_of_a_fresh_copy(tmp_path):
    _copy_lessons(tmp_path)
    (tmp_path / "ex11_skip_locked.ipynb").write_bytes(b"mine")
    _copy_lessons(tmp_path)
    assert [path.read_bytes() for path in tmp_path.glob("*/*_skip_locked.ipynb")] == [b"mine"]


@pytest.mark.parametrize("release", releases_with("grade_record.json"))
def test_a_grade_record_opens_whole(release):
    saved = json.loads(read(release, "grade_record.json"))
    record = Record.read(saved)
    assert (record.points, record.possible) == (saved["points"], saved["possible"])
    (grade,), (then,) = record.as_json()["grades"], saved["grades"]
    assert [check["name"] for check in grade["checks"]] == [check["name"] for check in then["checks"]]


@pytest.mark.parametrize("release", releases_with("answers.json"))
def test_an_answer_opens_with_all_its_versions(release, tmp_path):
    """The learner has passed four tasks, and gone back to the third."""
    files = json.loads(read(release, "answers.json"))
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text, encoding="utf-8")
    migrate_answers(tmp_path / "answers")
    file = AnswerFile.of(find("your_own_queue"), tmp_path)
    answer = OpenAnswer(find("your_own_queue"), file)

    assert answer.text == files["answers/ex18_your_own_queue.py"]
    assert file.get_last_passed_task() == 3
    backups = [f"backup-{number}" for number in range(sum(".backup-" in name for name in files), 0, -1)]
    assert backups
    versions = ["task-4", "task-3", "task-2", "task-1", *backups]
    assert [text.name for text in answer.list_earlier_texts()] == versions
    answer.restore_earlier_text("task-2", None)
    assert answer.text == files["answers/.versions/ex18_your_own_queue/task-2.py"]


@pytest.mark.parametrize(
    ("release", "edited", "held_back"),
    [
        *[(release, [], []) for release in releases_with("project.tar.gz")],
        ("36bba253", ["serving.py"], ["server.py"]),
        ("36bba253", ["client.py", "store.py"], []),
        ("36bba253", ["server.py", "shop.py"], ["README.md"]),
        ("36bba253", ["run-all.py"], ["README.md"]),  # the learner's own, from before the project had one
        ("1a603bf8", ["run-all.py", "serving.py"], []),
    ],
)
def test_a_project_keeps_its_code_its_pass_and_its_jobs(release, edited, held_back, tmp_path, monkeypatch):
    """The worker has won every round. Ann's invoice is paid, and Bob's is still in the queue."""
    if os.name != "posix" and {"serving.py", "client.py"} & set(edited):
        pytest.skip("the released versions of these files need Unix")
    folder = tmp_path / "answers" / "my-queue"
    folder.mkdir(parents=True)
    with tarfile.open(KEPT / release / "project.tar.gz") as archive:
        files = {Path(file.name).name: archive.extractfile(file).read() for file in archive if file.isfile()}
    for name in edited:
        files[name] = files.get(name, b"") + b"# mine\n"
    for name, content in files.items():
        (folder / name).write_bytes(content)

    monkeypatch.chdir(tmp_path)
    project = Project()  # brings the given files up to date
    assert project.edited == edited
    for name, text in read_project_template_files().items():
        assert (folder / name).read_bytes() == (files[name] if name in edited + held_back else text.encode())
        assert (f"`{name}` wasn't updated" in project.text) == (name in held_back)
    assert "*.sock" in (folder / ".gitignore").read_text(encoding="utf-8").splitlines()
    rounds = 7 if release == "36bba253" else 8
    assert f"It has passed rounds 1 to {rounds}" in project.summary().text
    for name in "my_queue.py", "worker.py":
        assert (folder / name).read_bytes() == files[name]

    def payments():
        return subprocess.check_output([sys.executable, "shop.py"], cwd=folder, text=True, timeout=PATIENCE)

    with ExitStack() as running:
        for program in "server.py", "bank.py":
            server = Child([sys.executable, program], cwd=folder, stdout=subprocess.PIPE, text=True)
            assert "is ready" in running.enter_context(server).stdout.readline()
        assert payments() == "Ann: $40\n"
        running.enter_context(Child([sys.executable, "worker.py", "A"], cwd=folder))
        until(lambda: payments() == "Ann: $40\nBob: $40\n")
