"""The calls that `JobQueue` has beyond those of `core.py`. Each file has one of its base classes.

request_keys.py  `submit_once`
batches.py       `submit_many`, `poll_many` and the other batches
operators.py     looking at jobs, pausing, cleaning up
dead_letters.py  redrives with an actor and a note, and in bulk
"""
