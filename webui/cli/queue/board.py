"""`jobkit board`: serves the board with a live queue, which workers reach through the HTTP API."""

import os
from collections.abc import Mapping
from pathlib import Path

import click
from click.core import ParameterSource

from jobqueue import JobQueueError
from jobqueue.stores.database import CREATED
from jobqueue.stores.rule_record import Record
from webui.cli.serve import PORT, listen_or_explain, serve_board, wait_for_ctrl_c
from webui.cli.terminal import format_examples, say
from webui.jupyter.exercise_notebooks import write_own_queue_notebook
from webui.jupyter.proxy import LESSONS_VARIABLE
from webui.live.opening import describe_created_stores, describe_rules, get_default_token_path
from webui.live.own_queue import load_queue, queue_flag
from webui.live.rule_flags import add_rule_flags, reject_queue_flags
from webui.live.service import open_service
from webui.middleware.auth import Role
from webui.middleware.token_files import TokenFileError, save_token_hashes
from webui.serving.running_boards import LOOPBACK


@click.command(
    epilog=format_examples(
        "jobkit board",
        "jobkit board --host 0.0.0.0    reachable from other machines",
        "jobkit board --db memory:      with a temporary queue",
    )
)
@PORT
@click.option("--host", default="127.0.0.1", show_default=True, help="The address to listen on.")
@click.option(
    "--db",
    help="The database URL, such as sqlite:///jobs.db or memory:. Defaults to $JOBKIT_DB, or else to "
    "jobkit.db in your user data folder.",
)
@click.option(
    "--token-file",
    envvar="JOBKIT_TOKEN_FILE",
    type=click.Path(path_type=Path, dir_okay=False, exists=True),
    help="A file of API tokens from `jobkit token`. Defaults to $JOBKIT_TOKEN_FILE.",
)
@click.option("--prefix", default="", help="The board's URL path behind a proxy, such as /user/ada/jobkit.")
@queue_flag
@add_rule_flags
def board(
    *,
    port: int | None,
    host: str,
    db: str | None,
    token_file: Path | None,
    prefix: str,
    queue_name: str | None,
    rules: Record,
) -> None:
    """Serve the board, a live queue and its HTTP API until you press Ctrl-C.

    Keep the links that contain "secret-" private. They show your code, and sign you in to the live queue.

    With --prefix, the board accepts any host name. So it serves the live queue only if you protect the queue
    with --token-file.
    """
    if prefix and token_file is None:  # then only the board is served, without a live queue
        problem = "with --prefix, the live queue also needs --token-file."
        source = click.get_current_context().get_parameter_source("queue_name")
        if db is not None or source is ParameterSource.COMMANDLINE:
            flag = "--queue" if db is None else "--db"
            raise click.ClickException(f"{flag}: {problem}")
        reject_queue_flags(problem, "timeout")
        if LESSONS_VARIABLE in os.environ:  # Jupyter has started this board, whose tasks link to that notebook
            write_own_queue_notebook(say)
        with serve_board(host, port, prefix=prefix) as links:
            say(f"The board:    {links.public}")
            wait_for_ctrl_c()
        return
    listen_or_explain(host, port).close()  # a board that can't start must not change the store's rules
    earlier_stores = len(CREATED)
    own_queue = None if queue_name is None else load_queue(queue_name, is_shared=False)
    try:
        with (
            open_service(db, token_file, rules, own_queue) as (service, tokens),
            serve_board(host, port, service=service, prefix=prefix) as links,
        ):
            say(f"The board:    {links.printed if host in LOOPBACK else links.public}")
            say(f"Live queue:   {links.printed}live/")
            say(f"HTTP API:     {links.public}api/v1/")
            say(f"For --url:    {links.public}")
            say(f"Store:        {service.store}")
            say(f"Rules:        {describe_rules(service.queue)}")
            for line in describe_created_stores(earlier_stores):
                say(f"The board {line}")
            if token_file is None:
                _show_tokens(tokens)
            wait_for_ctrl_c()
    except (JobQueueError, TokenFileError, ValueError, OSError) as error:
        raise click.ClickException(str(error)) from error


def _show_tokens(tokens: Mapping[Role, str]) -> None:
    """Print newly created API tokens, and save their hashes.

    If `tokens` is empty, print how to replace the existing tokens instead.
    """
    file = get_default_token_path()
    if not tokens:
        say(f"Tokens for the API were shown when {file} was created. To get new tokens, delete that file.")
        return
    if save_token_hashes(file, tokens):
        say(
            "Tokens for the API, shown only this once. They work only from this machine, and survive a restart:"
        )
    else:
        say("Tokens for the API. They work only from this machine, and only until the board stops:")
    for role, token in tokens.items():
        say(f"  {role:<10}  {token}")
