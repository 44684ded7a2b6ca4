"""The teacher's commands.

grade.py          grade; class_plan.py reads the download, and class_report.py and class_summary.py print
handouts.py       notebook, autograder
new_exercise.py   new-exercise
verify.py         verify; with verify_processes.py and verify_missions.py
site.py           site
"""
