"""Calls the learner's class with those of part two's features that it implements."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from exercises.grader.running import AnswerSession
from exercises.harness.queues.grown_queue import DISK, lacking
from jobqueue import Lease, ManualClock, RetryPolicy, StaleTokenError
from webui.picture.controls import NewJob
from webui.workbench.scenes.answer_calls import (
    TOKEN_ERROR,
    AnswerCalls,
    CallError,
    LoggedCall,
    read_record_field,
)
from webui.workbench.scenes.remote_queue import RemoteQueue, Reply, has_raised

CYCLE = "HHHNNL"
SETTINGS = {"cycle": CYCLE, "jitter": True, "store": {"handle": "disk"}}  # of the constructor
FEATURES = ("renew", "cycle", "tenant", "jitter", "request_key", "store")


class PartTwoCalls(AnswerCalls):
    """A proxy for the learner's queue in part two.

    `features` has the `wanted` features that the queue implements.
    """

    def __init__(
        self, session: AnswerSession, clock: ManualClock, policy: RetryPolicy, wanted: Iterable[str]
    ) -> None:
        super().__init__(session, clock, policy)
        self._policy = policy
        self._remote.add("disk", DISK, [])
        self.features = {feature for feature in wanted if self._has_feature(feature)}
        session.begin_output()  # the output of the feature tests isn't part of the scene
        self._remote.unpack_reply(self._reload_and_create_queue([]))

    def submit_with_supported_options(self, job: NewJob, **options: str) -> str:
        """Submit a job, and return its id.

        Options that the learner's queue doesn't implement are dropped.
        """
        known = {name: value for name, value in options.items() if name in self.features}
        return self.submit(job, **known)

    def renew(self, job_id: str, token: str, lease_millis: int) -> Lease:
        """Send a heartbeat. Raise `StaleTokenError` if the queue rejects it as late."""
        now = self._clock.now()
        delivery = self._get_delivery(token)
        worker = delivery.lease.worker_id
        label = f"{worker}: renew {job_id}"
        try:
            record = self.call("renew", job_id, delivery.token, lease_millis)
        except CallError as problem:
            if delivery.is_valid(now) or TOKEN_ERROR not in problem.raised:
                raise
            self.calls[-1] = LoggedCall(label, "rejected", "ghost")
            raise StaleTokenError(problem.text) from None

        if not delivery.is_valid(now):
            self.calls.append(LoggedCall(label, "ok", "dead"))
            raise CallError(
                "Your `renew` didn't reject the zombie.", f"Worker {worker}'s lease on {job_id} had expired."
            )
        if read_record_field("renew", record, "token", str) != delivery.token:
            raise CallError(
                "Your `renew` returned a different token.",
                f"The token must stay the same, because worker {worker} keeps using it.",
            )
        delivery.lease = replace(
            delivery.lease, lease_until=read_record_field("renew", record, "lease_until", int)
        )
        delivery.heartbeats += (now,)
        self.calls.append(LoggedCall(label, "ok"))
        return delivery.lease

    def restart(self) -> None:
        """Replace the queue with a new one that has only the data on the simulated disk."""
        image = self._remote.unpack_reply(self._remote.call("image", handle="disk"))
        self._unpack_reply("__init__", self._reload_and_create_queue(image))
        self.calls.append(LoggedCall("JobQueue", "new", "ghost"))

    def _reload_and_create_queue(self, image: Any) -> Reply:
        """Reload the answer so that no variable survives, and create a queue on this disk image."""
        self.session.reload()
        self._remote = RemoteQueue(self._send_command, self._clock, self.session.answer.source, self._policy)
        self._remote.add("disk", DISK, image)
        return self._remote.make_queue(**{name: SETTINGS[name] for name in SETTINGS if name in self.features})

    def _has_feature(self, feature: str) -> bool:
        """Return whether the learner's queue implements a feature, by trying it on a throwaway queue.

        Inspecting the signature wouldn't work, because a decorator can hide it.
        """
        if feature == "renew":
            reply = self._remote.call("renew", "J1", "", 1)
            return reply["kind"] != "missing" and not has_raised(reply, "NotImplementedError")
        if feature in SETTINGS:
            reply = self._remote.make_queue(**{feature: SETTINGS[feature]})
        else:
            reply = self._remote.call("submit", "mail", "", 0, None, **{feature: "Ann"})
        return not lacking(reply.get("message", ""))
