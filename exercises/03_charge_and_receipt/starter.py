"""charge_and_receipt: your answer. The rules are in charge_and_receipt.md.

Write the job task by task, in place of the NotImplementedError.
After each task:  jobkit check charge_and_receipt
"""

import sqlite3
from typing import Any


def charge_order(order: Any, bank: Any, db: sqlite3.Connection, mail: Any) -> None:
    """Charge an order, book the payment and send a receipt. It can be run again at any point.

    Args:
        order: has `id`, `customer` and `cents`.
        bank: `bank.charge(customer, cents, key=None)` returns the charge's id.
        db: has the tables `payments (order_id, charge_id)` and `customers (name, spent)`.
        mail: `mail.send(customer, charge_id)` sends a receipt.
    """
    raise NotImplementedError("charge_and_receipt, task 1: charge the card")
