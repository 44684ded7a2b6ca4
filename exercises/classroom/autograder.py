"""Builds and runs a Gradescope autograder.

`write_autograder` packs the zip file, and the `run_autograder` script in that file runs this module.

Source: Gradescope's autograder specification. The zip's content is unpacked to /autograder/source, a learner's
files are in /autograder/submission, and the result belongs in /autograder/results/results.json.
"""

import base64
import hashlib
import io
import json
import sys
import zipfile
from collections.abc import Iterator, Mapping, Sequence
from importlib.metadata import distribution
from pathlib import Path

from exercises.classroom.downloads.download import read_download
from exercises.classroom.formats.autograders import format_gradescope_json
from exercises.classroom.grading.assigned_tasks import narrow_to_tasks, parse_task_numbers
from exercises.classroom.grading.class_run import ClassRun
from exercises.classroom.grading.worker_pool import WorkerPool
from exercises.classroom.owners.learners import Learner
from exercises.classroom.owners.submissions import sort_download_by_learner
from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import EXERCISES, Exercise, catalogue
from exercises.grader.process.interpreter import PACKAGE_ROOT

SCRIPTS = Path(__file__).parent / "gradescope"
PACKAGES = ("jobqueue", "exercises", "webui", "notebooks")
ASSIGNED_FILE = "assigned.txt"  # in the zip file: the exercises' ids
TASKS_FILE = "tasks.txt"  # in the zip file, with --tasks: the numbers of the one exercise's tasks
OWN_EXERCISES_FOLDER = "own_exercises"  # in the zip file: the teacher's own exercises
LEARNER = "learner"
EXECUTABLE_FILE = 0o100755
PLAIN_FILE = 0o100644
WHEEL_METADATA = "Wheel-Version: 1.0\nGenerator: jobkit\nRoot-Is-Purelib: true\nTag: py3-none-any\n"


def write_autograder(exercises: Sequence[Exercise], path: Path, *, replace: bool = False) -> None:
    """Write the zip file to upload to Gradescope.

    Raises:
        ExerciseError: The file exists already.
        OSError: The file can't be written.
    """
    # A checkout on Windows can have other line ends, which bash doesn't accept.
    files = {script.name: script.read_bytes().replace(b"\r\n", b"\n") for script in SCRIPTS.iterdir()}
    files |= _build_wheel()
    files[ASSIGNED_FILE] = "".join(f"{exercise.id}\n" for exercise in exercises).encode()
    if tasks := exercises[0].only_tasks:
        files[TASKS_FILE] = ",".join(map(str, tasks)).encode()
    if any(exercise.server for exercise in exercises):
        files["requirements.txt"] = b"psycopg[binary]\npixeltable-pgserver\n"
    for exercise in exercises:
        if exercise.is_teacher_made:
            files |= {
                f"{OWN_EXERCISES_FOLDER}/{name}": content
                for name, content in _read_folder_files(exercise.folder)
            }

    path.parent.mkdir(parents=True, exist_ok=True)
    try:
        with path.open("wb" if replace else "xb") as file:
            file.write(_build_zip(files))
    except FileExistsError:
        raise ExerciseError(
            f"{path} already exists. Choose a different path with --out, or use --replace."
        ) from None


def _build_wheel() -> dict[str, bytes]:
    """Build a wheel of the installed kit, and return its content by its file name.

    The wheel is packed by hand, because an installed kit has no build tools.
    """
    installed = distribution("jobkit")
    stem = f"jobkit-{installed.version}"
    files: dict[str, bytes] = {}
    for package in PACKAGES:
        files.update(_read_folder_files(PACKAGE_ROOT / package))

    for name in ("METADATA", "entry_points.txt", "licenses/LICENSE"):
        files[f"{stem}.dist-info/{name}"] = (installed.read_text(name) or "").encode()
    files[f"{stem}.dist-info/WHEEL"] = WHEEL_METADATA.encode()
    # A wheel's RECORD lists each file with its hash and size, and itself without them.
    record = "".join(
        f"{name},sha256={_hash_for_wheel_record(content)},{len(content)}\n" for name, content in files.items()
    )
    files[f"{stem}.dist-info/RECORD"] = f"{record}{stem}.dist-info/RECORD,,\n".encode()
    return {f"{stem}-py3-none-any.whl": _build_zip(files)}


def _hash_for_wheel_record(content: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()


def _read_folder_files(folder: Path) -> Iterator[tuple[str, bytes]]:
    """Yield the path and content of each file in a folder, except hidden files and caches.

    Each path starts with the folder's own name.
    """
    for path in sorted(folder.rglob("*")):
        name = path.relative_to(folder.parent)
        if path.is_file() and not any(part[0] == "." or part == "__pycache__" for part in name.parts):
            yield name.as_posix(), path.read_bytes()


def _build_zip(files: Mapping[str, bytes]) -> bytes:
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as archive:
        for name, data in files.items():
            member = zipfile.ZipInfo(name)
            member.create_system = 3  # Unix, even on Windows, or else the file mode is ignored
            mode = EXECUTABLE_FILE if data.startswith(b"#!") else PLAIN_FILE
            member.external_attr = mode << 16  # the upper 16 bits hold the Unix mode
            archive.writestr(member, data, zipfile.ZIP_DEFLATED)
    return content.getvalue()


def grade_submission(root: Path) -> str:
    """Grade the submission in Gradescope's folder layout, and return the text of results.json."""
    source = root / "source"
    assigned = (source / ASSIGNED_FILE).read_text(encoding="utf-8").split()
    exercises = {exercise.id: exercise for exercise in catalogue(EXERCISES)}
    if (source / OWN_EXERCISES_FOLDER).is_dir():
        exercises |= {exercise.id: exercise for exercise in catalogue(source / OWN_EXERCISES_FOLDER)}
    if (source / TASKS_FILE).exists():
        tasks = parse_task_numbers((source / TASKS_FILE).read_text(encoding="utf-8"))
        exercises[assigned[0]] = narrow_to_tasks(exercises[assigned[0]], tasks)

    try:
        download = sort_download_by_learner(
            read_download(root / "submission"), list(exercises.values()), LEARNER, only=assigned
        )
    except ExerciseError as problem:
        expected = ", ".join(f"{name}.py" for name in assigned)
        return json.dumps({"score": 0, "output": f"Not graded: {problem} Hand in only {expected}."})

    download.learners.setdefault(LEARNER, Learner(LEARNER))  # an empty submission needs a record too
    run = ClassRun(download, exercises, WorkerPool(exercises))
    run.go(at_once=1, on_graded=lambda _: None)
    return format_gradescope_json(run.build_course().records[0])


if __name__ == "__main__":
    Path(sys.argv[1], "results", "results.json").write_text(
        grade_submission(Path(sys.argv[1])), encoding="utf-8"
    )
