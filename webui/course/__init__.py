"""The course map, and the board's record of a learner's progress.

`exercises/course/` declares the course. routes.py collects these routes, which share blueprint.py:

    home.py       the map; map.py has its rows for one learner
    lists.py      all lessons, and all exercises
    review.py     guesses and their review; questions.py has the questions of lessons and stories
    posts.py      the posts that record all other progress

Other pages use these too:

    bar.py        the steps of the course bar, above a lesson in Jupyter and above an exercise
    learner.py    the current learner's progress: in their file, or on a shared board in a cookie
    onward.py     which story or mission comes next on the learner's path
    old_names.py  the names that a browser needs to carry over its progress from release 0.12.0
"""
