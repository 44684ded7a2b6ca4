"""Another right answer: it doubles by a bit shift, checks bit lengths first, and gets jitter from a hash."""

from hashlib import sha256


class Backoff:
    """How long a job backs off after a failed attempt."""

    def __init__(self, base_millis: int, cap_millis: int) -> None:
        self.base, self.cap = base_millis, cap_millis

    def rest(self, attempt: int) -> int:
        """Return the base doubled for each further attempt, within the cap, without computing a huge number."""
        if self.base == 0:
            return 0
        if self.base.bit_length() + attempt - 1 > self.cap.bit_length():
            return self.cap
        return min(self.base << (attempt - 1), self.cap)

    def full(self, attempt: int, seed: int, job_id: str, generation: int) -> int:
        """Draw a wait from 0 to this attempt's backoff (full jitter)."""
        return self._between(0, self.rest(attempt), (seed, job_id, generation))

    def equal(self, attempt: int, seed: int, job_id: str, generation: int) -> int:
        """Draw a wait from half of this attempt's backoff to all of it (equal jitter)."""
        return self._between(self.rest(attempt) // 2, self.rest(attempt), (seed, job_id, generation))

    def decorrelated(self, previous: int | None, seed: int, job_id: str, generation: int) -> int:
        """Draw a wait from the base to three times the previous wait, within the cap."""
        most = min(self.cap, 3 * (self.base if previous is None else previous))
        return self._between(self.base, max(self.base, most), (seed, job_id, generation))

    @staticmethod
    def _between(least: int, most: int, what: tuple[int, str, int]) -> int:
        chance = int.from_bytes(sha256(repr(what).encode()).digest(), "big")
        return least + chance % (most - least + 1)
