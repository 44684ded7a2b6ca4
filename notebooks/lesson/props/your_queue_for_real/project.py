"""Writes the lesson's project: the files of `notebooks/project/`, the learner's queue, and their worker.

A hidden file has the digest of each file as the lesson last wrote it. A file that differs from its digest was
edited by the learner, and is never replaced. A new given file needs a name that no module of the learner's
queue can have, which is why `run-all.py` has a hyphen.
"""

import json
import re
from functools import cache
from pathlib import Path
from typing import NamedTuple

from exercises import get_kit_folder
from exercises.checking import Original, Verdict
from exercises.course import PART_TWO
from exercises.course.progress import DIGESTS, SOLVED_EIGHT, WORKER, count_puzzle_rounds_won, digest
from exercises.grader.judging.answers import FOLDER, PROJECT, AnswerFile
from exercises.grader.judging.catalogue import load
from exercises.grader.races.api import MADE_CODE
from exercises.grader.running import run as run_all_checks
from exercises.system.files import create_if_missing, write_whole
from jobqueue.display.svg import tag
from jobqueue.installation import jobkit
from lesson.cell_errors import LessonError
from lesson.display import PRE, Shown, card, coloured, rich
from lesson.kernel import IN_BROWSER, status_line
from lesson.own_answer import read_own_code
from lesson.props.your_queue_for_real.relay import GIVEN
from lesson.props.your_queue_for_real.run import ProjectRun, SkippedRun
from lesson.workplace import folder

QUEUE = "my_queue.py"
_STAND_IN_CODE = "from exercises.finished_queue import *\n"
_STAND_IN = f'''\
"""A stand-in, which needs jobkit. Finish part two and run the lesson again: your queue replaces it."""

{_STAND_IN_CODE}'''
_RETRY_POLICY = '''

from dataclasses import dataclass


@dataclass(frozen=True)
class RetryPolicy:
    """Added by the lesson. Your file had no such class, so the checks passed in jobkit's."""

    max_attempts: int
    base_backoff_millis: int
    max_backoff_millis: int

    def backoff_millis(self, attempt: int) -> int:
        return min(self.base_backoff_millis * 2 ** (attempt - 1), self.max_backoff_millis)
'''
_GITIGNORE = """\
# On Windows, these files hold the servers' secrets.
*.sock

# The programs create these files as they run.
*.db
*.db-*
bank.lock
queue.lock
__pycache__/
"""
_NEEDS_CURRENT = {"server.py": ["serving.py"], "README.md": ["run-all.py", "shop.py"]}
"""The given files that rely on today's version of others. Any other file works beside released versions."""
_NOT_IN_BROWSER = (
    "This lesson needs processes, which a browser doesn't have. Install the kit, and open the lesson with "
    "`jobkit lab`. Or read the lesson's web page, which shows recorded runs."
)
_SKIPPED = "Skipped. The cell with `lesson.Project()` says why."
SKIPPED = Shown(rich(_SKIPPED), _SKIPPED)
_saved_by_this_kernel: set[str] = set()  # the digests of workers


class WorkerVersion(NamedTuple):
    """The text and modification time of worker.py at one moment.

    The time reveals a change even if that change was undone since.
    """

    text: str
    saved_at: int | None


class Project(Shown):
    """Write or update the folder `answers/my-queue`, and show what is in it.

    Attributes:
        obstacle: why the lesson can't run here; empty if it can.
        edited: the given files that the learner has edited.
        warning: why the project doesn't run the learner's current answer to part two; empty if it does.
    """

    def __init__(self) -> None:
        self.folder = folder() / FOLDER / PROJECT
        self.edited: list[str] = []
        self.warning = ""
        self._update_files()
        shown = build_overview_card([self.obstacle], {}) if self.obstacle else self._build_status_card()
        super().__init__(shown.html, shown.text)

    def _update_files(self) -> None:
        """Bring the folder's files up to date, and set the attributes."""
        self.obstacle = _NOT_IN_BROWSER if IN_BROWSER else ""
        if self.obstacle:
            return
        given = read_project_template_files()
        try:
            self._digests = self._read_digests()
            self._write_template_files(given)
            self._git_advice = self._write_gitignore()
            self.warning = self._copy_learner_queue(taken={*given, WORKER})
        except OSError as error:
            self.obstacle = (
                f"The project can't be written to `{self.folder}`: {error.strerror}. "
                "Fix that, and run this cell again."
            )

    def _write_template_files(self, given: dict[str, str]) -> None:
        """Write the files that come with the project.

        Skip a file that the learner has edited, or that needs a newer version of an edited file.
        """
        self.edited = [name for name, text in given.items() if self._is_edited(name, text)]
        outdated = [name for name in self.edited if self._digests.get(name) != digest(given[name])]
        self._held_back: dict[str, str] = {}  # for each file that wasn't updated, the file that it waits for
        for name, text in given.items():
            if name in self.edited:
                continue
            blockers = [other for other in _NEEDS_CURRENT.get(name, []) if other in outdated]
            has_older_version = self._read_file(name) not in {"", text}
            if blockers and has_older_version:
                self._held_back[name] = blockers[0]
            else:
                self._write_unless_edited(name, text)

    def _write_gitignore(self) -> list[str]:
        """Create .gitignore unless the learner has one. Return advice if theirs may let git stage a secret."""
        create_if_missing(self.folder / ".gitignore", _GITIGNORE)
        if "*.sock" in map(str.rstrip, self._read_file(".gitignore").splitlines()):
            return []
        return ["Add the line `*.sock` to the project's `.gitignore`. On Windows, those files hold secrets."]

    def _build_status_card(self) -> Shown:
        lines = [
            f"Your project is in `{self.folder}`.",
            self.warning or f"`{QUEUE}` is your queue from part two.",
        ]
        lines += [
            f"You've edited `{name}`, so it wasn't replaced. For a fresh copy, rename it and rerun this cell."
            for name in self.edited
        ]
        lines += [
            f"`{name}` wasn't updated, because its new version needs a fresh copy of `{other}`."
            for name, other in self._held_back.items()
        ]
        lines += self._git_advice
        return build_overview_card(
            lines, {name: self._read_file(name) for name in [*read_project_template_files(), QUEUE]}
        )

    def show(self, name: str) -> Shown:
        """Show one of the project's files."""
        if self.obstacle:
            return SKIPPED
        if not (self.folder / name).is_file():
            raise LessonError(f"The project has no file {name}.")
        return build_file_listing(name, self._read_file(name))

    def run(self, worker: str = "simple_worker.py") -> ProjectRun | SkippedRun:
        """Return a context manager that runs the project's programs on new databases."""
        if self.obstacle:
            return SkippedRun(SKIPPED.html, SKIPPED.text)
        return ProjectRun(self.folder, worker)

    def summary(self) -> Shown:
        """Show what the learner has built, and where it is."""
        self._update_files()  # the puzzle, or the learner, may have changed the files since
        if self.obstacle:
            return SKIPPED
        queue = self.warning or f"`{QUEUE}` is your queue, with leases, tokens, backoff and a store."
        if not (self.folder / WORKER).exists():
            worker = f"`{WORKER}` appears when you run the puzzle."
        elif rounds := count_puzzle_rounds_won(self.folder):
            worker = f"`{WORKER}` is your worker. It has passed rounds 1 to {rounds} of the puzzle."
        else:
            worker = f"`{WORKER}` is your worker. Its current version hasn't passed every round yet."
        where = f"**Your project is in** `{self.folder}`."
        readme = "`README.md` explains how to run the project in a terminal."
        return build_overview_card([where, queue, worker, readme, *self._git_advice], {})

    def save_worker(self, cell: str) -> str:
        """Save the puzzle's cell as worker.py, unless that would overwrite the learner's edits.

        Return a remark for the learner, or "".
        """
        path = self.folder / WORKER
        saved = self._read_file(WORKER)
        last_written = self._digests.get(WORKER)
        remark = ""
        if saved.strip() and saved not in {cell, build_starter_code()}:
            use_the_cell = f"To use the cell instead, delete or rename `{path}`."
            is_from_elsewhere = digest(saved) not in _saved_by_this_kernel
            if digest(cell) == last_written or (cell == build_starter_code() and is_from_elsewhere):
                return (
                    f"`{WORKER}` has changes that this cell lacks, so the rounds run that file. {use_the_cell}"
                )
            if digest(saved) != last_written:
                raise LessonError(
                    f"You have edited both this cell and `{WORKER}`, so nothing was saved or run. "
                    f"To use the file, copy its code into this cell, below `%%worker`. {use_the_cell}"
                )
            if is_from_elsewhere or cell == build_starter_code():  # this notebook may be older than the file
                backup = AnswerFile(path, path).back_up(saved.encode())
                remark = f"The previous `{WORKER}` was saved as `{backup.name}`."

        write_whole(path, cell)
        self._save_digest(WORKER, cell)
        _saved_by_this_kernel.add(digest(cell))
        return remark

    def read_worker_version(self) -> WorkerVersion:
        """Return the current text and modification time of worker.py."""
        path = self.folder / WORKER
        return WorkerVersion(self._read_file(WORKER), path.stat().st_mtime_ns if path.exists() else None)

    def record_solved_worker(self, text: str) -> None:
        """Save the hash of the worker's source that has passed all of the puzzle's rounds."""
        self._digests = self._read_digests()  # another notebook may have written files during the rounds
        self._save_digest(SOLVED_EIGHT, text)

    def _copy_learner_queue(self, taken: set[str]) -> str:
        """Copy the learner's answer to part two and its modules into the project, if it passes its checks.

        Return the text for `warning`.
        """
        exercise = load(get_kit_folder(PART_TWO))
        answer = AnswerFile.of(exercise, folder())
        source = read_own_code(answer, exercise)
        helpers = answer.helpers(source)
        files = {name: _replace_jobkit_imports(text) for name, text in {**helpers, QUEUE: source}.items()}
        if not any(map(_defines_retry_policy, files.values())):
            files[QUEUE] += _RETRY_POLICY
        is_copied = all(self._digests.get(name) == digest(text) for name, text in files.items())
        if not is_copied and not _does_answer_pass(answer):
            return self._use_fallback_queue()

        if clashes := sorted(helpers.keys() & {*taken, QUEUE}):
            raise LessonError(
                f"Your queue imports `{clashes[0]}`, but the project needs that name for one of its own files. "
                "Rename your module."
            )
        edited = ", ".join(f"`{name}`" for name, text in files.items() if self._is_edited(name, text))
        for name, text in files.items():
            if not edited or not (self.folder / name).exists():  # a partly updated answer may not run
                self._write_unless_edited(name, text)
        if not edited:
            return ""
        return (
            f"The project uses your edited {edited}. "
            "To use your code from part two instead, delete the edited copy and rerun this cell."
        )

    def _use_fallback_queue(self) -> str:
        if self._read_file(QUEUE) and not _is_stand_in(self._read_file(QUEUE)):
            return f"Your latest code for part two hasn't passed its checks, so `{QUEUE}` wasn't updated."
        self._write_unless_edited(QUEUE, _STAND_IN)
        return (
            "Your queue hasn't passed part two yet, so the project uses a stand-in, which needs jobkit. "
            f"To use your own queue, finish part two (`{jobkit()} build {PART_TWO}`), "
            "and then run this cell again."
        )

    def _write_unless_edited(self, name: str, text: str) -> None:
        """Write a file, unless the learner has edited it."""
        if self._is_edited(name, text):
            return
        if self._read_file(name) != text:
            write_whole(self.folder / name, text)
        self._save_digest(name, text)

    def _is_edited(self, name: str, new_text: str) -> bool:
        """Return whether replacing a file with this text would lose an edit."""
        saved = self._read_file(name)
        is_given = saved == new_text or digest(saved) == self._digests.get(name) or _is_stand_in(saved)
        return (self.folder / name).exists() and not is_given

    def _read_file(self, name: str) -> str:
        path = self.folder / name
        return path.read_text("utf-8", "replace") if path.is_file() else ""

    def _save_digest(self, name: str, text: str) -> None:
        if self._digests.get(name) != digest(text):
            self._digests[name] = digest(text)
            write_whole(self.folder / DIGESTS, json.dumps(self._digests, indent=1))

    def _read_digests(self) -> dict[str, str]:
        """Return the saved digest of each project file, or an empty dict if they are missing or invalid.

        Without digests, every file that differs counts as edited, so nothing is lost.
        """
        try:
            return dict(json.loads(self._read_file(DIGESTS)))
        except (ValueError, TypeError):
            return {}


def read_project_template_files() -> dict[str, str]:
    """Return the text of each file that comes with the project, by name."""
    return {path.name: path.read_text("utf-8") for path in [GIVEN / "README.md", *sorted(GIVEN.glob("*.py"))]}


def build_starter_code() -> str:
    """Return the puzzle cell's initial code, which is simple_worker.py with one more import."""
    _docstring, _, code = read_project_template_files()["simple_worker.py"].partition("\n\n")
    return code.replace("import Remote", "import IllegalStateError, Remote")


def build_overview_card(lines: list[str], files: dict[str, str]) -> Shown:
    """Return a card with these sentences, and a collapsed listing of each file."""
    parts = [tag("p", raw=rich(line), style="overflow-wrap:anywhere") for line in lines]
    parts += [
        tag("details", raw=tag("summary", name) + build_file_listing(name, text).html)
        for name, text in files.items()
    ]
    return Shown(card(parts), "\n".join(lines))


def build_file_listing(name: str, text: str) -> Shown:
    """Return a file's text as a cell output with syntax highlighting."""
    html = coloured(text, "python" if name.endswith(".py") else "text")
    style = f"{PRE};font-size:12px;word-break:normal;overflow-wrap:anywhere"
    return Shown(tag("pre", raw=html, style=style), text)


def _is_stand_in(source: str) -> bool:
    """Return whether the source is the stand-in, under any release's docstring."""
    docstring, _, code = source.partition("\n\n")
    return docstring.startswith('"""A stand-in, ') and "\n" not in docstring and code == _STAND_IN_CODE


def _does_answer_pass(answer: AnswerFile) -> bool:
    """Return whether the answer passes part two.

    The checks run only if the saved progress doesn't have the result.
    """
    exercise = load(get_kit_folder(PART_TWO))
    saved = Original(exercise, answer).has_passed()
    if saved is not None:
        return saved
    text = answer.read(exercise)
    return _passes_part_two_checks(answer.path, text, tuple(answer.helpers(text).items()))


@cache
def _passes_part_two_checks(path: Path, text: bytes, helpers: tuple[tuple[str, str], ...]) -> bool:
    """Return whether a learner's queue passes part two's checks, so that the project can use it.

    `text` is its source, and `helpers` has the learner's other modules. Race checks are inconclusive for code
    with its own modules. That is accepted, because the project's server makes only one call at a time.
    """
    with status_line() as say:
        say("Checking your queue from part two ...")
        result = run_all_checks(load(get_kit_folder(PART_TWO)), text, path, helpers=dict(helpers))
    # A check is skipped only if it waits for one of the others.
    obstacles = [check for check in result.checks if check.verdict not in {Verdict.PASS, Verdict.SKIPPED}]
    return all(MADE_CODE in check.reason for check in obstacles)


def _defines_retry_policy(source: str) -> bool:
    """Return whether the source defines `RetryPolicy`.

    The project's server needs this class, although part two's checks don't.
    """
    return bool(re.search(r"^( *class RetryPolicy\b|RetryPolicy *[:=])", source, re.MULTILINE))


def _replace_jobkit_imports(source: str) -> str:
    """Return the source with its `jobqueue` imports changed to the project's clocks.py.

    An answer can import only the clocks from jobkit, so nothing else needs replacing.
    """
    return re.sub(r"\bjobqueue(\.clock)?\b", "clocks", source)
