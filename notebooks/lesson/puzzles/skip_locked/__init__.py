"""The puzzle of the lesson “SKIP LOCKED”.

claims.py   the SQL that claims and completes a job; sql.py reads it, and workers.py runs it
"""
