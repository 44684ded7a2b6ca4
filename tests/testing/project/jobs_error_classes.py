"""Jobs that conclude from an error's class whether a call took effect."""

import smtplib
import sqlite3
from contextlib import suppress

import boto3
import fakeredis
import httpx
import pytest
import redis
import requests
import rq
from botocore import exceptions as aws
from django.core.cache import cache
from django.core.mail import send_mail
from moto import mock_aws
from verdicts import safe, unsafe

CHARGES = "http://bank.test/charges"


def count():
    cache.incr("count")


@pytest.fixture(scope="module")
def sqs():
    with mock_aws():
        yield boto3.resource("sqs").create_queue(QueueName="out")


@pytest.fixture
def call(library, api, sqs):
    """Return a call of the library that has an effect each time."""
    store = fakeredis.FakeRedis()
    client = httpx.Client(transport=httpx.MockTransport(lambda _: httpx.Response(200)))
    cache.set("count", 0)
    return {
        "requests": lambda: requests.post(CHARGES, json={}, timeout=5).raise_for_status(),
        "httpx": lambda: client.post(CHARGES).raise_for_status(),
        "redis": lambda: store.incr("count"),
        "rq": lambda: rq.Queue(connection=store).enqueue(count),
        "boto3": lambda: sqs.send_message(MessageBody="{}"),
        "cache": count,
        "mail": lambda: send_mail("Hello", "", "shop@example.org", ["bo@example.org"]),
    }[library]


def resending(call, error):
    try:
        call()
    except error:
        call()


def trusting(call, error):
    with suppress(error):
        call()


@pytest.mark.parametrize(
    ("library", "error"),
    [
        ("requests", requests.ConnectTimeout),
        ("httpx", (httpx.ConnectError, httpx.ConnectTimeout, httpx.PoolTimeout)),
        ("boto3", (aws.EndpointConnectionError, aws.ConnectTimeoutError)),
        ("mail", (ConnectionRefusedError, smtplib.SMTPConnectError)),
    ],
)
@safe()
def test_a_call_that_never_connected_can_be_sent_again(trial, call, error):
    trial.run(lambda: resending(call, error), retry=False)


@pytest.mark.parametrize(
    ("library", "error"),
    [
        ("requests", requests.ConnectionError),
        ("httpx", httpx.NetworkError),
        ("httpx", httpx.RemoteProtocolError),
        ("redis", redis.ConnectionError),
        ("boto3", aws.ConnectionClosedError),
        ("cache", ConnectionError),
        ("cache", redis.ConnectionError),
    ],
)
@unsafe(r"can raise [\w.]+ after it took effect")
def test_a_broken_connection_can_have_had_its_effect(trial, call, error):
    trial.run(lambda: resending(call, error), retry=False)


@pytest.mark.parametrize(
    ("library", "error"),
    [
        ("requests", requests.Timeout),
        ("requests", requests.ReadTimeout),
        ("httpx", httpx.TimeoutException),
        ("httpx", httpx.ReadTimeout),
        ("redis", redis.TimeoutError),
        ("rq", redis.TimeoutError),
        ("boto3", aws.ReadTimeoutError),
        ("boto3", aws.ClientError),
        ("cache", TimeoutError),
        ("mail", TimeoutError),
    ],
)
@unsafe(r"can raise [\w.]+ without any effect", faults=["error"])
def test_a_timeout_can_have_had_no_effect(trial, call, error):
    trial.run(lambda: trusting(call, error))


@pytest.mark.parametrize("library", ["requests"])
@unsafe(r'\(requests.ReadTimeout\).*story="error:requests.ReadTimeout@1"', story="error:requests.ReadTimeout@1")
def test_such_a_run_can_be_replayed(trial, call):
    trial.run(lambda: trusting(call, requests.Timeout))


@pytest.mark.parametrize(("job", "verdict"), [(resending, safe), (trusting, unsafe)])
def test_a_drivers_own_error(job, verdict):
    def body(trial):
        connect = trial.connect(lambda: sqlite3.connect(trial.folder / "test.db", isolation_level=None))
        connect().execute("CREATE TABLE paid (id PRIMARY KEY)")
        insert = "INSERT OR IGNORE INTO paid VALUES (1)"
        trial.run(lambda: job(lambda: connect().execute(insert), sqlite3.OperationalError))

    verdict()(body)()


@pytest.mark.parametrize(("journal", "verdict"), [("WAL", safe), ("DELETE", unsafe)])
def test_sqlite_locks_a_writer_out_only_at_a_commit_without_wal(journal, verdict):
    def pay(db):
        db.execute("INSERT INTO entries SELECT 5 WHERE NOT EXISTS (SELECT * FROM paid)")
        db.execute("INSERT OR IGNORE INTO paid VALUES (1)")

    def job(db):
        resending(lambda: pay(db), sqlite3.OperationalError)
        trusting(db.commit, sqlite3.OperationalError)

    def body(trial):
        connect = trial.connect(lambda: sqlite3.connect(trial.folder / "test.db"))
        connect().executescript(
            f"PRAGMA journal_mode = {journal}; CREATE TABLE paid (id PRIMARY KEY); CREATE TABLE entries (cents)"
        )
        trial.run(lambda: job(connect()))

    verdict(faults=["error"])(body)()


@pytest.mark.parametrize(
    ("error", "verdict"),
    [
        (TimeoutError, unsafe("can raise TimeoutError without any effect")),
        (PermissionError, safe(r"Warning.*PermissionError at jobs_error_classes.py:\d+")),
        (FileExistsError, safe()),
    ],
)
def test_a_files_other_errors(error, verdict):
    def body(trial):
        trial.run(lambda: trusting(lambda: (trial.folder / "report").write_text("done"), error))

    verdict(body)()


@pytest.mark.parametrize("library", ["requests", "boto3"])
@safe(faults=["error"])
def test_a_job_can_log_an_errors_details(trial, call):
    def job():
        try:
            call()
        except requests.ConnectTimeout as error:
            print(error.request.url)
            raise
        except aws.ClientError as error:
            print(error.response["ResponseMetadata"]["RequestId"])
            raise

    trial.run(job)
