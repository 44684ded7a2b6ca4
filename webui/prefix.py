"""Lets the application run below a path of a larger site, as it does behind JupyterHub's proxy."""

from collections.abc import Iterable
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment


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
