"""A Jupyter extension for `jobkit lab`, whose link signs the browser in and redirects to the front page.

Jupyter sets its cookie when it sees the token. The redirect drops the token, so the board never gets it.
JupyterLab's own tab for the board opens the same link, and so does a lesson's link to its task, with a `page`.
A browser that is signed in to Jupyter can run code already, so the redirect adds the board's key.
A cookie tells the board that this browser is signed in, so that its links can open notebooks.

Jupyter's base URL is a secret too, which its own error pages would reveal. So it answers nothing outside it.
"""

import os
import re
from pathlib import Path
from urllib.parse import quote, urlsplit

from jupyter_core.paths import jupyter_runtime_dir
from jupyter_server.base.handlers import JupyterHandler
from jupyter_server.serverapp import ServerApp
from tornado.web import RequestHandler, authenticated

from webui.jupyter.proxy import BOARD_LINK_FILE, NAME, SIGN_IN_PATH, SIGNED_IN_VARIABLE
from webui.jupyter.server_extension import add_first_handlers


class _SignInRedirectHandler(JupyterHandler):
    @authenticated
    def get(self) -> None:
        board = Path(jupyter_runtime_dir(), BOARD_LINK_FILE).read_text(encoding="utf-8").removesuffix("/")
        page = quote(self.get_query_argument("page", ""), safe="/?=&")
        # Cookies ignore ports. So the board gets this one, and each lab needs its own name for it.
        cookie = f"jobkit_signed_in_{urlsplit(board).port}"
        self.set_cookie(cookie, os.environ[SIGNED_IN_VARIABLE], expires_days=30, httponly=True, samesite="Lax")
        self.set_header("Cache-Control", "no-store")
        self.redirect(f"{board}/{page}")


class _OutsideHandler(RequestHandler):
    def prepare(self) -> None:
        """Respond with 404 and what to do, because a tab from before a restart has another base URL."""
        advice = "Not found. If you've restarted jobkit, open the new link that it printed in your terminal."
        # After a 404 for its files, such a tab would report in an endless loop that the lessons are missing.
        asks_for_files = re.match(r"/secret-\w+/api/contents", self.request.path)
        self.set_status(410 if asks_for_files else 404)
        is_page = "text/html" in self.request.headers.get("Accept", "")
        self.finish(advice if is_page else {"message": advice})  # JupyterLab shows the message in its dialogs

    def check_xsrf_cookie(self) -> None:
        """Check nothing, because nothing is done."""


def _load_jupyter_server_extension(server: ServerApp) -> None:
    """Register the handlers.

    Jupyter calls a function of this name.
    """
    base = re.escape(server.base_url)
    handlers = [
        (f"(?!{base}).*", _OutsideHandler),
        # The second is the launcher's tile, which would start a shared board with the base URL as an argument.
        (f"{base}(?:{SIGN_IN_PATH}|{NAME}(?:/.*)?)", _SignInRedirectHandler),
    ]
    add_first_handlers(server, handlers)


def _jupyter_server_extension_points() -> list[dict[str, str]]:
    """Tell Jupyter that this module is a server extension.

    Jupyter calls a function of this name.
    """
    return [{"module": __name__}]
