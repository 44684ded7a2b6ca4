"""Runs the learner's Django app, `shop` in the current folder, with real Celery.

`shop.py` starts this program.

The argument says what to do, as JSON: `{"do": "test"}`, or `{"do": "order", "worker": "fast",
"mail_failures": 1}` with the arguments of `DjangoShop.place_order`. What happened goes into `result.json`. The
broker and the result backend are in memory, and the worker is a thread, so no server is needed.
"""

import json
import os
import sys
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from importlib import import_module
from importlib.metadata import version
from pathlib import Path
from typing import Any, Literal, NamedTuple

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
MAX_WAIT_SECONDS = 30


StepLook = Literal["plain", "ready", "run", "wait", "ok", "dead"]


class ShopStep(NamedTuple):
    """An action of the Django view or of the Celery worker.

    `look` names its color in the lesson's picture.
    """

    who: str
    look: StepLook
    words: str


STEPS: list[ShopStep] = []
"""What has happened so far. It's global because Django makes `SlowMail` by itself, from its name."""


def record_step(look: StepLook, text: str) -> None:
    """Record an action for the lesson's picture, with `look` as its color.

    An action in the main thread is attributed to the Django view, and any other to the Celery worker.
    """
    who = "view" if threading.current_thread() is threading.main_thread() else "worker"
    STEPS.append(ShopStep(who, look, text))


class SlowMail(EmailBackend):  # type: ignore[misc]
    """An email backend that sends slowly, and can be down at first."""

    failures_left = 0
    is_customer_waiting = True

    def send_messages(self, messages: Any) -> int:
        """Send the messages slowly, or raise `ConnectionRefusedError` while the server is set to be down."""
        if SlowMail.failures_left:
            SlowMail.failures_left -= 1
            raise ConnectionRefusedError("the mail server is down")
        if SlowMail.is_customer_waiting:  # afterward, the time would show nowhere, and only delay the lesson
            time.sleep(MAIL_SECONDS)
        record_step("run", f"sends the email, in {MAIL_SECONDS} s")
        return int(super().send_messages(messages))


class TaskMonitor:
    """Follows the submitted tasks through Celery's signals, and decides when the worker may run them.

    The worker is held back until the view has returned, so that the steps have the same order in every run. A
    *fast* worker runs the first task inside the view's open transaction instead, while the view waits.
    """

    def __init__(self, *, is_worker_fast: bool) -> None:
        self.is_worker_fast = is_worker_fast
        self.has_ended: dict[str, threading.Event] = {}  # by the task's id
        self.worker_may_start = threading.Event()
        self.view_waited_seconds = 0.0  # for a fast worker; that isn't the view's own time

    def connect(self) -> None:
        """Connect to Celery's signals for submitted, started and ended tasks."""
        receivers = {
            signals.before_task_publish: self._before_submit,
            signals.after_task_publish: self._after_submit,
            signals.task_prerun: self._before_attempt,
            signals.task_retry: lambda reason, **_: record_step(
                "wait", f"{type(reason.exc).__name__}: retry later"
            ),
            signals.task_failure: lambda exception, **_: record_step("dead", describe(exception)),
            signals.task_success: lambda **_: record_step("ok", "done"),
            signals.task_postrun: self._after_attempt,
        }
        for signal, receiver in receivers.items():
            signal.connect(receiver, weak=False)

    def wait_for_all(self) -> bool:
        """Wait for every submitted task to end, and return False if one of them takes too long."""
        return all(ended.wait(MAX_WAIT_SECONDS) for ended in list(self.has_ended.values()))

    def _before_submit(self, headers: Any, body: Any, sender: str, **_: Any) -> None:
        headers["eta"] = None  # retry immediately, so that the learner doesn't wait for a backoff of a minute
        is_retry = headers["id"] in self.has_ended
        if not is_retry:
            self.has_ended[headers["id"]] = threading.Event()
            positional, named, *_rest = body
            arguments = [*map(repr, positional), *(f"{name}={value!r}" for name, value in named.items())]
            record_step("ready", f"submits {sender.rpartition('.')[2]}({', '.join(arguments)})")

    def _after_submit(self, headers: Any, **_: Any) -> None:
        if self.is_worker_fast and connection.in_atomic_block and not self.worker_may_start.is_set():
            began = time.monotonic()
            self.worker_may_start.set()
            self.has_ended[headers["id"]].wait(MAX_WAIT_SECONDS)
            self.view_waited_seconds += time.monotonic() - began

    def _before_attempt(self, task: Any, **_: Any) -> None:
        self.worker_may_start.wait()
        record_step("plain", f"starts attempt {task.request.retries + 1}")

    def _after_attempt(self, task_id: str, state: str, **_: Any) -> None:
        if state != "RETRY":
            self.has_ended[task_id].set()


def place_order(worker: str, mail_failures: int, until_exit: ExitStack) -> dict[str, Any]:
    """Send one order request to the Django view, and let the worker run the submitted tasks."""
    SlowMail.failures_left = mail_failures
    app = set_up_django("__main__.SlowMail")
    view = import_module("shop.views").place_order
    record_saves_and_commits()
    tasks = TaskMonitor(is_worker_fast=worker == "fast")
    tasks.connect()
    if app:
        # Celery sets these up on first use, which must not count as the view's time.
        _ = app.backend
        app.amqp.producer_pool.acquire().release()
    if app and worker != "off":
        until_exit.enter_context(start_worker(app, perform_ping_check=False))

    seconds = time_order_request(view, tasks)
    SlowMail.is_customer_waiting = False
    tasks.worker_may_start.set()
    if worker != "off" and not tasks.wait_for_all():
        STEPS.append(ShopStep("worker", "wait", f"hasn't finished after {MAX_WAIT_SECONDS} s"))
    states = [app.AsyncResult(task_id).state for task_id in tasks.has_ended]
    return {"steps": list(STEPS), "states": states, "emails": len(mail.outbox), "seconds": round(seconds, 1)}


def time_order_request(view: Callable[[Any], object], tasks: TaskMonitor) -> float:
    """Post an order, and return how many seconds the customer waits for the page."""
    request = RequestFactory().post("/", {"email": "ada@example.com"})
    began = time.monotonic()
    try:
        view(request)
        record_step("ok", "returns the page")
    except Exception as error:  # the customer would see an error page
        if isinstance(error, EncodeError):  # the last submit was announced, but never sent
            tasks.has_ended.popitem()
            STEPS.pop()
        record_step("dead", describe(error))
    return time.monotonic() - began - tasks.view_waited_seconds


def record_saves_and_commits() -> None:
    """Make each database save and commit record a step for the lesson's picture."""
    post_save.connect(lambda instance, **_: record_step("plain", f"saves order {instance.pk}"), weak=False)
    original_commit = connection.commit

    def commit() -> None:
        original_commit()
        record_step("plain", "commits")

    connection.commit = commit  # Django has no signal for a commit


def run_first_crash_test() -> dict[str, Any]:
    """Run the first crash test in the shop's `tests.py`, and return its report.

    Test functions come before the methods of test cases.
    """
    set_up_django("django.core.mail.backends.locmem.EmailBackend")
    defined = list(vars(import_module("shop.tests")).values())
    # `@run_first_crash_test` gives a test the attribute `report`, which runs it.
    tests = [function.report for function in defined if hasattr(function, "report")]
    cases = [value for value in defined if isinstance(value, type) and value.__module__ == "shop.tests"]
    for case in cases:
        methods = vars(case).items()
        tests += [partial(method.report, case(name)) for name, method in methods if hasattr(method, "report")]
    if not tests:
        raise LookupError("tests.py has no function with @crash_test")
    report = tests[0]()
    return {"html": report._repr_html_(), "text": str(report), "is_unsafe": report.story is not None}


def set_up_django(mail_backend: str) -> Any:
    """Start Django on a new database, and return the shop's Celery app, or None if it has none yet."""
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


def describe(error: BaseException) -> str:
    """Format an exception as "Type: message", like the last line of its traceback."""
    return f"{type(error).__name__}: {error}".removesuffix(".")


def main() -> None:
    """Run the request in the command's JSON argument, write `result.json`, and exit."""
    request = json.loads(sys.argv[1])
    until_exit = ExitStack()  # keeps the worker running; it's never closed
    if request["do"] == "test":
        result = run_first_crash_test()
    else:
        result = place_order(request["worker"], request["mail_failures"], until_exit)
    result["versions"] = f"Django {version('django')} and Celery {version('celery')}"
    Path("result.json").write_text(json.dumps(result), encoding="utf-8")
    os._exit(0)  # the worker would take seconds to stop


if __name__ == "__main__":
    main()
