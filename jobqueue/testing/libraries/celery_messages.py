"""A Celery message: what a broker would carry for one call of a task, such as `send_receipt.delay(17)`.

celery.py creates one for each task that is sent, and gives it to Celery's tracer in each attempt.
"""

from dataclasses import dataclass
from typing import Any

from jobqueue.testing.outside.world import World


@dataclass(frozen=True, slots=True)
class Message:
    """A task with its arguments and options.

    Attributes:
        task: Celery's `Task`.
        options: those of `apply_async`. It always has "task_id", and can have others such as "countdown".
    """

    task: Any
    args: Any
    kwargs: Any
    options: dict[str, Any]

    @property
    def task_id(self) -> Any:
        """The id that all retries of this call share."""
        return self.options["task_id"]

    @property
    def retries(self) -> Any:
        """How often the task has retried itself before this message."""
        return self.options.get("retries", 0)

    @property
    def has_next_task(self) -> bool:
        """Whether Celery sends another task when this one succeeds."""
        return bool(self.options.get("chain") or self.options.get("link"))

    def request(self, deliveries: int) -> dict[str, Any]:
        """Return what the task sees as `self.request`. `deliveries` counts the attempts, this one included."""
        options = self.options
        return {
            **{key: options.get(key) for key in ("root_id", "parent_id", "headers", "group_index")},
            "chain": list(options.get("chain") or ()),  # a copy: some versions take the next task out of it
            "callbacks": _as_list(options.get("link")),
            "errbacks": _as_list(options.get("link_error")),
            "id": self.task_id,
            "task": self.task.name,
            "group": options.get("group_id"),
            "retries": self.retries,
            "hostname": "crash-test",
            "delivery_info": {"redelivered": deliveries > self.retries + 1},  # a retry is a new message
        }

    def delay_seconds(self, world: World) -> float:
        """Return how long the message waits before its delivery, from its countdown or its ETA."""
        if countdown := self.options.get("countdown"):
            return float(countdown)
        eta: Any = self.options.get("eta")
        if not hasattr(eta, "timestamp"):
            return 0
        seconds = eta.timestamp() - self.task.app.now().timestamp()
        if world.auto:  # the job has read the story's clock, and Celery reads the real one
            seconds -= world.delivery.now() / 1000
        return float(max(0, round(seconds)))


def _as_list(links: Any) -> Any:
    """Put a single signature, which is a dict, into a list. A list or None stays as it is."""
    return [links] if isinstance(links, dict) else links
