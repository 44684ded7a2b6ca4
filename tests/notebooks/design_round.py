"""The stages of the lesson on design."""

import tomllib

from lesson.props.the_design_round.design import WORKED

from jobqueue import JobQueue, ManualClock, RetryPolicy

WORDS = tomllib.loads(WORKED.read_text(encoding="utf-8"))
STAGES = WORDS["stages"]


def seconds_until_dead():
    clock = ManualClock()
    queue = JobQueue(clock, RetryPolicy(8, 1000, 60_000))
    queue.submit("payment")
    while not queue.dead_letters():
        clock.advance_to(queue.view("J1").next_run_at)
        queue.fail("J1", queue.poll("A", 1000).token)
    return clock.now() / 1000
