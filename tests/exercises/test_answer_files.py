"""An answer's file, its backups and its earlier versions: where they are, and that no work is lost."""

import errno
import os
from pathlib import Path

import pytest

from exercises.grader import ExerciseError
from exercises.grader.judging.answers import (
    LESSON_COPIES_MARKER,
    MAX_ANSWER_BYTES,
    AnswerFile,
    EncodingError,
    read_imported_modules,
    read_regular_file,
    source_of,
    work_folder,
)
from exercises.grader.judging.catalogue import find
from exercises.system.files import create_if_missing, find_file_mode, write_whole

EXERCISE = find("your_own_queue")
has_modes = pytest.mark.skipif(os.name == "nt", reason="Windows has no such permissions")


@pytest.fixture
def answer(tmp_path):
    return AnswerFile.of(EXERCISE, tmp_path / "new" / "work")


@pytest.mark.parametrize(("more", "is_work"), [(0, True), (1, False)])
def test_an_answer_is_copied_whole_or_not_at_all(answer, more, is_work):
    text = "#" * (MAX_ANSWER_BYTES + more)
    write_whole(answer.path, text)
    assert answer.work(EXERCISE) == (text if is_work else "")


def test_a_draft_is_backed_up_even_if_its_work_folder_is_gone(answer):
    assert answer.back_up(b"draft").read_bytes() == b"draft"


def test_each_reset_backs_up_under_the_next_number(answer):
    for text in "abc":
        write_whole(answer.path, text)
        answer.reset(EXERCISE)
    assert {number: path.read_text() for number, path in answer.list_backups().items()} == {
        1: "a",
        2: "b",
        3: "c",
    }


@has_modes
def test_a_reset_without_an_answer_makes_a_file_like_any_other(answer):
    assert answer.reset(EXERCISE) is None
    assert find_file_mode(answer.path) == find_file_mode(answer.task)


@has_modes
def test_a_private_part_two_stays_private_after_a_reset_from_a_public_part_one(answer):
    part_two = find("your_queue_grows")
    copy = answer.get_sibling_answer(part_two)
    for file, mode in (answer, 0o644), (copy, 0o600):
        write_whole(file.path, "text")
        file.path.chmod(mode)
    copy.reset(part_two)
    assert find_file_mode(copy.path) == 0o600


@has_modes
def test_making_the_copies_private_leaves_a_linked_file_alone(answer, tmp_path):
    elsewhere = tmp_path / "elsewhere.py"
    for path, mode in (answer.path, 0o600), (elsewhere, 0o644):
        write_whole(path, "text")
        path.chmod(mode)
    answer.path.with_suffix(".backup-1.py").symlink_to(elsewhere)
    answer.restrict_copy_permissions()
    assert find_file_mode(elsewhere) == 0o644


@pytest.mark.skipif(os.name == "nt", reason="a link needs special rights on Windows")
def test_a_link_that_leads_nowhere_is_named_with_what_to_do(answer):
    answer.path.parent.mkdir(parents=True)
    answer.path.symlink_to("gone.py")
    with pytest.raises(
        ExerciseError, match=r"is a broken link\. Remove the link, then run: jobkit start your_own_queue$"
    ):
        answer.read(EXERCISE)


def test_the_previous_task_is_the_furthest_unless_the_learner_has_gone_back(answer):
    assert answer.get_last_passed_task() == 0
    answer.set_last_passed_task(0)
    for task in 1, 2:
        answer.save_passing_version(task, b"text")
    assert answer.get_last_passed_task() == 2
    answer.set_last_passed_task(1)
    assert answer.get_last_passed_task() == 1
    answer.set_last_passed_task(2)
    answer.save_passing_version(3, b"text")
    assert answer.get_last_passed_task() == 3


@pytest.mark.parametrize(
    ("files", "here", "found"),
    [
        ([], "a/b", "a/b"),
        ([], "a/answers/b", "a"),
        (["a/answers/progress.json"], "a/b/c", "a"),
        (["a/answers/tenants_and_cost.py"], "a/b", "a"),
        (["a/answers/survey.csv"], "a/b", "a/b"),
        (["a/answers/progress.json", "a/b/answers/survey.csv"], "a/b", "a/b"),
        (["a/answers/progress.json", "a/b/answers/survey.csv"], "a/b/c", "a"),
        (["a/answers/progress.json", f"a/b/{LESSON_COPIES_MARKER}"], "a/b/c", "a/b"),
        ([f"a/answers/lessons/{LESSON_COPIES_MARKER}"], "a/answers/lessons", "a"),
        (["a/notebooks/lesson/workplace.py"], "a/notebooks", "a"),
        (
            ["a/notebooks/lesson/workplace.py", "a/notebooks/answers/progress.json"],
            "a/notebooks",
            "a/notebooks",
        ),
    ],
)
def test_the_work_folder_is_the_nearest_with_a_learners_answers(tmp_path, files, here, found):
    for file in files:
        write_whole(tmp_path / file, "")
    assert work_folder(tmp_path / here) == tmp_path / found


@pytest.mark.parametrize("newline", ["\n", "\r\n", "\r"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_an_answer_reads_alike_however_utf_8_is_saved(encoding, newline):
    assert source_of(f"# Zoë{newline}x = 1".encode(encoding)) == "# Zoë\nx = 1"


@pytest.mark.parametrize(
    ("opening", "encoding", "as_read"),
    [
        ("# -*- coding: cp1252 -*-", "cp1252", "# -*- coding: utf-8 -*-"),
        ("#!/bin/python\n# vim: fileencoding=latin-1", "latin-1", "#!/bin/python\n# vim: fileencoding=utf-8"),
        ("# coding: UTF8", "utf-8", "# coding: UTF8"),
        ("x = 1\n# coding: latin-1", "utf-8", "x = 1\n# coding: latin-1"),
    ],
)
def test_a_coding_line_is_obeyed_and_then_names_utf_8(opening, encoding, as_read):
    assert source_of(f"{opening}\n# Zoë\n".encode(encoding)) == f"{as_read}\n# Zoë\n"


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be", "utf-32", "cp1252", "mac-roman"])
@pytest.mark.parametrize("text", ["# Zoë\n", "x = 1\ny = 2\n# Zoë\n"])
def test_another_encoding_gets_advice(text, encoding):
    with pytest.raises(EncodingError, match=r"cannot read mine\.py as text.* Save it as UTF-8"):
        source_of(text.encode(encoding), "mine.py")


def test_an_answers_own_modules_come_with_it(answer):
    texts = {"a.py": "from b.c import d", "b/c.py": "import a", "unused.py": ""}
    for name, text in texts.items():
        write_whole(answer.path.parent / name, text)
    imported = {"a.py": "from b.c import d", "b/c.py": "import a"}
    assert answer.helpers("import os, a") == imported
    assert answer.helpers("import a".encode("utf-8-sig")) == imported
    assert read_imported_modules("import os", texts, texts.__getitem__) == {}


def test_reading_stops_one_byte_after_the_limit(tmp_path):
    write_whole(tmp_path / "file", "abcdef")
    assert read_regular_file(tmp_path / "file", 3) == b"abcd"


@pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="Windows has no such pipes")
def test_a_pipe_in_place_of_the_answer_is_refused_without_waiting(answer):
    answer.path.parent.mkdir(parents=True)
    os.mkfifo(answer.path)
    with pytest.raises(ExerciseError, match="it isn't a regular file"):
        answer.read(EXERCISE)


@has_modes
def test_a_new_file_has_the_usual_permissions_and_a_replaced_one_keeps_its_own(tmp_path):
    usual, written = tmp_path / "usual", tmp_path / "written"
    usual.touch()
    write_whole(written, "first")
    assert find_file_mode(written) == find_file_mode(usual)
    written.chmod(0o640)
    write_whole(written, "second")
    assert (find_file_mode(written), written.read_text()) == (0o640, "second")


@has_modes
def test_nobody_else_can_read_a_private_file_while_it_is_replaced(tmp_path, monkeypatch):
    private = tmp_path / "private"
    private.touch(0o600)
    modes = []
    monkeypatch.setattr(Path, "write_bytes", lambda path, _content: modes.append(find_file_mode(path)))
    write_whole(private, "secret")
    assert modes == [0o600]


@pytest.mark.parametrize("write", [write_whole, create_if_missing])
def test_on_a_full_disk_the_error_names_the_file_and_nothing_is_left(tmp_path, monkeypatch, write):
    real_open = Path.open

    def open_on_a_full_disk(path, *arguments, **options):
        def refuse(_content):
            raise OSError(errno.ENOSPC, "No space left on device")

        file = real_open(path, *arguments, **options)
        file.write = refuse
        return file

    monkeypatch.setattr(Path, "open", open_on_a_full_disk)
    with pytest.raises(OSError, match="No space") as raised:
        write(tmp_path / "file", "text")
    assert raised.value.filename == str(tmp_path / "file")
    assert list(tmp_path.iterdir()) == []
