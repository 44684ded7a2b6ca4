"""The hooks for third-party libraries, with one module and one `install` function for each library.

A module is imported only if the user's program has imported its library, so `jobqueue` needs none of them.

    django_orm.py     statements and commits; rejects a transactional test and a database that isn't a test's
    django_mail.py    each email
    django_cache.py   the in-memory cache. Other backends go through Redis, the ORM or files
    sqlalchemy.py     statements and commits, also with an async engine
    psycopg.py        notices statements that bypass the ORM
    requests.py       each request, before a mock can answer it
    httpx.py          the same, also async
    redis.py          commands, pipelines and scripts, also async
    boto3.py          calls to AWS
    s3transfer.py     keeps boto3's uploads and downloads in the job's thread
    thread_pool.py    the same for the `ThreadPool` of `multiprocessing`
    celery.py         runs a task as a worker does, and delivers its sub-tasks
    rq.py             the same for RQ

The other modules import no library:

    http.py             what requests and httpx share, with http_request.py and http_warnings.py
    aws_entries.py      reads and restores S3's objects and DynamoDB's items
    celery_messages.py  a task with its arguments and options
    celery_handlers.py  notices a handler such as `on_retry` that raises
    sub_tasks.py        submits a job for a running Celery or RQ task
    task_failures.py    ends an attempt at such a task that has failed

A function named `_intercept_...` replaces one of the library's functions. It gets the run's `Testbed`, the
original function (`real`), and then the call's own arguments.

To add a library, copy requests.py, and add a row below.
"""

LIBRARIES = {
    library: f"{__name__}.{ours}"
    for library, ours in {
        "django.db": "django_orm",
        "django.core.mail": "django_mail",
        "django.core.cache.backends.locmem": "django_cache",
        "sqlalchemy": "sqlalchemy",
        "psycopg": "psycopg",
        "requests": "requests",
        "httpx": "httpx",
        "redis": "redis",
        "botocore.client": "boto3",
        "s3transfer.manager": "s3transfer",
        "multiprocessing.pool": "thread_pool",
        "celery": "celery",
        "rq": "rq",
    }.items()
}
"""For each library's module, the module of ours that hooks it."""
