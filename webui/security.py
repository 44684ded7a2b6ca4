"""Protects every request: who can make changes, and what a page can load. Also prefixes and compression."""

import gzip
from collections.abc import Iterable
from functools import lru_cache
from http import HTTPStatus
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from flask import Flask, Response, abort, current_app, request

if TYPE_CHECKING:
    from _typeshed.wsgi import StartResponse, WSGIApplication, WSGIEnvironment


_SAFE_METHODS = frozenset({"GET", "HEAD", "OPTIONS"})


def guard(app: Flask) -> None:
    """Install the request guards: refuse unknown Host names and cross-site writes, and add security headers."""
    app.before_request(_refuse_other_names)
    app.before_request(_refuse_other_origins)
    app.after_request(_add_headers)


def _refuse_other_names() -> Response | None:
    """Refuse a request whose Host header isn't in `ALLOWED_HOSTS`.

    This stops DNS rebinding: any domain can point to 127.0.0.1, and its pages could then use the board.
    """
    allowed = current_app.config["ALLOWED_HOSTS"]
    if allowed is None or _name_of(request.host) in allowed:
        return None
    # Not a page of ours: its links would carry the foreign name.
    text = f"This program does not answer to the name {request.host[:80]!a}, only to {', '.join(allowed)}.\n"
    return Response(text, 400, mimetype="text/plain")


def _name_of(host: str) -> str | None:
    """Return the name in a Host header, without the port; None if the header is malformed."""
    try:
        return urlsplit(f"//{host}").hostname
    except ValueError:
        return None


def _refuse_other_origins() -> None:
    """Refuse a request that can change something if a page of another site sent it.

    There is no login whose cookie a foreign page could misuse, but any page that the learner visits could
    post to this address all the same.
    """
    if request.method in _SAFE_METHODS:
        return
    fetch_site = request.headers.get("Sec-Fetch-Site")
    if fetch_site is not None and fetch_site not in {"same-origin", "none"}:
        abort(403, "This change was asked for by a page of another site, so it was not made.")
    origin = request.headers.get("Origin")
    if origin is not None and _host_of(origin) != request.host:
        abort(403, "This change was asked for by a page of another site, so it was not made.")


def _host_of(origin: str) -> str | None:
    """Return the host and port of an Origin header; None if the header is malformed."""
    try:
        return urlsplit(origin).netloc or None
    except ValueError:
        return None


def content_policy(*, inline_styles: bool = False) -> str:
    """Return the Content-Security-Policy: a page loads nothing from other hosts, and runs no inline script."""
    ancestors = " ".join(["'self'", *current_app.config["FRAME_ANCESTORS"]])
    styles = "'self' 'unsafe-inline'; frame-src 'self'" if inline_styles else "'self'"
    return (
        f"default-src 'none'; script-src 'self'; style-src {styles}; img-src 'self'; connect-src 'self'; "
        f"form-action 'self'; base-uri 'none'; frame-ancestors {ancestors}"
    )


def _add_headers(response: Response) -> Response:
    response.headers.setdefault("Content-Security-Policy", content_policy())
    response.headers["X-Content-Type-Options"] = "nosniff"
    response.headers["Referrer-Policy"] = "same-origin"
    if request.endpoint != "static":
        # Otherwise the back button would show a cached board, in a state that it has left.
        response.headers.setdefault("Cache-Control", "no-store")
    return response


class Prefix:
    """WSGI middleware that serves an application below a URL prefix.

    A proxy may forward the whole path or strip the prefix first; both work. The prefix is set when
    the program starts and never read from a request, whose headers anybody may write.

    Args:
        app: the application.
        prefix: such as `/user/ada/jobkit`; with or without a slash at its end.
    """

    def __init__(self, app: "WSGIApplication", prefix: str) -> None:
        self._app = app
        self._prefix = "/" + prefix.strip("/") if prefix.strip("/") else ""

    def __call__(self, environ: "WSGIEnvironment", start_response: "StartResponse") -> Iterable[bytes]:
        """Move the prefix from the request's path to `SCRIPT_NAME`, and call the application."""
        path = environ.get("PATH_INFO", "")
        if path == self._prefix or path.startswith(f"{self._prefix}/"):
            path = path.removeprefix(self._prefix)
        environ["SCRIPT_NAME"] = self._prefix
        environ["PATH_INFO"] = path or "/"
        return self._app(environ, start_response)


_LEAST_BYTES = 1400  # less fits into one packet anyway
_TEXT_TYPES = frozenset(
    {"text/html", "text/css", "text/javascript", "application/json", "application/javascript", "image/svg+xml"}
)
_WITHOUT_SECRETS = frozenset(
    {
        "front",
        "manual",
        "pages",
        "actions",
        "drawers",
        "files",
        "free_lab",
        "texts",
        "missions",
        "answers",
        "load",
        "course",
    }
)
"""The blueprints whose responses can be compressed, because they hold no secrets.

The compressed size of a page that has both a secret and a visitor's input would help to guess the secret.
"""


def compress(response: Response) -> Response:
    """Gzip a response if the browser accepts that; streams and partial responses stay unchanged."""
    is_static = request.endpoint == "static"
    is_whole = response.status_code == HTTPStatus.OK
    has_no_secrets = is_static or request.blueprint in _WITHOUT_SECRETS
    is_compressible = is_whole and has_no_secrets and response.mimetype in _TEXT_TYPES
    if not is_compressible or not request.accept_encodings.quality("gzip"):
        return response
    response.direct_passthrough = False  # or Werkzeug refuses to read a static file's content
    content = response.get_data()
    if len(content) >= _LEAST_BYTES:
        response.set_data(_compressed(content) if is_static else gzip.compress(content, 6, mtime=0))
        response.headers["Content-Encoding"] = "gzip"
        etag, _ = response.get_etag()
        if etag:  # a strong ETag would promise the same bytes as the uncompressed file has
            response.set_etag(etag, weak=True)
    response.headers["Vary"] = "Accept-Encoding"
    return response


@lru_cache(maxsize=64)
def _compressed(content: bytes) -> bytes:
    """Gzip a static file. The result is cached, so the slowest and best level is worth its time."""
    return gzip.compress(content, 9, mtime=0)
