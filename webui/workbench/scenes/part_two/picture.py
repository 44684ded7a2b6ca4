"""Adds part two's extras to the picture: labels on jobs, more waiting jobs, and a bar for each lease."""

from typing import Any, NamedTuple

from jobqueue import JobStatus
from webui.picture.layout import Chip
from webui.picture.workers import SHORT_LEASE, TICK, SimulatedWorker
from webui.workbench.scenes.answer_calls import Delivery
from webui.workbench.scenes.part_two.calls import CYCLE
from webui.workbench.scenes.part_two.world import POWER_CUT_MILLIS, CycleTurn, PartTwoFrame, PictureNotes
from webui.workbench.scenes.picture import build_scene_context
from webui.workbench.scenes.world import WORKERS, Frame

MAX_JOBS_IN_LINE = 12
_MARK_HUES = {"H": "band-h", "N": "band-n", "L": "watched", "Ann": "ann", "Bo": "bo", "Cy": "cy"}


class Bar(NamedTuple):
    """A time span in a worker's row of the timeline.

    `dots` are the times of heartbeats or of calls to the bank.
    """

    lane: int
    start: int
    end: int
    words: str
    hue: str
    dots: tuple[int, ...] = ()


class RunTimeline(NamedTuple):
    """The timeline of one run, with a row of bars for each of the three workers.

    `cuts` has the start and end of each power cut. `arrivals` maps a time to the bands or tenants whose first
    highlighted job was submitted then.
    """

    title: str
    remark: str
    bars: list[Bar]
    cuts: list[tuple[int, int]]
    arrivals: dict[int, list[str]]


def build_part_two_context(frames: list[Frame], position: int, dead_places: int = 1) -> dict[str, Any]:
    """Return the template variables for a scene's frame, including part two's additions."""
    frame = frames[position]
    picture = build_scene_context(frames, position, dead_places)
    if not isinstance(frame, PartTwoFrame):
        return picture | {"notes": PictureNotes(), "runs": [], "rounds": [], "is_dark": False}

    notes = frame.notes
    runs = [_build_timeline("Now", "", frame)]
    span = frames[-1].now
    if frame.before:
        runs.insert(0, _build_timeline("Before", frame.before.caption.headline, frame.before))
        span = max(span, frame.before.now)
    unserved = notes.watched.keys() - {delivery.lease.job_id for delivery in frame.hand_outs} - {*notes.lost}
    return picture | {
        "notes": notes,
        "chips": _build_job_chips(frame, list(picture["chips"])),
        "marks": notes.marks | dict.fromkeys(notes.lost, "lost"),
        "waits": {job_id: frame.now - notes.watched[job_id] for job_id in unserved},
        "overtakers": (),
        "lease_millis": _get_lease_millis(frame),
        "is_dark": any(frame.now < cut + POWER_CUT_MILLIS for cut in notes.cuts),
        "runs": runs,
        "rounds": [] if frame.turns is None else _group_turns_into_rounds(frame.turns),
        "span": max(span, 1),
    }


def _get_lease_millis(frame: PartTwoFrame) -> int:
    worker = frame.workers[0]
    return (
        worker.lease_millis if isinstance(worker, SimulatedWorker) and not worker.has_heartbeat else SHORT_LEASE
    )


def _build_job_chips(frame: PartTwoFrame, usual: list[Chip]) -> list[Chip]:
    """Return the chips (the jobs' icons in the picture), with the waiting jobs in order of arrival.

    If they were in order of delivery, no job would be seen to overtake another.
    """
    chips = [chip for chip in usual if chip.place not in {"line", "crowd", "far"}]
    line: list[Chip] = []
    for job in frame.views.values():
        if job.id in frame.notes.lost:
            line.append(Chip(job, "line", len(line), "dead gone", job.type, is_yours=False))
        elif job.status is JobStatus.PENDING and job.next_run_at <= frame.now:
            line.append(Chip(job, "line", len(line), "ready", job.type, is_yours=False))
    chips = sorted([*chips, *line[:MAX_JOBS_IN_LINE]], key=lambda chip: chip.job.id)
    return [chip._replace(hue=f"{chip.hue} {_get_job_color_class(frame, chip.job.id)}") for chip in chips]


def _get_job_color_class(frame: PartTwoFrame, job_id: str) -> str:
    return _MARK_HUES.get(frame.notes.marks.get(job_id, ""), "")


def _build_timeline(title: str, remark: str, frame: PartTwoFrame) -> RunTimeline:
    bars = []
    for delivery in frame.hand_outs:
        bars += _build_lease_bars(frame, delivery)
    cuts = [(cut, min(cut + POWER_CUT_MILLIS, frame.now)) for cut in frame.notes.cuts]
    return RunTimeline(title, remark, [*bars, *_build_idle_bars(frame)], cuts, _group_arrivals_by_time(frame))


def _group_arrivals_by_time(frame: PartTwoFrame) -> dict[int, list[str]]:
    first_arrivals: dict[str, int] = {}
    for job_id, at in frame.notes.watched.items():
        first_arrivals.setdefault(frame.notes.marks[job_id], at)
    arrivals: dict[int, list[str]] = {}
    for mark, at in first_arrivals.items():
        arrivals.setdefault(at, []).append(mark)
    return arrivals


def _group_turns_into_rounds(turns: list[CycleTurn]) -> list[list[tuple[str, str, str]]]:
    """Group the priority bands' turns into rounds, each of which is one pass through the round-robin cycle.

    Each turn becomes a tuple of the band whose turn it was, the band that was served, and a CSS color class.
    """
    cells = []
    for turn in turns:
        hue = "dead" if turn.is_wrong else _MARK_HUES.get(turn.served, "skipped")
        cells.append((turn.letter, turn.served, hue))
    cells += [(letter, "", "") for letter in CYCLE[len(cells) % len(CYCLE) :]]  # those that come next
    return [cells[first : first + len(CYCLE)] for first in range(0, len(cells), len(CYCLE))]


def _build_lease_bars(frame: PartTwoFrame, delivery: Delivery) -> list[Bar]:
    """Return a lease's bar, and another for the time in which its worker was frozen."""
    notes = frame.notes
    lease = delivery.lease
    name = notes.marks.get(lease.job_id) or lease.job_id
    end = delivery.reported_at or min(frame.now, lease.lease_until)
    bank_call = notes.bank_calls.get(lease.token)
    bar = Bar(
        WORKERS.index(lease.worker_id),
        delivery.at,
        end,
        name,
        _get_job_color_class(frame, lease.job_id) or ("ok" if delivery.accepted else "run"),
        dots=(bank_call,) if bank_call else delivery.heartbeats,
    )

    if frozen_at := notes.frozen.get(lease.token):
        return [bar._replace(end=frozen_at), Bar(bar.lane, frozen_at, end, "frozen", "ghost")]
    if cuts := [cut for cut in notes.cuts if delivery.at <= cut < end]:
        return [bar._replace(end=cuts[0], hue="ghost")]
    if any(entry.lease.token == lease.token for entry in frame.bank.list_pay_calls(lease.job_id, "again")):
        return [bar._replace(words="again", hue="dead")]
    if delivery.accepted == "fail":
        return [bar._replace(words="✕", hue="dead")]
    if not delivery.accepted and not delivery.is_valid(frame.now):
        return [bar._replace(words=f"✕ {name}", hue="dead")]
    return [bar]


def _build_idle_bars(frame: PartTwoFrame) -> list[Bar]:
    bars: list[Bar] = []
    for worker, at in sorted(frame.notes.idle):
        lane = WORKERS.index(worker)
        if bars and (bars[-1].lane, bars[-1].end) == (lane, at):
            bars[-1] = bars[-1]._replace(end=at + TICK)
        else:
            bars.append(Bar(lane, at, at + TICK, "idle", "dead"))
    return bars
