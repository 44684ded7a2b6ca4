"""The learner's commands.

    exercises.py      list, start, hint, reset
    check.py          check; board_link.py links a report to the board
    debug.py          `check --debug`
    pay_once.py       `check pay_once` and `hint pay_once`
    pytest_setup.py   the conftest.py in a learner's `answers/`
    watch.py          watch; file_changes.py notices a saved file
    mission.py        mission; mission_lines.py has what it prints

lab.py, build.py, solution.py, progress.py and review.py each have the command of that name.
"""
