"""The helpers of the lesson “Start here”.

setup.py    is everything installed?
worker.py   a real worker; recording.py replays a recorded run of it
follow.py   watches the worker's job; moment.py draws it
"""
