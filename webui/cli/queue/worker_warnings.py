"""Makes sure that the library's warnings and tracebacks reach a worker's terminal.

The user's handlers often configure Python's logging when they're imported. `dictConfig`, which Django's
`LOGGING` uses, disables the loggers that it doesn't name, or sends them to a file. A failing job would then
leave no trace in the worker's output. Adding a log handler doesn't help, because a disabled logger calls none.
So `ensure_warnings_are_printed` changes the class of the library's loggers.
"""

import logging
import sys
from collections.abc import Iterator

from webui.cli.queue.backlog import format_timestamp, print_log_line
from webui.cli.terminal import EscapingFormatter


def ensure_warnings_are_printed() -> None:
    """Make the existing `jobqueue` loggers print their warnings, however logging is configured.

    Call this again after new loggers have been created.
    """
    for name, logger in list(logging.root.manager.loggerDict.items()):
        is_ours = name.partition(".")[0] == "jobqueue"
        if is_ours and type(logger) is logging.Logger:  # not a placeholder, and not changed already
            logger.__class__ = _WarningLogger  # in place, because its module already holds this object


class _WarningLogger(logging.Logger):
    """A logger that always prints warnings.

    The application's log handlers still get only the records that its configuration allows.
    """

    def isEnabledFor(self, level: int) -> bool:  # noqa: N802 - the standard library's name
        return level >= logging.WARNING or super().isEnabledFor(level)

    def handle(self, record: logging.LogRecord) -> None:
        """Pass a record to the application's log handlers, and print a warning that none of them prints."""
        is_wanted_by_application = super().isEnabledFor(record.levelno)
        handlers = list(self._list_emitting_handlers(record)) if is_wanted_by_application else []
        if handlers:
            super().handle(record)

        is_printed = any(getattr(handler, "stream", None) in (sys.stdout, sys.stderr) for handler in handlers)
        if record.levelno >= logging.WARNING and not is_printed:
            print_log_line(f"{format_timestamp()} {EscapingFormatter().format(record)}", sys.stderr)

    def _list_emitting_handlers(self, record: logging.LogRecord) -> Iterator[logging.Handler]:
        """Yield the handlers of this logger and its ancestors that would emit the record."""
        logger: logging.Logger | None = self
        while logger is not None:
            for handler in logger.handlers:
                if handler.level <= record.levelno and handler.filter(record):
                    yield handler
            logger = logger.parent if logger.propagate else None
