"""The crash test with real libraries: runs the jobs in project/, each of which names its verdict."""

import importlib.util
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.databases import need_postgres

pytestmark = pytest.mark.slow

PROJECT = Path(__file__).parent / "project"
NEEDED = (
    "pytest_django",
    "celery",
    "rq",
    "sqlalchemy",
    "aiosqlite",
    "asyncpg",
    "respx",
    "moto",
    "fakeredis",
    "dramatiq",
    "huey",
)


@pytest.fixture(autouse=True)
def libraries():
    if missing := [name for name in NEEDED if importlib.util.find_spec(name) is None]:
        words = f"{', '.join(missing)}: pip install -e '.[compare,django]' --group libraries"
        (pytest.fail if os.environ.get("CI") else pytest.skip)(words)


def run_pytest(folder, *arguments, **environment):
    command = [sys.executable, "-m", "pytest", "--disable-plugin-autoload", "-p", "django", *arguments]
    return subprocess.run(
        command, cwd=folder, env=os.environ | environment, capture_output=True, text=True, check=False
    )


@pytest.mark.weekly
@pytest.mark.parametrize("name", ["django", "sqlalchemy", "services", "queues", "error_classes"])
def test_on_sqlite(name):
    done = run_pytest(PROJECT, f"jobs_{name}.py", SHOP_POSTGRES="")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.weekly
@pytest.mark.parametrize("name", ["django", "sqlalchemy"])
def test_on_postgres(name):
    done = run_pytest(PROJECT, f"jobs_{name}.py", SHOP_POSTGRES=need_postgres())
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.fixture
def billing(manual, tmp_path):
    """Return a function that runs the manual's first test. It returns the shown lines that the output lacks."""

    def run(start):
        shown = re.search(rf"```text\n({start}.*?)```", manual, re.DOTALL)[1]
        output = run_pytest(tmp_path, "--ds=settings", "-rP", "test_billing.py").stdout
        return [line for line in shown.splitlines() if line.strip() not in output], output

    return run


def test_the_manuals_first_test_fails_as_shown(billing):
    lacking, output = billing("test_autopay: unsafe")
    assert lacking == [], output


def test_the_manuals_cure_passes_as_shown(billing, manual, tmp_path):
    tasks, cure = tmp_path / "billing/tasks.py", re.search(r"Add `(headers=.*?)`", manual)[1]
    tasks.write_text(tasks.read_text().replace("timeout=5", f"timeout=5, {cure}"))
    lacking, output = billing("test_autopay: no failure")
    assert lacking == [], output
    assert "1 passed in" in output  # and no warning
    (tmp_path / "test_outage.py").write_text(OUTAGE)
    done = run_pytest(tmp_path, "--ds=settings", "test_outage.py")
    assert done.returncode == 0, done.stdout


OUTAGE = """
import pytest, responses
from billing.models import Invoice
from billing.tasks import autopay

@pytest.mark.django_db
@pytest.mark.parametrize("statuses", [(503, 200), (429, 503, 503, 503, 503, 200), (402,)])
@responses.activate
def test_a_payment_survives_a_503_and_a_refusal_is_no_payment(statuses):
    for status in statuses:
        responses.post("https://bank.test/charges", status=status)
    autopay.apply([Invoice.objects.create(cents=100).pk])
    assert len(responses.calls) >= len(statuses)
    assert len({call.request.headers["Idempotency-Key"] for call in responses.calls}) == 1
    assert Invoice.objects.get().paid == (200 in statuses)
"""


NOTEBOOK_CELL = """
import os
import tempfile

import django
from celery import shared_task
from django.conf import settings
from django.db import connection, models, transaction
from django.http import HttpResponse
from django.test import RequestFactory
from jobqueue.testing import crash_test

os.environ["DJANGO_ALLOW_ASYNC_UNSAFE"] = "true"  # a notebook runs an event loop
database = {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{tempfile.mkdtemp()}/test_shop.db"}
settings.configure(DATABASES={"default": database})
django.setup()


class Order(models.Model):
    status = models.CharField(max_length=10, default="new")

    class Meta:
        app_label = "shop"


with connection.schema_editor() as editor:
    editor.create_model(Order)


@shared_task
def pack(pk):
    Order.objects.filter(pk=pk).update(status="packed")


@transaction.atomic
def place_order(request):
    pack.delay(Order.objects.create().pk)
    return HttpResponse()


@crash_test(auto=True)
def one_order(trial):
    trial.run(lambda: place_order(RequestFactory().post("/")), retry=False)


one_order()
"""


def test_a_notebook_finds_both_bugs_of_a_view(tmp_path, monkeypatch):
    for name in ("JUPYTER_RUNTIME_DIR", "IPYTHONDIR", "TMPDIR"):
        monkeypatch.setenv(name, str(tmp_path))
    later = (
        "@transaction.atomic\ndef place_order(request):\n    pk = Order.objects.create().pk\n"
        "    transaction.on_commit(lambda: pack.delay(pk))\n    print('placed')\none_order()"
    )
    nbclient, v4 = pytest.importorskip("nbclient"), pytest.importorskip("nbformat.v4")
    cells = [v4.new_code_cell(code) for code in (NOTEBOOK_CELL, later)]
    nbclient.NotebookClient(v4.new_notebook(cells=cells), allow_errors=True, startup_timeout=300).execute()
    first, second = (cell.outputs[-2].data["text/html"] for cell in cells)
    assert "transaction.on_commit" in first
    assert ">line " in first
    assert "outbox" in second
