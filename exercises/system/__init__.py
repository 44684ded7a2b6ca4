"""Helpers for files, processes and PostgreSQL, which the grader, the web pages and the lessons share.

files.py               writes a file in one step, and waits for one that is in use
process_groups.py      keeps Ctrl-C away from a child process
postgres_server.py     starts a PostgreSQL server for exercises, lessons and tests
installed_postgres.py  runs it with the programs of this machine
password_postgres.py   runs it on Windows, with a password
"""
