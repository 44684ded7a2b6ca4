"""Helpers that only one lesson needs. A file's name begins with that lesson's number.

l00_setup.py         two requests, three parts; is everything installed?
l00_worker.py        a real worker; l00_follow.py draws its job, and l00_recording.py replays a recorded run
l01b_shop.py         a Django app with Celery, written in cells; l01b_process.py runs it
l06_threads.py       threads that meet on the learner's own class
l08_processes.py     a worker process that is really killed
l08b_shop.py         a fake bank, cache and database
l08c_submitting.py   a shop whose orders submit jobs
l09_sessions.py      PostgreSQL sessions, step by step
l10_load.py          a run of the load lab
l12_other_queues.py  runs on Celery, RQ and others
l13_design.py        the interviewer; l13_partitions.py and l13_architecture.py draw for it
"""
