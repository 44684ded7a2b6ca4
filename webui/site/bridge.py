"""Runs in a visitor's browser: hands a page's request to the Flask application, as a server would.

The service worker, `static/js/site/worker.js`, calls `answer` under Pyodide. A request names a file of the
static site, such as "missions/zombie.html". It's translated to the board's URL, and the URLs in the response
are translated back (`addresses.py`).
"""

from functools import cache
from typing import Any
from urllib.parse import urlsplit

from flask import Flask
from werkzeug.test import EnvironBuilder
from werkzeug.wrappers import Response

from webui.site.addresses import ROOT, address_of, relocated
from webui.site.pages import Site, static_board


@cache
def application() -> Flask:
    """Return the one application of this Python."""
    app = static_board(Site(has_lite=True, is_running=True), outputs={})
    # The site can be on any host, and an error should become an error page.
    app.config.update(ALLOWED_HOSTS=None, PROPAGATE_EXCEPTIONS=False)
    return app


def rendered(top: str, template: str, variables: dict[str, Any]) -> str:
    """Render a template that needs no request, with links to the files of the site at `top`."""
    app = application()
    addresses = app.url_map.bind("", ROOT)

    def url_for(endpoint: str, **values: object) -> str:
        return addresses.build(endpoint, values)

    html = app.jinja_env.get_template(template).render(variables, url_for=url_for)
    return relocated(html, lambda file: urlsplit(top).path + file)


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

    def on_the_site(text: str) -> str:
        return relocated(text, lambda file: site.path + file)

    # Content-Length is dropped, because the body changes.
    response_headers = [
        [name, on_the_site(value)] for name, value in response.headers if name != "Content-Length"
    ]
    return response.status_code, response_headers, on_the_site(response.get_data(as_text=True)).encode()
