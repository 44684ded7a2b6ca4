"""The commands for a live queue: `jobkit worker`, `jobkit demo-load` and `jobkit token`."""

import json
import os
import secrets
import signal
import socket
import threading
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

import click

from jobqueue import AdmissionError, JobQueueError, MonotonicClock
from jobqueue.arguments import check_name
from jobqueue.client import QueueClient
from jobqueue.worker import Worker
from webui.auth import ALL, Role, described, new_token, read_tenants
from webui.cli.leftovers import background_work, exit_now, exit_soon, in_time
from webui.cli.terminal import examples, say, say_lines
from webui.cli.worker_log import WorkerLog, keep_warnings
from webui.cli.worker_output import protect_streams
from webui.handlers import HandlersError, handlers, own_handlers
from webui.handlers.behaviour import BEHAVIOURS, misbehaving, paced
from webui.live.rule_flags import Seconds, refuse_queue_flags, rule_flags
from webui.live.served_queue import ServedQueue
from webui.live.service import DEFAULT_RULES, Rules, close, default_url, open_shared, without_secrets
from webui.stopping import stop_signals

_DEMO_TENANTS = ("acme", "bo", "cy")
_HOUR_MILLIS = 3_600_000


def queue_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add the options --db, --url and --token, which select the queue, to a command."""
    for option in (
        click.option("--token", envvar="JOBKIT_TOKEN", help="The token for --url; or in JOBKIT_TOKEN."),
        click.option("--url", help="A board's address, such as http://127.0.0.1:8000/, to reach it over HTTP."),
        click.option(
            "--db",
            help="The queue's own address, such as sqlite:///jobs.db; by default JOBKIT_DB, or your own.",
        ),
    ):
        command = option(command)
    return command


def queue_of(
    db: str | None, url: str | None, token: str | None, rules: Rules = DEFAULT_RULES
) -> ServedQueue | QueueClient:
    """Open the queue that --db names, or return an HTTP client for --url."""
    if url is not None and db is not None:
        raise click.UsageError("--db and --url: give one of them")
    if url is None and token is not None and "JOBKIT_TOKEN" not in os.environ:
        raise click.UsageError("--token is for --url")
    try:
        if url is None:
            return open_shared(db, rules)
        if not token:
            raise click.UsageError("--url needs a --token; the board prints some when it starts")
        return QueueClient(url, token)
    except (JobQueueError, ValueError, OSError) as error:
        raise click.ClickException(str(error)) from error


@click.command(
    epilog=examples(
        "jobkit worker --types mail,invoice",
        "jobkit worker --url http://127.0.0.1:8000/ --token TOKEN",
        "jobkit worker --handlers tasks --threads 4 --db sqlite:///jobs.db",
    )
)
@click.option("--handlers", "module", metavar="MODULE", help="Your own handlers: a module such as tasks.mails.")
@click.option("--types", help="Which types to work on, with commas between; by default all with a handler.")
@queue_options
@click.option("--id", "worker_id", help="The worker's name; by default the machine's name and the process id.")
@click.option(
    "--lease", default=30.0, show_default=True, help="Seconds that a lease lasts.", type=Seconds(0.001)
)
@click.option(
    "--threads", default=1, show_default=True, type=click.IntRange(1, 100), help="Jobs to work on at once."
)
@click.option(
    "--batch", default=1, show_default=True, type=click.IntRange(1, 100), help="Jobs to take at once."
)
@click.option(
    "--grace",
    default=10.0,
    type=Seconds(),
    show_default=True,
    help="After a stop signal, seconds that running jobs have to finish.",
)
@click.option(
    "--pace",
    type=Seconds(),
    help="The shortest time a job takes, in seconds. The default is 0.5, or 0 with --handlers.",
)
@click.option("--folder", default="jobkit-out", show_default=True, type=Path, help="Where its files go.")
@click.option("--behave", type=click.Choice(BEHAVIOURS), help="Make the worker misbehave in one of these ways.")
@rule_flags
def worker(  # noqa: PLR0917 - what the command line has
    module: str | None,
    types: str | None,
    db: str | None,
    url: str | None,
    token: str | None,
    worker_id: str | None,
    lease: float,
    threads: int,
    batch: int,
    grace: float,
    pace: float | None,
    folder: Path,
    behave: str | None,
    rules: Rules,
) -> None:
    """Work on a live queue, until Ctrl-C or SIGTERM.

    Without --handlers it does the jobs of `jobkit demo-load`:

    \b
    mail     writes an .eml file
    invoice  writes an HTML page
    resize   draws a picture (needs Pillow)
    """
    protect_streams()
    background = background_work()  # what exists before the handlers load, and so isn't their leftover
    keep_warnings()
    try:
        known = handlers(folder) if module is None else own_handlers(module)
    except HandlersError as error:
        if error.traceback:
            say_lines(error.traceback)
        raise click.UsageError(f"--handlers: {error}") from error
    if pace is None:
        pace = 0.5 if module is None else 0
    asked = list(known) if types is None else [name.strip() for name in types.split(",") if name.strip()]
    if not asked or not set(asked) <= set(known):
        raise click.UsageError(f"--types: expected some of {', '.join(known)}, found {types!r}")
    name = worker_id or f"{socket.gethostname()}-{os.getpid()}"
    if url is not None:
        refuse_queue_flags("with --url the board decides that; give the flag to `jobkit board`")
    # The worker times its handlers itself, from their start. And it submits nothing, so it needs no limit.
    queue = queue_of(db, url, token, replace(rules, timeout_millis=None, most_queued=None))
    keep_warnings()  # again, for the loggers that opening the store has created
    log = WorkerLog(name, queue)
    lease_millis = round(lease * 1000)
    chosen = {type_: paced(known[type_], round(pace * 1000)) for type_ in asked}
    its_handlers, its_queue = misbehaving(behave, chosen, queue, lease_millis, log.say)
    try:
        made = Worker(
            its_queue,
            its_handlers,
            worker_id=name,
            lease_millis=lease_millis,
            threads=threads,
            batch=batch,
            grace_millis=round(grace * 1000),
            timeout_millis=rules.timeout_millis,
            tell=log.tell,
        )
    except (TypeError, ValueError) as error:
        raise click.UsageError(str(error)) from error
    _stop_on_signals(made)
    place = without_secrets(url or db or default_url())
    log.say(f"works on {', '.join(asked)} from {place}; Ctrl-C stops it")
    status = 0
    try:
        with log.watching_types(asked):
            made.run()
    except PermissionError as error:
        status = 1
        refusal = click.ClickException(
            f"the board does not accept this worker's token: {error}. Start the worker again with a token for "
            "workers, as printed by the board or listed in its token file. A job that it held is retried when "
            "its lease expires."
        )
        in_time(refusal.show)
    finally:
        # Handlers that still run are about to die with this process, so their jobs can be released.
        # Each step from here on could block, so `in_time` waits only a second for it.
        if made.has_running_handlers and not in_time(made.release_abandoned):
            log.say(
                "could not release its jobs in time, so their leases expire and these attempts count. Does a "
                "handler's transaction hold a lock on the store?"
            )
        in_time(lambda: close(queue))
    _end(
        log, status, has_handlers=made.has_running_handlers, has_leftovers=bool(background_work() - background)
    )


def _end(log: WorkerLog, status: int, *, has_handlers: bool, has_leftovers: bool) -> None:
    """End a stopped worker's process, even if its handlers, their threads or a full pipe would keep it."""

    def last_words() -> None:
        if status == 0:
            log.say("stopped")
        log.flush()

    # At its exit Python flushes the streams too, and would wait for a reader that may never come.
    if not in_time(last_words) or has_handlers:
        exit_now(status)
    if has_leftovers or log.is_full:
        exit_soon(status)
    click.get_current_context().exit(status)


def _stop_on_signals(made: Worker) -> None:
    """Stop the worker on a signal: it finishes what it has started."""
    numbers = stop_signals()
    before = {number: signal.signal(number, lambda *_: made.stop()) for number in numbers}
    if not hasattr(os, "register_at_fork"):
        return
    masks = threading.local()  # each thread has its own signal mask, and any thread can fork

    # A handler's child processes must end on SIGTERM, which is how a pool stops them. Signals are blocked
    # during the fork: Python drops one that reaches the child before it has restored the handlers.
    def block() -> None:
        masks.before = signal.pthread_sigmask(signal.SIG_BLOCK, numbers)

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, masks.before)

    def restore_in_child() -> None:
        while before:  # once: this child's own children inherit what it sets
            signal.signal(*before.popitem())
        unblock()

    os.register_at_fork(before=block, after_in_parent=unblock, after_in_child=restore_in_child)


@click.command("demo-load", epilog=examples("jobkit demo-load --jobs 500"))
@queue_options
@click.option("--jobs", default=200, show_default=True, type=click.IntRange(1, 100_000), help="How many.")
@click.option("--seed", default=1, show_default=True, help="Draws the mixture.")
def demo_load(db: str | None, url: str | None, token: str | None, jobs: int, seed: int) -> None:
    """Submit a mixture of jobs for workers to do.

    Several tenants and priorities, some delayed, some with a deadline, and a few that become dead letters:
    some have a bad payload, and some meet an outage and succeed once you redrive them.
    Over HTTP, all of them belong to the token's tenant.
    """
    queue = queue_of(db, url, token)
    random = Random(seed)  # noqa: S311 - a mixture, no secret
    now = None if url is not None else _running_on_from(queue.stats().at)
    run = secrets.token_hex(3)  # part of each request key, so that a second run submits new jobs
    kinds = (
        "ready at once",
        "delayed",
        "with a deadline",
        "bound to fail",
        "failing until redriven",
        "refused",
    )
    counts = dict.fromkeys(kinds, 0)
    try:
        with click.progressbar(range(jobs), label="Submitting", width=30) as numbers:
            for number in numbers:
                _submit_one(queue, random, number, now, f"demo {run} {number}", counts)
    except (JobQueueError, PermissionError) as error:
        raise click.ClickException(str(error)) from error
    finally:
        close(queue)
    done = ", ".join(f"{count} {what}" for what, count in counts.items() if count)
    say(f"Submitted {jobs - counts['refused']} jobs: {done}.")


def _running_on_from(begin: int) -> Callable[[], int]:
    """Return a function that estimates the queue's time without asking it: `begin` plus the time since."""
    passed = MonotonicClock()
    since = passed.now()
    return lambda: begin + passed.now() - since


def _submit_one(  # noqa: PLR0917 - one call in one place
    queue: ServedQueue | QueueClient,
    random: Random,
    number: int,
    clock: Callable[[], int] | None,
    key: str,
    counts: dict[str, int],
) -> None:
    """Submit one random demo job, and count its kind. Without `clock`, it gets no delay or deadline."""
    type_ = random.choices(["mail", "invoice", "resize"], [6, 3, 1])[0]
    # 3% get a bad payload (poison), and 4% meet an outage, except resize jobs, which call no service.
    luck = random.random()
    poison = luck < 0.03  # noqa: PLR2004 - the mixture
    outage = luck > 0.96 and type_ != "resize"  # noqa: PLR2004
    submission: dict[str, Any] = {
        "priority": random.choices([5, 0, -5], [2, 5, 3])[0],
        "cost": random.randint(1, 20),
    }
    if outage:
        submission["priority"] = 5  # each retry waits in line again, and the dead letters should come soon
    if clock is not None:
        now = clock()
        submission["tenant"] = random.choices(_DEMO_TENANTS, [8, 3, 1])[0]
        fate = random.random()  # 15% are delayed, and another 10% get a deadline
        if fate < 0.15:  # noqa: PLR2004
            submission["run_at_millis"] = now + random.randint(5_000, 120_000)
        elif fate < 0.25:  # noqa: PLR2004
            submission["deadline_millis"] = now + random.randint(20_000, _HOUR_MILLIS)
    kind = _kind_of(submission, poison=poison, outage=outage)
    try:
        queue.submit_once(key, type_, _payload(type_, number, poison=poison, outage=outage), **submission)
    except AdmissionError:
        counts["refused"] += 1
    else:
        counts[kind] += 1


def _kind_of(submission: dict[str, Any], *, poison: bool, outage: bool) -> str:
    """Return the words under which the summary counts a demo job."""
    if poison:
        return "bound to fail"
    if outage:
        return "failing until redriven"
    if "deadline_millis" in submission:
        return "with a deadline"
    return "delayed" if "run_at_millis" in submission else "ready at once"


def _payload(type_: str, number: int, *, poison: bool, outage: bool) -> str:
    mixture: dict[str, dict[str, Any]] = {
        "mail": {"to": f"customer{number}@example.org", "subject": f"News {number}", "text": "Hello."},
        "invoice": {"customer": f"Customer {number}", "lines": [["Hosting", 990], ["Support", 100 * number]]},
        "resize": {"width": 320, "height": 200},
    }
    mistakes = {"mail": {"to": "nobody"}, "invoice": {"lines": "none"}, "resize": {"width": "wide"}}
    payload = mixture[type_]
    if poison:
        payload |= mistakes[type_]
    if outage:  # the demo handlers then fail this many hand-outs: by default, all until a redrive
        payload["outage"] = DEFAULT_RULES.policy.max_attempts
    return json.dumps(payload)


@click.command(epilog=examples("jobkit token --name mailer --role worker --tenants acme,bo >> tokens.toml"))
@click.option("--name", required=True, help="Who the token is for. Each redrive is recorded under this name.")
@click.option("--role", required=True, type=click.Choice([role.value for role in Role]), help="What for.")
@click.option("--tenants", default="default", show_default=True, help="Which, with commas between; * for all.")
def token(name: str, role: str, tenants: str) -> None:
    """Make a token for the API, and print its lines for the token file.

    The file keeps only the token's hash; give it to `jobkit board --token-file`.
    """
    names = ALL if tenants.strip() == ALL else [tenant.strip() for tenant in tenants.split(",")]
    try:
        check_name("name", name)
        covered = read_tenants(Role(role), names)
    except (TypeError, ValueError) as error:
        raise click.UsageError(f"--{error}") from error
    made = new_token()
    say(f"# The token, shown this once: {made}")
    say_lines(described(name, Role(role), covered, made))
