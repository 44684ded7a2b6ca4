"""Who is who, and which file counts: downloads as course systems and people pack them."""

import io
import json
import os
import tracemalloc
import unicodedata
import zipfile
from datetime import datetime
from pathlib import Path, PurePosixPath, PureWindowsPath

import pytest

from exercises.classroom.downloads import download
from exercises.classroom.downloads.download import read_download
from exercises.classroom.owners import submissions
from exercises.classroom.results.files import assign_file_names
from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import find
from tests.exercises.classroom.classes import ANSWER, EXERCISES, OTHER, TENANTS, downloaded, packed, sorted_out
from tests.systems import needs_symlinks

pytestmark = pytest.mark.slow

STARTER = TENANTS.text("starter.py")
DURABLE = find("durable_claim").text("solution.py")
NOON = (2026, 3, 1, 12, 0, 0)


def rows(found):
    """Each learner as (name, id), with the files that are graded."""
    graded = {label: [] for label in found.learners}
    for one in found.submissions:
        graded[one.learner].append(str(one.path))
    return {(one.name, one.id): graded[label] for label, one in found.learners.items()}


def flags(found):
    return [*found.doubts, *(flag for one in found.learners.values() for flag in one.flags)]


def at(*parts):
    return datetime(*parts).timestamp()  # noqa: DTZ001


@pytest.mark.parametrize(
    ("layout", "people"),
    [
        (
            "Canvas",
            {"larkwei_11_901_ex09.py": ("larkwei", "11"), "larkwei_LATE_12_902_a.py": ("larkwei", "12")},
        ),
        (
            "Canvas",
            {"latekim_11_901_ex09-1.py": ("latekim", "11"), "de_vries_an_12_9_ex9.py": ("de_vries_an", "12")},
        ),
        ("Canvas", {"anon_aB3_901_ex09.py": ("anon_aB3",) * 2, "LATE_anon_Ab3_902_ex09.py": ("anon_Ab3",) * 2}),
        ("Canvas", {"शर्मा_11_901_ex09.py": ("शर्मा", "11"), "王伟_12_902_ex09.py": ("王伟", "12")}),
        ("Canvas", {"11_901_ex09.py": ("11", "11"), "LATE_12_902_ex09.py": ("12", "12")}),
        (
            "Moodle",
            {
                "Wei Lark_101_assignsubmission_file/ex09.py": ("Wei Lark", "101"),
                "Wei\u00a0Lark_102_assignsubmission_file_/src/ex09.py": ("Wei Lark", "102"),
                "Participant_103_assignsubmission_file_ex09.py": ("Participant", "103"),
            },
        ),
        (
            "Blackboard",
            {
                "HW_1_a_quill_attempt_2026-03-01-10-00-00_ex09.py": ("a_quill", "a_quill"),
                "HW_1_b_quill_attempt_2026-03-01-10-00-00_ex09.py": ("b_quill", "b_quill"),
            },
        ),
        (
            "Brightspace",
            {
                "11-88 - Ada Quill-Tern - Mar 1, 2026 215\u202fPM/ex09.py": ("Ada Quill-Tern", "11"),
                "12-88 - Tern, Bo - 1 March 2026 1415 - my - ex09.py": ("Tern, Bo", "12"),
            },
        ),
        (
            "Gradescope",
            {"submission_1/ex09.py": ("submission_1", "1"), "submission_2/a/b.py": ("submission_2", "2")},
        ),
    ],
)
@pytest.mark.parametrize("wrapper", ["", "CS 340/spring/"])
def test_a_course_systems_learners_are_its_ids(tmp_path, layout, people, wrapper):
    files = {wrapper + name: ANSWER for name in people} | {f"{wrapper}index.html": ""}
    found = sorted_out(tmp_path, files)
    assert found.layout == layout
    assert rows(found) == {who: [wrapper + name] for name, who in people.items()}
    assert flags(found) == []


@pytest.mark.parametrize(
    "people",
    [
        {"ada/ex09.py": "ada"},
        {"ada/answers/ex09.py": "ada", "bo/my project/ex09.py": "bo", "cy/heap/ex09.py": "cy"},
        {"ada_ex09.py": "ada", "Bo Tern-4711 EX9 (2).py": "Bo Tern-4711", "AlexEx09.py": "Alex", "di.py": "di"},
        {"ex09_ada.py": "ada", "ex09_student_1.py": "student_1", "ex09_student_2.py": "student_2"},
        {"ada_2026_11_ex09.py": "ada_2026_11", "bo_2026_11_ex09.py": "bo_2026_11"},
        {"ex09/ada.py": "ada", "ex09/bo/answer.py": "bo", "ex09_tenants_and_cost/cy_final.py": "cy"},
        {"Kim Late/ex09.py": "Kim Late", "Kim/ex09.py": "Kim", "Kim (1)/ex09.py": "Kim (1)"},
        {"main/ex09.py": "main", "late_ex09.py": "late", "ada/ex09.py": "ada"},
        {"CS 340/ada/ex09.py": "ada"},
        {"CS 340/ada_ex09.py": "ada", "CS 340/bo_ex09.py": "bo"},
        {"all/Monday/ada/ex09.py": "ada", "all/Monday/bo/ex09.py": "bo", "all/Friday/cy/ex09.py": "cy"},
        {"Section A/ada/ex09.py": "ada", "Section B/bo/ex09.py": "bo", "Secil/heap/ex09.py": "Secil"},
        {"Monday/ex09_ada.py": "ada", "Monday/ex09_bo.py": "bo", "Friday/ex09_cy.py": "cy"},
        {"V00123/ex09.py": "V00123", "V00124/ex09.py": "V00124"},
        {"hw1-ada/ex09.py": "ada", "hw1-bo/ex09.py": "bo"},
    ],
    ids=" ".join,
)
def test_plain_folders_and_files_are_seen_through(tmp_path, people):
    found = sorted_out(tmp_path, dict.fromkeys(people, ANSWER))
    assert rows(found) == {(name, ""): [path] for path, name in people.items()}
    assert flags(found) == []


def test_spelling_and_packing_change_nobody(tmp_path):
    decomposed = unicodedata.normalize("NFD", "Zoë Marrón")
    inner = packed({"answers\\ex09.py": ANSWER, "__MACOSX/._ex10.py": DURABLE, "venv/lib/ex10.py": DURABLE})
    content = packed({f"{decomposed}/ex09.py": ANSWER, "zoë\u00a0MARRÓN/ex10.py": DURABLE, "bo.ZIP": inner})
    for header, offset in ((b"PK\x03\x04", 7), (b"PK\x01\x02", 9)):  # as macOS packs: no flag for UTF-8
        parts = content.split(header)
        content = header.join([parts[0], *(one[: offset - 4] + b"\0" + one[offset - 3 :] for one in parts[1:])])
    assert not any(one.flag_bits for one in zipfile.ZipFile(io.BytesIO(content)).infolist())
    assert rows(sorted_out(tmp_path, content)) == {
        ("Zoë Marrón", ""): ["Zoë Marrón/ex09.py", "zoë\u00a0MARRÓN/ex10.py"],
        ("bo", ""): ["bo.ZIP/answers/ex09.py"],
    }


def test_gradescopes_metadata_names_groups_and_times(tmp_path):
    metadata = (
        '---\nsubmission_7:\n  :submitters:\n  - :name: "Zo\\xEB Marrón"\n    :sid: 007\n'
        "    :email: z@example.edu\n  - :name: Bo Tern\n    :sid:\n    :email: b@example.edu\n"
        "  :created_at: 2026-03-02 10:00:00.5 Z\n...\n"
    )
    files = {"export/submission_7/ex09.py": ANSWER, "export/submission_metadata.yml": metadata}
    found = sorted_out(tmp_path, files, due=datetime.fromisoformat("2026-03-02 08:00+01:00").timestamp())
    assert [*rows(found)] == [("Zoë Marrón", "007"), ("Bo Tern", "b@example.edu")]
    assert [one.late for one in found.learners.values()] == [["tenants_and_cost by 3 h"]] * 2


@pytest.mark.parametrize(
    "name",
    [
        *(
            "TENANTS.PY",
            "ex09.py.txt",
            "ex_09.py",
            "exercise9.py",
            "ex09_ada.py",
            "ex09-tenants-and-cost - Copy.py",
        ),
        *("solution.py", "code.txt", "ex10.py", "test_ex09.py"),
    ],
)
def test_an_answer_is_found_by_its_name_or_its_class(tmp_path, name):
    found = sorted_out(tmp_path, {f"ada/{name}": ANSWER, "bo/ex09.py": "def broken(:"})
    assert [(one.learner, one.exercise) for one in found.submissions] == [
        ("ada", TENANTS.id),
        ("bo", TENANTS.id),
    ]


@pytest.mark.parametrize(
    ("counts", "other", "text", "why"),
    [
        ("ada/ex09.py", "ada/test_ex09.py", "from ex09 import TenantQueue", "it's a test file"),
        ("ada/ex09.py", "ada/test_ex09_final.py", OTHER, "it's a test file"),
        ("ada/ex09.py", "ada/conftest.py", OTHER, "it configures pytest"),
        ("a_1_91_ex09.py", "a_1_95_conftest-1.py", "import pytest", "it configures pytest"),
        ("ada/ex09_old.py", "ada/ex09.py", f"# mine\n{STARTER}", "it's the unchanged starter code"),
        ("ada/ex09_final.py", "ada/ex09.py", OTHER, "ada/ex09_final.py is graded for tenants_and_cost instead"),
        ("ada/ex09_v10.py", "ada/ex09_v9.py", OTHER, "ada/ex09_v10.py is graded for tenants_and_cost instead"),
        ("ada/ex09.py", "ada/old/ex09.py", OTHER, "ada/ex09.py is graded for tenants_and_cost instead"),
        ("ada/ex09.py", "ada/scratch.py", OTHER, "ada/ex09.py is graded for tenants_and_cost instead"),
        ("ada/ex09.py", "ada/notes.pdf", "", "it's neither a Python file nor a notebook"),
        ("ada/ex09.py", "ada/ex09_tenants_and_cost.backup-1.py", OTHER, "jobkit wrote it"),
        ("ada/ex09.py", "ada/ex10.py", DURABLE, "durable_claim isn't graded in this run"),
        ("ada/ex09_v2.py", "ada/ex09.py", OTHER, "ada/ex09_v2.py is graded for tenants_and_cost instead"),
        ("a_1_95_ex09.py", "a_1_91_ex09.py", OTHER, "a_1_95_ex09.py is graded for tenants_and_cost instead"),
        (
            "1-8 - A - Mar 1, 2026 105 PM/ex09.py",
            "1-8 - A - Mar 1, 2026 1259 PM/ex09_final.py",
            OTHER,
            "1-8 - A - Mar 1, 2026 105 PM/ex09.py is graded for tenants_and_cost instead",
        ),
    ],
    ids=lambda value: value[:30],
)
def test_every_other_file_is_in_its_learners_row_with_the_reason(tmp_path, counts, other, text, why):
    found = sorted_out(tmp_path, {counts: ANSWER, other: text}, only=[TENANTS.id])
    [learner] = found.learners.values()
    assert [str(one.path) for one in found.submissions] == [counts]
    assert (learner.not_graded, flags(found)) == ({PurePosixPath(other): why}, [])


@pytest.mark.parametrize(
    ("earlier", "later", "classmates", "is_flagged"),
    [
        ("04.03.2026 1415", "01.04.2026 0900", "01.03.2026 0900", False),
        ("3-1-2026 215 PM", "3-4-2026 215 PM", "3-1-2026 215 PM", False),
        ("3-4-2026 215 PM", "4-1-2026 215 PM", "3-14-2026 215 PM", False),
        ("4-1-2026 215 PM", "3-4-2026 215 PM", "14-3-2026 215 PM", False),
        ("3-4-2026 215 PM", "4-1-2026 215 PM", "3-1-2026 215 PM", True),
        ("Mar 1, 2026 215 PM", "Mar 1, 2026 215 PM (1)", "Mar 1, 2026 215 PM", True),
    ],
)
def test_brightspaces_attempts_are_ordered_or_flagged(tmp_path, earlier, later, classmates, is_flagged):
    last = f"1-8 - Ada - {later}/ex09.py"
    files = {
        f"1-8 - Ada - {earlier}/ex09_final.py": OTHER,
        last: ANSWER,
        f"2-8 - Bo - {classmates}/ex09.py": ANSWER,
    }
    found = sorted_out(tmp_path, files)
    assert bool(flags(found)) == is_flagged
    assert is_flagged or rows(found)["Ada", "1"] == [last]


def test_of_two_versions_the_one_saved_later_counts(tmp_path):
    files = {"ada/ex09.py": (ANSWER, (2026, 3, 2, 9, 0, 0)), "ada/ex09 copy.py": (OTHER, NOON)}
    found = sorted_out(tmp_path, files)
    assert (rows(found), flags(found)) == ({("ada", ""): ["ada/ex09.py"]}, [])


@pytest.mark.parametrize(
    ("files", "learners", "says"),
    [
        (
            {"ada/ex09.py": ANSWER, "ada/ex09 copy.py": OTHER},
            1,
            "several different answers to tenants_and_cost",
        ),
        (
            {"week1/wei/ex09.py": ANSWER, "week2/wei/ex09_v2.py": OTHER},
            1,
            "several different answers to tenants_and_cost",
        ),
        *(
            ({"ada/ex09.py": ANSWER, f"ada/ex09_{remark}.py": OTHER}, 1, "ada/ex09.py is graded")
            for remark in ("v1", "attempt1", "not_final")
        ),
        ({"ada/ex09.py": ANSWER, "ada/ex09_v1.py": OTHER, "ada/ex09_v2.py": OTHER}, 1, "ada/ex09.py isn't"),
        ({"a_1_95_ex09.py": ANSWER, "a_1_91_ex09_final.py": OTHER}, 1, "a_1_95_ex09.py is graded"),
        ({"a_1_95_ex09.py": ANSWER, "a_1_91_ex09-2.py": OTHER}, 1, "a_1_95_ex09.py is graded"),
        (
            {"a_1_91_ex09.py": ANSWER, "a_1_92_ex09_draft.py": OTHER},
            1,
            "several different answers to tenants_and_cost",
        ),
        ({"ada/ex09.py": OTHER, "ada_resubmission/ex09.py": ANSWER}, 2, "same person as ada_resubmission"),
        ({"ada/ex09.py": OTHER, "ada_2/ex09.py": ANSWER}, 2, "same person as ada_2"),
        (
            {"ada_2026_03_01_ex09.py": OTHER, "ada_2026_03_02_ex09.py": ANSWER},
            2,
            "same person as ada_2026_03_02",
        ),
        ({"ex09.py": ANSWER, "ex09 (1).py": OTHER}, 1, "several different answers to tenants_and_cost"),
        ({"Section A/wei/ex09.py": ANSWER, "Section B/wei/ex09.py": ANSWER}, 2, "student with the same name"),
        (
            {"Wei_1_assignsubmission_file/ex09.py": ANSWER, "wei_ex09.py": ANSWER},
            2,
            "student with the same name",
        ),
        (
            dict.fromkeys(("a/ex9.py", "b/ex9.py", "c/di/ex9.py", "c/ed/ex9.py"), ANSWER),
            3,
            "several people: di, ed",
        ),
        ({"ada/ex09.py": ANSWER, "ex09.py": ANSWER}, 1, "No student was found for this file: ex09.py"),
        ({"ada/ex09.py": ANSWER, "bo/report.pdf": ""}, 2, "Handed in, not graded: bo/report.pdf"),
        ({"ada/ex09.py": ANSWER, "ada/ex10.docx": ""}, 1, "Handed in, not graded: ada/ex10.docx"),
        ({"ada/ex09.py": ANSWER, "bo.rar": ""}, 1, "bo.rar: only zip files are opened"),
        ({"ada/ex09.py": ANSWER, "bo.zip": "PK"}, 2, "bo.zip: it isn't a zip file, or it's damaged"),
        (
            {"ada/ex09.py": ANSWER, "bo/ex09.py": "#" * 300_000},
            2,
            "its size is 300 KB, but the limit for this kind of file is 256",
        ),
        (
            {"ada/ex09.py": ANSWER, "bo/ex09.ipynb": "#" * 11_000_000},
            2,
            "the limit for this kind of file is 10 MB",
        ),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_what_is_unclear_is_flagged(tmp_path, files, learners, says):
    found = sorted_out(tmp_path, files)
    assert len(found.learners) == learners
    assert says in flags(found)[0]


def test_one_name_twice_in_a_zip_file_loses_neither(tmp_path):
    files = {unicodedata.normalize("NFD", "zoë/ex09.py"): ANSWER, "zoë/ex09.py": OTHER}
    assert "several different answers to tenants_and_cost" in flags(sorted_out(tmp_path, files))[0]


def test_helpers_go_with_the_answer_that_imports_them(tmp_path):
    files = {
        "ada_1_91_ex09.py": f"import os, order\n{ANSWER}",
        "ada_1_92_order-1.py": "from keys import key",
        "ada_1_93_keys.py": "key = 1",
        "ada_1_94_unused.py": "",
        "bo_2_95_keys.py": "key = 2",
    }
    found = sorted_out(tmp_path, files)
    assert found.submissions[0].helpers == {"order.py": b"from keys import key", "keys.py": b"key = 1"}
    assert [*map(str, found.learners["ada"].not_graded)] == ["ada_1_94_unused.py"]


def test_a_folder_can_be_one_learners(tmp_path):
    found = sorted_out(tmp_path, {"answers/ex09.py": ANSWER, "bo_ex10.py": DURABLE}, learner="ada/l")
    assert rows(found) == {("ada/l", ""): ["answers/ex09.py", "bo_ex10.py"]}


@pytest.mark.parametrize(
    ("files", "late", "undated"),
    [
        (["ada/ex09.py"], ["tenants_and_cost by 3 h"], 0),
        (["ada_ex09_LATE.py", ".git/HEAD"], ["tenants_and_cost"], 0),
        (["ada/ex09.py", "ada/.git/HEAD"], [], 1),
        (["ada/ex09.py", "bo/ex09.py", "cy/ex09.py"], [], 3),
        (["ada_11_901_ex09.py"], [], 1),
        (["ada_LATE_11_901_ex09.py"], ["tenants_and_cost"], 0),
        (["Ada_11_assignsubmission_file/ex09.py"], [], 1),
        (["HW_ada_attempt_2026-03-01-08-00-00_ex09.py"], [], 0),
        (["HW_ada_attempt_2026-03-01-09-30-00_ex09.py"], ["tenants_and_cost by 30 min"], 0),
        (["1-8 - Ada - 1 mars 2026 21h00/ex09.py"], ["tenants_and_cost by 12 h"], 0),
        (["1-8 - Ada - Mar 1, 2026 1201 AM/ex09.py"], [], 0),
    ],
)
@pytest.mark.parametrize("is_unpacked", [False, True])
def test_lateness_needs_evidence(tmp_path, files, late, undated, is_unpacked):
    """Every file here was saved at noon, three hours after the deadline."""
    due = at(2026, 3, 1, 9)
    if is_unpacked:
        for name in files:
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(ANSWER, encoding="utf-8")
            os.utime(tmp_path / name, (at(*NOON), at(*NOON)))
        found = submissions.sort_download_by_learner(read_download(tmp_path), EXERCISES, due=due)
    else:
        found = sorted_out(tmp_path, dict.fromkeys(files, ANSWER), due=due)
    assert (next(iter(found.learners.values())).late, found.undated) == (late, undated)


@pytest.mark.parametrize("is_unpacked", [False, True])
def test_of_a_clone_of_the_kit_the_kits_own_folders_are_passed_over(tmp_path, is_unpacked):
    names = (
        "answers/ex09.py",
        "exercises/08_durable_claim/solution.py",
        "jobqueue/queue.py",
        "webui/a.py",
        "x.py",
    )
    (tmp_path / "class.zip").write_bytes(packed({f"ada/jobkit/{name}": ANSWER for name in names}))
    zipfile.ZipFile(tmp_path / "class.zip").extractall(tmp_path / "class")
    listing = read_download(tmp_path / ("class" if is_unpacked else "class.zip"))
    assert sorted(map(str, listing.files)) == ["ada/jobkit/answers/ex09.py", "ada/jobkit/x.py"]


@needs_symlinks
def test_links_and_unreadable_folders_are_named(tmp_path, monkeypatch):
    for name in ("class/ada", "class/bo", "outside"):
        (tmp_path / name).mkdir(parents=True)
        (tmp_path / name / "ex09.py").touch()
    (tmp_path / "class/eve").symlink_to(tmp_path / "outside", target_is_directory=True)
    scandir = os.scandir

    def locked(path):
        if Path(path).name == "bo":
            raise PermissionError(13, "Permission denied", str(path))
        return scandir(path)

    with monkeypatch.context() as patch:
        patch.setattr("os.scandir", locked)
        found = submissions.sort_download_by_learner(read_download(tmp_path / "class"), EXERCISES)
    assert rows(found) == {("ada", ""): ["ada/ex09.py"]}
    assert flags(found) == [
        "No student was found for this file: bo: it can't be read: Permission denied.",
        "No student was found for this file: eve: it's a link, and links aren't followed.",
    ]


def test_each_limit_is_refused_by_name(tmp_path, monkeypatch):
    files = {f"{name}/ex09.py": ANSWER * 4 for name in ("ada", "bo", "cy", "di")}
    monkeypatch.setattr(submissions, "MAX_LEARNERS", 3)
    with pytest.raises(ExerciseError, match="has 4 students, but the limit is 3"):
        sorted_out(tmp_path, files)
    with pytest.raises(ExerciseError, match=r"class\.zip: .* the limit of 3 files"):
        read_download(tmp_path / "class.zip", most=3)
    monkeypatch.setattr(download, "MAX_UNPACKED_BYTES", 2_000)
    with pytest.raises(ExerciseError, match=r"class\.zip: when unpacked, .* the limit of 2 KB"):
        read_download(tmp_path / "class.zip")
    found = sorted_out(tmp_path, {"ada/ex09.py": ANSWER, "bo.zip": packed({"ex09.py": "#" * 9_000})})
    assert (len(found.submissions), "bo.zip: when unpacked" in flags(found)[0]) == (1, True)


def class_as(form, folder, files):
    """Save files as a download. Return its path, and the bytes that a zip file around them adds."""
    if form == "zip":
        return downloaded(folder, files), 0
    if form == "zip in a zip":
        return downloaded(folder, {"export.zip": packed(files)}), len(packed(files))
    for name, content in files.items():
        (folder / name).write_bytes(content)
    return folder, 0


@pytest.mark.parametrize("form", ["folder", "zip", "zip in a zip"])
@pytest.mark.parametrize("zip_name", ["ada.zip", "zoe.zip"], ids=["zip first", "zip last"])
def test_the_limits_count_what_inner_zip_files_hold(form, zip_name, tmp_path, monkeypatch):
    code = b"#" * 1000
    inner = packed({"a.py": code, "b.py": code, "film.mp4": code})
    files = dict(sorted({zip_name: inner, "bo.py": code, "cy.py": code}.items()))
    path, wrapping = class_as(form, tmp_path, files)
    size = 4 * len(code) + len(inner) + wrapping

    monkeypatch.setattr(download, "MAX_UNPACKED_BYTES", size)
    listing = read_download(path, most=5)
    assert (sorted(listing.files.values()), listing.refused) == ([b"", code, code, code, code], {})
    with pytest.raises(ExerciseError, match="exceeds the limit of 4 files"):
        read_download(path, most=4)
    monkeypatch.setattr(download, "MAX_UNPACKED_BYTES", size - 1)
    with pytest.raises(ExerciseError, match=r"exceeds the limit of \d KB"):
        read_download(path)


@pytest.mark.parametrize("form", ["folder", "zip", "zip in a zip"])
def test_a_download_that_is_too_large_is_refused_before_it_fills_the_memory(form, tmp_path):
    inner = packed({"ex09.ipynb": b" " * download.MAX_NOTEBOOK_BYTES})
    path, _ = class_as(form, tmp_path, {f"learner{number}.zip": inner for number in range(100)})
    tracemalloc.start()
    try:
        with pytest.raises(ExerciseError, match="exceeds the limit of 1,000 MB"):
            read_download(path)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < download.MAX_NOTEBOOK_BYTES


@pytest.mark.parametrize("form", ["folder", "zip", "zip in a zip"])
def test_a_zip_file_that_alone_has_too_many_files_does_not_stop_the_class(form, tmp_path):
    crowded = packed({f"{number}.py": "" for number in range(6)})
    path, _ = class_as(form, tmp_path, {"ada.zip": crowded, "bo.py": ANSWER.encode()})
    listing = read_download(path, most=5)
    assert [file.name for file in listing.files] == ["bo.py"]
    assert [file.name for file in listing.refused] == ["ada.zip"]


def test_a_zip_file_is_opened_once(tmp_path, monkeypatch):
    content, opened, real = packed({f"p{n}/ex09.py": ANSWER for n in range(50)}), [], zipfile.ZipFile
    monkeypatch.setattr(zipfile, "ZipFile", lambda file: opened.append(file) or real(file))
    assert {one.content for one in sorted_out(tmp_path, content).submissions} == {ANSWER.encode()}
    assert len(opened) == 1


def test_every_learner_gets_a_file_name_that_every_system_takes():
    """No device, no path, no name twice where case does not count."""
    learners = ["ada", "ADA", "..", "a/b", r"a\b", "CON", "nul.txt", "x" * 300, "Zoë", "a:b?", " b", "ada-2"]
    names = assign_file_names(learners)
    assert len({name.casefold() for name in names.values()}) == len(learners)
    assert (names["CON"], names["nul.txt"], names["Zoë"]) == ("_CON", "_nul.txt", "Zoë")
    for name in names.values():
        assert len(PureWindowsPath(name).parts) == len(PurePosixPath(name).parts) == 1
        assert name == name.strip(" .")
        assert len(name) < 100


@pytest.mark.parametrize(
    ("later", "content", "words"),
    [
        ("ex09-1.html", "<pre>code</pre>", "looks like a later version of tenants_and_cost"),
        ("ex09_corrected.pdf", "%PDF", "looks like a later version of tenants_and_cost"),
        ("ex09-1.py", DURABLE, "looks like a later version of tenants_and_cost"),
        (
            "ex09.ipynb",
            json.dumps({"cells": [{"cell_type": "code", "source": OTHER}]}),
            "several different answers",
        ),
        ("ex09_report.pdf", "%PDF", None),
    ],
    ids=lambda value: str(value)[:20],
)
def test_a_later_upload_that_may_replace_an_answer_needs_a_look(tmp_path, later, content, words):
    found = sorted_out(tmp_path, {"larkwei_11_901_ex09.py": ANSWER, f"larkwei_11_902_{later}": content})
    assert [words in flag for flag in flags(found)] == [True] * bool(words)


OWN_TEST = "def test_order(make_queue):\n    assert make_queue()\n"
TESTS_STARTER = find("break_the_queue").text("starter.py")


@pytest.mark.parametrize(
    ("files", "graded"),
    [
        ({"ada/ex09.py": ANSWER, "ada/test_mine.py": OWN_TEST}, ["ada/ex09.py"]),
        ({"ada/ex09.py": ANSWER, "ada/mine_test.py": DURABLE}, ["ada/ex09.py"]),
        ({"ada/ex09.py": ANSWER, "ada/test_ex13.py": OWN_TEST}, ["ada/ex09.py", "ada/test_ex13.py"]),
        ({"ada/ex13.py": TESTS_STARTER, "ada/test_queue.py": OWN_TEST}, ["ada/test_queue.py"]),
        ({"ada/test_queue.py": OWN_TEST}, ["ada/test_queue.py"]),
        (
            {"ada/ex09.py": ANSWER, "ada/test_queue.py": OWN_TEST, "bo/ex13.py": OWN_TEST},
            ["ada/ex09.py", "ada/test_queue.py", "bo/ex13.py"],
        ),
        ({"ada_ex09.py": ANSWER, "bo_ex09.py": ANSWER, "conftest.py": "x = 1"}, ["ada_ex09.py", "bo_ex09.py"]),
    ],
)
def test_a_learners_own_tests_are_no_answer_unless_tests_are_the_task(tmp_path, files, graded):
    found = sorted_out(tmp_path, files)
    assert ([str(submission.path) for submission in found.submissions], flags(found)) == (graded, [])


@pytest.mark.parametrize("name", ["test_ex09.py", "conftest.py"])
def test_a_class_in_a_test_file_beside_the_starter_is_not_graded_but_needs_a_look(tmp_path, name):
    found = sorted_out(tmp_path, {"ada/ex09.py": STARTER, f"ada/{name}": ANSWER})
    assert [str(submission.path) for submission in found.submissions] == ["ada/ex09.py"]
    [flag] = flags(found)
    assert f"ada/{name}" in flag


@pytest.mark.parametrize(("seconds_early", "late"), [(0, []), (1, ["tenants_and_cost by 1 min"])])
def test_work_that_comes_on_the_deadline_is_not_late(tmp_path, seconds_early, late):
    due = datetime(*NOON).timestamp() - seconds_early  # noqa: DTZ001  a zip file has the local time
    assert sorted_out(tmp_path, {"ada/ex09.py": (ANSWER, NOON)}, due=due).learners["ada"].late == late


def test_the_later_upload_of_a_helper_module_counts(tmp_path):
    files = {
        "a_1_95_utils-1.py": "X = 2",
        "a_1_91_utils.py": "X = 1",
        "a_1_92_ex09.py": f"import utils\n{ANSWER}",
    }
    [submission] = sorted_out(tmp_path, files).submissions
    assert submission.helpers == {"utils.py": b"X = 2"}
