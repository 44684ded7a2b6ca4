"""Drives answers that are a queue in a database (durable_claim, skip_locked).

database_driver.py    several connections, power cuts, and other clients' calls between two statements
database_steps.py     those calls, and a loop that tries them before each statement
server_driver.py      the same on a PostgreSQL server
failing_statement.py  makes one statement of a call raise, in either database
sqlite_database.py    the SQLite file, in the answer's process
postgres_database.py  the PostgreSQL table, in the answer's process; watched_connection.py has its connections
"""
