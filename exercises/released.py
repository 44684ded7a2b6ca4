"""The names and module paths that earlier releases had in `exercises`. `jobqueue.released` explains the tables."""

# ruff: noqa: E501 - a row of the tables is one line

MOVED = {
    "exercises.course.standing": "exercises.grader.progress.standing",
    "exercises.grader.classroom.rosters.roster": "exercises.grader.classroom.rosters.matching",
    "exercises.grader.explaining.challenge": "exercises.grader.progress.challenge",
    "exercises.grader.explaining.exercise_progress": "exercises.grader.progress.exercise_progress",
    "exercises.grader.explaining.hints": "exercises.grader.reports.hints",
    "exercises.grader.explaining.page": "exercises.grader.lines",
    "exercises.grader.explaining.portable": "exercises.grader.progress.portable",
    "exercises.grader.explaining.progress": "exercises.grader.progress.progress_file",
    "exercises.grader.explaining.report": "exercises.grader.reports.report",
    "exercises.grader.explaining.story": "exercises.grader.reports.trace",
    "exercises.grader.judging.subjects": "exercises.grader.judging.queues_under_test",
    "exercises.grader.judging.together": "exercises.grader.judging.race_checks",
    "exercises.grader.judging.trials": "exercises.grader.judging.learner_tests",
    "exercises.grader.proving.cache": "exercises.grader.verify.cache",
    "exercises.grader.proving.grading_pool": "exercises.grader.verify.grading_pool",
    "exercises.grader.proving.mechanical": "exercises.grader.verify.mechanical",
    "exercises.grader.proving.new_exercise": "exercises.grader.verify.new_exercise",
    "exercises.grader.proving.template.checks": "exercises.grader.verify.template.checks",
    "exercises.grader.proving.template.solution": "exercises.grader.verify.template.solution",
    "exercises.grader.proving.template.starter": "exercises.grader.verify.template.starter",
    "exercises.grader.proving.verify": "exercises.grader.verify.verify",
    "exercises.grader.proving.verify_flaws": "exercises.grader.verify.verify_flaws",
    "exercises.grader.running.child": "exercises.grader.process.child",
    "exercises.grader.running.interpreter": "exercises.grader.process.interpreter",
    "exercises.grader.running.postgres_server": "exercises.system.postgres_server",
    "exercises.grader.running.process": "exercises.grader.process.answer_process",
    "exercises.grader.running.process_tree": "exercises.grader.process.process_tree",
    "exercises.grader.running.remote_objects": "exercises.grader.process.remote_objects",
    "exercises.grader.running.remote_proxies": "exercises.grader.process.remote_proxies",
    "exercises.grader.running.stopwatch": "exercises.grader.process.stopwatch",
    "exercises.grader.running.threads.patched_primitives": "exercises.grader.races.patched_primitives",
    "exercises.grader.running.threads.play": "exercises.grader.races.play",
    "exercises.grader.running.threads.points": "exercises.grader.races.points",
    "exercises.grader.running.threads.scheduler": "exercises.grader.races.scheduler",
    "exercises.grader.running.threads.schedules": "exercises.grader.races.schedules",
    "exercises.grader.running.threads.search": "exercises.grader.races.search",
    "exercises.grader.running.threads.self_test": "exercises.grader.races.self_test",
    "exercises.grader.running.threads.service": "exercises.grader.races.service",
    "exercises.grader.running.threads.story": "exercises.grader.races.race_test",
    "exercises.grader.running.threads.tracer": "exercises.grader.races.tracer",
    "exercises.grader.running.threads.two_column_trace": "exercises.grader.races.two_column_trace",
    "exercises.grader.running.wire": "exercises.grader.wire",
    "exercises.grader.running.workspace": "exercises.grader.process.workspace",
    "exercises.harness.queues.whole_queue_races": "exercises.harness.queues.released",
    "exercises.playback.conversation": "",
    "exercises.playback.script_recorder": "",
    "exercises.staging.database_driver": "exercises.harness.databases.database_driver",
    "exercises.staging.database_steps": "exercises.harness.databases.database_steps",
    "exercises.staging.drawn_stories": "exercises.harness.random_scripts",
    "exercises.staging.driver": "exercises.harness.driver",
    "exercises.staging.interleaving": "exercises.harness.interleaving",
    "exercises.staging.jobs.charging": "exercises.harness.jobs.charging",
    "exercises.staging.jobs.checks": "exercises.harness.jobs.checks",
    "exercises.staging.jobs.importing": "exercises.harness.jobs.importing",
    "exercises.staging.jobs.search": "exercises.harness.jobs.search",
    "exercises.staging.jobs.syncing": "exercises.harness.jobs.syncing",
    "exercises.staging.jobs.world": "exercises.harness.jobs.world",
    "exercises.staging.oracle": "exercises.harness.oracle",
    "exercises.staging.postgres_database": "exercises.harness.databases.postgres_database",
    "exercises.staging.queue_driver": "exercises.harness.queues.queue_driver",
    "exercises.staging.queue_stories": "exercises.harness.queues.queue_scripts",
    "exercises.staging.queue_words": "exercises.harness.queues.queue_words",
    "exercises.staging.server_driver": "exercises.harness.databases.server_driver",
    "exercises.staging.shared_queue": "exercises.harness.queues.shared_queue",
    "exercises.staging.shop": "exercises.harness.queues.shop",
    "exercises.staging.sqlite_database": "exercises.harness.databases.sqlite_database",
    "exercises.staging.story_tables": "exercises.harness.scripts",
    "exercises.staging.thread_stories": "exercises.harness.queues.race_tests",
    "exercises.staging.whole_queue": "exercises.harness.queues.whole_queue",
}

RENAMED = {
    "exercises.grader.Case": "exercises.grader.judging.case:Case",
    "exercises.grader.Check": "exercises.grader.judging.check:Check",
    "exercises.grader.check": "exercises.grader.judging.check:check",
    "exercises.grader.running.threads.story.Story": "exercises.grader.races.race_test:RaceTest",
}

MOVED_WHOLE = {
    f"exercises.grader.classroom.{module}": f"exercises.grader.classroom.{folder}.{module}"
    for folder, modules in {
        "downloads": "download file_names skipped_files spelling zip_members",
        "owners": "brightspace_layout gradescope_layout layouts learners name_tree plain_layout resubmissions sections submissions trails uploads",
        "learner_work": "answer_files candidates hand_in helper_modules learner_files own_tests",
        "rosters": "enrolment export_shapes exports match_check matching name_keys name_list roster roster_entry roster_headings roster_index roster_rows table_cells tables teams",
        "answer_code": "answer_cells cell_choice cells global_names magics other_cells required_code trimming",
        "grading": "class_run failure_causes from_result isolation record similarity single statement_bags worker_pool",
        "gradebooks": "column_checks column_evidence column_option columns gradebook results",
    }.items()
    for module in modules.split()
} | {
    f"exercises.{module}": f"exercises.system.{module}"
    for module in ("files", "installed_postgres", "postgres_server", "process_groups")
}
