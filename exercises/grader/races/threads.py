"""The threads that the scheduler starts: Python's own, or in a browser those of `stacks.py`."""

from typing import TYPE_CHECKING

from exercises.grader import IN_BROWSER

if IN_BROWSER and not TYPE_CHECKING:
    from exercises.grader.races.stacks import allocate_lock, get_ident, start_new_thread
else:
    from _thread import allocate_lock, get_ident, start_new_thread

__all__ = ["allocate_lock", "get_ident", "start_new_thread"]
