"""Turns a run into the steps that the board plays. `webui/static/js/stage/` draws them.

moves.py            what happened in a world, as plain records
beats.py            groups moves into beats, which are shown one at a time
scene.py            what is on the stage after some beats
cycle.py            the pointer of a queue's band cycle, and its tenants' credit
questions.py        the predictions that come right before a deciding beat
animation.py        `Animation`: all steps of a run, alone or beside a second queue
placed_captions.py  finds a guide's captions in an animation
story_row.py        the lanes of a story's last picture
whole_run.py        marks the answer in them
"""
