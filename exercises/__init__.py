"""The exercises of the kit, one folder each, and the grader that checks answers to them."""

OWN_EXERCISES = "JOBKIT_EXERCISES"  # names a folder with a teacher's own exercises
