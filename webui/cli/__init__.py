"""The command `jobkit`: one module for each group of its commands, and one that prints for all of them.

jobkit.py          the table of all commands; __main__.py runs it
terminal.py        prints, with control characters escaped
exercises.py       list, start, check, hint, reset; own_exercises.py has their option `--exercises`
checking.py        checks an answer and saves the progress; board_link.py links a failure to the board
debug.py           `check --debug`
pytest_setup.py    the conftest.py in a learner's `answers/`
loop.py            watch, copy, open, solution; watch.py notices a saved file
course.py          progress, review
mission.py         mission
stories.py         trace, scenarios
serve.py           lab, board
servers.py         lite, postgres
site.py            site
classroom.py       grade; class_plan.py reads the download, and class_report.py has the printed lines
handouts.py        notebook, autograder
verify.py          verify, new-exercise
queue.py           the options that choose a live queue
tokens.py          token
demo_load.py       demo-load
worker.py          worker
worker_log.py      its log; untaken_types.py and worker_warnings.py add to it, and backlog.py prints it
worker_output.py   keeps a closed stream from failing its jobs
leftovers.py       ends a worker whose jobs have left threads or processes behind
compare.py         compare
bench.py           bench
"""

from webui.cli.jobkit import main

__all__ = ["main"]
