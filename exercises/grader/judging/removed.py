"""The exercises that the kit no longer has. Learners' files and bookmarks can still name them."""

from exercises.grader import shorten_exercise_id

REMOVED_EXERCISES = (
    "ex01_who_is_next",
    "ex02_leases_and_expiry",
    "ex03_tokens",
    "ex04_backoff",
    "ex06_exactly_one_worker",
    "ex07_whole_queue",
    "ex08_hhhnnl_and_borrowing",
)


def describe_removal(name: str) -> str:
    """Return a message if `name` is the id or the short name of a removed exercise, or else ""."""
    for exercise_id in REMOVED_EXERCISES:
        short = shorten_exercise_id(exercise_id)
        if name in {exercise_id, short}:
            reason = "because ex18 and ex19 teach the same"
            return f"{short} was removed, {reason}. Your files and your score are kept."
    return ""
