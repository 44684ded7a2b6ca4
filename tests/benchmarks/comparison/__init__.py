"""The benchmarks of `other_queues.py`, which compare jobkit with other queues.

races.py            what is measured; tables.py formats the results
race.py             runs several queues on the same jobs, and checks that each did them correctly
kit.py              this kit as a contestant; memory.py, sqlite.py and postgres.py have the others
postgres_queues.py  procrastinate and PgQueuer
consumers.py        `jobkit worker` beside huey's consumer
growth.py           how this kit's rate changes with batches, rows, workers and tenants
latency.py          how soon an idle worker starts a new job
simulation.py       the simulator beside SimPy
"""
