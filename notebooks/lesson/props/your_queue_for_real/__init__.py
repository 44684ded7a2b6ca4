"""The helpers of the lesson “Your queue, for real”.

project.py     writes the learner's project; recording.py has recorded runs for the lesson's page
run.py         an experiment with that project; relay.py carries its workers' calls
processes.py   starts, freezes and kills its programs, through unix.py or windows.py
trace.py       what happened in such a run, and its picture
"""
