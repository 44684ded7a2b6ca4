"""The puzzle of the lesson “Your queue, for real”.

worker.py   `%%worker`: a worker as a real process; faults.py says what went wrong
"""
