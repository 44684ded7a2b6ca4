"""The commands that run a real queue.

    options.py         the options that choose a live queue
    worker.py          worker
    worker_log.py      its log; untaken_types.py and worker_warnings.py add to it, and backlog.py prints it
    worker_output.py   keeps a closed stream from failing its jobs
    worker_stop.py     stops it on a signal, and logs the jobs that are still running
    leftovers.py       ends a worker whose jobs have left threads or processes behind

board.py, status.py, tokens.py, demo_load.py and postgres.py each have the command of that name.
"""
