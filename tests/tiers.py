"""Which tests `make test` leaves to `make check`.

It keeps what most people use: the queue and its stores, lessons 02 to 04 in a kernel, an exercise under pytest,
the front page in a browser, the live pages, and the released names. Of the other costly places, it keeps a
sample. To see what a test costs, run `pytest --durations=50`.
"""

SLOW = {
    "browser/": ("test_front_page.py::test_a_newcomer_does_what_the_page_says",),
    "exercises/": (
        "test_commands.py",
        "test_grading_pass.py",
        "test_tasks.py::test_a_learner_goes_through",
        "test_pytest.py::test_a_right_answer_passes_each_check",
        "test_pytest.py::test_a_failure_shows_the_report",
    ),
    "notebooks/test_execution.py::": tuple(
        f"test_a_notebook_runs_from_top_to_bottom[{lesson}_" for lesson in ("02", "02b", "03", "04")
    ),
    "notebooks/test_safe_jobs.py::": (),
    "released/": ("test_stores.py", "test_names.py", "test_moved_names.py"),
    "simulation/": ("test_golden_traces.py", "test_scenario_claims.py"),
    "testing/": ("test_jobs.py", "test_silent_passes.py"),
    "webui/": ("test_front_page.py", "test_front_tour.py::test_a_", "test_own_board.py", "test_security.py"),
}
"""Each slow place under tests/, and how the ids of the tests that stay in `make test` go on from there."""


def is_slow(test_id: str) -> bool:
    """Return whether a test is in a slow place, and isn't one of its samples."""
    name = test_id.removeprefix("tests/")
    return any(
        name.startswith(place) and not name.removeprefix(place).startswith(samples)
        for place, samples in SLOW.items()
    )
