"""How a queue and its records show themselves, in a notebook and in `jobkit status`.

    snapshot.py   what is shown of a queue: its counts, and a few jobs of each state
    cards.py      the words for each of these jobs
    picture.py    the four columns, as HTML and as text
    tables.py     a lease, a view, statistics and events, as tables
    past.py       a job's events, rebuilt from its records, for a queue without a log
    markup.py     colours, and users' text
    times.py      instants and lengths of time

Looking isn't a call. It shows what the queue has stored, and changes nothing: a lease that has run out stays
among the running ones, marked as expired, until the next call notices.
"""
