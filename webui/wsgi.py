"""The API and the live pages for a production server: `gunicorn --threads 32 webui.wsgi:application`.

The environment configures it. JOBKIT_DB and JOBKIT_TOKEN_FILE are required. JOBKIT_PREFIX, and the variables
that `jobkit board --help` names, such as JOBKIT_MAX_ATTEMPTS, are optional.
"""

import os
import threading
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

import click

from webui.app import create_app
from webui.live.health import Health
from webui.live.opening import Rules, open_shared
from webui.live.rule_flags import rule_flags
from webui.live.service import Service
from webui.token_files import read_tokens

_REQUIRED = {
    "JOBKIT_DB": "the queue's address, such as postgresql://user@host/name",
    # Behind a proxy every request comes from this machine, so a board's own tokens would prove nothing.
    "JOBKIT_TOKEN_FILE": "a file with the lines that `jobkit token` prints",
}


def from_environment() -> WSGIApplication:
    """Open the queue that the environment names, and return the application that serves it."""
    for name, meaning in _REQUIRED.items():
        if not os.environ.get(name):
            raise ValueError(f"{name} isn't set; set it to {meaning}")
    url = os.environ["JOBKIT_DB"]
    if url == "memory:":
        raise ValueError("JOBKIT_DB: with memory: each process would have its own queue; name a database")
    access = read_tokens(Path(os.environ["JOBKIT_TOKEN_FILE"]))
    service = Service(open_shared(url, _rules()), access)
    config = {"PREFIX": os.environ.get("JOBKIT_PREFIX", ""), "ALLOWED_HOSTS": None}  # None allows any host name
    app = create_app(config, service)
    return _WithSweeper(app, service.health)


class _WithSweeper:
    """Wraps an application, to start the queue's sweeper thread at each process's first request.

    It can't start sooner: a server may fork after it has loaded the application, and threads don't survive
    that.
    """

    def __init__(self, app: WSGIApplication, health: Health) -> None:
        self._app = app
        self._health = health
        self._lock = threading.Lock()
        self._sweeping_pids: set[int] = set()

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        with self._lock:
            if os.getpid() not in self._sweeping_pids:
                self._sweeping_pids.add(os.getpid())
                self._health.sweep()
                self._health.start()
        return self._app(environ, start_response)


def _rules() -> Rules:
    """Return the queue's rules from the JOBKIT_* environment variables, validated like the flags."""
    # A command that only returns its rules, run without arguments: click then reads the flags' variables.
    command = click.command()(rule_flags(lambda rules: rules))
    try:
        rules: Rules = command.main([], standalone_mode=False)
    except click.ClickException as error:
        raise ValueError(f"in the environment: {error.format_message()}") from None
    return rules


_application = cache(from_environment)


def __getattr__(name: str) -> WSGIApplication:
    """Make `application` when a server asks for it, so that an import alone opens nothing."""
    if name != "application":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return _application()
