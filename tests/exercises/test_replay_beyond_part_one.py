"""The replay of a failed check in part two, in the practice exercises, and in teachers' copies."""

import re
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.answer_session import Answer, AnswerSession
from exercises.grader.judging.case import Case
from exercises.grader.judging.catalogue import find, load, scale_time_limits
from exercises.grader.judging.records import CheckResult, Verdict
from exercises.grader.process.workspace import open_host
from exercises.grader.wire import Record
from exercises.harness.queues.grown_queue import GrownQueue
from exercises.replay import comparing, notation
from exercises.replay.comparing import can_replay, record_replay, replay_tape
from exercises.replay.findings import find_mistake
from exercises.replay.observing import list_calls
from exercises.replay.power_cuts import find_lost_change
from exercises.replay.stored_jobs import JobFinder

pytestmark = pytest.mark.slow

PATH = Path("answer.py")
EXERCISES = {name: find(name) for name in ("dead_letters_and_redrive", "coding_round", "your_queue_grows")}
GROWN_QUEUE = EXERCISES["your_queue_grows"]


def edited(source, *edits):
    for old, new in zip(edits[::2], edits[1::2], strict=True):
        assert old in source
        source = source.replace(old, new)
    return source


def run_check(exercise, source, name):
    with open_host() as host:
        (result,) = runner.run_until_failure(runner.restrict_to_check(exercise, name), source, PATH, host)
    assert result.verdict is not Verdict.PASS
    return result


def replay_check(exercise, source, name):
    check = run_check(exercise, source, name)
    return record_replay(exercise, Answer(source, PATH), check) if can_replay(check) else None


def replay_mistake(exercise, mistake_id):
    mistake = exercise.find_mistake(mistake_id)
    return replay_check(exercise, mistake.applied_to(exercise.text("solution.py")), mistake.killed_by)


# -- every known mistake, and every correct answer --------------------------------------------------------

# These have hidden inputs, hundreds of calls, or a loop that runs inside the answer's process.
NOT_REPLAYED = {
    "dead_letters_and_redrive": {"its_own_list", "attempts_compared_with_is"},
    "coding_round": {"backoff_overflows"},
}
MISTAKES = [
    (name, mistake.id)
    for name, exercise in EXERCISES.items()
    for mistake in exercise.misconceptions
    if mistake.forms
]


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("name", "mistake_id"), MISTAKES)
def test_each_known_mistake_with_a_short_script_is_replayed(name, mistake_id):
    exercise = EXERCISES[name]
    mistake = exercise.find_mistake(mistake_id)
    source = mistake.applied_to(exercise.text("solution.py"))
    check = run_check(exercise, source, mistake.killed_by)
    is_race = bool(check.schedule)
    assert can_replay(check) == (not is_race and mistake_id not in NOT_REPLAYED.get(name, ()))
    if can_replay(check):
        replay = record_replay(exercise, Answer(source, PATH), check)
        assert replay.moments[-1].required.is_known
        assert find_mistake(replay).hint.endswith(("?", "."))
        assert notation.write_expected(replay) != notation.write_result(replay.moments[-1].call, replay)


class RaceError(Exception):
    pass


class CaseWithoutRaces(Case):
    def meet(self, *_):
        raise RaceError


CORRECT_ANSWERS = [
    pytest.param(name, path, id=f"{name} {path.name}")
    for name, exercise in EXERCISES.items()
    for path in (exercise.folder / "solution.py", *exercise.list_alternative_solutions())
]


@pytest.mark.sampled(1)
@pytest.mark.parametrize(("name", "path"), CORRECT_ANSWERS)
def test_a_correct_answer_gets_no_mark(name, path, monkeypatch):
    monkeypatch.setattr(comparing, "_keep_what_explains_failure", lambda moments, _: moments)  # compare all
    exercise = scale_time_limits(EXERCISES[name], 20)  # one process replays every check, and not just one
    source = path.read_text(encoding="utf-8")
    replayed = 0
    with open_host() as host:
        for check in exercise.checks:
            session = AnswerSession(exercise, Answer(source, PATH), host)
            session.begin_check(check.name)
            case = CaseWithoutRaces(session.ask, source)
            case.begin_again = session.reload
            case.get_load_seed = lambda session=session: session.load_seed
            try:
                check.run(case)
            except RaceError:
                continue
            if case.tape is None or not list_calls(case.tape):
                continue
            replay = replay_tape(session, CheckResult(check.name, check.task, 1, "", Verdict.PASS), case.tape)
            assert find_lost_change(replay) is None, check.name
            for moment in replay.moments:
                assert moment.required.is_known, check.name
                assert (moment.differences, moment.same_token) == ((), None), (check.name, moment.call)
            replayed += 1
    assert replayed > 10


def test_an_expiry_that_isnt_saved_is_no_lost_change():
    source = edited(GROWN_QUEUE.text("solution.py"), 'expired")\n                self._save(job)', 'expired")')
    with open_host() as host:
        session = AnswerSession(GROWN_QUEUE, Answer(source, PATH), host)
        session.begin_check("script")
        case = Case(session.ask, source)
        case.begin_again = session.reload
        case.get_load_seed = lambda: session.load_seed
        queue = GrownQueue(case, store=True)
        queue.submit()
        queue.poll()
        queue.at(5_000)
        queue.poll("B")
        queue.power_cut()
        queue.view("J1")
        replay = replay_tape(session, CheckResult("script", 6, 1, "", Verdict.PASS), case.tape)
    assert [moment.sight.get_job("J1")["status"] for moment in replay.moments[2:4]] == ["PENDING", "RUNNING"]
    assert find_lost_change(replay) is None


# -- what a replay says -----------------------------------------------------------------------------------

# By exercise and known mistake: the method of the first wrong call, and parts of the sentence and the hint.
FINDINGS = {
    "dead_letters_and_redrive permanent_is_ignored": (
        "fail",
        "it should be `DEAD`: the failure is permanent.",
        "dead letter?",
    ),
    "dead_letters_and_redrive late_by_one": (
        "fail",
        "would start at 4,000 ms, and the deadline is 4,000 ms.",
        "tests `deadline`",
    ),
    "dead_letters_and_redrive all_at_once": (
        "redrive_many",
        "J2's `run_at` is 7,000 ms, but it should be 9,000 ms.",
        "value",
    ),
    "dead_letters_and_redrive first_refusal_ends_it": (
        "redrive_many",
        "J3's `status` is `DEAD`",
        "didn't change J3's `status`",
    ),
    "dead_letters_and_redrive clears_history": (
        "history",
        "the number of attempts is `0`, but it should be `2`.",
        "Follow J1",
    ),
    "dead_letters_and_redrive ids_as_text": (
        "dead_letters",
        "`['J10', 'J2']`, but the check expected `['J2', 'J10']`.",
        "the order of its items",
    ),
    "coding_round dated_when_noticed": (
        "view",
        "its lease expired at 5,000 ms, and the backoff is 1,000 ms.",
        "didn't change",
    ),
    "coding_round poll_looks_away": (
        "poll",
        "its retry is due, but `poll` at 5,000 ms returned `None`",
        "Where does this call do the same?",
    ),
    "dead_letters_and_redrive failed_but_not_dead": (
        "fail",
        "`failed_at` is 1,000 ms, but it should be `None`.",
        "changes `failed_at`",
    ),
    "dead_letters_and_redrive retried_at_once": (
        "fail",
        "failed at 1,000 ms, and `rest_millis` is 3,000 ms.",
        "The wrong `run_at` comes from",
    ),
    "coding_round dead_by_priority": (
        "dead_letters",
        "but the check expected `[views of J1, J2]`.",
        "builds that result",
    ),
    "your_queue_grows order_of_the_store": ("poll", "J2 must go first", "and `keys ['J1', 'J10', 'J11', 'J2'"),
    "coding_round empty_lease_accepted": (
        "poll",
        "`lease_millis` is 0, so `poll` should raise",
        "`lease_millis`",
    ),
    "your_queue_grows renewals_pile_up": (
        "renew",
        "at 1,000 ms, J1's `lease_until` is 10,000 ms, but",
        "The wrong `lease_until` comes from",
    ),
    "your_queue_grows renews_too_late": (
        "renew",
        "A's lease on J1 expired at 5,000 ms, so `renew` should",
        "Where does this call do the same?",
    ),
    "your_queue_grows cycle_ignored": (
        "poll",
        "J8, of band H, but the check expected a ready job of band N.",
        "HHHNNL",
    ),
    "your_queue_grows idles_on_an_empty_band": (
        "poll",
        "`None`, but the check expected a ready job of band L.",
        "HHHNNL",
    ),
    "your_queue_grows no_turns": (
        "poll",
        "J4, which is Ann's job, but the check expected a turn for Bo",
        "the tenants' turns",
    ),
    "your_queue_grows jitter_without_a_cap": (
        "fail",
        "with jitter it must be from 0 to 4,000 ms, which is twice the capped backoff.",
        "work out the job's `run_at`",
    ),
    "your_queue_grows keys_of_all_tenants": (
        "submit",
        "No earlier request has this tenant and this key",
        "with J1's",
    ),
    "your_queue_grows key_ends_with_its_job": ("submit", "the same tenant and key as J1's", "with J1's fields"),
    "your_queue_grows other_content_accepted": (
        "submit",
        "but a different type or payload, so `submit`",
        "raise",
    ),
    "your_queue_grows empty_store_is_false": (
        "submit",
        "the store is still empty, so the power cut loses J1",
        "same store",
    ),
    "your_queue_grows renewal_not_written": (
        "renew",
        "is 9,000 ms, but the store has 5,000 ms",
        "save the job",
    ),
    "your_queue_grows expiry_not_written": (
        "complete",
        "is `PENDING`, but the store has `RUNNING`",
        "save the job",
    ),
    "your_queue_grows keys_not_read_back": (
        "__init__",
        '`request_key` is `None`, but it was `"k1"`',
        "the right value",
    ),
    "your_queue_grows ids_start_over": (
        "submit",
        'but the check expected `"J3"`.',
        "`self.count` held `2` before the power cut, and `0`",
    ),
}


@pytest.mark.sampled(4)
@pytest.mark.parametrize("key", FINDINGS)
def test_a_mistake_gets_its_first_wrong_call_its_sentence_and_its_hint(key):
    name, mistake_id = key.split()
    method, sentence, hint = FINDINGS[key]
    finding = find_mistake(replay_mistake(EXERCISES[name], mistake_id))
    assert finding.moment.call.method == method
    assert sentence in finding.sentence
    assert hint in finding.hint


@pytest.mark.parametrize(
    ("delay", "sentence", "names_the_line"),
    [
        ("random.uniform(0, wait)", "but a retry delay must be an `int`.", True),
        ("random.randint(0, 3 * wait)", "but with jitter it must be from 0 to 2,000 ms", True),
        ("random.randint(-wait, wait)", "but with jitter it must be from 0 to 2,000 ms", True),
        ("wait", "at most 50 jobs with the same delay, but it got 200 jobs that wait 1000 ms.", False),
        ("wait + random.randint(0, min(wait, 9))", "at most 100 retries within any 10 ms", False),
    ],
)
def test_a_mistake_in_the_jitter_gets_its_rule_and_a_replay_of_a_few_jobs(delay, sentence, names_the_line):
    source = edited(GROWN_QUEUE.text("solution.py"), "random.randint(0, wait)", delay)
    replay = replay_check(GROWN_QUEUE, source, "spread")
    finding = find_mistake(replay)
    assert len(replay.moments[-1].sight.stored) <= 3
    assert sentence in finding.sentence
    assert finding.method == "_end_attempt"
    named = [source.splitlines()[number - 1].strip() for number in finding.lines]
    assert named == ([f"wait = {delay}"] if names_the_line else [])


SAVES_RENEWAL = "now + lease_millis)\n            self._save(job)"
# By name: the exercise, the check, the edits of the solution, and the start of the sentence.
OWN_MISTAKES = {
    "a job that dies early isn't blamed for its run_at": (
        "coding_round",
        "late_poll",
        ("job.attempts >= self.policy.max_attempts", "True"),
        "After `view`, J1's `status` is `DEAD`, but it should be `PENDING`.",
    ),
    "a renewal that is lost in a field with another name": (
        "your_queue_grows",
        "renewed",
        (
            *("    lease_until: int = 0", "    ends: int = 0"),
            *("job.lease_until", "job.ends"),
            *("import threading", "import copy\nimport threading"),
            *(
                "job.ends = max(job.ends, now + lease_millis)\n            self._save(job)",
                "job = copy.copy(job)\n            job.ends = max(job.ends, now + lease_millis)",
            ),
        ),
        "After `renew`, the lease on J1 must last until 9,000 ms, but `poll` at 8,999 ms treated",
    ),
    "an unsaved renewal, in a queue that expires leases as it starts": (
        "your_queue_grows",
        "leases_survive",
        (
            *(SAVES_RENEWAL, "now + lease_millis)"),
            *("= self.store[job_id]\n", "= self.store[job_id]\n        self._expire_due()\n"),
        ),
        "After `renew`, J1's `lease_until` is 9,000 ms, but the store has 5,000 ms",
    ),
    "a token of the wrong type isn't blamed on the cycle": (
        "your_queue_grows",
        "full_cycle",
        ("uuid.uuid4().hex", "7"),
        '`poll` returned `Lease("J5", 7, …)`, but the check expected a token that is a non-empty string.',
    ),
    "a lost field that no call reads is no cause": (
        "your_queue_grows",
        "keys_survive",
        (
            *(
                "= self.store[job_id]\n",
                "= self.store[job_id]\n            self.jobs[job_id].request_key = None\n",
            ),
            *("if request_key is None:", "if True:"),
        ),
        "This request has the same tenant and key as J1's",
    ),
}


@pytest.mark.parametrize("case", OWN_MISTAKES)
def test_a_mistake_in_another_design_gets_a_true_sentence(case):
    name, check, edits, sentence = OWN_MISTAKES[case]
    source = edited(EXERCISES[name].text("solution.py"), *edits)
    assert find_mistake(replay_check(EXERCISES[name], source, check)).sentence.startswith(sentence)


@pytest.mark.parametrize(
    ("result", "job_id", "question"),
    [
        ("[]", "J2", "Why does your code leave out J2?"),
        ("['J2', 'J10', 'J3']", "J3", "Where does your code add J3 when it shouldn't?"),
        ("['J2', 'J10', 'J10']", "J10", "Where does your code add J10 when it shouldn't?"),
        ("['J10', 'J2']", "J10", "What decides the order of its items?"),
    ],
)
def test_wrong_dead_letters_point_to_the_job_that_differs(result, job_id, question):
    dead_letters_and_redrive = EXERCISES["dead_letters_and_redrive"]
    source = edited(
        dead_letters_and_redrive.text("solution.py"), 'all dead jobs."""', f'"""\n        return {result}'
    )
    finding = find_mistake(replay_check(dead_letters_and_redrive, source, "two_before_ten"))
    assert (finding.job_id, finding.hint.partition(". ")[2]) == (job_id, question)


def test_a_key_that_looks_like_an_id_isnt_taken_for_a_job():
    queue = SimpleNamespace(jobs={job_id: {"status": "PENDING"} for job_id in ("J1", "J2")}, keys={"J1": "J2"})
    assert JobFinder(queue).read_containers() == {"keys": (["J2"], True)}


def test_a_history_shows_its_length_and_its_last_entry():
    attempt = Record("Attempt", {"attempt": 2, "generation": 2, "outcome": "failed", "error": None})
    assert notation.abbreviate([attempt] * 3) == '[…, …, Attempt(2, 2, "failed", None)]'


def test_a_rule_of_a_later_task_isnt_blamed_for_the_failure():
    """A later task adds `failed_at`, and the check fails because of `last_error`."""
    dead_letters_and_redrive = EXERCISES["dead_letters_and_redrive"]
    mistake = dead_letters_and_redrive.find_mistake("clears_last_error")
    source = edited(
        mistake.applied_to(dead_letters_and_redrive.text("solution.py")),
        "failed_at: int | None = None",
        "failed_at: int = 0",
    )
    replay = replay_check(dead_letters_and_redrive, source, mistake.killed_by)
    assert {wrong.name for moment in replay.moments for wrong in moment.differences} == {"last_error"}


def test_a_crash_while_loading_the_store_is_a_call_that_shows_the_store():
    source = edited(GROWN_QUEUE.text("solution.py"), "int(job_id[1:])", "int(job_id)")
    finding = find_mistake(replay_check(GROWN_QUEUE, source, "jobs_survive"))
    assert finding.sentence.startswith("After the power cut, `__init__` raised ValueError: invalid literal")
    assert [(entry.place, entry.fields["status"]) for entry in finding.moment.sight.store] == [
        ('store["J1"]', "PENDING")
    ]


def test_no_text_of_these_exercises_mentions_a_trace_which_their_pages_dont_show():
    for exercise in EXERCISES.values():
        texts = [text for mistake in exercise.misconceptions for text in (mistake.sentence, *mistake.hints)]
        assert [text for text in texts if "the trace" in text.lower()] == []


def test_a_queue_without_a_clock_has_no_tape():
    exercise = find("tenants_and_cost")
    mistake = exercise.misconceptions[0]
    assert run_check(exercise, mistake.applied_to(exercise.text("solution.py")), mistake.killed_by).tape is None


# -- teachers' copies -------------------------------------------------------------------------------------


def copy_exercise(tmp_path):
    return shutil.copytree(EXERCISES["dead_letters_and_redrive"].folder, tmp_path / "ex60_mine")


def copy_with_first_script(steps, tmp_path):
    """Return a copy whose first check submits J1, lets A poll it, and then takes these steps."""
    folder = copy_exercise(tmp_path)
    table = folder / "exercise.toml"
    story = f"story = '''submit -> J1; poll A 10_000 -> J1\n{steps}'''"
    own_story = re.sub("(?s)story = '''.*?'''", story, table.read_text(encoding="utf-8"), count=1)
    table.write_text(own_story, encoding="utf-8")
    return load(folder)


def test_a_teachers_copy_gets_the_same_finding(tmp_path):
    copy = load(copy_exercise(tmp_path))
    original = find_mistake(replay_mistake(EXERCISES["dead_letters_and_redrive"], "rests_after_return"))
    assert find_mistake(replay_mistake(copy, "rests_after_return")).sentence == original.sentence


@pytest.mark.parametrize(
    ("steps", "sentence"),
    [
        (
            "20_000: fail A full; view J1 -> run_at=24_000",
            "`view` returned `run_at=23_000`, but it should be `24_000`.",
        ),
        ("11_000: poll B -> J1", '`poll` returned `None`, but the check expected `"J1"`.'),
        ("complete A -> refused RUNNING", "`complete` should raise `StaleTokenError`, but it returned `None`."),
        (
            "complete A; complete A",
            (
                "This call to `complete` is valid, but it raised `StaleTokenError: J1:1 is not the token of "
                "the current hand-out of J1`."
            ),
        ),
    ],
)
def test_a_teachers_own_rule_gets_no_explanation_from_the_kits_rules(steps, sentence, tmp_path):
    copy = copy_with_first_script(steps, tmp_path)
    replay = replay_check(copy, copy.text("solution.py"), copy.checks[0].name)
    finding = find_mistake(replay)
    assert (finding.sentence, finding.moment) == (sentence, replay.moments[-1])
    assert not any(moment.required.is_known or moment.differences for moment in replay.moments)


def test_a_lease_of_dead_letters_and_redrive_never_expires_in_the_replays_rules(tmp_path):
    copy = copy_with_first_script(
        "99_000: view J1 -> status=RUNNING; complete A; view J1 -> status=SUCCEEDED", tmp_path
    )
    source = edited(copy.text("solution.py"), "job.status = Status.SUCCEEDED", "pass")
    finding = find_mistake(replay_check(copy, source, copy.checks[0].name))
    assert finding.sentence == "After `complete`, J1's `status` is `RUNNING`, but it should be `SUCCEEDED`."


def test_a_teachers_own_setting_isnt_taken_for_the_longest_backoff(tmp_path):
    folder = copy_exercise(tmp_path)
    for file, edits in {
        "checks.py": ('"rest_millis": 3_000}', '"rest_millis": 3_000, "max_jobs": 100}'),
        "solution.py": ("rest_millis: int) -> None", "rest_millis: int, max_jobs: int) -> None"),
    }.items():
        (folder / file).write_text(
            edited((folder / file).read_text(encoding="utf-8"), *edits), encoding="utf-8"
        )
    replay = replay_mistake(load(folder), "retried_at_once")
    assert (
        find_mistake(replay).sentence
        == '`poll` returned `Lease("J1", "J1:2", …)`, but the check expected `None`.'
    )
