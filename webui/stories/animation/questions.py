"""Generates the prediction questions of an animation, such as "A polls. Which job does it get?".

The board asks each right before the beat (see `beats.py`) that answers it. Every answer can be worked out by
reasoning. No question repeats, and `_MAX_QUESTIONS_BY_TOPIC` limits how many there are.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from jobqueue.display.units import seconds
from jobqueue.simulation.scenario import Scenario
from webui.stories.animation.beats import Beat
from webui.stories.animation.moves import Move, begins_delay
from webui.stories.animation.stage_state import READY, StagedJob, StageState

_MAX_QUESTIONS_BY_TOPIC = {"next job": 4, "late report": 2, "retry": 2, "last attempt": 1, "repeated work": 1}
_MAX_OPTIONS = 4


@dataclass(frozen=True, slots=True)
class Question:
    """A multiple-choice question about what happens next in an animation.

    `right` is the index of the correct option.
    """

    text: str
    options: tuple[str, ...]
    right: int


class _CandidateQuestion(NamedTuple):
    beat_index: int
    topic: str
    question: Question


def questions_about(scenario: Scenario, beats: Sequence[Beat]) -> dict[int, Question]:
    """Return "what happens next?" questions about an animation, keyed by the index of the answering step."""
    questions: dict[int, Question] = {}
    asked = Counter[str]()
    for beat_index, topic, question in _iter_candidate_questions(scenario, beats):
        if question not in questions.values() and asked[topic] < _MAX_QUESTIONS_BY_TOPIC[topic]:
            asked[topic] += 1
            questions[beat_index] = question
    return questions


def _iter_candidate_questions(scenario: Scenario, beats: Sequence[Beat]) -> Iterator[_CandidateQuestion]:
    """Yield every "what happens next?" question that could be asked about these animation steps, in order."""
    workers = [worker.name for worker in scenario.workers]
    deliveries_with_choice = _find_scheduler_choice_steps(workers, beats)
    has_jitter = scenario.options.jitter is not None  # then nobody can predict when a retry is due

    for index, (stage_state, beat) in enumerate(_pair_steps_with_prior_state(workers, beats)):
        if beat.moves:
            # After a failure, the beat's last move says what becomes of the job.
            move, last = beat.moves[0], beat.moves[-1]
            match move["kind"]:
                case "lease" if index in deliveries_with_choice:
                    yield _CandidateQuestion(index, "next job", _build_next_job_question(stage_state, move))
                case "done" | "refuse" if _is_late_report(stage_state, move, beat.at):
                    yield _CandidateQuestion(index, "late report", _build_late_report_question(move))
                case "expire" | "fail" if begins_delay(last) and not has_jitter:
                    yield _CandidateQuestion(
                        index, "retry", _build_retry_time_question(beat, later=beats[index + 1 :])
                    )
                case "expire" | "fail" if last["kind"] == "dead":
                    job = stage_state.jobs[move["job"]]
                    yield _CandidateQuestion(
                        index, "last attempt", _build_last_attempt_question(job, scenario.policy.max_attempts)
                    )
                case "effect" if "times" in move:
                    yield _CandidateQuestion(index, "repeated work", _build_repeated_work_question(move))


class _JobClass(NamedTuple):
    """The attributes by which a scheduler can distinguish jobs."""

    band: str
    tenant: str
    is_retry: bool


def _find_scheduler_choice_steps(workers: Sequence[str], beats: Sequence[Beat]) -> set[int]:
    """Return the indexes of the animation steps in which the scheduler chose between different kinds of job.

    Jobs differ in kind by band, tenant, or being a retry. A step is left out if the same kind won last time,
    and the same set of kinds has competed before.
    """
    notable = set()
    last_chosen: _JobClass | None = None
    choices_seen: set[frozenset[_JobClass]] = set()
    for index, (stage_state, beat) in enumerate(_pair_steps_with_prior_state(workers, beats)):
        if "lease" not in beat.kinds:
            continue
        classes = {
            job.id: _JobClass(job.band, job.tenant, is_retry=job.attempts > 0)
            for job in _list_ready_jobs(stage_state)
        }
        chosen = classes.get(beat.moves[0]["job"])
        if chosen is None:  # a flawed queue delivers a job that isn't ready
            continue

        available = frozenset(classes.values())
        is_repeat = chosen == last_chosen and available in choices_seen
        if len(available) > 1 and not is_repeat:
            notable.add(index)
            choices_seen.add(available)
        last_chosen = chosen
    return notable


def _pair_steps_with_prior_state(
    workers: Sequence[str], beats: Sequence[Beat]
) -> Iterator[tuple[StageState, Beat]]:
    """Yield each animation step (beat) together with the state of the jobs and workers right before it.

    Every pair has the same `StageState` object, which changes in place.
    """
    stage_state = StageState.after(workers, beats=())
    for beat in beats:
        yield stage_state, beat
        stage_state.play(beat)


def _list_ready_jobs(stage_state: StageState) -> list[StagedJob]:
    """Return the ready jobs, oldest first."""
    return [job for job in stage_state.jobs.values() if job.state == READY]


def _build_next_job_question(stage_state: StageState, delivery: Move) -> Question:
    ready = [job.id for job in _list_ready_jobs(stage_state)]
    # After the correct option come the most tempting: the oldest job, the next two in line, and the newest.
    by_appeal = dict.fromkeys([delivery["job"], ready[0], *stage_state.line[1:3], ready[-1], *ready])
    offered = [job_id for job_id in by_appeal if job_id in ready][:_MAX_OPTIONS]
    offered.sort(key=ready.index)

    options = tuple(_format_job_option(stage_state.jobs[job_id]) for job_id in offered)
    return Question(
        f"{delivery['worker']} polls. Which job does it get?", options, offered.index(delivery["job"])
    )


def _format_job_option(job: StagedJob) -> str:
    """Return a job's id with the attributes that affect scheduling, such as "J3 (high, acme, retry)"."""
    traits = [{"H": "high", "L": "low"}.get(job.band, ""), job.tenant, "retry" if job.attempts else ""]
    listed = ", ".join(trait for trait in traits if trait)
    return f"{job.id} ({listed})" if listed else job.id


def _is_late_report(stage_state: StageState, report: Move, at: int) -> bool:
    """Return whether a worker reports on its job after its lease has expired."""
    worker = stage_state.workers.get(report.get("worker", ""))
    job = stage_state.jobs.get(report.get("job", ""))
    if worker is None or job is None or worker.task.job != job.id:
        return False
    return worker.task.lost or at >= job.lease_until


def _build_late_report_question(report: Move) -> Question:
    tries = f"{report['worker']} tries to {report.get('asked', 'complete')} {report['job']}"
    text = f"{tries} with token {report.get('token', '')}. What does the queue do?"
    return Question(text, ("It accepts", "It rejects"), right=1 if report["kind"] == "refuse" else 0)


def _build_retry_time_question(beat: Beat, later: Sequence[Beat]) -> Question:
    """Return a question about when a job can be retried.

    The beat's first move ends an attempt, and its last move starts the backoff.
    """
    ending = beat.moves[0]
    job_id = ending["job"]
    due_at = beat.moves[-1]["until"]
    backoff = due_at - beat.at

    # The wrong options leave the backoff out, start it at the next delivery, or double it.
    doubled = beat.at + 2 * backoff
    next_delivery = next((other.at for other in later if _is_job_delivered_in_step(other, job_id)), doubled)
    distinct = list(dict.fromkeys([due_at, beat.at, next_delivery, next_delivery + backoff, doubled]))
    instants = sorted(distinct[:_MAX_OPTIONS])

    failure = (
        f"{ending['worker']}'s lease on {job_id} expires" if ending["kind"] == "expire" else f"{job_id} fails"
    )
    text = (
        f"{failure} at {seconds(beat.at)}, and the backoff is {seconds(backoff)}. When can {job_id} be retried?"
    )
    return Question(text, tuple(seconds(at) for at in instants), instants.index(due_at))


def _is_job_delivered_in_step(beat: Beat, job_id: str) -> bool:
    return any(move["kind"] == "lease" and move["job"] == job_id for move in beat.moves)


def _build_last_attempt_question(job: StagedJob, max_attempts: int) -> Question:
    text = f"{job.id} has failed on attempt {job.attempts} of {max_attempts}. What happens to the job?"
    return Question(text, ("It is retried", "It becomes a dead letter"), right=1)


def _build_repeated_work_question(effect: Move) -> Question:
    """Return a question about how many times a job's work was done.

    The move must have the key "times", which it has from the job's second side effect on.
    """
    counts = (effect["times"] - 1, effect["times"], effect["times"] + 1)
    text = (
        f"{effect['worker']} finishes the work for {effect['job']}. How many times has that work been done in "
        "total?"
    )
    return Question(text, tuple("1 time" if count == 1 else f"{count} times" for count in counts), right=1)
