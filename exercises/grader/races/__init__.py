"""The race finder: runs unmodified code's threads one at a time, and tries each place to switch between them.

api.py                 the names that lessons import
race_test.py           `RaceTest`: the calls of several threads, and their results
service.py             takes the grader's commands in the answer's process
module_state.py        decides whether the answer's file has to be executed again for each run
search.py              tries schedules, and reports each new outcome
planner.py             chooses the schedules: no switch, one, two, then random ones
schedules.py           what a schedule is; schedule_ids.py names one for a replay
play.py                runs one race test under one schedule
scheduled_run.py       counts each thread's steps, and switches at the planned ones
scheduler.py           lets exactly one thread run
threads.py             its threads: real ones, or in a browser those of stacks.py
points.py              the instructions before which a thread switch can change the outcome; uses bytecode.py
tracer.py              reports which instruction each thread is about to run
patched_primitives.py  replaces Python's sleep and clocks, and its locks with those of patched_locks.py
events.py              what is recorded during a replay
two_column_trace.py    a run as rows, and as text with a column for each thread
self_test.py           checks that the finder works on this Python
"""
