"""Carries stored work over from the numbers that lessons and exercises had up to release 0.12.0 to their names.

The two tables are frozen. In anything stored, "07" and "ex14" mean what they say here, whichever folder has
that number today. No name looks like such a number, so translating twice changes nothing.

Progress, cookies and grade records are translated when they're read. A learner's files are renamed.
"""

import os
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from hashlib import sha256
from pathlib import Path

from exercises import find_teacher_folder, get_kit_folder
from exercises.system.files import make_private_folder, read_bytes_with_retry, remove, rename, write_whole

LESSON_NAMES = {
    "00": "start_here",
    "01": "life_of_a_job",
    "01b": "your_first_real_job",
    "02": "leases_and_expiry",
    "02b": "heartbeats",
    "03": "zombies_and_fencing",
    "04": "backoff_and_jitter",
    "05": "dead_letters",
    "05b": "redrive",
    "06": "exactly_one_worker",
    "07": "priorities_and_fairness",
    "08": "durability_and_idempotency",
    "08b": "is_your_job_safe",
    "08c": "submitting_safely",
    "09": "skip_locked",
    "10": "capacity_and_overload",
    "11": "running_it",
    "12": "the_queue_you_use_at_work",
    "13": "the_design_round",
    "14": "your_queue_for_real",
}
EXERCISE_NAMES = {
    "ex05": "dead_letters_and_redrive",
    "ex09": "tenants_and_cost",
    "ex10": "durable_claim",
    "ex11": "skip_locked",
    "ex12": "idempotent_submit_and_receiver",
    "ex13": "break_the_queue",
    "ex14": "charge_and_receipt",
    "ex15": "resumable_import",
    "ex16": "newest_wins",
    "ex17": "coding_round",
    "ex18": "your_own_queue",
    "ex19": "your_queue_grows",
}
REMOVED_EXERCISES = (  # their files and scores keep these ids
    "ex01_who_is_next",
    "ex02_leases_and_expiry",
    "ex03_tokens",
    "ex04_backoff",
    "ex06_exactly_one_worker",
    "ex07_whole_queue",
    "ex08_hhhnnl_and_borrowing",
)
OLD_STAND_IN_MODULE = "exercises.ex19_your_queue_grows.solution"

_BACKUPS = ".versions/before-renaming"  # hidden, so that pytest doesn't run an old test
_IMPORTED_NAMES = re.compile(r"\bimport\s*(?:\([^)]*\)|[\w ,.]+)")
_IMPORT_BY_STRING = re.compile(r"import_module|importorskip|__import__|run_module|sys\.modules")
_UNFINISHED = ".versions/renaming.txt"
_LESSONS = LESSON_NAMES | {f"{number}_{name}": name for number, name in LESSON_NAMES.items()}
_OLD_IDS = {f"{number}_{name}": name for number, name in EXERCISE_NAMES.items()}
_EXERCISES = EXERCISE_NAMES | _OLD_IDS


def translate_lesson(stored: str) -> str:
    """Replace the number of a lesson or its question with the lesson's name. Return anything else unchanged.

    >>> translate_lesson("07"), translate_lesson("02b/from_now"), translate_lesson("05b_redrive")
    ('priorities_and_fairness', 'heartbeats/from_now', 'redrive')
    """
    lesson, slash, question = stored.partition("/")
    return _LESSONS.get(lesson, lesson) + slash + question


def translate_exercise(stored: str) -> str:
    """Return an exercise's name, given its number or id in release 0.12.0. Return anything else unchanged.

    A teacher's exercise can have the same number, and then keeps it.
    """
    own = find_teacher_folder()
    if stored not in _EXERCISES or (own and any(path.is_dir() for path in own.glob(f"{stored}*"))):
        return stored
    return _EXERCISES[stored]


def translate_text(text: str) -> str:
    """Return a text with the kit's exercises' names in place of their numbers.

    >>> translate_text("Rules: ex16_newest_wins.md. Then: jobkit check ex16, but not ex51.")
    'Rules: newest_wins.md. Then: jobkit check newest_wins, but not ex51.'
    """
    return re.sub(r"\bex\d\d\w*", lambda found: _EXERCISES.get(found[0], found[0]), text)


def translate_answer(source: str) -> str:
    """Return an answer as it would read if it had begun as today's starter, whose heading has no title.

    >>> translate_answer('"' * 3 + "ex16, the newest change wins: your answer.")[3:]
    'newest_wins: your answer.'
    """
    return translate_text(re.sub(r'\A(\s*"""ex\d\d), [^:.\n]*[:.]', r"\1:", source))


def describe_change(stored: str) -> str:
    """Return a sentence on what has become of an exercise such as ex16, or "" if it wasn't the kit's."""
    if stored in _EXERCISES:
        return f"{stored} is now called {_EXERCISES[stored]}."
    for exercise_id in REMOVED_EXERCISES:
        if stored in {exercise_id, exercise_id.partition("_")[0]}:
            return (
                f"{stored} was removed, because parts one and two teach the same. "
                "Your files and your score are kept."
            )
    return ""


# -- a learner's files -----------------------------------------------------------------------------------


def migrate_answers(answers: Path) -> list[str]:
    """Rename a learner's answers in the folder `answers`, and return a sentence on each change or obstacle.

    Each step is atomic and can be repeated, so it needs no lock, and the next call finishes an interrupted one.
    """
    sentences: list[str] = []
    unfinished = answers / _UNFINISHED
    with _report_errors(sentences):
        moves = _plan_moves(answers, sentences)
        if moves:
            write_whole(unfinished, "jobkit is renaming your answers, and has yet to update their imports.\n")
        for old, new in moves:
            sentences += _move(old, new)
        if moves or os.path.lexists(unfinished):
            _update_imports(answers, sentences)
            remove(unfinished)
        sentences += _rewrite(answers / "my-queue" / "my_queue.py", _translate_stand_in, answers)
    return sentences


def find_unrenamed_answer(answer: Path) -> Path | None:
    """Return this answer's file under its old name, if it's still there because the rename failed."""
    for old_id, name in _OLD_IDS.items():
        old = answer.with_stem(old_id)
        if name == answer.stem and translate_exercise(old_id) == name and os.path.lexists(old):
            return old
    return None


def migrate_notebook(old: Path, new: Path) -> list[str]:
    """Give an exercise's notebook its new path and names, and return a sentence on each change or obstacle."""
    sentences: list[str] = []
    with _report_errors(sentences):
        if _are_both_there(old, new):
            return [_describe_clash(old, new)]
        make_private_folder(new.parent)
        sentences += _move(old, new)
        _rewrite(new, _translate_magic, old.parent)
    return sentences


@contextmanager
def _report_errors(sentences: list[str]) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        folder = Path(error.filename or "").parent
        sentences.append(
            f"jobkit has to rename your files, but can't change {folder}: {error.strerror}. "
            "Nothing is lost. Fix that, and try again."
        )


def _plan_moves(answers: Path, sentences: list[str]) -> list[tuple[Path, Path]]:
    """Return the old and the new path of each answer, and of its task, its backups and its earlier versions."""
    moves = []
    for old_id, name in _OLD_IDS.items():
        old_paths = [*answers.glob(f"{old_id}.*"), *answers.glob(f".versions/{old_id}*")]
        old_paths = [path for path in old_paths if path.name.partition(".")[0] == old_id]
        if not old_paths or translate_exercise(old_id) == old_id:
            continue
        old_answer, new_answer = answers / f"{old_id}.py", answers / f"{name}.py"
        if _are_both_there(old_answer, new_answer):  # then the versions stay with their answer
            sentences.append(_describe_clash(old_answer, new_answer))
        else:
            moves += [(path, path.with_name(path.name.replace(old_id, name))) for path in sorted(old_paths)]
    return moves


def _are_both_there(old: Path, new: Path) -> bool:
    # In this order, a rename by another process can't make it seem so.
    return os.path.lexists(new) and os.path.lexists(old)


def _describe_clash(old: Path, new: Path) -> str:
    return (
        f"{old} wasn't renamed, because {new} exists already. jobkit uses only the second. "
        "Move the one that you don't want out of its folder."
    )


def _move(old: Path, new: Path) -> list[str]:
    if _are_both_there(old, new):
        return [_describe_clash(old, new)]
    try:
        rename(old, new)
    except FileNotFoundError:  # another process was quicker
        return []
    return [f"Renamed {old} to {new.name if new.parent == old.parent else new}."]


def _update_imports(answers: Path, sentences: list[str]) -> None:
    """Renew the renamed answers' tasks, and put their names into the code that uses those answers.

    That code can be anywhere in `answers`, beside that folder, or directly in a neighboring folder.
    """
    renamed = {
        old_id: name
        for old_id, name in _OLD_IDS.items()
        if os.path.lexists(answers / f"{name}.py") and not os.path.lexists(answers / f"{old_id}.py")
    }
    for name in renamed.values():
        sentences += _rewrite(answers / f"{name}.md", partial(_renew_task, name=name), answers)

    work = answers.parent
    scripts_by_folder: dict[Path, list[Path]] = {}
    for path in sorted({*answers.rglob("*"), *work.glob("*"), *work.glob("[!.]*/*")}):
        if path.suffix in {".py", ".ipynb"} and path.parent != answers / _BACKUPS:
            scripts_by_folder.setdefault(path.parent, []).append(path)
    for folder, scripts in scripts_by_folder.items():
        is_neighbor = folder != work and not folder.is_relative_to(answers)
        meant = {
            old_id: name
            for old_id, name in renamed.items()
            if not _has_own_answer(folder, old_id, prefix="*" if is_neighbor else "")
        }
        for script in scripts:
            sentences += _rewrite(script, partial(_translate_code, renamed=meant), answers)


def _renew_task(text: str, name: str) -> str:
    """Return today's text of a task if `text` is from release 0.12.0, whose rules can differ."""
    if not re.search(r"(?m)^# ex\d\d: ", text):
        return text
    return _read_text(get_kit_folder(name) / "task.md") or text


def _has_own_answer(folder: Path, old_id: str, prefix: str) -> bool:
    """Return whether a folder has another answer under the old id, which its code then means.

    `prefix` matches what can come before the id, such as a student's name in a folder of submissions. A file
    that uses the answer, such as a test that is named after it, is no answer.
    """
    files = [*folder.glob(f"{prefix}{old_id}.py"), *folder.glob(f"answers/{old_id}.py")]
    return any(not re.search(rf"{old_id}(?!\.md)", _read_text(file)) for file in files)


def _translate_code(code: str, renamed: dict[str, str]) -> str:
    """Return Python code or a notebook's JSON with the new names of the answers that it imports or runs."""
    for old_id, name in renamed.items():
        if old_id not in code:
            continue
        mention = rf"""
            (?: (?<![\w/]) | (?<=\\[nt]) | (?<=answers/) | (?<=\./) )    # as a module, or at the answer's path
            {old_id} (?! \w | \.solution | \.py` )                       # not the kit's module, or prose
            (?! \.(?:md|ipynb|txt|csv|json|db|log|png|svg|pdf|html)\b )  # not another file
        """
        if not _IMPORT_BY_STRING.search(code):  # then the id alone in quotes is data, such as a key
            mention = rf"""(?! (?<=["']){old_id}\\?["'] ) {mention}"""
        if re.search(rf"\b{name}\b", code):  # the code uses that name already, so the module keeps its old one
            code = _IMPORTED_NAMES.sub(partial(_import_as, old_id=old_id, name=name), code)
            mention = rf"""(?: (?<=from[ ]) | (?<=[./\\"']) | (?={old_id}(?:[ ]+as|\.py)\b) ) {mention}"""
        code = re.sub(mention, name, code, flags=re.VERBOSE)
    return code


def _import_as(statement: re.Match[str], old_id: str, name: str) -> str:
    return re.sub(rf"(?<![\w.])(?<!as ){old_id}\b(?! +as\b)", f"{name} as {old_id}", statement[0])


def _translate_magic(notebook: str) -> str:
    return re.sub(r"%%exercise +ex\d\d\w*", lambda found: translate_text(found[0]), notebook)


def _translate_stand_in(code: str) -> str:
    return code.replace(OLD_STAND_IN_MODULE, "exercises.finished_queue")


def _read_text(path: Path) -> str:
    """Return a file's bytes as Latin-1, which keeps them all, or "" if it can't be read, as another user's."""
    try:
        return read_bytes_with_retry(path).decode("latin-1") if path.is_file() else ""
    except OSError:
        return ""


def _rewrite(path: Path, translate: Callable[[str], str], top: Path) -> list[str]:
    """Replace a file's text with its translation, and keep the old text in a hidden folder in `top`."""
    text = _read_text(path)
    before, after = text.encode("latin-1"), translate(text).encode("latin-1")
    if after == before:
        return []
    backup = top / _BACKUPS / f"{path.stem}.{sha256(before).hexdigest()[:8]}{path.suffix}"
    write_whole(backup, before)
    try:
        write_whole(path.resolve(), after)
    except PermissionError as error:  # the other files mustn't wait for this one
        return [f"{path} uses an old name, but can't be changed: {error.strerror}. Update that file yourself."]
    return [f"Updated {path}. Its old text is in {backup}."]
