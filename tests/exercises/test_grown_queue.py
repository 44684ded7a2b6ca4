"""Part two's checks: each stage passes just its tasks, unusual right designs pass, and wrong ones don't."""

import re
import sys
from dataclasses import replace
from pathlib import PurePosixPath

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.in_browser import missing_feature
from exercises.grader.judging.records import Verdict
from exercises.grader.reports import report, tasks
from tests.exercises.browser_grading import graded_in_browser
from tests.exercises.graded_answers import SEED, patient, report_text
from tests.exercises.grown_queue_stages import LOAD, SAVED, after_task
from tests.exercises.own_queue_stages import with_a_deque
from webui.workbench.scenes.part_two.herd import RetryWave

pytestmark = pytest.mark.slow

EXERCISE = find("your_queue_grows")


def grade(source, exercise=EXERCISE):
    return runner.run(
        patient(exercise), source.encode(), PurePosixPath("answers/your_queue_grows.py"), seed=SEED
    )


def only(wanted):
    """Return the exercise with one check, or with those of one task, and without diagnoses."""
    checks = [replace(check, needs=()) for check in EXERCISE.checks if wanted in {check.name, check.task}]
    return replace(EXERCISE, checks=tuple(checks), misconceptions=())


def edited(edits):
    source = after_task(6)
    for old, new in edits.items():
        assert old in source
        source = source.replace(old, new)
    return source


@pytest.mark.sampled(1)
@pytest.mark.parametrize("task", [0, 1, *(pytest.param(task, marks=pytest.mark.slow) for task in range(2, 7))])
def test_a_stage_passes_exactly_its_tasks(task):
    result = grade(after_task(task))
    assert result.list_checks_with_verdict(Verdict.PASS) == [
        check.name for check in EXERCISE.checks if check.task <= task
    ]
    assert result.list_checks_with_verdict(Verdict.FAIL) == []


def test_an_untouched_copy_is_told_how_to_begin():
    result = grade(with_a_deque(8))
    assert result.points == 0
    assert result.reported_check.reason == "You haven't added the method `renew` to JobQueue yet."
    assert EXERCISE.tasks[0].first_step in " ".join(report_text(result, EXERCISE).split())


@pytest.mark.parametrize("wrap", ["", "functools.wraps(method)"])
def test_a_decorator_that_drops_keywords_is_named(wrap):
    decorator = f"import functools\ndef locked(method):\n    return {wrap}(lambda *args: method(*args))\n"
    source = decorator + edited({"    def submit(": "    @locked\n    def submit("})
    assert "Your decorator must forward `tenant` to the method" in grade(source, only("turns")).checks[0].reason


@pytest.mark.parametrize(
    ("task", "feature", "without"),
    [
        (1, "max(job.lease_until, now + lease_millis)", "job.lease_until"),
        (2, "if self.cycle:", "if False:"),
        (3, " if job.tenant == tenant]", "]"),
        (4, "if self.jitter:", "if False:"),
        (5, "if request_key is None:", "if True:"),
        (6, "saved too\n" + SAVED, "\n"),
    ],
)
def test_an_example_prints_its_comments_only_with_the_feature(task, feature, without, capsys, monkeypatch):
    example = tasks.read_example(EXERCISE, task)

    def printed(source):
        module = type(sys)("example")
        monkeypatch.setitem(sys.modules, "example", module)  # a shelf looks up the class of each job
        exec(source + example, vars(module))  # noqa: S102
        return capsys.readouterr().out.splitlines()

    comments = re.findall(r"(?m)^print\(.*  # (.*)", example)
    assert printed(after_task(task)) == comments
    assert printed(after_task(task).replace(feature, without)) != comments
    assert max(map(len, example.splitlines())) <= 50


DRAW = "random.randint(0, wait)"
LAST_TURN = "self.last_turn.get((band, name), 0)"
WRITE = "self.store[job.id] = job"
READ = "self.jobs[job_id] = self.store[job_id]"
STORE = "        self.store = {} if store is None else store\n"
RENEWAL = 'it."""\n        with self.lock:\n            now = self._expire_due()'
EXPIRY = '"lease expired")\n'
VIEW = "return JobView(job.id,"
FROZEN_KEYS = """
@dataclass(frozen=True)
class Band:
    name: str
LETTERS = {Band("high"): "H", Band("normal"): "N"}
"""
SNAPSHOTS = STORE + '        self.jobs = self.store.get("all", {})\n'

RIGHT = {
    "newcomers in random order": (3, {LAST_TURN: f"({LAST_TURN}, random.random())"}),
    "newcomers go last": (3, {LAST_TURN: "self.last_turn.setdefault((band, name), self.slot - 0.5)"}),
    "jitter on top": (4, {DRAW: f"wait + {DRAW}"}),
    "jitter of up to 50 ms": (4, {DRAW: "wait + random.randint(0, min(wait, 50))"}),
    "jitter by id": (4, {DRAW: "int(job.id[1:]) * 37 % (wait + 1)"}),
    "only keywords": (5, {", tenant: str =": ", *, tenant: str =", ", cycle:": ", *, cycle:"}),
    "a log of snapshots, without expiries": (
        6,
        {
            WRITE: "self.store[str(len(self.store) + 1)] = self.jobs, self.slot",
            LOAD: STORE + "        self.jobs, self.slot = self.store.get(str(len(self.store)), ({}, 0))\n",
            f"{EXPIRY}    {SAVED}": EXPIRY,
            DRAW: "random.Random(job.id).randint(0, wait)",  # a new queue draws the same
        },
    ),
    "a constant dict of frozen keys": (
        6,
        {
            "def band_of(": FROZEN_KEYS + "def band_of(",
            'return "H"': 'return LETTERS[Band("high")]',
            'return "N" if': 'return LETTERS[Band("normal")] if',
        },
    ),
    "eager expiry": (6, {LOAD: LOAD + "        self._expire_due()\n"}),
}
WRONG = {
    "renew reads the clock first": (
        "renew_is_one_step",
        {RENEWAL: RENEWAL.replace("now = ", "").replace("with ", "now = self.time.now()\n        with ")},
    ),
    "renew changes the token": ("renewed", {"Lease(job.id, token,": 'Lease(job.id, token + "+",'}),
    "the cap is lost": ("part_one_holds", {"min(backoff, self.policy.max_backoff_millis)": "backoff"}),
    "a fixed cycle": ("any_shares", {"self.cycle = cycle": 'self.cycle = cycle and "HHHNNL"'}),
    "a skip goes to the first such letter": (
        "borrowing",
        {
            "                return band\n": "                return band\n"
            "            if (band := self.cycle[self.slot % len(self.cycle)]) in waiting:\n"
            "                self.slot = self.cycle.index(band) + 1\n"
            "                return band\n"
        },
    ),
    "idling resets the cycle": (
        "idle_polls",
        {"if not ready:": "if not ready:\n                self.slot = 0"},
    ),
    "retries drop a band": ("any_shares", {"job.priority > 0": "job.priority > 0 and not job.attempts"}),
    "anybody but the last": ("turns", {LAST_TURN: f"{LAST_TURN} == max(self.last_turn.values(), default=0)"}),
    "a failure refunds the turn": (
        "any_tenants",
        {"job.last_error = error": "job.last_error = error; self.last_turn.pop((band_of(job), job.tenant), 0)"},
    ),
    "the pick is unlocked": (
        "turn_is_one_step",
        {"job = self._pick(ready)": "self.lock.release(); job = self._pick(ready); self.lock.acquire()"},
    ),
    "a redrive loses the tenant": (
        "any_tenants",
        {"job.attempts = 0": "job.attempts = 0; job.tenant = ''"},
    ),
    "three waits": ("spread", {DRAW: "random.choice([0, wait // 2, wait])"}),
    "an empty range": ("waits_in_range", {DRAW: "random.randrange(wait)"}),
    "a float overflows": ("waits_in_range", {DRAW: f"min(int(backoff * 0.5), {DRAW})"}),
    "a generator for each tenant": (
        "spread_after_expiry",
        {
            DRAW: "self.draws.setdefault(job.tenant, random.Random(42)).randint(0, wait)",
            "self.cycle = cycle": "self.cycle = cycle; self.draws = {}",
        },
    ),
    "jitter from now": ("spread_after_expiry", {DRAW: f"{DRAW} + self.time.now() - at"}),
    "a repeat sets the priority": (
        "same_request",
        {"return first.id": "first.priority = priority; return first.id"},
    ),
    "keys last a day": ("late_repeat", {"== request_key:": "== request_key and self.time.now() < 86_400_000:"}),
    "an empty tenant is the default": (
        "any_text_is_a_key",
        {"if first := self._requested(tenant,": "if first := self._requested(tenant or 'default',"},
    ),
    "only a poll writes an expiry": (
        "drawn_wait_survives",
        {f"{EXPIRY}    {SAVED}": EXPIRY, "if not ready:": "if self.store.update(self.jobs) or not ready:"},
    ),
    "a view draws a wait, and doesn't write it": (
        "drawn_wait_survives",
        {VIEW: f"store, self.store = self.store, {{}}; self._expire_due(); self.store = store; {VIEW}"},
    ),
    "a restart forgets a tenant of dead jobs": (
        "tenants_survive",
        {
            LOAD: LOAD + "        self.gone = {j.tenant for j in self.jobs.values() if j.status == 'DEAD'}\n",
            LAST_TURN: f"(name in self.gone, {LAST_TURN})",
        },
    ),
    "tokens count the attempts": (
        "tokens_stay_new",
        {
            LOAD: LOAD + "        self.count = sum(job.attempts for job in self.jobs.values())\n",
            "job.token = uuid.uuid4().hex": "self.count += 1; job.token = str(self.count)",
        },
    ),
    "queues share a default store": ("ids_stay_new", {"Job] | None = None": "Job] | None = {}"}),
    "a frozen record's hash is stored": (
        "keys_survive",
        {
            "def band_of(": FROZEN_KEYS + "def band_of(",
            "(first.type, first.payload) != (type, payload)": "first.content != hash(Band(payload))",
            "self.jobs[job.id] = job": "self.jobs[job.id] = job; job.content = hash(Band(payload))",
        },
    ),
    "a restart extends leases": ("any_power_cuts", {READ: f"{READ}; self.jobs[job_id].lease_until += 1_000"}),
    "the snapshot is written unlocked": (
        "write_is_part_of_the_step",
        {
            LOAD: SNAPSHOTS,
            WRITE: 'jobs = dict(self.jobs); self.lock.release(); self.store["all"] = jobs; self.lock.acquire()',
        },
    ),
}


@pytest.mark.sampled(2)
@pytest.mark.parametrize("design", RIGHT)
def test_an_unusual_right_design_passes(design):
    task, edits = RIGHT[design]
    result = grade(edited(edits), only(task))
    assert result.passed, result.finding


@pytest.mark.sampled(5)
@pytest.mark.parametrize("idea", WRONG)
def test_a_wrong_idea_fails_with_a_trace(idea):
    name, edits = WRONG[idea]
    (check,) = grade(edited(edits), only(name)).checks
    assert check.verdict is Verdict.FAIL
    assert check.expected
    assert check.trace
    assert not only(name).checks[0].is_random or len(check.trace) < 20


@pytest.mark.parametrize(
    ("crowd", "got"),
    [
        ([*range(995, 1_005)] * 10, ""),
        ([*range(995, 1_005)] * 10 + [1_005], ""),
        ([*range(995, 1_005)] * 10 + [1_004], "101 jobs that wait 995 to 1004 ms"),
        ([1_000] * 50, ""),
        ([1_000] * 51, "51 jobs that wait 1000 ms"),
    ],
    ids=["half", "more in 11 ms", "more in 10 ms", "a quarter alike", "more alike"],
)
def test_the_check_and_the_picture_allow_the_same_crowds_of_retries(crowd, got):
    waits = [*crowd, *range(200 - len(crowd))]
    (check,) = grade(edited({DRAW: f"{waits}[int(job.id[1:]) - 1]"}), only("spread")).checks
    assert check.got == got
    assert RetryWave("", waits).is_spread == (check.verdict is Verdict.PASS)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("method", ["submit", "poll", "renew", "fail", "retry_dead"])
def test_each_method_that_writes_its_job_after_the_lock_fails(method):
    late_writer = f"""
class JobQueue(JobQueue):
    def {method}(self, *args):
        with self.lock:
            store, self.store = self.store, {{}}
            try:
                result = super().{method}(*args)
            finally:
                unwritten, self.store = self.store, store
        self.store.update(unwritten)
        return result
"""
    check = only("write_is_part_of_the_step")
    (late,) = grade(after_task(6) + late_writer, check).checks
    assert "as before the power cut" in late.expected

    in_time = late_writer.replace("        self.store.update", "            self.store.update")
    assert grade(after_task(6) + in_time, check).passed


@pytest.mark.weekly
@pytest.mark.skipif(sys.platform == "win32", reason="a timer's signal stands in for Pyodide's")
def test_a_browser_leaves_races_undecided_and_agrees_with_the_kit_on_every_other_check():
    assert not missing_feature(EXERCISE)
    source = EXERCISE.find_mistake("renew_without_lock").applied_to(EXERCISE.text("solution.py"))
    result = graded_in_browser(EXERCISE, source)
    assert (result.passed, result.passes_except_undecided_races) == (False, True)
    assert (result.undecided_tasks, result.open_task) == ({1, 3, 5, 6}, 6)
    assert result.points == result.possible - len(result.list_checks_with_verdict(Verdict.INCONCLUSIVE))
    assert "a race check couldn't be decided" in report.build_task_done_lines(result, EXERCISE)[0].text

    by_the_kit = grade(source)
    assert by_the_kit.list_checks_with_verdict(Verdict.FAIL) == ["renew_is_one_step"]
    assert set(result.list_checks_with_verdict(Verdict.PASS)) <= set(
        by_the_kit.list_checks_with_verdict(Verdict.PASS)
    )
