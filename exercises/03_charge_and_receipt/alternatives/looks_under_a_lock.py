"""A right answer that checks first, which is safe while it holds the database's write lock."""

import sqlite3
from typing import Any


def charge_order(order: Any, bank: Any, db: sqlite3.Connection, mail: Any) -> None:
    """Charge an order, book the payment and send a receipt."""
    db.execute("BEGIN IMMEDIATE")
    row = db.execute("SELECT charge_id FROM payments WHERE order_id = ?", [order.id]).fetchone()
    if row is None:
        row = [bank.charge(customer=order.customer, cents=order.cents, key=f"charge/{order.id}")]
        db.execute("INSERT INTO payments VALUES (?, ?)", [order.id, *row])
        db.execute("UPDATE customers SET spent = ? + spent WHERE name = ?", [order.cents, order.customer])
    db.commit()
    mail.send(order.customer, *row)
