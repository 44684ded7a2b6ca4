"""How long a user waits for each command, page, exercise and lesson: `python -m tests.benchmarks.waits --help`.

Each module is one part, and has a `list_scenarios()`, which yields titles and scenarios. A **scenario** is a
function that takes a new `User`, acts as that user, and times each wait. It raises if a step doesn't succeed.
"""
