"""One right answer: a stable key for the bank, one transaction for the books, and the mail last."""

import sqlite3
from typing import Any


def charge_order(order: Any, bank: Any, db: sqlite3.Connection, mail: Any) -> None:
    """Charge an order, book the payment and send a receipt. It can be run again at any point."""
    charge_id = bank.charge(order.customer, order.cents, key=f"order-{order.id}")
    _book(db, order, charge_id)
    # Every attempt sends it: a booked payment doesn't prove that its receipt went out.
    mail.send(order.customer, charge_id)


def _book(db: sqlite3.Connection, order: Any, charge_id: str) -> None:
    """Book a payment once. Its row is also the mark that says the order is counted."""
    with db:
        is_new = db.execute("INSERT OR IGNORE INTO payments VALUES (?, ?)", (order.id, charge_id)).rowcount
        if is_new:
            db.execute("UPDATE customers SET spent = spent + ? WHERE name = ?", (order.cents, order.customer))
