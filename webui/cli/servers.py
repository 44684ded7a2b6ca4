"""The commands `jobkit postgres` and `jobkit lite`: a database server, and the lessons as a site of files."""

import shutil
from importlib.metadata import version
from pathlib import Path

import click
from flask import Flask, redirect
from flask.typing import ResponseReturnValue

from exercises import postgres_server
from jobqueue.installation import install_command
from webui.cli.terminal import examples, say
from webui.jupyter.lite import FIRST_PAGE, LiteFailedError, build
from webui.server import PortTakenError, listen, serving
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
        if url := postgres_server.running_in(data):
            process = (data / "postmaster.pid").read_text().split()[0]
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
        say(f"PostgreSQL:   {postgres_server.url_in(data)}")
        say("Give it to open_queue, or to jobkit board, worker and demo-load as --db.")
        say("Ctrl-C stops it and keeps the data.")
        wait_for_stop()
    finally:
        server.stop()  # also when it has come only half way
    say("Stopped.")


@click.command("lite", epilog=examples("jobkit lite", "jobkit lite --again    after a change of the kit"))
@click.option("--again", is_flag=True, help="Make the site again.")
@click.option(
    "--port", type=click.IntRange(1, 65535), help="Where to listen; by default 8000, or any free port."
)
def lite(port: int | None, *, again: bool) -> None:
    """Serve the lessons as a site whose Python runs in the browser, until Ctrl-C.

    The first start makes the site, which takes a minute and needs npm and pip. After that no network is needed,
    and any web server can serve the folder.
    """
    site = (Path("jobkit-lite") / version("jobkit")).resolve()
    if again:
        shutil.rmtree(site, ignore_errors=True)
    if not site.exists():
        say("Making the site, once; this takes about a minute ...")
        try:
            build(site)
        except (LiteFailedError, OSError) as error:
            raise click.ClickException(str(error)) from error
    stop_politely()
    try:
        sock = listen("127.0.0.1", port)
    except PortTakenError as error:
        raise click.ClickException(f"{error}. Choose another with --port.") from error
    with serving(site_app(site), sock):
        say(f"The lessons:  http://127.0.0.1:{sock.getsockname()[1]}/")
        say(f"The site is in {site}.")
        say("Ctrl-C stops it.")
        wait_for_stop()
    say("Stopped.")


def site_app(site: Path) -> Flask:
    """Return an application that serves the files of the site."""
    app = Flask(__name__, static_folder=site, static_url_path="")

    @app.get("/")
    def first_page() -> ResponseReturnValue:
        return redirect(FIRST_PAGE)

    return app
