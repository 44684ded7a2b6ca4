"""Each way to install a clone gives the whole course, in any folder."""

import os
import re
import shutil
import subprocess
import sys
import tomllib
import venv
import zipfile
from base64 import urlsafe_b64encode
from hashlib import sha256

import pytest

from tests.project.readme_blocks import ROOT
from tests.systems import needs_make

SETTINGS = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
PACKAGES = ("jobqueue", "webui", "exercises", "notebooks")


def test_uv_installs_the_packages_that_make_lab_installs():
    makefile = (ROOT / "Makefile").read_text(encoding="utf-8")
    extras = re.search(r"(?ms)^\$\(FOR_LEARNERS\):.*?-e '\.(\[.*?\])'", makefile)[1]
    with_make = set()
    for extra in extras.strip("[]").split(","):
        with_make.update(SETTINGS["project"]["optional-dependencies"][extra])
    with_uv = set()
    for group in SETTINGS["tool"]["uv"]["default-groups"]:
        with_uv.update(SETTINGS["dependency-groups"][group])

    assert with_uv == with_make
    assert f'-e ".{extras}"' in (ROOT / "docs/install.md").read_text(encoding="utf-8")


def test_no_group_makes_pip_fetch_the_name_jobkit():
    assert "jobkit" not in str(SETTINGS["dependency-groups"]).lower()


def editable_path_file(clone):
    """Make a small clone, and return what the .pth file of its editable install holds."""
    pytest.importorskip("hatchling")
    for folder in (*PACKAGES, "webui/jupyter", "docs"):
        (clone / folder).mkdir(parents=True)
        (clone / folder / "__init__.py").touch()
    built_from = ["pyproject.toml", "hatch_build.py", "LICENSE", "README.md", "CHANGELOG.md", "CONTRIBUTING.md"]
    for name in (*built_from, "webui/jupyter/webui_jobkit.py", "webui/jupyter/enable.json"):
        shutil.copy(ROOT / name, clone / name)
    # With this setting, hatchling writes the same path without the package `editables`, which we don't install.
    settings = (clone / "pyproject.toml").read_text(encoding="utf-8")
    settings = settings.replace("\npackages = ", '\ndev-mode-dirs = ["."]\npackages = ')
    (clone / "pyproject.toml").write_text(settings, encoding="utf-8")

    build = "from hatchling.build import build_editable; build_editable('.')"
    subprocess.run([sys.executable, "-c", build], cwd=clone, check=True)
    with zipfile.ZipFile(next(clone.glob("*.whl"))) as wheel:
        (name,) = (name for name in wheel.namelist() if name.endswith(".pth"))
        (record,) = (name for name in wheel.namelist() if name.endswith("/RECORD"))
        content = wheel.read(name)
        digest = urlsafe_b64encode(sha256(content).digest()).decode().rstrip("=")
        assert f"{name},sha256={digest},{len(content)}" in wheel.read(record).decode().splitlines()
    return content


def test_python_finds_a_clone_with_accents_whatever_its_encoding(tmp_path):
    content = editable_path_file(tmp_path / "José's Łódź")
    assert content.isascii()

    (tmp_path / "jobkit.pth").write_bytes(content)
    use = "import site; site.addsitedir('.'); import webui"
    subprocess.run([sys.executable, "-I", "-S", "-c", use], cwd=tmp_path, check=True)


def test_editors_get_a_plain_path_to_a_clone_without_accents(tmp_path):
    clone = tmp_path.resolve() / "job kit"
    if not str(clone).isascii():
        pytest.skip("the temporary folder's path isn't ASCII")
    assert editable_path_file(clone).decode() == str(clone)


@needs_make
@pytest.mark.skipif(os.name == "nt", reason="the Makefile is for POSIX shells")
@pytest.mark.parametrize(
    ("system", "has_path_file", "is_exported"),
    [("Darwin", True, True), ("Linux", False, True), ("Linux", True, False)],
)
def test_make_lab_finds_the_kit_if_icloud_may_hide_its_path_file(tmp_path, system, has_path_file, is_exported):
    clone = tmp_path.resolve() / "job kit"
    venv.create(clone / ".venv", symlinks=True)
    (clone / "jobqueue.py").touch()
    shutil.copy(ROOT / "Makefile", clone)
    if has_path_file:
        (next(clone.glob(".venv/lib/*/site-packages")) / "jobkit.pth").write_text(str(clone))
    programs = clone / ".venv" / "bin"
    for name, line in {"uname": f"echo {system}", "jobkit": "printenv PYTHONPATH || true"}.items():
        (programs / name).write_text(f"#!/bin/sh\n{line}\n")
        (programs / name).chmod(0o755)

    command = ["make", "--silent", "--assume-old=.venv/for-learners", "lab"]
    environment = {"PATH": f"{programs}:{os.environ['PATH']}"}
    said = subprocess.run(command, cwd=clone, env=environment, capture_output=True, text=True, check=True)
    assert said.stdout == (f"{clone}\n" if is_exported else "")


@needs_make
@pytest.mark.skipif(os.name == "nt", reason="the Makefile is for POSIX shells")
@pytest.mark.parametrize(("is_usable", "chosen"), [(True, ".venv/bin/python"), (False, "./newer")])
def test_an_upgrade_keeps_the_python_of_a_usable_environment(tmp_path, is_usable, chosen):
    for name in ("Makefile", "pyproject.toml", "constraints.txt"):
        shutil.copy(ROOT / name, tmp_path)
    (tmp_path / ".venv/bin").mkdir(parents=True)
    for name, status in {".venv/bin/python": int(not is_usable), "newer": 0}.items():
        (tmp_path / name).write_text(f'#!/bin/sh\n[ "$2" = venv ] && echo "$0" >> chosen\nexit {status}\n')
        (tmp_path / name).chmod(0o755)

    command = ["make", ".venv/for-learners", "PYTHON=./newer"]
    subprocess.run(command, cwd=tmp_path, env={"PATH": os.environ["PATH"]}, capture_output=True, check=False)
    assert (tmp_path / "chosen").read_text().split() == [chosen]
