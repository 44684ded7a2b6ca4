"""`crash_test(auto=True)`: watches a job's library calls, undoes its writes, and compares its effects.

Only search.py imports this package. It hands these to the player and the search:

    runner.py       calls the test once, and returns the run's effects
    calibration.py  learns the expected effects from the runs without a fault; verdict/ compares them
    probe.py        notices clocks, random values, and fakes that the test doesn't watch
    midnight.py     tries a retry on the next day

The hooks, and what they share:

    libraries/      one module for each library. Without `auto` they're installed too, but compare nothing
    databases/      the ORMs' statements, and the rows
    file_writes.py  writes to an open file; saved_files.py compares and restores the files
    story_time.py   the clocks
    flattening.py   turns rows, bodies and files into the flat fields of an effect
    keys.py         finds an idempotency key that is used for two requests
"""
