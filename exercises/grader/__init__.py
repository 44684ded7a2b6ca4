"""The grader, which runs an exercise's checks on a learner's answer and reports the results.

Its front door is `exercises/checking/`. Its parts, in the order in which a `jobkit check` passes through them:

    judging/    reads the exercise and the answer, runs the checks, and names the misconception
    process/    the answer's own process, with its limits; channel.py, replies.py and wire.py are the pipe to it
    races/      the race finder: schedules an answer's threads
    reports/    the result in words; lines.py has a report's lines
    debugging/  runs one check with the answer in this process, under a debugger
    running.py  offers the answer's process to pages and lessons that run a learner's code by themselves

And for teachers and contributors:

    verify/     `jobkit verify` grades the grader; `jobkit new-exercise`
    classroom/  only what a handed-out notebook imports; `exercises/classroom/` grades a class

The verdict is formed where the answer's code never runs. An answer can print "passed", end its process or
patch any module it likes: all that reaches the grader are the values that its methods returned. (The crash test
of a job is the exception: it runs beside the job, and sends its finding.) This guards against accidents and
lazy tricks. It is no sandbox: unless `jobkit grade` can isolate it, the answer runs with the rights of its
user, so check only code that you would also run yourself.
"""

# Nothing else is imported here: the process of every answer starts with this file.
import sys

IN_BROWSER = sys.platform == "emscripten"
"""Whether this is Pyodide. The answer then runs beside the grader; see process/browser_answer.py."""


class ExerciseError(Exception):
    """An error about an exercise, with a one-line message that is meant for the user."""


class UnknownExerciseError(ExerciseError):
    """No exercise has this name."""


class BadExerciseError(ExerciseError):
    """An exercise folder lacks something or contradicts itself."""


def shorten_exercise_id(exercise_id: str) -> str:
    """Return what commands and reports call an exercise: its name, or the number of a teacher's exercise.

    >>> shorten_exercise_id("newest_wins"), shorten_exercise_id("ex51_rate_limit")
    ('newest_wins', 'ex51')
    """
    start = exercise_id.partition("_")[0]
    return start if start.removeprefix("ex").isdecimal() else exercise_id
