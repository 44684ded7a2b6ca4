"""The editor's requests: who can save, and that no text is lost."""

import errno
import os
import stat
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from exercises.checking import check_answer
from exercises.grader.judging.answers import MAX_ANSWER_BYTES, AnswerFile
from exercises.grader.judging.catalogue import find
from exercises.system.files import find_file_mode
from tests.exercises.own_queue_stages import STARTER, after_task
from webui import create_app
from webui.cli import main
from webui.workbench import editing
from webui.workbench.bench import Workbench

EXERCISE = find("your_own_queue")
KEY = "the-learners-key"


class Editor:
    """Sends what the page's editor sends in a hub, where it needs a key from Jupyter."""

    def __init__(self, work):
        self.client = create_app({"WORK_FOLDER": str(work), "EDITOR_KEY": KEY}).test_client()
        self.answer = AnswerFile.of(EXERCISE, work)
        self.file = self.answer.path

    def ask(self, action, **fields):
        return self.client.post(f"/build/{action}", json=fields, headers={"Editor-Key": KEY})

    def open(self, content=None):
        if content is not None:
            self.file.parent.mkdir(exist_ok=True)
            self.file.write_bytes(content)
        return self.ask("open").json

    def save(self, text):
        return self.ask("save", text=text, base=self.open()["version"])

    def check(self, source):
        self.open(source.encode())
        return check_answer(EXERCISE, self.answer, source.encode())

    @property
    def backups(self):
        return [path.read_bytes() for path in self.answer.list_backups().values()]

    @property
    def first_passes(self):
        return {
            task: path.read_text(encoding="utf-8") for task, path in self.answer.list_passing_versions().items()
        }


@pytest.fixture
def editor(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Workbench, "load_revision", lambda *_, **__: None)  # these tests need no verdict
    return Editor(tmp_path)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("action", ["open", "save", "add-pay", "go-back"])
@pytest.mark.parametrize(
    "headers",
    [
        {},
        {"Editor-Key": ""},
        {"Editor-Key": KEY[:-1]},
        {"Editor-Key": "schlüssel"},
        {"Cookie": f"Editor-Key={KEY}"},
        {"Editor-Key": KEY, "Origin": "http://localhost:9999"},
        {"Editor-Key": KEY, "Sec-Fetch-Site": "same-site"},
    ],
)
def test_another_user_or_another_origin_can_neither_read_nor_write(editor, action, headers):
    fields = {"text": "theirs", "base": editor.open(b"mine = 1\n")["version"], "name": "starter"}
    response = editor.client.post(f"/build/{action}", json=fields, headers=headers)
    assert response.status_code == 403
    assert "mine" not in response.text
    assert editor.file.read_bytes() == b"mine = 1\n"


def test_no_page_has_the_key_and_a_pinned_one_has_no_editor(editor):
    for address in "/", "/build", "/build?bare=1", "/course", "/exercises/your_own_queue":
        page = editor.client.get(address, follow_redirects=True).text
        assert KEY not in page
        assert ('id="editor"' in page) == (address == "/build")


def test_a_first_visit_creates_the_file_and_a_later_request_does_not(editor):
    assert editor.open()["version"] == ""
    assert not editor.file.exists()
    assert editor.ask("open", creates="yes").json["text"] == STARTER
    assert editor.file.with_name("conftest.py").exists()


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize(
    ("encoding", "coding"), [("utf-8", "utf-8"), ("utf-8-sig", "utf-8"), ("cp1252", "cp1252")]
)
def test_a_save_writes_utf_8(editor, encoding, coding, newline):
    text = editor.open(f"# coding: {coding}{newline}# Zoë{newline}".encode(encoding))["text"]
    assert text == "# coding: utf-8\n# Zoë\n"
    editor.save(f"{text}y = '→'\n")
    assert editor.file.read_bytes() == f"{text}y = '→'\n".encode()


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "cp1252"])
@pytest.mark.parametrize("action", ["go-back", "load"])
def test_a_file_that_python_cannot_read_is_never_lost(editor, encoding, action):
    content = "# Zoë\n".encode(encoding)
    refusal = editor.open(content)
    assert "Save it as UTF-8" in refusal["problem"]
    assert refusal["content"].encode("latin-1") == content
    assert editor.ask("save", text="x", base=editing.compute_version(content)).status_code == 422
    assert editor.ask("save", text="x", replace="yes").status_code == 422
    assert editor.ask("add-pay").status_code == 422
    assert editor.file.read_bytes() == content

    assert editor.ask(action, name="starter", content=STARTER).json["text"] == STARTER
    assert editor.backups == [content]
    assert editor.ask("go-back", name="backup-1").json["content"].encode("latin-1") == content


def test_an_unchanged_text_leaves_mixed_line_endings_alone(editor):
    editor.save(editor.open(b"a\r\nb\nc\r\n")["text"])
    assert editor.file.read_bytes() == b"a\r\nb\nc\r\n"


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("x = '\ud83d'\n", "Line 1 contains '\\ud83d'"),
        ("\nx = '\0'\n", "Line 2 contains '\\x00'"),
        ("# coding: cp1252\n# Zoë\n", "the comment in line 1"),
        ("# Mine\n# Token encoding: id and attempt\n", "the comment in line 2"),
    ],
)
def test_a_text_that_python_would_not_read_back_is_not_saved(editor, text, said):
    editor.open(b"x = 1\n")
    assert said in editor.save(text).json["problem"]
    assert editor.file.read_bytes() == b"x = 1\n"


@pytest.mark.parametrize(("more", "status"), [(0, 200), (1, 413), (10 * MAX_ANSWER_BYTES, 413)])
def test_a_text_can_be_as_large_as_an_answer(editor, more, status):
    editor.open(b"mine\n")
    response = editor.save("\x01" * (MAX_ANSWER_BYTES + more))
    assert response.status_code == status
    if more:
        assert "256 KB" in response.json["problem"]
        assert editor.file.read_bytes() == b"mine\n"


@pytest.mark.parametrize(
    ("content", "said"),
    [(b"#" * (MAX_ANSWER_BYTES + 1), "larger than 256 KB"), ("mine".encode("utf-16")[:-1], "as UTF-8")],
    ids=["too large", "cut short"],
)
def test_a_file_that_a_save_would_damage_does_not_open(editor, content, said):
    assert said in editor.open(content)["problem"]
    assert editor.ask("save", text="x", replace="yes").status_code == 422
    assert editor.file.read_bytes() == content


def test_an_edit_from_elsewhere_is_replaced_only_on_request_and_then_kept(editor):
    base = editor.open(b"first\n")["version"]
    editor.file.write_bytes(b"theirs\n")
    assert editor.ask("save", text="mine\n", base=base).status_code == 409
    assert editor.ask("save", text="mine\n").status_code == 400
    assert editor.file.read_bytes() == b"theirs\n"

    editor.ask("save", text="mine\n", replace="yes")
    assert (editor.file.read_bytes(), editor.backups) == (b"mine\n", [b"theirs\n"])


def test_an_edit_from_elsewhere_during_the_save_is_not_overwritten(editor, monkeypatch):
    write_whole = editing.write_whole

    def after_their_save(*args, **options):
        editor.file.write_bytes(b"theirs\n")
        write_whole(*args, **options)

    editor.open(b"first\n")
    monkeypatch.setattr(editing, "write_whole", after_their_save)
    assert editor.save("mine\n").status_code == 409
    assert editor.file.read_bytes() == b"theirs\n"


def test_a_tab_of_another_work_folder_saves_nothing(editor):
    base = editor.open(b"first\n")["version"]
    response = editor.ask("save", text="mine\n", base=base, path="/elsewhere/answers/your_own_queue.py")
    assert "a different folder" in response.json["problem"]
    assert editor.file.read_bytes() == b"first\n"


@pytest.mark.parametrize(("text", "backups"), [("1234", [b"123456789\n"]), ("12345", [])])
def test_a_save_that_drops_most_of_the_file_backs_it_up(editor, text, backups):
    editor.open(b"123456789\n")
    editor.save(text)
    assert editor.backups == backups


@pytest.mark.skipif(sys.platform == "win32", reason="links and modes")
def test_a_link_stays_a_link_and_a_private_file_private(editor, tmp_path):
    target = tmp_path / "mine.py"
    target.write_text("first\n")
    target.chmod(0o600)
    editor.file.parent.mkdir()
    editor.file.symlink_to(target)
    editor.save("second\n")
    assert editor.file.is_symlink()
    assert (target.read_text(), stat.S_IMODE(target.stat().st_mode)) == ("second\n", 0o600)


def modes_of_copies(answer):
    return [
        find_file_mode(path)
        for path in (*answer.list_backups().values(), *answer.list_passing_versions().values())
    ]


@pytest.mark.skipif(sys.platform == "win32", reason="modes")
@pytest.mark.parametrize("mode", [0o600, 0o640, 0o644], ids=oct)
def test_a_copy_is_as_readable_as_the_answer(editor, mode):
    editor.open(b"mine\n")
    allowed_by_the_umask = find_file_mode(editor.file)
    editor.file.chmod(mode)
    editor.answer.save_passing_version(1, b"mine\n")
    editor.ask("go-back", name="starter", draft="unsaved\n")
    assert modes_of_copies(editor.answer) == [mode & allowed_by_the_umask] * 3
    assert find_file_mode(editor.file) == mode

    editor.answer.reset(EXERCISE)
    assert find_file_mode(editor.file) == mode & allowed_by_the_umask


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="modes")
def test_a_check_makes_the_earlier_copies_of_a_private_answer_private(editor):
    editor.check(after_task(1))
    editor.answer.back_up(b"mine\n")
    editor.file.chmod(0o600)
    editor.check(after_task(1))
    assert modes_of_copies(editor.answer) == [0o600, 0o600]


@pytest.mark.skipif(sys.platform == "win32", reason="links and modes")
def test_the_copies_of_a_linked_answer_are_private(editor, tmp_path):
    editor.open(b"mine\n")
    editor.file.symlink_to(editor.file.rename(tmp_path / "mine.py"))
    assert find_file_mode(editor.answer.back_up(b"mine\n")) == 0o600


def test_a_read_only_file_is_not_replaced(editor, monkeypatch):
    editor.open(b"first\n")
    monkeypatch.setattr(os, "access", lambda *_: False)  # root can write to any file
    assert "read-only" in editor.save("second\n").json["problem"]
    assert editor.file.read_bytes() == b"first\n"


def test_on_a_full_disk_a_save_says_so_and_the_file_stays(editor, monkeypatch):
    def no_space(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    editor.open(b"first\n")
    monkeypatch.setattr(Path, "write_bytes", no_space)
    assert "No space left" in editor.save("second\n").json["problem"]
    assert editor.file.read_bytes() == b"first\n"


def test_going_back_keeps_the_file_and_the_draft_each_once(editor):
    editor.open(b"saved\r\n")
    editor.answer.save_passing_version(1, b"passed\n")
    reply = editor.ask("go-back", name="task-1", draft="typed\n").json
    assert editor.file.read_bytes() == b"passed\n"
    assert [earlier["name"] for earlier in reply["earlier"]] == ["task-1", "backup-2", "backup-1"]

    for name in "backup-2", "starter", "backup-2":
        editor.ask("go-back", name=name)
    assert editor.file.read_bytes() == b"saved\n"
    assert editor.backups == [b"typed\n", b"saved\r\n", b"passed\n", b"saved\n"]
    assert editor.ask("go-back", name="../progress").status_code == 422


def test_going_back_to_the_saved_text_keeps_the_draft_and_leaves_the_file(editor):
    editor.open(b"saved\n")
    assert editor.ask("go-back", name="saved", draft="typed\n").json["text"] == "saved\n"
    assert (editor.file.read_bytes(), editor.backups) == (b"saved\n", [b"typed\n"])


def test_each_earlier_text_has_a_title(editor):
    editor.open(b"saved\n")
    editor.answer.save_passing_version(2, b"passed\n")
    editor.answer.back_up(b"typed\n")
    assert [earlier["title"] for earlier in editor.open()["earlier"]] == [
        "First version that passed task 2",
        "Backup 1",
    ]


def test_the_reply_to_a_save_has_the_version_for_the_next_one(editor):
    editor.open(b"first\n")
    version = editor.save("second\n").json["version"]
    assert editor.ask("save", text="third\n", base=version).status_code == 200


def test_a_save_without_a_text_leaves_the_file(editor):
    assert editor.ask("save", base=editor.open(b"mine\n")["version"]).status_code == 400
    assert editor.file.read_bytes() == b"mine\n"


def test_the_stub_of_pay_is_added_once_even_if_the_file_has_a_typo(editor):
    editor.open(b"mine = (\n")
    text = editor.ask("add-pay").json["text"]
    assert text.startswith("mine = (\n\n\ndef pay(")
    assert editor.ask("add-pay").json["text"] == editor.file.read_text(encoding="utf-8") == text


def test_an_unknown_task_is_not_found(editor):
    assert editor.client.get("/build?task=9").status_code == 404


def test_a_deleted_file_can_go_back_to_its_first_pass(editor):
    editor.answer.save_passing_version(1, b"passed\n")
    editor.ask("open", creates="yes")
    assert editor.ask("go-back", name="task-1").json["text"] == "passed\n"


@pytest.mark.slow
def test_a_check_keeps_the_answer_as_it_first_passed_each_task_until_a_reset(editor):
    editor.check(after_task(0))
    assert editor.first_passes == {}
    editor.check(after_task(1))
    editor.check(after_task(3))
    editor.check(after_task(3) + "# later\n")
    assert editor.first_passes == {1: after_task(1), 2: after_task(3), 3: after_task(3)}

    CliRunner().invoke(main, ["start", "your_own_queue"])
    assert len(editor.first_passes) == 3
    CliRunner().invoke(main, ["reset", "your_own_queue"])
    assert editor.first_passes == {}
    editor.check(after_task(2))
    assert editor.first_passes == {1: after_task(2), 2: after_task(2)}


def test_a_task_that_passes_behind_a_failing_one_is_not_kept(editor):
    editor.check(after_task(2).replace("self.time.now()\n", "0\n", 1))
    assert editor.first_passes == {}


def test_a_check_that_cannot_keep_a_pass_warns_and_still_judges(editor):
    editor.file.parent.mkdir()
    (editor.file.parent / ".versions").touch()
    checked = editor.check(after_task(1))
    assert checked.result.open_task == 2
    assert "A copy of this version couldn't be saved" in checked.warnings[0]


@pytest.mark.slow
def test_pytest_keeps_a_pass_and_neither_it_nor_grade_takes_that_for_an_answer(editor, tmp_path):
    CliRunner().invoke(main, ["start", "your_own_queue"])
    editor.file.write_text(after_task(1), encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "answers", "-q"]
    subprocess.run(command, capture_output=True, check=False)
    assert editor.first_passes == {1: after_task(1)}
    assert ".versions" not in subprocess.check_output([*command, "--collect-only"], text=True)

    ada = tmp_path / "class/ada"
    ada.mkdir(parents=True)
    editor.file.write_text(after_task(2), encoding="utf-8")
    editor.file.parent.rename(ada / "answers")
    said = CliRunner().invoke(main, ["grade", "class", "--only", "your_own_queue", "--no-isolation"]).output
    assert "task-1" not in said
    assert "ada" in said
    assert [path.name for path in tmp_path.rglob("task-*.py")] == ["task-1.py"]
