"""Drives answers that are a queue in memory.

queue_driver.py   `QueueDriver`: workers, a clock, and the calls of a queue with leases
queue_words.py    leases, histories and tokens in the words of a report
queue_scripts.py  random scripts that aim at a queue's edge cases
crowds.py         scripts with many jobs and leases, for answers with heaps or sorted lists
crowd_player.py   plays such a script, and shrinks one that fails
removals.py       fixed scripts that take jobs out of the middle of a heap
shared_queue.py   a thread-safe queue, from one thread (ex06)
race_tests.py     the same from several threads (ex06)
whole_queue.py    the whole queue beside the oracle (ex07, ex17)
whole_queue_families.py, whole_queue_races.py   its hidden families, and its race tests
whole_queue_crowds.py   its crowds
coding_round.py   where the queue of ex17 differs; workloads.py has its long runs
shop.py           request keys and a receiver of payments (ex12)
"""
