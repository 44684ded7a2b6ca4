"""The page "Build your own queue": its scenes on right and wrong answers, and what a save changes."""

import re
from threading import Event

import pytest

from exercises.course.progress.progress_file import Progress
from exercises.grader.judging import runner
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.records import CheckResult, How, RaceRow, Result, RowKind, Verdict
from exercises.grader.reports import tasks
from tests.cases import slow
from tests.exercises.own_queue_stages import after_task, with_a_deque
from tests.patience import PATIENCE, until
from tests.webui.own_queue_tab import EXERCISE, FILE, FINISHED, Tab, ending_of
from tests.webui.pages import words
from webui import create_app
from webui.workbench import revisions
from webui.workbench.scenes.part_one import SCENES, record_task_scene
from webui.workbench.scenes.picture import build_scene_context
from webui.workbench.scenes.race import record_race
from webui.workbench.trials import run_example, run_main_block


def frames_of(source, task):
    return record_task_scene(EXERCISE, Answer(source, FILE), task)


def changed(task, old, new):
    source = after_task(task)
    assert old in source
    return source.replace(old, new)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("task", "before", "after"),
    [
        (1, "run: You haven't implemented `submit` yet.", "ok: Your queue runs."),
        (2, "dead: Job J1 is stuck.", "ok: Your queue took job J1 back."),
        (
            3,
            "dead: Your queue didn't reject",
            "ok: Your queue rejected the zombie. The invoice was still paid",
        ),
        (
            4,
            "dead: Each retry came within 0.2 s of the failure. The bank missed 14",
            "ok: The retry delays were 1.0 s, 2.0 s, 4.0 s.",
        ),
        (5, "dead: Your `poll` returned job J2 for attempt 4.", "ok: Job J2 wasn't lost."),
        (6, "dead: Urgent job J7 started after J4, J5, J6.", "ok: Urgent job J7 went first."),
        (7, "dead: Your `poll` accepted a lease of 0 ms. A second worker got J1", "ok: Your `poll` rejected"),
    ],
)
def test_a_scene_breaks_before_its_task_and_holds_after_it(task, before, after):
    assert ending_of(frames_of(after_task(task - 1), task)).startswith(before)
    assert ending_of(frames_of(after_task(task), task)).startswith(after)


@pytest.mark.slow
@pytest.mark.parametrize("path", EXERCISE.list_alternative_solutions(), ids=lambda path: path.stem)
def test_every_scene_holds_on_another_design(path):
    for task in SCENES:
        assert ending_of(frames_of(path.read_text(encoding="utf-8"), task)).startswith("ok: ")


def test_the_refused_zombie_has_paid_and_shows_the_answers_own_token():
    picture = build_scene_context(frames_of(after_task(3), 3), -1)
    assert picture["bank"].paid_twice == 1
    assert picture["rows"][0].tokens == ["T3", "T1"]


@pytest.mark.slow
@pytest.mark.parametrize(("stage", "line"), [(5, ["J4", "J5", "J6", "J7"]), (6, ["J7", "J4", "J5", "J6"])])
def test_the_line_has_the_order_in_which_the_answer_hands_its_jobs_out(stage, line):
    frames = frames_of(after_task(stage), 6)
    position = next(index for index, frame in enumerate(frames) if "J7" in frame.views)
    waiting = [chip for chip in build_scene_context(frames, position)["chips"] if chip.place == "line"]
    assert [chip.job.id for chip in sorted(waiting, key=lambda chip: chip.position)] == line


def test_the_last_picture_shows_the_urgent_job_with_a_worker_while_the_photos_wait():
    picture = build_scene_context(frames_of(after_task(6), 6), -1)
    assert picture["rows"][0].record.id == "J7"
    assert [chip.job.id for chip in picture["chips"] if chip.place == "line"] == ["J4", "J5", "J6"]


def test_a_lease_of_zero_ends_with_two_workers_on_one_job_and_no_payment():
    frame = frames_of(after_task(6), 7)[-1]
    assert [worker.lease.job_id for worker in frame.workers if worker.lease] == ["J1", "J1"]
    assert not frame.bank.ledger


@pytest.mark.slow
@pytest.mark.parametrize(
    ("task", "old", "new", "said"),
    [
        (1, "job.status = JobStatus.RUNNING", "pass", "Your `view` says that job J1 is PENDING."),
        (
            1,
            "job.status == JobStatus.PENDING",
            "True",
            "Two workers have job J1. Your `poll` gave the job to worker B",
        ),
        (1, "= JobStatus.SUCCEEDED", "= JobStatus.PENDING", "Job J2 ran again."),
        (
            1,
            "= JobStatus.SUCCEEDED",
            "== JobStatus.SUCCEEDED",
            "Worker A completed job J1, but it isn't SUCCEEDED.",
        ),
        (
            1,
            "now + lease_millis",
            "lease_millis",
            "Your `poll` returned the lease_until 5000. Worker A polled at 200",
        ),
        (1, "return job.id", "return", "Your `submit` returned None."),
        (
            1,
            "job.attempts, job.run_at,",
            "job.attempts, self.view,",
            "Your `view` returned a value of type method as next_run_at.",
        ),
        (4, "(job.attempts - 1)", "job.attempts", "The retry delays were 2.0 s, 4.0 s."),
        (5, "job.attempts >= ", "job.attempts + 1 >= ", "Job J2 is DEAD after 2 attempts."),
    ],
)
def test_a_caption_says_what_a_wrong_answer_returned(task, old, new, said):
    assert ending_of(frames_of(changed(task, old, new), task)).startswith(f"dead: {said}")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("job.tries += 1", "Your `poll` raised `AttributeError`."),
        ("while True: job.attempts += 1", "Your `poll` didn't return."),
        ("raise SystemExit", "The call to `poll` failed."),
        ("job.attempts +=", "Your queue can't start."),
    ],
)
def test_an_error_or_an_endless_loop_is_shown_with_its_line(line, said):
    caption = frames_of(changed(1, "job.attempts += 1", line), 1)[-1].caption
    assert caption.headline == said
    assert caption.line.text == line


@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "said", "leases", "waits"),
    [
        (after_task(7), "dead: Two workers get the same job", 2, 0),
        (FINISHED, "ok: Only one thread got the job", 1, 1),
    ],
    ids=["no lock", "lock"],
)
def test_two_polls_race_until_one_has_to_wait_for_the_lock(source, said, leases, waits):
    frames = record_race(EXERCISE, Answer(source, FILE), runner.run(EXERCISE, source.encode(), FILE))
    rows = [shown.row for shown in frames[-1].rows]
    assert ending_of(frames).startswith(said)
    assert len({row.thread for row in rows if row.kind == "result" and row.words.startswith("J1")}) == leases
    assert len([row for row in rows if row.words.startswith("B waits")]) == waits


def with_one_error_in_a_race():
    """Return a queue without a lock. Pythons differ in which error they find first, and in their wording."""
    source = with_a_deque(7).replace("for job in self.line", "for job in list(self.line)")
    guard = "if job not in self.line: raise ValueError(f'{job} is not in deque')"
    return source.replace("self.line.remove(job)\n", f"{guard}\n        self.line.remove(job)\n")


@pytest.mark.slow
def test_a_race_that_ends_in_an_error_is_not_called_a_second_hand_out():
    source = with_one_error_in_a_race()
    frames = record_race(EXERCISE, Answer(source, FILE), runner.run(EXERCISE, source.encode(), FILE))
    assert ending_of(frames).startswith("dead: A race condition made your code raise an error. A: ValueError")


RACE = (
    RaceRow(RowKind.HEADING),
    RaceRow(RowKind.CALL, "A polls", "A"),
    *(RaceRow(RowKind.LINE, f"line {line}", "A", line) for line in (10, 11, 12, 13)),
    RaceRow(RowKind.SWITCH, "A is interrupted", "A"),
    RaceRow(RowKind.RESULT, "J1", "B"),
)


def race_frames(**fields):
    """Return the last task's frames for a result whose only failed check has these fields."""
    passed = CheckResult("first", 1, 1, "It runs.", Verdict.PASS)
    failed = CheckResult("race", 8, 1, "One lease.", **{"verdict": Verdict.FAIL, "reason": "Why.", **fields})
    return record_race(EXERCISE, Answer("", FILE), Result(EXERCISE.id, str(FILE), (passed, failed)))


@pytest.mark.parametrize(
    ("fields", "said"),
    [
        ({}, ": There's no race condition to show yet."),
        ({"how": How.OWN_LOCK}, "dead: A call hangs, even with one thread."),
        ({"schedule": "AB", "rows": RACE, "expected": "one lease"}, "dead: This run fails a check: One lease."),
        (
            {"schedule": "AB", "rows": RACE, "expected": "no error"},
            "dead: A race condition made your code raise",
        ),
        ({"schedule": "AB", "rows": RACE[:3], "expected": "no error"}, "dead: Your code raised an error."),
        (
            {"schedule": "AB", "verdict": Verdict.INCONCLUSIVE},
            "run: The check couldn't tell whether this run is correct. Why.",
        ),
    ],
    ids=["no race", "hang", "race", "error in a race", "error in turn", "inconclusive"],
)
def test_the_race_scene_ends_with_what_the_check_found(fields, said):
    assert ending_of(race_frames(**fields)).startswith(said)


def test_the_race_scene_shows_only_the_two_lines_before_a_switch():
    rows = race_frames(schedule="AB", rows=RACE, expected="one lease")[-1].rows
    assert [shown.row.words for shown in rows] == ["A polls", "line 12", "line 13", "A is interrupted", "J1"]
    assert [shown.row.words for shown in rows if shown.is_after_gap] == ["line 12"]


@pytest.mark.slow
def test_a_worker_can_pay_until_the_learner_stops_the_bank():
    frames = frames_of(after_task(3), 4)
    position = next(index for index, frame in enumerate(frames) if frame.button)
    assert not frames[position].workers[0].is_paying_while_bank_down
    assert frames[position + 1].workers[0].is_paying_while_bank_down


@pytest.mark.slow
def test_a_scene_keeps_what_the_answer_printed():
    frames = frames_of(changed(2, "job.attempts += 1", "job.attempts += 1; print(job.id)"), 2)
    assert frames[-1].printed.split() == ["J1", "J2", "J1"]


@pytest.mark.slow
@pytest.mark.parametrize("task", range(1, 9))
def test_an_example_prints_what_its_comments_say(task):
    comments = re.findall(r"(?m)^(?:print.*  # |(.*)  # raises )(.*)", tasks.read_example(EXERCISE, task))
    output = run_example(EXERCISE, Answer(after_task(task), FILE), task)
    lines = [line.partition(": ")[0] for line in output.printed.splitlines()]
    assert lines == [f"{call} raised {result}" if call else result for call, result in comments]
    assert output.problem == ""


@pytest.mark.parametrize(
    ("source", "task", "printed", "problem", "line"),
    [
        slow(
            after_task(0),
            1,
            "",
            "Not implemented yet: your_own_queue, task 1: submit",
            "raise NotImplementedError",
        ),
        (after_task(2), 3, "True\nqueue.complete(job, a) raised nothing\n", "", ""),
        slow(
            changed(1, "= JobStatus.SUCCEEDED", "= done"), 1, "J1 1\n", "NameError: name 'done'", "job.status"
        ),
        slow(changed(1, "job.attempts += 1", "while True: print(7)"), 1, "7\n7\n", "Your code ", ""),
        slow(after_task(1), 2, "1\n", '`print(queue.poll("B", 5_000).attempt)` raised AttributeError', ""),
        slow("def (", 1, "", "Python cannot read the file", "def ("),
    ],
    ids=["stub", "no refusal", "error", "infinite loop", "in the example", "typo"],
)
def test_an_example_on_a_wrong_answer_says_what_happened(source, task, printed, problem, line):
    output = run_example(EXERCISE, Answer(source, FILE), task)
    assert output.printed[:50].startswith(printed)
    assert output.problem.startswith(problem)
    assert bool(output.problem) == bool(problem)
    assert not line or output.line.text.startswith(line)


def test_a_main_block_runs_and_its_error_has_the_files_line():
    source = 'print("on import")\nif __name__ == "__main__":\n    print("mine")\n    1 / 0\n'
    output = run_main_block(EXERCISE, Answer(source, FILE))
    assert output[:2] == ("mine\n", "ZeroDivisionError: division by zero")
    assert output.line.number == 4
    assert run_main_block(EXERCISE, Answer('print("on import")', FILE)).printed == ""


@pytest.mark.slow
def test_only_the_button_creates_the_file_and_it_never_overwrites_one(tmp_path):
    tab = Tab(tmp_path)
    assert "Create my file" in tab.post()
    assert list(tmp_path.iterdir()) == []

    tab.post("start")
    assert tab.file.read_text(encoding="utf-8") == after_task(0)
    tab.save(after_task(1))
    tab.post("start")
    tab.wait_for("Task 1 passes")


@pytest.mark.slow
def test_a_board_that_others_can_reach_runs_no_answer():
    client = create_app().test_client()
    assert "jobkit build" in client.get("/build").text
    assert client.post("/build/moves", data={"move": "start"}).status_code == 404


@pytest.mark.slow
def test_a_pass_is_saved_and_the_page_stays_with_its_task(tmp_path):
    tab = Tab(tmp_path)
    tab.save(after_task(1))
    tab.wait_for("Task 1 passes")
    until(lambda: Progress.read(tmp_path).of(EXERCISE.id).open_task == 2)

    assert "Task 1 passes" in tab.post()
    assert 'hx-post="/build/moves?task=2"' in tab.client.get("/build").text


@pytest.mark.slow
def test_the_next_lesson_is_offered_only_once_the_progress_has_the_pass(tmp_path, monkeypatch):
    may_save = Event()
    monkeypatch.setattr(
        "exercises.checking.recording.list_advice_after_hints", lambda *_: may_save.wait(PATIENCE) and []
    )
    tab = Tab(tmp_path)
    tab.client.post("/progress/finished", data={"lesson": "life_of_a_job"})
    tab.save(after_task(1))
    tab.wait_for("Task 1 passes")
    meanwhile = tab.html
    may_save.set()
    assert "Next" not in meanwhile
    tab.wait_for("Next lesson")
    assert Progress.read(tmp_path).has_built(1)


@pytest.mark.slow
def test_the_front_page_continues_with_the_task_of_a_finished_lesson(tmp_path):
    client = Tab(tmp_path).client
    for lesson in "start_here", "life_of_a_job":
        assert 'href="/build?task=1"' not in client.get("/").text
        client.post("/progress/finished", data={"lesson": lesson})
    assert 'href="/build?task=1"' in client.get("/").text


@pytest.mark.slow
def test_a_save_takes_the_old_verdict_away_before_the_new_one_is_there(tmp_path, monkeypatch):
    tab = Tab(tmp_path)
    tab.save(after_task(1))
    tab.wait_for("Task 1 passes")
    may_check = Event()
    grade = revisions.grade

    def grade_later(attempt):
        may_check.wait(PATIENCE)
        return grade(attempt)

    monkeypatch.setattr(revisions, "grade", grade_later)
    tab.save("class (")
    meanwhile = tab.post()
    may_check.set()
    assert "Checking…" in meanwhile
    assert "✓" not in meanwhile.partition('id="frame"')[2]
    tab.wait_for("Your file can&#39;t be checked")


def test_saving_an_imported_module_checks_the_answer_again(tmp_path):
    tab = Tab(tmp_path)
    tab.save("import rules")
    for version in "first version", "second version":
        tab.file.with_name("rules.py").write_text(f"raise ValueError({version!r})")
        tab.wait_for(f"ValueError: {version}")
    assert "first version" not in tab.html


def test_check_again_runs_an_unchanged_file_again(tmp_path):
    tab = Tab(tmp_path)
    reason = tmp_path / "reason.txt"
    tab.save(f"raise ValueError(open({str(reason)!r}).read())")
    for words_of_the_error in "first run", "second run":
        reason.write_text(words_of_the_error)
        tab.post("check")
        tab.wait_for("Your file can&#39;t be checked")
        assert f"ValueError: {words_of_the_error}" in tab.html.partition('id="checks"')[2]


def test_a_pause_ends_with_the_scenes_button_a_restart_or_play(tmp_path):
    tab = Tab(tmp_path)
    tab.save(after_task(1))
    tab.wait_for("Start workers")
    for move in re.search(r"press \d+", tab.html)[0], "again", "play":
        assert 'name="paused"' in tab.post("pause")
        assert 'name="paused"' not in tab.post(move)


@pytest.mark.slow
@pytest.mark.parametrize(("address", "number"), [("/build?task=1", 1), ("/build?task=1&bare=1", 2)])
def test_an_error_stays_text_and_has_the_line_number_of_the_file_or_the_cell(tmp_path, address, number):
    tab = Tab(tmp_path, address)
    tab.save("raise ValueError('<blink>')")
    until(lambda: tab.post().count(f"Line {number}: ") == 2)  # in the caption and in the report
    assert "<blink>" not in tab.html


@pytest.mark.slow
def test_a_file_that_cannot_be_read_is_named_and_the_page_lives_on(tmp_path):
    tab = Tab(tmp_path)
    tab.file.mkdir(parents=True)
    assert "cannot be read" in tab.post()
    tab.file.rmdir()
    tab.save(after_task(1))
    tab.wait_for("Task 1 passes")


@pytest.mark.slow
@pytest.mark.parametrize("address", ["/build?task=1", "/build?task=1&bare=1"])
def test_a_page_says_how_to_save_a_file_that_python_cannot_read(tmp_path, address):
    tab = Tab(tmp_path, address)
    tab.file.parent.mkdir()
    tab.file.write_bytes(after_task(1).encode("utf-16"))
    tab.wait_for("Save it as UTF-8")


@pytest.mark.slow
def test_a_notebooks_page_checks_a_file_with_a_byte_order_mark(tmp_path):
    tab = Tab(tmp_path, "/build?task=1&bare=1")
    tab.file.parent.mkdir()
    tab.file.write_bytes(after_task(0).encode("utf-8-sig"))
    tab.wait_for("0 of 7 checks pass")
    assert "Line 97: " in tab.html


@pytest.mark.slow
@pytest.mark.parametrize("slip", ["def x(:", "JobQueue.submit = None"])
def test_a_tick_survives_a_slip_and_not_a_reset(tmp_path, slip):
    tab = Tab(tmp_path)
    tab.save(after_task(2))
    tab.wait_for("Task 1 passes")
    until(lambda: Progress.read(tmp_path).of(EXERCISE.id).open_task == 3)
    assert "earlier version" not in tab.post()
    tab.save(f"{after_task(2)}\n{slip}")
    tab.wait_for("A dashed outline marks a task")
    assert re.findall(r"Task (\d): [\w ]+, passed in an earlier version", tab.html) == ["1", "2"]

    tab.file.unlink()
    tab.post("start")
    tab.wait_for("0 of 7 checks pass")
    assert "✓" not in tab.html


@pytest.mark.slow
@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("task", "source", "said"),
    [
        (
            1,
            changed(1, "len(self.jobs) + 1", "len(self.jobs)"),
            "The job ids must start at J1, but yours start at J0.",
        ),
        (
            2,
            changed(2, "lease_until: int = 0", "lease_until: int"),
            r"needs a default.* Line \d+: lease_until: int",
        ),
        (1, changed(1, "job.attempts += 1", "while not print('again'): pass"), "the failing check again again"),
        (1, f"{after_task(1)}if __name__ == '__main__':\n    print('mine')", "Your main block printed mine"),
        (
            1,
            changed(1, "job.status = JobStatus.SU", "job.status == JobStatus.SU"),
            "code: An assignment uses == instead of =",
        ),
        (3, changed(3, 'f"T{self.hand_outs}"', "worker_id"), r"(\d+) of 14 checks pass .* \1 passing"),
        (8, "def x(:", "Your queue can't start. Python cannot read the file"),
        (8, with_one_error_in_a_race(), r"ValueError: Job\(id='J1', ...\) is not in deque"),
    ],
    ids=["J0", "no default", "infinite loop", "main block", "backticks", "counts", "no race", "a long record"],
)
def test_the_page_says_what_is_wrong(tmp_path, task, source, said):
    tab = Tab(tmp_path, f"/build?task={task}")
    tab.save(source)
    if "deque" in said:
        tab.wait_for("Race two threads")
        tab.post("press 0")
    until(lambda: re.search(said, words(tab.post())))


@pytest.mark.slow
def test_tokens_that_repeat_after_a_redrive_fail_no_check_about_the_order():
    source = changed(5, 'f"T{self.hand_outs}"', 'f"{job.id}-{job.attempts}"')
    assert runner.run(EXERCISE, source.encode(), FILE).list_checks_with_verdict(Verdict.FAIL) == ["redriven"]


@pytest.mark.parametrize(("task", "shows_tokens"), [(2, False), (3, True)])
def test_workers_show_their_tokens_in_the_task_about_tokens(tmp_path, task, shows_tokens):
    tab = Tab(tmp_path, f"/build?task={task}")
    tab.save(after_task(task - 1))
    tab.wait_for('id="hand-')
    assert "What the queue knows" in tab.html
    assert ('<code class="token">' in tab.html) == shows_tokens
