"""A run as a timeline, as sentences or as a state diagram; the kit's own code; and the board in a frame."""

import inspect
import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple
from urllib.parse import urlencode

from jobqueue import Event, EventKind, EventLog, JobQueueError, Lease, RetryPolicy
from jobqueue.simulation import World, find_scenario
from jobqueue.simulation.drawing.state_diagram import LifeDiagram, path_of
from jobqueue.simulation.drawing.svg import tag
from jobqueue.simulation.drawing.time_axis import Flag
from jobqueue.simulation.drawing.timeline_svg import TimelinePicture
from jobqueue.simulation.missions import find_mission
from jobqueue.simulation.narration import Sentence, narrate
from jobqueue.simulation.timeline import Timeline, caps_of, waits_of
from jobqueue.simulation.timeline import timeline as timeline_of
from jobqueue.simulation.units import seconds
from lesson.display import GO_ON, IN_BROWSER, PRE, Drag, Shown, card, coloured, drag, picture, rich
from lesson.workplace import folder

_BOARD_HEIGHT = "680px"
_LAB_HEIGHT = "980px"
# In these two, the factor 999 makes `clamp` jump between its bounds as the notebook's width (100cqw) changes.
_MISSION_HEIGHT = "clamp(760px, (801px - 100cqw) * 999, 1130px)"
"""The CSS height of a mission's frame; taller in a narrow notebook, where the moves are below the picture."""
_PLAY_HEIGHT = "clamp(900px, (1024px - 100cqw) * 999, 1240px)"
"""The CSS height of the front page's frame; taller if the frame is less than 1024 px wide."""
_LIFE_WORDS = {
    "PENDING": "pending",
    "RUNNING": "running",
    "SUCCEEDED": "done",
    "DEAD": "dead",
    "CANCELLED": "cancelled",
    "bury": "give up",
    "miss": "miss deadline",
    "retry_dead": "redrive",
}
"""The labels for the state diagram, which are the same as on a live job's page."""
_CELL = "text-align:left;vertical-align:top;padding:3px 12px 3px 0"
_LISTING = f"{PRE};font-size:12px;word-break:normal"
"""The CSS for code listings: a font small enough for the kit's longest lines, and no breaks inside words."""
_QUIET = "white-space:nowrap;opacity:.75;font-variant-numeric:tabular-nums"


class Fact(NamedTuple):
    """The fields of an event by which two runs are compared."""

    seq: int
    at: int
    kind: str
    job_id: str | None
    worker_id: str | None
    attempt: int
    generation: int


def scenario(name: str, until: int | None = None, **options: Any) -> World:
    """Run one of the board's stories in the simulator, and return the resulting `World`.

    Args:
        name: which one, such as "zombie".
        until: the instant at which to stop, in milliseconds; by default it is played to its end.
        options: options of its queue to change, such as `retry_budget`.
    """
    played = find_scenario(name)
    world = World(replace(played, options=replace(played.options, **options)))
    if until is not None:
        world.advance_to(until)
        return world
    while world.step():
        pass
    return world


def facts(source: World | EventLog) -> list[Fact]:
    """Return the events of a log or a world as `Fact` tuples, for comparing two runs."""
    log = source.log if isinstance(source, World) else source
    return [Fact(e.seq, e.at, str(e.kind), e.job_id, e.worker_id, e.attempt, e.generation) for e in log]


def attempt(operation: Callable[..., object], *arguments: object) -> str:
    """Call an operation of a queue; say whether it was accepted, or why it was refused."""
    try:
        operation(*arguments)
    except JobQueueError as refusal:
        return f"refused: {refusal}"
    return "accepted"


def got(lease: Lease | None) -> str:
    """Return what a poll got: the job's id, or "nothing"."""
    return "nothing" if lease is None else lease.job_id


def done_by(log: EventLog, job_id: str) -> str:
    """Return who completed a job, and when, according to the log."""
    ends = (e for e in log if e.job_id == job_id and e.kind is EventKind.COMPLETED)
    return next((f"{end.worker_id} at {seconds(end.at)}" for end in ends), "nobody")


def same(mine: World | EventLog, other: World | EventLog) -> Shown:
    """Show whether two runs have the same events: same order, instants, jobs, workers and tokens."""
    ours, theirs = facts(mine), facts(other)
    if ours == theirs:
        words = f"Both logs have the same {len(ours)} events."
        return Shown(card([words], right=True), words)
    where = f"{len(ours)} events here, {len(theirs)} there"
    for number, (our_fact, their_fact) in enumerate(zip(ours, theirs, strict=False), start=1):
        if our_fact != their_fact:
            where = f"they differ from event {number} on"
            break
    words = f"Not the same: {where}. If a cell ran twice or out of order, {GO_ON}."
    return Shown(card([rich(words)], right=False), words.replace("*", ""))


def timeline(
    source: World | EventLog,
    now: int | None = None,
    zombies: Iterable[str] = (),
    says: str = "",
    *,
    by: str = "",
    follow: Collection[str] = (),
) -> Shown:
    """Draw a timeline of which worker held which job, and when.

    Args:
        source: a log, or a world.
        now: the instant at which to look at a log; by default that of its last event.
        zombies: the tokens of workers that keep working after they have lost their job.
        says: a sentence to stand below it.
        by: "band" or "tenant", for a lane per worker whose bars say that.
        follow: the ids of jobs whose wait is marked.
    """
    if isinstance(source, World):
        events, history = source.log.events, source.timeline()
    else:
        events = source.events
        latest = events[-1].at if events else 0
        workers = dict.fromkeys(e.worker_id for e in events if e.worker_id)
        history = timeline_of(events, workers, latest if now is None else now, zombies)
    lanes = drawn(history, events, by, follow)
    if says:
        return Shown(lanes.html() + card([tag("div", says)]), f"{lanes.summary()}\n{says}")
    return Shown(lanes.html(), lanes.summary())


def drawn(
    timeline: Timeline, events: Sequence[Event], by: str, follow: Collection[str], flags: Sequence[Flag] = ()
) -> TimelinePicture:
    """Return a timeline's picture for a notebook; `by` and `follow` are those of `lesson.timeline`."""
    caps = caps_of(events, by, follow) if by else None
    return TimelinePicture(timeline, standalone=True, caps=caps, waits=waits_of(events, follow), flags=flags)


def life(source: World | EventLog, job_id: str) -> Shown:
    """Draw the diagram of job states, with the path that this job took highlighted."""
    log = source.log if isinstance(source, World) else source
    diagram = LifeDiagram(path_of(log, job_id), job_id, standalone=True, words=_LIFE_WORDS)
    return Shown(picture(diagram.svg()), diagram.summary())


def story(source: World | EventLog, policy: RetryPolicy | None = None, last: int | None = None) -> Shown:
    """Show a run's events as a table of sentences.

    Args:
        source: a log, or a world, which also tells what no queue can see.
        policy: the queue's own, for "attempt 1 of 3"; a world knows it.
        last: show only this many of the newest sentences.
    """
    if isinstance(source, World):
        entries, policy = source.chronicle.entries, source.scenario.policy
    elif policy is None:
        raise TypeError("story: give it the queue's policy too, as story(log, policy)")
    else:
        entries = source.events
    chosen = entries if last is None else entries[max(0, len(entries) - last) :]
    sentences = [narrate(entry, policy.max_attempts) for entry in chosen]
    return Shown(_table(sentences), "\n".join(_line(sentence) for sentence in sentences))


def code(part: Callable[..., Any]) -> Shown:
    """Show the source code of one of the kit's functions, with a link to its file and line."""
    lines, first = inspect.getsourcelines(part)
    file = f"{part.__module__.replace('.', '/')}.py"
    where = f"{file}, line {first}"
    text = inspect.cleandoc("\n" + "".join(lines))  # the newline makes it dedent the first line with the rest
    # Drop the linter's markers. A marker's reason stays as a comment, and a comment without one goes.
    text = re.sub(r"# noqa: \w+( - )?", "# ", text)
    text = re.sub(r" +# $", "", text, flags=re.MULTILINE)
    html = tag("small", raw=_link(file, where, f"#L{first}")) + tag("pre", raw=coloured(text), style=_LISTING)
    return Shown(html, f"{where}\n\n{text}")


def read_more(files: Mapping[str, str]) -> Shown:
    """Link to pages of the manual and to the queue's source files, which the board shows.

    Args:
        files: what each file has, by its name, such as "docs/crash-test.md" or "jobqueue/queue.py".
    """
    items = []
    for file, words in files.items():
        title = _title_of(file)
        link = _link(file, title)
        items.append(tag("li", raw=link if words == title else f"{link}: {rich(words)}"))
    html = card([tag("b", "Read more"), tag("ul", raw="".join(items), style="margin:4px 0")])
    return Shown(html, "\n".join(f"{file}: {words}" for file, words in files.items()))


def _title_of(file: str) -> str:
    """Return the heading of a page or a section of the manual; else the file's name."""
    if IN_BROWSER or not file.startswith("docs/"):
        return file
    from webui.reading.manual import manual_folder  # noqa: PLC0415 - Python in a browser has no board
    from webui.reading.sections import sections  # noqa: PLC0415 - see above

    name, _, anchor = file.partition("#")
    folder = manual_folder()
    if folder is None or not (folder / name).is_file():
        return file
    headed = (part for part in sections((folder / name).read_text(encoding="utf-8")) if part.heading)
    return next((part.heading for part in headed if anchor in {"", part.anchor}), file)


def _link(file: str, words: str, anchor: str = "") -> str:
    """Return an HTML link to a file's page on the board; plain text if the board has no such page."""
    if IN_BROWSER:
        return tag("span", words)
    from webui.reading.source import source_files  # noqa: PLC0415 - Python in a browser has no board

    if not file.startswith("docs/") and file not in {f"jobqueue/{name}" for name in source_files()}:
        return tag("span", words)
    path = f"manual/{file.removesuffix('.md')}" if file.startswith("docs/") else f"code/{file}"
    return tag("a", words, href=_on_the_board(path) + anchor, target="_blank", rel="noopener")


def board(name: str | None = None) -> Shown | Drag:
    """Embed the board in the notebook: the story `name`, or else the front page's queue to break.

    It uses the board at JOBKIT_BOARD if that is set, or else the one below Jupyter's base URL, or else it
    starts one in the notebook's process.
    """
    if IN_BROWSER:
        return _as_slider(name or "life_of_a_job")
    if name is None:
        return _framed("play", "The board", _PLAY_HEIGHT)
    return _framed(f"scenarios/{find_scenario(name).name}", f"The board: {name}", query="?bare=1")


def mission(name: str) -> Shown:
    """Embed a mission in the notebook, in which the reader makes a flawed queue break a guarantee."""
    chosen = find_mission(name)
    if IN_BROWSER:
        how = f"Python in a browser has no board to play it on. In a terminal: jobkit mission {name}"
        return Shown(card([tag("b", chosen.goal), tag("div", how)]), f"{chosen.goal}\n{how}")
    return _linked(f"missions/{name}", f"Mission: {chosen.goal}", _MISSION_HEIGHT)


def load_lab(preset: str) -> Shown:
    """Embed the board's load lab in the notebook, with one of its presets."""
    if IN_BROWSER:
        how = f'Python in a browser has no board. Try lesson.load_chart(lesson.load("{preset}", workers=40)).'
        return Shown(card([tag("div", how)]), how)
    return _linked(f"load?{urlencode({'preset': preset})}", "The load lab", _LAB_HEIGHT)


def _on_the_board(path: str) -> str:
    from webui.jupyter.embed import board_address  # noqa: PLC0415 - Python in a browser has no server

    return board_address(folder()) + path


def _linked(path: str, title: str, height: str) -> Shown:
    """Show a whole page of the board: in a notebook in a frame, and on the board itself as a link."""
    shown = _framed(path, title, height)
    shown.essay = tag("a", f"{title} →", href=_on_the_board(path), cls="b big")
    return shown


def _framed(path: str, title: str, height: str = _BOARD_HEIGHT, query: str = "") -> Shown:
    """Embed a page of the board in an iframe, with a link to it below. Only the iframe's URL gets `query`."""
    address = _on_the_board(path)
    style = f"border:1px solid #dcd8cc;border-radius:8px;background:#f6f5f1;width:100%;height:{height}"
    frame = tag("iframe", src=address + query, title=title, style=style)
    link = tag("a", "Open it in a tab of its own", href=address, target="_blank", rel="noopener")
    page = tag("div", raw=f"{frame}<p><small>{link}</small></p>", style="container-type:inline-size")
    return Shown(page, f"{title.partition(':')[0]}: {address}")


def _as_slider(name: str) -> Drag:
    """Show a story as a slider over its instants, for a browser's Python, which can't serve the board."""
    instants = list(dict.fromkeys(event.at for event in scenario(name).chronicle.entries))

    def look(now: int) -> Shown:
        world = scenario(name, until=now)
        lanes, ended = timeline(world), story(world, last=4)
        return Shown(lanes.html + ended.html, f"{lanes.text}\n{ended.text}")

    return drag(look, "time", instants, words=seconds)


# -- words -------------------------------------------------------------------------------------------------


def _line(sentence: Sentence) -> str:
    return f"{seconds(sentence.at):>8}  {sentence.who:<8}  {sentence.text}"


def _table(sentences: Iterable[Sentence]) -> str:
    return tag("table", raw="".join(_row(sentence) for sentence in sentences), style="margin:0")


def _row(sentence: Sentence) -> str:
    loud = "font-weight:700" if sentence.kind == "refused" else ""
    why = f"Rule: {sentence.rule.text}" if sentence.rule else ""
    cells = [
        tag("td", seconds(sentence.at), style=f"{_CELL};{_QUIET};text-align:right"),
        tag("td", raw=tag("b", sentence.who), style=_CELL),
        tag("td", sentence.text, style=f"{_CELL};{loud}", title=why),
    ]
    return tag("tr", raw="".join(cells))
