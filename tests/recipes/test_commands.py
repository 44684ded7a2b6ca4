"""The commands of the manual and the lessons work as they're printed, in a shell.

Only addresses and placeholders are replaced: each server gets a free port on loopback.
"""

import re
import signal
from contextlib import closing

import pytest

from exercises.grader.judging.catalogue import find
from jobqueue import open_queue
from tests.exercises.classroom.classes import RATE_LIMIT, packed, table_in
from tests.exercises.own_queue_stages import after_task
from tests.notebooks.conftest import NAMES, prose
from tests.patience import PATIENCE, until
from tests.recipes.blocks import blocks_in, page, printed
from tests.recipes.shell import Shell, make_tokens
from tests.systems import need_program

RUNNING, TEACHING = page("docs/running.md"), page("docs/for-teachers.md")

pytestmark = pytest.mark.slow


@pytest.fixture
def shell(processes):
    return Shell(processes)


def test_a_board_a_worker_and_the_demo_share_a_queue(shell):
    board, worker, load = printed(RUNNING, "jobkit demo-load").splitlines()
    server = shell.start(f"exec nohup {board}", "Ctrl-C stops it.")
    server.send_signal(signal.SIGHUP)  # a closed terminal
    working = shell.start(worker, "works on")
    shell.run(load)
    shell.processes.wait_for(working, " done")
    assert shell.health()["ok"]


def test_the_tokens_open_the_board_for_the_curl_lines(shell):
    need_program("curl")
    tokens, board = make_tokens(shell)
    shell.start(board, "Ctrl-C stops it.")
    (shell.folder / ".curlrc").write_text('silent\nwrite-out = " %{http_code}"')
    lines = printed(RUNNING, "curl $U").splitlines()
    answers = [shell.run(line, U=f"127.0.0.1:{shell.port}", **tokens) for line in lines]
    assert [answer.split()[-1] for answer in answers] == ["201", "200", "200", "200"], answers


def test_a_worker_opens_the_store_or_goes_through_the_board(shell):
    (shell.folder / "tasks.py").write_text(printed(RUNNING, "# tasks.py"))
    tokens, board = make_tokens(shell)
    shell.start(board, "Ctrl-C stops it.", JOBKIT_DB="sqlite:///jobs.db")
    with closing(open_queue(f"sqlite:///{shell.folder}/jobs.db")) as queue:
        for line in printed(RUNNING, "--token TOKEN").splitlines():
            job_id = queue.submit("mail", {"to": "bo"})
            shell.processes.kill(shell.start(line.replace("TOKEN", tokens["W"]), f"{job_id} done"))
        assert queue.stats().by_status["SUCCEEDED"] == 2


@pytest.mark.store
@pytest.mark.parametrize("workers", ["--workers 2", "--workers 1"])
def test_gunicorn_serves_the_queue(shell, database, workers):
    need_program("gunicorn")
    (shell.folder / "shop.py").write_text(printed(RUNNING, "# shop.py"))
    make_tokens(shell)
    install, export, _ = printed(RUNNING, "--workers 2").splitlines()
    shell.run(install, PIP_NO_INDEX="1", PIP_DISABLE_PIP_VERSION_CHECK="1")  # it's installed already
    export = export.replace("postgresql://jobs@db/shop", '"$URL"')
    shell.start(f"{export}\n{printed(RUNNING, workers).splitlines()[-1]}", "Booting worker", URL=database)
    assert shell.health() == {"ok": True, "problems": []}


@pytest.mark.parametrize("store", ["sqlite", pytest.param("postgres", marks=pytest.mark.store)])
def test_a_worker_a_board_and_a_producer_share_the_projects_queue(shell, store, request):
    url = request.getfixturevalue("database") if store == "postgres" else "sqlite:///jobs.db"
    (shell.folder / "shop.py").write_text(printed(RUNNING, "# shop.py"))
    shell.processes.environment["JOBKIT_DB"] = url
    (shell.folder / "tasks.py").write_text(printed(RUNNING, "# tasks.py"))
    worker = shell.start("jobkit worker --handlers tasks", "max_attempts=20")
    shell.run("""python -c 'from shop import queue; queue.submit("mail", {"to": "bo"})'""")
    shell.processes.wait_for(worker, "max_running_per_tenant from none to 5")
    shell.start("jobkit board", "max_running_per_tenant=5")
    shell.processes.wait_for(worker, "mail to bo")
    shell.processes.wait_for(worker, "J1 done")


def backup_commands(store):
    return re.findall("`(.*?)`", re.search(rf"^\| {store} \| `.*", RUNNING, re.MULTILINE)[0])


def test_a_backup_of_a_running_sqlite_store_can_be_restored(shell):
    need_program("sqlite3")
    back_up, *files, target = backup_commands("SQLite")
    url = f"sqlite:///{shell.folder}/jobs.db"
    with closing(open_queue(url)) as queue:
        queue.submit("before")
        shell.run(back_up)
        queue.submit("after")
    shell.run(f"rm -f {' '.join(files)}; cp saved.db {target}")
    check_restored(url)


@pytest.mark.store
def test_a_backup_of_a_running_postgres_store_can_be_restored(shell, database):
    need_program("pg_dump")
    server = int(shell.run('psql -Atc "SHOW server_version_num" "$URL"', URL=database)) // 10_000
    if int(re.search(r"\d+", shell.run("pg_dump --version"))[0]) < server:
        pytest.skip("pg_dump is older than the server")
    back_up, restore = backup_commands("PostgreSQL")
    with closing(open_queue(database)) as queue:
        queue.submit("before")
        shell.run(back_up, URL=database)
        queue.submit("after")
    shell.run('psql -c "DROP SCHEMA jobkit CASCADE" "$URL"', URL=database)
    assert "ERROR" not in shell.run(restore, URL=database)
    check_restored(database)


def check_restored(url):
    with closing(open_queue(url)) as queue:
        assert [job.type for job in queue.list_jobs()] == ["before"]
        assert queue.submit("new") == "J2", "the manual warns that an id is given out again"
        assert len(queue.poll_many("A", 1000, 5)) == 2


def test_the_comparisons_start(shell):
    """As recorded runs; tests/webui/test_compare.py plays each of them live."""
    said = shell.run(printed(page("docs/other-queues.md"), "jobkit compare"))
    assert re.findall(r"^(Lost|Done once):", said, re.MULTILINE) == ["Lost", "Done once", "Done once"]


def solve(shell, name):
    """Write a right answer that doesn't count as a copy of the solution."""
    exercise = find(name)
    source = exercise.text("solution.py") + "MINE = True\n"
    (shell.folder / f"answers/{exercise.id}.py").write_text(source, encoding="utf-8")


def test_an_exercise_goes_from_start_to_solution(shell):
    start, *rest = printed(page("docs/learning.md"), "jobkit hint").splitlines()
    shell.run(start)
    [answer] = shell.folder.glob("answers/*_*.py")
    solve(shell, answer.stem)
    assert find(answer.stem).text("solution.py") in shell.run("\n".join(rest))


def test_the_readmes_commands_start_check_and_hint_at_the_first_task(shell):
    _activate, start, check, hint = printed(page("README.md"), "jobkit hint").splitlines()
    assert "Task 1 of 8" in shell.run(start)
    assert "Not implemented yet: submit" in shell.run(f"! {check}")
    assert "Start with `submit`" in shell.run(hint)


def test_build_serves_a_board_or_finds_it_and_pytest_checks_the_answer(shell):
    shell.start(f"jobkit build --port {shell.port}", "Ctrl-C stops it.")
    answer = shell.folder / "answers/your_own_queue.py"
    assert answer.read_text() == after_task(0)

    answer.write_text(after_task(3).replace(" or token != job.token", ""))
    assert re.search(rf"http://127.0.0.1:{shell.port}/secret-\w+/build", shell.run("jobkit build"))
    said = shell.run("! pytest answers -x")
    assert "1 failed" in said
    assert "<-- expected IllegalStateError" in said


def test_an_exercise_is_checked_with_pytest(shell):
    commands = printed(page("docs/reference/course.md"), "pytest answers")
    name = re.search(r"answers/(\w+)\.py", commands)[1]
    shell.run(f"jobkit start {name}")
    solve(shell, name)
    said = shell.run(commands)
    assert len(re.findall(r"\d+ passed", said)) == 2


def test_each_lessons_last_command_starts_its_exercise(shell):
    lines = [code for name in NAMES for _, code in blocks_in(prose(name)) if code.startswith("jobkit start")]
    shell.run("".join(lines))
    started = {path.stem for path in shell.folder.glob("answers/*_*.py")}
    assert started == set(re.findall(r"jobkit start (\w+)", "".join(lines))) != set()


def test_a_week_is_graded_adjusted_and_appealed(shell):
    [file_name] = re.findall(r"(?m)^> .*`(\w+\.py)`", TEACHING)
    assert file_name == f"{find('your_own_queue').id}.py"
    answers = {"quillada_1": "def broken(:", "larkbo_2": after_task(3), "marshcy_3": after_task(3)}
    (shell.folder / "week1.zip").write_bytes(
        packed({f"{who}_9_{file_name}": text for who, text in answers.items()})
    )
    rows = [
        "Student,ID,Section,Week 1 (77)",
        "Points Possible,,,10",
        "Ada Quill,1,A,",
        "Bo Lark,2,A,",
        "Cy Marsh,3,A,",
    ]
    (shell.folder / "export.csv").write_text("\n".join(rows))
    results = shell.folder / re.findall(r"writes the folder `(.*?)`", TEACHING)[0]

    def read_points():
        return [row["Week 1 (77)"] for row in table_in(results / "gradebook.csv")[1:]]

    dry_run, grade = printed(TEACHING, "--dry-run").splitlines()
    assert "Quill" in shell.run(dry_run)
    assert "Flagged for review: Ada Quill" in shell.run(f"{grade} || test $? = 1")
    adjustments = printed(TEACHING, "student,points")
    (results / "adjustments.csv").write_text(adjustments)
    shell.run(grade)
    assert read_points() == ["7.5", "8", "10"]

    (shell.folder / "appeal").mkdir()
    (shell.folder / "appeal" / file_name).write_text(after_task(3), encoding="utf-8")
    (results / "adjustments.csv").write_text(re.sub("Ada Quill.*", "", adjustments))
    shell.run(printed(TEACHING, "--learner"))
    assert read_points() == ["10", "8", "10"]
    assert (results / "feedback.zip").exists()


def test_an_exercise_of_ones_own_is_made_verified_and_graded(shell):
    new, verify, grade = printed(page("docs/own-exercises.md"), "jobkit new-exercise").splitlines()
    shell.run(f"{new}\n{verify}")
    (shell.folder / "submissions.zip").write_bytes(packed({"Ada Quill/ex51.py": RATE_LIMIT}))
    assert "ex51 4/4" in shell.run(grade)


def test_an_exercise_of_ones_own_is_handed_out_without_its_solution(shell):
    manual = page("docs/own-exercises.md")
    shell.run(printed(manual, "jobkit new-exercise").splitlines()[0])
    solution = (shell.folder / "my_exercises/ex51_rate_limit/solution.py").read_text()
    shell.run(printed(manual, "mkdir -p handout"))
    handed_out = "".join(path.read_text() for path in shell.folder.glob("handout/*/*"))
    assert [line for line in solution.splitlines() if "self._" in line and line.strip() in handed_out] == []

    start, check = printed(manual, "jobkit start").splitlines()
    shell.run(start)
    (shell.folder / "answers/ex51_rate_limit.py").write_text(solution)
    assert "4 of 4 points" in shell.run(check)


@pytest.mark.long
def test_the_site_is_written(shell):
    """The teachers' line for a static site, which runs every lesson."""
    process = shell.processes.start("sh", "-ec", printed(page("docs/reference/hosting.md"), "jobkit site"))
    until(lambda: process.poll() is not None, 10 * PATIENCE)
    assert process.returncode == 0, shell.processes.said(process)
    assert "https://example.org/queues" in (shell.folder / "public/index.html").read_text(encoding="utf-8")
