"""Run my answer: a learner's own queue plays a story on the board.

pages.py      the routes; runs.py keeps their recordings
recording.py  a recording as an `Animation`
"""
