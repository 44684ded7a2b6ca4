"""A Jupyter server extension that serves the learner's own board under Jupyter's URL, as in a JupyterHub.

Installing the kit enables it; see `enable.json`. Without it, that address has the shared board of `proxy.py`.

That board runs the learner's files, but jupyter-server-proxy checks no XSRF token, and asks no `Authorizer`:

- Only a user with the right to run kernels reaches it. Any other is a *guest*, and gets a shared board.
- Its editor needs a key as well, which only a POST can get, through all of Jupyter's own checks.
"""

import atexit
import os
import re
import secrets
import shutil
import sys
import tempfile
from pathlib import Path
from typing import Any

from jupyter_core.utils import ensure_async
from jupyter_server.auth.decorator import authorized
from jupyter_server.base.handlers import APIHandler, JupyterHandler
from jupyter_server.serverapp import ServerApp
from packaging.version import Version
from tornado.web import authenticated

from exercises.system.files import SHORT_FOLDER
from webui.jupyter import proxy
from webui.jupyter.kernels import LessonKernelSpec
from webui.jupyter.lab_settings import EXTENSIONS, prepend_to_search_path

_MIN_PROXY_VERSION = Version("4.6")
_KERNEL_PERMISSION = ("execute", "kernels")
_POLLING_ELEMENTS = {"i#ticker", "i#watcher"}  # htmx's names for the elements that poll the board


class _EditorKeyHandler(APIHandler):
    _track_activity = False

    def initialize(self, key: str) -> None:
        self._key = key

    @authenticated
    @authorized(*_KERNEL_PERMISSION)  # type: ignore[untyped-decorator]
    def post(self) -> None:
        self.set_header("Cache-Control", "no-store")
        self.finish({"key": self._key})


class _RoleHeaderHandler(JupyterHandler):
    """Adds a header that tells the board whether the signed-in user is the learner or a guest."""

    _editor_key = ""

    async def prepare(self, *args: Any, **options: Any) -> None:
        # A hub logs the headers of a request that has failed, so only the forwarded copy gets the key.
        self._editor_key = self.request.headers.pop("Editor-Key", self._editor_key)
        await super().prepare(*args, **options)
        user = self.current_user
        is_learner = user and await ensure_async(self.authorizer.is_authorized(self, user, *_KERNEL_PERMISSION))
        self.request.headers[proxy.ROLE_HEADER] = proxy.LEARNER if is_learner else "guest"
        if is_learner and self.request.path.endswith("/build"):
            _ = self.xsrf_token  # sets Jupyter's cookie, for a browser that has seen none of Jupyter's pages

    def proxy_request_headers(self) -> Any:
        headers = super().proxy_request_headers()  # type: ignore[misc]  # the proxy's handler returns a copy
        headers["Editor-Key"] = self._editor_key
        return headers


def _is_user_activity(handler: JupyterHandler) -> bool:
    """Return whether a person caused the request, rather than a page's automatic polling.

    A page that is left open mustn't keep an idle server alive.
    """
    return handler.request.headers.get("HX-Source") not in _POLLING_ELEMENTS


def _build_board_handler(key: str) -> tuple[type, dict[str, Any]]:
    """Return the Tornado handler class that starts `own_board.py` and forwards to it, and its arguments."""
    from jupyter_server_proxy.config import ServerProcess  # type: ignore[import-untyped]  # noqa: PLC0415 - an extra

    environment = {proxy.KEY_VARIABLE: key}
    if os.environ.get("PYTHONPATH"):  # it can have somebody else's webui.py, so the kit goes first
        search_path = prepend_to_search_path(Path(__file__).parents[2], "PYTHONPATH")
        environment["PYTHONPATH"] = search_path.replace("{", "{{").replace("}", "}}")  # the proxy formats it
    settings = proxy.server() | {
        "command": [sys.executable, "-P", "-m", "webui.jupyter.own_board", "{unix_socket}"],
        "unix_socket": True,  # in a folder that only this user can enter
        "environment": environment,
        "update_last_activity": _is_user_activity,
    }
    handler, arguments = ServerProcess(name=proxy.NAME, **settings).make_proxy_handler()
    return type("OwnBoardHandler", (_RoleHeaderHandler, handler), {}), arguments


def _forward_to_kernels(server: ServerApp, folder: str) -> None:
    """Serve the boards of the kernels' own queues from Unix sockets in a private folder.

    Another user could take a kernel's port when it ends, and the proxy would then send them Jupyter's cookie.
    """
    from jupyter_server_proxy.handlers import LocalProxyHandler  # type: ignore[import-untyped]  # noqa: PLC0415 - an extra

    class KernelHandler(LocalProxyHandler):  # type: ignore[misc]
        def proxy(self, number: str, path: str) -> Any:
            self.unix_socket = str(Path(folder, number))
            self.proxy_base = f"{proxy.KERNELS_PATH}/{number}"
            return super().proxy(0, path)

    pattern = rf"{re.escape(server.base_url)}{proxy.KERNELS_PATH}/(\d+)(/.*)"
    add_first_handlers(server, [(pattern, KernelHandler, {"absolute_url": True})])


def add_first_handlers(server: ServerApp, handlers: list[Any]) -> None:
    """Add handlers to Jupyter that come before all others, such as the shared board's."""
    server.web_app.add_handlers(".*$", handlers)  # type: ignore[no-untyped-call]
    rules = server.web_app.default_router.rules
    rules.insert(0, rules.pop(-2))  # Tornado has put them last but one


def _link_jupyter_server_extension(server: ServerApp) -> None:
    """Decide whether this Jupyter server will serve the learner's own board, and those of the kernels.

    Jupyter calls a function of this name before it loads extensions.
    """
    for variable in proxy.ROOT_VARIABLE, proxy.SOCKETS_VARIABLE:
        os.environ.pop(variable, None)  # a terminal of another Jupyter can have started this one
    proxy_extension = server.extension_manager.extensions.get("jupyter_server_proxy")
    # On Windows, asyncio has no Unix sockets.
    if os.name != "posix" or not proxy_extension or not proxy_extension.enabled:
        return
    if Version(proxy_extension.version) < _MIN_PROXY_VERSION:
        message = "jobkit's editor is off: it needs jupyter-server-proxy %s or newer, and found %s."
        server.log.warning(message, _MIN_PROXY_VERSION, proxy_extension.version)
        return
    os.environ[proxy.SOCKETS_VARIABLE] = tempfile.mkdtemp(prefix="jobkit-", dir=SHORT_FOLDER)
    atexit.register(shutil.rmtree, os.environ[proxy.SOCKETS_VARIABLE], ignore_errors=True)
    if proxy.ADDRESS_VARIABLE in os.environ:  # there is a board already, as under `jobkit lab`
        return
    os.environ[proxy.ROOT_VARIABLE] = server.root_dir
    for lab in server.extension_manager.extension_apps.get("jupyterlab", ()):
        lab.extra_labextensions_path = [*lab.extra_labextensions_path, str(EXTENSIONS)]


def _load_jupyter_server_extension(server: ServerApp) -> None:
    """Register the handlers for the board, for its editor's key, and for the kernels' boards.

    Jupyter calls a function of this name.
    """
    server.kernel_spec_manager.kernel_spec_class = LessonKernelSpec  # type: ignore[union-attr]
    if folder := os.environ.get(proxy.SOCKETS_VARIABLE):
        _forward_to_kernels(server, folder)
    if not os.environ.pop(proxy.ROOT_VARIABLE, ""):
        return
    key = secrets.token_urlsafe(32)
    handlers = [
        (f"{server.base_url}{proxy.KEY_PATH}", _EditorKeyHandler, {"key": key}),
        (f"{server.base_url}{proxy.NAME}/(.*)", *_build_board_handler(key)),
    ]
    add_first_handlers(server, handlers)

    # For the board and the kernels. A hub has set both values by now.
    os.environ[proxy.ROOT_VARIABLE] = server.root_dir
    os.environ[proxy.BASE_VARIABLE] = server.base_url


def _jupyter_server_extension_points() -> list[dict[str, str]]:
    """Tell Jupyter that this module is a server extension.

    Jupyter calls a function of this name.
    """
    return [{"module": __name__}]
