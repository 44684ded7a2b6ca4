"""The formats of a class's results, all made from `grading/record.py`.

table.py        the class as a table
junit.py        the class as JUnit XML
page.py         a learner's page and the class's, from the templates beside it
autograders.py  one learner's result for Gradescope
github.py       one learner's result for GitHub Classroom
"""
