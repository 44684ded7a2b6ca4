"""Turns a run into the steps that the board plays. `webui/static/js/stage/` draws them.

moves.py            what happened in a world, as plain records
source.py           what has to be known about a run to animate it
beats.py            groups moves into beats, which are shown one at a time; beat_texts.py has their words
stage_state.py      what is on the stage after some beats
cycle.py            a queue's position in its band cycle, and its tenants' credit
questions.py        the predictions that come right before a deciding beat
animation.py        `Animation`: all steps of a run, alone or beside a second queue
placed_captions.py  finds a guide's captions in an animation

whole_run.py        a story's last picture, made by these five:
story_row.py        its lanes
explanations.py     its deadlines, outages and remarks
answer_marks.py     the answer's flag, bracket or lines
numbering.py        the numbers of the events that the answer counts
piles.py            the counts of attempts that are too short to draw
"""
