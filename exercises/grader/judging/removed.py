"""The exercises that the kit no longer has. Learners' files and bookmarks can still name them."""

from exercises.grader import list_exercise_names, shorten_exercise_id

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
    """Return a message if `name` is one of a removed exercise's names, or else ""."""
    for exercise_id in REMOVED_EXERCISES:
        if name in list_exercise_names(exercise_id):
            return (
                f"{shorten_exercise_id(exercise_id)} was removed, because ex18 and ex19 teach the same. "
                "Your files and your score are kept."
            )
    return ""
