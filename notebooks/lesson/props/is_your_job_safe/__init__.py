"""The helpers of the lesson “Is your job safe?”.

mugs.py   a job that crashes where the learner chooses
runs.py   runs such a job; the puzzle of “Submitting safely” uses it too
shop.py   a fake bank
"""
