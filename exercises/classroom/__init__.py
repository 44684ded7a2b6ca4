"""Implements `jobkit grade`, which grades a class from a course system's download and fills in its gradebook.

In the order of the work:

    downloads/         reads a course system's download
    owners/            finds which learner each file belongs to
    learner_work/      decides which of a learner's files count
    rosters/           reads the class list, and matches learners with it
    answer_code/       finds an answer's code in a notebook or a file
    grading/           grades the answers
    gradebooks/        fills in a gradebook
    results/           applies the teacher's adjustments, and keeps the folder of results
    formats/           the files that results are written as

    api.py             the names that the teachers' commands import

Handouts:

    nbgrader.py        an exercise for nbgrader
    autograder.py      a zip file for Gradescope, with the scripts in gradescope/
"""
