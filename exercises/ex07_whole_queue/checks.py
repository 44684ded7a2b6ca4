"""The checks of ex07: the examples in exercise.toml, the hidden families, and the race tests."""

from pathlib import Path

from exercises.harness.queues.every_method import in_every_method, with_waiting_reports
from exercises.harness.queues.whole_queue import WholeQueue
from exercises.harness.queues.whole_queue_families import FAMILIES
from exercises.harness.queues.whole_queue_races import RACES
from exercises.harness.scripts import checks

CHECKS = (
    *checks(Path(__file__).parent, WholeQueue, all_can_go=True),
    *in_every_method(FAMILIES.bound_to(WholeQueue), WholeQueue),
    *with_waiting_reports(RACES.bound_to(WholeQueue.declared), WholeQueue.declared),
)
