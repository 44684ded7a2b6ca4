"""The helpers of the lesson “Durability and idempotency”.

plug.py        a small queue whose plug can be pulled, and its film
processes.py   a process that is really killed
"""
