"""Runs an exercise's checks on an answer and gives each a verdict. All of it runs in the grader's process.

catalogue.py          reads the exercises' folders
answers.py            the learner's files in `answers/`
provenance.py         is the answer the learner's own work? Decided without running it
runner.py             runs the checks, one after another
check.py              a check: a named promise with points
case.py               what a check sees: passes calls on to the answer, and writes the trace
race_checks.py        checks with threads; race_search.py searches, and race_failures.py explains a failure
learner_tests.py      checks of tests that the learner writes; queues_under_test.py has their queues
misconceptions.py     the known mistakes, from mutants.toml
diagnosis.py          matches the failures with a known mistake
repairs.py            mistakes of any exercise, found by repairing them in a copy of the answer
order_repairs.py      those repairs that are about heaps and sorted lists
records.py            the result
syntax.py             reads Python text as a tree
"""
