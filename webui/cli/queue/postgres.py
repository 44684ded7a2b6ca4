"""`jobkit postgres`: runs a local PostgreSQL server, which the kit's `postgres` extra installs."""

from pathlib import Path

import click

from exercises.system import installed_postgres, postgres_server
from jobqueue.installation import install_command
from webui.cli.terminal import format_examples, say
from webui.serving.stopping import interrupt_on_stop_signals, wait_for_stop


@click.command(
    "postgres",
    epilog=format_examples("jobkit postgres", "jobkit postgres --data ~/pg    with the data of an earlier run"),
)
@click.option(
    "--data",
    type=click.Path(path_type=Path, file_okay=False),
    default=Path("jobkit-postgres"),
    show_default=True,
    help="The folder for the server's data. It's created if needed, and kept when the server stops.",
)
def postgres(data: Path) -> None:
    """Print the URL of a local PostgreSQL server, and run the server until you press Ctrl-C."""
    data = data.resolve()
    try:
        data.mkdir(parents=True, exist_ok=True)
        if url := installed_postgres.find_running_server_url(data):
            process = (data / "postmaster.pid").read_text().split()[0]  # its first line
            raise click.ClickException(f"a server is already running in {data}, as process {process}: {url}")
        server = postgres_server.build_server(data)
    except (ImportError, postgres_server.NoServerError) as error:
        raise click.ClickException(
            f"PostgreSQL is not installed here. To install it: {install_command('postgres')}. If you already "
            "have a server, use its URL instead."
        ) from error
    except (OSError, RuntimeError, ValueError) as error:  # such as data of another version
        raise click.ClickException(f"{data} cannot be used: {error}") from error

    interrupt_on_stop_signals()
    try:
        try:
            server.start()
        except Exception as error:  # any error from PostgreSQL's programs or the system
            raise click.ClickException(f"PostgreSQL did not start in {data}: {error}") from error
        say(f"PostgreSQL:   {installed_postgres.read_server_url(data)}")
        say("Pass this URL to open_queue, or as --db to jobkit board, worker and demo-load.")
        say("Ctrl-C stops it and keeps the data.")
        wait_for_stop()
    finally:
        server.stop()  # also if it has only partly started
    say("Stopped.")
