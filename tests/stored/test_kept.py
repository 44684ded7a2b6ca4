"""What users stored with a release opens whole: stories, progress, grades, answers and lesson 14's project.

A release has a grade record in kept/ only if it differs from the earlier ones.
"""

import json
import os
import shutil
import subprocess
import sys
import tarfile
from contextlib import ExitStack
from io import BytesIO
from pathlib import Path

import pytest
from click.testing import CliRunner

from exercises.grader.classroom.grading.record import Record
from exercises.grader.judging import runner
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from exercises.grader.progress.progress_file import Progress
from tests.children import Child
from tests.notebooks.conftest import one_address  # noqa: F401 - a fixture
from tests.patience import PATIENCE, until
from tests.stored.samples import KEPT
from webui import create_app
from webui.cli import main
from webui.workbench.editing import OpenAnswer

from lesson.props.l14_project import read_project_template_files  # isort: skip - tests.notebooks.conftest puts it on the path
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


def row(short):
    lines = CliRunner().invoke(main, ["progress"]).output.splitlines()
    return " ".join(next(line for line in lines if line.startswith(short)).split())


def test_a_progress_file_opens_whole(learner):
    progress = Progress.read(Path())
    assert progress.warning is None
    for name, fields in learner["exercises"].items():
        assert fields.items() <= progress.to_json_values()["exercises"][name].items()
    assert learner.get("course", {}).items() <= progress.to_json_values()["course"].items()


def test_what_has_passed_stays_passed_when_there_are_new_checks(learner):
    ex02, reached = find("ex02"), learner["exercises"]["ex02_leases_and_expiry"]["best"]
    note = "; new checks: jobkit check ex02" if reached < ex02.points else ""
    assert row("ex02").endswith(f"{reached} {ex02.points} done{note}")
    assert row("ex03").endswith("begun")
    assert CliRunner().invoke(main, ["solution", "ex02"]).exit_code == 0

    progress, starter = Progress.read(Path()), ex02.text("starter.py").encode()
    progress.record_result(runner.run(ex02, starter, Path("ex02.py")), starter)
    progress.record_reset(ex02.id)
    progress.write()
    assert row("ex02").endswith(f"done{note}")
    ex01, ex03 = find("ex01"), find("ex03")
    assert Progress.read(Path()).next_open_id([ex01.id, ex02.id, ex03.id], ex01) == ex03.id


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
    file = AnswerFile.of(find("ex18"), tmp_path)
    answer = OpenAnswer(find("ex18"), file)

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
        ("1a603bf8", ["run-all.py", "serving.py", "shop.py"], []),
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
