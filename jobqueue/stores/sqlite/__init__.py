"""The SQLite store, which is one file and needs no installation.

Only one transaction writes at a time.

connection.py   opening the file, and transactions
failures.py     what an error means for the caller
settings.py     the checks and settings of a new connection
borrowed.py     a submit over the caller's own connection
sql.py          the dialect with its migration, and the fast path's statements: start at `claim`
counts.py       the triggers that count jobs
files.py        notices files that were deleted or replaced while open
file_locks.py   keeps the files locked when a job reads them
open_guard.py   where that isn't possible, keeps a job from reading them
"""
