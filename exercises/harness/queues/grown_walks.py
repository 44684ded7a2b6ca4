"""Draws the random scripts of part two, whose walks add to those of staged_walks.py.

A walk can't know the answer's turns and delays, so it only guesses which job a poll gets.
"""

import random
from typing import Any

from exercises.harness.oracle import DEFAULT_TENANT, PENDING, RUNNING, Job, Oracle
from exercises.harness.queues.staged_rules import (
    CYCLE_TASK,
    JITTER_TASK,
    KEYS_TASK,
    RENEW_TASK,
    STORE_TASK,
    TENANTS_TASK,
    Policy,
)
from exercises.harness.queues.staged_walks import PRIORITIES, TURN_KINDS, Script, Step, Walk, wander_all

WALKS = {RENEW_TASK: 24, CYCLE_TASK: 22, TENANTS_TASK: 16, JITTER_TASK: 14, KEYS_TASK: 20, STORE_TASK: 16}
JITTER_WALKS = {JITTER_TASK: 14, STORE_TASK: 5}  # how many of them have jitter
DENSE_WALKS = {CYCLE_TASK: 30, TENANTS_TASK: 64, KEYS_TASK: 16}
GROWN_TURN_KINDS = TURN_KINDS | {
    "renew": (RENEW_TASK, 3),
    "see_lease_end": (RENEW_TASK, 1),
    "try_again": (RENEW_TASK, 3),
    "take": (CYCLE_TASK, 4),
    "submit_several": (TENANTS_TASK, 1),
    "compete": (TENANTS_TASK, 1),
    "repeat_request": (KEYS_TASK, 3),
    "power_cut": (STORE_TASK, 2),
}
DENSE_TURN_KINDS = {
    "submit": (1, 5),
    "poll": (1, 7),
    "fail": (1, 3),
    "retry_dead": (1, 2),
    "cancel": (1, 3),
    "repeat_request": (KEYS_TASK, 1),
}
RENEWALS = (1, 500, 1_000, 5_000, 70_000)
CYCLES = ("HHHNNL", "HHHNNL", "LNH", "NHLHN", "HNHLHN", "HHHHNNLN", "LLLLHNH", "")
BANDS = ((-1, 0, 1), (-7, -2, 0, 0, 1, 9), (0, 1), (-1, 0, 0, 0), (1, 2, 3))  # the priorities of part two
# None leaves the argument out.
TENANTS = (("Ann", "Bo"), ("Ann", "Ann", "Ann", "Bo", "Cy"), ("Cy", "Bo", "Di", "Ann", "Ed", "default", None))
ODD_TENANTS = ("", "a", "A", "a ", "a:b", "default", None)
KEYS = (("k1", "k2", None), ("", "0", "None", "J1", None), ("b:k", "k", "K", " k"))


def draw_scripts(chance: random.Random, task: int) -> list[Script]:
    """Return the scripts that test the rules of both parts up to this task."""
    with_jitter = JITTER_WALKS.get(task, 0)
    walks = [_GrownWalk(chance, task, has_jitter=index < with_jitter) for index in range(WALKS[task])]
    dense_walks = [_DenseWalk(chance, task) for _ in range(DENSE_WALKS.get(task, 0))]
    return wander_all(dense_walks) + wander_all(walks)


class _GrownWalk(Walk):
    def __init__(self, chance: random.Random, task: int, *, has_jitter: bool) -> None:
        super().__init__(chance, task)
        self._turn_kinds = GROWN_TURN_KINDS
        self._tenants: tuple[str | None, ...] = (None,)
        self._keys: tuple[str | None, ...] = ()
        if task >= CYCLE_TASK:
            self._options["cycle"] = chance.choice(CYCLES)
            self._priorities = chance.choice((*BANDS, PRIORITIES[-1]))
        if task >= TENANTS_TASK:
            self._tenants = chance.choice(TENANTS)
        if has_jitter:
            self._options["jitter"] = True
        if task >= KEYS_TASK:
            self._tenants = chance.choice((self._tenants, ODD_TENANTS))
            self._keys = chance.choice(KEYS)
        if task >= STORE_TASK:
            self._options["store"] = True

        self._names = [name for name in dict.fromkeys(self._tenants) if name is not None]
        # The first submit, by tenant and request key.
        self._requests: dict[tuple[str, str], Step] = {}
        # For jitter: how long each recent poll's lease can last, by the poll's name.
        self._watched: dict[int, int] = {}
        self._may_have_failed = False

    def _add(self, method: str, *args: Any, **options: Any) -> int:
        if method == "poll" and "jitter" in self._options:
            self._show_drawn_delays()
            self._watched[len(self._steps)] = self._now + args[1]
        elif method == "renew" and isinstance(args[1], list) and args[1][0] in self._watched:
            poll = args[1][0]
            self._watched[poll] = max(self._watched[poll], self._now + args[2])
        elif method == "fail":
            self._may_have_failed = True
        return super()._add(method, *args, **options)

    def _move_to(self, now: int) -> None:
        super()._move_to(now)
        self._may_have_failed = True

    def _show_drawn_delays(self) -> None:
        """Expire the due leases, and view each job that can have failed, since a poll depends on its delay."""
        if not (self._may_have_failed and self._watched):
            return
        self._add("complete", [self._submits[0], ""], "please")
        for poll in self._watched:
            self._add("view", [poll, "job_id"])
        self._watched = {poll: end for poll, end in self._watched.items() if end > self._now}
        self._may_have_failed = False

    def _pick_job(self, *statuses: str) -> tuple[Job, list[Any]]:
        job, argument = super()._pick_job(*statuses)
        polls = [poll.name for poll, polled in self._polls if polled is job]
        return job, [polls[-1], "job_id"] if polls else argument

    def _list_reports(self, job: Any, token: Any) -> list[tuple[Any, ...]]:
        return [*super()._list_reports(job, token), ("renew", job, token, 1), ("renew", job, token, 70_000)]

    def _submit_for(self, tenant: str | None, args: tuple[Any, ...]) -> Any:
        options: dict[str, str | None] = {} if tenant is None else {"tenant": tenant}
        key = None
        if self._keys:
            key = self._chance.choice((*self._keys, None, f"order {len(self._steps)}"))
            options["request_key"] = key
        if key is None:
            return self._add_job(args, **options)

        request = (DEFAULT_TENANT if tenant is None else tenant, key)
        if request in self._requests:
            return [self._add("submit", *args, **options), ""]
        argument = self._add_job(args, **options)
        self._requests[request] = self._steps[-1]
        return argument

    # The turns

    def _submit(self) -> Any:
        return self._submit_for(self._chance.choice(self._tenants), self._draw_submit())

    def _submit_several(self) -> None:
        """Let each tenant submit a job, or one tenant a few."""
        for tenant in self._chance.choice((self._names, [self._chance.choice(self._names)] * 3)):
            self._submit_for(tenant, self._draw_submit())

    def _repeat_request(self) -> Any:
        """Repeat an earlier request, with at most one other argument."""
        if not self._requests:
            return self._submit()
        first = self._chance.choice(list(self._requests.values()))
        type, payload, priority, run_at = first.args
        variants = (
            first.args,
            (type, payload, priority + 1, self._now + 1_000),
            (type, {"": None, None: ""}.get(payload, payload), priority, run_at),
            (type, f"{payload or ''} ", priority, run_at),
            (f"{type} ", payload, priority, run_at),
            (type.swapcase(), payload, priority, run_at),
            (type, (payload or "").swapcase(), priority, run_at),
            (f"{type}{payload or ''}", "", priority, run_at),
            (" ", payload, priority, run_at),
        )
        self._add("submit", *self._chance.choice(variants), **first.options)
        return [first.name, ""]

    def _compete(self) -> None:
        """Let two tenants share a band, with one kind of call between the polls, which must not shift turns."""
        pick = self._chance.choice
        args = ("mail", "", pick(self._priorities), None)
        busy, single = self._chance.sample(self._names, 2)
        for tenant in (busy, busy, busy, single):
            self._submit_for(tenant, args)
        request = self._steps[-1]

        def repeat_request() -> None:
            self._add("submit", *request.args, **request.options)

        def submit_and_cancel() -> None:
            job = self._add_job(args, tenant=pick((busy, single)))
            self._oracle.cancel(self._now, len(self._submits))
            self._add("cancel", job)

        calls = [
            submit_and_cancel,
            submit_and_cancel,
            self._renew,
            self._wrong_report,
            self._view,
            self._fail,
            self._complete,
        ]
        if request.options.get("request_key") is not None:
            calls += [repeat_request] * len(calls)
        between = pick(calls)
        for _ in range(3):
            self._poll()
            between()

    def _take(self) -> Any:
        """Poll while a job is ready, so that the poll takes a turn."""
        if not self._oracle.best(self._now):
            self._submit()
        return self._poll()

    def _see_lease_end(self) -> Any:
        """Send a report that must be rejected, and then watch the job's lease expire on time all the same."""
        pick = self._chance.choice
        argument = self._take()
        running = [job for job in self._oracle.jobs.values() if job.status == RUNNING]
        if not running:
            return argument
        job = min(running, key=lambda job: job.lease_until)
        argument = [job.hand_out, "job_id"]
        others = [[poll.name, "token"] for poll, _ in self._polls[-3:] if poll.name != job.hand_out]
        self._add(*pick(self._list_reports(argument, pick(("please", *others)))))
        for now in (job.lease_until - 1, job.lease_until):
            self._move_to(now)
            self._poll()
            self._add("view", argument)
        return None

    def _try_again(self) -> Any:
        """Fail a job and poll as soon as it's ready, once or twice, and perhaps complete a job after that."""
        for _ in range(self._chance.choice((1, 2))):
            self._fail()
            waiting = [
                job.run_at for job in self._oracle.jobs.values() if job.status == PENDING and job.attempts
            ]
            self._move_to(max(self._now, min(waiting, default=0)))
            argument = self._poll()
        return self._chance.choice((self._complete, self._fail, lambda: argument))()

    def _renew(self) -> Any:
        return self._report("renew", self._chance.choice(RENEWALS))

    def _power_cut(self) -> None:
        self._add("power_cut")
        self._view_all()


class _DenseWalk(_GrownWalk):
    """Has few jobs, two tenants and few kinds of call, so that each call can change whose turn it is."""

    def __init__(self, chance: random.Random, task: int) -> None:
        super().__init__(chance, task, has_jitter=False)
        self._turn_kinds = DENSE_TURN_KINDS
        self._view_rates = (0, 0)
        self._policy = Policy(chance.choice((1, 1, 2)), 0, 0)
        self._oracle = Oracle(*self._policy)
        self._options["cycle"] = chance.choice(("HNL", "NHHLNHLL"))
        self._priorities = (0,) if task >= TENANTS_TASK else (-1, 0, 1)
        if task >= TENANTS_TASK:
            self._tenants = ("Ann", "Bo")

    def wander(self, jobs: int) -> Script:
        """Take random turns after a few of these jobs."""
        return super().wander(min(jobs, 3))

    def _draw_submit(self) -> tuple[Any, ...]:
        run_at = self._chance.choice((None, None, None, None, self._now + 1_000))
        return "mail", "", self._chance.choice(self._priorities), run_at

    def _guess_next_job(self) -> Job | None:
        served = self._polls[-1][1].tenant if self._polls else None
        return min(self._oracle.ready(self._now), key=lambda job: job.tenant == served, default=None)
