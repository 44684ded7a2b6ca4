"""`jobkit verify` tests whether each exercise's checks tell right answers from wrong ones.

verify.py           tests an exercise with its right answers and its starter, and calls the next three
verify_files.py     are its files complete, and do their texts agree?
verify_mistakes.py  is each known mistake caught and diagnosed? verdicts_file.py formats the record of that
verify_flaws.py     for an exercise in which the learner writes tests: is each flaw of the queue caught?
mechanical.py       small wrong changes to a right answer, made by rule
grading_pool.py     grades those answers in parallel; cache.py remembers the results
new_exercise.py     `jobkit new-exercise` copies template/
"""

from exercises.grader.verify.new_exercise import create_exercise
from exercises.grader.verify.verify import describe_skip_reason, verify_exercise

__all__ = ["create_exercise", "describe_skip_reason", "verify_exercise"]
