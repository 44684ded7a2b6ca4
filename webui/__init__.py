"""The board, the live pages, the HTTP API and the `jobkit` command. `create_app` returns the site.

Flask is imported when `create_app` is first used, because most commands don't need it.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from webui.app import DEFAULTS, create_app
else:

    def __getattr__(name: str) -> object:
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module("webui.app"), name)


__all__ = ["DEFAULTS", "create_app"]
