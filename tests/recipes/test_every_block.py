"""No block of the manual is left out: a test runs it as it's printed, or the table says why none does."""

import re

import pytest

from tests.project.readme_blocks import ROOT
from tests.recipes.blocks import blocks_in, page

COMMANDS, CELERY = "tests/recipes/test_commands.py", "tests/recipes/test_celery_settings.py"
FIRST_JOB, APPLICATION = "tests/worker/test_handlers.py", "tests/worker/test_in_an_application.py"
RUN_BY = {
    "README.md": {"jobkit hint": COMMANDS},
    "docs/before-you-ship.md": dict.fromkeys(
        ["# reports.py", "# app.py", "# api.py", "flask run", "curl -X POST"],
        "tests/recipes/test_slow_report.py",
    ),
    "docs/crash-test.md": {r"\A# [\w/]+\.py\n": "tests/testing/conftest.py"},
    "docs/for-teachers.md": dict.fromkeys(["--dry-run", "student,points", "--learner"], COMMANDS),
    "docs/own-exercises.md": {
        "jobkit new-exercise": COMMANDS,
        "handout": COMMANDS,
        "splits_evenly": "tests/exercises/test_own_exercises.py",
    },
    "docs/reference/hosting.md": {"jobkit site": COMMANDS, "jpserver_extensions": "tests/browser/lab.py"},
    "docs/install.md": {"jupyter lab": "tests/webui/test_below_jupyter.py"},
    "docs/learning.md": {"jobkit hint": COMMANDS},
    "docs/reference/course.md": {"pytest answers": COMMANDS},
    "docs/other-queues.md": {"jobkit compare": COMMANDS},
    "docs/reference/celery.md": {"autoretry_for": "tests/recipes/test_stated_facts.py"}
    | dict.fromkeys(['"visibility_timeout"', '"confirm_publish"', "KillMode", "stop_grace_period"], CELERY),
    "docs/running.md": dict.fromkeys(
        ["jobkit demo-load", "--token TOKEN", "jobkit token", "curl $U", "--workers 2", "--workers 1"], COMMANDS
    )
    | dict.fromkeys(["# shop.py", "# tasks.py", "proxy_pass"], "tests/recipes/test_production_setup.py")
    | {"ExecStart": "tests/recipes/test_systemd_unit.py"},
    "docs/writing-jobs.md": dict.fromkeys(
        ["transaction.atomic", "Session.begin", "transaction_mode", "TransactionTestCase"], APPLICATION
    )
    | dict.fromkeys(["# tasks.py", "# producer.py", "python producer.py", "# result.py"], FIRST_JOB),
}
"""For each page: words from a block, and the file that takes the block from the page."""
NOT_RUN = {
    "make lab": "it installs packages; test_other_machines.py starts `jobkit lab`, and the tests are these",
    "uv run jobkit lab": "it installs packages; test_installing.py compares them with those of `make lab`",
    "ssh -N": "it needs a second computer",
    "py -m venv": "it's for Windows; .github/workflows/tests.yml has the same steps",
    "jobkit-VERSION": "it installs packages; test_wheel.py builds the wheel",
    "pip install --group bench": "it installs packages, and measures for minutes; test_bench.py has tiny runs",
    "the queue in memory: start here": "it's a map of the folders",
}
OUTPUT_OR_DOCTEST = {"pycon", "text", "mermaid"}
GUIDES = sorted(f"docs/{path.name}" for path in ROOT.glob("docs/*.md"))


@pytest.mark.parametrize(
    "name", ["README.md", *GUIDES, "docs/reference/celery.md", "docs/reference/hosting.md"]
)
def test_each_block_is_run_or_excused(name):
    by_hand = re.sub(r"<!-- (\w+) -->\n.*?<!-- /\1 -->", "", page(name), flags=re.DOTALL)
    known = [*RUN_BY.get(name, {}), *NOT_RUN]
    left = [
        code
        for language, code in blocks_in(by_hand)
        if language not in OUTPUT_OR_DOCTEST
        and not any(re.search(words if words.startswith(r"\A") else re.escape(words), code) for words in known)
    ]
    assert left == [], "write a test that takes the block from the page, and add it to RUN_BY"


def test_each_named_test_reads_its_page():
    assert [
        (name, test) for name, tests in RUN_BY.items() for test in tests.values() if name not in page(test)
    ] == []
