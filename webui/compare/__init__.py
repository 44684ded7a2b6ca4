"""Runs five failure experiments on Celery, RQ, Dramatiq, huey, SQS (mocked by moto) and jobkit.

    systems    the experiments, the systems and their settings
    driver     runs one experiment with real processes: a broker, two workers and a producer
    processes  starts, signals and ends those
    process    what each of those processes runs
    adapters/  one module for each system: its configuration, and how to submit, work and read the status
    job        the one job that all systems run
    journal    the file in which all processes record what happens
    source     the code of a system's task, to show beside its run
    outcome    a run's journal as an outcome, as sentences and as a timeline
    recorded   runs that were recorded, for machines without the systems

Only `process` imports an adapter, so the driver works without any of the systems installed.
"""
