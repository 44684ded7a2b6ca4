"""The `jobkit` command, with one module for each group of subcommands.

jobkit.py          the table of all commands; __main__.py runs it
terminal.py        prints, with control characters escaped
common.py          errors, warnings and progress, for the commands for learners and teachers
exercises.py       list, start, hint, reset; own_exercises.py has their option `--exercises`
check.py           check; board_link.py links a report to the board
debug.py           `check --debug`
pay_once.py        `check pay_once` and `hint pay_once`
pytest_setup.py    the conftest.py in a learner's `answers/`
watch.py           watch; file_changes.py notices a saved file
course.py          progress
mission.py         mission; mission_lines.py has what it prints
serve.py           lab, board
classroom.py       grade; class_plan.py reads the download, and class_report.py and class_summary.py print
handouts.py        notebook, autograder
verify.py          verify; with verify_processes.py and verify_missions.py
queue.py           the options that choose a live queue
worker.py          worker
worker_log.py      its log; untaken_types.py and worker_warnings.py add to it, and backlog.py prints it
worker_output.py   keeps a closed stream from failing its jobs
worker_stop.py     stops it on a signal, and logs the jobs that are still running
leftovers.py       ends a worker whose jobs have left threads or processes behind

build.py, compare.py, demo_load.py, new_exercise.py, postgres.py, review.py, site.py, solution.py, status.py
and tokens.py each have the command of that name.
"""

from webui.name_clashes import describe_name_clashes

try:
    from webui.cli.jobkit import main
except ImportError as error:  # a project's own `exercises` can come before the kit's, through PYTHONPATH
    if clashes := describe_name_clashes():
        raise SystemExit(f"Error: {error}. {' '.join(clashes)}") from error
    raise

__all__ = ["main"]
