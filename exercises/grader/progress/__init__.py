"""The learner's progress, which terminal, notebooks and board share.

progress_file.py      `Progress`: reads and writes `answers/progress.json`
exercise_progress.py  the score and hints of one exercise
mission_wins.py       the missions won
standing.py           the chosen path, lessons, stories and missed guesses
outlook.py            what comes next: a lesson, a task, an exercise, or the rest of the course
built.py              what the learner has built, for the course's last screen
ending.py             that screen's summary
challenge.py          the clock of a timed challenge
portable.py           export and import
"""
