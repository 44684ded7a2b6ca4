"""Lets the application run below a path: a larger site's, as behind JupyterHub's proxy, or a secret one."""

import re
import secrets
from collections.abc import Iterable
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment
from wsgiref.util import shift_path_info

from flask import request

_SECRET_FOLDERS = re.compile(r"(/(secret|session)-[0-9a-f]{32})+$")
_SESSION_FOLDER = re.compile(r"/session-[0-9a-f]{32}/")


class Prefix:
    """WSGI middleware that serves an application below a URL prefix.

    A proxy may forward the whole path or strip the prefix first; both work. The prefix is set when
    the program starts and never read from a request, whose headers anybody may write.

    Args:
        app: the application.
        prefix: such as `/user/ada/jobkit`; with or without a slash at its end.
    """

    def __init__(self, app: WSGIApplication, prefix: str) -> None:
        self._app = app
        folder = prefix.strip("/")
        self._prefix = f"/{folder}" if folder else ""

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        """Move the prefix from the request's path to `SCRIPT_NAME`, and call the application."""
        path = environ.get("PATH_INFO", "")
        if path == self._prefix or path.startswith(f"{self._prefix}/"):
            path = path.removeprefix(self._prefix)
        environ["SCRIPT_NAME"] = self._prefix
        environ["PATH_INFO"] = path or "/"
        return self._app(environ, start_response)


def new_secret_folder() -> str:
    """Return a folder name that nobody can guess, and that tells its reader to keep it private."""
    return f"secret-{secrets.token_hex(16)}"


def get_public_root() -> str:
    """Return the path of the application's root without any secret folder, and with a slash at its end."""
    return _SECRET_FOLDERS.sub("", request.script_root) + "/"


def without_secret(address: str) -> str:
    """Return an address from `url_for` without any secret folder, so that it can be passed on."""
    return get_public_root() + address.removeprefix(f"{request.script_root}/")


def new_session_root() -> str:
    """Return another path of the application's root, which no other server can guess.

    A browser sends a cookie to every port of its host, but only below the cookie's path.
    """
    return f"{get_public_root()}session-{secrets.token_hex(16)}/"


def allow_session_folder(app: WSGIApplication) -> WSGIApplication:
    """Return an application that also serves `app` below each `new_session_root`."""

    def serve(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        if _SESSION_FOLDER.match(environ.get("PATH_INFO", "")):
            shift_path_info(environ)
        return app(environ, start_response)

    return serve
