"""Runs the learner's Django app, `shop` in the current folder, with real Celery. `l01b_shop.py` starts it.

The argument says what to do, as JSON, and what happened goes into `result.json`. The broker and the result
backend are in memory, and the worker is a thread, so no server is needed.
"""

import json
import os
import sys
import threading
import time
from contextlib import ExitStack
from functools import partial
from importlib import import_module
from importlib.metadata import version
from pathlib import Path
from typing import Any

import django
from celery import signals
from celery.contrib.testing.worker import start_worker
from django.conf import settings
from django.core import mail
from django.core.mail.backends.locmem import EmailBackend
from django.db import connection
from django.db.models.signals import post_save
from django.test import RequestFactory
from kombu.exceptions import EncodeError

MAIL_SECONDS = 2
PATIENCE_SECONDS = 30
ASKED = json.loads(sys.argv[1])
"""What to do: "do" is "test" or "order". An order also has the arguments of `DjangoShop.place_order`."""
STEPS: list[tuple[str, str, str]] = []
"""The recorded steps, each as (who: "view" or "worker", colour, description)."""
SUBMITTED: dict[str, threading.Event] = {}
"""For each submitted task's id, an event that is set when the task has ended."""
MAY_START = threading.Event()
"""The worker waits for this event, so that the order of the steps is the same in every run."""
RUNNING = ExitStack()
"""Keeps the worker running. It's never closed: the worker ends with the process."""
WAITS: list[float] = []
"""The seconds for which the view waited for a fast worker; they don't count as the view's own time."""


class SlowMail(EmailBackend):  # type: ignore[misc]
    """A mail server that takes its time, and can be down at first."""

    failures = ASKED.get("mail_failures", 0)

    def send_messages(self, messages: Any) -> int:
        """Send the messages slowly, or raise `ConnectionRefusedError` while the server is set to be down."""
        if SlowMail.failures:
            SlowMail.failures -= 1
            raise ConnectionRefusedError("the mail server is down")
        time.sleep(MAIL_SECONDS)
        note("run", f"sends the email, in {MAIL_SECONDS} s")
        return int(super().send_messages(messages))


def note(look: str, words: str) -> None:
    """Record a step of the view, which has the main thread, or of the worker."""
    STEPS.append(("view" if threading.current_thread() is threading.main_thread() else "worker", look, words))


def error_words(error: BaseException) -> str:
    """Format an exception as "Type: message", like the last line of its traceback."""
    return f"{type(error).__name__}: {error}".removesuffix(".")


def set_up(mail_backend: str) -> Any:
    """Start Django on a new database, and return the shop's Celery app; None if it has none yet."""
    sys.path.insert(0, str(Path.cwd()))
    settings.configure(
        INSTALLED_APPS=["shop"],
        DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "test_shop.db"}},
        EMAIL_BACKEND=mail_backend,
        CELERY_BROKER_URL="memory://",
        CELERY_BROKER_TRANSPORT_OPTIONS={"polling_interval": 0.02},
        CELERY_RESULT_BACKEND="cache+memory://",
    )
    django.setup()
    mail.outbox = []
    with connection.schema_editor() as editor:
        for model in django.apps.apps.get_models():
            editor.create_model(model)
    return import_module("shop.celery").app if Path("shop/celery.py").exists() else None


def listen() -> None:
    """Connect to Django's and Celery's signals, to record each step of the view and the worker."""

    def submitting(headers: Any, body: Any, sender: str, **_: Any) -> None:
        headers["eta"] = None  # a retry comes at once: nobody wants to watch a backoff of a minute
        if headers["id"] not in SUBMITTED:  # else it's a retry
            SUBMITTED[headers["id"]] = threading.Event()
            positional, named, *_rest = body
            arguments = [*map(repr, positional), *(f"{name}={value!r}" for name, value in named.items())]
            note("ready", f"submits {sender.rpartition('.')[2]}({', '.join(arguments)})")

    def submitted(headers: Any, **_: Any) -> None:
        """Let a "fast" worker run the task to its end while the view's transaction is still open."""
        if ASKED["worker"] == "fast" and connection.in_atomic_block and not MAY_START.is_set():
            began = time.monotonic()
            MAY_START.set()
            SUBMITTED[headers["id"]].wait(PATIENCE_SECONDS)
            WAITS.append(time.monotonic() - began)

    def starting(task: Any, **_: Any) -> None:
        MAY_START.wait()
        note("plain", f"starts attempt {task.request.retries + 1}")

    def ended(task_id: str, state: str, **_: Any) -> None:
        if state != "RETRY":
            SUBMITTED[task_id].set()

    # Django has no signal for a commit, so wrap the method. The default argument keeps the original.
    def commit(commit_now: Any = connection.commit) -> None:
        commit_now()
        note("plain", "commits")

    connection.commit = commit
    post_save.connect(lambda instance, **_: note("plain", f"saves order {instance.pk}"), weak=False)
    for signal, receiver in {
        signals.before_task_publish: submitting,
        signals.after_task_publish: submitted,
        signals.task_prerun: starting,
        signals.task_retry: lambda reason, **_: note("wait", f"{type(reason.exc).__name__}: retry later"),
        signals.task_failure: lambda exception, **_: note("dead", error_words(exception)),
        signals.task_success: lambda **_: note("ok", "done"),
        signals.task_postrun: ended,
    }.items():
        signal.connect(receiver, weak=False)


def place_order() -> dict[str, Any]:
    """Send one request to the view, and let the worker do what it has submitted."""
    app = set_up("__main__.SlowMail")
    view = import_module("shop.views").place_order
    listen()
    if app:
        # Celery sets these up on first use, which must not count as the view's time.
        _ = app.backend
        app.amqp.producer_pool.acquire().release()
    if app and ASKED["worker"] != "off":
        RUNNING.enter_context(start_worker(app, perform_ping_check=False))

    request = RequestFactory().post("/", {"email": "ada@example.com"})
    began = time.monotonic()
    try:
        view(request)
        note("ok", "returns the page")
    except Exception as error:  # the customer would see an error page
        if isinstance(error, EncodeError):  # the last submit was announced, but never sent
            SUBMITTED.popitem()
            STEPS.pop()
        note("dead", error_words(error))
    seconds = time.monotonic() - began - sum(WAITS)
    MAY_START.set()
    if ASKED["worker"] != "off" and not all(end.wait(PATIENCE_SECONDS) for end in list(SUBMITTED.values())):
        STEPS.append(("worker", "wait", f"hasn't finished after {PATIENCE_SECONDS} s"))
    states = [app.AsyncResult(task).state for task in SUBMITTED]
    return {"steps": list(STEPS), "states": states, "emails": len(mail.outbox), "seconds": round(seconds, 1)}


def crash_test() -> dict[str, Any]:
    """Run the first crash test of `tests.py`.

    `@crash_test` gives a test the attribute `report`, which runs it. Functions come before a test case's
    methods.
    """
    set_up("django.core.mail.backends.locmem.EmailBackend")
    found = list(vars(import_module("shop.tests")).values())
    tests = [test.report for test in found if hasattr(test, "report")]
    cases = [value for value in found if isinstance(value, type) and value.__module__ == "shop.tests"]
    for case in cases:
        tests += [
            partial(test.report, case(name)) for name, test in vars(case).items() if hasattr(test, "report")
        ]
    if not tests:
        raise LookupError("tests.py has no function with @crash_test")
    report = tests[0]()
    return {"html": report._repr_html_(), "text": str(report), "is_unsafe": report.story is not None}


if __name__ == "__main__":
    result = crash_test() if ASKED["do"] == "test" else place_order()
    result["versions"] = f"Django {version('django')} and Celery {version('celery')}"
    Path("result.json").write_text(json.dumps(result), encoding="utf-8")
    os._exit(0)  # the worker would take seconds to stop
