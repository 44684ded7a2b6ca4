"""The results folder stays whole through reruns and appeals, and keeps what the teacher has edited."""

import json
import shutil
import tarfile
from pathlib import Path

import pytest

from exercises.classroom.grading.worker_pool import WorkerPool
from tests.exercises.classroom.classes import RIGHT, WRONG, jobkit, packed, table_in
from tests.exercises.classroom.weeks import (
    ANSWERS,
    FILE_NAMES,
    RESULTS,
    adjust,
    edit,
    grade,
    read_feedback,
    read_folder,
    read_gradebook,
    regrade,
    set_up_week,
)
from tests.small_exercise import EXERCISE
from tests.stored.samples import KEPT

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("small_exercise")]


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def graded(small_exercise):  # noqa: ARG001  a fixture can't use the mark
    set_up_week()
    assert grade().exit_code == 0
    assert read_gradebook() == ["24", "22", "24", ""]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("system", FILE_NAMES)
def test_an_appeal_changes_one_student_and_outlasts_the_class_download(system):
    set_up_week(system)
    assert grade().exit_code == 0
    before = read_folder()

    appeal = regrade("Piet Malk", RIGHT + "APPEAL = 1\n")
    assert (appeal.exit_code, read_gradebook()) == (0, ["24", "24", "24", ""])
    assert "has 12 of the checks' 12 points, and had 11." in appeal.output
    after = read_folder()
    assert after.keys() == before.keys()
    changed = {
        path.stem.lower() for path in after if after[path] != before[path] and path.parent.name == "learners"
    }
    assert changed in [{"malkpiet"}, {"piet malk"}, {"u102"}]

    again = grade()
    assert (again.exit_code, read_gradebook()) == (0, ["24", "24", "24", ""])
    assert "this download has nothing newer: 1 student" in again.output
    assert sorted(row["final"] for row in table_in(RESULTS / "grades.csv")) == ["", "24", "24", "24"]


@pytest.mark.weekly
@pytest.mark.usefixtures("graded")
@pytest.mark.parametrize("name", ["malkpiet_102_9555_ex60_tokens.py", "piet/ex60_tokens.py"])
def test_an_appeal_can_come_as_a_download_or_a_folder(name):
    Path("appeal.zip").write_bytes(packed({name: RIGHT}))
    assert (grade("appeal.zip").exit_code, read_gradebook()) == (0, ["24", "24", "24", ""])
    assert len(table_in(RESULTS / "grades.csv")) == 4
    assert len(read_feedback()) == 3


@pytest.mark.weekly
@pytest.mark.usefixtures("graded")
def test_naming_the_student_brings_back_an_earlier_file():
    for text, points in (RIGHT, "24"), (WRONG, "22"), (RIGHT, "24"):
        regrade("102", text)
        assert read_gradebook()[1] == points


@pytest.mark.usefixtures("graded")
def test_the_class_download_is_not_taken_for_one_students_appeal():
    before = read_folder()
    assert "into a folder of their own" in grade("week1.zip", "--learner", "Piet Malk").output
    assert read_folder() == before


def test_students_can_be_graded_one_by_one_into_one_folder():
    for name in "ada", "bo":
        Path(f"{name}.zip").write_bytes(packed({"ex60_tokens.py": RIGHT}))
        assert jobkit("grade", f"{name}.zip", "--out", RESULTS).exit_code == 0
    assert [row["learner"] for row in table_in(RESULTS / "grades.csv")] == ["ada", "bo"]


@pytest.mark.usefixtures("graded")
def test_a_student_who_handed_in_nothing_can_hand_in_later():
    late = regrade("Runa Dorr", WRONG)
    assert (late.exit_code, read_gradebook()) == (0, ["24", "22", "24", "22"])
    assert "Not in feedback.zip: Runa Dorr: no file of theirs came through Canvas" in late.output
    assert (grade().exit_code, read_gradebook()) == (0, ["24", "22", "24", "22"])


@pytest.mark.weekly
def test_an_appeal_settles_a_file_that_was_not_graded_and_keeps_its_lateness():
    set_up_week("Moodle", ANSWERS | {(102, "Piet", "Malk"): "def broken(:"})
    edit(
        "export.csv",
        "u102@example.edu,Submitted for grading",
        "u102@example.edu,Submitted - 2 days 3 hours late",
    )
    assert (grade().exit_code, read_gradebook()[1]) == (1, "")
    assert regrade("Piet Malk", RIGHT).exit_code == 0
    assert (grade().exit_code, read_gradebook()[1]) == (0, "24")
    assert [row["late"] for row in table_in(RESULTS / "grades.csv")] == ["", "ex60 by 2 days 3 hours", "", ""]


def grade_piets(download, text, name="Piet Malk_102_assignsubmission_file/ex60_tokens.py", **others):
    """Grade a download with Piet's file, and return the exit code and his points."""
    Path(download).write_bytes(packed({name: text, **others}))
    return grade(download).exit_code, read_gradebook()[1]


@pytest.mark.weekly
def test_a_file_that_comes_back_is_graded_or_flagged():
    set_up_week("Moodle")
    grade()
    first = ANSWERS[102, "Piet", "Malk"]
    assert grade_piets("again.zip", RIGHT) == (0, "24")
    assert grade_piets("again.zip", first) == (0, "22")
    assert grade_piets("again.zip", RIGHT) == (0, "24")
    assert (grade().exit_code, read_gradebook()[1]) == (0, "24")
    assert grade_piets("third.zip", first) == (1, "")


@pytest.mark.weekly
def test_work_of_unknown_age_replaces_better_work_only_with_a_flag():
    set_up_week("Moodle")
    grade()
    assert grade_piets("new.zip", RIGHT) == (0, "24")
    for _ in range(2):
        assert grade_piets("old.zip", WRONG + "OLD = 1") == (1, "")
    assert (regrade("Piet Malk", WRONG + "OLD = 1").exit_code, read_gradebook()[1]) == (0, "22")


@pytest.mark.weekly
@pytest.mark.usefixtures("graded")
def test_an_unchanged_upload_in_a_new_download_leaves_an_emailed_fix():
    assert grade_piets("mail.zip", RIGHT, "piet/ex60_tokens.py") == (0, "24")
    assert (grade(shutil.copy("week1.zip", "week1 (1).zip")).exit_code, read_gradebook()[1]) == (0, "24")


@pytest.mark.weekly
def test_each_exercise_has_its_own_order_of_work():
    def run(files, *words):
        Path("class.zip").write_bytes(packed(files))
        jobkit("grade", "class.zip", "--only", "ex60", "--only", "newest_wins", "--out", RESULTS, *words)
        [row] = table_in(RESULTS / "grades.csv")
        return row["ex60_tokens"], row["newest_wins"]

    first = {"ada_1_20_ex60_tokens.py": WRONG}
    assert run(first) == ("11", "")
    assert run({"ex60_tokens.py": RIGHT}, "--learner", "ada") == ("12", "")
    assert run({"ada_1_10_newest_wins.py": "def broken(:"}) == ("12", "0")
    assert run(first | {"ada_1_30_newest_wins.py": "def other(:"}) == ("12", "0")


@pytest.mark.weekly
@pytest.mark.usefixtures("graded")
def test_an_appeal_under_the_wrong_name_is_flagged():
    regrade("Zoë Tesk", RIGHT)
    assert (regrade("Piet Malk", RIGHT).exit_code, read_gradebook()) == (1, ["24", "24", "", ""])
    for name in "learners/teskzoë.html", "gradescope/teskzoë/results.json":
        assert "piet" not in (RESULTS / name).read_text(encoding="utf-8").lower()
    assert regrade("Zoë Tesk", ANSWERS[103, "Zoë", "Tesk"]).exit_code == 0


@pytest.mark.weekly
@pytest.mark.usefixtures("graded")
def test_a_new_export_takes_the_same_column_and_ends_the_old_ones_flags():
    complete = (RESULTS / "gradebook.csv").read_bytes()
    edit("export.csv", '"Venn, Orla",101,S101,u101,Queues,\n', "")
    assert regrade("Piet Malk", RIGHT).exit_code == 1
    Path("export.csv").write_bytes(complete)
    assert (regrade("Piet Malk", RIGHT).exit_code, read_gradebook()) == (0, ["24", "24", "24", ""])


@pytest.mark.usefixtures("graded")
def test_a_grade_that_was_changed_in_the_course_system_is_not_replaced():
    shutil.copy(RESULTS / "gradebook.csv", "export.csv")
    edit("export.csv", "u101,Queues,24", "u101,Queues,20")
    for _ in range(2):  # Piet's 22 in the export is jobkit's own
        assert (regrade("Piet Malk", RIGHT).exit_code, read_gradebook()) == (1, ["20", "24", "24", ""])
    assert "vennorla" not in " ".join(read_feedback())
    adjust(["Orla Venn", "20", "", ""])
    assert (grade().exit_code, read_gradebook()) == (0, ["20", "24", "24", ""])

    edit("export.csv", "u102,Queues,22", "u102,Queues,24")
    assert grade().exit_code == 0
    edit("export.csv", "u102,Queues,24", "u102,Queues,22")  # the teacher has taken the appeal back
    assert (grade().exit_code, read_gradebook()[1]) == (1, "22")


@pytest.mark.weekly
def test_a_resubmission_that_the_download_lacks_is_flagged_until_it_comes():
    set_up_week("Moodle")
    edit("export.csv", "Feedback comments", "Last modified (submission)")
    for _ in ANSWERS:
        edit("export.csv", "Yes,\n", "Yes,1 March 2026\n")
    assert grade().exit_code == 0
    adjust(["Piet Malk", "", "", "Nice."])  # it's older than the flag, so it can't settle it
    assert grade().exit_code == 0

    row = "u102@example.edu,Submitted for grading,,24.00,Yes,"
    edit("export.csv", f"{row}1 March", f"{row}3 March")
    for _ in range(2):
        assert (grade().exit_code, read_gradebook()) == (1, ["24", "", "24", ""])
    assert grade_piets("week1.zip", RIGHT) == (0, "24")


def test_correcting_an_unknown_name_leaves_no_extra_student():
    set_up_week()
    assert grade_piets("week1.zip", WRONG, "pm2004/ex60_tokens.py") == (1, "")
    assert grade_piets("week1.zip", WRONG, "Piet Malk/ex60_tokens.py") == (0, "22")
    assert len(table_in(RESULTS / "grades.csv")) == 4


def test_another_assignment_in_moodle_is_rejected():
    set_up_week("Moodle")
    grade()
    set_up_week("Moodle", {(number + 100, *name): text for (number, *name), text in ANSWERS.items()})
    assert "have other ids than before" in grade().output


def test_an_earlier_attempt_does_not_replace_a_later_one():
    set_up_week("Blackboard")
    grade()
    assert grade_piets("old.zip", RIGHT, "Week 1_u102_attempt_2026-02-27-12-00-00_ex60_tokens.py") == (0, "22")
    assert grade_piets("new.zip", RIGHT, "Week 1_u102_attempt_2026-03-02-12-00-00_ex60_tokens.py") == (0, "24")


@pytest.mark.weekly
def test_another_file_beside_the_old_answer_does_not_undo_an_appeal():
    set_up_week("Moodle")
    grade()
    regrade("Piet Malk", RIGHT)
    notes = {"Piet Malk_102_assignsubmission_file/notes.txt": "Hello"}
    assert grade_piets("again.zip", ANSWERS[102, "Piet", "Malk"], **notes) == (0, "24")


@pytest.mark.weekly
def test_naming_the_graded_file_settles_which_of_two_counts():
    files = {"piet/ex60_tokens.py": RIGHT, "piet/other/ex60_tokens.py": WRONG, "orla/ex60_tokens.py": WRONG}
    set_up_week()
    Path("week1.zip").write_bytes(packed(files))
    assert (grade().exit_code, read_gradebook()[1]) == (1, "")
    for text, points in (WRONG, "22"), (RIGHT, "24"):
        regrade("Piet Malk", text)
        assert (grade().exit_code, read_gradebook()[1]) == (0, points)


def test_work_that_moves_to_another_student_flags_the_first():
    set_up_week("plain")
    grade()
    assert grade_piets("week1.zip", ANSWERS[102, "Piet", "Malk"], "Runa Dorr/ex60_tokens.py") == (1, "")
    assert read_gradebook()[3] == "22"


@pytest.mark.weekly
def test_each_group_keeps_its_appeal():
    Path("groups.csv").write_text("Name,Group\nAda,Red\nBo,Red\nCy,Blue\nDi,Blue\n")
    Path("class.zip").write_bytes(packed({f"{team}/ex60_tokens.py": WRONG for team in ("Red", "Blue")}))
    Path("appeal.zip").write_bytes(packed({"ex60_tokens.py": RIGHT}))
    for words in (
        ["class.zip"],
        ["appeal.zip", "--learner", "Red"],
        ["appeal.zip", "--learner", "Blue"],
        ["class.zip"],
    ):
        assert jobkit("grade", *words, "--roster", "groups.csv", "--out", RESULTS).exit_code == 0
    assert [row["final"] for row in table_in(RESULTS / "grades.csv")] == ["12"] * 4
    assert "Pass the list of its members again." in jobkit("grade", "class.zip", "--out", RESULTS).output


def test_the_deadline_is_remembered_and_an_appeal_is_not_late():
    files = {"ada/ex60_tokens.py": WRONG, "bo/ex60_tokens.py": (RIGHT, (2026, 3, 5, 12, 0, 0))}
    Path("class.zip").write_bytes(packed(files))
    Path("appeal.zip").write_bytes(packed({"ex60_tokens.py": (RIGHT, (2026, 3, 9, 12, 0, 0))}))
    for words in ["class.zip", "--due", "2026-03-02 12:00"], ["appeal.zip", "--learner", "ada"], ["class.zip"]:
        jobkit("grade", *words, "--out", RESULTS)
        assert [row["late"] for row in table_in(RESULTS / "grades.csv")] == ["", "ex60 by 3 days"]


def test_an_appeal_about_one_exercise_keeps_the_others():
    Path("class.zip").write_bytes(packed({"ada/ex60_tokens.py": WRONG, "ada/newest_wins.py": "def broken(:"}))
    assert jobkit("grade", "class.zip", "--out", RESULTS).exit_code == 1
    Path("appeal.zip").write_bytes(packed({"ada/ex60_tokens.py": RIGHT}))
    assert jobkit("grade", "appeal.zip", "--out", RESULTS).exit_code == 1
    [row] = table_in(RESULTS / "grades.csv")
    assert (row["ex60_tokens"], row["newest_wins"], row["final"]) == ("12", "0", "")


@pytest.mark.weekly
@pytest.mark.usefixtures("graded")
def test_a_copy_that_comes_in_an_appeal_is_compared_with_the_class():
    assert "Similar: ex60: malkpiet, teskzoë, vennorla" in regrade("Piet Malk", RIGHT).output


@pytest.mark.usefixtures("graded")
@pytest.mark.parametrize(
    ("words", "says"),
    [
        (["--only", "ex60"], "Pass --gradebook again."),
        (["--gradebook", "export.csv", "--only", "ex60", "--only", "newest_wins"], "graded with --only ex60."),
        (["--gradebook", "other.csv"], "The earlier points are out of 24, and these would be out of 30."),
        (["--gradebook", "week2.csv"], 'are for "Week 1", and these would go into "Week 2"'),
        (["--learner", "Pete Malk"], 'Did you mean "Malk, Piet"?'),
        (["--gradebook", "export.csv", "--learner", "Pete Malk"], 'Did you mean "Malk, Piet"?'),
    ],
)
def test_a_regrade_that_would_change_the_others_changes_nothing(words, says):
    Path("appeal.zip").write_bytes(packed({"Piet Malk/ex60_tokens.py": RIGHT}))
    edit(shutil.copy("export.csv", "other.csv"), ",24", ",30")
    edit(shutil.copy("export.csv", "week2.csv"), "Week 1", "Week 2")
    before = read_folder()
    refused = jobkit("grade", "appeal.zip", "--out", RESULTS, *words)
    assert (refused.exit_code, says in refused.output) == (2, True), refused.output
    assert read_folder() == before


@pytest.mark.usefixtures("graded")
def test_an_edited_file_is_moved_aside_and_named():
    edit(RESULTS / "gradebook.csv", "Queues,22", "Queues,7")
    (RESULTS / "my notes.txt").write_text("mine")
    edited = (RESULTS / "gradebook.csv").read_bytes()

    said = grade()
    assert (said.exit_code, str(RESULTS / "edited-1" / "gradebook.csv") in said.stderr) == (1, True)
    assert [path.read_bytes() for path in RESULTS.glob("edited-*/**/*")] == [edited]
    assert (grade().exit_code, read_gradebook()[1]) == (0, "22")
    assert (RESULTS / "my notes.txt").read_text() == "mine"


@pytest.mark.usefixtures("graded")
def test_no_file_is_left_with_outdated_points():
    grade("week1.zip", "--format", "csv")
    assert {path.suffix for path in read_folder()} == {".csv", ".json", ".xlsx"}
    assert not list(RESULTS.glob("gradescope/*/*"))


@pytest.mark.usefixtures("graded")
def test_a_failed_write_leaves_the_earlier_results(monkeypatch):
    adjust(["Orla Venn", "3", "", ""])
    before = read_folder()
    write_bytes = Path.write_bytes

    def fill_the_disk(path, content):
        if path.name == "class.html":
            raise OSError(28, "No space left on device")
        return write_bytes(path, content)

    with monkeypatch.context() as patch:
        patch.setattr(Path, "write_bytes", fill_the_disk)
        assert grade().exit_code == 2
    assert read_folder() == before
    assert (grade().exit_code, read_gradebook()[0]) == (0, "3")


@pytest.mark.usefixtures("graded")
def test_ctrl_c_in_a_regrade_keeps_the_earlier_points(monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(WorkerPool, "grade", interrupt)
    before = read_folder()
    assert (regrade("Piet Malk", RIGHT).exit_code, read_folder()) == (130, before)


@pytest.mark.weekly
def test_a_rerun_grades_again_only_if_the_seed_or_the_exercise_has_changed():
    exercise = shutil.copytree(EXERCISE.folder, Path("mine", EXERCISE.folder.name))
    set_up_week()

    def is_reused(*options):
        return "Unchanged since the last run: 3" in grade("week1.zip", "--exercises", "mine", *options).output

    assert [is_reused("--seed", 7), is_reused(), is_reused("--seed", 8)] == [False, True, False]
    edit(exercise / "exercise.toml", "\n", "\n# Edited.\n")
    Path("appeal.zip").write_bytes(packed({"piet/ex60_tokens.py": RIGHT}))
    appeal = grade("appeal.zip", "--exercises", "mine")
    assert (appeal.exit_code, "were graded: Tesk, Zoë; Venn, Orla." in appeal.stderr) == (1, True)
    assert "Unchanged" not in grade("week1.zip", "--exercises", "mine").output


@pytest.mark.usefixtures("graded")
@pytest.mark.parametrize("text", ["{", '{"version": 99, "seed": 1, "learners": []}'])
def test_results_that_cannot_be_read_are_left_alone(text):
    (RESULTS / "grades.json").write_text(text)
    assert "is damaged, or from a newer jobkit" in grade().output
    assert (RESULTS / "grades.json").read_text() == text


def unpack_results(release):
    """Write a release's download, gradebook and results into the current folder, and return their contents."""
    with tarfile.open(KEPT / release / "class_results.tar.gz") as archive:
        stored = {file.name: archive.extractfile(file).read() for file in archive if file.isfile()}
    for name, content in stored.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(content)
    return stored


def test_the_results_of_0_12_0_take_an_appeal_and_keep_their_files():
    stored = unpack_results("2553f9fd")
    seed = json.loads(stored["results/grades.json"])["seed"]
    Path("appeal").mkdir()
    Path("appeal/your_own_queue.py").write_bytes(stored["week1/vennorla_101_9001_ex18_your_own_queue.py"])

    options = ["--only", "your_own_queue", "--tasks", "1", "--gradebook", "export.csv", "--out", RESULTS]
    said = jobkit("grade", "appeal", "--learner", "Piet Malk", *options)
    assert "moved aside" in said.stderr
    assert read_gradebook() == ["10", "10", "10", ""]
    assert json.loads((RESULTS / "grades.json").read_bytes())["seed"] == seed
    assert set(stored.values()) <= {path.read_bytes() for path in Path().rglob("*") if path.is_file()}


def test_the_results_of_0_13_0_take_an_appeal_and_keep_their_adjustments():
    """The teacher has given Piet 7.5 points, and taken 2 from Zoe. Runa had handed in nothing."""
    stored = unpack_results("93efbdfe")
    Path("appeal").mkdir()
    Path("appeal/your_own_queue.py").write_bytes(stored["week1/vennorla_101_9001_your_own_queue.py"])

    options = ["--only", "your_own_queue", "--tasks", "1", "--gradebook", "export.csv", "--out", RESULTS]
    said = jobkit("grade", "appeal", "--learner", "Runa Dorr", *options)
    assert "moved aside" not in said.stderr
    assert read_gradebook() == ["10", "7.5", "8", "10"]
    assert (RESULTS / "adjustments.csv").read_bytes() == stored["results/adjustments.csv"]
