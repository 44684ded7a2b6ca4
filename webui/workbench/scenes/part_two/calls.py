"""Calls the learner's class with those of part two's features that it implements."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from exercises.grader.judging.answer_session import AnswerSession
from exercises.harness.queues.grown_queue import DISK, lacking
from exercises.playback.remote_queue import RemoteQueue, Reply, has_raised
from jobqueue import Lease, ManualClock, RetryPolicy, StaleTokenError
from webui.front.options import NewJob
from webui.workbench.scenes.answer_calls import INTERFACE, AnswerCalls, Call, CallError, field_of

CYCLE = "HHHNNL"
SETTINGS = {"cycle": CYCLE, "jitter": True, "store": {"handle": "disk"}}  # of the constructor
FEATURES = ("renew", "cycle", "tenant", "jitter", "request_key", "store")


class GrownCalls(AnswerCalls):
    """A proxy for the learner's queue in part two.

    `features` has the `wanted` features that the queue implements.
    """

    def __init__(
        self, session: AnswerSession, clock: ManualClock, policy: RetryPolicy, wanted: Iterable[str]
    ) -> None:
        super().__init__(session, clock, policy)
        self._policy = policy
        self._remote.add("disk", DISK, [])
        self.features = {feature for feature in wanted if self._has(feature)}
        session.begin_output()  # the output of the feature tests isn't part of the scene
        self._remote.value_of(self._boot([]))

    def request(self, job: NewJob, **options: str) -> str:
        """Submit a job, and return its id.

        Options that the learner's queue doesn't implement are dropped.
        """
        known = {name: value for name, value in options.items() if name in self.features}
        return self.submit(job, **known)

    def renew(self, job_id: str, token: str, lease_millis: int) -> Lease:
        """Send a heartbeat. Raise `StaleTokenError` if the queue rejects it as late."""
        now = self._clock.now()
        delivery = self._hand_out(token)
        worker = delivery.lease.worker_id
        label = f"{worker}: renew {job_id}"
        try:
            record = self.call("renew", job_id, delivery.token, lease_millis)
        except CallError as problem:
            if delivery.is_valid(now) or INTERFACE.token_error not in problem.raised:
                raise
            self.calls[-1] = Call(label, "rejected", "ghost")
            raise StaleTokenError(problem.text) from None

        if not delivery.is_valid(now):
            self.calls.append(Call(label, "ok", "dead"))
            raise CallError(
                "Your `renew` didn't reject the zombie.", f"Worker {worker}'s lease on {job_id} had expired."
            )
        if field_of("renew", record, "token", str) != delivery.token:
            raise CallError(
                "Your `renew` returned a different token.",
                f"The token must stay the same, because worker {worker} keeps using it.",
            )
        delivery.lease = replace(delivery.lease, lease_until=field_of("renew", record, "lease_until", int))
        delivery.heartbeats += (now,)
        self.calls.append(Call(label, "ok"))
        return delivery.lease

    def restart(self) -> None:
        """Replace the queue with a new one that has only the data on the simulated disk."""
        image = self._remote.value_of(self._remote.call("image", handle="disk"))
        self._result_of("__init__", self._boot(image))
        self.calls.append(Call("JobQueue", "new", "ghost"))

    def _boot(self, image: Any) -> Reply:
        """Reload the answer so that no variable survives, and create a queue on this disk image."""
        self.session.reload()
        numbers = INTERFACE.policy_args(self._policy)
        self._remote = RemoteQueue(self._ask, self._clock, self.session.answer.source, INTERFACE, numbers)
        self._remote.add("disk", DISK, image)
        return self._remote.make_queue(**{name: SETTINGS[name] for name in SETTINGS if name in self.features})

    def _has(self, feature: str) -> bool:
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
