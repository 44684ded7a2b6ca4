"""`jobkit worker`: runs a `jobqueue.worker.Worker` on a live queue, and logs what it does.

The command loads the handlers, opens the queue, runs the worker until a signal stops it, and ends the process.
Handlers are foreign code, which can close the standard streams, reconfigure logging or leave threads behind.
`worker_output.py`, `worker_warnings.py` and `leftovers.py` each deal with one of these.
"""

import os
import signal
import socket
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import click
from click.core import ParameterSource

from jobqueue import JobQueue, Lease
from jobqueue.client import QueueClient
from jobqueue.handlers import Handler, Marks, recording_marks
from jobqueue.lifecycle import DEFAULT_LEASE_MILLIS
from jobqueue.stores.database import CREATED
from jobqueue.stores.rule_record import Record
from jobqueue.wording import WORKS_ON
from jobqueue.worker import Tell, Worker
from jobqueue.worker.successes import MAX_DELAY_MILLIS
from webui.cli.queue.leftovers import exit_now, list_background_work, run_with_timeout, schedule_forced_exit
from webui.cli.queue.options import add_queue_options, open_chosen_queue
from webui.cli.queue.untaken_types import UntakenTypeMonitor
from webui.cli.queue.worker_log import WorkerLog
from webui.cli.queue.worker_output import suppress_stream_write_errors
from webui.cli.queue.worker_stop import StopSignalHandler
from webui.cli.queue.worker_warnings import ensure_warnings_are_printed
from webui.cli.terminal import format_examples, say_lines
from webui.handlers import handlers, load_user_handlers
from webui.handlers.behaviour import BEHAVIOURS, add_misbehavior, wrap_with_delay
from webui.handlers.importing import HandlersError
from webui.live.opening import (
    close_queue,
    describe_created_stores,
    describe_rules,
    format_store_address,
    resolve_default_url,
    strip_url_secrets,
)
from webui.live.own_queue import load_queue, queue_flag, split_queue_name
from webui.live.rule_flags import Seconds, add_rule_flags, reject_queue_flags
from webui.live.served_queue import ServedQueue
from webui.serving.stopping import call_on_stop_signals

_DEMO_PACE_SECONDS = 0.5


@click.command(
    epilog=format_examples(
        "jobkit worker --handlers tasks --types mail,invoice",
        "jobkit worker --url http://127.0.0.1:8000/ --token TOKEN",
        "jobkit worker --handlers tasks --threads 4 --db sqlite:///jobs.db",
        "jobkit worker --queue shop:queue",
    )
)
@click.option(
    "--handlers", "module", metavar="MODULE", help="The module with your handlers, such as tasks.mails."
)
@click.option(
    "--types", help="A comma-separated list of job types to run. Defaults to every type that has a handler."
)
@queue_flag
@add_queue_options
@click.option("--id", "worker_id", help="The worker's name. Defaults to the host name and process id.")
@click.option(
    "--lease",
    default=DEFAULT_LEASE_MILLIS / 1000,
    show_default=True,
    help="How long a lease lasts.",
    type=Seconds(0.001),
)
@click.option(
    "--threads",
    default=1,
    show_default=True,
    type=click.IntRange(1, 100),
    help="How many jobs to run at the same time.",
)
@click.option(
    "--batch",
    default=1,
    show_default=True,
    type=click.IntRange(1, 100),
    help="How many jobs to fetch in one poll.",
)
@click.option(
    "--report-together",
    is_flag=True,
    help=f"Report a batch's successes in one call, within {MAX_DELAY_MILLIS} ms. This is faster, but "
    "after a crash, the jobs that weren't reported yet run again.",
)
@click.option(
    "--grace",
    default=10.0,
    type=Seconds(),
    show_default=True,
    help="How long running jobs get to finish after a stop signal. A second Ctrl-C stops them immediately.",
)
@click.option(
    "--pace",
    type=Seconds(),
    help="The minimum time that a job takes. Defaults to 0.5, or to 0 with your own handlers.",
)
@click.option(
    "--folder",
    default="jobkit-out",
    show_default=True,
    type=Path,
    help="The folder for the demo jobs' output files.",
)
@click.option("--behave", type=click.Choice(BEHAVIOURS), help="Make the worker misbehave in one of these ways.")
@add_rule_flags
def worker(
    *,
    module: str | None,
    types: str | None,
    queue_name: str | None,
    db: str | None,
    url: str | None,
    token: str | None,
    worker_id: str | None,
    lease: float,
    threads: int,
    batch: int,
    report_together: bool,
    grace: float,
    pace: float | None,
    folder: Path,
    behave: str | None,
    rules: Record,
) -> None:
    """Run jobs from a queue until you press Ctrl-C or send SIGTERM.

    The worker loads your handlers from the --handlers module, or else from the --queue module. If you pass
    neither option, it runs the demo jobs that `jobkit demo-load` submits:

    \b
    demo-mail     writes an .eml file
    demo-invoice  writes an HTML page
    demo-resize   draws a picture (needs Pillow)
    """
    suppress_stream_write_errors()
    earlier_work = list_background_work()  # threads and processes that the handlers didn't start
    earlier_stores = len(CREATED)
    ensure_warnings_are_printed()

    is_queue_from_env = (
        click.get_current_context().get_parameter_source("queue_name") is ParameterSource.ENVIRONMENT
    )
    if is_queue_from_env and url is not None and module is not None:
        queue_name = None  # the environment variable is then meant for the board, like those for the rules
    own_queue = None
    if queue_name is None:
        available = handlers(folder) if module is None else _load_handlers(module, "--handlers")
    else:
        own_queue, available = _load_queue_and_handlers(queue_name, module)
    job_types = _parse_job_types_option(types, available)
    if pace is None:
        pace = _DEMO_PACE_SECONDS if module is None and own_queue is None else 0
    chosen = {job_type: wrap_with_delay(available[job_type], round(pace * 1000)) for job_type in job_types}

    queue = _open_queue(db, url, token, rules) if own_queue is None else own_queue
    ensure_warnings_are_printed()  # again, for the loggers that opening the store has created

    name = worker_id or f"{socket.gethostname()}-{os.getpid()}"
    log = WorkerLog(name, queue)
    lease_millis = round(lease * 1000)
    wrapped = add_misbehavior(behave, chosen, queue, lease_millis, log.say)
    try:
        runner = Worker(
            wrapped.queue,
            wrapped.handlers,
            worker_id=name,
            lease_millis=lease_millis,
            threads=threads,
            batch=batch,
            report_together=report_together,
            grace_millis=round(grace * 1000),
            timeout_millis=rules.get("max_run_millis"),
            tell=_stop_on_damage(queue, log, lambda: stop.on_signal(signal.SIGTERM)),
        )
    except (TypeError, ValueError) as error:
        raise click.UsageError(str(error)) from error

    stop: StopSignalHandler = StopSignalHandler(runner, log)
    call_on_stop_signals(stop.on_signal)
    address = queue_name or strip_url_secrets(url or db or resolve_default_url())
    if own_queue is not None:
        address += f" in {format_store_address(queue)}"
    elif address.startswith("sqlite:"):  # a relative path wouldn't say which file this is
        address = f"sqlite:///{format_store_address(queue)}"
    log.say(f"{WORKS_ON}{', '.join(job_types)} from {address}; Ctrl-C stops it")
    for line in describe_created_stores(earlier_stores):
        log.say(line)
    if isinstance(queue, JobQueue):  # over HTTP, the board applies the rules
        log.say(f"rules: {describe_rules(queue)}")
    with _exiting_if_threads_run_out():
        try:
            with stop.log_signals_in_background():
                exit_code = _run_worker(runner, queue, UntakenTypeMonitor(queue, job_types, log))
        finally:
            _release_jobs_and_close_queue(runner, queue, log)
        _exit_process(
            exit_code,
            log,
            has_running_handlers=runner.has_running_handlers,
            has_leftovers=bool(list_background_work() - earlier_work),
        )


def _load_queue_and_handlers(queue_name: str, module: str | None) -> tuple[JobQueue, Mapping[str, Handler]]:
    """Return the queue that --queue names, and the handlers by job type.

    The handlers come from `module`, or else from the queue's own module.
    """
    queue_module, _ = split_queue_name(queue_name)
    with recording_marks() as marks:
        queue = load_queue(queue_name, is_shared=True, is_worker=True)
    if module is None:
        advice = ". If your handlers are in another module, pass --handlers MODULE"
        return queue, _load_handlers(queue_module, "--queue without --handlers", marks, advice)
    return queue, _load_handlers(module, "--handlers", marks)


def _load_handlers(
    module: str, flag: str, earlier_marks: Marks | None = None, advice: str = ""
) -> Mapping[str, Handler]:
    """Import a module, and return its handlers by job type.

    If that fails, raise a usage error that begins with `flag`, the command-line option that named the module,
    and ends with `advice`.
    """
    try:
        return load_user_handlers(module, earlier_marks)
    except HandlersError as error:
        if error.traceback:
            say_lines(error.traceback)
        raise click.UsageError(f"{flag}: {error}{advice}") from error


def _parse_job_types_option(types: str | None, available: Mapping[str, Handler]) -> list[str]:
    """Parse the comma-separated value of --types into a list of job types.

    Without --types, return every type that has a handler.
    """
    names = list(available) if types is None else [name.strip() for name in types.split(",") if name.strip()]
    if not names or any(name not in available for name in names):
        raise click.UsageError(f"--types: expected one or more of {', '.join(available)}, found {types!r}")
    return names


def _open_queue(db: str | None, url: str | None, token: str | None, rules: Record) -> ServedQueue | QueueClient:
    if url is not None:
        reject_queue_flags("with --url, the board controls this setting; pass the option to `jobkit board`")
    # The worker times its handlers itself, from their start. And it submits nothing, so it needs no limit.
    rules = {name: value for name, value in rules.items() if name != "max_run_millis"}
    return open_chosen_queue(db, url, token, rules, submits=False)


def _get_store_damage(queue: ServedQueue | QueueClient) -> str | None:
    """Return the error with which the queue found its SQLite file corrupt or replaced, or None."""
    return getattr(getattr(queue, "_database", None), "damage", None)


def _stop_on_damage(queue: ServedQueue | QueueClient, log: WorkerLog, stop: Callable[[], None]) -> Tell:
    """Return a worker's listener that logs each step, and calls `stop` once the store is damaged."""

    def tell(step: str, lease: Lease | None, detail: str) -> None:
        if _get_store_damage(queue) is not None:
            stop()
            if step == "unanswered":  # the log would say that the worker keeps trying
                return
        log.tell(step, lease, detail)

    return tell


def _run_worker(runner: Worker, queue: ServedQueue | QueueClient, untaken_types: UntakenTypeMonitor) -> int:
    """Run the worker until it stops, and return the exit code.

    The code is 1 if the board rejected the worker's token or the store is damaged, and otherwise 0.
    """
    try:
        with untaken_types.watching():
            runner.run()
    except PermissionError as error:
        problem = (
            f"the board does not accept this worker's token: {error}. Restart the worker with a token that "
            "has the worker role, from the board's output or its token file. Any job that this worker held "
            "will be retried when its lease expires."
        )
    else:
        damage = _get_store_damage(queue)
        if damage is None:
            return 0
        problem = f"the worker has stopped, because its store has become unusable: {damage}"
    run_with_timeout(click.ClickException(problem).show)  # standard error can be a full pipe
    return 1


@contextmanager
def _exiting_if_threads_run_out() -> Iterator[None]:
    """End the process with a message and exit code 1 if the block can't start a thread."""
    try:
        yield
    except RuntimeError as error:
        if "can't start new thread" not in str(error):  # Python has no class for this error
            raise
        click.ClickException(
            "the system allows this worker no more threads. Lower --threads, or raise the system's limit. Also "
            "check for handlers that never return, because each keeps its thread after a timeout. The leases "
            "of any jobs that this worker held will expire."
        ).show()
        exit_now(1)


def _release_jobs_and_close_queue(runner: Worker, queue: ServedQueue | QueueClient, log: WorkerLog) -> None:
    """Release the jobs whose handlers are about to die with this process, and close the queue."""
    if runner.has_running_handlers and not run_with_timeout(runner.release_abandoned):
        log.say(
            "could not release its jobs in time, so their leases will expire and these attempts will count. "
            "Check whether a handler's transaction holds a lock on the database."
        )
    run_with_timeout(lambda: close_queue(queue))


def _exit_process(exit_code: int, log: WorkerLog, *, has_running_handlers: bool, has_leftovers: bool) -> None:
    """End the process, even if handlers, their threads or a full pipe would keep it alive."""

    def finish_log() -> None:
        if exit_code == 0:
            log.say("stopped")
        log.flush()

    # At its exit Python flushes the streams too, and would wait for a reader that may never come.
    if not run_with_timeout(finish_log) or has_running_handlers:
        exit_now(exit_code)
    if has_leftovers or log.would_block:
        schedule_forced_exit(exit_code)  # the normal exit below gets a chance first
    click.get_current_context().exit(exit_code)
