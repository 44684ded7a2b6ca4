"""Decides which of a learner's files count.

learner_files.py   adds one learner, with these steps:
answer_files.py    which exercise a file answers; own_tests.py sets the learner's own tests aside
candidates.py      chooses among several files for one exercise
helper_modules.py  finds the modules that the chosen file imports
hand_in.py         detects work in the other files
"""
