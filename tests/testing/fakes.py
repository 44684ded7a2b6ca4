"""The outside world of the jobs under test."""

import asyncio


class Bank:
    def __init__(self):
        self.charges, self.keys = [], set()

    def charge(self, order, amount=100, key=None):
        if key is None or key not in self.keys:
            self.keys.add(key)
            self.charges.append((order, amount))
        return f"ch_{order}"

    def refund(self, order):
        self.charges = [charge for charge in self.charges if charge[0] != order]

    def has(self, order):
        return any(charged == order for charged, _ in self.charges)

    @property
    def total(self):
        return sum(amount for _, amount in self.charges)


class AsyncBank(Bank):
    async def charge(self, order, amount=100, key=None):
        await asyncio.sleep(0)
        return super().charge(order, amount, key)


class Cache:
    """Like Redis: values, and locks that expire."""

    def __init__(self, now=lambda: 0):
        self.values, self.until, self.now = {}, {}, now

    def get(self, key):
        return self.values.get(key)

    def set(self, key, value):
        self.values[key] = value

    def set_if_newer(self, key, value):
        self.values[key] = max(value, self.values.get(key, value))

    def lock(self, key, millis=10**15):
        if self.until.get(key, -1) > self.now():
            return False
        self.until[key] = self.now() + millis
        return True

    def unlock(self, key):
        self.until.pop(key, None)


bank = None
"""What `charge_task` uses, as a task uses a client of its module."""


def charge_task(order, key=None):
    bank.charge(order, key=key)
