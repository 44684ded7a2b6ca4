"""Generates a story's prediction questions; each is asked right before the beat that answers it.

Only what can be reasoned out is asked. No question repeats, and `_MOST` limits how many of each kind there are.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from jobqueue.simulation.animation.beats import Beat
from jobqueue.simulation.animation.moves import Move
from jobqueue.simulation.animation.scene import READY, Scene, StagedJob
from jobqueue.simulation.units import seconds

_MOST = {"pick": 4, "token": 2, "retry": 2, "fate": 1, "again": 1}
_MOST_OPTIONS = 4


class _JobClass(NamedTuple):
    """What a scheduler can tell jobs apart by."""

    band: str
    tenant: str
    is_retry: bool


@dataclass(frozen=True, slots=True)
class Question:
    """One question; `right` is the number of the right option."""

    text: str
    options: tuple[str, ...]
    right: int


@dataclass(slots=True)
class Asker:
    """Goes through a story's beats in order, and generates prediction questions about them.

    Args:
        scene: the stage before the first beat.
        most_attempts: how many attempts the policy allows.
        asks_when: whether to ask when a retry is due; with jitter that can't be predicted.
    """

    scene: Scene
    most_attempts: int
    asks_when: bool = True
    _asked: Counter[str] = field(default_factory=Counter)  # by kind of question
    _known: set[Question] = field(default_factory=set)
    # For "Which job?": the class of the last job handed out, and the sets of ready classes asked about so far.
    _last_picked: _JobClass | None = None
    _asked_mixes: set[frozenset[_JobClass]] = field(default_factory=set)

    def questions(self, beats: Sequence[Beat]) -> dict[int, Question]:
        """Return the questions by the number of the beat that answers each."""
        found = dict[int, Question]()
        for number, beat in enumerate(beats):
            kind, question = self._question(beats, number) if beat.moves else ("", None)
            if question is not None and question not in self._known and self._asked[kind] < _MOST[kind]:
                self._asked[kind] += 1
                self._known.add(question)
                found[number] = question
            self.scene.play(beat)
        return found

    def _question(self, beats: Sequence[Beat], number: int) -> tuple[str, Question | None]:
        """Return the kind of question that a beat answers, and the question; None if it answers none."""
        beat = beats[number]
        move, last = beat.moves[0], beat.moves[-1]
        match move["kind"]:
            case "lease":
                return "pick", self._ask_which_job(move)
            case "done" | "refuse" if self._is_late(move, beat.at):
                return "token", _ask_token(move)
            case "expire" | "fail" if last["kind"] == "rest" and "until" in last and self.asks_when:
                return "retry", _ask_retry(beats, number, last["until"])
            case "expire" | "fail" if last["kind"] == "dead":
                return "fate", self._ask_fate(move)
            case "effect" if "times" in move:
                return "again", _ask_how_often(move)
        return "", None

    def _is_late(self, move: Move, at: int) -> bool:
        """Return whether a move is a worker's report after its lease ended, whether accepted or refused."""
        worker = self.scene.workers.get(move.get("worker", ""))
        job = self.scene.jobs.get(move.get("job", ""))
        if worker is None or job is None or worker.task.job != job.id:
            return False
        return worker.task.lost or at >= job.lease_until

    def _ask_which_job(self, move: Move) -> Question | None:
        """Return a "Which job does it get?" question; None if the choice is trivial or repeats the last."""
        ready = {job.id: job for job in self.scene.jobs.values() if job.state == READY}
        if move["job"] not in ready:
            return None
        ids = list(ready)

        mix = frozenset(_class_of(job) for job in ready.values())
        picked = _class_of(ready[move["job"]])
        picked_before = self._last_picked or _class_of(ready[ids[0]])
        self._last_picked = picked
        is_repeat = picked == picked_before and mix in self._asked_mixes
        if len(mix) == 1 or is_repeat:
            return None
        self._asked_mixes.add(mix)

        # The most tempting wrong answers: the oldest job, the next ones in line, and the newest.
        tempting = [job_id for job_id in (ids[0], *self.scene.line[1:3], ids[-1], *ids) if job_id in ready]
        distinct = list(dict.fromkeys((move["job"], *tempting)))
        options = sorted(distinct[:_MOST_OPTIONS], key=ids.index)
        text = f"{move['worker']} polls. Which job does it get?"
        return Question(
            text, tuple(_option_text(ready[job_id]) for job_id in options), options.index(move["job"])
        )

    def _ask_fate(self, move: Move) -> Question | None:
        job = self.scene.jobs[move["job"]]
        text = f"Attempt {job.attempts} of {self.most_attempts} on {job.id} has failed. What happens to it?"
        return Question(text, ("It is retried", "It becomes a dead letter"), right=1)


def _class_of(job: StagedJob) -> _JobClass:
    return _JobClass(job.band, job.tenant, is_retry=job.attempts > 0)


def _option_text(job: StagedJob) -> str:
    """Return a job's id with what matters to a scheduler, such as "J3 (high, acme, retry)"."""
    words = [{"H": "high", "L": "low"}.get(job.band, ""), job.tenant, "retry" if job.attempts else ""]
    known = ", ".join(word for word in words if word)
    return f"{job.id} ({known})" if known else job.id


def _ask_token(move: Move) -> Question:
    tries = f"{move['worker']} tries to {move.get('asked', 'complete')} {move['job']}"
    text = f"{tries} with token {move.get('token', '')}. What does the queue do?"
    return Question(text, ("It accepts", "It refuses"), right=1 if move["kind"] == "refuse" else 0)


def _ask_retry(beats: Sequence[Beat], number: int, until: int) -> Question:
    """Return a question on when a backoff ends; wrong options start it at another instant, or omit it."""
    beat = beats[number]
    move = beat.moves[0]
    job = move["job"]
    rest = until - beat.at

    doubled = beat.at + 2 * rest
    next_hand_out = next((later.at for later in beats[number + 1 :] if _hands_out(later, job)), doubled)
    instants = dict.fromkeys((until, beat.at, next_hand_out, next_hand_out + rest, doubled))
    options = sorted(list(instants)[:_MOST_OPTIONS])
    what = f"{move['worker']}'s lease on {job} expires" if move["kind"] == "expire" else f"{job} fails"
    text = f"{what} at {seconds(beat.at)}, and the backoff is {seconds(rest)}. When can {job} be retried?"
    return Question(text, tuple(map(seconds, options)), options.index(until))


def _hands_out(beat: Beat, job: str) -> bool:
    return any(move["kind"] == "lease" and move["job"] == job for move in beat.moves)


def _ask_how_often(move: Move) -> Question:
    first = max(1, move["times"] - 1)
    text = f"{move['worker']} finishes the work of {move['job']}. How many times has it been done by then?"
    options = tuple(f"{times} time{'s' if times > 1 else ''}" for times in range(first, first + 3))
    return Question(text, options, move["times"] - first)
