"""Reads a course system's download.

download.py        reads a folder or zip file, with zip_members.py; skipped_files.py says what it leaves out
file_names.py      the exercise, person and version in a name; spelling.py normalizes names
exercise_names.py  the exercises that a text names, by name or by number
"""
