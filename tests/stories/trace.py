"""Formats a played scenario as text for traces.txt, with each event's time, actor, sentence and rule.

        0.0 s  A  polls and gets J1: attempt 1 of 3, token J1:1, lease until 30.0 s  [1]

For a flawed queue it also says when that first diverges from the correct queue, and which jobs end up
differently. Only the queues' own events are compared, since the rest of the story is the same.

A `World` is a scenario that is being played. Its `chronicle` has the queue's events, and notes about what the
queue can't see. Its `watch` collects the violations of guarantees. If its queue has a flaw, its `twin` plays
the same scenario on the correct queue. In a comparison, *here* is the first world and *there* is the second.
"""

from dataclasses import dataclass
from itertools import zip_longest
from textwrap import fill

from jobqueue.display.units import seconds
from jobqueue.events import Event
from jobqueue.ids import job_number
from jobqueue.model import JobStatus, JobView
from jobqueue.simulation.citations import Rule
from jobqueue.simulation.narration import breaks, narrate
from jobqueue.simulation.world import World

_WIDTH = 110
_ABSENT = "not submitted"


def trace(world: World) -> str:
    """Return a world's events as text, one per line, with the cited rules as numbered footnotes."""
    scenario = world.scenario
    lines = [f"{scenario.title} (seed {world.seed})", fill(scenario.story, _WIDTH), scenario.question, ""]

    event_lines, cited = _format_event_lines(world)
    lines += event_lines
    if cited:
        lines += ["", "Rules", *(_format_rule_footnote(number, rule) for number, rule in enumerate(cited, 1))]
    if scenario.flaw is not None:
        lines += ["", *_format_violation_lines(world)]
    if world.twin is not None:
        lines += _format_divergence_lines(world, world.twin)
    return "\n".join(lines) + "\n"


def _format_event_lines(world: World) -> tuple[list[str], list[Rule]]:
    """Return a line for each event and note, and the rules that they cite, in the order of their numbers."""
    entries = world.chronicle.entries
    sentences = [narrate(entry, world.scenario.policy.max_attempts, world.scenario.flaw) for entry in entries]
    who_width = max((len(sentence.who) for sentence in sentences), default=0)

    lines = []
    cited: list[Rule] = []
    for entry, sentence in zip(entries, sentences, strict=True):
        line = f"{seconds(sentence.at):>9}  {sentence.who:<{who_width}}  {sentence.text}"
        if broken_guarantee := breaks(entry, world.watch.violations):
            line += f"  [breaks: {broken_guarantee}]"
        elif sentence.rule:
            if sentence.rule not in cited:
                cited.append(sentence.rule)
            line += f"  [{cited.index(sentence.rule) + 1}]"
        lines.append(line)
    return lines, cited


def _format_rule_footnote(number: int, rule: Rule) -> str:
    path = rule.source.__module__.replace(".", "/")
    return fill(f"[{number}] {rule.text} ({path}.py, {rule.source.__name__})", _WIDTH, subsequent_indent="    ")


def _format_violation_lines(world: World) -> list[str]:
    if not world.watch.violations:
        return ["All guarantees hold."]
    lines = [
        f"{seconds(violation.at):>9}  {violation.invariant.title}: {violation.sentence}"
        for violation in world.watch.violations
    ]
    return ["Broken", *lines]


def _format_divergence_lines(flawed: World, correct: World) -> list[str]:
    first_difference = parting(flawed, correct)
    if first_difference is None:
        return []
    return [
        "",
        "Where it diverges from the correct queue",
        f"  here   {first_difference.here}",
        f"  there  {first_difference.there}",
        *(f"  {sentence}" for sentence in differences(flawed, correct)),
    ]


def differences(here: World, there: World) -> list[str]:
    """Return a sentence for each job whose state differs between two worlds, in submission order."""
    states_here = {job.id: _describe_job_state(job, here.now()) for job in here.jobs()}
    states_there = {job.id: _describe_job_state(job, there.now()) for job in there.jobs()}
    sentences = []
    for job_id in sorted({*states_here, *states_there}, key=job_number):
        state_here = states_here.get(job_id, _ABSENT)
        state_there = states_there.get(job_id, _ABSENT)
        if state_here != state_there:
            sentences.append(f"{job_id}: here {state_here}; there {state_there}")
    return sentences


@dataclass(frozen=True, slots=True)
class Parting:
    """The first point at which two queues' event logs differ.

    `here` and `there` describe each queue's event at that point.
    """

    at: int
    seq: int
    here: str
    there: str


def parting(here: World, there: World) -> Parting | None:
    """Return the first difference between two worlds' event logs, or None if the logs match."""
    now = min(here.now(), there.now())
    events_here = [event for event in here.log.events if event.at <= now]
    events_there = [event for event in there.log.events if event.at <= now]
    max_attempts = here.scenario.policy.max_attempts
    for ours, theirs in zip_longest(events_here, events_there):
        if ours is None or theirs is None or _build_comparison_key(ours) != _build_comparison_key(theirs):
            at = min(event.at for event in (ours, theirs) if event is not None)
            seq = len(events_here) if ours is None else ours.seq
            return Parting(at, seq, _describe_event(ours, max_attempts), _describe_event(theirs, max_attempts))
    return None


def _build_comparison_key(event: Event) -> tuple[object, ...]:
    """Return the fields of an event that matter when two logs are compared.

    The sequence number is left out, since it can be shifted.
    """
    detail = {name: value for name, value in event.detail.items() if name != "message"}
    attempt = (event.worker_id, event.attempt, event.generation) if event.worker_id else None
    return event.at, event.kind, event.job_id, attempt, detail


def _describe_event(event: Event | None, max_attempts: int) -> str:
    if event is None:  # that log has ended
        return "nothing happens"
    return f"{seconds(event.at)}: {narrate(event, max_attempts).spoken.removesuffix('.')}"


def _describe_job_state(job: JobView, now: int) -> str:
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
