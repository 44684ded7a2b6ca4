"""`jobkit grade`: a whole class, from the course system's download to its gradebook.

Reading the download:

    download.py        reads a folder or zip file, with zip_members.py; skipped_files.py says what it leaves out
    file_names.py      the exercise, person and version in a name; spelling.py normalises names

Whose file is which:

    submissions.py     the entry point, which sorts a download into the records of learners.py
    layouts.py         how course systems name files; also brightspace_layout.py and gradescope_layout.py
    uploads.py         a file with its learner, as those layouts yield it
    plain_layout.py    folders that people arranged: trails.py, name_tree.py, sections.py, resubmissions.py

Which of a learner's files count:

    learner_files.py   adds one learner, with these steps:
    answer_files.py    which exercise a file answers; own_tests.py sets the learner's own tests aside
    candidates.py      chooses among several files for one exercise
    helper_modules.py  finds the modules that the chosen file imports
    hand_in.py         notices work in the other files

The class list:

    roster.py          reads it, as the entries of roster_entry.py; tables.py reads CSV and Excel
    roster_headings.py finds its headings; roster_rows.py reads the rows below, and name_list.py a bare list
    exports.py         a course system's table; export_shapes.py recognises it, table_cells.py reads numbers
    matching.py        matches learners with entries by the rules in name_keys.py, through roster_index.py
    match_check.py     objects to doubtful matches
    enrolment.py       writes the matches into the learners
    teams.py           gives a team's submission to its members

Grading:

    class_run.py       collects the grades; worker_pool.py runs a process for each, inside isolation.py
    single.py          that process; failure_causes.py says why an answer couldn't run
    answer_cells.py    the answers in a notebook; cells.py and magics.py read it
    other_cells.py     what the other cells add to an answer
    cell_choice.py     which of the answers counts
    required_code.py   what an exercise asks for; trimming.py cuts an answer down to that, by global_names.py
    similarity.py      notices copies, by comparing statement_bags.py
    record.py          the grades of a learner and of the class; from_result.py makes a grade

Results:

    results.py         writes the folder of results, in the formats of formats/
    gradebook.py       fills in the course system's gradebook
    columns.py         chooses its column, with column_option.py, column_evidence.py and column_checks.py
    notebook.py        an exercise for nbgrader; in_notebook.py serves older notebooks
    autograder.py      a zip file for Gradescope, with the scripts in gradescope/
"""
