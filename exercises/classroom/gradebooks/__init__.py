"""Fills in a gradebook.

gradebook.py       fills in the course system's gradebook
columns.py         chooses its column, with column_option.py, column_evidence.py and column_checks.py
"""
