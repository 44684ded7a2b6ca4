"""The program that serves the learner's own board under Jupyter's URL.

`server_extension.py` starts it. It listens on a Unix socket instead of a port, so only Jupyter and this user's
other programs can reach it.
"""

import os
import socket
import sys
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from urllib.parse import quote
from wsgiref.types import StartResponse, WSGIEnvironment

from flask import Flask, request

from exercises.grader.judging.answers import FOLDER
from exercises.migration import migrate_answers
from webui.app import create_app
from webui.course.learner import migrate_cookie_progress
from webui.jupyter import proxy
from webui.jupyter.course_folders import choose_work_folder, find_lessons_folder
from webui.serving.server import serve_in_background
from webui.serving.stopping import interrupt_on_stop_signals


def create_own_board(root: Path, base_url: str, key: str) -> Flask:
    """Create the Flask application for the learner whose lessons are below Jupyter's `root`.

    Requests from guests, who may not run kernels, go to a second application, which is a shared board.
    """
    config: dict[str, object] = {
        "PREFIX": base_url + proxy.NAME,
        "KEY_ADDRESS": base_url + proxy.KEY_PATH,
        "ALLOWED_HOSTS": None,  # Jupyter checks the host name, and its cookie goes to no other host
        "FRAME_ANCESTORS": [],  # only Jupyter's own origin
    }
    app = create_app(config | {"EDITOR_KEY": key})
    learner_app = app.wsgi_app
    guest_app = create_app(config).wsgi_app

    @app.before_request
    def update_folder_settings() -> None:
        # For each page: a class's files can arrive after the board has started.
        if app.config["WORK_FOLDER"] is None or (request.method == "GET" and request.endpoint != "static"):
            work = choose_work_folder(root)
            if app.config["WORK_FOLDER"] != str(work):
                for change in migrate_answers(work / FOLDER):
                    app.logger.warning(change)
            app.config["WORK_FOLDER"] = str(work)
            if (lessons := find_lessons_folder(root)) is not None:
                os.environ[proxy.LESSONS_VARIABLE] = f"{base_url}lab/tree/{quote(lessons)}"
                app.config["LESSONS_FOLDER"] = root / lessons

    app.before_request(migrate_cookie_progress)

    def dispatch_by_role(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        is_learner = environ.get(f"HTTP_{proxy.ROLE_HEADER.upper()}") == proxy.LEARNER
        board = learner_app if is_learner else guest_app
        return board(environ, start_response)

    app.wsgi_app = dispatch_by_role  # type: ignore[method-assign]
    return app


def serve(socket_file: Path) -> None:
    """Serve the board on a Unix socket until Jupyter stops this process, or Jupyter itself is killed."""
    interrupt_on_stop_signals()
    jupyter_pid = os.getppid()
    key = os.environ.pop(proxy.KEY_VARIABLE)  # so that no answer or lesson can print it
    app = create_own_board(Path(os.environ[proxy.ROOT_VARIABLE]), os.environ[proxy.BASE_VARIABLE], key)

    socket_file.unlink(missing_ok=True)  # the proxy restarts a killed board with the same path
    sock = socket.create_server(str(socket_file), family=socket.AF_UNIX)
    with serve_in_background(app, sock), suppress(KeyboardInterrupt):
        while os.getppid() == jupyter_pid:
            time.sleep(0.5)


if __name__ == "__main__":
    serve(Path(sys.argv[1]))
