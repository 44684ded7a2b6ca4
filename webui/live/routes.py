"""The blueprint of the live pages, with all its routes, for `app.py`. Importing a module adds its routes."""

from webui.live import actions, bulk_redrive, pages, stream  # noqa: F401 - imported for their routes
from webui.live.access import live

__all__ = ["live"]
