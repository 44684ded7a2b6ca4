"""A right answer in which the primary key refuses a second booking, and that rolls it all back."""

import sqlite3
from typing import Any


def charge_order(order: Any, bank: Any, db: sqlite3.Connection, mail: Any) -> None:
    """Charge an order, book the payment and send a receipt."""
    payment = {"order": order.id, "name": order.customer, "cents": order.cents}
    payment["charge"] = bank.charge(payment["name"], payment["cents"], str(order.id))
    try:
        db.execute("UPDATE customers SET spent = spent + :cents WHERE name = :name", payment)
        db.execute("INSERT INTO payments (order_id, charge_id) VALUES (:order, :charge)", payment)
        db.commit()
    except sqlite3.IntegrityError:
        db.rollback()
    mail.send(payment["name"], payment["charge"])
