"""The learner's progress, which terminal, notebooks and board share.

progress_file.py      `Progress`: reads and writes `answers/progress.json`
exercise_progress.py  the score and hints of one exercise
mission_wins.py       the missions won
standing.py           the chosen path, lessons, stories and missed guesses
outlook.py            what comes next: a lesson, a task, an exercise, or the rest of the course
built.py              what the learner has built, for the course's last screen
ending.py             that screen's summary
challenge.py          the clock of a timed challenge
rehearsals.py         whether the learner is in a timed challenge without hints
portable.py           export and import
table.py              what `jobkit progress` prints
"""

from exercises.course.progress.built import (
    DIGESTS,
    SOLVED_EIGHT,
    WORKER,
    built_in_words,
    count_puzzle_rounds_won,
    digest,
    has_solved_worker,
    list_passed_work,
)
from exercises.course.progress.challenge import describe_timer, start_timer
from exercises.course.progress.ending import (
    QUEUE_FEATURES,
    describe_passed_work,
    find_readme,
    list_finished_queue_features,
    summarize_course,
)
from exercises.course.progress.exercise_progress import MAX_MINUTES, ExerciseProgress
from exercises.course.progress.mission_wins import record_win
from exercises.course.progress.outlook import (
    Outlook,
    after_pass,
    build_outlook,
    describe_next_step_for_terminal,
    find_optional_exercise,
    format_build_command,
    format_pay_once_command,
    group_exercise_folders,
    lesson_before_task,
    list_exercise_folders,
    list_steps_after_exercise,
    titled,
    work_shown,
)
from exercises.course.progress.portable import export_progress, import_progress
from exercises.course.progress.progress_file import Progress, hash_answer
from exercises.course.progress.rehearsals import (
    is_in_no_hints_challenge,
    list_rehearsed_exercises,
    read_epoch_seconds,
)
from exercises.course.progress.standing import STORY, Standing
from exercises.course.progress.table import build_progress_table

__all__ = [
    "DIGESTS",
    "MAX_MINUTES",
    "QUEUE_FEATURES",
    "SOLVED_EIGHT",
    "STORY",
    "WORKER",
    "ExerciseProgress",
    "Outlook",
    "Progress",
    "Standing",
    "after_pass",
    "build_outlook",
    "build_progress_table",
    "built_in_words",
    "count_puzzle_rounds_won",
    "describe_next_step_for_terminal",
    "describe_passed_work",
    "describe_timer",
    "digest",
    "export_progress",
    "find_optional_exercise",
    "find_readme",
    "format_build_command",
    "format_pay_once_command",
    "group_exercise_folders",
    "has_solved_worker",
    "hash_answer",
    "import_progress",
    "is_in_no_hints_challenge",
    "lesson_before_task",
    "list_exercise_folders",
    "list_finished_queue_features",
    "list_passed_work",
    "list_rehearsed_exercises",
    "list_steps_after_exercise",
    "read_epoch_seconds",
    "record_win",
    "start_timer",
    "summarize_course",
    "titled",
    "work_shown",
]
