"""The line that a finding names: the one with the mistake, or else only its function, in several designs."""

import re

import pytest

from exercises.replay.findings import find_mistake
from exercises.replay.listing import list_call_rows
from tests.exercises.own_queue_stages import SOLUTION, STARTER, after_task, with_a_deque
from tests.exercises.replayed_answers import OWN_QUEUE, WITH_LISTS, changed, first_failure, replay_of

pytestmark = pytest.mark.slow

FROZEN_VIEWS = OWN_QUEUE.text("alternatives/frozen_views.py")
THREE_HEAPS = OWN_QUEUE.text("alternatives/three_heaps.py")
# Its jobs are dicts, and it has loops, local variables and helpers where the solution has one expression.
WITH_DICTS = (
    STARTER[: STARTER.index("class JobQueue:")]
    + """class JobQueue:
    def __init__(self, time, policy):
        self.time = time
        self.policy = policy
        self.jobs = {}
        self.count = 0
        self.tokens = 0

    def submit(self, type, payload, priority=0, run_at_millis=None):
        if type.strip() == "":
            raise ValueError("type")
        self.count += 1
        job_id = "J" + str(self.count)
        start = self.time.now()
        if run_at_millis is not None:
            start = run_at_millis
        self.jobs[job_id] = {
            "id": job_id,
            "type": type,
            "payload": payload or "",
            "priority": priority,
            "run_at": start,
            "status": JobStatus.PENDING,
            "attempts": 0,
            "last_error": None,
        }
        return job_id

    def get(self, job_id):
        if job_id not in self.jobs:
            raise UnknownJobError(job_id)
        return self.jobs[job_id]

    def view(self, job_id):
        job = self.get(job_id)
        return JobView(
            id=job["id"],
            type=job["type"],
            priority=job["priority"],
            status=job["status"],
            attempts=job["attempts"],
            next_run_at=job["run_at"],
            last_error=job["last_error"],
        )

    def backoff(self, attempts):
        delay = self.policy.base_backoff_millis * 2 ** (attempts - 1)
        if delay > self.policy.max_backoff_millis:
            delay = self.policy.max_backoff_millis
        return delay

    def retry(self, job, when, error):
        job["last_error"] = error
        if job["attempts"] >= self.policy.max_attempts:
            job["status"] = JobStatus.DEAD
        else:
            job["status"] = JobStatus.PENDING
            job["run_at"] = when + self.backoff(job["attempts"])

    def expire(self):
        for job in self.jobs.values():
            if job["status"] == JobStatus.RUNNING:
                if job["lease_until"] <= self.time.now():
                    self.retry(job, job["lease_until"], "lease expired")

    def poll(self, worker_id, lease_millis):
        if worker_id.strip() == "":
            raise ValueError("worker")
        if lease_millis <= 0:
            raise ValueError("lease")
        self.expire()
        now = self.time.now()
        best = None
        for job in self.jobs.values():
            if job["status"] != JobStatus.PENDING:
                continue
            if job["run_at"] > now:
                continue
            if best is None or (-job["priority"], job["run_at"]) < (-best["priority"], best["run_at"]):
                best = job
        if best is None:
            return None
        until = now + lease_millis
        self.tokens += 1
        token = "t" + str(self.tokens)
        best["status"] = JobStatus.RUNNING
        best["attempts"] += 1
        best["lease_until"] = until
        best["token"] = token
        return Lease(best["id"], token, best["type"], best["payload"], best["attempts"], until)

    def check(self, job_id, token):
        self.expire()
        job = self.get(job_id)
        if job["status"] != JobStatus.RUNNING:
            raise IllegalStateError("not running")
        if job["token"] != token:
            raise IllegalStateError("wrong token")
        return job

    def complete(self, job_id, token):
        job = self.check(job_id, token)
        job["status"] = JobStatus.SUCCEEDED

    def fail(self, job_id, token, error):
        job = self.check(job_id, token)
        if error is None:
            error = "failed"
        self.retry(job, self.time.now(), error)

    def dead_letters(self):
        result = []
        for job in self.jobs.values():
            if job["status"] == JobStatus.DEAD:
                result.append(self.view(job["id"]))
        return result

    def retry_dead(self, job_id):
        job = self.get(job_id)
        if job["status"] != JobStatus.DEAD:
            raise IllegalStateError("not dead")
        job["status"] = JobStatus.PENDING
        job["attempts"] = 0
        job["run_at"] = self.time.now()

    def cancel(self, job_id):
        job = self.get(job_id)
        if job["status"] != JobStatus.PENDING:
            raise IllegalStateError("not pending")
        job["status"] = JobStatus.CANCELLED
"""
)
WITH_OBJECTS = re.sub(
    r'(?s)= \{\n +"id".*?\}',
    "= Job(job_id, type, payload or '', priority, start)",
    re.sub(r'(job|best)\["(\w+)"\]', r"\1.\2", WITH_DICTS),
)

# By name: a correct queue or its task, a part of one line, and the mistake that replaces that part.
WRONG_LINES = {
    "swapped arguments": (1, "priority, run_at)", "run_at, priority)"),
    "a wrong key": (1, "self.jobs[job.id]", "self.jobs[id]"),
    "the last ready job": (1, "ready[0]", "ready[-1]"),
    "a lease's fields": (1, "job.type, job.payload, job.attempts", "job.payload, job.type, job.attempts"),
    "a helper's argument": (4, "job, job.lease_until, ", "job, now, "),
    "a local that is a copy": (4, "base_backoff_millis * 2 ** (job.attempts - 1)", "base_backoff_millis + 0"),
    "a term that is left out": (4, "job.run_at = at + ", "job.run_at = 0 + "),
    "the same value again": (3, "job.last_error = error", "job.last_error = job.last_error or error"),
    "jobs for views": (5, "[self.view(job.id) for", "[job for"),
    "a helper's status": (6, "(job_id, JobStatus.PENDING)", "(job_id, JobStatus.RUNNING)"),
    "a list loses another job": (WITH_LISTS, "self.waiting.remove(job)", "self.waiting.pop()"),
    "a dict's entry": (WITH_DICTS, '"run_at": start', '"run_at": priority'),
    "a dict's test": (WITH_DICTS, 'job["run_at"] > now', 'job["run_at"] >= now'),
    "a local's line": (WITH_DICTS, "until = now + lease_millis", "until = lease_millis"),
    "a helper's result": (WITH_DICTS, "2 ** (attempts - 1)", "2 ^ (attempts - 1)"),
    "a computed argument": (WITH_OBJECTS, "backoff(job.attempts)", "backoff(job.attempts + 1)"),
    "a skipped assignment": (WITH_OBJECTS, "if run_at_millis is not None:", "if run_at_millis:"),
    "a method that isn't called": (WITH_OBJECTS, "start = self.time.now()", "start = self.time.now  # no call"),
    "a loop that ends": (WITH_OBJECTS, "> now:\n                continue", "> now:\n                break"),
    "a comparison of two jobs": (WITH_OBJECTS, ") < (-best", ") <= (-best"),
    "a lease's test": (with_a_deque(2), "now() >= lease", "now() > lease"),
    "behind a decorator": (with_a_deque(8), "j.attempts, j.run_at, j.last", "j.attempts, 0, j.last"),
    "a replaced view": (FROZEN_VIEWS, "wait = min(", "wait = max("),
    "through two helpers": (THREE_HEAPS, "<< (job.attempts - 1)", "* job.attempts"),
}


@pytest.mark.sampled(3)
@pytest.mark.parametrize("name", WRONG_LINES)
def test_the_line_with_the_mistake_is_named(name):
    correct, old, new = WRONG_LINES[name]
    correct = after_task(correct) if isinstance(correct, int) else correct
    source = changed(correct, old, new)
    pairs = enumerate(zip(correct.splitlines(), source.splitlines(), strict=True), start=1)
    edited = [number for number, (before, after) in pairs if before != after]
    assert list(find_mistake(replay_of(source)).lines) == edited


EXPIRES = """if job.status == JobStatus.RUNNING and now >= job.lease_until:
                self._end_attempt(job, job.lease_until, "lease expired")"""
LISTS_DEAD = "return [self.view(job.id) for job in self.jobs.values() if job.status == JobStatus.DEAD]"
REJECT = "\n\ndef reject(name, value):\n    if not value.strip():\n        raise ValueError(name)\n"
CHECKS_WORKER = 'if not worker_id.strip():\n            raise ValueError("a worker needs an id")'
MARKED_MISTAKES = {
    "an error outside its condition": changed(
        2,
        EXPIRES,
        """if job.status == JobStatus.RUNNING:
                if now >= job.lease_until:
                    job.status = JobStatus.PENDING
                job.last_error = "lease expired"  # wrong""",
    ),
    "a list returned from its loop": changed(
        5,
        LISTS_DEAD,
        """dead = []
        for job in self.jobs.values():
            if job.status == JobStatus.DEAD:
                dead.append(self.view(job.id))
            return dead  # wrong
        return dead""",
    ),
    "a helper tests the other argument": changed(7, CHECKS_WORKER, 'reject(worker_id, "id")  # wrong') + REJECT,
    "a hook for assignments": changed(
        1,
        "    lease_until: int = 0\n",
        "    lease_until: int = 0\n    def __setattr__(self, key, value):\n        vars(self)[key] = value\n",
        "job.attempts += 1",
        "job.attempts += 2  # wrong",
    ),
    "a lease stored in another job": changed(
        2,
        "job.lease_until = now + lease_millis",
        "ready[-1].lease_until = now + lease_millis  # wrong",
        "job.attempts, job.lease_until)",
        "job.attempts, now + lease_millis)",
    ),
    "a helper that gets no such argument": changed(7, CHECKS_WORKER, 'reject("id", "A")') + REJECT,
}


@pytest.mark.parametrize("name", MARKED_MISTAKES)
def test_only_the_line_that_is_marked_as_wrong_is_named(name):
    source = MARKED_MISTAKES[name]
    marked = [number for number, text in enumerate(source.splitlines(), start=1) if text.endswith("# wrong")]
    assert list(find_mistake(replay_of(source)).lines) == marked


# By name: the same three, and the function with the mistake.
MISSING_LINES = {
    "no limit": (4, "min(backoff, self.policy.max_backoff_millis)", "backoff", "_end_attempt"),
    "no test of the token": (3, " or token != job.token", "", "_held"),
    "no default error": (7, 'error = "failed" if error is None else error', "pass", "fail"),
    "a comparison for an assignment": (
        2,
        "status = JobStatus.PENDING\n",
        "status == JobStatus.PENDING\n",
        "_end_attempt",
    ),
    "two lines count": (
        3,
        "job.last_error = error",
        "job.last_error = error\n        job.attempts += 1",
        "poll",
    ),
    "a reversed list": (
        6,
        "for job in self.jobs.values() if",
        "for job in reversed(self.jobs.values()) if",
        "poll",
    ),
    "a helper returns nothing": (WITH_OBJECTS, "        return delay\n", "", "backoff"),
    "a token isn't stored": (WITH_OBJECTS, "        best.token = token\n", "", "poll"),
    "a counter stands still": (WITH_DICTS, "self.tokens += 1", "self.tokens = 1", "poll"),
    "added at the front": (with_a_deque(1), "self.line.append(job)", "self.line.appendleft(job)", "submit"),
    "left in a list": (with_a_deque(6), "self.line.remove(job)  # cancelled", "", "cancel"),
    "not put back": (with_a_deque(5), "self.line.append(job)  # redriven", "", "retry_dead"),
    "moved between heaps": (
        THREE_HEAPS,
        "(-job.priority, job.run_at, job",
        "(job.priority, job.run_at, job",
        "poll",
    ),
}


@pytest.mark.sampled(3)
@pytest.mark.parametrize("name", MISSING_LINES)
def test_without_a_certain_line_only_the_function_is_named(name):
    correct, old, new, function = MISSING_LINES[name]
    finding = find_mistake(replay_of(changed(correct, old, new)))
    assert (finding.lines, finding.suspect) == ((), function)


def list_results(replay):
    return [row.result for row in list_call_rows(replay, find_mistake(replay))]


def test_a_list_of_jobs_isnt_called_views():
    assert "[Job objects J1, J2]" in list_results(replay_of(changed(5, *WRONG_LINES["jobs for views"][1:])))


def test_a_call_that_waits_for_its_own_lock_deadlocks():
    replay = replay_of(changed(SOLUTION, "RLock", "Lock"))
    assert list_results(replay)[-1] == "deadlocks"
    assert find_mistake(replay).sentence.startswith("`dead_letters` deadlocks: it tries to acquire a lock")


def test_a_long_cleanup_doesnt_hide_the_return_before_it():
    cleanup = """try:
            return "job" + str(len(self.jobs))
        finally:
            self.calls = getattr(self, "calls", 0) + 1
            self.size = len(self.jobs)
            self.jobs.keys()
"""
    source = changed(1, "return job.id\n", cleanup)
    line = first_failure(source).line
    assert line.text.startswith('return "job"')
    assert find_mistake(replay_of(source)).lines == (line.number,)
