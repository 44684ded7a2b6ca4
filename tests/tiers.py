"""Which tests `make test` leaves out as `slow`, and which of those `make check-commit` leaves out as `weekly`.

`make test` keeps what most people use: the queue and its stores, lessons 02 to 04 in a kernel, an exercise
under pytest, the front page in a browser, the live pages, and the released names. Of the other costly places,
it keeps a sample.

A file is weekly if its slow tests take about 45 s or more. But each commit keeps the contract, the stores, the
worker, HTTP, both promises, the wheel, each lesson, each page's browser story, and each exercise's starter and
right answers. To see what a test costs, run `pytest --durations=50` on its file.
"""

SLOW = {
    "browser/": ("test_front_page.py::test_a_newcomer_does_what_the_page_says",),
    "exercises/": (
        "test_advice.py",
        "test_commands.py",
        "test_first_slips.py::test_a_report_",
        "test_grading_pass.py",
        "test_in_browser.py::test_a_site_",
        "test_learners_tests.py::test_a_bad_test_is_named_and_the_others_still_count[not plain]",
        "test_learners_tests.py::test_a_stub_excuses_",
        "test_own_exercises.py::test_a_contradiction_",
        "test_own_exercises.py::test_a_folder_without_",
        "test_provenance.py::test_an_import_that_does_the_work",
        "test_provenance.py::test_the_kits_own_answer_",
        "test_reports.py::test_a_line_is_shown_",
        "test_reports.py::test_a_report_fits_a_screen_and_shows_the_broken_step[0.5-",
        "test_setbacks.py::test_a_slip_that_breaks",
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
    "webui/": (
        "test_course.py::test_a_missed_guess_",
        "test_course.py::test_a_shared_boards_cookie",
        "test_course.py::test_on_a_full_disk_",
        "test_course.py::test_the_next_",
        "test_course.py::test_what_is_not_in_the_course_",
        "test_editor.py",
        "test_exercise_page.py::test_a_look_",
        "test_exercise_page.py::test_a_shared_",
        "test_exercise_page.py::test_a_still_",
        "test_exercise_page.py::test_the_verdict_",
        "test_figures.py::test_a_zombie_",
        "test_figures.py::test_folding_",
        "test_figures.py::test_lanes_show_",
        "test_figures.py::test_neither_",
        "test_figures.py::test_plain_",
        "test_figures.py::test_shortening_",
        "test_free_play.py::test_a_caption_says_what_the_calls_returned[--:",
        "test_free_play.py::test_a_caption_says_what_the_calls_returned[--dead: J",
        "test_free_play.py::test_a_caption_says_what_the_calls_returned[--dead: Your queue",
        "test_free_play.py::test_a_redriven_",
        "test_free_play.py::test_presses_outlive_",
        "test_free_play.py::test_only_a_run_that_met_trouble_and_came_through_is_praised[just too late]",
        "test_front_page.py",
        "test_front_tour.py::test_a_",
        "test_one_way.py::test_a",
        "test_own_board.py",
        "test_part_two.py::test_the_lanes_",
        "test_pay_once.py::test_a_handler_that_only_happens_",
        "test_pay_once.py::test_only_a_pay_",
        "test_security.py",
        "test_site_board.py::test_a_",
        "test_workbench.py::test_a_main_block_",
        "test_workbench.py::test_a_pause_ends_",
        "test_workbench.py::test_a_scene_breaks",
        "test_workbench.py::test_an_example_on_a_wrong_answer_says_what_happened[no refusal]",
        "test_workbench.py::test_check_again_",
        "test_workbench.py::test_saving_an_imported_",
        "test_workbench.py::test_the_race_scene_",
        "test_workbench.py::test_the_refused_zombie_",
    ),
}
"""Each slow place under tests/, and how the ids of the tests that stay in `make test` go on from there."""

WEEKLY = {
    "browser/": ("test_everywhere.py::test_every_page_has_a_story", "test_way_in.py"),
    "exercises/test_class.py::": (),
    "exercises/test_coding_round.py::": (),
    "exercises/test_crowds.py::": (),
    "exercises/test_debugging.py::": (),
    "exercises/test_every_method.py::": (),
    "exercises/test_hostile_answers.py::": (),
    "exercises/test_in_browser.py::": ("test_a_teachers_", "test_an_endless_"),
    "exercises/test_job_exercises.py::": (),
    "exercises/test_later_slips.py::": (),
    "exercises/test_learners_tests.py::": (),
    "exercises/test_marks.py::": ("test_a_token_that_repeats_late",),
    "exercises/test_own_exercises.py::": (),
    "exercises/test_own_queue.py::": ("test_an_example_", "test_it_knows_", "test_a_retry_"),
    "exercises/test_pytest.py::": (),
    "exercises/test_repairs.py::": (),
    "exercises/test_right_work.py::": (),
    "exercises/test_rosters.py::": (),
    "exercises/test_tasks.py::": (),
    "exercises/test_waiting.py::": ("test_a_task_", "test_refusing_"),
    "notebooks/test_changes.py::": (),
    "recipes/test_commands.py::": (),
    "recipes/test_production_setup.py::": (),
    "testing/test_libraries.py::": (),
    "webui/test_compare.py::": (),
    "webui/test_course.py::": (),
    "webui/test_front_tour.py::": (),
    "webui/test_site.py::": (),
}
"""Each weekly place, and its samples that stay in `make check-commit`. A test with a `pages` mark stays too."""


def is_slow(test_id: str) -> bool:
    """Return whether a test is in a slow place, and isn't one of its samples."""
    return _is_listed(test_id, SLOW)


def is_weekly(test_id: str, marks: set[str]) -> bool:
    """Return whether a test with these marks runs only in `make check`."""
    if "slow" not in marks or "long" in marks or "pages" in marks:
        return False
    return _is_listed(test_id, WEEKLY)


def _is_listed(test_id: str, places: dict[str, tuple[str, ...]]) -> bool:
    name = test_id.removeprefix("tests/")
    return any(
        name.startswith(place) and not name.removeprefix(place).startswith(samples)
        for place, samples in places.items()
    )
