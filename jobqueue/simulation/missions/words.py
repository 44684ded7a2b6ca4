"""Texts about a mission in play: the states of jobs and workers, each move's effects, and its terms."""

import ast
import inspect
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache
from textwrap import dedent

from jobqueue.model import JobStatus, JobView
from jobqueue.scheduling import WeightedBands
from jobqueue.simulation.glossary import TERMS
from jobqueue.simulation.missions.mission import Mission, Move
from jobqueue.simulation.missions.play import Play, Step
from jobqueue.simulation.narration import due, narrate
from jobqueue.simulation.units import seconds


def happened(play: Play, step: Step) -> list[str]:
    """Return the sentences that describe a move's effects; there is always at least one."""
    most = play.mission.policy.max_attempts
    said = [due(step.due)] if step.due else []
    said += [narrate(entry, most).spoken for entry in step.entries]
    said += [step.remark] if step.remark else []
    if not said and play.violation is not None and step is play.steps[-1]:
        found = play.violation.sentence  # that nothing happened is what breaks the promise
        return [f"{found[:1].upper()}{found[1:]}."]
    return said or ["Nothing else happens."]


def job_title(job: JobView) -> str:
    """Return a job's label, such as "J1, mail for acme"."""
    return f"{job.id}, {job.type}" + ("" if job.tenant == "default" else f" for {job.tenant}")


def job_words(play: Play, job: JobView) -> str:
    """Return a job's state as a short phrase, such as "backing off until 3.0 s"."""
    most = play.mission.policy.max_attempts
    match job.status:
        case JobStatus.RUNNING:
            until = seconds(job.lease_until or 0)
            return f"running on {job.worker_id} until {until}, attempt {job.attempts} of {most}"
        case JobStatus.PENDING if job.next_run_at > play.now():
            return f"backing off until {seconds(job.next_run_at)}"
        case JobStatus.PENDING:
            return "ready" if not job.attempts else f"ready, {job.attempts} of {most} attempts failed"
        case JobStatus.DEAD:
            return "a dead letter"
    return job.status.lower()


def worker_words(play: Play, worker: str) -> str:
    """Return a phrase on which jobs a worker holds, or wrongly thinks it still holds; or "idle"."""
    held = play.hands[worker]
    if not held:
        return "idle"
    jobs = {job.id: job for job in play.jobs()}
    words = []
    for lease in held:
        job = jobs.get(lease.job_id)
        if job and (job.worker_id, job.generation) == (worker, lease.generation):
            words.append(f"has {lease.job_id} (token {lease.token})")
        else:
            words.append(f"still thinks it has {lease.job_id} (token {lease.token})")
    return ", ".join(words)


@dataclass(frozen=True, slots=True)
class Code:
    """A method's location, and its source code without the docstring."""

    where: str
    text: str


@cache
def code_of(method: Callable[..., object]) -> Code:
    """Return a method's location and source code, without its docstring so that the flaw stands out."""
    lines, first = inspect.getsourcelines(method)
    text = dedent("".join(lines))
    body = ast.parse(text).body[0]
    assert isinstance(body, ast.FunctionDef)  # noqa: S101 - for the type checker
    if ast.get_docstring(body) is not None and len(body.body) > 1:
        kept = text.splitlines(keepends=True)
        text = "".join([*kept[: body.body[0].lineno - 1], *kept[body.body[0].end_lineno :]])
    return Code(f"{method.__module__.replace('.', '/')}.py, line {first}", text.rstrip())


@dataclass(frozen=True, slots=True)
class Refusal:
    """The first move whose visible effects differ between the flawed and the correct queue.

    Args:
        number: which move it is, counted from 1.
        move: the move.
        flawed: the sentences that describe the effects on the flawed queue only.
        right: the same for the correct queue.
    """

    number: int
    move: Move
    flawed: tuple[str, ...]
    right: tuple[str, ...]


def refusal(mission: Mission, moves: Sequence[Move]) -> Refusal | None:
    """Play the moves on the flawed and the correct queue; return their first difference, or None."""
    flawed, right = Play(mission), Play(mission, right=True)
    for number, move in enumerate(moves, 1):
        if move not in flawed.moves():
            return None
        here = happened(flawed, flawed.make(move))
        if move not in right.moves():
            return Refusal(number, move, tuple(here), (_why_impossible(move),))
        there = happened(right, right.make(move))
        if here != there:
            return Refusal(number, move, _only(here, there), _only(there, here))
    return None


def _only(these: Sequence[str], others: Sequence[str]) -> tuple[str, ...]:
    """Return the sentences of `these` that aren't in `others`; all of `these` if that leaves none."""
    return tuple(sentence for sentence in these if sentence not in others) or tuple(these)


def _why_impossible(move: Move) -> str:
    return (
        f"{move.who} isn't a dead letter."
        if move.verb == "redrives"
        else f"{move.who} has no job to report about."
    )


_STAGE = ("poll", "lease", "token", "attempt")
"""The terms that every mission explains, because its first poll shows them."""

_WORDS = (*_STAGE, "renew", "zombie", "backoff", "dead letter", "redrive", "tenant", "band")
"""The glossary's terms that a mission can need."""


def words_of(mission: Mission) -> dict[str, str]:
    """Return the terms that a mission uses, each with its definition.

    >>> from jobqueue.simulation.missions import MISSIONS
    >>> list(words_of(MISSIONS["undead"]))
    ['poll', 'lease', 'token', 'attempt', 'renew', 'zombie']
    """
    texts = " ".join([mission.goal, mission.story, mission.nudge, *(move.text for move in mission.moves)])
    texts = texts.replace("back off", "backoff")
    verbs = {move.verb for move in mission.moves}
    found = {word for word in _WORDS if re.search(rf"\b{word.removesuffix('e')}", texts)} | {*_STAGE}
    if {"passes", "succeeds"} <= verbs:
        found.add("zombie")  # the stage calls a worker that
    if isinstance(mission.options.scheduler, WeightedBands):
        found |= {"band", "tenant"}
    if mission.options.limits is not None:
        found.add("tenant")
    return {word: TERMS[word].meaning for word in _WORDS if word in found}
