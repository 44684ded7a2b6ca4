"""Every `jobkit` command, from its start until it ends, or until it's ready if it keeps running."""

from functools import partial
from itertools import cycle, islice

from exercises.grader.judging.catalogue import find
from tests.benchmarks.waits.pages import fetch
from tests.benchmarks.waits.user import User, right_answer
from tests.exercises.classroom.classes import downloaded, list_isolation_options

EXERCISE = "newest_wins"
STORE = "--db sqlite:///jobs.db"
HANDLERS = "from jobqueue import handler\n\n@handler('mail')\ndef mail(context):\n    pass\n"


def start_exercise(user):
    user.run(f"jobkit start {EXERCISE}")


def fail_exercise(user):
    start_exercise(user)
    user.run(f"jobkit check {EXERCISE}", exit_code=1)


def collect_class(user, size):
    """Write class.zip. Its files all differ, and every second file has a known mistake."""
    exercise = find(EXERCISE)
    right = right_answer(exercise)
    sources = []
    for mistake in exercise.misconceptions:
        if mistake.forms:
            sources += [right, mistake.applied_to(right)]
    files = {
        f"student{number}_{number}_9{number}_{EXERCISE}.py": f"{source}STUDENT = {number}\n"
        for number, source in enumerate(islice(cycle(sources), size), 1)
    }
    downloaded(user.work, files)


def fill_store(user, size):
    user.fill_store(size)
    (user.work / "tasks.py").write_text(HANDLERS)


def to_end(command, pattern, prepare=None, *, situation="", exit_code=0):
    """Return the title and the scenario for a command that ends by itself, after it has printed `pattern`."""

    def scenario(user):
        if prepare:
            prepare(user)
        with user.timing():
            user.run(command, pattern, exit_code)

    return f"{command}, {situation}" if situation else command, scenario


def to_output(command, pattern, prepare=None, *, situation):
    """Return the title and the scenario for a command that keeps running after it has printed `pattern`."""

    def scenario(user):
        if prepare:
            prepare(user)
        with user.timing():
            user.start(command)
            user.wait_for(pattern)

    return f"{command}, {situation}", scenario


def to_first_page(command, prepare, *, situation):
    """Return the title and the scenario for a server, which is ready when its link has loaded."""

    def scenario(user):
        if prepare:
            prepare(user)
        for wait in "first start", "again":
            with user.timing(wait):
                fetch(user.serve(command))
            user.process.end()

    return f"{command}, {situation}", scenario


def list_learner_scenarios():
    for situation, prepare in ("empty course", None), ("full course", User.finish_course):
        yield to_end("jobkit list", EXERCISE, prepare, situation=situation)
        yield to_end("jobkit progress", EXERCISE, prepare, situation=situation)
        yield to_end("jobkit review", "nothing to review|1 of ", prepare, situation=situation)
        yield to_end("jobkit mission", r"\d+ won", prepare, situation=situation)
        yield to_first_page("jobkit lab", prepare, situation=situation)
        yield to_first_page("jobkit build", prepare, situation=situation)
    yield to_end("jobkit --help", "Run a queue")
    yield to_end("jobkit start", "Implement task 1")
    yield to_end(f"jobkit hint {EXERCISE}", "Task 1", fail_exercise)
    yield to_end(f"jobkit reset {EXERCISE}", "has been reset", User.finish_course)
    yield to_end(f"jobkit solution {EXERCISE}", "def sync_contact", User.finish_course)
    yield to_end("jobkit mission zombie", "Your mission")
    yield to_output(
        f"jobkit watch {EXERCISE}", "Next: task 1", start_exercise, situation="to the first verdict"
    )


def list_teacher_scenarios():
    grade = " ".join(["jobkit grade class.zip", *list_isolation_options()])
    for size in 6, 60:
        prepare = partial(collect_class, size=size)
        # The exit code is 1, because some of the mistakes are flagged for review.
        yield to_end(grade, f"{size} of {size} graded", prepare, situation=f"{size} students", exit_code=1)
    for size in 100, 1000:
        prepare = partial(collect_class, size=size)
        yield to_end(f"{grade} --dry-run", f"student{size}", prepare, situation=f"{size:,} students")
    yield to_end(f"jobkit autograder {EXERCISE}", "upload it")
    yield to_end(f"jobkit notebook {EXERCISE} exercise.ipynb", "points")
    yield to_end("jobkit notebook --all notebooks", EXERCISE)
    yield to_end("jobkit new-exercise rate_limit --exercises own", "Then verify it")
    yield to_end(f"jobkit verify {EXERCISE} --quick", EXERCISE)
    yield to_end("jobkit site out", r"Wrote \d+ pages")


def list_operator_scenarios():
    for size in 1000, 10_000:
        prepare = partial(fill_store, size=size)
        jobs = f"{size:,} jobs"
        yield to_end(f"jobkit status {STORE}", "pending", prepare, situation=jobs)
        yield to_first_page(f"jobkit board {STORE}", prepare, situation=jobs)
        worker = f"jobkit worker {STORE} --handlers tasks"
        yield to_output(worker, r"J\d+ done", prepare, situation=f"to the first of {jobs}")
    for size in 200, 2000:
        yield to_end(f"jobkit demo-load {STORE} --jobs {size}", f"Submitted {size} jobs")
    yield to_end("jobkit token --name ada --role worker", "sha256")
    yield to_output("jobkit postgres --data data", "Ctrl-C stops it", situation="first start")
    yield to_end("jobkit compare", "Celery")
    yield to_end("jobkit compare crash --on jobkit", "The task that ran")


def list_scenarios():
    """Yield the scenarios of all commands except `jobkit check`, which is in exercises.py."""
    yield from list_learner_scenarios()
    yield from list_teacher_scenarios()
    yield from list_operator_scenarios()
