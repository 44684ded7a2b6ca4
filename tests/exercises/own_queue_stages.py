"""Two answers to part one, as they are after each task.

`after_task` is the solution with the later tasks taken out again. `with_a_deque` grows from the starter.
"""

import re
import textwrap

from exercises import get_kit_folder

STARTER = (get_kit_folder("your_own_queue") / "starter.py").read_text(encoding="utf-8")
SOLUTION = (get_kit_folder("your_own_queue") / "solution.py").read_text(encoding="utf-8")

# The methods that each task writes. Before it, they are the starter's stubs, or missing.
METHODS = {
    6: ["cancel"],
    5: ["dead_letters", "retry_dead", "_in_state"],
    3: ["fail", "_held"],
    2: ["_expire_due", "_end_attempt"],
}
# What else each task writes, as a pattern, and what stood there before.
LINES = {
    8: {
        r"import threading\n| +self.lock = .*\n": "",
        r" +with self.lock:\n((?: {12}.*\n)+)": lambda block: textwrap.indent(
            textwrap.dedent(block[1]), " " * 8
        ),
    },
    7: {r' +if .*\n +raise (ValueError\(f?"a |UnknownJobError).*\n': "", r" +(payload|error) = .*\n": ""},
    6: {r"# Of equal jobs.*\n.*": "job = ready[0]", r" if run_at_millis is None else run_at_millis": ""},
    5: {r" +if job.attempts >= .*\n.*\n +return\n": ""},
    4: {r" +backoff = .*\n.*\n": "", r" and job.run_at <= now": ""},
    3: {
        r" {8,}self._expire_due\(\)\n": "",
        r"self._held\(job_id, token\)": "self._find(job_id)",
        r'.*hand_outs.*\n| +token: str = ""\n': "",
        r"job\.token": '"token"',
    },
    2: {r"self._expire_due\(\)": "self.time.now()"},
}


def after_task(number, finished=SOLUTION):
    """Return the source after this task. 0 is the starter; 8 is the solution, which is refused as a copy."""
    if number == 0:
        return STARTER
    source = finished
    for task in range(8, number, -1):
        for name in METHODS.get(task, []):
            source = source.replace(_method(source, name), _method(STARTER, name))
        for pattern, before in LINES[task].items():
            source = re.sub(pattern, before, source)
    return source


def _method(source, name):
    found = re.search(rf"\n    def {name}\(.*\n(?: {{8}}.*\n)+", source)
    return found[0] if found else ""


# What another learner adds to the class in each task. A later method replaces an earlier one.
DEQUE = (
    """
    def __init__(self, time, policy):
        self.time, self.policy, self.jobs, self.line, self.leases = time, policy, {}, deque(), {}
        self.mutex = threading.RLock()
    def submit(self, type, payload, priority=0, run_at_millis=None):
        job = Job(f"J{len(self.jobs) + 1}", type, payload, priority, self._start(run_at_millis))
        self.jobs[job.id] = job
        self.line.append(job)
        return job.id
    def view(self, job_id):
        j = self._get(job_id)
        return JobView(j.id, j.type, j.priority, j.status, j.attempts, j.run_at, j.last_error)
    def poll(self, worker_id, lease_millis):
        self._reap()
        job = self._next()
        if job is None:
            return None
        self.line.remove(job)
        job.status = JobStatus.RUNNING
        job.attempts += 1
        until = self.time.now() + lease_millis
        self.leases[job.id] = Lease(job.id, uuid.uuid4().hex, job.type, job.payload, job.attempts, until)
        return self.leases[job.id]
    def complete(self, job_id, token):
        self._end_lease(job_id, token).status = JobStatus.SUCCEEDED
    def _start(self, run_at): return self.time.now()
    def _get(self, job_id): return self.jobs[job_id]
    def _reap(self): pass
    def _next(self): return next(iter(self.line), None)
    def _end_lease(self, job_id, token):
        self.leases.pop(job_id, None)
        return self._get(job_id)
""",
    """
    def _reap(self):
        for lease in list(self.leases.values()):
            if self.time.now() >= lease.lease_until:
                del self.leases[lease.job_id]
                self._failed(self.jobs[lease.job_id], "lease expired", lease.lease_until)
    def _failed(self, job, error, at):
        job.status, job.last_error = JobStatus.PENDING, error
        self.line.appendleft(job)
""",
    """
    def _end_lease(self, job_id, token):
        self._reap()
        job = self._get(job_id)
        if job_id not in self.leases or self.leases[job_id].token != token:
            raise IllegalStateError(job_id)
        del self.leases[job_id]
        return job
    def fail(self, job_id, token, error):
        self._failed(self._end_lease(job_id, token), error, self.time.now())
""",
    """
    def _failed(self, job, error, at, retry=_failed):
        retry(self, job, error, at)
        wait = self.policy.base_backoff_millis << (job.attempts - 1)
        job.run_at = at + min(wait, self.policy.max_backoff_millis)
    def _ready(self): return [job for job in self.line if job.run_at <= self.time.now()]
    def _next(self): return next(iter(self._ready()), None)
""",
    """
    def _failed(self, job, error, at, retry=_failed):
        if job.attempts < self.policy.max_attempts:
            retry(self, job, error, at)
        else:
            job.status, job.last_error = JobStatus.DEAD, error
    def dead_letters(self):
        return [view for view in map(self.view, self.jobs) if view.status == "DEAD"]
    def retry_dead(self, job_id):
        job = self._get(job_id)
        if job.status != "DEAD":
            raise IllegalStateError(job_id)
        job.status, job.run_at, job.attempts = JobStatus.PENDING, self.time.now(), 0
        self.line.append(job)  # redriven
""",
    """
    def _start(self, run_at): return self.time.now() if run_at is None else run_at
    def _next(self):
        return min(self._ready(), key=lambda j: (-j.priority, j.run_at, int(j.id[1:])), default=None)
    def cancel(self, job_id):
        job = self._get(job_id)
        if job.status != "PENDING":
            raise IllegalStateError(job_id)
        job.status = JobStatus.CANCELLED
        self.line.remove(job)  # cancelled
""",
    """
    def _get(self, job_id):
        if job_id not in self.jobs:
            raise UnknownJobError(job_id)
        return self.jobs[job_id]
    def submit(self, type, payload, priority=0, run_at_millis=None, submit=submit):
        if not type.strip():
            raise ValueError(type)
        return submit(self, type, payload or "", priority, run_at_millis)
    def poll(self, worker_id, lease_millis, poll=poll):
        if not worker_id.strip() or lease_millis < 1:
            raise ValueError(worker_id, lease_millis)
        return poll(self, worker_id, lease_millis)
    def fail(self, job_id, token, error, fail=fail):
        fail(self, job_id, token, error or "failed")
""",
    """
    def atomic(method):
        def locked(self, *args):
            with self.mutex:
                return method(self, *args)
        return locked
    submit, view, poll, complete = map(atomic, (submit, view, poll, complete))
    fail, dead_letters, retry_dead, cancel = map(atomic, (fail, dead_letters, retry_dead, cancel))
""",
)


def with_a_deque(number):
    """Return another design after this task: a deque with retries in front, uuids, and a locking decorator."""
    imports = "import threading, uuid\nfrom collections import deque\nfrom dataclasses"
    source = STARTER.replace("from dataclasses", imports)
    return source.replace("\n\ndef new_queue", "".join(DEQUE[:number]) + "\n\ndef new_queue")
