"""Makes an ORM's statements and commits steps, and compares and restores each run's rows.

What the hooks for Django's ORM and for SQLAlchemy share:

    orm_connection.py    a connection, and its open transaction
    statements.py        its steps; sql.py reads a statement's text
    orm_locks.py         its waits for locks
    sqlite_emulation.py  makes SQLite's transactions race as PostgreSQL's do

The rows, for the ORMs and `trial.connect` alike:

    database.py          checks that a database is a test's, and arranges to compare and restore it
    own_connection.py    the crash test's own connection to it
    tables.py            reads all rows, and restores them
    sqlite_tables.py     the SQL for that on SQLite
    postgres_tables.py   the same on PostgreSQL
    row_effects.py       turns changed rows into effects
"""
