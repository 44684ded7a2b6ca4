"""The helpers of the lesson “Exactly one worker”.

threads.py   threads that race on the learner's own class; calls.py sets them up
trace.py     draws what they did; values.py shows their variables
"""
