"""Declares ex60's `TokenQueue` for the grader. Its checks are the scripts in exercise.toml."""

from functools import partial
from pathlib import Path

from exercises.harness.driver import AnswerClass
from exercises.harness.queues.queue_driver import QueueDriver
from exercises.harness.scripts import checks

QUEUE = AnswerClass(
    "TokenQueue",
    clock=True,
    error="StaleTokenError",
    view=("status", "attempts", "last_error"),
)
CHECKS = checks(Path(__file__).parent, partial(QueueDriver, QUEUE))
