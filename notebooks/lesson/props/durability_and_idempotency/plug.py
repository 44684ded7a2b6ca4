"""The lesson's small queue, whose memory and disk are two dicts, and its film.

The kit's own queues can't be used here, because they never forget to save anything.
"""

from collections.abc import Collection, Mapping, Sequence
from copy import deepcopy
from functools import partial
from typing import Any, NamedTuple

from jobqueue import IllegalStateError, ManualClock
from jobqueue.arguments import check_integer
from jobqueue.display.icons import symbol
from jobqueue.display.svg import tag
from jobqueue.display.units import brief
from jobqueue.wording import plural
from lesson.display import Shown
from lesson.films import Frame, render_heading, render_label

Entries = dict[str, Any]
"""A memory or a disk. It has a dict for each job under the job's id, and a number under "counter"."""

_HUES = {"PENDING": "ready", "RUNNING": "run", "SUCCEEDED": "ok"}
_STATES = {"zombie": "a zombie", "refused": "rejected"}
_MAX_SHOWN_JOBS = 3
_MAX_SHOWN_WORKERS = 2
_MAX_JOBS = 200


class Computer:
    """A computer that has just started, so its memory holds only what its disk has."""

    def __init__(self, disk: Entries | None = None) -> None:
        self.copies = deepcopy(disk or {})  # not called `disk`, or a learner would assign to it without a copy
        self.memory: Entries = {"counter": 0, **deepcopy(self.copies)}

    def save(self, name: str) -> None:
        """Copy one entry of the memory to the disk."""
        if not isinstance(name, str) or name not in self.memory:
            known = " and ".join(map(repr, self.memory))
            raise LookupError(f"can't save {name!r}, because so far the memory has only {known}")
        self.copies[name] = deepcopy(self.memory[name])


class SmallLease(NamedTuple):
    """What a `SmallQueue` gives to a worker."""

    job_id: str
    token: str


class _Receipt(NamedTuple):
    """The id that the shop was given for an order."""

    job_id: str
    order: str

    def is_kept_in(self, entries: Entries) -> bool:
        return bool(entries.get(self.job_id, {}).get("order") == self.order)


class _Worker(NamedTuple):
    face: str
    lease: SmallLease


class SmallQueue:
    """A queue whose plug you can pull. `saves` lists what it copies to its disk: "jobs", "counter" or both."""

    def __init__(self, clock: ManualClock, saves: Collection[str] = ()) -> None:
        if isinstance(saves, str) or not set(saves) <= {"jobs", "counter"}:
            raise ValueError(
                f'saves: expected [], ["jobs"], ["counter"] or ["jobs", "counter"], found {saves!r}'
            )
        self._clock = clock
        self._saves = set(saves)
        self._computer = Computer({"counter": 0} if "counter" in saves else {})
        self._receipts: list[_Receipt] = []
        self._workers: dict[str, _Worker] = {}
        self._frames: list[Frame] = []
        self._shoot("**A new, empty queue.**", ticks=2)

    def submit(self, order: str, request_key: str | None = None, *, power_fails: bool = False) -> str | None:
        """Add a job and return its id. With `power_fails`, the power fails before the reply: return None."""
        jobs = _select_jobs(self._computer.memory)
        known_ids = [
            name for name, job in jobs.items() if request_key is not None and job["key"] == request_key
        ]
        job_id = known_ids[0] if known_ids else f"J{len(jobs) + 1}"
        if not known_ids:
            if len(jobs) == _MAX_JOBS:
                raise ValueError(f"this small queue has room for only {_MAX_JOBS} jobs")
            self._computer.memory[job_id] = {
                "status": "PENDING",
                "token": "",
                "order": order,
                "key": request_key,
            }
            self._shoot(f"**The shop submits {order}.** The queue puts {job_id} into its memory.")
            self._save(job_id)
        if power_fails:
            self.pull_the_plug()
            self._shoot(f"**The shop got no reply** for {order}. Does that job exist?", "run", ticks=8)
            return None

        replies = f"**The queue replies “{job_id}”.**"
        other_orders = [old.order for old in self._receipts if old.job_id == job_id and old.order != order]
        if _Receipt(job_id, order) not in self._receipts:
            self._receipts.append(_Receipt(job_id, order))
        if known_ids:
            self._shoot(f"{replies} It knows this key, so it has added no job.", "ok")
        elif other_orders:
            self._shoot(f"{replies} But the shop already has that id for {other_orders[0]}.", "dead")
        elif any(job["order"] == order for job in jobs.values()):
            self._shoot(f"{replies} Now it has {order} more than once.", "dead")
        else:
            self._shoot(f"{replies} The shop now relies on that job.")
        return job_id

    def poll(self, worker: str, lease_millis: int) -> SmallLease | None:
        """Lease the first job that is pending, or whose lease has expired."""
        check_integer("lease_millis", lease_millis, low=1)
        memory = self._computer.memory
        now = self._clock.now()
        for job_id, job in _select_jobs(memory).items():
            if job["status"] == "SUCCEEDED" or job.get("until", now) > now:
                continue
            memory["counter"] += 1
            lease = SmallLease(job_id, f"T{memory['counter']}")
            expiry = f"{job_id}'s lease has expired. " if job["token"] else ""
            job.update(status="RUNNING", token=lease.token, until=now + lease_millis)
            self._shoot(
                f"{expiry}**{worker} polls.** The counter goes up, so the token is {lease.token}.", ticks=8
            )
            self._save("counter")
            self._save(job_id)

            twins = [name for name, other in self._workers.items() if other.lease == lease and name != worker]
            self._workers[worker] = _Worker("working", lease)
            if twins:
                self._shoot(f"**{twins[0]} and {worker} both have the token {lease.token}.**", "dead", ticks=9)
            else:
                self._shoot(f"**{worker} gets {job_id},** with the token {lease.token}.")
            return lease
        self._shoot(f"**{worker}'s poll returned None.** No job is ready.")
        return None

    def complete(self, job_id: str, token: str) -> None:
        """Finish a job, or raise `IllegalStateError` unless `token` belongs to the job's current lease."""
        job = self._computer.memory.get(job_id, {})
        is_valid = job.get("status") == "RUNNING" and job["token"] == token and self._clock.now() < job["until"]
        holders = [name for name, worker in self._workers.items() if worker.lease == (job_id, token)]
        # Two workers can have equal tokens. Only the picture tells them apart, by the string's identity.
        caller = next((name for name in holders if self._workers[name].lease.token is token), "Somebody")
        if not is_valid:
            self._show_face(caller, "refused")
            self._shoot(f"**{caller}'s report is rejected.** The token {token} isn't valid for {job_id}.", "ok")
            raise IllegalStateError(f"cannot complete {job_id}: the token {token} isn't valid")

        is_zombie = caller in holders[:-1]
        self._show_face(caller, "zombie" if is_zombie else "idle")
        job["status"] = "SUCCEEDED"
        self._shoot(f"**{caller} reports,** with the token {token}.")
        self._save(job_id)
        if is_zombie:
            self._shoot(f"**{caller}'s report is accepted,** although {holders[-1]} has the lease.", "dead")
        else:
            self._shoot(f"**{caller}'s report is accepted.** That token belongs to the current lease.", "ok")

    def pull_the_plug(self) -> None:
        """Cut the power, and then restart the queue with whatever its disk has."""
        self._computer.memory = {}
        self._shoot("**The power is off.** The memory is blank.", ticks=8)
        self._computer = Computer(self._computer.copies)
        if lost := sum(not receipt.is_kept_in(self._computer.memory) for receipt in self._receipts):
            self._shoot(
                f"**The queue has restarted without {plural(lost, 'job')}.** The shop doesn't know.", "dead"
            )
        else:
            self._shoot("**The queue has restarted,** and has copied the disk into its memory.", ticks=6)

    def note(self, kind: str, worker: str) -> None:
        """Draw a worker that has a lease as frozen or crashed."""
        if worker in self._workers:
            self._show_face(worker, "crashed" if kind == "crashed" else "frozen")
            self._shoot(f"**{worker} is {kind}.**", "ghost")

    def take_frames(self) -> list[Frame]:
        """Return the film's frames that are new since the last call."""
        frames = self._frames
        self._frames = []
        return frames

    def _show_face(self, worker: str, face: str) -> None:
        if worker in self._workers:
            self._workers[worker] = self._workers[worker]._replace(face=face)

    def _save(self, name: str) -> None:
        kind, words = ("counter", "the counter") if name == "counter" else ("jobs", name)
        if kind in self._saves:
            self._computer.save(name)
            self._shoot(f"**The queue saves {words}.** The disk gets a copy.")

    def _shoot(self, caption: str, hue: str = "", ticks: int = 5) -> None:
        memory, disk = deepcopy((self._computer.memory, self._computer.copies))
        draw = partial(_draw, self._clock.now(), memory, disk, list(self._receipts), dict(self._workers))
        self._frames.append(Frame(draw, caption, hue, ticks))


def film_plug(queue: object) -> SmallQueue | None:
    """Return the film of a `SmallQueue`, which records its own frames. Return None for any other queue."""
    return queue if isinstance(queue, SmallQueue) else None


def _select_jobs(entries: Entries) -> Entries:
    return {name: entry for name, entry in entries.items() if name != "counter"}


def _draw(
    now: int, memory: Entries, disk: Entries, receipts: Sequence[_Receipt], workers: Mapping[str, _Worker]
) -> Shown:
    if memory:
        left = tag("div", raw=_render_entries("Memory", memory, disk), cls="fm-memory")
    else:
        left = tag("div", raw=tag("b", "Memory") + tag("p", "no power"), cls="fm-off")
    right = tag("div", raw=_render_entries("Disk", disk, disk), cls="fm-disk")

    rows = [_render_shop(receipts, memory or disk)]
    leases = [worker.lease for worker in workers.values()]
    for name, (face, lease) in list(workers.items())[-_MAX_SHOWN_WORKERS:]:
        state = tag("span", f"{name} is {_STATES.get(face, face)}")
        token = render_label(
            f"{lease.job_id}, token {lease.token}", "dead" if leases.count(lease) > 1 else "run"
        )
        rows.append(symbol(f"face-{face}", f"fm-face fm-is-{face}") + state + token)
    parts = [
        render_heading(tag("small", "The queue's computer"), tag("time", brief(now))),
        tag("div", raw=left + right, cls="fm-computer"),
        tag("small", "Other computers, which keep running"),
        tag("div", raw="".join(tag("div", raw=row) for row in rows), cls="fm-outside"),
    ]
    return Shown("".join(parts), f"Memory: {describe_entries(memory)}. Disk: {describe_entries(disk)}.")


def describe_entries(entries: Entries) -> str:
    """Return a memory or a disk in words, such as "counter 1, J1 RUNNING T1"."""
    parts = []
    for name, entry in entries.items():
        values = [entry.get("status"), entry.get("token")] if isinstance(entry, dict) else [str(entry)]
        parts.append(" ".join(str(word) for word in [name, *values] if word))
    return ", ".join(parts) or "empty"


def _render_shop(receipts: Sequence[_Receipt], entries: Entries) -> str:
    html = symbol("icon-person", "fm-shop") + tag("span", "The shop relies on" if receipts else "The shop")
    ids = [receipt.job_id for receipt in receipts]
    for receipt in receipts[:_MAX_SHOWN_JOBS]:
        hue = "ok" if ids.count(receipt.job_id) == 1 else "dead"
        html += render_label(receipt.job_id, hue if receipt.is_kept_in(entries) else "dead fm-lost")
    return html + _render_hidden_count(len(receipts))


def _render_hidden_count(jobs: int) -> str:
    return tag("small", f"+{jobs - _MAX_SHOWN_JOBS} more") if jobs > _MAX_SHOWN_JOBS else ""


def _render_entries(side: str, entries: Entries, disk: Entries) -> str:
    """Return the cards of a memory or a disk. A changed card gets a new id, so that it slides in again."""
    jobs = _select_jobs(entries)
    cards = [render_heading(tag("b", side), _render_hidden_count(len(jobs)))]
    if "counter" in entries:
        counter = entries["counter"]
        look = "" if counter == disk.get("counter", 0) else "fm-unsaved"
        cards.append(tag("div", f"token counter: {counter}", cls=f"fm-card {look}", id=f"fm-{side}-{counter}"))
    else:
        cards.append(tag("div", cls="fm-card fm-blank"))

    for name, job in list(jobs.items())[:_MAX_SHOWN_JOBS]:
        key = "" if job["key"] is None else f"key {job['key']}"
        words = tag("b", f"{name} {job['order']}") + tag("span", f"{job['status']} {job['token']} {key}")
        look = "" if job == disk.get(name) else "fm-unsaved"
        card_id = f"fm-{side}-{name}-{job['status']}-{job.get('until')}"
        cards.append(tag("div", raw=words, cls=f"fm-card fm-{_HUES[job['status']]} {look}", id=card_id))
    return "".join(cards)
