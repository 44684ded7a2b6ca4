"""The lesson's fake bank."""


class Bank:
    """A fake bank that charges cards.

    It ignores a charge whose idempotency key it has seen before.
    """

    def __init__(self) -> None:
        self.charges: list[tuple[int, object]] = []  # each with its order and its key
        self._forgotten = 0  # how many of the charges are too old for their keys to count

    def charge(self, order: int, key: object = None) -> None:
        """Charge the card for an order."""
        known_keys = [used for _order, used in self.charges[self._forgotten :]]
        if key is None or key not in known_keys:
            self.charges.append((order, key))

    def forget_keys(self) -> None:
        """Simulate the expiry of all idempotency keys seen so far.

        The charges themselves are kept.
        """
        self._forgotten = len(self.charges)
