"""Jobs on Django's ORM, mail and cache. They run on SQLite and on PostgreSQL, with the same verdicts."""

import datetime
import importlib
import random
import secrets
import uuid
from contextlib import suppress

import pytest
import requests
from celery import shared_task
from django.core import mail
from django.core.cache import cache
from django.core.files.base import ContentFile
from django.core.files.storage import FileSystemStorage
from django.db import IntegrityError, InterfaceError, OperationalError, connection, transaction
from django.db.models import F
from django.utils import timezone
from shop import task
from shop.models import Account, Entry, Receipt
from verdicts import injected, refused, safe, unsafe

from jobqueue.testing import UnwatchedError

pytestmark = pytest.mark.django_db(transaction=True)


def account(**fields):
    return Account.objects.create(**fields).pk


def first_time(key):
    return Receipt.objects.get_or_create(key=key)[1]


# -- counting ------------------------------------------------------------------------------------------------


@task
def credit(pk, payment, how):
    with transaction.atomic():
        rows = Account.objects.select_for_update() if how == "lock" else Account.objects
        row = rows.get(pk=pk)
        if how == "each time" or first_time(payment):
            row.balance = F("balance") + 100 if how in {"F", "each time"} else row.balance + 100
            row.save()
            Entry.objects.create(account=row, cents=1)


@unsafe(r"balance is 200, not 100.*record that the job is done")
def test_a_credit_without_a_record(trial):
    trial.run(credit.s(account(), "p1", "each time"))


@unsafe(r"balance is 100, not 200.*F\('column'\).*select_for_update")
def test_a_lost_update(trial):
    trial.run(credit.s(pk := account(), "p1", "read"), credit.s(pk, "p2", "read"))


@pytest.mark.parametrize("how", ["F", "lock"])
@safe()
def test_a_lost_update_cured(trial, how):
    trial.run(credit.s(pk := account(), "p1", how), credit.s(pk, "p2", how))


@refused(r"shop_account.balance differs between two runs")
def test_random_numbers_cannot_hide_a_double_credit(trial):
    trial.run(credit.s(account(balance=random.SystemRandom().randrange(10**3, 10**8)), "p1", "each time"))


@shared_task
def rename(pk, fields):
    row = Account.objects.get(pk=pk)
    row.name = "Ada"
    row.save(update_fields=fields)


@shared_task
def activate(pk):
    Account.objects.filter(pk=pk).update(status="active")


@pytest.mark.parametrize("order", [1, -1])
@unsafe(r"status is untouched, not 'active'.*update_fields")
def test_save_writes_every_column_whichever_job_comes_first(trial, order):
    trial.run(*[rename.s(pk := account(), None), activate.s(pk)][::order])


@safe(r"Celery wouldn't retry .*rename")
def test_update_fields(trial):
    trial.run(rename.s(pk := account(), ["name"]), activate.s(pk))


@task
def extend(pk, payment):
    with transaction.atomic():
        row = Account.objects.select_for_update().get(pk=pk)
        if payment is None or first_time(payment):
            row.until += datetime.timedelta(days=30)
            row.status += f" paid {uuid.uuid4()}"
            row.save()


@unsafe(r"until is '\d", ignore=["shop_account.status"])
def test_a_time_that_is_extended_twice(trial):
    trial.run(extend.s(account(until=timezone.now()), None))


@unsafe(r"status is 'new paid", ignore=["shop_account.until"])
def test_a_random_text_that_is_appended_twice(trial):
    trial.run(extend.s(account(until=timezone.now()), None))


@safe()
def test_times_and_uuids_are_no_difference(trial):
    trial.run(extend.s(account(until=timezone.now()), "p1"))


# -- rows ----------------------------------------------------------------------------------------------------


@task
def open_account(name):
    Account.objects.get_or_create(name=name)


@unsafe(r"extra: shop_account.*UniqueConstraint")
def test_get_or_create_without_a_constraint(trial):
    trial.run(open_account.s("Ada"))


@task
def book(name):
    try:
        with transaction.atomic():
            Receipt.objects.create(key=name)
            Entry.objects.create(
                account=Account.objects.create(name=name, details={"at": timezone.now().isoformat()})
            )
    except IntegrityError:
        pass


@safe()
def test_new_rows_can_get_other_ids(trial):
    trial.run(book.s("Ada"), book.s("Bob"))


@safe(faults=["crash"])
def test_an_id_in_a_store_beside_a_token(trial):
    def job():
        cache.set("account", Account.objects.get_or_create(name="Ada")[0].pk)
        cache.set("token", secrets.token_hex())

    trial.run(job)


@task
def two_transactions(pk):
    if first_time("p1"):
        Entry.objects.create(account_id=pk)


@unsafe(r"missing: shop_entry.*The retry skipped INSERT shop_entry")
def test_a_mark_before_the_work(trial):
    trial.run(two_transactions.s(account()))


@task
def audited(pk):
    Entry.objects.create(account_id=pk)
    Account.objects.filter(pk=pk).update(status="done", balance=F("balance") + 1)


@safe(r"Ignored: shop_entry", ignore=["shop_entry", "shop_account.balance"])
def test_ignore(trial):
    trial.run(audited.s(account()))


@unsafe(r"assert", ignore=["shop_entry", "shop_account.balance"])
def test_the_tests_own_assertions_apply_too(trial):
    trial.run(audited.s(account()))
    assert Entry.objects.count() == 1


@task
def claim(pk, stale_minutes):
    rows = Account.objects.filter(pk=pk)
    free = rows.filter(status="new")
    if stale_minutes:
        free |= rows.filter(
            status="working", until__lt=timezone.now() - datetime.timedelta(minutes=stale_minutes)
        )
    if free.update(status="working", until=timezone.now()):
        rows.update(status="done")
    elif stale_minutes and rows.get().status != "done":
        raise RuntimeError("busy")


@unsafe(r"status is 'working', not 'done'")
def test_a_claim_that_never_expires(trial):
    trial.run(claim.s(account(), 0))


@safe()
def test_a_claim_expires_in_the_storys_time(trial):
    trial.run(claim.s(account(), 10))


@task
def transfer(source, target, key, is_sorted):
    with transaction.atomic():
        for pk in sorted([source, target]) if is_sorted else [source, target]:
            Account.objects.select_for_update().get(pk=pk)
        if first_time(key):
            Account.objects.filter(pk=source).update(balance=F("balance") - 5)
            Account.objects.filter(pk=target).update(balance=F("balance") + 7)


@safe()
def test_a_deadlock_is_retried(trial):
    trial.run(transfer.s(a := account(), b := account(), "1", False), transfer.s(b, a, "2", False))


@task
def add_entry(pk):
    with transaction.atomic():
        if first_time("entry"):
            Entry.objects.create(account_id=pk)


@safe()
def test_a_commit_can_wait_for_a_row_lock(trial):
    trial.run(credit.s(pk := account(), "p1", "lock"), add_entry.s(pk))


@pytest.mark.skipif(connection.vendor == "sqlite", reason="SQLite has no NOWAIT")
@pytest.mark.parametrize("ending", ["NOWAIT", "/* no NOWAIT */"])
def test_only_nowait_gets_the_lock_error(ending):
    errors = []

    @transaction.atomic
    def job():
        try:
            connection.cursor().execute(f"SELECT id FROM shop_account FOR UPDATE {ending}")
        except OperationalError as error:
            errors.append(error)
            raise
        Account.objects.update(status="done")

    account()
    safe(story="zombie@2")(lambda trial: trial.run(job))()
    assert bool(errors) == (ending == "NOWAIT")


@task
def close_accounts():
    Entry.objects.filter(account__name="Ada").update(account=Account.objects.get(name="Bob"))
    Account.objects.filter(name__in=["Ada", "Cy"]).delete()
    Account.objects.update(details={"it's": [None, "50% \\ ☃"]})


def test_the_rows_of_fixtures_are_restored():
    for name in ("Ada", "Bob", "Cy"):
        Entry.objects.create(account_id=account(name=name, details={"a": None}), cents="1.10")
    before = [list(model.objects.order_by("pk").values()) for model in (Account, Entry)]
    safe()(lambda trial: trial.run(close_accounts.s()))()
    assert [list(model.objects.order_by("pk").values()) for model in (Account, Entry)] == before


def test_unique_values_that_were_swapped_are_restored():
    a, b = (Receipt.objects.filter(pk=Receipt.objects.create(key=key).pk) for key in "ab")
    swap = transaction.atomic(lambda: (a.update(key="c"), b.update(key="a"), a.update(key="b")))
    safe()(lambda trial: trial.run(swap))()
    assert (a.get().key, b.get().key) == ("a", "b")


# -- requests and mail ---------------------------------------------------------------------------------------


@task
def charge(pk, key):
    with transaction.atomic():
        row = Account.objects.select_for_update().get(pk=pk)
        if row.status == "new":
            keys = {
                "none": None,
                "stable": f"order-{pk}",
                "fresh": str(uuid.uuid4()),
                "clock": str(int(timezone.now().timestamp())),
            }
            reply = requests.post(
                "http://bank.test/charges",
                json={"order": pk},
                headers={"Idempotency-Key": keys[key]},
                timeout=5,
            )
            row.status = reply.json()["id"]
            row.save()


@unsafe(r"extra: POST bank.test /charges.*jobs_django.py:\d+\) took effect again.*Send an idempotency key")
def test_a_charge_in_a_transaction(trial, api):
    trial.run(charge.s(account(), "none"))


@pytest.mark.parametrize("key", ["fresh", "clock"])
@unsafe(r"with a different idempotency key")
def test_a_key_that_changes(trial, api, key):
    trial.run(charge.s(account(), key))


@safe(r"assumes that bank.test honors Idempotency-Key")
def test_a_stable_key(trial, api):
    trial.run(charge.s(account(), "stable"))


@task
def ask_first(pk):
    if not requests.get("http://bank.test/charges", params={"order": pk}, timeout=5).json():
        requests.post("http://bank.test/charges", json={"order": pk}, timeout=5)


@refused(r"some state carries over from one run to the next")
def test_a_fake_that_remembers_an_earlier_story(trial, api):
    trial.run(ask_first.s("A17"))


@task
def digest(remembers):
    for pk in Account.objects.order_by("pk").values_list("pk", flat=True):
        row = Account.objects.get(pk=pk)
        if not remembers or row.status == "new":
            body = f"{timezone.now():%H:%M}: https://shop.test/{pk}/{secrets.token_urlsafe()}"
            options = {"fail_silently": True} if remembers == "silently" else {}
            mail.send_mail("News", body, "shop@x.test", [f"user{pk}@x.test"], **options)
            Account.objects.filter(pk=pk).update(status="sent")


@unsafe(r"extra: mail")
def test_a_batch_of_mails_starts_again(trial):
    account(), account()
    trial.run(digest.s(False))


@safe(r"allows one duplicate email for each fault")
def test_only_the_mail_in_flight_is_repeated(trial):
    account(), account()
    trial.run(digest.s(True))
    assert len(mail.outbox) <= 3


@pytest.mark.filterwarnings("ignore::PendingDeprecationWarning", "ignore::DeprecationWarning")
@unsafe(r"missing: mail.*caught the error")
def test_fail_silently(trial):
    account()
    trial.run(digest.s("silently"))


def greet(name):
    mail.send_mail("Hello", "", "shop@x.test", [f"{name}@x.test"])


@task
def greet_later(name):
    greet(name)


@pytest.mark.parametrize("job", [lambda: greet("ada"), lambda: greet_later.delay("ada")])
@safe(r"Warning: If a job is delivered again after its last step, the email at jobs_django.py:\d+.*Record each")
def test_a_mail_without_a_guard(trial, job):
    trial.run(job)


@safe(ignore=["mail"])
def test_a_second_mail_that_does_no_harm(trial):
    trial.run(lambda: greet("ada"))
    assert mail.outbox


def greet_new_accounts(rows=Account.objects):
    for row in rows.filter(status="new"):
        greet(row.name)
        Account.objects.filter(pk=row.pk).update(status="sent")


@pytest.mark.parametrize(
    ("names", "expect"),
    [
        (
            ["ada"],
            safe(r"Warning: Two overlapping jobs both send the email at jobs_django.py:\d+.*Hold a lock"),
        ),
        (
            ["ada", "bob"],
            unsafe(r"Two overlapping jobs both sent the same email: mail.*Hold a lock", faults=["overlap"]),
        ),
    ],
)
def test_two_jobs_that_overlap_both_mail(names, expect):
    for name in names:
        account(name=name)
    expect(lambda trial: trial.run(greet_new_accounts, greet_new_accounts))()


@unsafe(r"when a worker freezes.*extra: mail.*Check the record right before you send each email")
def test_a_zombie_mails_everybody_on_its_old_list(trial):
    account(name="ada"), account(name="bob")
    trial.run(greet_new_accounts)


@transaction.atomic
def greet_under_a_row_lock():
    greet_new_accounts(Account.objects.select_for_update())


def greet_under_a_lock_with_a_timeout():
    if not cache.add("greeting", True, 300):
        raise RuntimeError("busy")
    try:
        greet_new_accounts()
    finally:
        cache.delete("greeting")


@pytest.mark.parametrize("job", [greet_under_a_row_lock, greet_under_a_lock_with_a_timeout])
@safe()
def test_a_lock_cures_the_race_for_a_mail(trial, job):
    account(name="ada")
    trial.run(job, job)


@task
def mail_by_position():
    """A retry writes to the first reader again, and never to the second."""
    readers = list(Account.objects.order_by("pk"))
    for reader in readers[: 2 - len(mail.outbox)]:
        mail.send_mail("Hello", "", "shop@x.test", [f"user{reader.pk}@x.test"])


@unsafe(r"mail.to has 2 distinct values without a fault, but 1 in this run", faults=["crash"])
def test_varying_ids_do_not_hide_a_mix_up(trial):
    account(), account()
    trial.run(mail_by_position.s())


# -- the cache and files -------------------------------------------------------------------------------------


@shared_task(bind=True, autoretry_for=(Exception,), max_retries=40)
def locked(self, pk, timeout, retries):
    if not cache.add(f"lock-{pk}", self.request.id, timeout):
        if retries:
            raise self.retry(countdown=10)
        return
    try:
        Account.objects.filter(pk=pk).update(status="done")
    finally:
        cache.delete(f"lock-{pk}")


@unsafe(r"found the lock or .done. flag at jobs_django.py:\d+ still set")
def test_a_dead_workers_lock(trial):
    trial.run(locked.s(account(), 300, False))


@unsafe(r"found the lock")
def test_a_lock_without_a_timeout(trial):
    trial.run(locked.s(account(), None, True))


@safe()
def test_many_short_retries_outlast_a_lock(trial):
    trial.run(locked.s(account(), 300, True))


@unsafe(r"cache hits: value is 2, not 1")
def test_a_counter_in_the_cache(trial):
    trial.run(lambda: (cache.add("hits", 0), cache.incr("hits")))


@unsafe(r"missing: cache page \(deleted=True\)")
def test_a_lost_invalidation(trial):
    cache.set("page", "old")
    trial.run(lambda: first_time("edit") and cache.delete("page"))


@unsafe(r"redis hits: value is 2, not 1")
def test_a_library_that_only_the_job_imports(trial):
    trial.run(lambda: importlib.import_module("fakeredis").FakeRedis(host="localhost").incr("hits"))


@unsafe(r"extra: file")
def test_a_storage_gives_a_second_file_another_name(trial, tmp_path):
    trial.run(lambda: FileSystemStorage(tmp_path).save("report.csv", ContentFile(b"1")))


# -- sub-tasks and producers ---------------------------------------------------------------------------------


@shared_task
def welcome(pk):
    Account.objects.filter(pk=Account.objects.get(pk=pk).pk).update(status="welcomed")


def sign_up(when):
    with transaction.atomic():
        pk = account(name="Ada")
        if when == "at once":
            welcome.delay(pk)
        elif when == "on commit":
            transaction.on_commit(lambda: welcome.delay(pk))


@task
def relay():
    for row in Account.objects.filter(status="new"):
        welcome.delay(row.pk)


@task
def start(pk, when):
    with transaction.atomic():
        first_time("start")
        row = Entry.objects.filter(account_id=pk).first() or Entry.objects.create(account_id=pk)
        (finish.delay_on_commit if when == "on commit" else finish.delay)(row.pk)


@shared_task
def finish(pk):
    Entry.objects.filter(pk=pk).update(cents=5)


@unsafe(r"inside a transaction.*transaction.on_commit")
def test_a_sub_task_before_the_commit(trial):
    trial.run(start.s(account(), "at once"))


@safe()
def test_a_sub_task_on_commit(trial):
    trial.run(start.s(account(), "on commit"))


@unsafe(r"transaction.on_commit")
def test_a_view_that_submits_before_its_commit(trial):
    trial.run(lambda: sign_up("at once"), retry=False)


@unsafe(r"outbox")
def test_a_view_that_crashes_after_its_commit(trial):
    trial.run(lambda: sign_up("on commit"), retry=False)


@safe()
def test_a_view_can_fail_as_a_whole(trial):
    trial.run(lambda: sign_up("never"), retry=False)
    trial.run(relay.s())


# -- refusals ------------------------------------------------------------------------------------------------


@refused(r"async ORM at jobs_django.py:\d+", UnwatchedError)
def test_the_async_orm(trial):
    async def job():
        await Account.objects.acreate()

    trial.run(job)


@refused(r"runs CREATE.* at jobs_django.py:\d+", UnwatchedError)
def test_a_new_table(trial):
    trial.run(lambda: connection.cursor().execute("CREATE TABLE extra (id int)"))


@refused(r"uses a database driver at jobs_django.py:\d+", UnwatchedError)
def test_a_statement_that_bypasses_the_orm(trial):
    trial.run(lambda: (Account.objects.count(), connection.connection.execute("DELETE FROM shop_entry")))


@refused(r"changes nothing")
def test_a_job_without_work(trial):
    trial.run(relay.s())


def test_a_database_that_is_no_tests(monkeypatch):
    connection.ensure_connection()
    monkeypatch.setitem(connection.settings_dict, "NAME", "latest_shop")
    refused(r"'latest_shop' doesn't look like a test database")(
        lambda trial: trial.run(activate.s(account()))
    )()
    monkeypatch.undo()
    assert not Account.objects.exists()


@pytest.mark.django_db
@pytest.mark.parametrize("auto", [False, True])
def test_a_transactional_test_is_refused_before_any_commit(auto):
    refused(r"transaction=True", auto=auto)(lambda trial: trial.run(trial.watch(lambda: account())))()  # noqa: PLW0108
    assert not Account.objects.exists()


@pytest.mark.django_db
@safe(r"Warning: The job reads the database at jobs_django.py:\d+, but the test runs inside", auto=False)
def test_a_transactional_test_can_read_without_auto(trial):
    counts = trial.watch(set())
    count = trial.watch(lambda: Account.objects.count())  # noqa: PLW0108 - not the ORM's own function
    trial.run(lambda: counts.add(count()))
    assert counts == {0}


# -- without auto --------------------------------------------------------------------------------------------


@unsafe(r"crashes before mail", auto=False)
def test_an_email_in_memory_is_a_step(trial):
    mail.outbox.clear()
    sent = trial.watch(set())

    def job():
        if 17 not in sent:
            sent.add(17)
            mail.send_mail("Ready", "", "shop@x.test", ["a@x.test"])

    trial.run(job)
    assert mail.outbox


def test_an_unwatched_statement_is_refused_before_it_runs():
    expect = refused(r"uses a database at jobs_django.py:\d+.*auto=True", UnwatchedError, auto=False)
    expect(lambda trial: trial.run(open_account.s("Ada")))()
    assert not Account.objects.exists()


@refused(r"uses a database at jobs_django.py:\d+", UnwatchedError, auto=False)
def test_a_connection_that_a_watched_call_opened_is_not_watched(trial):
    model = trial.watch(Account)
    trial.run(lambda: (model.objects.count(), Account.objects.count()))


@unsafe(r"freezes", auto=False)
def test_a_watched_model_is_not_atomic(trial):
    Account.objects.all().delete()
    model = trial.watch(Account)
    trial.run(lambda: model.objects.get_or_create(name="Ada"))
    assert Account.objects.count() == 1


# -- values that belong together -----------------------------------------------------------------------------


@task
def invite(pk, reads_back):
    code = secrets.token_urlsafe(12)
    Account.objects.filter(pk=pk, status="new").update(status=code)
    code = Account.objects.get(pk=pk).status if reads_back else code
    mail.send_mail("Welcome", f"Your code is {code}.", None, ["a@shop.test"])


@unsafe(r"mail.body and shop_account.status no longer hold the same random value.*read the stored value back")
def test_a_mailed_code_that_was_never_stored(trial):
    trial.run(invite.s(account(), False))


@safe(r"Warning: If a job is delivered again.*A duplicate email may contain a different code")
def test_a_mailed_code_that_is_read_back(trial):
    trial.run(invite.s(account(), True))


@unsafe(r"cache.value and mail.body no longer hold the same random value")
def test_a_numeric_code_in_a_mails_html_that_was_never_stored(trial):
    def job():
        code = 100_000 + secrets.randbelow(900_000)
        cache.add("code", code, None)
        mail.send_mail("Sign in", "See the HTML.", None, ["a@shop.test"], html_message=f"<b>{code}</b>")

    trial.run(job)


@refused(r'ignore=\["cache dice"\]')
def test_a_number_that_varies_is_ignored_by_its_key_alone(trial):
    trial.run(lambda: cache.set("dice", secrets.randbelow(10**8), None))


@pytest.fixture
def subscriber():
    return account(until=timezone.now().replace(microsecond=123_456))


@unsafe(r"until is")
def test_a_minute_is_added_twice_to_a_time_of_the_fixture(trial, subscriber):
    rows = Account.objects.filter(pk=subscriber)
    trial.run(lambda: rows.update(until=F("until") + datetime.timedelta(minutes=1)))


@task
def open_receipt(key):
    Receipt.objects.create(key=key)


@unsafe(r"open_receipt fails again and again until its retries are used up: IntegrityError.*jobs_django.py:\d+")
def test_a_task_that_fails_on_every_retry(trial):
    trial.run(open_receipt.s("r1"))


@shared_task
def open_receipt_without_retries():
    Receipt.objects.create(key="r1")


@safe(r"Warning: After some faults, \S+ ends as failed, with IntegrityError.* at jobs_django.py:\d+")
def test_a_second_delivery_that_fails_once(trial):
    trial.run(open_receipt_without_retries.s())


@shared_task
def marks_its_failure(pk):
    with transaction.atomic():
        try:
            Account.objects.filter(pk=pk).update(status="done")
        except Exception:
            Account.objects.filter(pk=pk).update(status="failed")
            raise


@unsafe(r"error handling itself raises TransactionManagementError", faults=["error"])
def test_error_handling_in_a_broken_transaction(trial):
    trial.run(marks_its_failure.s(account()))


@transaction.atomic
def charge_for_a_new_row():
    key = f"account-{Account.objects.get_or_create(name='Ada')[0].pk}"
    requests.post(
        "http://bank.test/charges", json={}, headers={"Idempotency-Key": key}, timeout=5
    ).raise_for_status()


@(safe if connection.vendor == "sqlite" else unsafe)(
    r"Warning: The idempotency key at|a different idempotency key", faults=["crash"]
)
def test_a_key_with_the_id_of_a_row_that_is_rolled_back(trial, api):
    trial.run(charge_for_a_new_row)


@safe(faults=["crash"])
def test_a_key_with_the_id_of_a_committed_row(trial, api):
    def job():
        with transaction.atomic():
            pk = Account.objects.get_or_create(name="Ada")[0].pk
        requests.post("http://bank.test/charges", json={}, headers={"Idempotency-Key": f"a-{pk}"}, timeout=5)

    trial.run(job)


@task
def pay_in(pk):
    credit.delay(pk, uuid.uuid4().hex, "F")


@unsafe(r"Each attempt called submit credit \S+ with different arguments")
def test_a_sub_task_gets_a_new_id_from_each_attempt(trial):
    trial.run(pay_in.s(account()))


@pytest.mark.skipif(connection.vendor != "postgresql", reason="SQLite has no procedures")
@unsafe(r"CALL abs")
def test_callproc_is_a_step(trial):
    pk = account()

    def job():
        with connection.cursor() as cursor:
            cursor.callproc("abs", [-5])
            Account.objects.filter(pk=pk).update(balance=F("balance") + cursor.fetchone()[0])

    trial.run(job)


@unsafe("can raise django.InterfaceError without any effect", faults=["error"])
def test_a_closed_connection_stores_nothing(trial):
    def job():
        with suppress(InterfaceError):
            first_time("paid")

    trial.run(job)


def test_an_error_has_the_drivers_error_as_its_cause():
    causes = [error.__cause__ for error in injected(lambda _: first_time("paid"))]
    driver = connection.Database
    assert set(map(type, causes)) == {driver.OperationalError, driver.InterfaceError}
    if connection.vendor == "sqlite":
        assert causes[0].sqlite_errorname == "SQLITE_IOERR"
