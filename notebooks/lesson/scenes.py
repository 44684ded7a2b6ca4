"""Still pictures in the stories' style: on the left what the queue knows, on the right what really happens.

`scene` draws a log. `setup` draws the facts of a question, as its file in `feedback/` lists them. Both are
HTML, so their words wrap on a phone; `scene.css` has the looks, and `time_axis` draws the lanes.

A *look* is the name of a colour in `scene.css`, such as "ready" or "dead". An *actor* is a row of the right
half: a worker, or a receiver such as a bank.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from jobqueue import Event, EventKind, EventLog
from jobqueue.simulation.drawing import time_axis, time_axis_style
from jobqueue.simulation.drawing.icons import SYMBOLS, kind_of, symbol
from jobqueue.simulation.drawing.svg import PALETTE, tag
from jobqueue.simulation.timeline import Bar as Attempt
from jobqueue.simulation.timeline import Life, Timeline, timeline
from jobqueue.simulation.units import brief
from lesson.display import Shown, rich

_ICON_NAMES = {"code": "source"}
"""Icons that lessons name differently: there "code" is source code, and on the board a login code."""


class Look(NamedTuple):
    """How a worker's state is drawn: its face icon, its description, and the style of its line to the queue."""

    face: str
    words: str
    line: str


_STATES = {
    "idle": Look("idle", "is idle", ""),
    "polls": Look("idle", "polls", "asks"),
    "working": Look("working", "is working", "holds"),
    "reports": Look("working", "reports", "asks"),
    "failed": Look("failed", "reports a failure", "asks"),
    "frozen": Look("frozen", "is frozen", "hangs"),
    "crashed": Look("crashed", "crashed", "hangs"),
    "zombie": Look("zombie", "is a zombie", "snapped"),
}
_LAST_WORDS = {"done": ("ok", "✓ done"), "dead": ("dead", "✗ dead"), "cancelled": ("wait", "cancelled")}
"""For each way in which a job ends, the look and the word after its last bar."""
_GAPS = {
    "scheduled": ("wait", "scheduled"),
    "backoff": ("wait", "backs off"),
    "ready": ("ready", "ready"),
    "dead": ("dead", "dead"),
}
"""For each kind of wait between attempts, the look and the label of its bar."""
_LOOKS = ("ready", "run", "ok", "dead", "wait", "ghost", "open", "plain")
_TITLES = ("What the queue knows", "What really happens")
_COLOURS = "".join(
    f"--jk-{name}:var(--{name},{colour});" for name, colour in PALETTE.items() if "cap" not in name
)
_STYLE = f".jk-scene{{{_COLOURS}}}" + " ".join(Path(__file__).with_name("scene.css").read_text("utf-8").split())
"""The CSS of a scene. It uses the board's theme colours, and the light ones in a notebook."""


class Bar(NamedTuple):
    """A bar on a time axis: a period in one state. `look` is the state's colour, or "open" for an unknown."""

    look: str
    start: int
    end: int
    words: str


@dataclass(slots=True)
class Lane:
    """One row with a time axis: its bars, and a word after them, such as ("ok", "done")."""

    icon: str
    title: str
    note: str = ""
    bars: list[Bar] = field(default_factory=list)
    last: tuple[str, str] = ("ready", "")


def scene(
    log: EventLog, now: int | None = None, *, leases: bool = False, **others: str | Sequence[str]
) -> Shown:
    """Draw each job's life so far, in the order of arrival, beside the workers.

    Args:
        log: the queue's events. Where a lease has ended and the log doesn't say so yet, the picture asks "?".
        now: the instant to draw; by default that of the last event.
        leases: also draw ids, tokens, and where the current lease or backoff ends.
        others: what each worker is doing, alone or with a remark: `A="polls"`, `B=("frozen", "since 1 s")`.
            The log has the last word: see `_true_state`. For a receiver it's an icon and a remark:
            `The_bank=("bank", "1 charge")`.
    """
    if now is None:
        now = log.events[-1].at if log.events else 0
    events = [event for event in log if event.at <= now]
    history = timeline(events, (), now)
    rows = _job_lanes(events, history, leases=leases)

    actors = []
    for name, part in _actors_by_name(others, history).items():
        state, remark = part
        if state not in _STATES:  # a receiver, whose "state" is its icon
            actors.append(_actor(state, name.replace("_", " "), remark))
            continue
        attempts = [attempt for attempt in history.bars if attempt.worker == name]
        latest = attempts[-1] if attempts else None
        true_state = _true_state(state, latest, now)
        if true_state == "idle" and state != "idle":
            remark = ""  # it was about a job that the worker doesn't have
        hand = ""  # the HTML of the job that the worker holds, or thinks it holds
        if latest and true_state not in {"idle", "polls"}:
            token = tag("code", latest.token) if leases else ""
            hand = tag("span", raw=_icon(rows[latest.job_id].icon) + token, cls="jk-hand")
        actors.append(_actor(true_state, f"{name} {_STATES[true_state].words}", remark, hand))
    return halves(lanes(list(rows.values()), now), actors)


def _actors_by_name(others: Mapping[str, str | Sequence[str]], history: Timeline) -> dict[str, Sequence[str]]:
    """Return each actor's state and remark, by the names that the workers have in the log.

    A worker that the learner renamed takes the part of one that should have had a job and never did.
    Any other worker is added while it holds a job.
    """
    workers = list(dict.fromkeys(attempt.worker for attempt in history.bars))
    unnamed = [worker for worker in workers if worker not in others]
    cast: dict[str, Sequence[str]] = {}
    for name, given in others.items():
        state, remark = (given, "") if isinstance(given, str) else given
        had_a_job = state in _STATES and state not in {"idle", "polls"}
        is_renamed = had_a_job and name not in workers and unnamed
        cast[unnamed.pop(0) if is_renamed else name] = (state, remark)
    holders = {attempt.worker for attempt in history.bars if attempt.end is None}
    if cast:  # a scene without actors shows only the queue's half
        cast |= {worker: ("working", "") for worker in unnamed if worker in holders}
    return cast


def _true_state(claimed: str, latest: Attempt | None, now: int) -> str:
    """Return a worker's state, as far as the log can tell. It can't see that a worker froze or crashed.

    "working" and "zombie" both claim that the worker is still at its `latest` job. Its lease decides which.
    """
    if latest is None:
        return "idle" if claimed in {"working", "zombie", "reports", "failed"} else claimed
    has_lease = latest.end is None and now < latest.lease_until
    if claimed in {"working", "zombie"}:
        if latest.outcome not in {"running", "expired"}:
            return "idle"
        return "working" if has_lease else "zombie"
    if claimed == "idle" and has_lease:
        return "working"
    return claimed


def _job_lanes(events: Sequence[Event], history: Timeline, *, leases: bool) -> dict[str, Lane]:
    """Return a lane for each job, by its id."""
    submits = (event for event in events if event.kind is EventKind.SUBMITTED)
    priorities = {event.job_id: event.detail["priority"] for event in submits}
    rows = {}
    for job in history.jobs:
        notes = []
        if leases:
            notes.append(f"job {job.job_id}")
        if any(priorities.values()):
            notes.append(f"priority {priorities[job.job_id]}")
        icon = job.type if f"icon-{job.type}" in SYMBOLS else kind_of(job.type)[0]
        rows[job.job_id] = Lane(icon, f"The {job.type}", ", ".join(notes))
        _add_bars(rows[job.job_id], job, history, leases=leases)
    return rows


def _add_bars(lane: Lane, job: Life, history: Timeline, *, leases: bool) -> None:
    """Add a bar to the lane for each wait and each attempt of the job, and label its final state."""
    now, bars = history.now, lane.bars
    for gap in job.gaps:
        look, words = _GAPS[gap.kind]
        is_secret = gap.kind == "backoff" and not leases  # its end can be what a question asks for
        bars.append(Bar(look, gap.start, min(gap.end, now) if is_secret else gap.end, words))
    lane.last = _LAST_WORDS.get(job.ending, lane.last)

    for attempt in (bar for bar in history.bars if bar.job_id == job.job_id):
        worker, start, until = attempt.worker, attempt.start, attempt.lease_until
        if attempt.end is not None:
            words = {"succeeded": " works", "failed": " fails"}.get(attempt.outcome, "'s lease")
            bars.append(Bar("run", start, attempt.end, worker + words))
        elif leases or until <= now:
            # Draw the whole lease. The "?" covers the time since its end, about which the log says nothing.
            bars += [Bar("run", start, until, f"{worker}'s lease"), Bar("open", until, now, "?")]
            lane.last = ("run" if until > now else "plain", "")
            if until == now:  # the bar with the question mark has no length yet
                lane.last = ("open", "?")
        else:
            bars.append(Bar("run", start, now, f"{worker} works"))
            lane.last = ("run", f"{worker} has it")

    # This also drops the "?" bar of a lease that hasn't ended.
    bars[:] = sorted((bar for bar in bars if bar.end > bar.start), key=lambda bar: bar.start)
    if not bars and not lane.last[1]:
        lane.last = ("ready", "ready")


def lanes(rows: Sequence[Lane], now: int | None = None) -> Shown:
    """Draw lanes against one time axis, with a tick at each bar's start and end where there is room."""
    times: set[int] = set()
    for row in rows:
        for bar in row.bars:
            times |= {bar.start, bar.end}
    ticks = [time_axis.Line(at, (brief(at),), "quiet") for at in sorted(times - {now})]
    if now is not None:
        ticks.insert(0, time_axis.Line(now, (f"{brief(now)} now",), "now"))
    first = min((tick.at for tick in ticks), default=0)
    last = max((tick.at for tick in ticks), default=0)
    tracks = [_as_axis_row(row, now) for row in rows]
    axis = time_axis.TimeAxis(tracks, last, first, ticks)

    html = [tag("div", raw=tag("div", cls="jk-label") + axis.axis_html(), cls="jk-row jk-axis")]
    text = [] if now is None else [f"It's {_time(now)}."]
    for row, track in zip(rows, tracks, strict=True):
        look, _ = row.last
        label = _label(row.icon, row.title, row.note, look)
        html.append(tag("div", raw=label + axis.row_html(track), cls="jk-row"))
        text.append(_in_words(row))
    return Shown(tag("style", raw=time_axis_style.STYLE) + "".join(html), "\n".join(text))


def _in_words(row: Lane) -> str:
    title = f"{row.title} ({row.note})" if row.note else row.title
    parts = [f"{bar.words} from {_time(bar.start)} to {_time(bar.end)}" for bar in row.bars]
    _, last_word = row.last
    if last_word:
        parts.append(last_word)
    return f"{title}: {'; '.join(parts)}."


def _as_axis_row(row: Lane, now: int | None) -> time_axis.Row:
    """Convert a lane to a row for `time_axis`, with shorter labels to use where a bar is narrow.

    A lease and a failure are recognised by the last word of their label, which `_add_bars` writes.
    """
    spans = []
    for bar in row.bars:
        length = brief(bar.end - bar.start)
        words: time_axis.Words = (bar.words,)
        if bar.look == "run":
            words = (bar.words, re.split("[ ']", bar.words)[0])  # "A's lease" and "A works" shrink to "A"
        if bar.look == "wait" and bar.end != now:
            words = (f"{bar.words} until {brief(bar.end)}", bar.words, length)
        elif bar.look == "ready":
            words = (f"ready from {brief(bar.start)}", f"from {brief(bar.start)}", *words, brief(bar.start))
        elif bar.words.endswith("lease"):
            words = (f"{bar.words}, until {brief(bar.end)}", *words)
        spans.append(time_axis.Span(bar.look, bar.start, bar.end, words))
    look, word = row.last
    end = row.bars[-1].end if row.bars else now or 0
    pins = [time_axis.Pin(end, look, word, side=1)] if word else []
    failures = (bar.end for bar in row.bars if bar.words.endswith(" fails"))
    pins += [time_axis.Pin(at, "dead", "✕", side=-1, is_minor=True) for at in failures]
    lines = [] if now is None else [time_axis.Line(now, look="now")]
    return time_axis.Row([time_axis.Lane((), spans, pins)], lines=lines)


def setup(facts: Mapping[str, Any]) -> Shown:
    """Draw the situation that a question is about, from the rows of facts in its feedback file.

    Args:
        facts: `left` has rows of an icon, a title and boxes; a box such as "ready: 12 photos" names its colour,
            and "→" is an arrow. `right` has rows of a worker's state or an icon, a title and a remark.
            `titles` can replace the headings of the two halves.
    """
    html, text = [], []
    for icon, title, *boxes in facts["left"]:
        looks = list(_boxes(boxes))
        row = "".join(tag("span", raw=rich(words), cls=f"jk-bar jk-{look}") for look, words in looks)
        html.append(tag("div", raw=_label(icon, title) + tag("div", raw=row, cls="jk-boxes"), cls="jk-row"))
        text.append(f"{title}: {', '.join(words for _, words in looks).replace(', →,', ' →')}.")
    actors = [_actor(*actor) for actor in facts["right"]]
    return halves(Shown("".join(html), "\n".join(text)), actors, facts.get("titles", _TITLES))


def _boxes(written: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield the look and the words of each box: "ready: 12 photos" gives ("ready", "12 photos")."""
    for box in written:
        look, _, words = box.partition(": ")
        if look in _LOOKS:
            yield look, words
        else:
            yield "arrow" if box == "→" else "plain", box


def halves(left: Shown, right: Sequence[Shown], titles: Sequence[str] = _TITLES) -> Shown:
    """Combine the queue's half and the workers' half into one picture. If `right` is empty, it's left out."""
    html = tag("div", raw=tag("small", titles[0]) + left.html, cls="jk-left")
    if right:
        actors = "".join(actor.html for actor in right)
        html += tag("div", raw=tag("small", titles[1]) + actors, cls="jk-right")
    text = "\n".join([left.text, *(actor.text for actor in right)])
    whole = tag("div", raw=tag("div", raw=html), cls="jk-scene", role="img", **{"aria-label": text})
    return Shown(tag("style", raw=_STYLE) + whole, text)


def _actor(state: str, title: str, remark: str = "", hand: str = "") -> Shown:
    """Draw one row of the right half: a worker with its line to the queue, or a receiver such as a bank."""
    face, _, line = _STATES.get(state, ("", "", ""))
    head = symbol(f"face-{face}", "jk-face") if face else _icon(state)
    words = tag("span", raw=tag("b", title) + tag("span", raw=rich(remark)), cls="jk-words")
    html = tag(
        "div", raw=tag("i", cls=f"jk-line jk-{line}") + hand + head + words, cls=f"jk-actor jk-is-{face}"
    )
    return Shown(html, f"{title}: {remark}" if remark else f"{title}.")


def _label(icon: str, title: str, note: str = "", look: str = "plain") -> str:
    words = tag("span", raw=tag("b", title) + tag("span", note), cls="jk-words")
    return tag("div", raw=_icon(icon, look) + words, cls="jk-label")


def _icon(name: str, look: str = "plain") -> str:
    known = f"icon-{_ICON_NAMES.get(name, name)}"
    return symbol(known if known in SYMBOLS else "icon-job", f"jk-icon jk-{look}")


def _time(millis: int) -> str:
    return f"{millis / 1000:g}\N{NO-BREAK SPACE}s"
