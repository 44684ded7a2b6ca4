"""Work that 0.12.0 stored under the lessons' and the exercises' numbers continues under their names."""

import json
import os
import pickle
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from hashlib import sha256
from pathlib import Path
from threading import Barrier

import pytest
from click.testing import CliRunner

from exercises import OWN_EXERCISES, migration
from exercises.course import IDEAS, LESSON_ORDER
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.answers import AnswerFile, is_starter, work_folder
from exercises.grader.judging.catalogue import EXERCISES, find, folders, get_exercise_id
from exercises.migration import EXERCISE_NAMES, LESSON_NAMES, migrate_answers, migrate_notebook
from tests.notebooks.conftest import NOTEBOOKS, ROOT, one_address  # noqa: F401 - a fixture
from tests.patience import PATIENCE
from tests.stored.samples import KEPT
from webui.cli import main
from webui.cli.learn.pytest_setup import CONFTEST

from lesson import Project  # isort: skip - tests.notebooks.conftest puts it on the path

ANSWERS = Path("answers")
STORED = json.loads((KEPT / "2553f9fd/answers.json").read_text(encoding="utf-8"))
STARTERS = json.loads((KEPT / "2553f9fd/starters.json").read_text(encoding="utf-8"))
OWN_TEST = "from ex18_your_own_queue import JobQueue\n\n\ndef test_mine():\n    assert JobQueue\n"


def write(files):
    for name, content in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(content if isinstance(content, bytes) else content.encode())


def read_all():
    return {path.as_posix(): path.read_bytes() for path in Path().rglob("*") if path.is_file()}


def jobkit(*words):
    return CliRunner().invoke(main, words, catch_exceptions=False)


@pytest.fixture(autouse=True)
def empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(OWN_EXERCISES, raising=False)


@pytest.fixture
def stored():
    """Four tasks of part one have passed, and the learner has a test of their own."""
    write(STORED | {"answers/test_mine.py": OWN_TEST})


def test_the_folders_list_in_the_courses_order():
    assert [path.stem for path in sorted(NOTEBOOKS.glob("[0-9]*.ipynb"))] == [
        f"{number:02}_{lesson}" for number, lesson in enumerate(LESSON_ORDER)
    ]
    listed = [line.split()[0] for line in jobkit("list").stdout.splitlines() if line.endswith(" points")]
    assert [folder.name for folder in folders()] == [f"{n:02}_{name}" for n, name in enumerate(listed, 1)]


def test_the_tables_lead_to_todays_lessons_and_exercises():
    assert set(LESSON_NAMES.values()) <= set(IDEAS)
    assert set(EXERCISE_NAMES.values()) <= set(map(get_exercise_id, folders()))


# -- progress --------------------------------------------------------------------------------------------


def test_progress_keeps_each_field_and_no_number_ticks_todays_lesson_of_that_number():
    saved = json.loads((KEPT / "2553f9fd/progress.json").read_text(encoding="utf-8"))
    fields = saved["exercises"]["ex03_tokens"] | {"way_on": ["Try: jobkit check ex12"], "finding": []}
    saved |= {"last": "ex12_idempotent_submit_and_receiver"}
    saved["exercises"] = {saved["last"]: fields, "ex51_rate_limit": fields}
    saved["course"] |= {"finished": ["07", "12"], "begun": ["02b"], "missed": ["10/peak", "story/zombie"]}
    write({"answers/progress.json": json.dumps(saved)})

    Progress.read(Path()).write()

    name = "idempotent_submit_and_receiver"
    assert json.loads(Path("answers/progress.json").read_bytes()) == saved | {
        "version": 3,
        "last": name,
        "exercises": {name: fields | {"way_on": [f"Try: jobkit check {name}"]}, "ex51_rate_limit": fields},
        "course": saved["course"]
        | {
            "finished": ["priorities_and_fairness", "the_queue_you_use_at_work"],
            "begun": ["heartbeats"],
            "missed": ["capacity_and_overload/peak", "story/zombie"],
        },
    }


def test_todays_progress_keeps_a_teachers_old_id_apart_from_the_kits_name():
    progress = Progress.read(Path())
    progress.of("ex18_your_own_queue").best = 1
    progress.of("your_own_queue").best = 2
    progress.write()
    assert Progress.read(Path()).exercises == progress.exercises


# -- answers ---------------------------------------------------------------------------------------------


@pytest.mark.usefixtures("stored")
def test_a_command_renames_every_file_of_an_answer_once_and_says_so():
    said = jobkit("list").stderr.replace(os.sep, "/")

    assert "Renamed answers/ex18_your_own_queue.py to your_own_queue.py." in said
    assert "Updated answers/test_mine.py." in said
    for name, text in STORED.items():
        if not name.endswith(".md"):
            assert Path(name.replace("ex18_", "")).read_text(encoding="utf-8") == text
    assert Path("answers/your_own_queue.md").read_text("utf-8") == find("your_own_queue").text("task.md")
    assert STORED["answers/ex18_your_own_queue.md"].encode() in read_all().values()
    assert not list(ANSWERS.rglob("ex18*"))
    assert jobkit("list").stderr == ""


@pytest.mark.parametrize("old_id", STARTERS)
def test_a_stored_starter_still_counts_as_untouched(old_id):
    starter = find(old_id[5:]).text("starter.py")
    assert is_starter(STARTERS[old_id]["file"], starter)
    assert is_starter(STARTERS[old_id]["cell"], starter)
    assert not is_starter(STARTERS[old_id]["file"] + "mine = 1\n", starter)
    assert not is_starter(STARTERS[old_id]["file"].replace("\n    ", "\n  "), starter)


def test_a_stored_stub_is_not_written_yet():
    write({"answers/ex18_your_own_queue.py": STARTERS["ex18_your_own_queue"]["file"]})
    report = jobkit("check").stdout
    assert "Next: task 1, a queue that runs.\n  Not implemented yet: submit\n" in report
    assert "ex18" not in report


@pytest.mark.usefixtures("stored")
def test_part_two_starts_from_a_stored_answer_under_its_own_heading():
    migrate_answers(ANSWERS)
    part_two = find("your_queue_grows")
    assert AnswerFile.of(part_two, Path()).read_starter(part_two).startswith('"""your_queue_grows: ')


@pytest.mark.usefixtures("stored")
def test_a_stored_copy_of_part_one_is_outdated_only_after_part_one_changes():
    _, _, code = STORED["answers/ex18_your_own_queue.py"].partition("\n")
    copy = '"""ex19, your queue grows: your answer."""\n' + code
    digest = sha256(copy.encode()).hexdigest()
    write(
        {
            "answers/ex19_your_queue_grows.py": copy,
            "answers/.versions/ex19_your_queue_grows/copied.sha256": digest,
        }
    )
    migrate_answers(ANSWERS)
    part_two = find("your_queue_grows")
    answer = AnswerFile.of(part_two, Path())
    assert not answer.is_an_outdated_copy(part_two)
    write({"answers/your_own_queue.py": STORED["answers/ex18_your_own_queue.py"] + "mine = 1\n"})
    assert answer.is_an_outdated_copy(part_two)


def test_an_answer_alone_marks_its_folder(tmp_path):
    write({"answers/newest_wins.py": "", "below/notes.txt": ""})
    assert work_folder(tmp_path / "below") == tmp_path


@pytest.mark.usefixtures("stored")
def test_a_file_with_the_new_name_is_never_overwritten():
    write({"answers/your_own_queue.py": "mine = 1\n"})
    before = read_all()
    (sentence,) = migrate_answers(ANSWERS)
    assert "wasn't renamed, because" in sentence
    assert read_all() == before

    Path("answers/your_own_queue.py").rename("other.py")
    migrate_answers(ANSWERS)
    assert Path("answers/your_own_queue.py").read_bytes() == before["answers/ex18_your_own_queue.py"]


@pytest.mark.usefixtures("stored")
def test_a_teachers_exercise_with_the_kits_old_id_keeps_its_answer(monkeypatch):
    Path("own/ex18_your_own_queue").mkdir(parents=True)
    monkeypatch.setenv(OWN_EXERCISES, "own")
    before = read_all()
    assert migrate_answers(ANSWERS) == []
    assert read_all() == before


def test_a_teachers_exercise_still_grows_from_the_kits_old_id(monkeypatch):
    for name, own_id in ("your_queue_grows", "ex51_grows"), ("coding_round", "ex52_round"):
        settings = shutil.copytree(find(name).folder, Path("own", own_id)) / "exercise.toml"
        text = settings.read_text(encoding="utf-8").replace('"your_own_queue"', '"ex18_your_own_queue"')
        settings.write_text(text, encoding="utf-8")
    monkeypatch.setenv(OWN_EXERCISES, "own")
    assert find("ex51").origin == find("your_own_queue")
    assert find("ex52").list_alternative_solutions() == find("your_own_queue").list_alternative_solutions()


@pytest.mark.parametrize(
    ("name", "code", "is_updated"),
    [
        (
            "answers/test_a.py",
            b"import os, ex18_your_own_queue\r\nex18_your_own_queue.JobQueue  # Zo\xeb",
            True,
        ),
        ("answers/more/test_a.py", b"patch('ex18_your_own_queue.JobQueue')", True),
        ("answers/test_ex18_your_own_queue.py", b"from .ex18_your_own_queue import JobQueue", True),
        ("answers/lessons/mine.ipynb", b'{"source": ["from answers.ex18_your_own_queue import *"]}', True),
        ("try_it.py", b"from answers import (\n    ex18_your_own_queue,\n)", True),
        ("scripts/run.py", b'runpy.run_path("answers/ex18_your_own_queue.py")', True),
        ("try_it.py", b"from answers import (\n    helper,  # mine (done)\n    ex18_your_own_queue,\n)", True),
        ("mine.ipynb", rb'"import ex18_your_own_queue\nex18_your_own_queue.new_queue()"', True),
        ("answers/lessons/mine.ipynb", b'["%run ../ex18_your_own_queue.py"]', True),
        ("mine.ipynb", b'["%run -i answers/ex18_your_own_queue.py", "!pytest ex18_your_own_queue.py"]', True),
        ("scripts/bench_ex18_your_own_queue.py", b'run(f"{HERE}/answers/ex18_your_own_queue.py")', True),
        ("mine.ipynb", rb'["if True:\n", "\tex18_your_own_queue.JobQueue"]', True),
        ("scripts/load.py", b'import_module("ex18_your_own_queue")', True),
        ("scripts/hours.py", b'hours["ex18_your_own_queue"]; save("ex18_your_own_queue.png")', False),
        ("scripts/plot.py", b'open("ex18_your_own_queue.csv")', False),
        ("mine.ipynb", b'["It is saved as `answers/ex18_your_own_queue.py`."]', False),
        ("scripts/old.py", b'open("/home/ada/archive/ex18_your_own_queue.py")', False),
        ("answers/notes.py", b'"""The tasks are in ex18_your_own_queue.md."""', False),
        ("answers/test_b.py", b"import ex18_your_own_queue_helpers, ex16_newest_wins", False),
        ("answers/archive/test_a.py", b"import ex18_your_own_queue", False),
        ("ada/test_a.py", b"import ex18_your_own_queue", False),
    ],
)
@pytest.mark.usefixtures("stored")
def test_code_that_uses_a_renamed_answer_is_updated_with_a_backup(name, code, is_updated):
    for beginning in "ada/ada_", "answers/archive/", "answers/my_":
        write({f"{beginning}ex18_your_own_queue.py": "another = 1"})
    write({name: code})
    migrate_answers(ANSWERS)
    assert Path(name).read_bytes() == (code.replace(b"ex18_", b"") if is_updated else code)
    assert code in read_all().values()


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("import os, OLD\nNEW = OLD.new_queue()", "import os, NEW as OLD\nNEW = OLD.new_queue()"),
        (
            "from answers import (\n    OLD,\n)\nNEW = OLD",
            "from answers import (\n    NEW as OLD,\n)\nNEW = OLD",
        ),
        ("import answers.OLD\nNEW = answers.OLD.a", "import answers.NEW\nNEW = answers.NEW.a"),
        ("import OLD as mine\nNEW = mine.a", "import NEW as mine\nNEW = mine.a"),
        ("from OLD import NEW\npatch('OLD.a')", "from NEW import NEW\npatch('NEW.a')"),
    ],
)
def test_a_script_that_has_the_new_name_already_keeps_its_variables_apart(before, after):
    old, new = "ex18_your_own_queue", "your_own_queue"
    before, after = (code.replace("OLD", old).replace("NEW", new) for code in (before, after))
    assert migration._translate_code(before, {old: new}) == after
    assert migration._translate_code(after, {old: new}) == after


def test_in_a_clone_no_file_of_the_kit_counts_as_the_learners_code():
    renamed = {f"{number}_{name}": name for number, name in EXERCISE_NAMES.items()}
    paths = [path for path in ROOT.glob("[!.]*/*") if path.suffix in {".py", ".ipynb"}]
    assert EXERCISES / "migration.py" in paths
    for path in paths:
        if path.parent.name != "answers":
            text = path.read_text(encoding="utf-8")
            assert migration._translate_code(text, renamed) == text


@pytest.mark.slow
@pytest.mark.usefixtures("stored")
@pytest.mark.parametrize("where", [["answers/test_mine.py"], ["-k", "test_mine"]], ids=["named", "found"])
def test_pytest_renames_the_answers_before_it_runs_the_learners_tests(where):
    write({"answers/conftest.py": CONFTEST})
    said = subprocess.check_output([sys.executable, "-m", "pytest", *where], text=True, timeout=PATIENCE)
    assert "1 passed" in said
    assert "to your_own_queue.py." in said


@pytest.mark.usefixtures("stored")
def test_the_next_run_finishes_a_migration_that_was_killed_before_any_step(tmp_path, monkeypatch):
    before = read_all()
    migrate_answers(ANSWERS)
    expected = read_all()

    for steps in range(100):
        shutil.rmtree(tmp_path / "answers")
        write(before)
        allowed = iter(range(steps))

        def mortal(function, allowed=allowed):
            return lambda *args: function(*args) if next(allowed, None) is not None else sys.exit()

        with monkeypatch.context() as patch:
            for step in "rename", "write_whole", "remove":
                patch.setattr(migration, step, mortal(getattr(migration, step)))
            try:
                migrate_answers(ANSWERS)
                break
            except SystemExit:
                pass
        migrate_answers(ANSWERS)
        assert read_all() == expected
    assert 10 < steps < 99


@pytest.mark.usefixtures("stored")
def test_migrations_at_the_same_time_end_as_one_does():
    write({"answers/ex19_your_queue_grows.py": "from ex18_your_own_queue import *\n"})
    before = read_all()
    migrate_answers(ANSWERS)
    expected = read_all()
    together = Barrier(4)

    def migrate(_):
        together.wait(PATIENCE)
        return migrate_answers(ANSWERS)

    for _ in range(10):
        shutil.rmtree("answers")
        write(before)
        with ThreadPoolExecutor(4) as threads:
            said = [sentence for sentences in threads.map(migrate, range(4)) for sentence in sentences]
        assert read_all() == expected
        assert all(sentence.startswith(("Renamed", "Updated")) for sentence in said)


@pytest.mark.usefixtures("stored")
def test_a_rename_that_the_system_refuses_is_explained(monkeypatch):
    def refuse(path, _target):
        raise PermissionError(13, "Permission denied", str(path))

    monkeypatch.setattr(migration, "rename", refuse)
    assert ": Permission denied. Nothing is lost." in jobkit("list").stderr
    for command in "start", "check":
        assert "Your answer is still in" in jobkit(command, "your_own_queue").stderr
    assert not Path("answers/your_own_queue.py").exists()


@pytest.mark.usefixtures("stored")
def test_a_script_that_cant_be_changed_is_named_and_holds_up_no_other(monkeypatch):
    def refuse_one(path, content, write_whole=migration.write_whole):
        if path.name == "a_script.py":
            raise PermissionError(13, "Permission denied")
        write_whole(path, content)

    write({"a_script.py": "import answers.ex18_your_own_queue"})
    monkeypatch.setattr(migration, "write_whole", refuse_one)
    assert "a_script.py uses an old name, but can't be changed" in jobkit("list").stderr
    assert "ex18" not in Path("answers/test_mine.py").read_text(encoding="utf-8")


def test_a_notebook_gets_the_name_in_its_magic_and_overwrites_nothing():
    old, new = Path("ex16_newest_wins.ipynb"), Path("below/05_newest_wins.ipynb")
    write({old: '["%%exercise ex16\\n", "mine = 1"]'})
    migrate_notebook(old, new)
    assert new.read_text(encoding="utf-8") == '["%%exercise newest_wins\\n", "mine = 1"]'

    write({old: "saved again"})
    before = read_all()
    assert "wasn't renamed" in migrate_notebook(old, new)[0]
    assert read_all() == before


# -- the last lesson's project ---------------------------------------------------------------------------

STAND_IN = '''\
"""A stand-in, which needs jobkit. Finish ex19 and run lesson 14 again: your queue replaces it."""

from exercises.ex19_your_queue_grows.solution import *
'''


@pytest.mark.slow
def test_a_stored_stand_in_loads_its_jobs_and_gives_way_to_the_learners_queue():
    write({"answers/my-queue/my_queue.py": STAND_IN})
    migrate_answers(ANSWERS)
    stored_class = pickle.GLOBAL + b"exercises.ex19_your_queue_grows.solution\nJob\n" + pickle.STOP
    code = f"import pickle, my_queue; assert pickle.loads({stored_class!r}) is my_queue.Job"
    subprocess.run([sys.executable, "-c", code], cwd="answers/my-queue", check=True, timeout=PATIENCE)
    assert "uses a stand-in" in Project().warning

    shutil.copy(find("your_queue_grows").folder / "solution.py", "answers/your_queue_grows.py")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("lesson.props.your_queue_for_real.project._does_answer_pass", lambda _: True)
        assert Project().warning == ""
    assert "class JobQueue" in Path("answers/my-queue/my_queue.py").read_text(encoding="utf-8")


@pytest.mark.slow
@pytest.mark.usefixtures("stored")
def test_a_kernel_that_has_preloaded_lesson_reports_the_renames_below_its_first_cell():
    pytest.importorskip("IPython")
    code = """
from IPython.core.interactiveshell import InteractiveShell
shell = InteractiveShell.instance()
shell.run_cell("import lesson", silent=True)
shell.run_cell("print('first cell')")
shell.run_cell("print('second cell')")
"""
    environment = os.environ | {"PYTHONPATH": str(NOTEBOOKS), "IPYTHONDIR": "ipython"}
    output = subprocess.check_output([sys.executable, "-c", code], env=environment, text=True, timeout=PATIENCE)

    first, *renames, last = output.splitlines()
    assert (first, last) == ("first cell", "second cell")
    assert "your_own_queue.py" in " ".join(renames)
