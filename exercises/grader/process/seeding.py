"""Makes an answer's random values follow from the run's seed, so that one seed gives one grade."""

import os
import random
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

_SOURCE = random.Random()  # noqa: S311  nothing in an answer's process is a secret
_SEED = random.Random.seed


def seed_randomness(seed: str) -> None:
    """Seed `random`, and replace the system's entropy, which `secrets`, `uuid4` and a new `Random()` draw on.

    This runs in the answer's process, and lasts as long as that process.
    """
    _SEED(_SOURCE, seed)
    os.urandom = _SOURCE.randbytes
    vars(random)["_urandom"] = _SOURCE.randbytes  # `random` imported it under this name
    random.Random.seed = _seed  # type: ignore[method-assign]
    random.seed = vars(random)["_inst"].seed  # it was bound to the old method
    random.seed()


@contextmanager
def seeded(seed: str) -> Iterator[None]:
    """Apply `seed_randomness` only during a `with` block."""
    with ExitStack() as undo:
        for owner, name in ((os, "urandom"), (random, "_urandom"), (random.Random, "seed"), (random, "seed")):
            undo.callback(setattr, owner, name, getattr(owner, name))
        undo.callback(random.setstate, random.getstate())
        seed_randomness(seed)
        yield


def bookmark() -> Callable[[], None]:
    """Return a function that makes the seeded values go on from where they are now."""
    of_the_system = _SOURCE.getstate()
    of_the_module = random.getstate()

    def go_on() -> None:
        _SOURCE.setstate(of_the_system)
        random.setstate(of_the_module)

    return go_on


def _seed(self: random.Random, a: Any = None, version: int = 2) -> None:
    """Stand in for `Random.seed`: without a seed, draw one from ours and not from the system."""
    _SEED(self, _SOURCE.getrandbits(128) if a is None else a, version)
