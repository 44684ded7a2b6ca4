"""A Flask application without pages, so that a lesson's kernel needn't import all of the board."""

import mimetypes
from collections.abc import Mapping
from typing import Any

from flask import Flask

from jobqueue.display.times import duration
from jobqueue.installation import is_for_powershell, lab_command, plain_commands, program
from webui.middleware.compression import compress
from webui.middleware.prefix import Prefix, allow_session_folder
from webui.middleware.security import install_guards

# Python takes file types from the Windows registry, where a program may have made .js text/plain. A browser
# rejects a script or a style sheet of the wrong type.
_STATIC_TYPES = {
    ".js": "text/javascript",
    ".mjs": "text/javascript",
    ".css": "text/css",
    ".svg": "image/svg+xml",
    ".woff2": "font/woff2",
}

DEFAULTS: dict[str, Any] = {
    # Notebooks show the board in a frame: Jupyter's, and VS Code's, whose windows have their own schemes.
    "FRAME_ANCESTORS": ["http://127.0.0.1:*", "http://localhost:*", "vscode-webview:", "vscode-file:"],
    "MAX_CONTENT_LENGTH": 64 * 1024,  # bytes of one form
    "WORK_FOLDER": None,  # the folder that holds the learner's answers/; None to run no learner code
    "BOARD_ID": "",  # if this server has a secret folder (`key_gate.py`): a public name for this start
    "HAS_KEY": False,  # whether this is the application below that folder
    "EDITOR_KEY": "",  # below Jupyter's address: the secret that a page needs to read and save the answer
    "KEY_ADDRESS": "",  # likewise: where a page asks for that secret
    "LESSONS_FOLDER": None,  # likewise: the folder of the notebooks, which can lack those of the exercises
    "PREFIX": "",  # the folder that a proxy gives us in a larger site, such as /user/ada/jobkit
    "ALLOWED_HOSTS": ("127.0.0.1", "localhost", "::1"),  # the accepted host names; None for all
}


def create_bare_app(config: Mapping[str, Any] | None) -> Flask:
    """Return an application with the templates, the static files and the guards, but without pages."""
    for suffix, mime_type in _STATIC_TYPES.items():
        mimetypes.add_type(mime_type, suffix)
    app = Flask("webui")
    app.config.update(DEFAULTS)
    app.config.update(config or {})
    app.jinja_options = {"trim_blocks": True, "lstrip_blocks": True}
    app.add_template_filter(duration)
    app.add_template_global(lambda: program("jobkit", app.config["WORK_FOLDER"]), "jobkit")
    app.add_template_global(lab_command)
    app.add_template_global(is_for_powershell)
    if app.config["WORK_FOLDER"] is None:  # a shared board's visitors have their own installations
        app.wsgi_app = plain_commands()(app.wsgi_app)  # type: ignore[method-assign]
    install_guards(app)
    app.after_request(compress)
    app.wsgi_app = allow_session_folder(app.wsgi_app)  # type: ignore[assignment]
    if app.config["PREFIX"]:
        app.wsgi_app = Prefix(app.wsgi_app, app.config["PREFIX"])  # type: ignore[method-assign]
    return app
