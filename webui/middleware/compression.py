"""Compresses pages and static files with gzip. `app.py` calls `compress` after each request."""

import gzip
from functools import lru_cache
from http import HTTPStatus

from flask import Response, request

from webui.middleware.prefix import get_public_root

_MIN_COMPRESSED_BYTES = 1400  # a smaller response fits into one packet anyway
_TEXT_TYPES = frozenset(
    {"text/html", "text/css", "text/javascript", "application/json", "application/javascript", "image/svg+xml"}
)
_BLUEPRINTS_WITHOUT_SECRETS = frozenset(
    {
        "front",
        "manual",
        "pages",
        "actions",
        "drawers",
        "files",
        "texts",
        "missions",
        "load",
        "course",
    }
)
"""The names of the blueprints whose responses hold no secrets. Any other blueprint's aren't compressed.

The compressed size of a page that has both a secret and a visitor's input would help to guess the secret.
"""


def compress(response: Response) -> Response:
    """Gzip a response if the browser accepts gzip. Streams and partial responses stay unchanged."""
    is_static = request.endpoint == "static"
    is_whole = response.status_code == HTTPStatus.OK
    has_secret_links = get_public_root() != f"{request.script_root}/"
    has_no_secrets = is_static or (request.blueprint in _BLUEPRINTS_WITHOUT_SECRETS and not has_secret_links)
    is_compressible = is_whole and has_no_secrets and response.mimetype in _TEXT_TYPES
    if not is_compressible or not request.accept_encodings.quality("gzip"):
        return response

    response.direct_passthrough = False  # or Werkzeug refuses to read a static file's content
    content = response.get_data()
    if len(content) >= _MIN_COMPRESSED_BYTES:
        response.set_data(
            _gzip_static_file(content) if is_static else gzip.compress(content, compresslevel=6, mtime=0)
        )
        response.headers["Content-Encoding"] = "gzip"
        etag, _ = response.get_etag()
        if etag:  # a strong ETag would promise the same bytes as the uncompressed file has
            response.set_etag(etag, weak=True)
    response.headers["Vary"] = "Accept-Encoding"
    return response


@lru_cache(maxsize=64)
def _gzip_static_file(content: bytes) -> bytes:
    """Gzip a static file. The result is cached, so the slowest and best level is worth its time."""
    return gzip.compress(content, compresslevel=9, mtime=0)
