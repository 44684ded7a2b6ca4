"""Finds which learner each file belongs to.

submissions.py     the entry point, which sorts a download into the records of learners.py
layouts.py         how course systems name files; also brightspace_layout.py and gradescope_layout.py
uploads.py         a file with its learner, as those layouts yield it
plain_layout.py    folders that people arranged: trails.py, name_tree.py, sections.py, resubmissions.py
"""
