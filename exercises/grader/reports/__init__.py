"""Formats a grading result as text for the learner.

report.py          what `jobkit check` prints
tasks.py           one task's text, and the line that says that it's done
problem.py         its middle: the problem to work on next
wording.py         what is said about that problem, in a terminal, a notebook or the page
feedback.py        the record that a notebook gets
trace.py           the steps of a failed check, and the learner's own line
interview.py       the interviewer's part, after a pass of coding_round
hints.py           what `jobkit hint` prints
progress_table.py  what `jobkit progress` prints
"""
