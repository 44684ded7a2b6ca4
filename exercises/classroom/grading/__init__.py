"""Grades the answers.

class_run.py       builds the records; worker_pool.py runs a process for each, inside isolation.py
assigned_tasks.py  narrows an exercise to the tasks in --tasks
single.py          that process; failure_causes.py says why an answer couldn't run
comparison.py      asks the teacher if another of a learner's files earns more
similarity.py      detects copies, by comparing statement_bags.py
record.py          the grades of a learner and of the class; from_result.py makes a grade
"""
