"""`jobkit verify`: tests the exercises and the missions themselves.

One exercise is verified in this process, by `exercises/grader/verify/`. For several, `verify_processes.py` runs
this command once for each. The missions count as one more result.
"""

import json
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import asdict, dataclass

import click

from exercises import find_teacher_folder
from exercises.grader.judging.catalogue import Exercise, catalogue, find
from exercises.grader.lines import Line
from exercises.grader.verify import describe_skip_reason, verify_exercise
from exercises.missions import MISSIONS
from exercises.missions.proofs import FILE, NotProvenError, Proof, as_toml, proofs, prove
from jobqueue.installation import with_programs
from webui.cli.common import with_one_line_errors
from webui.cli.own_exercises import own_exercises
from webui.cli.teach.verify_processes import VerificationResult, verify_in_parallel
from webui.cli.terminal import format_examples, say, show
from webui.serving.stopping import interrupt_on_stop_signals

ALL_MISSIONS = "missions"
"""The NAME that makes `jobkit verify` check all missions instead of an exercise."""


@dataclass(frozen=True, slots=True)
class _VerifyOptions:
    """The flags of `jobkit verify`.

    --json sets `quiet`, so that only the final JSON is printed.
    """

    write: bool
    quick: bool
    quiet: bool

    def progress(self, text: str) -> None:
        """Print a progress message, unless `quiet` is set."""
        if not self.quiet:
            say(text)

    def show_problems(self, problems: Sequence[str]) -> None:
        if not self.quiet:
            for problem in problems:
                headline, *details = problem.splitlines()  # the details can quote an author's own text
                headline = with_programs(with_programs(headline), after=": ")
                show(Line(f"  {line}", "bad") for line in [headline, *details])


@click.command(
    "verify",
    epilog=format_examples(
        "jobkit verify                        all exercises and missions",
        "jobkit verify --quick                in less than half the time, but less thorough",
        "jobkit verify newest_wins            one exercise",
        "jobkit verify newest_wins --write    record which checks its known mistakes fail",
        "jobkit verify missions               confirm each mission's minimum number of moves",
    ),
)
@click.argument("name", required=False)
@click.option(
    "--write",
    is_flag=True,
    help="If there are no other problems, record in verdicts.toml which checks each known mistake fails.",
)
@click.option(
    "--quick",
    is_flag=True,
    help="For most known mistakes, skip the checks that they passed before. This can miss a new failure, so "
    "it can't be used with --write.",
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@own_exercises
@click.pass_context
@with_one_line_errors
def verify_(context: click.Context, name: str | None, *, write: bool, quick: bool, as_json: bool) -> None:
    """Test the exercises and the missions themselves.

    Correct solutions must pass. Each known mistake must be diagnosed, and must fail the checks that the
    exercise's verdicts.toml lists for it.

    NAME is an exercise, or `missions`. With --exercises and no NAME, only your own exercises are tested.
    """
    if quick and write:
        raise click.UsageError("--write needs the result of every check, so it can't be used with --quick.")
    results = _verify_all(name, _VerifyOptions(write=write, quick=quick, quiet=as_json))
    problems = sum(len(result.problems) for result in results.values())
    has_failed = problems > 0 or not results
    if as_json:
        say(json.dumps({key: asdict(result) for key, result in results.items()}))
    else:
        verified = [result for result in results.values() if not result.skipped]
        how = " with --quick" if quick else ""
        show([Line(f"Verified{how}: {len(verified)}. Problems: {problems}.", "bad" if has_failed else "good")])
    context.exit(1 if has_failed else 0)


def _verify_all(name: str | None, options: _VerifyOptions) -> dict[str, VerificationResult]:
    """Verify the exercise or the missions that `name` selects, or everything if `name` is None.

    With --exercises, "everything" means the teacher's own exercises. Return the results by exercise id. All
    missions share one result, under `ALL_MISSIONS`.
    """
    if name == ALL_MISSIONS:
        return {ALL_MISSIONS: _verify_missions(options)}
    if name is not None:
        exercise = find(name)
        return {exercise.id: _verify_exercise(exercise, options)}
    if find_teacher_folder():
        return _verify_exercises([exercise for exercise in catalogue() if exercise.is_teacher_made], options)
    results = _verify_exercises(catalogue(), options)
    results[ALL_MISSIONS] = _verify_missions(options)
    return results


def _verify_exercise(exercise: Exercise, options: _VerifyOptions) -> VerificationResult:
    if reason := describe_skip_reason(exercise):
        result = VerificationResult(skipped=reason, problems=())
    else:
        options.progress(_format_headline(exercise))
        problems = verify_exercise(
            exercise, lambda part: options.progress(f"  {part}"), write=options.write, quick=options.quick
        )
        result = VerificationResult(skipped="", problems=tuple(problems))
    _show_result(exercise, result, options)
    return result


def _verify_exercises(exercises: Sequence[Exercise], options: _VerifyOptions) -> dict[str, VerificationResult]:
    flags = []
    if options.write:
        flags.append("--write")
    if options.quick:
        flags.append("--quick")

    interrupt_on_stop_signals()  # so that `kill` too ends the other processes
    results = {}
    with closing(verify_in_parallel(exercises, flags)) as finished:
        for number, (exercise, result) in enumerate(finished, 1):
            options.progress(f"{number} of {len(exercises)}  {_format_headline(exercise)}")
            _show_result(exercise, result, options)
            results[exercise.id] = result
    return results


def _verify_missions(options: _VerifyOptions) -> VerificationResult:
    problems = verify_missions(options.progress, write=options.write)
    options.show_problems(problems)
    return VerificationResult(skipped="", problems=tuple(problems))


def _format_headline(exercise: Exercise) -> str:
    return f"{exercise.id}: {len(exercise.checks)} checks, {len(exercise.misconceptions)} misconceptions"


def _show_result(exercise: Exercise, result: VerificationResult, options: _VerifyOptions) -> None:
    if result.skipped:
        options.progress(f"{exercise.id}: skipped. {result.skipped}")
    options.show_problems(result.problems)


def verify_missions(progress: Callable[[str], object], *, write: bool = False) -> list[str]:
    """Verify that each mission can be won against its flawed queue, but not against the correct one.

    Return the problems found, one sentence each.

    Args:
        progress: receives the result of each mission.
        write: save the search results (the *proofs*), if there are no problems.
    """
    problems: list[str] = []
    proven: dict[str, tuple[Proof, float]] = {}  # by mission: its proof, and the seconds that it took
    for name, mission in MISSIONS.items():
        started = time.perf_counter()
        try:
            proof = prove(mission)
        except NotProvenError as error:
            problems.append(f"mission {name}: {error}")
            continue
        seconds = time.perf_counter() - started
        proven[name] = proof, seconds
        progress(f"{name}: {proof.fewest} moves; the correct queue withstands {proof.bound}, {seconds:.1f} s")
        if not write and proofs().get(name) != proof:
            problems.append(f"mission {name}: {FILE.name} is out of date; run `jobkit verify missions --write`")

    if write and not problems:
        FILE.write_text(as_toml(proven), encoding="utf-8")
    elif unknown := proofs().keys() - MISSIONS.keys():
        problems.append(f"{FILE.name} lists missions that don't exist: {', '.join(sorted(unknown))}")
    return problems
