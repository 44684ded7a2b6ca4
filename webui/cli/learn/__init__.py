"""The learner's commands.

    exercises.py      start, hint, reset
    progress.py       progress, list
    check.py          check; board_link.py links a report to the board
    debug.py          `check --debug`
    pay_once.py       `check pay_once` and `hint pay_once`
    pytest_setup.py   the conftest.py in a learner's `answers/`
    watch.py          watch; file_changes.py notices a saved file
    mission.py        mission; mission_lines.py has what it prints
    current.py        the exercise that a command is about

lab.py, build.py, solution.py and review.py each have the command of that name.
"""
