"""How long a crash test of a safe job takes, by its number of steps. A safe job has the most stories."""

import importlib.util
import subprocess
import sys
import time

from exercises.system import postgres_server
from jobqueue.testing import crash_test


def row(name: str, test) -> str:
    """Run a search, and return its row of the table."""
    wall, processor = time.perf_counter(), time.process_time()
    report = test.report()
    wall, processor = time.perf_counter() - wall, time.process_time() - processor
    assert report.story is None, report
    stories = f"{report.stories:,}{', the limit' * bool(report.stopped_at)}"
    return f"| {name} | {len(report.plain.steps)} | {stories} | {processor:.2f} s | {wall:.2f} s |"


def by_hand(steps: int) -> str:
    """Measure a job on a watched fake."""

    @crash_test
    def test(trial):
        rows = trial.watch(set(), "rows")
        trial.run(lambda: [rows.add(row) for row in range(steps)])
        assert len(rows) == steps

    return row("a fake, by hand", test)


def with_django(vendor: str) -> str:
    """Measure a Celery task of a dozen statements and three commits. It needs a process of its own."""
    import django  # noqa: PLC0415 - an extra
    from celery import shared_task  # noqa: PLC0415
    from django.conf import settings  # noqa: PLC0415
    from django.db import connection, models, transaction  # noqa: PLC0415

    database = {"ENGINE": "django.db.backends.sqlite3"}
    if vendor == "PostgreSQL":
        from psycopg.conninfo import conninfo_to_dict  # noqa: PLC0415

        address = {key.upper(): value for key, value in conninfo_to_dict(postgres_server.url()).items()}
        database = {"ENGINE": "django.db.backends.postgresql", "NAME": "crash_test_cost", **address}
    settings.configure(DATABASES={"default": database})
    django.setup()
    usual_name = connection.settings_dict["NAME"]
    connection.creation.create_test_db(verbosity=0, autoclobber=True)

    class Account(models.Model):
        balance = models.IntegerField(default=0)

        class Meta:
            app_label = "shop"

    class Credit(models.Model):
        account = models.OneToOneField(Account, models.CASCADE)

        class Meta:
            app_label = "shop"

    with connection.schema_editor() as editor:
        editor.create_model(Account)
        editor.create_model(Credit)

    @shared_task(autoretry_for=(Exception,))
    def credit(keys):
        for pk in keys:
            with transaction.atomic():
                account = Account.objects.select_for_update().get(pk=pk)
                if Credit.objects.get_or_create(account=account)[1]:
                    account.balance += 100
                    account.save()

    @crash_test(auto=True)
    def test(trial):
        trial.run(credit.s([Account.objects.create().pk for _ in range(3)]))

    try:
        return row(f"Django on {vendor}, `auto`", test)
    finally:
        connection.creation.destroy_test_db(usual_name, verbosity=0)


if __name__ == "__main__":
    if sys.argv[1:]:
        print(with_django(sys.argv[1]))
        sys.exit()
    print("| job | steps | stories | processor time | elapsed |\n|---|---|---|---|---|")
    for count in (3, 10, 50):
        print(by_hand(count), flush=True)
    if importlib.util.find_spec("django") and importlib.util.find_spec("celery"):
        for name in ("SQLite", "PostgreSQL"):
            subprocess.run([sys.executable, __file__, name], check=True)
    else:
        print("The rows for `auto` need the extra `django`.")
