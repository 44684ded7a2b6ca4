"""“Start here” in a real kernel, with a real worker: as written, with a learner's slips, and as recorded."""

# ruff: noqa: F811 - imported fixtures

import json
import re
import select
import socket
from base64 import b64decode
from io import BytesIO
from pathlib import Path

import lesson
import nbformat
import pytest
from lesson.props.start_here import recording as start_here_recording
from PIL import Image

from tests.notebooks.conftest import FILES, read, run
from tests.notebooks.first_lesson import CELLS, NAME, learner  # noqa: F401 - fixtures
from webui import create_app
from webui.jupyter.copies import copy_lessons

IDS = list(CELLS)
LIVE = IDS[IDS.index("folder") : IDS.index("reading")]

ENDLESS_HANDLER = """
import threading
from jobqueue import handler

@handler("report")
def report(context):
    threading.Event().wait()
"""


def recording_of(learner, cell):
    """Run a cell, and return its outputs as the recording keeps them."""
    kept = []
    for output in learner.outputs(cell):
        text = output.get("text") or output.data["text/plain"]
        if moment := output.get("metadata", {}).get("jobkit", {}).get("moment"):
            # A traceback names this machine's folders.
            moment["log"] = [re.sub(r'File "[^"]*[/\\]', 'File "', line) for line in moment["log"]]
            kept.append(["moment", moment])
        elif cell == "folder":
            kept.append(["folder", ""])
        elif text and cell != "tasks":
            kept.append(["printed", text])
    return {"source": CELLS[cell], "outputs": kept}


def outcomes(recording):
    """Return what is the same at any speed: of a cell's pictures only the last, and of that only the job."""
    found = {}
    for cell, one in recording.items():
        moments = [content for kind, content in one["outputs"] if kind == "moment"]
        others = "".join(str(content) for kind, content in one["outputs"] if kind != "moment")
        found[cell] = (
            one["source"],
            others,
            [(last["job"], last["status"], last["remark"]) for last in moments[-1:]],
        )
    return found


@pytest.mark.slow
def test_the_recording_is_what_a_real_worker_does(learner, rewrite):
    learner.run("imports")
    fresh = {cell: recording_of(learner, cell) for cell in LIVE}
    if rewrite:
        start_here_recording.RECORDED.write_text(json.dumps(fresh, indent=1) + "\n", encoding="utf-8")
    assert outcomes(fresh) == outcomes(json.loads(start_here_recording.RECORDED.read_text(encoding="utf-8")))
    assert [path.name for path in learner.folder.iterdir()] == ["answers"]


@pytest.mark.slow
def test_slips_end_well_and_no_worker_outlives_its_kernel(learner):
    handler = CELLS["tasks"]
    said = learner.run(
        "imports", "folder", handler.replace("(context):", "(context)"), "submit-report", "run-worker"
    )
    assert re.search(r"(?s)The worker didn't start.*tasks\.py.*SyntaxError", said)
    said = learner.run(handler.replace('"report"', '"reports"'), "run-worker")
    assert "no handler for its type 'report'. Did you mean 'reports'?" in said
    said = learner.run(
        handler.replace("return", "print('adding up the sales'); __import__('os')._exit(3); return"),
        "run-worker",
    )
    assert re.search(r"(?s)The worker has stopped.*adding up the sales", said)

    # Each worker holds a connection to this test, which the system closes when that worker is gone.
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(60)
        connected = f"{handler}\n\nline = __import__('socket').create_connection({server.getsockname()})"
        assert learner.run("folder", connected, "submit-report").startswith("J1 is pending")
        assert "J1 is done" in learner.run("run-worker", "run-worker")
        with server.accept()[0] as first, server.accept()[0] as second:
            assert select.select([first], [], [], 60)[0] == [first]
            assert select.select([second], [], [], 0)[0] == []
            learner.client.kc.execute("import os; os._exit(1)")
            assert select.select([second], [], [], 60)[0] == [second]


@pytest.mark.slow
@pytest.mark.weekly
def test_a_handler_that_always_raises_ends_as_a_dead_letter_with_advice(learner):
    handler = CELLS["tasks"].replace("return", "1 / 0; return")
    said = learner.run("imports", "folder", handler, "submit-report", "run-worker")
    assert "attempt 5 failed: ZeroDivisionError. The job is dead." in said


def test_without_a_kernel_the_run_is_recorded_and_says_so_once():
    session = run(NAME)
    assert session.failed == {}
    assert "\n".join(map(session.text, CELLS)).count("recorded run") == 1
    assert session.text("submit-report").startswith("J1 is pending (ready). No worker.")
    assert session.text("run-worker").strip().endswith("Report for Ada")


def test_a_copy_and_the_page_begin_with_the_same_picture(tmp_path):
    copy_lessons(tmp_path)
    title = nbformat.read(tmp_path / FILES[NAME].name, as_version=4).cells[0]
    (name,) = re.findall(r"!\[[^\]<]+\]\(attachment:(.+)\)", title.source)

    client = create_app().test_client()
    address = f"/static/img/{Path(name).stem}.webp"
    assert f'<img src="{address}" alt="Your site' in client.get(f"/lessons/{NAME}").text
    with client.get(address) as response:
        on_the_page = Image.open(BytesIO(response.data)).convert("RGBA")
    attached = Image.open(BytesIO(b64decode(title.attachments[name]["image/png"]))).convert("RGBA")
    assert on_the_page.tobytes() == attached.tobytes()


def test_a_missing_package_is_reported_at_the_top(monkeypatch):
    assert run(NAME, ["imports", "installed"]).shown["installed"] == [None, ""]
    monkeypatch.setattr("lesson.props.start_here.setup._MIN_PYTHON", (4, 0))
    assert "MISSING  Python" in run(NAME, ["imports", "installed"]).text("installed")
    assert [cell.id for cell in read(NAME).cells[1:3]] == ["imports", "installed"]


def test_only_a_worker_can_be_started():
    with pytest.raises(RuntimeError, match="begins with `jobkit worker`"):
        lesson.start("jobkit board")


@pytest.mark.slow
def test_a_worker_is_drawn_at_work_only_on_its_own_present_attempt(learner):
    learner.run(
        "import time, lesson, pathlib",
        "from jobqueue import open_queue",
        "from lesson.props.start_here.follow import _build_worker_row",
        "lesson.fresh_folder()",
        f"pathlib.Path('tasks.py').write_text({ENDLESS_HANDLER!r})",
        "queue = open_queue('sqlite:///jobs.db'); queue.submit('report'); queue.submit('other')",
        "queue.poll('me', 60_000, types=['other'])",
        """worker = lesson.start('jobkit worker --handlers tasks --db sqlite:///jobs.db --id "my worker"')""",
        "while not queue.history('J1'): time.sleep(0.01)",
    )
    states = "print(*(_build_worker_row(queue.history(job)[-1])[0] for job in ('J1', 'J2')))"
    assert learner.run(states).split() == ["working", "idle"]
    assert learner.run("worker.restart()", states).split() == ["idle", "idle"]
