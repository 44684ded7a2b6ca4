"""The replay of a failing check on an exercise's page, used without a browser."""

import re
from html import unescape

import pytest

from exercises.checking import explaining
from exercises.replay import findings
from tests.exercises.own_queue_stages import STARTER, after_task, with_a_deque
from tests.webui.exercise_tab import Page, open_task
from tests.webui.pages import words
from webui.workbench import bench

pytestmark = pytest.mark.slow

CARET = after_task(4).replace("2 ** (job", "2 ^ (job")
LATE_EXPIRY = after_task(2).replace("now >= job.lease_until", "now > job.lease_until")


def part(page, element_id):
    """Return the words from an element's start to the end of the page."""
    rest = page.html.partition(f'id="{element_id}"')[2].partition(">")[2]
    return " ".join(unescape(re.sub("<[^>]*>", " ", rest)).split())


def marked_code(page, source):
    numbers = re.search(r'data-ran="([\d ]*)"', page.html)[1].split()
    return [source.splitlines()[int(number) - 1].strip() for number in numbers]


def test_a_replay_opens_at_the_first_wrong_call_and_steps_to_the_others(tmp_path):
    page = open_task(tmp_path, 4)
    result = page.run(CARET)
    assert 'fail("J1", "T1", "disk full") → None ✕ leaves run_at wrong' in result
    assert 'poll("B", 10_000) → None ✕ expected a lease on J1' in result
    assert "After call 3 of 7, at 2,000 ms" in result
    assert 'id="replay"' in page.html
    fields = "run_at = 4_000 was 0 ✕ should be 3_000 status = PENDING was RUNNING attempts = 1 last"
    assert re.search(rf'self.jobs\["J1"\] .* {fields}', result)
    assert "job.last_error = error" in marked_code(page, CARET)
    assert "A power is written with ^ instead of **" in part(page, "proof")

    page.post("call 1")
    page.post()
    assert "After call 2 of 7, at 0 ms" in words(page.html)
    assert '0 pending 1 running J1 worker A until 10_000 "T1" 0 dead' in part(page, "replay-queue")
    assert "job.attempts += 1" in marked_code(page, CARET)
    assert "job.last_error = error" not in marked_code(page, CARET)

    assert "After call 3 of 7" in words(page.post("call 7"))
    page.post("call 0")
    assert "After call 3 of 7" in page.run(CARET + "\n")


def test_the_picture_shows_a_wrongly_accepted_job_and_a_click_shows_another_job(tmp_path):
    page = open_task(tmp_path, 7)
    page.run(after_task(7).replace("type.strip()", "type.strip"))
    assert "1 pending J1" in part(page, "replay-queue")
    assert "No job has been submitted yet." in page.run(
        after_task(7).replace("worker_id.strip()", "worker_id.strip")
    )

    page.run(after_task(7).replace("-job.priority", "job.priority"))
    assert part(page, "fields").startswith('self.jobs["J2"]')
    page.post("job J3")
    assert re.match(r'self.jobs\["J3"\] .* priority = 5 run_at', part(page, "fields"))


def test_a_misspelled_field_is_marked_as_new(tmp_path):
    result = open_task(tmp_path, 5).run(after_task(5).replace("job.attempts = 0", "job.attempt = 0"))
    assert re.search("attempts = 1 ✕ should be 0 .* attempt = 0 newly set", result)


def test_a_job_that_cant_be_found_is_shown_by_its_view(tmp_path):
    source = LATE_EXPIRY.replace("job.status", "job.state").replace("status: JobStatus =", "state: JobStatus =")
    result = open_task(tmp_path, 2).run(source)
    assert re.search(
        r'wasn\'t found in your queue, so this is what view\("J1"\) returns: .* next_run_at = 0', result
    )


def test_the_learners_text_stays_text(tmp_path):
    page = open_task(tmp_path, 2)
    page.run(LATE_EXPIRY.replace('"token"', '"<blink>"'))
    assert "&lt;blink&gt;" in page.html
    assert "<blink>" not in page.html


def test_a_setback_offers_a_comparison_and_no_advice_to_undo(tmp_path):
    page = open_task(tmp_path, 4)
    result = page.run(after_task(4).replace("job.run_at <= now", "job.run_at < now"))
    assert "Task 1 now fails" in result
    assert re.search(
        r"passed task 3 .* - ready = .*PENDING\] \+ ready = .* job.run_at < now\]", part(page, "changes")
    )
    assert "+         ready = " in page.html  # with its indentation
    assert "undo" not in result
    assert page.exercise.tasks[0].first_step.replace("`", "").partition(".")[0] not in result


def test_the_replay_of_an_earlier_tasks_check_has_its_rule_and_its_prints_and_the_queues_lists(tmp_path):
    source = with_a_deque(2).replace('"lease expired"', 'print("expiring")')
    result = open_task(tmp_path, 4).run(source)
    assert re.search(r"self\.\w+ holds .*expiring .*What this check from task 2 tests \w", result)


def test_a_correct_submit_gets_credit_and_no_points(tmp_path):
    page = Page(tmp_path, "your_own_queue", task=1)
    submit = 'self.jobs["J1"] = Job("J1", type, payload, priority, self.time.now()); return "J1"'
    result = page.run(STARTER.replace('raise NotImplementedError("your_own_queue, task 1: submit")', submit))
    assert "Next, write view ✓ submit works so far" in result
    assert "1 pending J1" in part(page, "replay-queue")
    assert bench.Progress.read(tmp_path).of(page.exercise.id).points == 0


def test_a_task_that_isnt_begun_is_never_replayed(tmp_path, monkeypatch):
    replayed = []
    monkeypatch.setattr(explaining, "record_replay", lambda *arguments: replayed.append(arguments))
    page = open_task(tmp_path, 4)
    assert "Task 4: to do" in page.run(after_task(3))
    assert replayed == []


def test_a_rehearsal_without_hints_gets_the_brief_report(tmp_path, monkeypatch):
    for module in "webui.workbench.bench", "exercises.checking.attempts", "exercises.checking.recording":
        monkeypatch.setattr(f"{module}.is_in_no_hints_challenge", lambda *_: True)
    page = open_task(tmp_path, 2)
    result = page.run(LATE_EXPIRY)
    assert "Expected: B gets J1. Got: B gets nothing (None). Calls made by the failing check" in result
    assert 'id="replay"' not in page.html
    assert "Hint" not in result


def test_random_calls_get_a_replay(tmp_path):
    page = open_task(tmp_path, 6)
    result = page.run(after_task(6).replace("-job.priority", "-job.priority if job.priority != -2 else -9"))
    assert re.search(r"must go first: its priority is -?\d+, and J\d's is -2", result)
    assert 'id="replay"' in page.html


def test_a_script_too_long_to_list_gets_the_brief_report(tmp_path):
    page = open_task(tmp_path, 7)
    result = page.run(after_task(7).replace("2 ** (job.attempts - 1)", "2 ** ((job.attempts - 1) % 500)"))
    assert re.search(r"Expected: .* Calls made by the failing check", result)
    assert 'id="replay"' not in page.html


def test_a_fault_in_the_replay_leaves_the_brief_report(tmp_path, monkeypatch):
    monkeypatch.setattr(findings, "_describe_wrong_result", None)
    result = open_task(tmp_path, 2).run(LATE_EXPIRY)
    assert re.search(
        r"Task 2 fails .* Expected: B gets J1\. .* Calls made by the failing check .* Hint", result
    )


# -- the other exercises ----------------------------------------------------------------------------------


def run_mistake(work, name, mistake_id, task):
    """Open a task that the learner has begun, and run a known mistake."""
    page = Page(work, name, task=task)
    source = page.exercise.find_mistake(mistake_id).applied_to(page.exercise.text("solution.py"))
    page.run(source)
    page.run(f"{source}\nBEGUN = True\n")
    return page


def test_a_practice_exercise_shows_the_replay_and_its_rule_instead_of_the_figure(tmp_path):
    page = run_mistake(tmp_path, "coding_round", "dated_when_noticed", task=1)
    assert '0 ms submit("mail", "", 0, None) → "J1" poll("A", 5_000)' in part(page, "script")
    assert "J1" in part(page, "replay-pending")
    assert part(page, "checked-rule").startswith("In the check: ")
    assert not re.search('id="(frame|figure|show-scene)"', page.html)


def test_a_lease_that_cant_expire_has_no_expiry_in_the_picture(tmp_path):
    page = run_mistake(tmp_path, "dead_letters_and_redrive", "resets_tokens", task=3)
    assert 'J1 wrong worker B "J1:1" again' in part(page, "replay-running")


def test_a_practice_exercise_gives_no_credit_for_submit_alone(tmp_path):
    page = Page(tmp_path, "dead_letters_and_redrive", task=1)
    source = page.exercise.text("solution.py").replace(
        'as it is now."""', '"""\n        raise NotImplementedError'
    )
    assert "Next, write view" in page.run(source)
    assert 'id="replay"' not in page.html


def test_part_two_shows_what_the_store_holds_before_and_after_a_power_cut(tmp_path):
    page = run_mistake(tmp_path, "your_queue_grows", "success_not_written", task=6)
    assert "→ None ✕ doesn't save status # power cut → JobQueue(…, store=store)" in part(page, "script")
    assert 'store["J1"] = <RUNNING job> differs from the queue' in part(page, "store")
    assert "self.last_turn" in page.exercise.text("solution.py")
    assert "self.last_turn" not in part(page, "fields")

    page.post("call 3")
    assert part(page, "store").startswith('The store holds: store["J1"] = <RUNNING job> self.jobs')
    assert "status = RUNNING was SUCCEEDED" in part(page, "fields")
    assert part(page, "ran").startswith("Marked lines ran in Lines that ran: __init__")


def test_part_two_shows_each_jobs_band_and_tenant(tmp_path):
    page = run_mistake(tmp_path, "your_queue_grows", "no_turns", task=3)
    assert part(page, "script").startswith('# cycle="HHHNNL" 0 ms submit("mail", "Hi", tenant="Bo")')
    assert '→ Lease("J4", …) # N Ann ✕ expected a turn for Bo' in part(page, "script")
    assert part(page, "replay-pending").startswith("4 pending N Bo J1 N Bo J2 N Cy J5")


def test_a_renewal_that_returns_no_time_is_drawn_with_the_jobs_own_expiry(tmp_path):
    page = Page(tmp_path, "your_queue_grows", task=1)
    renewal = "job.lease_until = max(job.lease_until, now + lease_millis)\n"
    page.run(page.exercise.text("solution.py").replace(renewal, f"{renewal}            return None\n"))
    expiry = re.search(r"lease_until = (\S+) was", part(page, "fields"))[1]
    assert f"worker A until {expiry}" in part(page, "replay-running")


def test_a_submit_without_default_arguments_is_listed_with_all_of_them(tmp_path):
    page = run_mistake(tmp_path, "coding_round", "no_wait_after_failure", task=1)
    assert re.search(r'submit\("\w+", "\w*", 0, None\)', part(page, "script"))


def test_a_task_that_passed_with_looser_checks_keeps_its_history_and_gets_the_replay(tmp_path):
    is_stale = "all(other.token != token or other.status != 'RUNNING' for other in self.jobs.values())"
    wrong = after_task(3).replace("token != job.token", is_stale)
    page = open_task(tmp_path, 4)
    passing_version = tmp_path / "answers/.versions/your_own_queue/task-3.py"
    passing_version.write_text(wrong)

    result = page.run(wrong)
    assert "Task 3 must pass first It passed earlier." in result
    assert 'complete("J2", "T1") → None ✕ expected IllegalStateError' in result
    assert passing_version.read_text() == wrong


@pytest.mark.parametrize("is_stored", [True, False])
def test_a_job_is_drawn_with_a_token_only_if_it_holds_one(tmp_path, is_stored):
    source = after_task(3).replace("job.status = JobStatus.SUCCEEDED", "pass")
    if not is_stored:
        source = source.replace("job.token = f", "token = f").replace("job.id, job.token,", "job.id, token,")
    page = open_task(tmp_path, 3)
    page.run(source)
    running = part(page, "replay-running").partition(" dead")[0]
    assert "worker A" in running
    assert ('"T1"' in running) == is_stored
