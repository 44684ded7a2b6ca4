"""Runs in a visitor's browser: hands a page's request to the Flask application, as a server would.

The service worker, `static/js/site/worker.js`, calls `answer` under Pyodide. A request names a file of the
static site, such as "missions/zombie.html". It's translated to the board's URL, and the URLs in the response
are translated back (`addresses.py`).
"""

import json
import os
from functools import cache
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from flask import Flask, render_template
from werkzeug.test import EnvironBuilder
from werkzeug.wrappers import Response

from exercises import OWN_EXERCISES
from webui.site.addresses import ROOT, address_of, relocated
from webui.site.pages import Site, static_board

TEACHERS_FOLDER = "own_exercises"
SETTINGS_FILE = "site.json"
_UNPACKED = Path(__file__).resolve().parents[2]


@cache
def packed_site() -> Site:
    """Return the site that `bundle.py` has packed this Python for."""
    if not (_UNPACKED / SETTINGS_FILE).exists():  # outside a browser
        return Site(has_lite=True, is_running=True)
    settings = json.loads((_UNPACKED / SETTINGS_FILE).read_text(encoding="utf-8"))
    return Site(
        has_lite=True,
        is_running=True,
        static_folder=settings["static_folder"],
        packed_exercises=tuple(settings["exercises"]),
    )


def add_teachers_exercises() -> None:
    """Put the exercises that a teacher has published into the catalogue."""
    if (_UNPACKED / TEACHERS_FOLDER).is_dir():
        os.environ[OWN_EXERCISES] = str(_UNPACKED / TEACHERS_FOLDER)


@cache
def application() -> Flask:
    """Return the one application of this Python."""
    app = static_board(packed_site(), outputs={})
    # The site can be on any host, and an error should become an error page.
    app.config.update(ALLOWED_HOSTS=None, PROPAGATE_EXCEPTIONS=False)
    return app


def rendered(top: str, template: str, variables: dict[str, Any]) -> str:
    """Render a template, with links to the files of the site at `top`."""
    with application().test_request_context(environ_overrides={"SCRIPT_NAME": ROOT}):
        return _on_the_site(top, render_template(template, **variables))


def _on_the_site(top: str, text: str) -> str:
    return relocated(text, lambda file: urlsplit(top).path + packed_site().versioned(file))


def answer(
    top: str, method: str, url: str, headers: dict[str, str], body: bytes
) -> tuple[int, list[list[str]], bytes]:
    """Return the status, headers and body of the answer to a request. `top` is the site's own address."""
    site = urlsplit(top)
    requested = urlsplit(url)
    address = address_of(requested.path.removeprefix(site.path), requested.query)
    request = EnvironBuilder(
        address, f"{site.scheme}://{site.netloc}", method=method, headers=headers.items(), data=body
    )
    response = Response.from_app(application(), request.get_environ())

    # Content-Length is dropped, because the body changes.
    response_headers = [
        [name, _on_the_site(top, value)] for name, value in response.headers if name != "Content-Length"
    ]
    return response.status_code, response_headers, _on_the_site(top, response.get_data(as_text=True)).encode()
