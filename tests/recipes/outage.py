"""Runs the manual's recipe for retries during an outage."""

from tests.recipes.blocks import page, printed
from tests.systems import need_library

RECIPE = printed(page("docs/reference/celery.md"), "autoretry_for")


def during_an_outage(recipe, seconds):
    """Run the task in Celery's eager mode, where no countdown is waited for. Return its state and its waits."""
    app, waits = need_library("celery").Celery(set_as_current=False), []

    def mail_receipt(_):
        if sum(waits) < seconds:
            raise ConnectionRefusedError

    def note(reason, **_):
        waits.append(reason.when)

    names = {"app": app, "mail_receipt": mail_receipt}
    exec(recipe.replace("@app.task(", "@app.task(shared=False, "), names)  # noqa: S102 - the manual's block
    task = app.tasks[names["send_receipt"].name]
    need_library("celery.signals").task_retry.connect(note, sender=task)
    return task.apply([17]).state, waits
