"""Keeps a class's results, from the first run to the last appeal.

earlier.py      joins a download with the results that the folder has already
hand_ins.py     decides which of a student's files counts
adjustments.py  reads the teacher's points and comments
students.py     finds the student that a name or an id means
marks.py        turns grades and adjustments into the gradebook's points
files.py        builds every file of the results, in the formats of ../formats/
feedback.py     packs the students' reports for the course system
folder.py       reads and writes the folder, and spares what the teacher has edited
"""
