"""Runs a learner's own queue through a story, and records it for the board to show.

player.py        plays a story
interfaces.py    which exercises can play, and which stories
limited_run.py   the answer's process, and its time budget
answer_world.py  the simulation, with the learner's queue in it
answer_queue.py  that queue as the simulated workers see it
remote_queue.py  sends its calls to the answer's process
events.py        infers the board's events from calls and their results
recording.py     collects the events, step by step

For the step "Pay once":

payers.py        calls the learner's `pay`, in the answer's process

The replay of a failed check is in `exercises.replay`.
"""
