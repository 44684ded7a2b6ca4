"""Draws a queue and what has happened in it, for notebooks, pages and terminals.

A queue as it is now:

    snapshot.py   what is shown of a queue: its counts, and a few jobs of each state
    cards.py      the text for each of these jobs
    picture.py    the four columns, as HTML and as text
    tables.py     a lease, a view, statistics and events, as tables
    past.py       a job's events, rebuilt from its records, for a queue without a log

These show what the queue has stored, and change nothing. So a job whose lease has expired stays among the
running jobs, marked as expired, until the next call to the queue sweeps it.

A run, with the queue's events and those outside it (notes.py):

    timelines/        who held which job when
    charts/           bars and curves
    state_diagram.py  a job's states, and its path through them; state_layout.py has the geometry
    columns.py        the steps of several workers, side by side

Their parts:

    markup.py     colors, and users' text
    svg.py        renders one element; also has the frame and the palette of all pictures
    icons.py      the icons of jobs and the faces of workers
    times.py      a real queue's instants and durations; units.py has a simulation's, in seconds
"""
