"""`jobkit status`: prints a store's jobs as text, in the same layout as a notebook's picture of a queue."""

import os
from typing import Any

import click

from jobqueue import JobQueueError, SystemClock
from jobqueue.display.picture import as_text
from jobqueue.stores.database import Database
from jobqueue.stores.snapshot_query import read_snapshot
from jobqueue.stores.urls import database_at
from webui.cli.terminal import format_examples, say_lines
from webui.live.opening import BUSY_TIMEOUT_MILLIS, get_default_store_path
from webui.live.own_queue import explicit_queue_flag, load_queue


@click.command(epilog=format_examples("jobkit status --db sqlite:///jobs.db"))
@click.option(
    "--db",
    help="The database URL, such as sqlite:///jobs.db. Defaults to $JOBKIT_DB, or else to jobkit.db in your "
    "user data folder.",
)
@explicit_queue_flag
def status(db: str | None, queue_name: str | None = None) -> None:
    """Show how many jobs are pending, running, dead and done, and the first five of each.

    The command doesn't create or upgrade the database, and doesn't expire leases. With --queue, however, your
    module may create or upgrade it. The exit code is 1 if the database can't be read.
    """
    try:
        database = _resolve_database(db, queue_name)
        now = None if database.dialect.has_clock else SystemClock().now()
        snapshot = read_snapshot(database, now)
    except (JobQueueError, ValueError, OSError) as error:
        raise click.ClickException(str(error)) from error
    say_lines(as_text(f"Queue in {database.address}", snapshot))


def _resolve_database(db: str | None, queue_name: str | None) -> Database:
    """Return the database that --db or --queue names, with its connection not open."""
    if queue_name is not None:
        queue: Any = load_queue(queue_name, is_shared=True, only_looks=True)
        queue.close()
        database: Database = queue._database  # noqa: SLF001 - it isn't public
        return database
    if db is None:
        db = os.environ.get("JOBKIT_DB") or f"sqlite:///{get_default_store_path().as_posix()}"
    if db == "memory:":
        raise click.ClickException(
            "--db: an in-memory queue is visible only to the program that created it; pass a database URL"
        )
    return database_at(db, {"busy_timeout_millis": BUSY_TIMEOUT_MILLIS})
