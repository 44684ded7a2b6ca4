"""Notices a Celery task's handler, such as `on_success` or `on_retry`, that raises an error of its own.

A real worker only logs that error, so a broken handler is easy to miss. celery.py calls `watch` before a task
runs, and passes in what is needed of Celery, because only that file imports it.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from jobqueue.arguments import error_text
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import ERROR, LOST_REPLY
from jobqueue.testing.workers.attempt import Attempt, running_attempt
from jobqueue.testing.workers.error_handling import line_of

_ERROR_HANDLERS = ("on_retry", "on_failure")
_HANDLERS = ("before_start", "on_success", *_ERROR_HANDLERS, "after_return")


def watch(hooks: Hooks, task_class: type, base: type, deliberate: type[Exception]) -> None:
    """Hook the handlers that a task's class overrides, such as `on_retry`, to detect errors in them.

    Args:
        hooks: the search's hooks.
        task_class: the class of the task that is about to run.
        base: Celery's `Task`, whose own handlers do nothing.
        deliberate: the base class of `Retry`, `Ignore` and `Reject`, which a handler can raise on purpose.
    """
    for name in _HANDLERS:
        if getattr(task_class, name, None) is not getattr(base, name, None):
            hooks.wrap(task_class, name, partial(_run_handler, name, deliberate))


def _run_handler(
    name: str,
    deliberate: type[Exception],
    testbed: Testbed,
    real: Callable[..., Any],
    task: Any,
    *args: Any,
    **kwargs: Any,
) -> Any:
    """Call a Celery task's handler, such as `on_retry`, and report any error that it raises by itself.

    Injected errors and Celery's deliberate exceptions aren't reported.
    """
    attempt = running_attempt.get()
    lines_before = len(testbed.story.lines)
    try:
        return real(task, *args, **kwargs)
    except Exception as error:
        was_injected = any(line.fault in {ERROR, LOST_REPLY} for line in testbed.story.lines[lines_before:])
        if attempt is None or was_injected or isinstance(error, deliberate):
            raise
        _report_broken_handler(testbed, attempt, task.name, name, error)

        always_raising = testbed.per_search("hooks that always raise", set[tuple[str, str]])
        if not testbed.has_faults:
            always_raising.add((task.name, name))
        # Without `auto`, the task goes on regardless. But a `before_start` that usually works can stop it.
        if testbed.auto or (name == "before_start" and (task.name, name) not in always_raising):
            raise
        return None


def _report_broken_handler(
    testbed: Testbed, attempt: Attempt, task_name: str, name: str, error: Exception
) -> None:
    """Warn that a Celery task's handler raised an error.

    With `crash_test(auto=True)`, an error in `on_retry` or `on_failure` also marks the run as unsafe.
    """
    problem = f"The hook {name} of {task_name} raises {error_text(error)}, at {line_of(error)}."
    if testbed.auto and name in _ERROR_HANDLERS and testbed.delivery.live.has_lease(attempt):
        testbed.mark_unsafe(f"{problem} As a result, the task's error handling never finishes.")
    testbed.findings.warn(
        f"{problem} Fix the hook, or replace the service that it calls with a fake.",
        about=f"{task_name}.{name}",
    )
