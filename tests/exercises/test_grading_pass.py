"""The command that verifies exercises, and what it keeps of the kit's own texts, no longer than it is true."""

import json
import shutil
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Self

import pytest
from click.testing import CliRunner

from exercises.grader.judging.catalogue import Exercise, find, load
from exercises.grader.judging.records import CheckResult, Verdict
from exercises.grader.process.answer_process import Limits
from exercises.grader.verify import cache, grading_pool
from exercises.grader.verify.cache import GradingCache, collect_files_with_imports, compute_version_hash
from exercises.grader.verify.grading_pool import AnswerSource, detect_failing_answers, grade_answers
from exercises.grader.verify.verify import Tell
from exercises.harness.queues import whole_queue_races
from tests.small_exercise import EXERCISE, SOLUTION
from webui.cli.teach import verify as verify_command
from webui.cli.teach.verify import verify_


@pytest.fixture(autouse=True)
def kept(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The folder of a cache that is empty yet."""
    folder = tmp_path / "cache"
    monkeypatch.setattr(cache, "cache_folder", lambda: folder)
    return folder


@pytest.fixture
def copy(tmp_path: Path) -> Path:
    """The exercise's folder, to be changed."""
    return Path(
        shutil.copytree(EXERCISE.folder, tmp_path / EXERCISE.id, ignore=shutil.ignore_patterns("__pycache__"))
    )


def nobody(*_: object) -> None:
    """Take the place of whoever would grade."""
    raise AssertionError("graded again")


@pytest.mark.slow
def test_a_text_is_graded_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Also by another process; and what comes back is the same in all that a report needs."""
    texts = [SOLUTION, EXERCISE.misconceptions[0].applied_to(SOLUTION), SOLUTION]
    first = grade_answers(EXERCISE, texts, 1)
    killed = detect_failing_answers(EXERCISE, texts[:2])
    monkeypatch.setattr(grading_pool, "grading_pool", nobody)
    assert grade_answers(EXERCISE, texts, 1) == first
    assert detect_failing_answers(EXERCISE, texts[:2]) == killed == [False, True]
    assert [one.passed for one in first] == [True, False, True]
    assert first[1].diagnosis is not None
    with pytest.raises(AssertionError, match="graded again"):
        grade_answers(EXERCISE, [f"{SOLUTION}\n"])


def test_some_checks_are_never_taken_for_all() -> None:
    """A text that was graded by only some checks is graded again when all are asked for."""
    wrong = EXERCISE.misconceptions[0]
    some = AnswerSource(wrong.applied_to(SOLUTION), frozenset({EXERCISE.happy_path}))
    assert grade_answers(EXERCISE, [some], 1)[0].passed
    assert wrong.killed_by in grade_answers(EXERCISE, [some.source], 1)[0].list_checks_with_verdict(
        Verdict.FAIL
    )


def test_some_checks_wait_for_their_needs_as_all_do() -> None:
    """A check that a learner would see skipped doesn't kill a mistake, even by way of one that wasn't run."""
    first, between, last = EXERCISE.checks[:3]
    chain = (first, replace(between, needs=(first.name,)), replace(last, needs=(between.name,)))
    nothing = SOLUTION.replace("        return ", "        return not ")
    (found,) = grade_answers(
        replace(EXERCISE, checks=chain), [AnswerSource(nothing, frozenset({first.name, last.name}))], 1
    )
    assert [check.verdict for check in found.checks] == [Verdict.FAIL, Verdict.SKIPPED, Verdict.SKIPPED]


@pytest.fixture
def pool(monkeypatch: pytest.MonkeyPatch) -> list[CheckResult]:
    """Return what every text is found to be, without a process."""
    found = [CheckResult(check.name, 1, 1, "promise", Verdict.PASS) for check in EXERCISE.checks]
    pool = SimpleNamespace(grade=lambda texts: [tuple(found) for _ in texts])
    monkeypatch.setattr(grading_pool, "grading_pool", lambda *_: nullcontext(pool))
    return found


@pytest.mark.usefixtures("pool")
@pytest.mark.parametrize(
    "spoilt", ["", "[]]", '"odd"', '[{"name": "x"}]', '[{"verdict": "so", "trace": [], "line": 3}]']
)
def test_an_entry_that_cannot_be_read_is_found_anew(kept: Path, spoilt: str) -> None:
    """Half a file, or one of another kind, is no finding."""
    (first,) = grade_answers(EXERCISE, [SOLUTION])
    (entry,) = kept.rglob("*.json")
    entry.write_text(spoilt, encoding="utf-8")
    assert grade_answers(EXERCISE, [SOLUTION]) == [first]
    assert entry.read_text(encoding="utf-8") != spoilt


def test_what_stayed_open_is_not_kept(kept: Path, pool: list[CheckResult]) -> None:
    """On another day there may be time enough."""
    pool[0] = replace(pool[0], verdict=Verdict.INCONCLUSIVE)
    (found,) = grade_answers(EXERCISE, [SOLUTION])
    assert found.checks == tuple(pool)
    assert list(kept.rglob("*.json")) == []
    pool[0] = replace(pool[0], verdict=Verdict.PASS)
    (right,) = grade_answers(EXERCISE, [SOLUTION])
    assert right.passed
    assert len(list(kept.rglob("*.json"))) == 1


@pytest.mark.usefixtures("pool")
def test_nothing_is_lost_where_nothing_can_be_kept(kept: Path) -> None:
    """A cache is no reason to stumble."""
    kept.write_text("a file where the folder should be", encoding="utf-8")
    assert [one.passed for one in grade_answers(EXERCISE, [SOLUTION])] == [True]


def test_a_version_is_what_decides_and_nothing_else(copy: Path) -> None:
    """Words about mistakes, tasks and answers decide nothing; checks, limits and what they import do."""
    before = compute_version_hash(load(copy))
    assert before == compute_version_hash(EXERCISE)
    for name in ("mutants.toml", "verdicts.toml", "task.md", "solution.py"):
        with (copy / name).open("a", encoding="utf-8") as file:
            file.write("\n# A remark.\n")
    assert compute_version_hash(load(copy)) == before
    limited = compute_version_hash(replace(load(copy), limits=Limits(total_seconds=3.0)))
    found = {before, limited}
    for name, more in {"checks.py": "CHECKS = ", "exercise.toml": 'story = "submit'}.items():
        text = (copy / name).read_text(encoding="utf-8")
        (copy / name).write_text(text.replace(more, f"{more} "), encoding="utf-8")
        found.add(compute_version_hash(load(copy)))
    assert len(found) == 4
    roots = [EXERCISE.folder / name for name in ("checks.py", "starter.py")]
    files = {path.relative_to(cache.KIT).as_posix() for path in collect_files_with_imports(roots)}
    assert {
        "exercises/grader/judging/case.py",
        "exercises/harness/queues/queue_driver.py",
        "jobqueue/clock.py",
    } <= files
    assert Path(whole_queue_races.__file__).relative_to(cache.KIT).as_posix() not in files


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("name", "file", "counts"),
    [
        ("durable_claim", "exercises/harness/databases/failing_statement.py", True),
        ("break_the_queue", "exercises/*_break_the_queue/flaws.toml", True),
        ("break_the_queue", "exercises/grader/verify/verify_flaws.py", True),
        ("charge_and_receipt", "jobqueue/testing/auto/file_writes.py", True),
        ("coding_round", "exercises/*_your_own_queue/checks.py", True),
        ("your_queue_grows", "exercises/harness/disk.py", True),
        ("your_queue_grows", "exercises/grader/wire.py", True),
        ("your_queue_grows", "exercises/*_your_own_queue/checks.py", True),
        ("your_queue_grows", "exercises/*_coding_round/starter.py", False),
        ("your_queue_grows", "exercises/*_your_own_queue/task.md", False),
        ("your_own_queue", "exercises/*_your_queue_grows/checks.py", False),
        ("your_queue_grows", "exercises/classroom/autograder.py", False),
    ],
)
def test_a_file_of_the_kit_changes_the_version_if_it_can_decide_a_grade(name, file, counts, monkeypatch):
    exercise = find(name)
    before = compute_version_hash(exercise)
    (edited,) = cache.KIT.glob(file)
    read_bytes = Path.read_bytes
    monkeypatch.setattr(Path, "read_bytes", lambda path: b"" if path == edited else read_bytes(path))
    assert (compute_version_hash(exercise) != before) == counts


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("file", "use", "counts"),
    [
        ("data/cases.bin", "pass", True),
        ("helper.py", "pass", True),
        ("solution.py", "open(HERE / 'solution.py')", True),
        ("../shared.py", "import shared", True),
        ("../tables/cases.csv", "open(HERE / '../tables/cases.csv')", True),
        ("../ex51_base/cases.csv", "find('ex51')", True),
        ("../ex51_base/cases.csv", "pass", False),
        ("../grades.csv", "pass", False),
        ("__pycache__/helper.pyc", "pass", False),
        (".git/index", "pass", False),
    ],
)
def test_a_teachers_file_changes_the_version_if_the_checks_can_use_it(copy, file, use, counts):
    with (copy / "checks.py").open("a", encoding="utf-8") as checks:
        checks.write(f"def use():\n    {use}\n")
    (copy / file).parent.mkdir(exist_ok=True)
    (copy / file).write_bytes(b"")
    (copy.parent / "ex51_base").mkdir(exist_ok=True)
    (copy.parent / "ex51_base/exercise.toml").touch()
    before = compute_version_hash(load(copy))
    (copy / file).write_bytes(b"\xff is neither text nor Python")
    assert (compute_version_hash(load(copy)) != before) == counts


@pytest.mark.parametrize(
    ("old", "new", "counts"),
    [
        ("independent = [", f'independent = ["{EXERCISE.happy_path}", ', True),
        ('title = "', 'title = "New: ', False),
    ],
)
def test_a_setting_changes_the_version_unless_it_is_only_shown(copy, old, new, counts):
    (copy / "exercise.toml").write_text(EXERCISE.text("exercise.toml").replace(old, new), encoding="utf-8")
    assert (compute_version_hash(load(copy)) != compute_version_hash(EXERCISE)) == counts


def test_an_installed_kit_keeps_nothing_on_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    """But in memory, as long as the process runs."""
    monkeypatch.setattr(cache, "cache_folder", lambda: None)
    GradingCache(EXERCISE).put("checks", "a text", [1])
    assert GradingCache(EXERCISE).get("checks", "a text") == [1]
    assert GradingCache(EXERCISE).get("checks", "another text") is None


DEAD_LETTERS = find("dead_letters_and_redrive")


@pytest.fixture(autouse=True)
def no_handlers(monkeypatch: pytest.MonkeyPatch) -> None:
    """The signals of the program that runs the tests stay as they are."""
    monkeypatch.setattr(verify_command, "interrupt_on_stop_signals", lambda: None)


@pytest.fixture(autouse=True)
def sound_missions(monkeypatch: pytest.MonkeyPatch) -> None:
    """The missions are proven elsewhere."""
    monkeypatch.setattr(verify_command, "verify_missions", lambda _, *, write: [])  # noqa: ARG005


@pytest.fixture
def two(monkeypatch: pytest.MonkeyPatch) -> None:
    """There are two exercises."""
    monkeypatch.setattr(verify_command, "catalogue", lambda: [EXERCISE, DEAD_LETTERS])


def answered(monkeypatch: pytest.MonkeyPatch, *, out: str, err: str = "") -> list[list[str]]:
    """Let every process that is started say this; return what was started."""
    started: list[list[str]] = []

    class Process:
        """One that says it at once."""

        def __init__(self, command: list[str], **_: object) -> None:
            started.append(command)

        def __enter__(self) -> Self:
            return self

        def __exit__(self, *_: object) -> None:
            """Nothing is left of it."""

        def communicate(self) -> tuple[str, str]:
            return out, err

    monkeypatch.setattr("subprocess.Popen", Process)
    return started


@pytest.mark.usefixtures("small_exercise")
def test_one_is_told_part_by_part(monkeypatch: pytest.MonkeyPatch) -> None:
    """In this process; its problems come last, before the sum."""

    def verify(exercise: Exercise, tell: Tell, *, write: bool, quick: bool) -> list[str]:
        tell("files, to be written" if write else "files, quickly" if quick else "files")
        return [f"{exercise.id}, files: notes.txt does not belong here"]

    monkeypatch.setattr(verify_command, "verify_exercise", verify)
    said = CliRunner().invoke(verify_, ["ex60"])
    assert said.exit_code == 1
    assert said.output.splitlines()[1:] == [
        "  files",
        "  ex60_tokens, files: notes.txt does not belong here",
        "Verified: 1. Problems: 1.",
    ]
    reported = json.loads(CliRunner().invoke(verify_, ["ex60", "--json"]).output)
    problems = ["ex60_tokens, files: notes.txt does not belong here"]
    assert reported == {EXERCISE.id: {"skipped": "", "problems": problems}}
    assert "  files, to be written" in CliRunner().invoke(verify_, ["ex60", "--write"]).output
    assert "  files, quickly" in CliRunner().invoke(verify_, ["ex60", "--quick"]).output
    assert "can't be used with --quick" in CliRunner().invoke(verify_, ["ex60", "--quick", "--write"]).output


@pytest.mark.usefixtures("two")
def test_all_are_verified_in_processes_of_their_own(monkeypatch: pytest.MonkeyPatch) -> None:
    """The one with more to do begins; what each says is passed on as it comes."""
    sound = {"skipped": "", "problems": []}
    started = answered(
        monkeypatch, out=json.dumps({EXERCISE.id: sound, DEAD_LETTERS.id: {**sound, "problems": ["Odd."]}})
    )
    said = CliRunner().invoke(verify_, [])
    assert [command[-2] for command in started] == [DEAD_LETTERS.id, EXERCISE.id]
    CliRunner().invoke(verify_, ["--write"])
    assert [command[-3:] for command in started[2:]] == [
        [one.id, "--json", "--write"] for one in (DEAD_LETTERS, EXERCISE)
    ]
    lines = said.output.splitlines()
    assert lines[-1] == "Verified: 3. Problems: 1."
    assert lines[lines.index("  Odd.") - 1].split()[3] == "dead_letters_and_redrive:"
    assert said.exit_code == 1


@pytest.mark.usefixtures("two")
@pytest.mark.parametrize(
    ("out", "err", "says"),
    [
        ("", "Traceback\nMemoryError", "ex60_tokens: the verification ended unexpectedly: MemoryError"),
        ("{}", "", "ex60_tokens: the verification ended unexpectedly: it printed no error"),
    ],
)
def test_a_process_that_breaks_off_is_a_problem(
    monkeypatch: pytest.MonkeyPatch, out: str, err: str, says: str
) -> None:
    """Nothing said is never taken for nothing found."""
    answered(monkeypatch, out=out, err=err)
    said = CliRunner().invoke(verify_, [])
    assert says in said.output
    assert (said.exit_code, said.output.splitlines()[-1]) == (1, "Verified: 3. Problems: 2.")


@pytest.mark.usefixtures("two")
def test_what_is_skipped_is_said_and_not_counted(monkeypatch: pytest.MonkeyPatch) -> None:
    """With its reason."""
    skipped = {"skipped": "There is no server.", "problems": []}
    answered(
        monkeypatch, out=json.dumps({EXERCISE.id: skipped, DEAD_LETTERS.id: {"skipped": "", "problems": []}})
    )
    said = CliRunner().invoke(verify_, [])
    assert "ex60_tokens: skipped. There is no server." in said.output
    assert (said.exit_code, said.output.splitlines()[-1]) == (0, "Verified: 2. Problems: 0.")


@pytest.mark.long  # continuous integration verifies all exercises in this way
def test_a_real_process_is_asked(monkeypatch: pytest.MonkeyPatch) -> None:
    """A small exercise of the kit, through the whole command."""
    exercise = find("tenants_and_cost")
    monkeypatch.setattr(verify_command, "catalogue", lambda: [exercise])
    said = CliRunner().invoke(verify_, [])
    assert said.output.splitlines() == [
        f"1 of 1  {exercise.id}: {len(exercise.checks)} checks, {len(exercise.misconceptions)} misconceptions",
        "Verified: 2. Problems: 0.",
    ]
