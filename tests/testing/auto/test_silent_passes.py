"""Where the crash test can't tell, a pass warns and names the line. Other passes don't warn."""

import gzip
import importlib
import socket
import sys
import threading
import uuid
import zipfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from unittest import mock

import pytest

from jobqueue import JobQueue, ManualClock, RetryPolicy
from jobqueue.testing import CrashTestError, UnsafeJobError, UnwatchedError, crash_test
from jobqueue.testing.auto import libraries
from tests.testing.fakes import Bank, Cache

LINE = r"test_silent_passes\.py:\d+"
charge = rate = None
both_modes = pytest.mark.parametrize("auto", [False, True])


def mark(trial):
    (trial.folder / "done").touch()


# -- fakes ---------------------------------------------------------------------------------------------------


@both_modes
@pytest.mark.parametrize(("is_marked_first", "words"), [(False, "more often"), (True, "less often")])
def test_an_assertion_about_something_else(auto, is_marked_first, words):
    def body(trial):
        bank, cache = trial.watch(Bank()), trial.watch(Cache())
        steps = [lambda: bank.charge(17), lambda: cache.set("paid", 1)]
        trial.run(lambda: cache.get("paid") or [step() for step in steps[:: -1 if is_marked_first else 1]])
        assert cache.get("paid")

    with pytest.warns(UserWarning, match=rf"bank\.charge \({LINE}\) is called {words}"):
        crash_test(body, auto=auto, faults=["crash"])()


@both_modes
def test_a_patched_function_that_keeps_nothing(auto):
    def body(trial):
        trial.patch(f"{__name__}.charge", lambda cents: {"id": cents})
        done = trial.watch(set())
        trial.run(lambda: (charge(100), done.add(1)))
        assert done

    with pytest.warns(
        UserWarning, match=rf"charge \({LINE}\) is called more often. The fake doesn't record its calls"
    ):
        crash_test(body, auto=auto, faults=["crash"])()
    crash_test(body, auto=True, ignore=["charge"], faults=["crash"])()


@both_modes
def test_fakes_that_are_judged_or_unharmed_need_no_warning(auto):
    def body(trial):
        fake, cache = Bank(), trial.watch(Cache(trial.now))
        bank = trial.watch(fake)

        def job():
            cache.lock("17", 1000)
            bank.has(17)
            bank.charge(17, key="17")
            cache.set("paid", 1)

        trial.run(job)
        assert fake.total == 100

    crash_test(body, auto=auto, max_switches=0)()


def test_by_hand_a_test_can_accept_duplicates():
    def body(trial):
        inbox = []
        send = trial.watch(lambda: inbox.append("hello"))
        trial.run(send)
        assert len(inbox) >= 1

    crash_test(body)()


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "call",
    [
        lambda key: charge(100, idempotency_key=key),
        lambda key: charge(100, key),
        lambda key: charge(100, headers={"Idempotency-Key": key}),
    ],
)
@pytest.mark.parametrize("keeps", [False, True])
def test_a_key_as_an_argument(call, keeps):
    def body(trial, key):
        calls = []

        def fake(cents, idempotency_key=None, headers=None):
            calls.extend([(cents, idempotency_key, headers)] * keeps)

        trial.patch(f"{__name__}.charge", fake)
        trial.run(lambda: call(key()))

    test = crash_test(body, auto=True, faults=["crash"])
    assert "The test assumes that charge honors its idempotency key." in test.report(lambda: "17").notes
    test(lambda: "17")
    with pytest.raises(UnsafeJobError, match="extra: charge"):
        test(lambda: uuid.uuid4().hex)


def test_one_key_for_two_calls():
    def body(trial):
        pay = trial.watch(mock.Mock(), "pay")
        trial.run(lambda: [pay(cents, idempotency_key="17") for cents in (1, 2)])

    with pytest.raises(UnsafeJobError, match=r"unsafe even without a fault(?s:.*)two different requests"):
        crash_test(body, auto=True)()


def test_two_receivers_can_get_the_same_key():
    def body(trial):
        pay, ship = trial.watch(mock.Mock(), "pay"), trial.watch(mock.Mock(), "ship")
        trial.run(lambda: (pay(100, idempotency_key="17"), ship("book", idempotency_key="17")))

    report = crash_test(body, auto=True).report()
    assert (report.story, report.warnings) == (None, [])


def test_a_client_token_for_two_calls_only_warns():
    def body(trial):
        pay = trial.watch(mock.Mock(), "pay")
        trial.run(partial(pay, 1, client_token="ours"), partial(pay, 2, client_token="ours"))  # noqa: S106

    with pytest.warns(UserWarning, match=r'isn.t an idempotency key, pass ignore=\["client_token"\]'):
        crash_test(body, auto=True)()
    assert crash_test(body, auto=True, ignore=["client_token"]).report().story is not None


def test_a_fresh_client_token_for_a_fake_that_keeps_nothing_only_warns():
    def body(trial):
        look_up = trial.watch(lambda client_token: client_token[:4], "look_up")
        trial.run(lambda: (look_up(uuid.uuid4().hex), mark(trial)))

    with pytest.warns(UserWarning, match="The fake doesn't record its calls"):
        crash_test(body, auto=True)()


def test_one_key_for_two_equal_calls():
    def body(trial):
        pay = trial.watch(lambda _cents, **_: None, "pay")
        trial.run(lambda: [pay(cents, idempotency_key="17") for cents in (1, 1)])

    with pytest.warns(UserWarning, match=rf"repeats pay \({LINE}\) with the same idempotency key"):
        crash_test(body, auto=True, faults=["crash"])()


@pytest.mark.parametrize(
    ("jobs", "warnings"),
    [
        (lambda bill: [lambda: bill(1), lambda: bill(2)], 1),
        (lambda bill: [lambda order=order: bill(order) for order in (1, 2)], 1),
        (lambda bill: [partial(bill, 1), partial(bill, 2)], 1),
        (lambda bill: [(bill, "1"), (bill, "2")], 1),
        (lambda bill: [lambda: bill(1), lambda: bill(1)], 0),
        (lambda bill: [partial(bill, 1), partial(bill, 1)], 0),
        (lambda bill: [(bill, "1"), (bill, "1")], 0),
    ],
)
def test_one_key_for_two_jobs_but_not_for_one_job_twice(jobs, warnings):
    def body(trial):
        pay = trial.watch(lambda _cents, **_: None, "pay")
        trial.run(*jobs(lambda _order: pay(100, idempotency_key="customer-5")))

    report = crash_test(body, auto=True, faults=["crash"]).report()
    assert report.story is None
    assert [warning.partition(" (")[0] for warning in report.warnings] == [
        "Two different jobs send pay"
    ] * warnings


def bill(trial):
    cents = 100 * rate()
    charge(cents)
    mark(trial)


class FakeMeter:
    def __init__(self):
        self.readings = 0

    def read(self):
        self.readings += 1
        return 1


@pytest.mark.parametrize(
    ("name", "kind", "warnings"),
    [("charge", "append", 1), ("charge", "function", 1), ("rate", "method", 1), ("rate", "function", 0)],
)
def test_a_fake_that_nothing_watches(monkeypatch, name, kind, warnings):
    def body(trial):
        fakes = {"append": [].append, "function": lambda *_: 1, "method": FakeMeter().read}
        for one, fake in {"charge": int, "rate": int, name: fakes[kind]}.items():
            monkeypatch.setitem(globals(), one, fake)
        trial.run(lambda: bill(trial))

    found = crash_test(body, auto=True).report().warnings
    assert [one.partition(":")[0] for one in found] == [
        f"The job calls {name} (test_silent_passes.py"
    ] * warnings
    crash_test(body, auto=True, ignore=[name])()


def test_error_handling_that_breaks_in_a_job_that_is_retried_anyway():
    def job(trial):
        try:
            mark(trial)
        except OSError as error:
            print(error.response)
            raise

    with pytest.warns(UserWarning, match=rf"error handling itself raises AttributeError.* at {LINE}"):
        crash_test(lambda trial: trial.run(lambda: job(trial)), auto=True)()


# -- libraries without hooks ---------------------------------------------------------------------------------


@pytest.fixture
def library(tmp_path, monkeypatch):
    """Return a function that installs and imports a module."""
    (folder := tmp_path / "site-packages").mkdir()
    monkeypatch.syspath_prepend(folder)

    def install(name, source):
        (folder / f"{name}.py").write_text(source)
        importlib.invalidate_caches()
        return importlib.import_module(name)

    yield install
    for file in folder.glob("*.py"):
        del sys.modules[file.stem]


@pytest.mark.parametrize("name", ["flask_mail", "acme_mailer", "jobqueue"])
def test_a_library_that_sends_and_has_no_hook(name, library):
    if name == "jobqueue":
        sender = mock.NonCallableMock(send=JobQueue(ManualClock(), RetryPolicy(3, 1, 1)).submit)
    else:
        sender = library(name, "def send(*message): pass")

    def body(trial):
        trial.run(lambda: (mark(trial), sender.send("mail", "hello")))

    with pytest.warns(UserWarning, match=rf"sends through {name}\S* at {LINE}"):
        crash_test(body, auto=True, faults=["crash"])()


def test_a_library_that_sends_through_a_step_needs_no_warning(library):
    send = library("mail_folder", "def send(folder): (folder / 'mail').touch()").send
    crash_test(lambda trial: trial.run(lambda: send(trial.folder)), auto=True)()


@both_modes
def test_another_version_matters_only_if_the_job_uses_it(auto, library, monkeypatch):
    old = library("old_orm", "def save(): pass")
    library("old_hooks", "def install(hooks): from old_orm import Connection")
    monkeypatch.setitem(libraries.LIBRARIES, "old_orm", "old_hooks")

    def body(trial, work):
        done = trial.watch(set())
        old.save()
        trial.run(lambda: (done.add(1), work()))

    crash_test(body, auto=auto)(int)
    with pytest.raises(CrashTestError, match=LINE) if auto else pytest.warns(UserWarning, match="old_orm"):
        crash_test(body, auto=auto)(old.save)


CACHING = """
known = set()
def look_up(folder):
    if not known:
        known.add(1)
        (folder / "cache").write_text("1")
"""


def test_what_a_library_does_only_once_is_no_difference(library, tmp_path):
    look_up = library("suffixes", CACHING).look_up
    crash_test(lambda trial: trial.run(lambda: (look_up(tmp_path), mark(trial))), auto=True)()


def test_what_the_job_itself_does_only_once_gets_a_warning(tmp_path):
    seen = set()

    def job(trial):
        if not seen:
            seen.add(1)
            (tmp_path / "charged").touch()
        mark(trial)

    with pytest.warns(UserWarning, match=rf"Only the first run called open file \({LINE}\)"):
        crash_test(lambda trial: trial.run(lambda: job(trial)), auto=True)()


# -- sockets -------------------------------------------------------------------------------------------------


def in_a_thread(work):
    (thread := threading.Thread(target=work)).start()
    thread.join()


def in_a_pool(work):
    with ThreadPoolExecutor(1) as pool:
        pool.submit(work)


@pytest.mark.parametrize("where", [lambda work: work(), in_a_thread, in_a_pool])
@pytest.mark.parametrize("event", ["socket.connect", "socket.sendto"])
def test_not_even_a_watched_function_reaches_another_machine(where, event):
    reached = []

    def send():
        with socket.socket() as client, suppress(Exception):
            sys.audit(event, client, ("192.0.2.1", 80))  # only the event: the socket stays unused
            reached.append(True)

    with pytest.raises(UnwatchedError, match=r"a real call goes to 192\.0\.2\.1"):
        crash_test(lambda trial: trial.run(trial.watch(lambda: where(send))), auto=True)()
    assert not reached


# -- archives ------------------------------------------------------------------------------------------------


def write_gzip(path, mode):
    with gzip.open(path, f"{mode}t") as file:
        file.write("17,100\n")


def write_zip(path, mode):
    with zipfile.ZipFile(path, mode) as archive:
        archive.writestr("17.csv", "17,100\n")


@pytest.mark.filterwarnings("ignore:Duplicate name")
@pytest.mark.parametrize(("write", "found"), [(write_gzip, "not '17,100'"), (write_zip, "extra: file.*17.csv")])
def test_the_time_in_an_archive_hides_no_second_append(write, found):
    def writing(mode):
        return crash_test(lambda trial: trial.run(lambda: write(trial.folder / "rows", mode)), auto=True)

    writing("w")()
    with pytest.raises(UnsafeJobError, match=found):
        writing("a")()


def test_the_time_in_a_binary_file_hides_no_growth():
    def writing(mode):
        def job(folder):
            with (folder / "rows").open(mode) as file:
                file.write(b"\0" + uuid.uuid4().bytes)

        return crash_test(lambda trial: trial.run(lambda: job(trial.folder)), auto=True)

    writing("wb")()
    with pytest.warns(UserWarning, match=rf"binary data that the job writes at {LINE} is larger"):
        writing("ab")()
