"""Displays a queue and its records, in a notebook and in `jobkit status`.

    snapshot.py   what is shown of a queue: its counts, and a few jobs of each state
    cards.py      the text for each of these jobs
    picture.py    the four columns, as HTML and as text
    tables.py     a lease, a view, statistics and events, as tables
    past.py       a job's events, rebuilt from its records, for a queue without a log
    markup.py     colors, and users' text
    times.py      instants and lengths of time

A display shows what the queue has stored, and changes nothing. So a job whose lease has expired stays among
the running jobs, marked as expired, until the next call to the queue sweeps it.
"""
