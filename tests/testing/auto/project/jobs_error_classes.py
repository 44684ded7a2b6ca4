"""Jobs that conclude from an error's class whether a call took effect."""

import errno
import shutil
import smtplib
import sqlite3
from contextlib import closing, suppress
from pathlib import Path

import boto3
import fakeredis
import httpx
import pytest
import redis
import requests
import responses
import rq
from botocore import exceptions as aws
from botocore import xform_name
from botocore.config import Config
from django.core import mail
from django.core.cache import cache
from django.core.mail import get_connection, send_mail, send_mass_mail
from moto import mock_aws
from urllib3.exceptions import NewConnectionError
from verdicts import injected, refused, safe, unsafe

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
        (OSError, unsafe("missing: file")),
        (TimeoutError, safe()),
        (PermissionError, safe(r"Warning.*call at jobs_error_classes.py:\d+ raises PermissionError")),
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


# -- HTTP and AWS --------------------------------------------------------------------------------------------


@pytest.mark.parametrize("library", ["requests", "httpx", "boto3"])
def test_a_reply_that_is_cut_short_has_had_its_effect(library, cutting_server):
    once = Config(retries={"total_max_attempts": 1})
    client = boto3.client("sqs", endpoint_url=cutting_server.url, config=once)
    call = {
        "requests": lambda: requests.post(cutting_server.url, timeout=60).raise_for_status(),
        "httpx": lambda: httpx.post(cutting_server.url, timeout=60).raise_for_status(),
        "boto3": lambda: client.send_message(QueueUrl=cutting_server.url, MessageBody="{}"),
    }[library]
    with pytest.raises((requests.RequestException, httpx.HTTPError, aws.BotoCoreError)) as real:
        call()
    cutting_server.cuts = False

    def body(trial):
        trial.run(lambda: resending(call, real.type), retry=False)

    unsafe(rf"{real.typename} after it took effect", faults=["lost_reply"])(body)()


@pytest.mark.parametrize(
    ("method", "stream", "can_be_cut"), [("POST", False, True), ("POST", True, False), ("HEAD", False, False)]
)
def test_only_a_call_that_reads_a_body_finds_it_cut(method, stream, can_be_cut):
    with responses.RequestsMock() as mock:
        mock.add(method, CHARGES)
        errors = injected(lambda _: requests.request(method, CHARGES, stream=stream, timeout=5))
    assert (requests.exceptions.ChunkedEncodingError in map(type, errors)) == can_be_cut


@pytest.mark.parametrize("library", ["requests"])
def test_a_refused_connection_differs_from_a_broken_one_by_its_cause(call):
    def reasons(fault):
        errors = injected(lambda _: call(), faults=[fault])
        return {type(getattr(error.args[0], "reason", None)) for error in errors}

    assert NewConnectionError in reasons("error")
    assert NewConnectionError not in reasons("lost_reply")


@pytest.mark.parametrize("library", ["requests", "httpx"])
def test_an_error_has_its_request(call):
    for error in injected(lambda _: call()):
        if isinstance(error, requests.exceptions.ChunkedEncodingError):
            assert error.request is None
        else:
            assert error.request.url == CHARGES


@pytest.mark.parametrize("library", ["requests", "httpx"])
@pytest.mark.usefixtures("api")
def test_an_error_of_a_client_that_is_watched_by_hand_has_a_request(library):
    clients = {
        "requests": requests.Session(),
        "httpx": httpx.Client(transport=httpx.MockTransport(lambda _: httpx.Response(200))),
    }
    errors = injected(lambda trial: trial.watch(clients[library]).post(CHARGES, json={}))
    without = {type(error) for error in errors if error.request is None}
    assert without == ({requests.exceptions.ChunkedEncodingError} if library == "requests" else set())


@pytest.mark.parametrize("timeout", [5, None])
def test_a_pool_times_out_only_with_a_timeout(timeout):
    client = httpx.Client(transport=httpx.MockTransport(lambda _: httpx.Response(200)), timeout=timeout)
    errors = injected(lambda _: client.post(CHARGES))
    assert (httpx.PoolTimeout in map(type, errors)) == (timeout is not None)


@pytest.mark.parametrize(
    ("service", "operation", "parameters", "code"),
    [
        ("dynamodb", "ListTables", {}, "InternalServerError"),
        ("lambda", "ListFunctions", {}, "ServiceException"),
        ("s3", "ListBuckets", {}, "InternalError"),
        ("s3", "HeadBucket", {"Bucket": "shop"}, "500"),
    ],
)
@pytest.mark.usefixtures("sqs")
def test_a_500_has_the_services_own_code_and_class(service, operation, parameters, code):
    boto3.client("s3").create_bucket(Bucket="shop")
    client = boto3.client(service)
    errors = injected(lambda _: getattr(client, xform_name(operation))(**parameters))
    replies = {
        (type(error), error.operation_name, error.response["Error"]["Code"])
        for error in errors
        if isinstance(error, aws.ClientError)
    }
    assert replies == {(client.exceptions.from_code(code), operation, code)}
    endpoints = {error.kwargs["endpoint_url"] for error in errors if isinstance(error, aws.BotoCoreError)}
    assert endpoints == {client.meta.endpoint_url}


# -- Redis, the cache and mail -------------------------------------------------------------------------------


@pytest.mark.parametrize(("watches", "verdict"), [(True, safe), (False, unsafe)])
def test_after_watch_a_broken_connection_has_another_class(watches, verdict):
    store = fakeredis.FakeRedis()

    def increment():
        with store.pipeline() as pipeline:
            if watches:
                pipeline.watch("count")
                pipeline.multi()
            pipeline.incr("count").execute()

    verdict()(lambda trial: trial.run(lambda: resending(increment, redis.ConnectionError), retry=False))()


@pytest.mark.parametrize(("library", "code"), [("cache", errno.ECONNRESET), ("mail", errno.ECONNREFUSED)])
def test_a_broken_connection_has_an_errno(call, code):
    codes = {error.errno for error in injected(lambda _: call()) if isinstance(error, ConnectionError)}
    assert codes == {code}


def send_two():
    send_mass_mail([("Hello", "", "shop@example.org", [f"{name}@example.org"]) for name in ("al", "bo")])


def test_a_mail_server_refuses_no_connection_between_two_mails():
    already_sent = set()

    def job(_):
        mail.outbox.clear()
        try:
            send_two()
        except ConnectionRefusedError:
            already_sent.add(len(mail.outbox))

    injected(job)
    assert already_sent == {0}


@pytest.mark.parametrize(
    ("is_open", "verdict"),
    [
        (False, unsafe(faults=["error"])),
        (True, safe("Warning.*call at .* raises ConnectionRefusedError", faults=["error"])),
    ],
)
def test_a_refusal_of_an_open_mail_connection_only_warns(is_open, verdict):
    def job():
        connection = get_connection()
        connection.open()
        if not is_open:
            connection.close()
        send_mail("Hello", "", "shop@example.org", ["bo@example.org"], connection=connection)

    verdict(lambda trial: trial.run(lambda: trusting(job, ConnectionRefusedError)))()


# -- files ---------------------------------------------------------------------------------------------------


def test_a_files_errors_have_the_systems_details(tmp_path):
    draft, report = str(tmp_path / "draft"), str(tmp_path / "report")

    def job(_):
        Path(draft).write_text("done")
        Path(draft).replace(report)

    assert {(type(error), error.errno, error.filename, error.filename2) for error in injected(job)} == {
        (OSError, errno.EIO, draft, None),
        (PermissionError, errno.EACCES, draft, None),
        (OSError, errno.EIO, None, None),  # a write to an open file
        (OSError, errno.EIO, draft, report),
        (PermissionError, errno.EACCES, draft, report),
    }


@pytest.mark.parametrize("ignore_errors", [True, False])
def test_rmtree_can_ignore_errors(tmp_path, ignore_errors):
    def job(_):
        (tmp_path / "scratch").mkdir(exist_ok=True)
        shutil.rmtree(tmp_path / "scratch", ignore_errors=ignore_errors)

    assert bool(injected(job)) != ignore_errors


# -- SQLite's locks ------------------------------------------------------------------------------------------

READ = "SELECT count(*) FROM paid"
WRITE = "INSERT OR IGNORE INTO paid VALUES (1)"


@pytest.mark.parametrize(
    ("journal", "earlier", "statement", "is_locked"),
    [
        ("DELETE", [], WRITE, True),
        ("WAL", [], WRITE, True),
        ("WAL", ["BEGIN", READ], WRITE, True),
        ("DELETE", ["BEGIN", READ], WRITE, True),
        ("WAL", ["BEGIN", WRITE, "COMMIT"], WRITE, True),
        ("WAL", ["BEGIN", "CREATE TEMP TABLE mine (id)", "INSERT INTO mine VALUES (1)"], WRITE, True),
        ("DELETE", ["BEGIN", f"/* claim */ {WRITE}"], WRITE, False),
        ("DELETE", ["BEGIN", f"WITH one AS (SELECT 1) {WRITE}"], WRITE, False),
        ("DELETE", ["SAVEPOINT all_of_it", "CREATE TABLE IF NOT EXISTS audit (what)"], WRITE, False),
        ("WAL", ["begin /* now */ immediate"], WRITE, False),
        ("DELETE", ["PRAGMA locking_mode = EXCLUSIVE", WRITE], WRITE, False),
        ("DELETE", [], READ, True),
        ("WAL", [], READ, False),
        ("DELETE", ["BEGIN", READ], READ, False),
        ("DELETE", [], "BEGIN IMMEDIATE", True),
        ("DELETE", [], "BEGIN", False),
        ("DELETE", ["BEGIN", WRITE], "ROLLBACK", False),
        ("DELETE", ["SAVEPOINT all_of_it", WRITE], "RELEASE all_of_it", True),
        ("DELETE", ["BEGIN", WRITE], "-- done\nCOMMIT", True),
        ("WAL", ["BEGIN", WRITE], "-- done\nCOMMIT", False),
        ("WAL", ["ATTACH '{folder}/other.db' AS other"], "CREATE TABLE IF NOT EXISTS other.log (id)", True),
    ],
)
def test_sqlite_is_locked_only_for_a_statement_that_lacks_a_lock(journal, earlier, statement, is_locked):
    codes = set()

    def job(db, folder):
        (folder / "begun").touch()  # a job without an effect is refused
        db.row_factory = lambda _, row: {"row": row}
        for sql in earlier:
            db.execute(sql.format(folder=folder)).fetchall()
        try:
            db.execute(statement).fetchall()
        except sqlite3.OperationalError as error:
            codes.add(error.sqlite_errorcode)
            raise

    def body(trial):
        connect = trial.connect(lambda: sqlite3.connect(trial.folder / "test.db", isolation_level=None))
        with closing(connect()) as db:
            db.executescript(f"PRAGMA journal_mode = {journal}; CREATE TABLE paid (id PRIMARY KEY)")
        trial.run(lambda: job(connect(), trial.folder))

    safe(faults=["error"])(body)()
    assert codes == ({sqlite3.SQLITE_BUSY} if is_locked else set())


@safe(faults=["error"])
def test_a_job_that_sets_a_busy_timeout_waits_for_no_injected_lock(trial):
    def job(db):
        db.executescript(f"PRAGMA busy_timeout = 3600000; {WRITE}")
        db.execute("INSERT OR IGNORE INTO paid VALUES (2)")
        db.execute("PRAGMA busy_timeout = 3600000")
        db.commit()

    connect = trial.connect(lambda: sqlite3.connect(trial.folder / "test.db"))
    connect().execute("CREATE TABLE paid (id PRIMARY KEY)")
    trial.run(lambda: job(connect()))


@safe("Warning.*error handling itself raises AttributeError", faults=["error"])
def test_a_handler_that_breaks_on_a_locked_database_is_named(trial):
    def job():
        try:
            connect().execute(WRITE)
        except sqlite3.OperationalError as error:
            print(error.pgcode)

    connect = trial.connect(lambda: sqlite3.connect(trial.folder / "test.db", isolation_level=None))
    connect().execute("CREATE TABLE paid (id PRIMARY KEY)")
    trial.run(job)


# -- replaying an error that a step can't raise -----------------------------------------------------------


def export(trial):
    """Run a job whose steps are rmtree, open, write and rename."""
    (trial.folder / "scratch").mkdir()

    def job():
        shutil.rmtree(trial.folder / "scratch", ignore_errors=True)
        (trial.folder / "draft").write_text("done")
        (trial.folder / "draft").replace(trial.folder / "report")

    trial.run(job)


@pytest.mark.parametrize(
    "story",
    [
        "error@9",
        "error:TimeoutError@5",
        "error:KeyError@1",
        "lost_reply@1",
        "error_503@2",
        "error@1",
        "error:PermissionError@3",
        "error:TimeoutError@2",
        "error@2 crash@99",
    ],
)
def test_an_error_that_a_file_operation_cannot_raise_does_not_fit(story):
    refused("doesn't fit", story=story)(export)()


@pytest.mark.parametrize("name", ["TimeoutError", "ConnectionRefusedError", "smtplib.SMTPConnectError"])
def test_a_connection_error_between_two_mails_does_not_fit(name):
    refused("doesn't fit", story=f"error:{name}@2")(lambda trial: trial.run(send_two))()


@refused("doesn't fit", story="error:httpx.PoolTimeout@1")
def test_the_timeout_of_a_pool_without_one_does_not_fit(trial):
    client = httpx.Client(
        transport=httpx.MockTransport(lambda _: httpx.Response(200)), timeout=httpx.Timeout(5, pool=None)
    )
    trial.run(lambda: client.post(CHARGES))


@pytest.mark.parametrize("story", ["error:redis.TimeoutError@2", "lost_reply:redis.ConnectionError@2"])
def test_another_class_after_watch_does_not_fit(story):
    store = fakeredis.FakeRedis()

    def body(trial):
        trial.run(lambda: store.transaction(lambda pipe: pipe.set("b", 1), "a"))

    refused("doesn't fit", story=story)(body)()


@safe(
    "No fault was injected. Warning: error:sqlite3.OperationalError@1 was left out",
    story="error:sqlite3.OperationalError@1",
)
def test_a_lock_that_sqlite_does_not_need_is_left_out(trial):
    connect = trial.connect(lambda: sqlite3.connect(trial.folder / "test.db", isolation_level=None))
    connect().executescript("PRAGMA journal_mode = WAL; CREATE TABLE paid (id PRIMARY KEY)")
    trial.run(lambda: connect().execute(READ).execute(WRITE))
