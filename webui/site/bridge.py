"""Passes a page's request to the Flask application inside a visitor's browser, as a server would.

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
from webui.site.addresses import ROOT, file_name_to_url, rewrite_board_urls
from webui.site.pages import Site, create_static_board

TEACHERS_FOLDER = "own_exercises"
SETTINGS_FILE = "site.json"
_UNPACKED = Path(__file__).resolve().parents[2]


@cache
def load_site_options() -> Site:
    """Return the site's options, which `bundle.py` packed into the zip file with this code."""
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
    """Add the exercises that a teacher has published to the catalog."""
    if (_UNPACKED / TEACHERS_FOLDER).is_dir():
        os.environ[OWN_EXERCISES] = str(_UNPACKED / TEACHERS_FOLDER)


@cache
def application() -> Flask:
    """Return the Flask application that runs in the browser, which is created on the first call."""
    app = create_static_board(load_site_options(), outputs={})
    # The site can be on any host, and an error should become an error page.
    app.config.update(ALLOWED_HOSTS=None, PROPAGATE_EXCEPTIONS=False)
    return app


def render_site_template(site_url: str, template: str, variables: dict[str, Any]) -> str:
    """Render a template, with its links pointing into the static site at `site_url`."""
    with application().test_request_context(environ_overrides={"SCRIPT_NAME": ROOT}):
        return _rewrite_urls_for_site(site_url, render_template(template, **variables))


def _rewrite_urls_for_site(site_url: str, text: str) -> str:
    return rewrite_board_urls(
        text, lambda file: urlsplit(site_url).path + load_site_options().get_versioned_path(file)
    )


def answer(
    top: str, method: str, url: str, headers: dict[str, str], body: bytes
) -> tuple[int, list[list[str]], bytes]:
    """Handle an HTTP request with the Flask application, and return the status, headers and body.

    `top` is the URL of the static site's top folder. JavaScript calls this function by name.
    """
    site = urlsplit(top)
    requested = urlsplit(url)
    address = file_name_to_url(requested.path.removeprefix(site.path), requested.query)
    request = EnvironBuilder(
        address, f"{site.scheme}://{site.netloc}", method=method, headers=headers.items(), data=body
    )
    response = Response.from_app(application(), request.get_environ())

    # Content-Length is dropped, because the body changes.
    response_headers = [
        [name, _rewrite_urls_for_site(top, value)]
        for name, value in response.headers
        if name != "Content-Length"
    ]
    return (
        response.status_code,
        response_headers,
        _rewrite_urls_for_site(top, response.get_data(as_text=True)).encode(),
    )
