"""Verifies several exercises at once, each in a process of its own, so that none can affect another.

Each process is `jobkit verify ID --json`, which prints `{"ID": {"skipped": "", "problems": [...]}}`. A pool of
threads starts the processes, and each thread only waits for one.
"""

import json
import os
import subprocess
import sys
from collections.abc import Generator, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import suppress
from dataclasses import dataclass
from itertools import count

from exercises.grader.judging.catalogue import Exercise
from exercises.grader.process.interpreter import usable_processors
from jobqueue.installation import NO_COLORS, module_command

FEW_PROCESSORS = 2


@dataclass(frozen=True, slots=True)
class Verified:
    """The result of verifying one exercise, or all missions: why it was skipped, or its problems."""

    skipped: str
    problems: tuple[str, ...]
    notes: tuple[str, ...] = ()  # remarks that don't fail the verification

    def as_json(self) -> dict[str, object]:
        """Return the result as `--json` prints it, with the key `notes` only if there are any."""
        fields: dict[str, object] = {"skipped": self.skipped, "problems": self.problems}
        if self.notes:
            fields["notes"] = self.notes
        return fields


def verify_in_parallel(
    exercises: Sequence[Exercise], flags: Sequence[str]
) -> Generator[tuple[Exercise, Verified], None, None]:
    """Yield each exercise with its result once it is ready. Each process gets the `flags`."""
    slowest_first = sorted(exercises, key=_estimated_cost, reverse=True)
    running: set[subprocess.Popen[str]] = set()
    thread_numbers = count()
    pool = ThreadPoolExecutor(usable_processors(), initializer=_pin_to_a_processor, initargs=(thread_numbers,))
    try:
        futures = {
            pool.submit(_verify_in_process, exercise, flags, running): exercise for exercise in slowest_first
        }
        for future in as_completed(futures):
            yield futures[future], future.result()
    finally:  # also after Ctrl-C: nothing more is begun, and what runs is ended
        pool.shutdown(wait=False, cancel_futures=True)
        for process in list(running):
            process.terminate()
        pool.shutdown()


def _verify_in_process(
    exercise: Exercise, flags: Sequence[str], running: set[subprocess.Popen[str]]
) -> Verified:
    """Verify one exercise. Its process is in `running` meanwhile, for the caller to end."""
    command = module_command("webui.cli", "verify", exercise.id, "--json", *flags)
    with subprocess.Popen(  # noqa: S603  our own command
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=os.environ | NO_COLORS, encoding="utf-8"
    ) as process:
        running.add(process)
        out, err = process.communicate()
        running.discard(process)
    try:
        result = json.loads(out)[exercise.id]
        return Verified(result["skipped"], tuple(result["problems"]), tuple(result.get("notes", ())))
    except (ValueError, LookupError):
        last_line = (err.strip() or "it printed no error").splitlines()[-1]
        return Verified(
            skipped="", problems=(f"{exercise.id}: the verification ended unexpectedly: {last_line}",)
        )


def _estimated_cost(exercise: Exercise) -> int:
    """Estimate how long an exercise takes to verify, in units of one plain answer."""
    answers = sum(len(wrong.forms) for wrong in exercise.misconceptions)
    cost = 2 if exercise.threads else 1
    if exercise.kind == "tests":
        cost += 10
    return answers * cost


def _pin_to_a_processor(thread_numbers: Iterator[int]) -> None:
    """Pin this thread and its child processes to one processor, on a Linux machine with at most two.

    The grader and an answer's threads take turns, again and again. That's cheaper on a single processor.
    """
    if sys.platform == "linux":
        this_thread = 0
        processors = sorted(os.sched_getaffinity(this_thread))
        if len(processors) <= FEW_PROCESSORS:
            processor = processors[next(thread_numbers) % len(processors)]
            with suppress(OSError):  # it's only for speed
                os.sched_setaffinity(this_thread, {processor})
                os.sched_setscheduler(this_thread, os.SCHED_BATCH, os.sched_param(0))
