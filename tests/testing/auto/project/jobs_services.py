"""Jobs on requests, httpx, Redis and boto3."""

import gzip
import io
import itertools
import json
import secrets
import socket
import time
import uuid
from functools import partial
from types import SimpleNamespace
from unittest import mock

import boto3
import fakeredis
import httpx
import pytest
import redis
import redis.asyncio
import requests
import responses
from botocore.config import Config
from moto import mock_aws
from verdicts import refused, safe, unsafe

from jobqueue.testing import UnwatchedError

# -- HTTP ----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("library", ["requests", "httpx"])
@unsafe(r"extra: POST 127.0.0.1 /hook \(cents='5'\)")
def test_a_real_server(trial, server, library):
    with requests.Session() if library == "requests" else httpx.Client() as client:
        trial.run(lambda: client.post("http://{}:{}/hook".format(*server), data={"cents": 5}))


@safe(r"repeating a PUT", ignore=["POST search.test"])
def test_a_put_and_a_post_that_only_reads(trial, api):
    search = lambda: requests.post("http://search.test/query", timeout=5).json()  # noqa: E731
    trial.run(
        lambda: requests.put(
            "http://crm.test/people/1", json={"hits": search(), "at": time.time()}, timeout=5
        ).raise_for_status()
    )


@unsafe(r"plan is 'old', not 'new'")
def test_an_older_put_arrives_last(trial, api):
    trial.run(
        *(
            lambda plan=plan: requests.put("http://crm.test/people/1", json={"plan": plan}, timeout=5)
            for plan in ("old", "new")
        )
    )


@unsafe(r"a reply is lost", faults=["error", "lost_reply"])
def test_a_retry_after_a_timeout(trial):
    trial.run(
        lambda: httpx.Client(transport=httpx.MockTransport(lambda _: httpx.Response(200))).post(
            "http://bank.test"
        )
    )


@unsafe(r"extra: POST bank.test")
def test_a_mock_that_replaces_the_hook(trial):
    with mock.patch.object(requests.Session, "send", return_value=SimpleNamespace(status_code=200, history=[])):
        trial.run(lambda: requests.post("http://bank.test", timeout=5))


@safe(auto=False)
def test_a_real_session_can_be_watched(trial, api):
    session = trial.watch(requests.Session())
    trial.run(lambda: session.put("http://crm.test/people/1").raise_for_status())


def through(library, **options):
    """Return a client of the library, whose requests `api` answers."""
    if library == "requests":
        return requests.Session()
    return httpx.Client(transport=httpx.MockTransport(lambda _: httpx.Response(200)), **options)


both_libraries = pytest.mark.parametrize("library", ["requests", "httpx"])
PERSON, CHARGES = "http://crm.test/people/1", "http://bank.test/charges"


@both_libraries
@pytest.mark.parametrize("story", [None, "error_503@1"])
def test_a_503_that_is_taken_for_success(api, library, story):
    expect = unsafe(r'a call fails.*-> 503.*missing: PUT.*raise_for_status.*story="error_503@1"', story=story)
    expect(lambda trial: trial.run(lambda: through(library).put(PERSON)))()


@pytest.mark.parametrize(
    ("keeps", "change", "expect"),
    [
        (False, lambda n: n - 1, safe(r"Warning: After a fault, PUT crm.test \(jobs_services.py:\d+\) is rep")),
        (True, lambda n: n - 1, unsafe("n is 3, not 4")),
        (True, lambda _: 0, safe()),
    ],
)
@both_libraries
def test_a_put_that_builds_on_a_get(library, keeps, change, expect):
    def body(trial):
        stored = [b'{"n": 5}']

        def answer(method, content):
            stored.extend([content] * (keeps and method == "PUT"))
            return stored[-1]

        client = requests
        if library == "httpx":
            transport = httpx.MockTransport(
                lambda it: httpx.Response(200, content=answer(it.method, it.content))
            )
            client = httpx.Client(transport=transport)
        with responses.RequestsMock(assert_all_requests_are_fired=False) as api:
            for method in ("GET", "PUT"):
                api.add_callback(method, PERSON, lambda it: (200, {}, answer(it.method, it.body)))
            trial.run(
                lambda: client.put(
                    PERSON, json={"n": change(client.get(PERSON).json()["n"])}
                ).raise_for_status()
            )

    expect(body)()


@pytest.mark.parametrize(
    ("path", "expect"),
    [
        (
            "sendMessage",
            safe(r"Warning: GET sms.test/sendMessage \(jobs_services.py:\d+\) looks like an action"),
        ),
        ("send", safe(ignore=["GET sms.test/send"])),
        ("tickets/next", safe("Warning: GET .* looks like an action")),
        ("api?text=hello&to=1#", safe("Warning: GET .* looks like an action")),
        ("senders", safe()),
        ("send/status", safe()),
    ],
)
def test_a_get_that_acts(path, expect):
    def job():
        through("httpx").get(f"http://sms.test/{path}?to=1").raise_for_status()
        through("httpx").put(PERSON).raise_for_status()

    expect(lambda trial: trial.run(job))()


@safe("Warning: PUT .* looks like an action, but the test treats a repeated PUT")
def test_a_put_of_a_difference(trial):
    trial.run(lambda: through("httpx").put(PERSON, json={"points_delta": 5}).raise_for_status())


@pytest.mark.parametrize(
    ("method", "path", "change", "warns"),
    [
        ("PUT", "items/1/stock", -1, True),
        ("PUT", "levels/1", -1, True),
        ("DELETE", "items/1/oldest", 0, True),
        ("PUT", "copies/1", 0, False),
    ],
)
def test_a_write_that_builds_on_a_get_of_another_path(method, path, change, warns):
    transport = httpx.MockTransport(lambda _: httpx.Response(200, json={"item": {"stock": 5}}))

    def job():
        client = httpx.Client(transport=transport, base_url="http://shop.test")
        stock = client.get("items/1").json()["item"]["stock"]
        client.request(method, path, json={"stock": stock + change}).raise_for_status()

    safe(f"Warning: After a fault, {method} shop.test" * warns)(lambda trial: trial.run(job))()


def test_the_suggested_ignore_hides_no_other_request_to_the_host():
    def job():
        for url in ("http://bank.test/apps/7/token?scope=all", CHARGES):
            through("httpx").post(url).raise_for_status()

    unsafe(r'ignore=\["POST bank.test/apps/\*/token"\]')(lambda trial: trial.run(job))()
    words = r'extra: POST bank.test /charges.*ignore=\["POST bank.test/charges"\]'
    unsafe(words, ignore=["POST bank.test/apps/*/token"])(lambda trial: trial.run(job))()


def test_a_second_delete_that_a_real_server_would_refuse():
    def careful():
        if (reply := through("httpx").delete(PERSON)).status_code not in {404, 410}:
            reply.raise_for_status()

    safe()(lambda trial: trial.run(careful))()
    warns = safe(r"Warning: After a fault, DELETE crm.test \(jobs_services.py:\d+\) is repeated, and succeeds")
    warns(lambda trial: trial.run(lambda: through("httpx").delete(PERSON).raise_for_status()))()


def test_one_key_in_a_loop_but_not_in_two_deliveries():
    def charge():
        through("httpx").post(CHARGES, headers={"Idempotency-Key": "order"}).raise_for_status()

    warns = safe(r"Warning: Even without a fault, the job repeats POST bank.test \(jobs_services.py:\d+\)")
    warns(lambda trial: trial.run(lambda: [charge(), charge()]))()
    safe()(lambda trial: trial.run(charge, charge))()


@both_libraries
@safe(story="error@1")
def test_a_saved_error_is_still_an_exception(trial, api, library):
    trial.run(lambda: through(library).put(PERSON))


@pytest.mark.parametrize("how", ["requests' hook", "httpx's hook", "adapter"])
@safe(faults=["error"])
def test_a_client_that_deals_with_a_503_itself(trial, api, how):
    client = through("httpx", event_hooks={"response": [httpx.Response.raise_for_status]})
    if how != "httpx's hook":
        client = requests.Session()
    if how == "requests' hook":
        client.hooks["response"] = lambda reply, **_: reply.raise_for_status()
    if how == "adapter":
        retry = requests.adapters.Retry(3, status_forcelist=[503])
        client.mount("http://", requests.adapters.HTTPAdapter(max_retries=retry))
    trial.run(lambda: client.put(PERSON))


@both_libraries
@pytest.mark.parametrize(
    "key",
    [
        {"headers": {"PayPal-Request-Id": "17"}, "json": {}},
        {"headers": {"x-idempotency-key": "17"}, "json": {}},
        {"json": {"idempotency_key": "17"}},
        {"json": {"idempotencyKey": "17"}},
    ],
)
@safe(r"bank.test honors", faults=["crash"])
def test_a_key_under_another_name(trial, api, library, key):
    trial.run(lambda: through(library).post(CHARGES, **key).raise_for_status())


@pytest.mark.parametrize(
    "no_key",
    [{"headers": {"X-Request-Id": "17"}, "json": {}}, {"json": {"metadata": {"idempotency_key": "17"}}}],
)
@unsafe(r"extra: POST", faults=["crash"])
def test_what_only_looks_like_a_key(trial, api, no_key):
    trial.run(lambda: requests.post(CHARGES, timeout=5, **no_key))


@pytest.mark.parametrize(("status", "expect"), [(399, unsafe), (400, safe)])
def test_a_request_that_is_refused_has_no_effect(status, expect):
    def body(trial):
        client = httpx.Client(transport=httpx.MockTransport(lambda _: httpx.Response(status)))
        trial.run(lambda: (client.post(CHARGES), (trial.folder / "done").touch()))

    expect(faults=["crash"])(body)()


def send_item(number, method, name="client_token", **options):
    url = f"http://shop.test/items/{number}" if method == "PUT" else "http://shop.test/items"
    through("httpx").request(
        method, url, params={name: "ours"}, json={"n": number}, **options
    ).raise_for_status()


@pytest.mark.parametrize("method", ["PUT", "POST"])
@pytest.mark.parametrize("name", ["client_token", "dedup_key"])
@safe(r'Warning: .* If (\w+) isn.t an idempotency key, pass ignore=\["\1"\]')
def test_a_name_that_is_only_sometimes_a_key_never_fails(trial, method, name):
    trial.run(partial(send_item, 1, method, name), partial(send_item, 2, method, name))


@pytest.mark.parametrize(("method", "expect"), [("PUT", safe), ("POST", unsafe)])
def test_a_credential_that_the_test_names(method, expect):
    expect(ignore=["client_token"])(lambda trial: trial.run(lambda: [send_item(n, method) for n in (1, 2)]))()


@safe(r"honors idempotency-key")
def test_a_certain_key_wins_over_a_credential(trial):
    def send(number):
        through("httpx").post(
            CHARGES, headers={"Client-Token": "ours", "Idempotency-Key": str(number)}, json={"n": number}
        ).raise_for_status()

    trial.run(lambda: (send(1), send(2)))


@pytest.mark.parametrize("story", ["error@1", "error_503@1"])
def test_a_fallback_is_explained_and_its_advice_works(story):
    store = fakeredis.FakeRedis()

    def job():
        try:
            status = through("httpx").get(PERSON).raise_for_status().status_code
        except httpx.HTTPError:
            status = 0
        store.set("status:1", status)

    def body(trial):
        trial.run(job)
        assert store.get("status:1") in {b"200", b"0"}

    unsafe(r'If that fallback is intended, pass ignore=\["redis status:\*"\]', story=story)(body)()
    safe(ignore=["redis status:*"], faults=["error"])(body)()


@pytest.mark.parametrize(("path", "cents"), [("/charges", 2), ("/refunds", 1)])
@unsafe(r"unsafe even without a fault.*'k' is used for two different requests.*jobs_services.py:\d+")
def test_one_key_for_two_requests(trial, path, cents):
    post = partial(through("httpx").post, headers={"Idempotency-Key": "k"})
    trial.run(
        lambda: (post(CHARGES, json={"cents": 1}), post(f"http://bank.test{path}", json={"cents": cents}))
    )


@unsafe(r"a worker crashes.*two different requests")
def test_a_key_that_comes_back_with_another_time(trial):
    post = partial(through("httpx").post, headers={"Idempotency-Key": "k"})
    trial.run(lambda: post(CHARGES, json={"at": time.time()}).raise_for_status())


@safe(faults=["crash"])
def test_an_uploads_boundary_is_no_other_body(trial):
    post = partial(through("httpx").post, headers={"Idempotency-Key": "k"})
    trial.run(lambda: post(CHARGES, files={"scan": b"1"}).raise_for_status())


# -- Redis ---------------------------------------------------------------------------------------------------


@pytest.fixture(params=["fakeredis", "redis-server"])
def client(request):
    if request.param == "fakeredis":
        client = fakeredis.FakeRedis(decode_responses=True)
    else:
        client = redis.Redis(unix_socket_path=request.getfixturevalue("redis_socket"), decode_responses=True)
    client.flushall()
    client.set("stock", 10)
    client.rpush("waiting", "a", "b")
    yield client
    assert (sorted(client.keys()), client.get("stock")) == (["stock", "waiting"], "10")
    assert client.lrange("waiting", 0, -1) == ["a", "b"]
    client.close()


@unsafe(r"redis stock: value is 8, not 9")
def test_a_counter(trial, client):
    trial.run(lambda: client.decr("stock"))


@safe(r"Warning: After a fault, the job reads a key's timeout and sets it again \(jobs_services.py:\d+")
def test_a_timeout_that_is_extended(trial, client):
    client.set("trial", 1, ex=86_400)
    trial.run(lambda: (client.expire("trial", client.ttl("trial") + 86_400), client.set("extended", 1)))


@pytest.mark.parametrize("reads_back", [False, True])
def test_a_short_pin_that_a_retry_draws_again(client, reads_back):
    pins = itertools.count(1000)  # real chance could draw one PIN twice

    def job():
        pin = secrets.choice([f"p{next(pins)}"])
        client.set("pin", pin, nx=True)
        through("httpx").put(PERSON, json={"pin": client.get("pin") if reads_back else pin}).raise_for_status()

    words = r"Warning: After a fault, redis and PUT crm.test get their random values \(jobs_services.py:\d+"
    safe("" if reads_back else words)(lambda trial: trial.run(job))()


@unsafe(r"redis stock: value is 8, not 9")
def test_a_counter_by_get_and_set(trial, client):
    trial.run(lambda: client.set("stock", int(client.get("stock")) - 1))


@unsafe(r"missing: redis seen")
def test_a_pop_loses_its_item(trial, client):
    def job():
        while item := client.lpop("waiting"):
            client.sadd("seen", item)

    trial.run(job)


@unsafe(r"found the lock or .done. flag")
def test_a_mark_before_the_work(trial, client):
    trial.run(lambda: client.set("done", 1, nx=True, ex=86400) and client.hset("report", "total", 5))


@unsafe(r"extra: redis news \(published")
def test_a_publish_in_a_pipeline(trial, client):
    trial.run(lambda: client.pipeline().set("a", 1).publish("news", "hello").execute())


@safe()
def test_watch_and_multi(trial, client):
    def once(pipeline):
        if not pipeline.sismember("done", "p1"):
            pipeline.multi()
            pipeline.sadd("done", "p1").decr("stock").xadd("log", {"id": str(uuid.uuid4())})

    trial.run(lambda: client.transaction(once, "done"))


@safe()
def test_a_script(trial, client):
    once = client.register_script("if redis.call('sadd', KEYS[1], 1) == 1 then redis.call('decr', KEYS[2]) end")
    trial.run(lambda: once(["done", "stock"]))


@safe()
def test_a_lock_expires_in_the_storys_time(trial, client):
    def job():
        with client.lock("lock", timeout=600):
            client.hset("report", mapping={"total": 5, "at": time.time()})

    trial.run(job)


def async_twin(client):
    options = client.connection_pool.connection_kwargs
    if "path" in options:
        return redis.asyncio.Redis(unix_socket_path=options["path"])
    return fakeredis.FakeAsyncRedis(host=options["host"])


@pytest.mark.parametrize(
    "push",
    [
        lambda mine: mine.rpush("events", json.dumps({"paid": 1})),
        lambda mine: mine.pipeline().set("paid", 1).rpush("events", "paid").execute(),
        lambda mine: mine.register_script("redis.call('rpush', KEYS[1], 'paid')")(["events"]),
    ],
    ids=["command", "pipeline", "script"],
)
@unsafe(r"extra: redis events")
def test_an_async_client(trial, client, push):
    async def job():
        async with async_twin(client) as mine:
            await push(mine)

    trial.run(job)


@refused(r"FLUSHDB.* at jobs_services.py:\d+", UnwatchedError)
def test_a_flush(trial, client):
    trial.run(lambda: client.flushdb())  # noqa: PLW0108 - the report names this line


@refused(r"Redis server on redis.test", UnwatchedError)
def test_a_sentinel_that_names_another_machine(trial):
    sentinel = redis.Sentinel([])
    sentinel.discover_master = lambda _: ("redis.test", 6379)
    with mock.patch.object(redis.Connection, "_connect", side_effect=AssertionError):
        trial.run(lambda: sentinel.master_for("shop").incr("stock"))


# -- boto3 ---------------------------------------------------------------------------------------------------


@refused(r"would go to https://s3.amazonaws.com", UnwatchedError)
def test_a_client_without_moto(trial):
    client = boto3.client("s3")
    client.meta.events.register_first(
        "before-call", lambda **_: pytest.fail("this keeps the call from being sent")
    )
    with mock.patch("moto.core.models.botocore_stubber.enabled", new=False):
        trial.run(client.list_buckets)


@pytest.fixture(scope="module")
def aws():
    with mock_aws():
        yield boto3.Session()


@pytest.fixture(scope="module")
def s3(aws):
    s3 = aws.client("s3")
    s3.create_bucket(Bucket="shop")
    s3.put_object(Bucket="shop", Key="in/a", Body=b"1,2")
    yield s3
    assert [one["Key"] for one in s3.list_objects_v2(Bucket="shop")["Contents"]] == ["in/a"]


@pytest.mark.parametrize("caller", ["job", "test"])
def test_a_client_that_moto_does_not_answer(aws, server, monkeypatch, caller):
    look_up, connected = socket.getaddrinfo, []
    monkeypatch.setattr(socket, "getaddrinfo", lambda _host, _port, *more: look_up(*server, *more))
    monkeypatch.setattr(socket.socket, "connect", lambda _, address: connected.append(address))
    config = Config(s3={"addressing_style": "path"}, proxies={}, retries={"total_max_attempts": 1})
    client = aws.client("s3", endpoint_url="http://storage.test", config=config)
    put = partial(client.put_object, Bucket="prod", Key="a", Body=b"1")
    expect = refused(r"a real call goes to storage.test", UnwatchedError)
    expect(lambda trial: trial.run(put) if caller == "job" else put())()
    assert connected == []


@unsafe(r"extra: s3 shop/")
def test_an_object_with_a_random_key(trial, s3):
    trial.run(lambda: s3.put_object(Bucket="shop", Key=f"{uuid.uuid4()}.csv", Body=b"1,2"))


@safe()
def test_an_upload_with_a_stable_key(trial, s3):
    trial.run(lambda: s3.upload_fileobj(io.BytesIO(gzip.compress(b"1,2", mtime=time.time())), "shop", "out.gz"))


@unsafe(r"never completes|missing: s3 shop/out/a")
def test_a_delete_before_the_copy(trial, s3):
    def job():
        body = s3.get_object(Bucket="shop", Key="in/a")["Body"].read()
        s3.delete_object(Bucket="shop", Key="in/a")
        s3.put_object(Bucket="shop", Key="out/a", Body=body)

    trial.run(job)


@safe()
def test_a_download(trial, s3, tmp_path):
    trial.run(lambda: s3.download_file("shop", "in/a", str(tmp_path / "a.csv")))


@safe(auto=False)
def test_a_real_client_can_be_watched(trial, s3):
    watched = trial.watch(s3)

    def job():
        try:
            watched.get_object(Bucket="shop", Key="none")
        except watched.exceptions.NoSuchKey:
            assert watched.get_object(Bucket="shop", Key="in/a")["Body"].read() == b"1,2"

    trial.run(job)


@pytest.fixture(scope="module")
def sqs(aws):
    sqs = aws.client("sqs")
    url = sqs.create_queue(QueueName="out.fifo", Attributes={"FifoQueue": "true"})["QueueUrl"]
    return lambda key: sqs.send_message(
        QueueUrl=url, MessageBody="{}", MessageGroupId="1", MessageDeduplicationId=key
    )


@unsafe(r"extra: sqs.SendMessage")
def test_a_message_with_a_random_id(trial, sqs):
    trial.run(lambda: sqs(str(uuid.uuid4())))


@safe(r"drops a duplicate")
def test_a_message_with_a_stable_id(trial, sqs):
    trial.run(lambda: sqs("order-1"))


@pytest.fixture(scope="module")
def table(aws):
    table = aws.resource("dynamodb").create_table(
        TableName="stock",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    yield table
    assert table.scan()["Items"] == []


@unsafe(r"n is 2.0, not 1.0")
def test_an_item_that_counts(trial, table):
    trial.run(
        lambda: table.update_item(
            Key={"id": "a"}, UpdateExpression="ADD n :n", ExpressionAttributeValues={":n": 1}
        )
    )


@safe()
def test_an_item_that_is_put(trial, table):
    trial.run(lambda: table.put_item(Item={"id": "a", "n": 1}))


@unsafe(r"timeout is untouched.*never expires")
def test_a_key_and_its_timeout_are_two_steps(trial):
    store = fakeredis.FakeRedis(server=fakeredis.FakeServer())
    trial.run(lambda: store.setnx("trial:1", "on") and store.expire("trial:1", 86_400))


@safe()
def test_a_key_and_its_timeout_are_one_step(trial):
    store = fakeredis.FakeRedis(server=fakeredis.FakeServer())
    trial.run(lambda: store.set("trial:1", "on", nx=True, ex=86_400))


@pytest.mark.parametrize("command", [("INCR", "unwatched"), ("SCRIPT", "FLUSH")])
def test_without_auto_a_real_redis_gets_nothing(command, redis_socket):
    with redis.Redis(unix_socket_path=redis_socket) as client:
        script = client.script_load("return 1")
        expect = refused(r"a socket.* at jobs_services.py:\d+", UnwatchedError, auto=False)
        expect(lambda trial: trial.run(lambda: client.execute_command(*command)))()
        assert (client.get("unwatched"), client.script_exists(script)) == (None, [True])
