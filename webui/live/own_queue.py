"""`--queue shop:queue`: imports a project's queue, and checks that a command can run it."""

# ruff: noqa: SLF001 - a queue's clock, options and database aren't public

import inspect
import re
from typing import Any

import click
from click.core import ParameterSource

from jobqueue import JobQueue, StoreError, StrictPriority, SystemClock
from jobqueue.arguments import error_text
from jobqueue.installation import jobkit
from jobqueue.stores.rules import ONLY_LOOKS
from jobqueue.wording import masked
from jobqueue.worker.handler_calls import traceback_of
from webui.cli.terminal import say_lines
from webui.handlers.importing import HandlersError, explain_name_clashes, import_user_module
from webui.live.rule_flags import get_parameter_source

_NAME = re.compile(r"(?P<module>\w[\w.-]*?)(\.py)?:(?P<attribute>\w+)(\(\))?")
_STORE = re.compile(r"://|@|^(sqlite|memory):|\.(db|sqlite3?)$")

queue_flag = click.option(
    "--queue",
    "queue_name",
    metavar="MODULE:NAME",
    envvar="JOBKIT_QUEUE",
    show_envvar=True,
    help="Your own queue object, or a function that returns one, such as shop:queue. Use it if the queue has "
    "connection settings, or classes of your own.",
)

# Not from JOBKIT_QUEUE: a command that only reads, or submits demo jobs, imports a project only when asked to.
explicit_queue_flag = click.option(
    "--queue",
    "queue_name",
    metavar="MODULE:NAME",
    help="Use your own queue, such as shop:queue, instead of --db.",
)


def split_queue_name(name: str) -> tuple[str, str]:
    """Return the module and the attribute in a value of --queue."""
    if match := _NAME.fullmatch(name):
        return match["module"], match["attribute"]
    raise _build_usage_error(f"expected MODULE:NAME, such as shop:queue. {_suggest_queue_name_fix(name)}")


def _suggest_queue_name_fix(name: str) -> str:  # noqa: PLR0911 - one for each kind of mistake
    """Return advice for a malformed value of --queue.

    The advice never quotes a URL's password.
    """
    if _STORE.search(name):
        return "To pass a database URL, use --db or JOBKIT_DB"
    if re.search(r"[/\\]", name):
        return "Name a module as Python imports it, not by its path: for shop/jobs.py, write shop.jobs:queue"

    module, colon, attribute = name.partition(":")
    if "(" in attribute:
        return "NAME can't have arguments. Name a function that needs no arguments"
    if "." in attribute:
        return "NAME can't contain a dot. Assign the queue to a top-level variable in its module"
    if not re.fullmatch(r"[\w.,-]+:?", name):
        return "Write the module, one colon, and the queue's name in that module"
    if colon or module.endswith(".py"):
        return f"Add the queue's name, as in {module.removesuffix('.py')}:queue"
    for_types = f"To run only some job types, use {jobkit()} worker --types {name}"
    if "," in name:
        return for_types
    if "." in name:
        return f"Did you mean {':'.join(name.rsplit('.', 1))}, or {name}:queue?"
    return f"Did you mean {name}:queue? {for_types}"


def load_queue(name: str, *, is_shared: bool, is_worker: bool = False, only_looks: bool = False) -> JobQueue:
    """Import the queue that --queue names, and check that the current command can use it.

    Args:
        name: such as "shop:queue".
        is_shared: other processes must see the same jobs.
        is_worker: the command applies --timeout itself.
        only_looks: don't save the rules that the module names, which can be those of an old checkout.
    """
    for flag in ("db", "url", "token"):
        if get_parameter_source(flag) is ParameterSource.COMMANDLINE:
            remedy = "pass only one of them"
            if flag == "url" and is_worker:
                remedy = "to work through a board, name your handlers with --handlers MODULE instead"
            raise _build_usage_error(
                f"your queue opens its own database, so it can't be combined with --{flag}; {remedy}"
            )

    earlier = ONLY_LOOKS.set(only_looks)
    try:
        queue = _import_queue(name)
    finally:
        ONLY_LOOKS.reset(earlier)
    if not isinstance(queue._time, SystemClock):
        raise _build_usage_error(
            f"{name} has a {type(queue._time).__name__}, but leases and retries need real time here. "
            "Leave the clock out, or pass a SystemClock"
        )
    if is_shared and not hasattr(queue, "_database"):
        raise _build_usage_error(
            f"{name} is in memory, so each process would have its own queue. "
            'Open a database, such as open_queue("sqlite:///jobs.db")'
        )
    _reject_conflicting_flags(name, queue, is_worker=is_worker)
    return queue


def _import_queue(name: str) -> JobQueue:
    try:
        with explain_name_clashes():
            found = _import_named_object(name)
    except HandlersError as error:
        if isinstance(error.__cause__, StoreError):  # not a usage error, so exit with 1, as for --db
            raise click.ClickException(f"{name}: {error.__cause__}") from error
        if error.traceback:
            say_lines(error.traceback)
        raise _build_usage_error(masked(str(error))) from error
    if not isinstance(found, JobQueue):
        raise _build_usage_error(
            f"{name} is or returns an object of type {type(found).__name__}; "
            "expected a queue from open_queue, or a function that returns one"
        )
    return found


def _import_named_object(name: str) -> object:
    """Import the object that "MODULE:NAME" names.

    If the object is callable, call it and return its result.
    """
    module_name, attribute = split_queue_name(name)
    module = import_user_module(module_name)
    if not hasattr(module, attribute):
        raise HandlersError(f"{module_name} has no {attribute!a}; name a queue, or a function that returns one")
    found = getattr(module, attribute)
    if inspect.iscoroutinefunction(found):
        raise HandlersError(f"{name} is async; name a queue, or a plain function that returns one")
    try:
        return found() if callable(found) else found
    except (Exception, SystemExit) as error:  # whatever the user's function does
        raise HandlersError(f"calling {name} failed: {error_text(error)}", traceback_of(error)) from error


def _reject_conflicting_flags(name: str, queue: JobQueue, *, is_worker: bool) -> None:
    """Raise a usage error if a flag such as --max-attempts conflicts with the queue's own option.

    The flags are those of `rule_flags.py`. Their environment variables count too.
    """
    options = queue._options
    queue_values: dict[str, Any] = {
        "max_attempts": options.policy.max_attempts,
        "backoff": _millis_to_seconds(options.policy.base_backoff_millis),
        "max_backoff": _millis_to_seconds(options.policy.max_backoff_millis),
        "timeout": _millis_to_seconds(options.max_run_millis),
        "order": "strict" if isinstance(options.scheduler, StrictPriority) else "fair",
        "aging": _millis_to_seconds(options.scheduler.aging_millis),
    }
    for parameter, value in queue_values.items():
        given: Any = click.get_current_context().params.get(parameter)
        source = get_parameter_source(parameter)
        if source in {None, ParameterSource.DEFAULT} or given == (value or 0):
            continue
        if parameter == "timeout" and is_worker and (value is None or 0 < given < value):
            continue
        flag = f"--{parameter.replace('_', '-')}"
        if source is ParameterSource.ENVIRONMENT:
            flag = f"JOBKIT_{parameter.upper()}"
        raise _build_usage_error(
            f"{flag} is {given}, but {name} has {value}. Leave {flag} out, and set it on the queue"
        )


def _millis_to_seconds(millis: int | None) -> float | None:
    return None if millis is None else millis / 1000


def _build_usage_error(message: str) -> click.UsageError:
    flag = "JOBKIT_QUEUE" if get_parameter_source("queue_name") is ParameterSource.ENVIRONMENT else "--queue"
    return click.UsageError(f"{flag}: {message}")
