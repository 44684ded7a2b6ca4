"""A Jupyter extension for `jobkit lab`, whose link signs the browser in and redirects to the front page.

Jupyter sets its cookie when it sees the token. The redirect drops the token, so the board never gets it.
JupyterLab's own tab for the board opens the same link, and so does a lesson's link to its task, with a `page`.
A browser that is signed in to Jupyter can run code already, so the redirect adds the key to the board's editor.
A cookie tells the board that this browser is signed in, so that its links can open notebooks.
"""

import os
from urllib.parse import quote, urlsplit

from jupyter_server.base.handlers import JupyterHandler
from jupyter_server.serverapp import ServerApp
from tornado.web import authenticated

from webui.jupyter.proxy import ADDRESS_VARIABLE, SIGN_IN_PATH, SIGNED_IN_VARIABLE
from webui.running_boards import with_key


class _SignInRedirectHandler(JupyterHandler):
    @authenticated
    def get(self) -> None:
        board = os.environ[ADDRESS_VARIABLE].removesuffix("/")
        page = quote(self.get_query_argument("page", ""), safe="/?=&")
        # Cookies ignore ports. So the board gets this one, and each lab needs its own name for it.
        cookie = f"jobkit_signed_in_{urlsplit(board).port}"
        self.set_cookie(cookie, os.environ[SIGNED_IN_VARIABLE], expires_days=30, httponly=True, samesite="Lax")
        self.set_header("Cache-Control", "no-store")
        self.redirect(with_key(f"{board}/{page}"))


def _load_jupyter_server_extension(server: ServerApp) -> None:
    """Register the handler for the sign-in link.

    Jupyter calls a function of this name.
    """
    server.web_app.add_handlers(".*$", [(f"{server.base_url}{SIGN_IN_PATH}", _SignInRedirectHandler)])  # type: ignore[no-untyped-call]


def _jupyter_server_extension_points() -> list[dict[str, str]]:
    """Tell Jupyter that this module is a server extension.

    Jupyter calls a function of this name.
    """
    return [{"module": __name__}]
