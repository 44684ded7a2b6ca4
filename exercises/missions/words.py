"""Texts about a mission in play, for the terminal (`webui/cli/learn/mission.py`) and the mission's page.

happened                  what a move did
job_words, worker_words   the state of a job and of a worker
code_of                   the source of the flawed and the correct method
refusal                   the move at which the correct queue would have acted differently
terms_of                  the glossary's terms that a mission needs
"""

import ast
import inspect
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache
from textwrap import dedent

from exercises.course.glossary import TERMS
from exercises.missions.mission import Mission, Move
from exercises.missions.play import Play, Step
from jobqueue.display.units import seconds
from jobqueue.model import JobStatus, JobView
from jobqueue.scheduling import WeightedBands
from jobqueue.simulation.narration import due, narrate
from jobqueue.wording import capitalised


def happened(play: Play, step: Step) -> list[str]:
    """Describe a move's effects in one or more sentences."""
    sentences = [due(step.due)] if step.due else []
    sentences += [narrate(entry, play.mission.policy.max_attempts).spoken for entry in step.entries]
    if step.remark:
        sentences.append(step.remark)
    if sentences:
        return sentences
    if play.violation is not None and step is play.steps[-1]:
        return [as_sentence(play.violation.sentence)]  # the lack of any event is the violation
    return ["Nothing else happens."]


def as_sentence(phrase: str) -> str:
    """Capitalize a phrase's first letter, and append a period.

    >>> as_sentence("acme submits J1")
    'Acme submits J1.'
    """
    return f"{capitalised(phrase)}."


def job_title(job: JobView) -> str:
    """Return a job's label, such as "J1, mail for acme"."""
    return f"{job.id}, {job.type}" + ("" if job.tenant == "default" else f" for {job.tenant}")


def job_words(play: Play, job: JobView) -> str:
    """Return a job's state as a short phrase, such as "backing off until 3.0 s"."""
    max_attempts = play.mission.policy.max_attempts
    match job.status:
        case JobStatus.RUNNING:
            until = seconds(job.lease_until or 0)
            return f"running on {job.worker_id} until {until}, attempt {job.attempts} of {max_attempts}"
        case JobStatus.PENDING if job.next_run_at > play.now():
            return f"backing off until {seconds(job.next_run_at)}"
        case JobStatus.PENDING:
            return "ready" if not job.attempts else f"ready, {job.attempts} of {max_attempts} attempts failed"
        case JobStatus.DEAD:
            return "a dead letter"
    return job.status.lower()


def worker_words(play: Play, worker: str) -> str:
    """Describe which jobs a worker holds or wrongly believes that it holds, or return "idle"."""
    held = play.hands[worker]
    if not held:
        return "idle"
    jobs = {job.id: job for job in play.jobs()}
    phrases = []
    for lease in held:
        job = jobs.get(lease.job_id)
        if job and (job.worker_id, job.generation) == (worker, lease.generation):
            phrases.append(f"has {lease.job_id} (token {lease.token})")
        else:
            phrases.append(f"still thinks it has {lease.job_id} (token {lease.token})")
    return ", ".join(phrases)


@dataclass(frozen=True, slots=True)
class Code:
    """A method's location, and its source code without the docstring."""

    where: str
    text: str


@cache
def code_of(method: Callable[..., object]) -> Code:
    """Return a method's location and source code, without its docstring so that the flaw stands out."""
    source_lines, first_line = inspect.getsourcelines(method)
    text = dedent("".join(source_lines))
    function = ast.parse(text).body[0]
    assert isinstance(function, ast.FunctionDef)  # noqa: S101 - for the type checker
    if ast.get_docstring(function) is not None and len(function.body) > 1:
        docstring = function.body[0]
        lines = text.splitlines(keepends=True)
        del lines[docstring.lineno - 1 : docstring.end_lineno]
        text = "".join(lines)
    return Code(f"{method.__module__.replace('.', '/')}.py, line {first_line}", text.rstrip())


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
    """Play the moves on both the flawed and the correct queue, and return the first difference or None."""
    flawed = Play(mission)
    right = Play(mission, right=True)
    for number, move in enumerate(moves, 1):
        if move not in flawed.moves():
            return None
        flawed_sentences = happened(flawed, flawed.make(move))
        if move not in right.moves():
            return Refusal(number, move, tuple(flawed_sentences), (_describe_impossible_move(move),))
        correct_sentences = happened(right, right.make(move))
        if flawed_sentences != correct_sentences:
            return Refusal(
                number,
                move,
                _list_differing_sentences(flawed_sentences, correct_sentences),
                _list_differing_sentences(correct_sentences, flawed_sentences),
            )
    return None


def _list_differing_sentences(sentences: Sequence[str], others: Sequence[str]) -> tuple[str, ...]:
    """Return the `sentences` that aren't in `others`, or all `sentences` if none would remain."""
    return tuple(sentence for sentence in sentences if sentence not in others) or tuple(sentences)


def _describe_impossible_move(move: Move) -> str:
    if move.verb == "redrives":
        return f"{move.who} isn't a dead letter."
    return f"{move.who} has no job to report on."


_ALWAYS_EXPLAINED = ("poll", "lease", "token", "attempt")
"""The terms that every mission explains, because its first poll shows them."""

_POSSIBLE_TERMS = (*_ALWAYS_EXPLAINED, "renew", "zombie", "backoff", "dead letter", "redrive", "tenant", "band")
"""The glossary's terms that a mission can need."""


def terms_of(mission: Mission) -> dict[str, str]:
    """Return the terms that a mission uses, each with its definition.

    >>> from exercises.missions import MISSIONS
    >>> list(terms_of(MISSIONS["undead"]))
    ['poll', 'lease', 'token', 'attempt', 'renew', 'zombie']
    """
    texts = " ".join([mission.goal, mission.story, mission.nudge, *(move.text for move in mission.moves)])
    texts = texts.replace("back off", "backoff")
    verbs = {move.verb for move in mission.moves}
    # Without its last "e", a word also matches its "-ing" form, as in "redriving".
    found = {word for word in _POSSIBLE_TERMS if re.search(rf"\b{word.removesuffix('e')}", texts)}
    found.update(_ALWAYS_EXPLAINED)
    if {"passes", "succeeds"} <= verbs:
        found.add("zombie")  # with these moves a lease can expire, and the stage then shows a zombie
    if isinstance(mission.options.scheduler, WeightedBands):
        found |= {"band", "tenant"}
    if mission.options.limits is not None:
        found.add("tenant")
    return {word: TERMS[word].meaning for word in _POSSIBLE_TERMS if word in found}
