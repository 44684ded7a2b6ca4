"""Reads the class list, and matches learners with it.

roster.py          reads it, as the entries of roster_entry.py; tables.py reads CSV and Excel
roster_headings.py finds its headings; roster_rows.py reads the rows below, and name_list.py a bare list
exports.py         a course system's table; export_shapes.py recognizes it, table_cells.py reads numbers
matching.py        matches learners with entries by the rules in name_keys.py, through roster_index.py
match_check.py     finds evidence against a match
enrolment.py       writes the matches into the learners
teams.py           gives a team's submission to its members
"""
