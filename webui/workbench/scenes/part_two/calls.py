"""Calls the learner's class with part two's features, as far as it has them."""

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
    """The learner's queue. Its `features` are those of the `wanted` ones that it has."""

    def __init__(
        self, session: AnswerSession, clock: ManualClock, policy: RetryPolicy, wanted: Iterable[str]
    ) -> None:
        super().__init__(session, clock, policy)
        self._policy = policy
        self._remote.add("disk", DISK, [])
        self.features = {feature for feature in wanted if self._has(feature)}
        session.begin_output()  # those trials aren't part of the scene
        self._remote.value_of(self._boot([]))

    def request(self, job: NewJob, **options: str) -> str:
        """Submit a job with those of the options that the queue has, and return its id."""
        known = {name: value for name, value in options.items() if name in self.features}
        return self.submit(job, **known)

    def renew(self, job_id: str, token: str, lease_millis: int) -> Lease:
        """Send a heartbeat. Raise `StaleTokenError` if the queue refuses a late one."""
        now = self._clock.now()
        hand_out = self._hand_out(token)
        worker = hand_out.lease.worker_id
        words = f"{worker}: renew {job_id}"
        try:
            record = self.call("renew", job_id, hand_out.token, lease_millis)
        except CallError as problem:
            if hand_out.is_valid(now) or INTERFACE.token_error not in problem.raised:
                raise
            self.calls[-1] = Call(words, "rejected", "ghost")
            raise StaleTokenError(problem.text) from None

        if not hand_out.is_valid(now):
            self.calls.append(Call(words, "ok", "dead"))
            raise CallError(
                "Your `renew` didn't reject the zombie.", f"Worker {worker}'s lease on {job_id} had expired."
            )
        if field_of("renew", record, "token", str) != hand_out.token:
            raise CallError(
                "Your `renew` returned a different token.",
                f"The token must stay the same, because worker {worker} keeps using it.",
            )
        hand_out.lease = replace(hand_out.lease, lease_until=field_of("renew", record, "lease_until", int))
        hand_out.heartbeats += (now,)
        self.calls.append(Call(words, "ok"))
        return hand_out.lease

    def restart(self) -> None:
        """Make a new queue on what has been written to the disk."""
        image = self._remote.value_of(self._remote.call("image", handle="disk"))
        self._result_of("__init__", self._boot(image))
        self.calls.append(Call("JobQueue", "new", "ghost"))

    def _boot(self, image: Any) -> Reply:
        """Execute the file afresh, so that no variable survives, and make the queue."""
        self.session.reload()
        numbers = INTERFACE.policy_args(self._policy)
        self._remote = RemoteQueue(self._ask, self._clock, self.session.answer.source, INTERFACE, numbers)
        self._remote.add("disk", DISK, image)
        return self._remote.make_queue(**{name: SETTINGS[name] for name in SETTINGS if name in self.features})

    def _has(self, feature: str) -> bool:
        """Try a feature on a queue that is thrown away. A signature wouldn't tell: a decorator can hide it."""
        if feature == "renew":
            reply = self._remote.call("renew", "J1", "", 1)
            return reply["kind"] != "missing" and not has_raised(reply, "NotImplementedError")
        if feature in SETTINGS:
            reply = self._remote.make_queue(**{feature: SETTINGS[feature]})
        else:
            reply = self._remote.call("submit", "mail", "", 0, None, **{feature: "Ann"})
        return not lacking(reply.get("message", ""))
