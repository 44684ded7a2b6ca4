"""The live picture of jobs and workers, which the front page, a notebook's view and an exercise's page share.

    workers.py    a simulated worker polls, works and reports
    bank.py       the bank that it pays invoices to
    layout.py     sorts jobs and workers into their places
    lives.py      each job's attempts and delays, for its time axis
    controls.py   the buttons that add a job and control the clock

The HTML is in `templates/picture/` and `templates/partials/icons.html`, and the style in `static/picture.css`.
"""
