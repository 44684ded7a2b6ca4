"""What an exercise's `checks.py` imports. A script is the list of calls that a check makes to an answer.

driver.py          `AnswerClass` declares the answer's methods; `Driver` calls them and compares results
scripts.py         scripts as data: the key `story` in an exercise.toml; script_syntax.py parses them
random_scripts.py  scripts drawn from a seed, and cut to the shortest that still fails
shared_checks.py   checks that several exercises bind to their own drivers
oracle.py          a simple, correct queue that answers are compared with
interleaving.py    runs other clients' calls between two SQL statements of one client
statement_log.py   SQL statements with their results, for a picture
new_process.py     what a restart changes, such as `hash`
disk.py            the store of ex19, which survives a power cut
queues/            for answers that are a queue in memory
databases/         for answers that are a queue in a database
jobs/              for answers that are a job, judged by the crash test
"""
