"""The live pages: a real queue with real workers, for its operator.

The queue
    opening.py       opens it; rule_flags.py has the flags for that
    own_queue.py     imports a project's own queue instead, for --queue
    served_queue.py  the calls that the pages and the API need of it
    service.py       what they share between requests; with notices.py and slots.py
    waiting_claims.py   wakes the workers' claims that wait for a job
    gunicorn_worker.py  fits the service to gunicorn's threads, and stops it with gunicorn
    health.py        the health check, and the thread that sweeps the queue
Watching it
    snapshots.py     one set of queries for all viewers
    recent.py        what has happened between snapshots; feed.py describes it
    sightings.py     when each worker was last seen; untaken.py finds job types without a worker
    dead_letters.py  all dead letters, in groups; causes.py decides which errors belong together
Routes, which routes.py collects
    access.py        who can open them
    pages.py         the read-only pages; stream.py refreshes them
    actions.py       those that submit, cancel, redrive and pause; bulk_redrive.py for many dead letters
    forms.py, navigation.py   what several of them need
Data for the templates
    overview.py      with worker_cards.py, and the charts in trend.py and scheduled.py
    job_rows.py      lists of jobs; job_details.py and job_path.py are for one job's page
    labels.py, instants.py   formatting
"""
