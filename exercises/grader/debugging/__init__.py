"""Runs one check with the answer in this process, under a debugger: without time limits, and without points.

session.py      chooses the check, and the call to stop at
check_run.py    runs the check, counts its calls, and stops
debuggers.py    pdb, or the editor's debugger
breakpoints.py  finds the breakpoints in an answer's text
"""
