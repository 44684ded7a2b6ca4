"""The package as somebody else gets it: built, installed elsewhere, and run from an empty folder."""

import os
import re
import signal
import subprocess
import sys
import sysconfig
import urllib.request
import venv
import zipfile
from email import message_from_bytes
from pathlib import Path

import pytest

from tests.children import Child
from tests.patience import PATIENCE
from tests.project.readme_blocks import ROOT
from tests.worker.boards import own_data, said_at_start


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory):
    """Build the wheel once."""
    pytest.importorskip("hatchling", reason="the wheel is built with hatchling: pip install --group dev")
    folder = tmp_path_factory.mktemp("wheel")
    command = [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", str(folder)]
    subprocess.run(command, cwd=ROOT, check=True, capture_output=True)
    (found,) = folder.glob("*.whl")
    return found


def test_the_wheel_holds_what_runs_and_nothing_else(wheel) -> None:
    """Packages, data, licences and the marker for type checkers; no tests."""
    with zipfile.ZipFile(wheel) as archive:
        names = archive.namelist()
        (metadata,) = (name for name in names if name.endswith(".dist-info/METADATA"))
        reported = message_from_bytes(archive.read(metadata))
    (setting,) = (name for name in names if ".data/" in name)
    assert setting.endswith(".data/data/etc/jupyter/jupyter_server_config.d/jobkit.json")
    tops = {name.split("/")[0] for name in names if ".dist-info" not in name and name != setting}
    assert tops == {"jobqueue", "webui", "exercises", "notebooks", "webui_jobkit.py"}
    packages = {top for top in tops if f"{top}/__init__.py" in names}  # notebooks/ is copied, not imported
    assert {top for top in tops if f"{top}/py.typed" in names} == packages == {"jobqueue", "webui", "exercises"}
    for file in (ROOT / "webui/static/vendor").iterdir():  # scripts and fonts, with their licenses
        assert f"webui/static/vendor/{file.name}" in names
    assert any(name.endswith("licenses/LICENSE") for name in names)
    assert not [name for name in names if name.endswith((".png", ".pyc"))]
    assert reported["License-Expression"] == "MIT"
    assert {extra for key, extra in reported.items() if key == "Provides-Extra"} == {
        "postgres",
        "jupyter",
        "demo",
        "compare",
        "django",
    }
    assert reported.get_payload().startswith("# jobkit")  # type: ignore[union-attr]
    assert re.findall(r"\]\((?!https?:)", reported.get_payload()) == []  # type: ignore[arg-type]


@pytest.fixture(scope="module")
def installed(wheel, tmp_path_factory: pytest.TempPathFactory):
    """Install the wheel into a fresh environment; what it depends on is lent by this one."""
    folder = tmp_path_factory.mktemp("fresh")
    venv.create(folder)
    programs = folder / ("Scripts" if os.name == "nt" else "bin")
    pip = [sys.executable, "-m", "pip", "--python", programs / "python"]  # a pip of its own takes seconds
    install = [*pip, "install", "--quiet", "--no-index", "--no-deps", "--no-compile", wheel]
    subprocess.run(install, check=True, capture_output=True)
    (site,) = folder.glob("**/site-packages")
    # After its own packages; an editable jobkit there is not found, for it is an entry of a .pth file itself.
    (site / "lent.pth").write_text(sysconfig.get_path("purelib"))
    return programs


@pytest.mark.slow
def test_the_installed_command_runs_from_an_empty_folder(installed, tmp_path: Path) -> None:
    """It says its version, lists the missions, begins and checks an exercise, and serves the board."""
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    environment |= own_data(tmp_path / "own")
    more = {"cwd": tmp_path, "env": environment, "text": True, "encoding": "utf-8"}

    def jobkit(*arguments):
        reported = subprocess.run([installed / "jobkit", *arguments], capture_output=True, check=False, **more)  # type: ignore[call-overload]
        assert "Traceback" not in reported.stderr
        return reported.returncode, reported.stdout

    where = "import jobqueue, webui; print(jobqueue.__file__, webui.__file__)"
    found = subprocess.run([installed / "python", "-c", where], capture_output=True, check=True, **more).stdout  # type: ignore[call-overload]
    assert found.count(str(installed.parent)) == 2
    manual = "from webui.reading.contents import manual_folder; print(manual_folder())"
    found = subprocess.run([installed / "python", "-c", manual], capture_output=True, check=True, **more).stdout  # type: ignore[call-overload]
    for name in (
        "README.md",
        "CHANGELOG.md",
        "CONTRIBUTING.md",
        "docs/front-page.gif",
        "docs/reference/http.md",
    ):
        assert Path(found.strip(), name).is_file()
    newest = re.search(r"(?m)^## (\d\S+)$", (ROOT / "CHANGELOG.md").read_text(encoding="utf-8"))[1]
    assert jobkit("--version") == (0, f"jobkit, version {newest}\n")
    assert "zombie" in jobkit("mission")[1]
    assert jobkit("start", "tenants_and_cost")[0] == 0
    code, output = jobkit("check", "tenants_and_cost")
    assert (code, "task 1 of" in output) == (1, True)
    board = [installed / "jobkit", "board"]
    with Child(board, stdout=subprocess.PIPE, **more) as process:  # type: ignore[call-overload]
        try:
            lines = said_at_start(process)
            url = lines[0].split()[-1]
            pages = ("", "live/", "scenarios/zombie", "exercises/tenants_and_cost", "static/vendor/htmx.min.js")
            for page in (*pages, "manual", "manual/docs/reference/limits", "manual/docs/front-page.gif"):
                with urllib.request.urlopen(url + page, timeout=PATIENCE) as answer:
                    assert answer.status == 200
            with urllib.request.urlopen(f"{url}static/vendor/inter-6.0.3.woff2", timeout=PATIENCE) as answer:
                assert answer.headers["Content-Type"] == "font/woff2"
                assert "max-age=31536000" in answer.headers["Cache-Control"]
        finally:
            process.send_signal(getattr(signal, "SIGTERM", signal.SIGINT))
