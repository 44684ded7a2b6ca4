"""The helpers of the lesson “SKIP LOCKED”.

sessions.py   PostgreSQL sessions, step by step; locks.py draws their table
server.py     their connections to a real server; recording.py answers without one
"""
