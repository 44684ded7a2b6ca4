"""The stream of server-sent events that tells an open live page when to load itself again.

A message that begins with "data:" makes the page refresh; its content doesn't matter. One that begins with ":"
is a comment, which `static/js/live.js` never sees.
"""

from collections.abc import Iterator

from flask import Response

from jobqueue import StoreError
from webui.api.calls import get_service
from webui.live.access import live
from webui.live.service import Service
from webui.middleware.failures import render_error_page

KEEP_ALIVE_TICKS = 5
"""Ticks without a change before the stream sends a keep-alive. Only a write detects a closed tab."""


@live.get("/stream")
def stream() -> Response:
    """Send a server-sent event to the page whenever the queue changes.

    Each stream takes a thread, so their number is limited; pages without a stream poll now and then instead.
    """
    shared = get_service()
    if not shared.streams.try_acquire():
        response = render_error_page(
            503, "Too many live connections", "The board can't open another stream. Poll instead."
        )
        response.headers["Retry-After"] = "5"
        return response
    response = Response(_generate_events(shared), mimetype="text/event-stream")
    response.headers["X-Accel-Buffering"] = "no"  # or nginx holds the events back
    # Not in the generator's `finally`: that never runs if the generator is never started.
    response.call_on_close(shared.streams.release)
    return response


def _generate_events(shared: Service) -> Iterator[str]:
    """Check the queue at regular intervals until the server stops, and yield a message for each change."""
    yield ": welcome\n\n"
    previous = None
    quiet_ticks = 0
    while not shared.health.wait_for_stop(
        shared.tick_seconds
    ):  # it sleeps, and returns True once the server stops
        try:
            snapshot = shared.snapshots.current()
        except StoreError:  # the page's own request fails too, and it then says that its numbers are old
            yield ": no answer\n\n" if previous is None else "data: outage\n\n"
            previous = None
            continue
        quiet_ticks += 1
        # The first snapshot counts as a change: something can have happened since the page was made.
        if previous is None or not snapshot.renders_same_page(previous):
            quiet_ticks = 0
            yield f"data: {snapshot.stats.at}\n\n"
        elif quiet_ticks >= KEEP_ALIVE_TICKS:
            quiet_ticks = 0
            # A worker's "last seen" grows older even if nothing else changes.
            yield "data: workers\n\n" if shared.workers.get_recent_workers() else ": nothing new\n\n"
        previous = snapshot
