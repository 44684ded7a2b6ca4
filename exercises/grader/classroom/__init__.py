"""`jobkit grade`: a whole class, from the course system's download to its gradebook.

Whose file is which:

    download.py      reads a folder or zip file
    layouts.py       how course systems pack submissions; plain_layout.py is for folders that people arranged
    file_names.py    the exercise, person and version in a name
    answer_files.py  which of a learner's files count; own_tests.py sets the learner's own tests aside
    hand_in.py       notices work among those files that may be overlooked
    submissions.py   puts those together
    roster.py        reads the class list; tables.py reads CSV and Excel, exports.py each system's columns
    matching.py      matches the learners with that list, by the rules in name_keys.py
    teams.py         gives a team's submission to its members

Grading:

    class_run.py     gives each answer to a grader process: single.py, inside isolation.py
    answer_cells.py  which cell of a notebook counts; cells.py reads the cells
    trimming.py      cuts an answer down to what the exercise asks for
    similarity.py    notices copies
    record.py        one learner's grades

Results:

    results.py       writes the folder of results, in the formats of formats/
    gradebook.py     fills in the course system's gradebook; columns.py chooses the column
    notebook.py      an exercise for nbgrader; in_notebook.py serves older notebooks
    autograder.py    a zip file for Gradescope, with the scripts in gradescope/
"""
