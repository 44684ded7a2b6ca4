"""Grades the grader: tests every exercise with right answers, wrong ones and the starter.

The learner's trust rests on this. A check that lets a misconception pass, or a hint that names the wrong one,
is worse than none.

`verify` runs each function in `PARTS`, which yields a sentence for each problem. Some words:

    alternative    a right answer that is designed differently from solution.py
    misconception  a known mistake, from mutants.toml. Each of its forms is a set of edits to solution.py
    mutant         a copy of a right answer with one change, made by mechanical.py
    equivalent     a mutant that is still right, so that no check can fail it
"""

import ast
import difflib
import json
import os
import re
import textwrap
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from pathlib import Path

from exercises import postgres_server
from exercises.grader import BadExerciseError
from exercises.grader.judging.catalogue import Exercise, check_files, folders, own_folder
from exercises.grader.judging.diagnosis import diagnose
from exercises.grader.judging.misconceptions import FILE, Form, Misconception, Written
from exercises.grader.judging.queues_under_test import subjects
from exercises.grader.judging.records import Result, Verdict
from exercises.grader.judging.syntax import parse
from exercises.grader.reports import report
from exercises.grader.verify import verify_flaws
from exercises.grader.verify.grading_pool import Text, graded, refuted
from exercises.grader.verify.mechanical import Mechanical, mechanical_mutants, order_slips
from jobqueue.simulation import SCENARIOS

FILES = {"task.md", "starter.py", "checks.py", "solution.py", "exercise.toml", "mutants.toml", "alternatives"}
IGNORED = {"__pycache__"}
SHORTEST_QUOTE = 12  # characters; a hint can contain a shorter line of the solution
FEWEST_ALTERNATIVES = 2
FEWEST_MISCONCEPTIONS = 8
MOST_SHOWN = 40  # lines of a difference
WHOLE_ONE_IN = 8  # even in a quick run, every eighth wrong answer takes all checks
KINDLY = {Verdict.NOT_ATTEMPTED, Verdict.SKIPPED}  # the only verdicts that an untouched starter can get

Tell = Callable[[str], None]


def verify(
    exercise: Exercise, tell: Tell = lambda _: None, *, write: bool = False, quick: bool = False
) -> list[str]:
    """Test one exercise, and return a sentence for each problem with it; an empty list if it is sound.

    Args:
        exercise: The exercise.
        tell: Called with each part's name as it begins.
        write: Whether to write the checks that each mistake fails to verdicts.toml, instead of comparing them
            with that file. Nothing is written if there is any other problem.
        quick: Whether most wrong answers skip the checks that they're known to pass. Ignored when writing.
    """
    if exercise.server and (problem := postgres_server.missing()):
        return [f"{exercise.id}: {problem}"]
    found: list[str] = []
    parts = QUICK_PARTS if quick and not write else PARTS
    for name, part in parts.items():
        if write and part is _verdicts_problems:
            continue
        tell(name)
        found += [f"{exercise.id}, {name}: {problem}" for problem in part(exercise)]
    if write and found:
        found.append(f"{exercise.id}: {FILE} is not written, as long as something else is wrong")
    elif write:
        (exercise.folder / FILE).write_text(found_verdicts(exercise), encoding="utf-8")
    return found


def skipped(exercise: Exercise) -> str:
    """Return why an exercise can't be verified on this machine; empty if it can, or if `CI` is set."""
    return "" if os.environ.get("CI") or not exercise.server else postgres_server.missing()


def _file_problems(exercise: Exercise) -> Iterator[str]:
    """Yield a message for each file that is missing or out of place, and for too few answers to test with."""
    present = {path.name for path in exercise.folder.iterdir()} - IGNORED
    wanted = FILES | verify_flaws.FILES if exercise.kind == "tests" else FILES
    # The kit holds its own exercises to more than a teacher has to do.
    is_lenient = exercise.folder.parent == own_folder()
    missing = wanted - present
    if is_lenient:
        missing.discard("alternatives")
    yield from (f"{name} is missing" for name in sorted(missing))
    if not is_lenient:
        checks = {path.name for path in check_files(exercise.folder)}
        yield from (f"{name} does not belong here" for name in sorted(present - wanted - checks - {FILE}))
        if len(exercise.alternatives()) < FEWEST_ALTERNATIVES:
            yield f"there are fewer than {FEWEST_ALTERNATIVES} right answers that are built otherwise"
        if len(exercise.misconceptions) < FEWEST_MISCONCEPTIONS:
            yield f"there are fewer than {FEWEST_MISCONCEPTIONS} misconceptions"
    yield from _reference_problems(exercise, root=None if is_lenient else exercise.folder.parent)


def _reference_problems(exercise: Exercise, root: Path | None) -> Iterator[str]:
    """Yield a message for each scenario or exercise that is named and doesn't exist."""
    scenarios = {"exercise.toml": exercise.scenario, **exercise.scenarios}
    scenarios |= {wrong.id: wrong.scenario for wrong in exercise.misconceptions}
    for where, scenario in scenarios.items():
        if scenario and scenario not in SCENARIOS:
            yield f"{where}: no scenario is named {scenario!r}"

    existing = {folder.name.partition("_")[0] for folder in folders(root)}
    for name in exercise.prerequisites:
        if name not in existing or name >= exercise.short:
            yield f"prerequisite {name!r} is no earlier exercise"
    for path in sorted(file for file in exercise.folder.iterdir() if file.suffix in {".py", ".md", ".toml"}):
        named = set(re.findall(r"\bex\d\d", path.read_text(encoding="utf-8")))
        yield from (f"{path.name} names {name}, which does not exist" for name in sorted(named - existing))


def _text_problems(exercise: Exercise) -> Iterator[str]:
    """Yield a message for each mismatch in names, titles or signatures among task, starter and solutions."""
    task = exercise.text("task.md")
    starter = exercise.text("starter.py")
    wanted = public_methods(starter)
    names = {name for dotted in wanted for name in dotted.split(".")} - {"__init__"}
    yield from (f"task.md does not mention {name}" for name in sorted(names) if name not in task)
    titles = [f"Task {part.number}: {part.title}" for part in exercise.tasks]
    yield from (f"task.md does not say '{title}'" for title in titles if title not in task)
    yield from _hole_problems(exercise, starter)
    for path in [exercise.folder / "solution.py", *exercise.alternatives()]:
        other = public_methods(path.read_text(encoding="utf-8"))
        for method, parameters in wanted.items():
            if other.get(method) != parameters:
                yield f"{path.name}: {method} differs from the starter's"


def _hole_problems(exercise: Exercise, starter: str) -> Iterator[str]:
    """Yield a message unless the starter has stubs, each like `NotImplementedError("ex01, task 2: ...")`."""
    holes = re.findall(r'NotImplementedError\("(.*)"\)', starter)
    tasks = {task.number for task in exercise.tasks}
    for hole in holes:
        match = re.match(rf"{exercise.short}, task (\d+): ", hole)
        if match is None or int(match[1]) not in tasks:
            yield f"a hole in the starter does not name exercise and task: {hole!r}"
    if not holes:
        yield "the starter has no holes"


def _starter_problems(exercise: Exercise) -> Iterator[str]:
    (result,) = graded(exercise, [exercise.text("starter.py")])
    unkind = [check.name for check in result.checks if check.verdict not in KINDLY]
    yield from (f"{name} is neither 'not attempted' nor 'skipped'" for name in unkind)


def _right_answer_problems(exercise: Exercise) -> Iterator[str]:
    paths = [exercise.folder / "solution.py", *exercise.alternatives()]
    results = graded(exercise, [path.read_text(encoding="utf-8") for path in paths])
    for path, result in zip(paths, results, strict=True):
        for check in result.checks:
            if check.verdict is not Verdict.PASS:
                yield f"{path.name}: {check.name}: {check.verdict.value}: {check.reason or check.got}"


def _misconception_problems(exercise: Exercise, *, quick: bool = False) -> Iterator[str]:
    """Yield a message for each mistake that survives its check, is misdiagnosed, or fails like another."""
    solution = exercise.text("solution.py")
    for wrong, form in _forms(exercise):
        try:
            form.applied_to(solution)
        except BadExerciseError as problem:
            yield f"{wrong.id}: {problem}"
            # A mistake whose edits don't apply can't be graded, so the rest goes on without it.
            others = tuple(other for other in exercise.misconceptions if other is not wrong)
            exercise = replace(exercise, misconceptions=others)
    forms = list(_forms(exercise))
    results = _graded_forms(exercise, quick=quick)
    seen = [_failures_in(result) for result in results]
    known = _with_failures(exercise, seen)  # verdicts.toml may be out of date, or not written yet
    patterns: dict[frozenset[tuple[str, str]], str] = {}  # each mistake's id, by its (check, how) pairs
    for (wrong, form), result, fails in zip(forms, results, seen, strict=True):
        if form is wrong.forms[0] and exercise.happy_path not in result.named(Verdict.PASS):
            yield f"{wrong.id} does not even pass the happy path"
        if form.killed_by not in fails:
            yield f"{wrong.id} survives {form.killed_by}"
        found = diagnose(result.checks, known, form.applied_to(solution))
        if found is None or found.misconception != wrong.id or not found.exact:
            diagnosed_as = found.misconception if found else "nothing"
            yield f"{wrong.id} is diagnosed as {diagnosed_as}"
        pattern = frozenset(fails.items())
        if pattern in patterns:
            yield f"{wrong.id} fails in the same way as {patterns[pattern]}: add a check that tells them apart"
        patterns[pattern] = wrong.id


def _forms(exercise: Exercise) -> Iterator[tuple[Misconception, Form]]:
    for wrong in exercise.misconceptions:
        for form in wrong.forms:
            yield wrong, form


def _graded_forms(exercise: Exercise, *, quick: bool) -> list[Result]:
    """Grade each variant of each known mistake. With `quick`, most skip the checks they are known to pass."""
    solution = exercise.text("solution.py")
    texts = []
    for number, (_, form) in enumerate(_forms(exercise)):
        is_whole = not quick or not form.fails or number % WHOLE_ONE_IN == 0
        only = () if is_whole else (exercise.happy_path, form.killed_by, *form.fails)
        texts.append(Text(form.applied_to(solution), frozenset(only)))
    return graded(exercise, texts)


def _failures_in(result: Result) -> dict[str, str]:
    """Return how each failed check failed, by the check's name."""
    return {check.name: check.how for check in result.checks if check.verdict is Verdict.FAIL}


def _with_failures(exercise: Exercise, seen: Sequence[dict[str, str]]) -> list[Misconception]:
    """Return the known mistakes with their recorded failures replaced by those just observed."""
    failures = iter(seen)  # in the order of `_forms`
    mistakes = []
    for wrong in exercise.misconceptions:
        forms = tuple(replace(form, written=Written(next(failures))) for form in wrong.forms)
        mistakes.append(replace(wrong, forms=forms))
    return mistakes


def found_verdicts(exercise: Exercise, *, quick: bool = False) -> str:
    """Grade every known mistake, and return the text that verdicts.toml should have."""
    results = _graded_forms(exercise, quick=quick)
    known = _with_failures(exercise, [_failures_in(result) for result in results])
    remaining_results = iter(results)
    verdicts: dict[str, list[Written]] = {}
    for wrong in known:
        for form in wrong.forms:
            result = next(remaining_results)
            seen = replace(result, diagnosis=diagnose(result.checks, known))
            head = report.head(seen) if form is wrong.forms[0] else ""
            verdicts.setdefault(wrong.id, []).append(Written(form.fails, head))
    return as_text(exercise.short, verdicts)


def _verdicts_problems(exercise: Exercise, *, quick: bool = False) -> Iterator[str]:
    """Yield a diff if verdicts.toml differs from the checks that the known mistakes really fail."""
    try:
        found = found_verdicts(exercise, quick=quick)
    except BadExerciseError:
        return  # an edit doesn't apply, which `_misconception_problems` reports
    path = exercise.folder / FILE
    written = path.read_text(encoding="utf-8") if path.is_file() else ""
    if found == written:
        return
    changes = difflib.unified_diff(
        written.splitlines(), found.splitlines(), f"{FILE}, as written", f"{FILE}, as found", n=2, lineterm=""
    )
    shown = list(islice(changes, MOST_SHOWN))
    yield "\n".join(
        [f"{FILE} says something else; if that is wanted: jobkit verify {exercise.short} --write", *shown]
    )


def _equivalent_problems(exercise: Exercise) -> Iterator[str]:
    """Yield a message for each mutant that is listed as equivalent but is no longer generated."""
    if not exercise.equivalents:
        return
    if exercise.kind == "tests":  # there the queue is changed, and the solution has to notice
        mutants = mechanical_mutants(subjects(exercise.folder).text)
    else:
        mutants = _mutants_of(exercise)
    names = {mutant.change for mutant in mutants}
    yield from (
        f"equivalent {name!r} is no change that is made" for name in exercise.equivalents if name not in names
    )


def _mutants_of(exercise: Exercise) -> list[Mechanical]:
    """Return the mutants of the solution, and those of each alternative with a heap or a sorted list."""
    mutants = mechanical_mutants(exercise.text("solution.py"))
    for path in exercise.alternatives():
        source = path.read_text(encoding="utf-8")
        if slips := order_slips(source):
            for mutant in [*mechanical_mutants(source), *slips]:
                mutants.append(Mechanical(f"{path.name}: {mutant.change}", mutant.text))
    return mutants


def unnoticed(exercise: Exercise) -> Iterator[str]:
    """Yield a message for each mechanical mutant that no check fails, unless it's listed as equivalent.

    This is no part of `verify`: `make check-long` looks at it.
    """
    if exercise.kind == "tests":
        yield from verify_flaws.unnoticed(exercise)
        return
    mutants = _mutants_of(exercise)
    killed = refuted(exercise, [mutant.text for mutant in mutants])
    for mutant, is_killed in zip(mutants, killed, strict=True):
        listed = mutant.change in exercise.equivalents
        if is_killed and listed:
            yield f"{mutant.change!r} is listed as equivalent, but a check fails it"
        elif not is_killed and not listed:
            yield f"no check fails {mutant.change!r}: add one, or list it as equivalent with the reason"


def _hint_problems(exercise: Exercise) -> Iterator[str]:
    """Yield a message for each hint or diagnosis that quotes a line of the solution."""
    lines = {line.strip() for line in exercise.text("solution.py").splitlines()}
    quotes = sorted(line for line in lines if len(line) >= SHORTEST_QUOTE)
    for wrong in exercise.misconceptions:
        for text in (wrong.sentence, *wrong.hints):
            yield from (f"{wrong.id} quotes the solution: {quote}" for quote in quotes if quote in text)


def public_methods(source: str) -> dict[str, str]:
    r"""Find the public methods of a text's classes, each with its parameters.

    >>> public_methods("class Q:\n    def poll(self, worker_id, lease_millis): ...")
    {'Q.poll': 'self, worker_id, lease_millis'}
    """
    found: dict[str, str] = {}
    classes = [node for node in parse(source).body if isinstance(node, ast.ClassDef)]
    for class_node in classes:
        for node in class_node.body:
            if isinstance(node, ast.FunctionDef) and (node.name == "__init__" or node.name[0] != "_"):
                found[f"{class_node.name}.{node.name}"] = ", ".join(arg.arg for arg in node.args.args)
    return found


PARTS: dict[str, Callable[[Exercise], Iterator[str]]] = {
    "files": _file_problems,
    "texts": _text_problems,
    "starter": _starter_problems,
    "right answers": _right_answer_problems,
    "misconceptions": _misconception_problems,
    "flaws": verify_flaws.flaws,
    "equivalents": _equivalent_problems,
    "hints": _hint_problems,
    "written verdicts": _verdicts_problems,
}
QUICK_PARTS = PARTS | {
    "misconceptions": partial(_misconception_problems, quick=True),
    "written verdicts": partial(_verdicts_problems, quick=True),
}


LONGEST_LINE = 110
HEADING = "# Written by `jobkit verify {short} --write`. Read the difference before you commit it.\n"


def as_text(short: str, verdicts: Mapping[str, Sequence[Written]]) -> str:
    """Return the text of an exercise's verdicts.toml for these verdicts."""
    lines = [HEADING.format(short=short)]
    for name, forms in verdicts.items():
        for form in forms:
            lines += [f"[[{name}]]", *_toml_lines(form)]
        lines.append("")
    return "\n".join(lines).rstrip("\n") + "\n"


def _toml_lines(form: Written) -> Iterator[str]:
    """Yield the lines of one form's table, such as `fails.accepted = ["late_report", "old_token"]`."""
    by_how: dict[str, list[str]] = {}
    for check, how in form.fails.items():
        by_how.setdefault(how, []).append(check)
    for how, checks in by_how.items():
        key = how if how.isidentifier() and how.isascii() else json.dumps(how)
        names = [json.dumps(check) for check in checks]
        line = f"fails.{key} = [{', '.join(names)}]"
        if len(line) <= LONGEST_LINE:
            yield line
        else:
            yield f"fails.{key} = ["
            yield from textwrap.wrap(
                ", ".join(names), LONGEST_LINE, initial_indent="  ", subsequent_indent="  "
            )
            yield "]"
    if form.report:
        # A literal text reads as the learner reads it; what cannot be in one is written with escapes.
        literal = "'''" not in form.report and form.report.replace("\n", "").isprintable()
        yield f"report = '''\n{form.report}'''" if literal else f"report = {json.dumps(form.report)}"
