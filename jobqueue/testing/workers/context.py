"""Gives a worker the context variables of the test, as a forked worker inherits those that its modules set.

A new thread starts without any. A job that runs inside the test's `with app.app_context():` would then find no
Flask app. attempt.py calls `inherit` first thing in each attempt's thread.
"""

import copy
from contextlib import ExitStack, suppress
from contextvars import Context
from typing import Any


def inherit(context: Context, cleanup: ExitStack) -> None:
    """Copy the test's context variables into the current worker thread.

    Any cleanup that the copies need is registered with `cleanup`.
    """
    for variable, value in context.items():
        if variable.name == "flask.app_ctx":
            variable.set(_copy_flask_app_context(value, cleanup))
        else:
            variable.set(value)


def _copy_flask_app_context(shared: Any, cleanup: ExitStack) -> Any:
    """Return a copy of Flask's app context, to give a worker its own `g` and Flask-SQLAlchemy session."""
    app_context = copy.copy(shared)
    app_context.g = copy.copy(shared.g)
    if (database := shared.app.extensions.get("sqlalchemy")) is not None:
        cleanup.callback(_close_session, database)
    return app_context


def _close_session(database: Any) -> None:
    with suppress(Exception):  # the attempt's connections are closed already
        database.session.remove()
