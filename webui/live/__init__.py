"""The live pages: a real queue with real workers, for its operator.

service.py       opens the queue that pages and API share; rule_flags.py has its flags
served_queue.py  the calls that they need of a queue
pages.py         the routes that show, and the event stream that refreshes them
actions.py       the routes that redrive, cancel, pause and submit
access.py        who can open them
snapshots.py     one statistics query for all viewers
recent.py        the last five minutes, and their chart
presenters.py    records for the templates; job_path.py and instants.py add a job's path and times
health.py        the health check, and the thread that sweeps the queue
"""
