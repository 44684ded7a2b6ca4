"""The teacher's commands.

grade.py          grade; class_plan.py reads the download, and class_report.py and class_summary.py print
handouts.py       notebook, autograder
new_exercise.py   new-exercise
verify.py         verify; verify_processes.py runs several exercises side by side
site.py           site
"""
