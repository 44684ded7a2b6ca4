"""The options --db, --url and --token, with which `jobkit worker` and `jobkit demo-load` choose a live queue.

A command reaches the queue in one of two ways: it opens the store itself (--db, or the default store), or it
talks to a running board over HTTP (--url with --token).
"""

import os
import re
from collections.abc import Callable
from typing import Any

import click

from jobqueue import JobQueueError
from jobqueue.client import QueueClient
from jobqueue.stores.rule_record import Record
from webui.live.opening import open_live_queue
from webui.live.served_queue import ServedQueue


def add_queue_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add the options --db, --url and --token, which select the queue, to a command."""
    for option in (  # the help lists them in the opposite order
        click.option(
            "--token", envvar="JOBKIT_TOKEN", help="The API token for --url. Defaults to $JOBKIT_TOKEN."
        ),
        click.option(
            "--url", help="Connect over HTTP to the board at this URL, such as http://127.0.0.1:8000/."
        ),
        click.option(
            "--db",
            help="The database URL, such as sqlite:///jobs.db. Defaults to $JOBKIT_DB, or else to jobkit.db "
            "in your user data folder.",
        ),
    ):
        command = option(command)
    return command


def open_chosen_queue(
    db: str | None, url: str | None, token: str | None, rules: Record | None = None, *, submits: bool = True
) -> ServedQueue | QueueClient:
    """Open the queue that --db names, or return an HTTP client for --url."""
    if url is not None and db is not None:
        raise click.UsageError("pass either --db or --url, not both")
    if url is not None and re.search(r"/secret-[0-9a-f]{32}", url):
        raise click.UsageError(
            "--url contains the board's key, which other users could read in the process list; restart the "
            'board, and pass the address that it prints after "For --url"'
        )
    is_token_typed = token is not None and "JOBKIT_TOKEN" not in os.environ
    if url is None and is_token_typed:
        raise click.UsageError("--token works only with --url")
    try:
        if url is None:
            return open_live_queue(db, rules, submits=submits)
        if not token:
            raise click.UsageError("--url needs a --token; the board prints its tokens when it first starts")
        return QueueClient(url, token)
    except (JobQueueError, ValueError, OSError) as error:
        raise click.ClickException(str(error)) from error
