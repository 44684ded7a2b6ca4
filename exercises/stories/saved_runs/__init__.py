"""Stores a simulation that a user has changed, as the few values that reproduce it.

recipe.py         `Recipe`: which story, and what somebody did in it
playback.py       plays a recipe forward and backward
link.py           recipes as a URL or a file
free_lab.py       a scenario that a learner set up with release 0.12.0 or earlier
rule_settings.py  the queue's rules as plain numbers
parameters.py     every value that a link can hold, with its range
"""
