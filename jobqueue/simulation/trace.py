"""Prints a played scenario as text: for each event its time, its actor, what happened, and which rule.

For a flawed queue it also says when that first diverges from the correct queue, and which jobs end up
differently. Only the queues' own events are compared, since the rest of the story is the same.
"""

from dataclasses import dataclass
from itertools import zip_longest
from textwrap import fill

from jobqueue.ids import job_number
from jobqueue.model import JobStatus, JobView
from jobqueue.simulation.chronicle import Entry, Note
from jobqueue.simulation.narration import Rule, breaks, narrate
from jobqueue.simulation.units import seconds
from jobqueue.simulation.world import World

_ABSENT = "not submitted"


def trace(world: World) -> str:
    """Return the chronicle of a world as lines, the rules numbered and written out below."""
    max_attempts = world.scenario.policy.max_attempts
    sentences = [narrate(entry, max_attempts, world.scenario.flaw) for entry in world.chronicle.entries]
    who_width = max((len(sentence.who) for sentence in sentences), default=0)
    numbers: dict[Rule, int] = {}
    lines = [
        f"{world.scenario.title} (seed {world.seed})",
        fill(world.scenario.story, 110),
        world.scenario.question,
        "",
    ]
    for entry, sentence in zip(world.chronicle.entries, sentences, strict=True):
        if broken := breaks(entry, world.watch.violations):
            cited = f"  [breaks: {broken}]"
        elif sentence.rule:
            number = numbers.setdefault(sentence.rule, len(numbers) + 1)
            cited = f"  [{number}]"
        else:
            cited = ""
        lines.append(f"{seconds(sentence.at):>9}  {sentence.who:<{who_width}}  {sentence.text}{cited}")
    if numbers:
        lines += ["", "Rules"]
    for rule, number in numbers.items():
        where = f"{rule.source.__module__.replace('.', '/')}.py, {rule.source.__name__}"
        lines.append(fill(f"[{number}] {rule.text} ({where})", 110, subsequent_indent="    "))
    if world.scenario.flaw is not None:
        lines += ["", *_flaw_lines(world)]
    return "\n".join(lines) + "\n"


def _flaw_lines(world: World) -> list[str]:
    """Return what a flawed queue broke, and where it diverges from the correct one."""
    lines = ["Broken"] if world.watch.violations else ["All guarantees hold."]
    lines += [
        f"{seconds(found.at):>9}  {found.invariant.title}: {found.sentence}" for found in world.watch.violations
    ]
    if world.twin is None:
        return lines
    first_difference = parting(world, world.twin)
    if first_difference is None:
        return lines
    lines += [
        "",
        "Where it diverges from the correct queue",
        f"  here   {first_difference.here}",
        f"  there  {first_difference.there}",
    ]
    return lines + [f"  {sentence}" for sentence in differences(world, world.twin)]


def differences(here: World, there: World) -> list[str]:
    """Return a sentence for each job whose state differs between two worlds, in submission order."""
    fates_here = {job.id: _fate(job, here.now()) for job in here.jobs()}
    fates_there = {job.id: _fate(job, there.now()) for job in there.jobs()}
    sentences = []
    for job_id in sorted({*fates_here, *fates_there}, key=job_number):
        fate_here = fates_here.get(job_id, _ABSENT)
        fate_there = fates_there.get(job_id, _ABSENT)
        if fate_here != fate_there:
            sentences.append(f"{job_id}: here {fate_here}; there {fate_there}")
    return sentences


@dataclass(frozen=True, slots=True)
class Parting:
    """The first point at which two queues' logs differ; `here` and `there` describe each queue's event."""

    at: int
    seq: int
    here: str
    there: str


def parting(here: World, there: World) -> Parting | None:
    """Return the first difference between the event logs of two worlds; None if they are the same."""
    now = min(here.now(), there.now())
    events_here = [event for event in here.log.events if event.at <= now]
    events_there = [event for event in there.log.events if event.at <= now]
    max_attempts = here.scenario.policy.max_attempts
    for ours, theirs in zip_longest(events_here, events_there):
        if ours is None or theirs is None or _content(ours) != _content(theirs):
            at = min(event.at for event in (ours, theirs) if event is not None)
            seq = len(events_here) if ours is None else ours.seq
            return Parting(at, seq, _sentence(ours, max_attempts), _sentence(theirs, max_attempts))
    return None


def _content(entry: Entry) -> tuple[object, ...]:
    """Return an entry's content for comparing logs, without its sequence number, which can be shifted."""
    if isinstance(entry, Note):
        return entry.at, entry.kind, entry.worker, entry.job_id, entry.times
    detail = {name: value for name, value in entry.detail.items() if name != "message"}
    of_attempt = (entry.worker_id, entry.attempt, entry.generation) if entry.worker_id else ()
    return entry.at, entry.kind, entry.job_id, of_attempt, detail


def _sentence(entry: Entry | None, max_attempts: int) -> str:
    if entry is None:
        return "nothing happens"
    return f"{seconds(entry.at)}: {narrate(entry, max_attempts).spoken.removesuffix('.')}"


def _fate(job: JobView, now: int) -> str:
    """Return a job's state as a short phrase, with its attempt and instants, for comparing two worlds."""
    attempt = f", attempt {job.attempts}" if job.attempts else ""
    match job.status:
        case JobStatus.RUNNING:
            return f"running on {job.worker_id}{attempt}"
        case JobStatus.SUCCEEDED:
            return f"succeeded at {seconds(job.finished_at or 0)}{attempt}"
        case JobStatus.CANCELLED:
            return f"cancelled at {seconds(job.finished_at or 0)}"
        case JobStatus.DEAD:
            return f"dead since {seconds(job.failed_at or 0)}{attempt}"
    failed = f", {job.attempts} failed" if job.attempts else ""
    return f"ready{failed}" if job.next_run_at <= now else f"waits until {seconds(job.next_run_at)}{failed}"
