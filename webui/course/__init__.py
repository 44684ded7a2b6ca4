"""The course map, and the board's record of a learner's progress.

`exercises/course/` declares the course.

pages.py      the map, the lists, the review, and the posts that record progress
map.py        the map's rows for one learner
bar.py        the steps of the course bar, above a lesson in Jupyter and above an exercise
learner.py    the current learner's progress: in their file, or on a shared board in a cookie
onward.py     which story or mission comes next on the learner's path
questions.py  the questions of lessons and stories, for the review
old_names.py  the names that a browser needs to carry over its progress from release 0.12.0
"""
