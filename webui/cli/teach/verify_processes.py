"""Verifies several exercises in parallel, each in its own process, so that none can affect another.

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
from exercises.grader.running import count_usable_processors
from jobqueue.installation import NO_COLORS, module_command

MAX_PROCESSORS_FOR_PINNING = 2


@dataclass(frozen=True, slots=True)
class VerificationResult:
    """The result of verifying one exercise, or all missions.

    `skipped` is the reason why the verification was skipped, or "".
    """

    skipped: str
    problems: tuple[str, ...]


def verify_in_parallel(
    exercises: Sequence[Exercise], flags: Sequence[str]
) -> Generator[tuple[Exercise, VerificationResult], None, None]:
    """Verify the exercises in subprocesses, and yield each exercise with its result as it finishes.

    `flags` are added to each subprocess's command line.
    """
    slowest_first = sorted(exercises, key=_estimate_verify_time, reverse=True)
    running: set[subprocess.Popen[str]] = set()
    thread_numbers = count()
    pool = ThreadPoolExecutor(
        count_usable_processors(), initializer=_pin_to_a_processor, initargs=(thread_numbers,)
    )
    try:
        futures = {
            pool.submit(_verify_in_subprocess, exercise, flags, running): exercise for exercise in slowest_first
        }
        for future in as_completed(futures):
            yield futures[future], future.result()
    finally:  # also after Ctrl-C, start no more processes and terminate the running ones
        pool.shutdown(wait=False, cancel_futures=True)
        for process in list(running):
            process.terminate()
        pool.shutdown()


def _verify_in_subprocess(
    exercise: Exercise, flags: Sequence[str], running: set[subprocess.Popen[str]]
) -> VerificationResult:
    """Verify one exercise in a subprocess.

    The subprocess is in the set `running` while it runs, so that the caller can terminate it.
    """
    command = module_command("webui.cli", "verify", exercise.id, "--json", *flags)
    with subprocess.Popen(  # noqa: S603  our own command
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=os.environ | NO_COLORS, encoding="utf-8"
    ) as process:
        running.add(process)
        out, err = process.communicate()
        running.discard(process)
    try:
        result = json.loads(out)[exercise.id]
        return VerificationResult(result["skipped"], tuple(result["problems"]))
    except (ValueError, LookupError):
        last_line = (err.strip() or "it printed no error").splitlines()[-1]
        return VerificationResult(
            skipped="", problems=(f"{exercise.id}: the verification ended unexpectedly: {last_line}",)
        )


def _estimate_verify_time(exercise: Exercise) -> int:
    """Estimate an exercise's verification time, in multiples of the time to check one ordinary answer."""
    answers = sum(len(wrong.forms) for wrong in exercise.misconceptions)
    cost = 2 if exercise.threads else 1
    if exercise.kind == "tests":
        cost += 10
    return answers * cost


def _pin_to_a_processor(thread_numbers: Iterator[int]) -> None:
    """Pin this thread and its child processes to one processor, on Linux with at most two processors.

    Control switches very often between the grader and the threads of the graded code, and those switches are
    cheaper on a single processor.
    """
    if sys.platform == "linux":
        this_thread = 0
        processors = sorted(os.sched_getaffinity(this_thread))
        if len(processors) <= MAX_PROCESSORS_FOR_PINNING:
            processor = processors[next(thread_numbers) % len(processors)]
            with suppress(OSError):  # it's only for speed
                os.sched_setaffinity(this_thread, {processor})
                os.sched_setscheduler(this_thread, os.SCHED_BATCH, os.sched_param(0))
