"""What users made with a release still works. Each release wrote its own files in kept/; none is edited.

A release has a grade record there only if it differs from the earlier ones.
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
from unittest.mock import Mock

import pytest
from click.testing import CliRunner
from lesson.props.l14_project import read_project_template_files
from lesson.released.keyed_questions import KeyedBox

from exercises.grader.classroom.grading.record import Record
from exercises.grader.judging import runner
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import catalogue, find
from exercises.grader.progress.progress_file import Progress
from jobqueue import JobQueue, ManualClock, RetryPolicy
from jobqueue.simulation import SCENARIOS, World
from tests.children import Child
from tests.notebooks.conftest import NOTEBOOKS, WITH_A_PUZZLE, Session, one_address  # noqa: F401 - a fixture
from tests.notebooks.first_lesson import learner as kernel  # noqa: F401 - a fixture
from tests.patience import PATIENCE, until
from tests.stored.copies import COPIES, lessons
from webui import create_app
from webui.cli import main
from webui.live.service import open_service
from webui.workbench.editing import OpenAnswer

from lesson.cell_errors import has_edited_earlier_step  # isort: skip - tests.notebooks.conftest puts it on the path
from lesson import Project  # isort: skip

pytestmark = pytest.mark.slow

MISSING_VARIABLE = "Run the cells above first"
KEPT = Path(__file__).parent / "kept"
RELEASES = sorted(path.name for path in KEPT.iterdir())
STORIES = [(release, story) for release in RELEASES for story in ("walk_1", "free_0")]


def read(release, name):
    return (KEPT / release / name).read_text(encoding="utf-8")


def releases_with(name):
    return [release for release in RELEASES if (KEPT / release / name).exists()]


def run(release, name):
    session = Session()
    for number, cell in enumerate(lessons(release)[name]):
        session.run(f"cell {number}", cell)
    return session


# Releases that had the same version of a lesson are tested with the first of them.
VERSIONS = [(copy.releases[0], copy.name) for copy in COPIES]
WITH_A_WORKER = {
    ("232a99b3", "00_start_here"): "Ready: Ada.txt",
    ("bb3a49b7", "00_start_here"): "Ready: report-J1.txt",
    ("be4e273b", "00_start_here"): "Ready: report-J1.txt",
    ("b2507f08", "00_start_here"): "Report for Ada",
    ("36bba253", "00_start_here"): "Report for Ada",
    ("36bba253", "14_your_queue_for_real"): "Round 1 of 7",
    ("1a603bf8", "00_start_here"): "Report for Ada",
    ("1a603bf8", "14_your_queue_for_real"): "Round 1 of 8",
}


@pytest.mark.parametrize(("release", "name"), WITH_A_WORKER)
def test_a_copy_of_the_lesson_with_a_real_worker_runs_in_a_kernel(kernel, release, name):  # noqa: F811 - the fixture
    said = "\n".join(kernel.run(cell) for cell in lessons(release)[name])
    assert WITH_A_WORKER[release, name] in said
    if release in {"232a99b3", "bb3a49b7", "be4e273b"}:  # later releases have a puzzle instead
        assert "The answer is “1 report, 2 emails”" in said


@pytest.mark.parametrize(("release", "name"), [version for version in VERSIONS if version not in WITH_A_WORKER])
def test_a_copy_of_a_lesson_runs_to_its_end(release, name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    session = run(release, name)
    assert session.failed == {}
    said = "\n".join(map(session.text, session.shown))
    assert MISSING_VARIABLE not in said
    assert "in the lesson as written" not in said


def test_an_old_question_says_when_a_variable_is_missing():
    question = KeyedBox("How many?", Mock(side_effect=NameError(name="queue")))
    assert MISSING_VARIABLE in question.reply().text


def test_without_a_server_the_recording_answers_each_statement_of_a_copy(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("lesson.props.l09_sessions._find_server_url", lambda: "")
    session = run("b2507f08", "09_skip_locked")
    assert session.failed == {}
    assert "not in the recorded run" not in "\n".join(map(session.text, session.shown))


@pytest.mark.parametrize("release", ["10c8dc71", "b2507f08", "36bba253", "1a603bf8"])
def test_a_copy_is_not_taken_for_an_edited_lesson(release):
    is_edited = {}
    for name, cells in lessons(release).items():
        for place, cell in enumerate(cells):
            if "lesson.predict(" in cell or "lesson.reveal(" in cell:
                is_edited[name, place] = has_edited_earlier_step(cells[: place + 1])
    assert is_edited
    assert [question for question in is_edited if is_edited[question]] == []


def test_a_kernel_knows_the_cells_that_each_lesson_had_before_it_was_rewritten():
    kept = json.loads((NOTEBOOKS / "lesson/released/cells.json").read_text(encoding="utf-8"))
    assert len(kept) == 21
    for title, cells in kept.items():
        name, _, version = title.partition(" in ")
        release = {"": "36bba253", "0.11.0": "1a603bf8"}[version]
        assert list(cells.values()) == [cell.strip() for cell in lessons(release)[name]]


def test_an_old_prediction_is_judged_and_a_question_that_is_gone_says_so():
    names = run("056418b", "03_zombies_and_fencing").names
    box, compare = names["lease_end"], names["lesson"].compare
    box.guess("running")
    assert "✗ You said RUNNING." in compare(box).text
    assert compare(box).text.endswith("The answer is PENDING.")
    box.guess("PENDING")
    assert "✓ You said PENDING" in compare(box).text
    assert "✓" in names["lesson"].Quiz("Two and two?", lambda: 4, [3, 4], {}).guess(4).text
    same_name, longer_lease, *_ = names["questions"]
    assert "is right" in same_name.guess(same_name.answer).text
    assert repr(longer_lease).startswith("This question is no longer in the lesson.")
    assert "\n" not in repr(longer_lease)


def run_saved(source):
    names = {}
    exec(source, names)  # noqa: S102 - a test that a board wrote
    (test,) = (value for name, value in names.items() if name.startswith("test_"))
    test()


@pytest.mark.parametrize(("release", "story"), STORIES)
def test_a_saved_test_passes_and_can_fail(release, story):
    source = read(release, f"saved_{story}.txt")
    run_saved(source)
    with pytest.raises(AssertionError):
        run_saved(source.replace("world.effects == {", 'world.effects == {"J99": 1, '))


@pytest.mark.parametrize("release", releases_with("saved_mission.txt"))
def test_a_saved_mission_fails_on_the_flawed_queue_and_passes_on_the_right_one(release):
    names = {}
    exec(read(release, "saved_mission.txt"), names)  # noqa: S102 - a test that a mission wrote
    names["test_zombie"](right=True)
    with pytest.raises(AssertionError):
        names["test_zombie"](right=False)


def test_a_teachers_own_exercise_is_verified(tmp_path):
    own = shutil.copytree(KEPT / "5184304e/exercises", tmp_path / "own")
    said = CliRunner().invoke(main, ["verify", "--exercises", str(own)])
    assert (said.exit_code, said.output.splitlines()[-1]) == (0, "Verified: 1. Problems: 0.")


LOAD_EXTENSION = """
from IPython.core.interactiveshell import InteractiveShell
shell = InteractiveShell.instance()
shell.run_line_magic("load_ext", "lesson_exercise")
print(shell.run_cell_magic("exercise", "ex01", "class WaitingRoom: pass").text)
"""


def test_a_notebook_of_ones_own_loads_the_exercise_magic(tmp_path):
    variables = os.environ | {"PYTHONPATH": str(NOTEBOOKS), "IPYTHONDIR": str(tmp_path), "PYTHONUTF8": "1"}
    command = [sys.executable, "-c", LOAD_EXTENSION]
    assert "ex01" in subprocess.check_output(command, cwd=tmp_path, env=variables, encoding="utf-8")
    assert (tmp_path / "answers/ex01_who_is_next.py").read_text(encoding="utf-8") == "class WaitingRoom: pass"


def test_a_world_takes_a_lease_where_it_takes_a_type():
    world = World(SCENARIOS["long_jobs"])
    type, millis = next(iter(world.scenario.work_millis.items()))
    queue = JobQueue(ManualClock(), RetryPolicy(1, 0, 0))
    queue.submit(type)
    lease = queue.poll("A", 1)
    assert world.work_millis_of(lease) == world.work_millis_of(lease=lease) == millis
    assert world.work_millis_of(type) == world.work_millis_of(type=type) == millis


@pytest.mark.parametrize(("release", "story"), STORIES)
def test_a_link_and_a_file_open_the_board_that_was_saved(release, story):
    client, saved = create_app().test_client(), json.loads(read(release, "boards.json"))[story]
    by_link = client.get(f"/labs/zombie-abcdefgh?s={saved['link']}", follow_redirects=True)
    file = {"file": (BytesIO(saved["file"].encode()), "story.json")}
    by_file = client.post("/boards", data=file, follow_redirects=True)
    assert (by_link.status_code, by_file.status_code) == (200, 200)
    tests = [
        client.get(f"{one.request.path}/test.py", query_string=one.request.args) for one in (by_link, by_file)
    ]
    assert tests[0].text == tests[1].text
    run_saved(tests[0].text)
    download = client.get(f"/labs/zombie-abcdefgh/story.json?s={saved['link']}", follow_redirects=True)
    assert download.json == json.loads(saved["file"])


def test_old_addresses_without_a_state_lead_on():
    client = create_app({"PREFIX": "/user/ada"}).test_client()
    assert client.get("/labs/zombie-abcdefgh").status_code == 410
    assert client.get("/labs/zombie-abcdefgh?s=nonsense").status_code == 400
    opened = client.post("/scenarios/zombie/labs")
    assert opened.location.startswith("/user/ada/b/")
    state = {"state": opened.location.rpartition("/")[2], "type": "fax"}
    assert client.post("/labs/zombie-abcdefgh/submit", data=state).location == f"{opened.location}/submit"
    assert client.post("/labs/zombie-abcdefgh/tick", data=state).location == opened.location


def test_the_page_of_a_source_file_that_has_moved_leads_to_it():
    client = create_app().test_client()
    moved = client.get("/code/jobqueue/simulation/stage/beats.py")
    assert moved.location == "/code/jobqueue/simulation/animation/beats.py"
    assert client.get("/code/jobqueue/simulation/never.py").status_code == 404


def test_the_old_address_of_a_pause_leads_to_todays(tmp_path, monkeypatch):
    for home in ("HOME", "XDG_DATA_HOME", "LOCALAPPDATA"):
        monkeypatch.setenv(home, str(tmp_path))
    with open_service("memory:", None) as (service, _):
        answer = create_app(service=service).test_client().post("/live/types/mail/eu/pause")
    assert (answer.status_code, answer.location) == (307, "/live/types/pause?type=mail/eu")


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
    assert Progress.read(Path()).find_next_unpassed_exercise(catalogue(), find("ex01")).short == "ex03"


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
    assert [text.name for text in answer.list_earlier_texts()] == [
        "task-4",
        "task-3",
        "task-2",
        "task-1",
        "backup-1",
    ]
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
