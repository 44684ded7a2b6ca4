"""`jobkit lite`: builds the lessons' JupyterLite site once (`webui/jupyter/lite.py`), and serves it."""

import shutil
from importlib.metadata import version
from pathlib import Path

import click
from flask import Flask, redirect
from flask.typing import ResponseReturnValue

from webui.cli.terminal import format_examples, say
from webui.jupyter.lite import FIRST_PAGE, build_lite_site
from webui.jupyter.lite_tools import LiteFailedError
from webui.server import PortTakenError, listen, serve_in_background
from webui.stopping import interrupt_on_stop_signals, wait_for_stop


@click.command(
    "lite", epilog=format_examples("jobkit lite", "jobkit lite --again    after the kit has changed")
)
@click.option("--again", is_flag=True, help="Rebuild the site.")
@click.option(
    "--port", type=click.IntRange(1, 65535), help="The port to listen on. Defaults to 8000, or any free port."
)
def lite(port: int | None, *, again: bool) -> None:
    """Serve the lessons as a site that runs Python in the browser.

    The first run builds the site, which takes a minute and needs npm and pip. After that, the site works
    offline, and any web server can serve its folder.
    """
    site = (Path("jobkit-lite") / version("jobkit")).resolve()
    if again:
        shutil.rmtree(site, ignore_errors=True)
    if not site.exists():
        say("Building the site. This takes about a minute, but only the first time ...")
        try:
            build_lite_site(site)
        except (LiteFailedError, OSError) as error:
            raise click.ClickException(str(error)) from error

    interrupt_on_stop_signals()
    try:
        sock = listen("127.0.0.1", port)
    except PortTakenError as error:
        raise click.ClickException(f"{error}. Choose a different port with --port.") from error
    with serve_in_background(create_site_app(site), sock):
        say(f"The lessons:  http://127.0.0.1:{sock.getsockname()[1]}/")
        say(f"The site is in {site}.")
        say("Ctrl-C stops it.")
        wait_for_stop()
    say("Stopped.")


def create_site_app(site: Path) -> Flask:
    """Return a Flask application that serves the files in the folder `site`."""
    app = Flask(__name__, static_folder=site, static_url_path="")

    @app.get("/")
    def first_page() -> ResponseReturnValue:
        return redirect(FIRST_PAGE)

    return app
