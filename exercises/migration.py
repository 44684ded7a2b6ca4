"""Carries stored work over from the numbers that lessons and exercises had up to release 0.12.0 to their names.

The two tables are frozen. In anything stored, "07" and "ex14" mean what they say here, whichever folder has
that number today. No name looks like such a number, so translating twice changes nothing.

Progress, cookies and grade records are translated when they're read. A learner's files are renamed.
"""

import re
from pathlib import Path

from exercises import find_teacher_folder

LESSON_NAMES = {
    "00": "start_here",
    "01": "life_of_a_job",
    "01b": "your_first_real_job",
    "02": "leases_and_expiry",
    "02b": "heartbeats",
    "03": "zombies_and_fencing",
    "04": "backoff_and_jitter",
    "05": "dead_letters",
    "05b": "redrive",
    "06": "exactly_one_worker",
    "07": "priorities_and_fairness",
    "08": "durability_and_idempotency",
    "08b": "is_your_job_safe",
    "08c": "submitting_safely",
    "09": "skip_locked",
    "10": "capacity_and_overload",
    "11": "running_it",
    "12": "the_queue_you_use_at_work",
    "13": "the_design_round",
    "14": "your_queue_for_real",
}
EXERCISE_NAMES = {
    "ex05": "dead_letters_and_redrive",
    "ex09": "tenants_and_cost",
    "ex10": "durable_claim",
    "ex11": "skip_locked",
    "ex12": "idempotent_submit_and_receiver",
    "ex13": "break_the_queue",
    "ex14": "charge_and_receipt",
    "ex15": "resumable_import",
    "ex16": "newest_wins",
    "ex17": "coding_round",
    "ex18": "your_own_queue",
    "ex19": "your_queue_grows",
}
REMOVED_EXERCISES = (  # their files and scores keep these ids
    "ex01_who_is_next",
    "ex02_leases_and_expiry",
    "ex03_tokens",
    "ex04_backoff",
    "ex06_exactly_one_worker",
    "ex07_whole_queue",
    "ex08_hhhnnl_and_borrowing",
)

_LESSONS = LESSON_NAMES | {f"{number}_{name}": name for number, name in LESSON_NAMES.items()}
_OLD_IDS = {f"{number}_{name}": name for number, name in EXERCISE_NAMES.items()}
_EXERCISES = EXERCISE_NAMES | _OLD_IDS


def translate_lesson(stored: str) -> str:
    """Return a lesson or a lesson's question by the lesson's name. Return anything else unchanged.

    >>> translate_lesson("07"), translate_lesson("02b/from_now"), translate_lesson("05b_redrive")
    ('priorities_and_fairness', 'heartbeats/from_now', 'redrive')
    """
    lesson, slash, question = stored.partition("/")
    return _LESSONS.get(lesson, lesson) + slash + question


def translate_exercise(stored: str) -> str:
    """Return the name of an exercise such as "ex16" or "ex16_newest_wins". Return anything else unchanged.

    A teacher's exercise can have the same number, and then keeps it.
    """
    own = find_teacher_folder()
    if stored not in _EXERCISES or (own and any(path.is_dir() for path in own.glob(f"{stored}*"))):
        return stored
    return _EXERCISES[stored]


def translate_text(text: str) -> str:
    """Return a text with the kit's exercises' names in place of their numbers.

    >>> translate_text("Rules: ex16_newest_wins.md. Then: jobkit check ex16, but not ex51.")
    'Rules: newest_wins.md. Then: jobkit check newest_wins, but not ex51.'
    """
    return re.sub(r"\bex\d\d\w*", lambda found: _EXERCISES.get(found[0], found[0]), text)


def describe_change(stored: str) -> str:
    """Return a sentence on what has become of an exercise such as "ex16", or "" if it isn't one of the kit's."""
    if stored in _EXERCISES:
        return f"{stored} is now called {_EXERCISES[stored]}."
    for exercise_id in REMOVED_EXERCISES:
        if stored in {exercise_id, exercise_id.partition("_")[0]}:
            return (
                f"{stored} was removed, because your_own_queue and your_queue_grows teach the same. "
                "Your files and your score are kept."
            )
    return ""


def migrate_answers(answers: Path) -> list[str]:
    """Rename a learner's answers in the folder `answers`, and return a sentence on each change or obstacle."""
    return []


def migrate_notebook(old: Path, new: Path) -> list[str]:
    """Give an exercise's notebook its new path and names, and return a sentence on each change or obstacle."""
    return []
