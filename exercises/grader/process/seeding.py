"""Seeds the random values in a learner's code, so that the same seed always gives the same grade."""

import os
import random
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

_SOURCE = random.Random()  # noqa: S311  nothing in an answer's process is a secret
_SEED = random.Random.seed


def seed_randomness(seed: str) -> None:
    """Seed `random`, and replace the system's entropy source with a seeded one.

    That also covers `secrets`, `uuid4` and a new `Random()`.

    This runs in the answer's process, and lasts as long as that process.
    """
    _SEED(_SOURCE, seed)
    os.urandom = _SOURCE.randbytes
    vars(random)["_urandom"] = _SOURCE.randbytes  # `random` imported it under this name
    random.Random.seed = _seed_reproducibly  # type: ignore[method-assign]
    random.seed = vars(random)["_inst"].seed  # it was bound to the old method
    random.seed()


@contextmanager
def seed_temporarily(seed: str) -> Iterator[None]:
    """Apply `seed_randomness` only during a `with` block."""
    with ExitStack() as undo:
        for owner, name in ((os, "urandom"), (random, "_urandom"), (random.Random, "seed"), (random, "seed")):
            undo.callback(setattr, owner, name, getattr(owner, name))
        undo.callback(random.setstate, random.getstate())
        seed_randomness(seed)
        yield


def save_random_state() -> Callable[[], None]:
    """Save the state of the seeded random generators, and return a function that restores it."""
    entropy_state = _SOURCE.getstate()
    module_state = random.getstate()

    def restore_random_state() -> None:
        _SOURCE.setstate(entropy_state)
        random.setstate(module_state)

    return restore_random_state


def _seed_reproducibly(self: random.Random, a: Any = None, version: int = 2) -> None:
    """Seed a generator as `Random.seed` does, but take a missing seed from the seeded entropy source."""
    _SEED(self, _SOURCE.getrandbits(128) if a is None else a, version)
