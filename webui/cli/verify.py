"""`jobkit verify` tests the exercises themselves, several at a time, each in its own process.

The checks are in `exercises/grader/verify/`. Without a NAME, this command runs itself once for each exercise,
as `jobkit verify ID --json`. Throughout, `tell` means to print progress, which `--json` turns off.
"""

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import suppress
from dataclasses import asdict, dataclass
from itertools import count

import click

from exercises.grader.judging.catalogue import Exercise, catalogue, find, own_folder
from exercises.grader.lines import Line
from exercises.grader.process.interpreter import usable_processors
from exercises.grader.verify.new_exercise import new_exercise
from exercises.grader.verify.verify import skipped, verify
from jobqueue.installation import module_command
from jobqueue.simulation.missions import MISSIONS
from jobqueue.simulation.missions.proofs import FILE, NotProvenError, Proof, as_toml, proofs, prove
from webui.cli.exercises import explained
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import examples, say, show
from webui.stopping import stop_politely

ALL_MISSIONS = "missions"
"""The NAME that makes `jobkit verify` check all missions instead of an exercise."""

FEW_PROCESSORS = 2

Options = dict[str, bool]  # the flags that are passed on to each exercise


@dataclass(frozen=True, slots=True)
class Verified:
    """The result of verifying one exercise, or all missions: why it was skipped, or its problems."""

    skipped: str
    problems: tuple[str, ...]


@click.command(
    "verify",
    epilog=examples(
        "jobkit verify                 all exercises and missions",
        "jobkit verify --quick         in less than half the time, but less thorough",
        "jobkit verify ex03            one of them",
        "jobkit verify ex03 --write    write down what its known mistakes fail",
        "jobkit verify missions        prove the fewest moves of each mission",
    ),
)
@click.argument("name", required=False)
@click.option("--write", is_flag=True, help="Write down what each known mistake fails, if all else is sound.")
@click.option("--quick", is_flag=True, help="Most known mistakes skip the checks that they passed before.")
@click.option("--json", "as_json", is_flag=True, help="Print what is found as JSON, for machines.")
@own_exercises
@click.pass_context
@explained
def verify_(context: click.Context, name: str | None, *, write: bool, quick: bool, as_json: bool) -> None:
    """Check the exercises and the missions themselves.

    Right answers must pass; each known mistake must be found and named. What each mistake fails is written in
    the exercise's verdicts.toml and must be so. For each mission, the fewest moves are proven again.

    With a folder of your own exercises and no NAME, it checks only those.

    --quick can miss that a mistake now fails one more check, so it can't be used with --write.
    """
    if quick and write:
        raise click.UsageError("--write needs the result of every check, so it can't be used with --quick.")
    results = _verify_all(name, {"write": write, "quick": quick}, tell=not as_json)
    problems = sum(len(result.problems) for result in results.values())
    has_failed = problems > 0 or not results
    if as_json:
        say(json.dumps({key: asdict(result) for key, result in results.items()}))
    else:
        verified = [result for result in results.values() if not result.skipped]
        how = " with --quick" if quick else ""
        show([Line(f"Verified{how}: {len(verified)}. Problems: {problems}.", "bad" if has_failed else "good")])
    context.exit(1 if has_failed else 0)


def _verify_all(name: str | None, options: Options, *, tell: bool) -> dict[str, Verified]:
    """Verify what NAME stands for. Return the results by exercise id, and the missions' as one."""
    if name == ALL_MISSIONS:
        return {ALL_MISSIONS: _missions_result(tell=tell, write=options["write"])}
    if name is not None:
        exercise = find(name)
        return {exercise.id: _verify_here(exercise, options, tell=tell)}
    if own_folder():
        own = [exercise for exercise in catalogue() if exercise.is_own]
        return dict(_verify_in_parallel(own, options, tell=tell))
    results = dict(_verify_in_parallel(catalogue(), options, tell=tell))
    return results | {ALL_MISSIONS: _missions_result(tell=tell, write=options["write"])}


@click.command(
    "new-exercise",
    epilog=examples(
        "jobkit new-exercise rate_limit --exercises my_exercises",
        "jobkit new-exercise ex60_rate_limit      with a number, into JOBKIT_EXERCISES",
    ),
)
@click.argument("name")
@own_exercises
@explained
def new_exercise_(name: str) -> None:
    """Start an exercise of your own, from a small one that works."""
    root = own_folder()
    if root is None:
        raise click.UsageError(
            "Name the folder for your exercises with --exercises DIR, or in JOBKIT_EXERCISES."
        )
    exercise = new_exercise(name, root)
    say(f"{exercise.folder} holds a small example. Make it yours:")
    say("  task.md, starter.py        what learners get")
    say("  solution.py                a right answer")
    say("  checks.py, exercise.toml   the class, and the scripts that check it")
    say("  mutants.toml               mistakes that the checks must catch, with hints")
    say(f'Then prove it: jobkit verify {exercise.short} --write --exercises "{root}"')


def _verify_here(exercise: Exercise, options: Options, *, tell: bool) -> Verified:
    """Verify one exercise in this process, and return its result. With `tell`, print progress."""
    if reason := skipped(exercise):
        found = Verified(skipped=reason, problems=())
    else:
        progress = say if tell else lambda _: None
        progress(_headline(exercise))
        problems = verify(exercise, lambda part: progress(f"  {part}"), **options)
        found = Verified(skipped="", problems=tuple(problems))
    if tell:
        _print_result(exercise, found)
    return found


def _verify_in_parallel(
    exercises: Sequence[Exercise], options: Options, *, tell: bool
) -> Iterator[tuple[str, Verified]]:
    """Verify exercises in parallel, one per processor and the slowest first. Yield each id and result.

    Each thread of the pool only waits for a subprocess. This also sets the process's handlers of stop signals.
    """
    longest_first = sorted(exercises, key=_weight, reverse=True)
    stop_politely()
    running: set[subprocess.Popen[str]] = set()
    pool = ThreadPoolExecutor(usable_processors(), initializer=_pin_to_a_processor, initargs=(count(),))
    try:
        waiting = {
            pool.submit(_verify_in_subprocess, exercise, running, options): exercise
            for exercise in longest_first
        }
        for number, future in enumerate(as_completed(waiting), 1):
            exercise = waiting[future]
            found = future.result()
            if tell:
                say(f"{number} of {len(exercises)}  {_headline(exercise)}")
                _print_result(exercise, found)
            yield exercise.id, found
    finally:  # also after Ctrl-C: nothing more is begun, and what runs is ended
        pool.shutdown(wait=False, cancel_futures=True)
        for process in list(running):
            process.terminate()
        pool.shutdown()


def _pin_to_a_processor(numbers: Iterator[int]) -> None:
    """Pin this thread and its child processes to one processor, on a Linux machine with at most two.

    The grader and an answer's threads take turns, again and again. That's cheaper on a single processor.
    """
    if sys.platform == "linux" and len(processors := sorted(os.sched_getaffinity(0))) <= FEW_PROCESSORS:
        with suppress(OSError):
            os.sched_setaffinity(0, {processors[next(numbers) % len(processors)]})
            os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))


def _verify_in_subprocess(
    exercise: Exercise, running: set[subprocess.Popen[str]], options: Options
) -> Verified:
    """Verify one exercise in a subprocess, so that it can't affect the others, and return the result.

    The process is in `running` while it runs, so that the caller can end it after Ctrl-C.
    """
    flags = [f"--{name}" for name, is_on in options.items() if is_on]
    command = module_command("webui.cli", "verify", exercise.id, "--json", *flags)
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdout=pipe, stderr=pipe, encoding="utf-8") as process:  # noqa: S603  our own command
        running.add(process)
        out, err = process.communicate()
        running.discard(process)
    try:
        answer = json.loads(out)[exercise.id]
        return Verified(answer["skipped"], tuple(answer["problems"]))
    except (ValueError, LookupError):
        last = (err.strip() or "it said nothing").splitlines()[-1]
        return Verified(skipped="", problems=(f"{exercise.id}: the verification broke off: {last}",))


def _weight(exercise: Exercise) -> int:
    """Estimate how long an exercise takes to verify, in units of one plain answer."""
    answers = sum(len(wrong.forms) for wrong in exercise.misconceptions)
    cost = 2 if exercise.threads else 1
    if exercise.kind == "tests":
        cost += 10
    return answers * cost


def _headline(exercise: Exercise) -> str:
    return f"{exercise.id}: {len(exercise.checks)} checks, {len(exercise.misconceptions)} misconceptions"


def _missions_result(*, tell: bool, write: bool) -> Verified:
    """Verify all missions in this process, and return the result."""
    problems = verify_missions(say if tell else lambda _: None, write=write)
    if tell:
        _print_problems(problems)
    return Verified(skipped="", problems=tuple(problems))


def verify_missions(tell: Callable[[str], object], *, write: bool = False) -> list[str]:
    """Search for each mission's shortest win again, and return the problems found, one sentence each.

    Args:
        tell: receives the result of each mission.
        write: save the proofs, if there are no problems.
    """
    problems: list[str] = []
    proven: dict[str, tuple[Proof, float]] = {}
    for name, mission in MISSIONS.items():
        begun = time.perf_counter()
        try:
            proof = prove(mission)
        except NotProvenError as wrong:
            problems.append(f"mission {name}: {wrong}")
            continue
        taken = time.perf_counter() - begun
        proven[name] = proof, taken
        tell(f"{name}: {proof.fewest} moves; the right queue withstands {proof.bound}, {taken:.1f} s")
        if not write and proofs().get(name) != proof:
            problems.append(
                f"mission {name}: {FILE.name} says something else; `jobkit verify missions --write`"
            )
    if write and not problems:
        FILE.write_text(as_toml(proven), encoding="utf-8")
    elif unknown := proofs().keys() - MISSIONS.keys():
        problems.append(f"{FILE.name} speaks of missions that don't exist: {', '.join(sorted(unknown))}")
    return problems


def _print_result(exercise: Exercise, found: Verified) -> None:
    if found.skipped:
        say(f"{exercise.id}: skipped. {found.skipped}")
    _print_problems(found.problems)


def _print_problems(problems: Sequence[str]) -> None:
    show(Line(f"  {line}", "bad") for problem in problems for line in problem.splitlines())
