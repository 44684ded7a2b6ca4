"""The code that the exercises' checks import to test a learner's code.

An *answer* is the learner's code, which runs in a process of its own. A *script* is the list of calls that a
check makes to an answer, and the *trace* shows those calls in the report. In a *watched run*, a check runs
again and records more details, from which the exercise's page draws a *picture*.

driver.py          `AnswerClass` declares the answer's methods; `Driver` calls them and compares results
scripts.py         scripts as data: the key `story` in an exercise.toml; script_syntax.py parses them
random_scripts.py  random scripts, and the shrinking of a script that fails
oracle.py          a simple, correct queue that answers are compared with
interleaving.py    runs other clients' calls between two SQL statements of one client
statement_log.py   SQL statements with their results, for a picture
new_process.py     simulates a restart of the answer's process
disk.py            the store of part two, which survives a power cut
queues/            for answers that are a queue in memory
databases/         for answers that are a queue in a database
jobs/              for answers that are a job, judged by the crash test
"""
