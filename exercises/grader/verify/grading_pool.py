"""Grades the kit's own answers in parallel, and reuses cached results.

`jobkit verify` and the tests call `grade_answers` for each check's result, or `detect_failing_answers` to learn
only whether any check fails. A host is a working folder with a process that runs answers; see
process/workspace.py.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path
from queue import SimpleQueue
from typing import Any, TypeVar

from exercises.grader.judging import runner
from exercises.grader.judging.acts import Act, attach_step_fields
from exercises.grader.judging.catalogue import Exercise, scale_time_limits
from exercises.grader.judging.diagnosis import diagnose
from exercises.grader.judging.records import (
    FAILING_VERDICTS,
    CheckResult,
    RaceRow,
    Result,
    RowKind,
    SourceLine,
    Verdict,
)
from exercises.grader.process.interpreter import count_usable_processors
from exercises.grader.process.workspace import Host, open_host
from exercises.grader.verify.cache import GradingCache

MAX_HOSTS = 3
TIME_LIMIT_FACTOR = 8  # multiplies a learner's time limit, because the machine may be busy
RERUN_TIME_FACTOR = 4  # multiplies that limit, and each call's, when a stopped or undecided answer is run again
# A reused process is replaced after this long, before it reaches the system's limit on its processor time.
MAX_PROCESS_SECONDS = 15.0
SEED = 1  # fixed, so that a mutant's results are reproducible
UNSETTLED = {Verdict.INCONCLUSIVE, Verdict.GRADER_FAULT}  # a rerun may end differently, so these aren't cached

Input = TypeVar("Input")
Output = TypeVar("Output")
GradeFunction = Callable[
    [Exercise], tuple[CheckResult, ...]
]  # grades one answer, with the limits of this exercise


@dataclass(frozen=True, slots=True)
class AnswerSource:
    """The source of one of the kit's own answers, and the checks to run on it.

    If `only` names checks, the others are assumed to pass.
    """

    source: str
    only: frozenset[str] = frozenset()

    @property
    def cache_key(self) -> str:
        """The key under which this answer's results are cached, which includes the checks in `only`."""
        return " ".join(["checks", *sorted(self.only)])


def grade_answers(
    exercise: Exercise, texts: Sequence[str | AnswerSource], hosts: int | None = None
) -> list[Result]:
    """Grade the kit's own answers as if a learner had written them, reusing cached check results.

    The diagnosis isn't cached: it is quick, and depends on the recorded verdicts of the known mistakes.

    Args:
        exercise: The exercise to grade them against.
        texts: The answers' source code.
        hosts: How many answers are graded in parallel; see `grading_pool`.
    """
    cache = GradingCache(exercise)
    answers = [AnswerSource(text) if isinstance(text, str) else text for text in texts]
    known: dict[AnswerSource, tuple[CheckResult, ...]] = {}
    for text in answers:
        # The results of all checks also serve a text that asks for only some.
        cached = cache.get("checks", text.source) or cache.get(text.cache_key, text.source)
        if (checks := _parse_cached_checks(cached)) is not None:
            known[text] = checks

    missing = [text for text in dict.fromkeys(answers) if text not in known]  # each only once
    if missing:
        with grading_pool(exercise, hosts) as pool:
            for text, checks in zip(missing, pool.grade(missing), strict=True):
                known[text] = checks
                if not _any_check_has_verdict(checks, UNSETTLED):
                    cache.put(text.cache_key, text.source, list(map(_build_cached_check, checks)))

    path = str(get_displayed_path(exercise))
    return [
        Result(exercise.id, path, known[text], diagnose(known[text], exercise.misconceptions))
        for text in answers
    ]


def detect_failing_answers(exercise: Exercise, texts: Sequence[str]) -> list[bool]:
    """Return, for each answer's source, whether any check fails or is stopped.

    Cached results are reused.
    """
    cache = GradingCache(exercise)
    known = {text: cache.get("refuted", text) for text in texts}
    missing = [text for text, found in known.items() if not isinstance(found, bool)]
    if missing:
        with grading_pool(exercise) as pool:
            for text, found in zip(missing, pool.detect_failing_answers(missing), strict=True):
                known[text] = found is True
                if found is not None:
                    cache.put("refuted", text, found)
    return [known[text] for text in texts]


def _parse_cached_checks(cached: Any) -> tuple[CheckResult, ...] | None:
    """Rebuild check results from a cache entry. Return None if the entry is missing or malformed."""
    try:
        return tuple(_parse_cached_check(**fields) for fields in cached)
    except (TypeError, ValueError):
        return None


def _any_check_has_verdict(checks: Iterable[CheckResult], verdicts: set[Verdict]) -> bool:
    return any(check.verdict in verdicts for check in checks)


def _build_cached_check(check: CheckResult) -> dict[str, Any]:
    # A step's kind decides whether a shortened report keeps the step.
    return asdict(check) | {"step_kinds": [act.kind for act in check.acts]}


def _parse_cached_check(
    *,
    verdict: str,
    trace: Sequence[str],
    step_kinds: Sequence[str],
    line: dict[str, Any] | None,
    rows: list[dict[str, Any]],
    deciding: Sequence[int],
    **others: Any,
) -> CheckResult:
    source_line = SourceLine(**line) if line is not None else None
    race_rows = tuple(_parse_cached_race_row(**fields) for fields in rows)
    steps = [
        attach_step_fields(text, Act(text, kind=kind)) for text, kind in zip(trace, step_kinds, strict=True)
    ]
    return CheckResult(
        verdict=Verdict(verdict),
        trace=tuple(steps),
        line=source_line,
        rows=race_rows,
        deciding=tuple(deciding),
        **others,
    )


def _parse_cached_race_row(*, kind: str, call: list[Any] | None, **others: Any) -> RaceRow:
    return RaceRow(RowKind(kind), call=(call[0], call[1]) if call else None, **others)


def _run_selected_checks(
    names: frozenset[str], run: GradeFunction, exercise: Exercise
) -> tuple[CheckResult, ...]:
    """Run only the named checks and assume the others pass. A check with a failed prerequisite is skipped."""
    selected = tuple(replace(check, needs=()) for check in exercise.checks if check.name in names)
    found = {result.name: result for result in run(replace(exercise, checks=selected))}
    for check in exercise.checks:
        passed = CheckResult(check.name, check.task, check.points, check.promise, Verdict.PASS)
        if any(found[need].verdict is not Verdict.PASS for need in check.needs):
            found[check.name] = replace(passed, verdict=Verdict.SKIPPED)
        else:
            found.setdefault(check.name, passed)
    return tuple(found[check.name] for check in exercise.checks)


class GradingPool:
    """Grades answers in parallel on a few reused processes. Only for the kit's own, trusted answers."""

    def __init__(self, exercise: Exercise, hosts: list[Host]) -> None:
        self._exercise = scale_time_limits(replace(exercise, misconceptions=()), TIME_LIMIT_FACTOR)
        self._with_more_time = scale_time_limits(self._exercise, RERUN_TIME_FACTOR, each_call=RERUN_TIME_FACTOR)
        self._path = get_displayed_path(exercise)
        self._hosts: SimpleQueue[Host] = SimpleQueue()
        for free_host in hosts:
            self._hosts.put(free_host)
        self._threads = ThreadPoolExecutor(len(hosts))

    def grade(self, texts: Iterable[AnswerSource]) -> Iterator[tuple[CheckResult, ...]]:
        """Grade the answers in parallel, and yield each answer's check results in input order."""

        def grade_on_host(text: AnswerSource, answer_host: Host) -> tuple[CheckResult, ...]:
            def run(exercise: Exercise) -> tuple[CheckResult, ...]:
                source = text.source.encode()
                return runner.run(
                    exercise, source, self._path, is_learners=False, at=answer_host, seed=SEED
                ).checks

            return self._run_with_retries(partial(_run_selected_checks, text.only, run) if text.only else run)

        return self._map_on_idle_processes(grade_on_host, texts)

    def detect_failing_answers(self, texts: Iterable[str]) -> Iterator[bool | None]:
        """Yield, for each answer, whether any check fails or is stopped, or None if that is inconclusive."""

        def fails_on_host(text: str, answer_host: Host) -> bool | None:
            checks = self._run_with_retries(
                lambda exercise: runner.run_until_failure(exercise, text, self._path, answer_host)
            )
            if _any_check_has_verdict(checks, FAILING_VERDICTS):
                return True
            return None if _any_check_has_verdict(checks, UNSETTLED) else False

        return self._map_on_idle_processes(fails_on_host, texts)

    def _run_with_retries(self, run: GradeFunction) -> tuple[CheckResult, ...]:
        """Run the checks, and rerun them with higher time limits if any was stopped or inconclusive."""
        checks = run(self._exercise)
        if _any_check_has_verdict(checks, UNSETTLED | {Verdict.STOPPED}):
            checks = run(self._with_more_time)
        if _any_check_has_verdict(
            checks, UNSETTLED
        ):  # a stop is accepted once it repeats, but this gets a third run
            checks = run(self._with_more_time)
        return checks

    def _map_on_idle_processes(
        self, work: Callable[[Input, Host], Output], texts: Iterable[Input]
    ) -> Iterator[Output]:
        """Call `work` on each text in parallel, each time with a `Host` that no other thread is using."""

        def run_on_free_host(text: Input) -> Output:
            answer_host = self._hosts.get()
            try:
                return work(text, answer_host)
            finally:
                if answer_host.process is not None and answer_host.process.used_seconds > MAX_PROCESS_SECONDS:
                    answer_host.end()
                self._hosts.put(answer_host)

        return self._threads.map(run_on_free_host, texts)

    def close(self) -> None:
        """Wait for the grading in progress to finish, and shut the threads down."""
        self._threads.shutdown()


@contextmanager
def grading_pool(exercise: Exercise, hosts: int | None = None) -> Iterator[GradingPool]:
    """Yield a `GradingPool` with `hosts` processes, and clean them up afterwards.

    The default is the number of processors, at most `MAX_HOSTS`, plus one, because processes sometimes wait.
    """
    number = hosts or min(count_usable_processors(), MAX_HOSTS) + 1
    with ExitStack() as stack:
        pool = GradingPool(exercise, [stack.enter_context(open_host()) for _ in range(number)])
        stack.callback(pool.close)
        yield pool


def get_displayed_path(exercise: Exercise) -> Path:
    """Return answers/<exercise id>.py, the path that reports show for an answer to this exercise."""
    return Path("answers") / f"{exercise.id}.py"
