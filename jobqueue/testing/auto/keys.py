"""Detects an idempotency key that is used for two different requests.

A receiver acts only on the first request with a key, so the second one would be lost. The hooks for HTTP and
AWS, and verdict/fake_effects.py, pass the keys that they see through a `FirstUses`.
"""

from collections.abc import Hashable
from typing import NamedTuple

from jobqueue.testing.outside.testbed import Testbed


class _KeyUse(NamedTuple):
    """A request that was sent with an idempotency key, and its description for a report."""

    request: object
    words: str


class FirstUses:
    """Remembers the first request sent with each idempotency key in one run, to detect reuse."""

    def __init__(self) -> None:
        self._first: dict[Hashable, _KeyUse] = {}

    def conflict(self, receiver: Hashable, key: str, request: object, words: str) -> str:
        """Record a request, and return an error message if its key was already used for a different request.

        Return "" if there is no conflict. `words` describes the request in that message.
        """
        first = self._first.setdefault((receiver, key), _KeyUse(request, words))
        if first.request == request:
            return ""
        return (
            f"The idempotency key {key!r} is used for two different requests: {first.words}, and {words}. The "
            "receiving service will reject or ignore the second request. Give each request its own key, and "
            "send the same content in every attempt."
        )


def warn_of_possible_reuse(testbed: Testbed, receiver: str, name: str, conflict: str) -> bool:
    """Warn that two different requests used the same value, which may or may not be an idempotency key.

    An example is a `client_token`, which can also be a credential.

    Returns:
        Whether to count that request as an effect of its own. That's so if a run without faults reuses the
        value too, as it would a credential. Otherwise the request is taken for a retry of the first one.
    """
    testbed.findings.warn(
        f'{conflict} If {name} isn\'t an idempotency key, pass ignore=["{name}"].', about=f"{receiver} {name}"
    )
    credentials = testbed.per_search("keys that are reused without a fault", set[tuple[str, str]])
    if not testbed.has_faults:
        credentials.add((receiver, name))
    return (receiver, name) in credentials
