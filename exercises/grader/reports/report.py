"""Turns a result into the lines of a report. Each line has a tone, which a terminal can show as colour."""

from collections.abc import Collection, Iterator
from dataclasses import replace

from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult, Diagnosis, Result, Verdict
from exercises.grader.lines import WIDTH, Line, wrapped
from exercises.grader.progress.exercise_progress import wins_line
from exercises.grader.progress.progress_file import ExerciseProgress, Progress
from exercises.grader.reports.hints import hint_line
from exercises.grader.reports.trace import AGAIN, HERE, folded, own_line, story

MOST_LINES = 30
"""The length of a report that fits on one screen."""

FEWEST_STEPS = 5  # a trace is never shortened below this
EXPLAINED = {
    Verdict.NOT_ATTEMPTED: "this part is still to write",
    Verdict.SKIPPED: "a check that it builds on has to pass first",
}


def opening(exercise: Exercise, answer: AnswerFile, *, fresh: bool) -> list[Line]:
    """Return the lines that introduce an exercise: its summary and tasks, its files, and the next command."""
    kept = "" if fresh else "  (already existed and stays as it is; `jobkit reset` starts again)"
    tasks = [Line(f"  Task {task.number}: {task.title} ({task.points} points)") for task in exercise.tasks]
    return [
        Line(f"{exercise.short}: {exercise.title}, {exercise.points} points", "strong"),
        *_indented(exercise.summary),
        Line(),
        *tasks,
        Line(),
        Line(f"The whole task:  {answer.task}"),
        Line(f"Your answer:     {answer.path}{kept}"),
        Line(),
        Line(f"{'Read the task, write task 1' if fresh else 'Go on'}, then: jobkit check {exercise.short}"),
    ]


def lines(
    result: Result,
    exercise: Exercise,
    watch: str | None = None,
    *,
    every: bool = False,
    hints: bool = True,
    commands: bool = True,
) -> list[Line]:
    """Return the report on an answer: its score, the first problem, the points by task, and what to do next.

    Args:
        result: the grading result.
        exercise: the exercise.
        watch: a line that says where the failure can be watched; it comes below the trace.
        every: show every check and the whole trace, of any length; else the report fits a screen of 30 lines.
        hints: follow the trace with the diagnosis, or with a first step for a task that isn't begun.
        commands: end with what to type next. A notebook has a button and a link instead.
    """
    footer = [*_tasks(result, exercise, every=every), *wrapped(watch or "")]
    if commands:
        footer += _next(result, exercise, every=every)
    if result.passed:
        return [_summary(result, exercise), Line(), *_passed(exercise), Line(), *footer]
    room = None if every else MOST_LINES - len(footer) - 3  # less the summary and two blank lines
    return [
        _summary(result, exercise),
        Line(),
        *_not_passed(result, exercise, room, hints=hints),
        Line(),
        *footer,
    ]


def replayed(result: Result) -> list[Line]:
    """Return the report lines for one replayed thread schedule: its verdict and its trace."""
    check = result.checks[0]
    if check.verdict is Verdict.PASS:
        return [Line("In this run the promise is kept.", "good"), *story(check, result, where="")]
    headline = check.promise if check.verdict is Verdict.FAIL else check.reason
    return [Line(headline, "bad"), *story(check, result)]


def plain(result: Result, exercise: Exercise, watch: str | None = None, *, every: bool = False) -> str:
    """The report as text without colour."""
    return "\n".join(line.text for line in lines(result, exercise, watch, every=every)) + "\n"


def head(result: Result) -> str:
    """Return a compact text of a failure's report without the diagnosis, to record in verdicts.toml."""
    check = result.reported_check
    if check is None:
        return ""
    lines = (*_headline(check), *story(replace(check, line=None, expected=""), result, most=FEWEST_STEPS))
    more = [f"  expected   {check.expected}; got {check.got}"] if check.expected else []
    more += [f"  your line  {check.line.number}: {check.line.text}"] if check.line else []
    return "\n".join([line.text for line in lines if line.text and not line.text.startswith(AGAIN)] + more)


def table(exercises: list[Exercise], progress: Progress, rehearsed: Collection[str] = ()) -> list[Line]:
    """Return the progress table of all exercises, with totals. Mistakes in `rehearsed` ones aren't named."""
    names = {exercise.id: f"{exercise.short} {exercise.title}" for exercise in exercises}
    width = max(map(len, ["exercise", *names.values()])) + 1
    rows = [Line(f"{'exercise':<{width}}{'now':>5}{'best':>6}{'of':>5}  state", "strong")]
    total = possible = 0
    for exercise in exercises:
        begun = progress.exercises.get(exercise.id)
        reached = begun or ExerciseProgress()
        state = _state_words(exercise, begun)
        name = names[exercise.id]
        rows.append(Line(f"{name:<{width}}{reached.points:>5}{reached.best:>6}{exercise.points:>5}  {state}"))
        total += reached.best
        possible += exercise.points
    sums = [Line(f"{total} of {possible} points.", "strong"), wins_line(progress.missions)]
    unrehearsed = [exercise for exercise in exercises if exercise.id not in rehearsed]
    return [*rows, *sums, *_mistakes_so_far(unrehearsed, progress)]


def _state_words(exercise: Exercise, begun: ExerciseProgress | None) -> str:
    if begun is None:
        return "-"
    if not begun.has_passed:
        return "begun"
    if begun.best < exercise.points:
        return f"done; new checks: jobkit check {exercise.short}"
    return "done"


def _mistakes_so_far(exercises: list[Exercise], progress: Progress) -> Iterator[Line]:
    """Yield lines with the number of checks that the learner has failed so far, and the diagnosed mistakes."""
    broken = 0
    mistakes = []
    for exercise in exercises:
        met = progress.exercises.get(exercise.id, ExerciseProgress()).met
        mistakes += [f"{exercise.short}  {wrong.title}" for name in met if (wrong := exercise.mistake(name))]
        broken += sum(check.name in met for check in exercise.checks)
    if broken:
        yield Line()
        yield Line(
            f"Promises that you have seen broken: {broken}. Mistakes that you have met: {len(mistakes)}.",
            "strong",
        )
        yield from (Line(f"  {words}") for words in mistakes)


def _summary(result: Result, exercise: Exercise) -> Line:
    """Return the report's first line: the exercise, the current task and the points."""
    reported = result.reported_check
    at = f", task {reported.task} of {len(exercise.tasks)}" if reported and len(exercise.tasks) > 1 else ""
    left = f"{exercise.short} {exercise.title}{at}"
    right = f"{result.points} of {result.possible} points"
    return Line(f"{left}{right:>{max(WIDTH - len(left), len(right) + 2)}}", "strong")


def _passed(exercise: Exercise) -> Iterator[Line]:
    yield Line(f"All {len(exercise.checks)} checks pass. {exercise.title}: done.", "good")
    yield Line()
    yield Line("Why it works", "strong")
    yield from _indented(exercise.why)


def _not_passed(result: Result, exercise: Exercise, room: int | None, *, hints: bool) -> list[Line]:
    """Return the lines about the first problem. To fit in `room` lines, a long trace loses its middle."""
    check = result.reported_check
    if check is None:
        return [Line("There is nothing to check here.")]
    if check.verdict is Verdict.NOT_ATTEMPTED and not check.trace:
        return list(_not_attempted(check, result, exercise, hints=hints))
    if check.verdict is Verdict.NOT_ATTEMPTED:  # a task without a hole of its own
        above = _next_task(check, exercise)
        below = _first_step(check, exercise)
    else:
        above = [*_headline(check), *_earlier(result, check)]
        below = list(_diagnosis(result, check)) if _breaks_its_promise(check) else []
    if not hints:
        below = []

    # Shorten until it fits: first fold a race's source lines, then show fewer steps, and finally cut the end.
    whole = [*above, *story(check, result), *below]
    if check.schedule and room is not None and len(whole) > room:
        check = folded(check)
    for most in range(len(check.trace), FEWEST_STEPS - 1, -1):
        if room is None or len(whole) <= room:
            break
        whole = [*above, *story(check, result, most=most, printed=2), *below]
    return whole if room is None else [_truncate(line) for line in whole[:room]]


def _truncate(line: Line) -> Line:
    """Truncate a report line to the screen's width, keeping its "<-- here" marker."""
    if len(line.text) <= WIDTH:
        return line
    end = f"...{HERE}" if line.text.endswith(HERE) else "..."
    return Line(line.text[: WIDTH - len(end)] + end, line.tone)


def _breaks_its_promise(check: CheckResult) -> bool:
    """Return whether a check failed with a trace or an expected value, unlike a file that can't load."""
    return check.verdict is Verdict.FAIL and bool(check.trace or check.expected)


def _headline(check: CheckResult) -> Iterator[Line]:
    if check.cause:
        return wrapped(check.cause, "bad")
    return wrapped(check.promise if _breaks_its_promise(check) else check.reason, "bad")


def _earlier(result: Result, check: CheckResult) -> Iterator[Line]:
    """Yield a note that an earlier task fails too, if the report shows a check of a later task."""
    first = min((other.task for other in result.checks if other.verdict is Verdict.FAIL), default=check.task)
    if not result.diagnosis or first >= check.task:
        return
    why = "" if check.hides_its_script else f" This check of task {check.task} shows the mistake best."
    yield Line(f"(Task {first} fails too.{why})", "quiet")


def _diagnosis(result: Result, check: CheckResult) -> Iterator[Line]:
    found = result.diagnosis
    yield Line()
    if found is None:
        yield from _undiagnosed(check)
    elif found.rivals:
        yield Line("It's one of these mistakes. Your code so far doesn't show which one:", "strong")
        for words in (f"{found.title}. {found.sentence}", *found.rivals):
            yield from _indented(f"- {words}")
    else:
        yield Line(f"{'The mistake' if found.exact else 'Probable mistake'}: {found.title}.", "strong")
        yield from _indented(found.sentence)
        yield from _misfit(found)
        yield from _indented(hint_line(1, found.hints))


def _undiagnosed(check: CheckResult) -> Iterator[Line]:
    if check.cause:
        yield from wrapped(
            f"Start with that line of your code. What the check wants: {check.promise}", "strong"
        )
    else:
        yield Line("This matches no single known mistake. What the check is about:", "strong")
        yield from _indented(check.about)


def _misfit(found: Diagnosis) -> Iterator[Line]:
    if found.against:
        names = ", ".join(name.replace("_", " ") for name in found.against)
        yield from _indented(f"But this mistake would also break checks that pass here: {names}.")


def _not_attempted(check: CheckResult, result: Result, exercise: Exercise, *, hints: bool) -> Iterator[Line]:
    yield from _next_task(check, exercise)
    yield from list(own_line(check.line, result.path))[:1]  # the location, without the line's text
    if hints:
        yield from _first_step(check, exercise)[1:]  # without its blank line


def _next_task(check: CheckResult, exercise: Exercise) -> list[Line]:
    title = next(task.title for task in exercise.tasks if task.number == check.task)
    reason = check.reason.replace(f"{exercise.short}, task {check.task}: ", "")
    return [Line(f"Next: task {check.task}, {title}.", "strong"), *_indented(reason)]


def _first_step(check: CheckResult, exercise: Exercise) -> list[Line]:
    first_step = next(task.first_step for task in exercise.tasks if task.number == check.task)
    return [Line(), *_indented(f"A first step: {first_step}")]


def _tasks(result: Result, exercise: Exercise, *, every: bool) -> Iterator[Line]:
    """Yield a compact line with each task's points or, with `every`, a line for each check."""
    if every:
        yield from _overview(result, exercise)
        return
    scores = []
    for task in exercise.tasks:
        passed = [
            check for check in result.checks if check.task == task.number and check.verdict is Verdict.PASS
        ]
        scores.append(f"Task {task.number}: {sum(check.points for check in passed)} of {task.points}")
    yield from wrapped(f"Points   {'   '.join(scores)}")


def _overview(result: Result, exercise: Exercise) -> Iterator[Line]:
    tones = {Verdict.PASS: "good", Verdict.FAIL: "bad", Verdict.STOPPED: "bad", Verdict.GRADER_FAULT: "bad"}
    # If the file can't be loaded, all checks have the same reason, and one line for each task is enough.
    is_unread = len({check.reason for check in result.checks}) == 1 and bool(result.checks[0].reason)
    for task in exercise.tasks:
        checks = [check for check in result.checks if check.task == task.number]
        earned = sum(check.points for check in checks if check.verdict is Verdict.PASS)
        yield Line(f"Task {task.number}, {task.title}: {earned} of {task.points} points", "strong")
        if is_unread:
            yield Line(
                f"  {checks[0].verdict.value:<13}  all of its {len(checks)} checks",
                tones.get(checks[0].verdict, "quiet"),
            )
            continue
        for check in checks:
            words = check.name.replace("_", " ")
            yield Line(f"  {check.verdict.value:<13}  {words}", tones.get(check.verdict, "quiet"))
            if result.passed or check.verdict is not Verdict.PASS:
                yield from wrapped(check.note, "quiet", indent=" " * 17)
    present = {check.verdict for check in result.checks}
    said = [f"{verdict.value} = {words}" for verdict, words in EXPLAINED.items() if verdict in present]
    if not result.passed and any(check.note for check in result.checks if check.verdict is Verdict.PASS):
        said.append("with threads, pass = kept in every interleaving that was tried (--json: how many)")
    if said:
        yield from wrapped(f"({'; '.join(said)})", "quiet")


def _next(result: Result, exercise: Exercise, *, every: bool) -> Iterator[Line]:
    if result.passed:
        yield Line("See how far you are: jobkit progress")
        return
    more = [] if every or _is_untouched(result) else [f"every check: jobkit check {exercise.short} --all"]
    if result.diagnosis and not result.diagnosis.rivals:
        more.insert(0, f"another hint: jobkit hint {exercise.short}")
    if more:
        words = "; ".join(more)
        yield Line(words[0].upper() + words[1:])
    yield Line(f"Change {result.path}, then: jobkit check {exercise.short}")


def _is_untouched(result: Result) -> bool:
    return {check.verdict for check in result.checks} <= {Verdict.NOT_ATTEMPTED, Verdict.SKIPPED}


def _indented(text: str) -> Iterator[Line]:
    return wrapped(text, indent="  ")
