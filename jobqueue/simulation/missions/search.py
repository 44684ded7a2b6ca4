"""The search for the fewest winning moves: breadth-first over lists of moves, played on the real queue.

It tries every sequence of moves up to a given length, shortest first. So the first sequence that wins is a
shortest one, and if none is found, none of that length exists.
"""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, replace

from jobqueue.model import JobStatus, JobView, Lease
from jobqueue.simulation.guarantees.ledger import ENDINGS, JobRecord
from jobqueue.simulation.missions.mission import Mission, Move
from jobqueue.simulation.missions.play import Play, played
from jobqueue.simulation.scenario import ScenarioOptions


def fingerprint(play: Play) -> Hashable:
    """Return a key that is equal for two plays that will behave alike, so the search can skip one.

    Details that no longer matter are left out, such as absolute instants. Too fine a key only costs time. Too
    coarse a key would make the search wrong, so a test compares it with a plain search.
    """
    ledger = play.watch.ledger
    now = play.now()
    hands = tuple(_tokens(leases) for leases in play.hands.values())
    recorded = tuple(_recorded(job, now) for job in ledger.jobs.values())
    seen = tuple(_seen(job, now) for job in play.jobs())
    order = tuple(job.id for job in sorted(play.jobs(), key=lambda job: job.next_run_at))
    effects = tuple(sorted(play.receiver.accepted))
    return hands, recorded, seen, order, frozenset(ledger.tokens), effects, _past(play)


def _tokens(leases: Sequence[Lease]) -> Hashable:
    return tuple(lease.token for lease in leases)


def _recorded(job: JobRecord, now: int) -> Hashable:
    """Return a job's state according to the event ledger, for a fingerprint; times are relative to `now`."""
    until = job.lease_until - now if job.is_open else None
    return job.status, job.attempts, job.generation, job.worker, job.is_open, until, job.rest_millis


def _seen(job: JobView, now: int) -> Hashable:
    """Return a job's state according to the queue's view, for a fingerprint; times are relative to `now`."""
    until = None if job.lease_until is None else job.lease_until - now
    due = max(0, job.next_run_at - now) if job.status is JobStatus.PENDING else None
    return job.status, job.attempts, job.generation, job.worker_id, until, due


def _past(play: Play) -> Hashable:
    """Return the part of a play's event history that can still affect its future, for a fingerprint.

    With fair scheduling or restarts, that's all events. Otherwise it's how each job's last attempt ended, and
    the events of the current instant, which a check-then-act queue hasn't seen yet.
    """
    events = play.chronicle.events
    has_only_limits = replace(play.mission.options, limits=None) == ScenarioOptions()
    can_restart = any(move.verb == "restarts" for move in play.mission.moves)
    if has_only_limits and not can_restart:
        endings = {event.job_id: event.kind for event in events if event.kind in ENDINGS}
        just_now = tuple((event.kind, event.job_id) for event in events if event.at == play.now())
        return tuple(endings.items()), just_now
    return tuple(
        (event.kind, event.job_id, event.worker_id, event.detail.get("type"), event.detail.get("tenant"))
        for event in events
    )


MOST_STATES = 20_000
Moves = tuple[Move, ...]


@dataclass(frozen=True, slots=True)
class Found:
    """What a search has found.

    Args:
        way: a shortest list of moves that wins; None if there is none within the bound.
        bound: how many moves it looked ahead.
        states: how many different states it saw.
        is_complete: whether it searched everything up to a win or the bound; if not, it gave up before.
    """

    way: Moves | None
    bound: int
    states: int
    is_complete: bool = True


def search(
    mission: Mission,
    bound: int,
    *,
    made: Sequence[Move] = (),
    right: bool = False,
    most_states: int = MOST_STATES,
    is_over: Callable[[], bool] = lambda: False,
    tell_apart: Callable[[Play], Hashable] = fingerprint,
) -> Found:
    """Look for a shortest list of moves that wins.

    Args:
        mission: what is played.
        bound: how many moves to look ahead.
        made: the moves that were made already.
        right: search the right queue instead of the flawed one.
        most_states: give up after this many states.
        is_over: called before each state; the search gives up when it returns True.
        tell_apart: returns a play's key; plays with equal keys count as one state.
    """
    start = played(mission, made, right=right)
    if start.is_won:
        return Found((), bound, 1)
    seen = {tell_apart(start)}
    # The ways of the current length that lead to a new state, each with the moves that are possible there.
    frontier: list[tuple[Moves, list[Move]]] = [((), start.moves())]
    for _ in range(bound):
        next_frontier: list[tuple[Moves, list[Move]]] = []
        for way, offered in frontier:
            for move in offered:
                if len(seen) >= most_states or is_over():
                    return Found(None, bound, len(seen), is_complete=False)
                longer = (*way, move)
                play = played(mission, (*made, *longer), right=right)
                if play.is_won:
                    return Found(longer, bound, len(seen) + 1)
                if (state := tell_apart(play)) not in seen:
                    seen.add(state)
                    next_frontier.append((longer, play.moves()))
        frontier = next_frontier
    return Found(None, bound, len(seen))
