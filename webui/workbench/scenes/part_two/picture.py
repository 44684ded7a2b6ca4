"""What part two adds to the picture: marks on jobs, a longer line, and a bar for each lease so far."""

from typing import Any, NamedTuple

from jobqueue import JobStatus
from webui.front.picture import Chip
from webui.front.workers import SHORT_LEASE, TICK, SimulatedWorker
from webui.workbench.scenes.answer_calls import HandOut
from webui.workbench.scenes.part_two.calls import CYCLE
from webui.workbench.scenes.part_two.world import CUT_MILLIS, GrownFrame, Notes, Turn
from webui.workbench.scenes.picture import picture_of
from webui.workbench.scenes.world import WORKERS, Frame

IN_LINE = 12
_MARK_HUES = {"H": "band-h", "N": "band-n", "L": "watched", "Ann": "ann", "Bo": "bo", "Cy": "cy"}


class Bar(NamedTuple):
    """A stretch of time in a worker's lane. Its `dots` are the moments of heartbeats or calls to the bank."""

    lane: int
    start: int
    end: int
    words: str
    hue: str
    dots: tuple[int, ...] = ()


class Run(NamedTuple):
    """One run's three lanes, with the start and the end of each power cut.

    `arrivals` says, by the instant, whose first watched job was submitted then.
    """

    title: str
    remark: str
    bars: list[Bar]
    cuts: list[tuple[int, int]]
    arrivals: dict[int, list[str]]


def grown_picture_of(frames: list[Frame], position: int, dead_places: int = 1) -> dict[str, Any]:
    """Return the variables of `picture_of`, with the additions for a frame of part two."""
    frame = frames[position]
    picture = picture_of(frames, position, dead_places)
    if not isinstance(frame, GrownFrame):
        return picture | {"notes": Notes(), "runs": [], "rounds": [], "is_dark": False}

    notes = frame.notes
    runs = [_run("Now", "", frame)]
    span = frames[-1].now
    if frame.before:
        runs.insert(0, _run("Before", frame.before.caption.headline, frame.before))
        span = max(span, frame.before.now)
    unserved = notes.watched.keys() - {hand_out.lease.job_id for hand_out in frame.hand_outs} - {*notes.lost}
    return picture | {
        "notes": notes,
        "chips": _chips(frame, list(picture["chips"])),
        "marks": notes.marks | dict.fromkeys(notes.lost, "lost"),
        "waits": {job_id: frame.now - notes.watched[job_id] for job_id in unserved},
        "overtakers": (),
        "lease_millis": _lease_millis(frame),
        "is_dark": any(frame.now < cut + CUT_MILLIS for cut in notes.cuts),
        "runs": runs,
        "rounds": [] if frame.turns is None else _rounds(frame.turns),
        "span": max(span, 1),
    }


def _lease_millis(frame: GrownFrame) -> int:
    worker = frame.workers[0]
    return (
        worker.lease_millis if isinstance(worker, SimulatedWorker) and not worker.has_heartbeat else SHORT_LEASE
    )


def _chips(frame: GrownFrame, usual: list[Chip]) -> list[Chip]:
    """Line the jobs up by arrival. In the order of the polls to come, nobody would be seen to overtake."""
    chips = [chip for chip in usual if chip.place not in {"line", "crowd", "far"}]
    line: list[Chip] = []
    for job in frame.views.values():
        if job.id in frame.notes.lost:
            line.append(Chip(job, "line", len(line), "dead gone", job.type, is_yours=False))
        elif job.status is JobStatus.PENDING and job.next_run_at <= frame.now:
            line.append(Chip(job, "line", len(line), "ready", job.type, is_yours=False))
    chips = sorted([*chips, *line[:IN_LINE]], key=lambda chip: chip.job.id)
    return [chip._replace(hue=f"{chip.hue} {_hue_of(frame, chip.job.id)}") for chip in chips]


def _hue_of(frame: GrownFrame, job_id: str) -> str:
    return _MARK_HUES.get(frame.notes.marks.get(job_id, ""), "")


def _run(title: str, remark: str, frame: GrownFrame) -> Run:
    bars = []
    for hand_out in frame.hand_outs:
        bars += _bars_of(frame, hand_out)
    cuts = [(cut, min(cut + CUT_MILLIS, frame.now)) for cut in frame.notes.cuts]
    return Run(title, remark, [*bars, *_idle_bars(frame)], cuts, _arrivals(frame))


def _arrivals(frame: GrownFrame) -> dict[int, list[str]]:
    first_arrivals: dict[str, int] = {}
    for job_id, at in frame.notes.watched.items():
        first_arrivals.setdefault(frame.notes.marks[job_id], at)
    arrivals: dict[int, list[str]] = {}
    for mark, at in first_arrivals.items():
        arrivals.setdefault(at, []).append(mark)
    return arrivals


def _rounds(turns: list[Turn]) -> list[list[tuple[str, str, str]]]:
    """Return each round of the cycle so far. A turn has its letter, the band that was served, and a hue."""
    cells = []
    for turn in turns:
        hue = "dead" if turn.is_wrong else _MARK_HUES.get(turn.served, "skipped")
        cells.append((turn.letter, turn.served, hue))
    cells += [(letter, "", "") for letter in CYCLE[len(cells) % len(CYCLE) :]]  # those that come next
    return [cells[first : first + len(CYCLE)] for first in range(0, len(cells), len(CYCLE))]


def _bars_of(frame: GrownFrame, hand_out: HandOut) -> list[Bar]:
    """Return a lease's bar, and another for the time in which its worker was frozen."""
    notes = frame.notes
    lease = hand_out.lease
    name = notes.marks.get(lease.job_id) or lease.job_id
    end = hand_out.reported_at or min(frame.now, lease.lease_until)
    bank_call = notes.bank_calls.get(lease.token)
    bar = Bar(
        WORKERS.index(lease.worker_id),
        hand_out.at,
        end,
        name,
        _hue_of(frame, lease.job_id) or ("ok" if hand_out.accepted else "run"),
        dots=(bank_call,) if bank_call else hand_out.heartbeats,
    )

    if frozen_at := notes.frozen.get(lease.token):
        return [bar._replace(end=frozen_at), Bar(bar.lane, frozen_at, end, "frozen", "ghost")]
    if cuts := [cut for cut in notes.cuts if hand_out.at <= cut < end]:
        return [bar._replace(end=cuts[0], hue="ghost")]
    if any(entry.lease.token == lease.token for entry in frame.bank.entries_of(lease.job_id, "again")):
        return [bar._replace(words="again", hue="dead")]
    if hand_out.accepted == "fail":
        return [bar._replace(words="✕", hue="dead")]
    if not hand_out.accepted and not hand_out.is_valid(frame.now):
        return [bar._replace(words=f"✕ {name}", hue="dead")]
    return [bar]


def _idle_bars(frame: GrownFrame) -> list[Bar]:
    bars: list[Bar] = []
    for worker, at in sorted(frame.notes.idle):
        lane = WORKERS.index(worker)
        if bars and (bars[-1].lane, bars[-1].end) == (lane, at):
            bars[-1] = bars[-1]._replace(end=at + TICK)
        else:
            bars.append(Bar(lane, at, at + TICK, "idle", "dead"))
    return bars
