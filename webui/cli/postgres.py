"""`jobkit postgres`: runs a PostgreSQL server from the kit's extra, for those who have none."""

from pathlib import Path

import click

from exercises import installed_postgres, postgres_server
from jobqueue.installation import install_command
from webui.cli.terminal import examples, say
from webui.stopping import stop_politely, wait_for_stop


@click.command(
    "postgres",
    epilog=examples("jobkit postgres", "jobkit postgres --data ~/pg    with the data of an earlier run"),
)
@click.option(
    "--data",
    type=click.Path(path_type=Path, file_okay=False),
    default=Path("jobkit-postgres"),
    show_default=True,
    help="The folder for the server's data; made if it is not there, and kept when it stops.",
)
def postgres(data: Path) -> None:
    """Run a PostgreSQL server, until Ctrl-C, and print the URL for open_queue."""
    data = data.resolve()
    try:
        data.mkdir(parents=True, exist_ok=True)
        if url := installed_postgres.running_in(data):
            process = (data / "postmaster.pid").read_text().split()[0]  # its first line
            raise click.ClickException(f"a server is running in {data} already, as process {process}: {url}")
        server = postgres_server.server_in(data)
    except (ImportError, postgres_server.NoServerError) as error:
        raise click.ClickException(
            f"PostgreSQL is not installed here: {install_command('postgres')}. "
            "A server that is already there needs only its URL."
        ) from error
    except (OSError, RuntimeError, ValueError) as error:  # such as data of another version
        raise click.ClickException(f"{data} cannot be used: {error}") from error

    stop_politely()
    try:
        try:
            server.start()
        except Exception as error:  # whatever its programs or the machine object to
            raise click.ClickException(f"PostgreSQL did not start in {data}: {error}") from error
        say(f"PostgreSQL:   {installed_postgres.url_in(data)}")
        say("Give it to open_queue, or to jobkit board, worker and demo-load as --db.")
        say("Ctrl-C stops it and keeps the data.")
        wait_for_stop()
    finally:
        server.stop()  # also when it has come only half way
    say("Stopped.")
