"""The message that a broker would carry for one call of a Celery task, such as `send_receipt.delay(17)`.

celery.py creates one for each task that is sent, and gives it to Celery's tracer in each attempt.
"""

from dataclasses import dataclass
from typing import Any

from jobqueue.testing.outside.testbed import Testbed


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
        """The Celery task id, which all retries of this call share."""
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
        """Build the dict that the task sees as `self.request`.

        `deliveries` is the number of attempts so far, including this one.
        """
        options = self.options
        return {
            **{key: options.get(key) for key in ("root_id", "parent_id", "headers", "group_index")},
            "chain": list(options.get("chain") or ()),  # a copy: some versions take the next task out of it
            "callbacks": _wrap_signature_in_list(options.get("link")),
            "errbacks": _wrap_signature_in_list(options.get("link_error")),
            "id": self.task_id,
            "task": self.task.name,
            "group": options.get("group_id"),
            "retries": self.retries,
            "hostname": "crash-test",
            "delivery_info": {"redelivered": deliveries > self.retries + 1},  # a retry is a new message
        }

    def delay_seconds(self, testbed: Testbed) -> float:
        """Return the delay before the message is delivered, from its countdown or its ETA."""
        if countdown := self.options.get("countdown"):
            return float(countdown)
        eta: Any = self.options.get("eta")
        if not hasattr(eta, "timestamp"):
            return 0
        seconds = eta.timestamp() - self.task.app.now().timestamp()
        if testbed.auto:  # the job has read the simulated clock, and Celery reads the real one
            seconds -= testbed.delivery.now() / 1000
        return float(max(0, round(seconds)))


def _wrap_signature_in_list(links: Any) -> Any:
    """Wrap a single Celery signature (a dict) in a list, and return a list or None unchanged."""
    return [links] if isinstance(links, dict) else links
