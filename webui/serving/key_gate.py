"""Serves a learner's own board below a secret folder, and a shared board at every other address.

Every user of a machine can reach its loopback ports, and the learner's board shows and runs their code. So that
board needs a *key*, which is new at each start. The key is a part of the path, as in /secret-KEY/build, because
a page load can't send a header, and a browser would send a cookie to other users' ports too.

Lessons and reports link to the board without the key, since they get saved and passed around. In a browser that
has opened the key's link once, `static/js/key.js` adds the key to such an address.
"""

import hmac
from collections.abc import Iterable, Mapping
from typing import Any
from wsgiref.types import StartResponse, WSGIEnvironment
from wsgiref.util import shift_path_info

from flask import Flask, Response, request

from webui.app import create_app
from webui.live.service import Service
from webui.middleware.auth import hash_token
from webui.middleware.failures import render_error_page


def create_gated_app(config: Mapping[str, Any], folder: str, service: Service | None = None) -> Flask:
    """Create a shared board that passes each request below `folder` to a board with all of `config`."""
    config = {**config, "BOARD_ID": hash_token(folder)[:16]}
    own_board = create_app(config | {"HAS_KEY": True}, service)
    app = create_app(config | {"WORK_FOLDER": None}, service)
    app.before_request(_reject_outdated_key)
    shared_board = app.wsgi_app

    def dispatch_by_key(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        first_folder = environ["PATH_INFO"].removeprefix("/").partition("/")[0]
        if not hmac.compare_digest(first_folder.encode(), folder.encode()):
            return shared_board(environ, start_response)
        shift_path_info(environ)
        return own_board(environ, start_response)

    app.wsgi_app = dispatch_by_key  # type: ignore[method-assign]
    return app


def _reject_outdated_key() -> Response | None:
    if not request.path.startswith("/secret-"):
        return None
    text = "Open the new link that jobkit printed in your terminal. The link changes at each start."
    return render_error_page(403, "This link is out of date", text)
