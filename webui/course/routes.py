"""The course's blueprint, with all its routes, for `app.py`. Importing a module adds its routes."""

from webui.course import home, lists, posts, review  # noqa: F401 - imported for their routes
from webui.course.blueprint import course

__all__ = ["course"]
