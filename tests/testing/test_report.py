"""What a report says, and that the manual's examples give what the manual shows."""

import json
import re
import runpy
import subprocess
import sys
import traceback

import pytest

from jobqueue.testing import CrashTestError, UnsafeJobError, crash_test
from jobqueue.testing.auto.databases import sql
from jobqueue.testing.verdict.advice import advice
from tests.testing import jobs

pytestmark = pytest.mark.slow

BODIES = {body.__name__: body for body in jobs.JOBS}


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("plain_charge", "^bank.charge .* took effect again. "),
        ("flag_afterwards", "^bank.charge .* took effect again. "),
        ("mail_through_a_mock", "^mailer.send .* took effect again. "),
        ("checkpoint_afterwards", "^bank.charge .* took effect again. "),
        ("plain_update", "^db.execute .* took effect again. "),
        ("fresh_key", "with a different argument"),
        ("ask_first", "^Both workers checked"),
        ("lock_with_a_timeout", "^Both workers checked before either called bank.charge"),
        ("select_first", "^Both workers checked"),
        ("flag_before", "skipped bank.charge .* after cache.set"),
        ("checkpoint_before", "skipped bank.charge .* after context.checkpoint"),
        ("two_transactions", "skipped db.execute"),
        ("swallow_errors", "caught the error"),
        ("last_write_wins", "^An older job"),
        ("compare_then_write", "^An older job"),
        ("refund_on_failure", "^$"),
        ("lock_without_a_timeout", "^$"),
    ],
)
def test_the_advice_fits_the_shape_of_the_story(name, expected):
    report = crash_test(BODIES[name]).report()
    assert re.search(expected, " ".join(advice(report.story, report.plain))), report


def test_only_a_call_that_changes_something_is_marked_again():
    marked = [line for line in str(crash_test(jobs.ask_first).report()).splitlines() if "<-- again" in line]
    assert len(marked) == 1
    assert "bank.charge" in marked[0]


def test_a_job_that_never_completes_after_a_fault_is_unsafe():
    assert "never completes: after 12 attempts" in str(crash_test(jobs.lock_without_a_timeout).report())


def test_a_long_story_is_cut_to_the_lines_that_matter():
    def body(trial):
        rows = trial.watch([], "rows")
        trial.run(lambda: [rows.append(row) for row in range(100)])
        assert rows.count(99) == 1

    text = str(crash_test(body, faults=["crash"]).report())
    assert "crashes before it reports" in text
    assert len(text.splitlines()) < 60


def test_a_jobs_text_stays_text():
    def body(trial):
        sent = trial.watch([], "<i>\x1b")
        trial.run(lambda: sent.append("<script>"))
        assert len(sent) == 1, "<img>\x1b[2J"

    report = crash_test(body).report()
    assert not re.search("<(i|script|img)>", report._repr_html_())
    assert "&lt;script&gt;" in report._repr_html_()
    assert "\x1b" not in str(report)


def test_a_notebook_shows_a_picture_and_no_traceback(tmp_path, monkeypatch):
    nbclient, v4 = pytest.importorskip("nbclient"), pytest.importorskip("nbformat.v4")
    for name in ("JUPYTER_RUNTIME_DIR", "IPYTHONDIR"):
        monkeypatch.setenv(name, str(tmp_path))
    cell = v4.new_code_cell(
        "from jobqueue.testing import crash_test\n"
        "@crash_test\n"
        "def once(trial):\n"
        "    sent = trial.watch([])\n"
        "    trial.run(lambda: sent.append(1))\n"
        "    assert sent == [1]\n"
        "once()"
    )
    nbclient.NotebookClient(v4.new_notebook(cells=[cell]), allow_errors=True, startup_timeout=300).execute()
    picture, error = cell.outputs
    assert ">line 5<" in picture.data["text/html"]
    assert error.traceback == ["UnsafeJobError: once: unsafe when a worker crashes."]


ZOMBIE_REPORT = """
test_the_customer_pays_once: unsafe when a worker freezes.

    worker A                        worker B
    bank.has(17) -> False                                           shop.py:6
    freezes; its lease expires
                                    takes J1, attempt 2
                                    bank.has(17) -> False           shop.py:6
                                    bank.charge(17, 100)            shop.py:7
                                    completes
    bank.charge(17, 100) <-- again                                  shop.py:7
    reports, and is rejected

assert [17, 17] == [17]

Both workers checked before either called bank.charge (shop.py:7).
Safe with: crash, error, lost_reply.
Replay: @crash_test(story="zombie@2")
"""


def test_the_manuals_test_by_hand_fails_as_described(manual, tmp_path):
    command = [sys.executable, "-m", "pytest", "--disable-plugin-autoload", "--tb=short", "test_shop.py"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout
    assert "unsafe when a worker freezes" in manual
    assert [line for line in ZOMBIE_REPORT.splitlines() if line.strip() not in output] == [], output


@pytest.mark.usefixtures("manual")
def test_the_manuals_database_example_passes(tmp_path):
    test = runpy.run_path(str(tmp_path / "test_credit.py"))["test_one_credit"]
    assert test.report().story is None


IMPORT_TEST = """
from jobqueue import handler
from jobqueue.testing import crash_test


@crash_test
def test_no_row_is_skipped(trial):
    table = trial.watch(set(), "table")

    @handler("import")
    def import_rows(context):
        for row in range(int(context.lease.checkpoint or 0), int(context.lease.payload)):
            table.add(row)
            context.checkpoint(str(row + 1))

    trial.run((import_rows, "3"))
    assert set(table) == {0, 1, 2}
"""


def test_an_import_is_safe_only_if_its_checkpoint_follows_the_row(tmp_path):
    def report(source):
        path = tmp_path / "test_import.py"
        path.write_text(source)
        return runpy.run_path(str(path))["test_no_row_is_skipped"].report()

    assert report(IMPORT_TEST).story is None
    swapped = re.sub(r"( +table\.add.*\n)(.*\n)", r"\2\1", IMPORT_TEST)
    assert "unsafe when a worker crashes" in str(report(swapped))


def test_a_statement_that_is_cut_says_so():
    assert sql.words("UPDATE t SET note = ? WHERE id = ?", ["x" * 84, 160]).endswith("WHERE id = 16...")


def test_a_half_written_file_is_cured_by_a_rename():
    def body(trial):
        path = trial.folder / "report"
        trial.run(lambda: path.exists() or path.write_text("rows"))

    assert "Write to a temporary file" in " ".join(str(crash_test(body, auto=True).report()).split())


@pytest.mark.parametrize("auto", [False, True])
def test_a_fallback_after_a_caught_error_is_explained(auto):
    def body(trial):
        fetch, titles = trial.watch(lambda: "News", "fetch"), trial.watch(set(), "titles")

        def job():
            try:
                title = fetch()
            except ConnectionError:
                title = ""
            titles.add(title)

        trial.run(job)
        assert titles == {"News"}

    text = " ".join(str(crash_test(body, auto=auto, faults=["error"]).report()).split())
    assert re.search(r"caught the error from fetch \(test_report.py:\d+\).*If that fallback is intended", text)


@pytest.mark.parametrize("is_broken_from_the_start", [False, True])
def test_no_librarys_traceback_stands_above_the_verdict(is_broken_from_the_start):
    def body(trial):
        texts = trial.watch(["{"] if is_broken_from_the_start else ["{}"], "texts")
        trial.run(lambda: (json.loads(texts[-1]), texts.append("{")))

    with pytest.raises((UnsafeJobError, CrashTestError)) as caught:
        crash_test(body, faults=["crash"])()
    printed = "".join(traceback.format_exception(caught.value.__cause__))
    assert set(re.findall(r'File ".*?(\w+\.py)"', printed)) == {"test_report.py"}
    assert "JSONDecodeError" in printed


def test_the_replay_ignores_what_the_search_ignored():
    def body(trial):
        log, charges = trial.watch([], "log"), trial.watch([], "charges")
        trial.run(lambda: (log.append("began"), charges.append(17)))

    report = crash_test(body, auto=True, ignore=["log", "POST a.test", "POST b.test"] * 5).report()
    decorator = eval(str(report).partition("Replay: @")[2])  # noqa: S307 - as a user pastes it
    assert decorator(body).report().story.differences == report.story.differences


def test_of_two_writes_of_one_size_the_duplicate_is_marked():
    def export(folder):
        for batch in "01":
            if not (folder / batch).exists():
                with (folder / "out.csv").open("a") as file:
                    file.write(f"row {batch}\n")
                (folder / batch).touch()

    test = crash_test(lambda trial: trial.run(lambda: export(trial.folder)), auto=True, faults=["crash"])
    writes = [line for line in str(test.report()).splitlines() if "bytes to out.csv" in line]
    assert ["<-- again" in line for line in writes] == [False, True, False]
