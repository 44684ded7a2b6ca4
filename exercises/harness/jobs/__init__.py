"""Judges answers that are a job, with the crash test.

checks.py   makes an exercise's checks, in the grader's process
search.py   runs the crash test, in the answer's process; failing_run.py formats a run for the report
run_log.py  records extra details of a run, for a picture
world.py    the base of a world: the fake services that a job calls, and checks of the outcome
charging.py, importing.py, syncing.py   the worlds of charge_and_receipt, resumable_import and newest_wins
"""
