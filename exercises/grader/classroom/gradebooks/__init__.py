"""Writes the results, and fills in a gradebook.

results.py         writes the folder of results, in the formats of ../formats/
gradebook.py       fills in the course system's gradebook
columns.py         chooses its column, with column_option.py, column_evidence.py and column_checks.py
"""
