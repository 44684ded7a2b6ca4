"""The checks of ex07: the examples in exercise.toml, the hidden families, and the race tests."""

from pathlib import Path

from exercises.harness.queues.every_method import in_every_method, with_due_leases, with_waiting_reports
from exercises.harness.queues.long_runs import with_many_leases
from exercises.harness.queues.whole_queue import WholeQueue
from exercises.harness.queues.whole_queue_families import FAMILIES
from exercises.harness.queues.whole_queue_races import RACES
from exercises.harness.scripts import checks

QUEUE = WholeQueue.declared
CHECKS = (
    *with_many_leases(
        checks(Path(__file__).parent, WholeQueue, all_can_go=True), "fresh_token", WholeQueue.without_limits
    ),
    *in_every_method(FAMILIES.bound_to(WholeQueue), WholeQueue),
    *with_due_leases(with_waiting_reports(RACES.bound_to(QUEUE), QUEUE), QUEUE),
)
