"""The manual's settings for Celery do what its table says, with real workers on Redis and on RabbitMQ."""

import json
import os
import re
import signal
from contextlib import suppress
from subprocess import TimeoutExpired

import pytest

from tests.patience import PATIENCE, until
from tests.recipes.blocks import page, printed
from tests.recipes.processes import Processes, rabbitmq, redis
from tests.systems import need_library

PAGE = page("docs/reference/celery.md")
BLOCKS = {
    "redis": printed(PAGE, 'update({"visibility_timeout"'),
    "rabbitmq": printed(PAGE, '"confirm_publish"'),
}
SHOP = "tests.recipes.celery_shop"


def behind(others):
    """Return tasks of 12 minutes for one worker; ours comes due right after the others."""
    return {f"other{n}": {"due_in": 9, "minutes": 12} for n in range(others)} | {
        "ours": {"due_in": 10, "minutes": 12}
    }


STORIES = {
    "The worker is killed": {"ours": {"minutes": 12}},
    "The task runs for 12 minutes": {"ours": {"minutes": 12}},
    "The task hangs": {"ours": {"minutes": 10_000}},
    "The task fails once and calls `retry()`": {"ours": {"fault": "error"}},
    "The task kills its process": {"ours": {"fault": "poison"}},
    "The task is delayed for 10 minutes, waits for 23, and runs for 12": behind(2),
}
TABLE = {
    story: (int(starts), int(effects), state)
    for story, starts, effects, state in re.findall(
        r"^\| (The .*) \| (\d) \| (\d) \| `(\w+)` \|$", PAGE, re.MULTILINE
    )
}

UNIT, COMPOSE = printed(PAGE, "KillMode"), printed(PAGE, "stop_grace_period")
STOPS = {
    "the unit": (
        "kill" if "\nKillMode=mixed\n" in UNIT else "killpg",
        int(re.search(r"TimeoutStopSec=(\d+)min", UNIT)[1]),
        "With either file above",
    ),
    "compose": ("kill", int(re.search(r"stop_grace_period: (\d+)m", COMPOSE)[1]), "With either file above"),
    "systemd": ("killpg", 90 / 60, "With systemd's defaults"),
    "docker": ("kill", 10 / 60, "With Docker's defaults"),
}
"""The function of `os` that sends SIGTERM, the minutes until SIGKILL, and the row in the manual's table."""
EARLY_ACKS = 'app.conf.broker_transport_options = {"visibility_timeout": 300}'
LATE_ACKS = f"{EARLY_ACKS}\napp.conf.task_acks_late = True"


class Shop:
    """Celery's own command as workers, a producer, and what the tasks have noted."""

    def __init__(self, processes, broker, block):
        need_library("celery")
        self.processes, self.workers = processes, []
        processes.environment["BROKER"] = broker
        (processes.folder / "block.py").write_text(block, encoding="utf-8")
        (processes.folder / "journal").touch()

    def start_worker(self, *flags):
        name = f"worker{len(self.workers)}"
        self.workers.append(
            self.processes.start("celery", "-A", SHOP, "worker", "-c1", "-lINFO", "-n", name, *flags)
        )
        return self.workers[-1]

    def play(self, tasks, *flags, workers=1):
        for worker in [self.start_worker(*flags) for _ in range(workers)]:
            self.processes.wait_for(worker, " ready.")
        self.call(f"submit({tasks!r})")

    def call(self, call):
        return self.processes.run("python", "-c", f"import {SHOP} as shop; print(shop.{call})").split()[-1]

    def noted(self, what, name="ours"):
        """Return the worker's process id and the time for each start, or each effect."""
        rows = map(json.loads, (self.processes.folder / "journal").read_bytes().split(b"\n")[:-1])
        return [row[2:] for row in rows if row[:2] == [name, what]]

    def state(self):
        with suppress(FileNotFoundError, ValueError):  # not yet written, or half written
            return json.loads((self.processes.folder / "celery-task-meta-ours").read_bytes())["status"]
        return "PENDING"

    def end(self):
        """Wait for the task's end. Return its starts, effects and state, and how many copies were left."""
        until(lambda: self.state() in {"SUCCESS", "FAILURE"}, PATIENCE)
        for worker in self.workers:
            worker.terminate()  # it finishes what it runs, and puts back what it holds
        for worker in self.workers:
            worker.wait(PATIENCE)
        left = int(self.call("take_what_is_left()"))
        return len(self.noted("start")), len(self.noted("effect")), self.state(), left


@pytest.fixture
def shop_on(processes, tmp_path_factory):
    """Return a function that starts a broker, and a shop with the manual's settings for it."""
    with Processes(tmp_path_factory.mktemp("broker")) as servers:

        def shop(broker, block=None, consumer_timeout_minutes=30):
            conf = f"consumer_timeout = {consumer_timeout_minutes * 1000}"  # a minute passes in 1,000 ms
            url = redis(servers) if broker == "redis" else rabbitmq(servers, conf)
            return Shop(processes, url, BLOCKS[broker] if block is None else block)

        yield shop


def test_the_table_has_the_stories_that_are_run():
    assert [*TABLE] == [*STORIES]


@pytest.mark.long
@pytest.mark.parametrize("story", STORIES)
@pytest.mark.parametrize("broker", BLOCKS)
def test_a_block_does_what_the_table_says(shop_on, broker, story):
    """Each of the manual's stories for Celery, with its settings as printed."""
    shop = shop_on(broker)
    shop.play(STORIES[story], workers=2 if len(STORIES[story]) == 1 else 1)
    if story == "The worker is killed":
        ((pid, _),) = until(lambda: shop.noted("start"), PATIENCE)
        shop.processes.kill(next(worker for worker in shop.workers if worker.pid == pid))
    assert shop.end() == (*TABLE[story], 0)
    if story == "The worker is killed":
        (_, first), (_, second) = shop.noted("start")
        assert (second - first > 50) == (broker == "redis"), "only on Redis does it wait for the timeout"


@pytest.mark.long
def test_on_redis_a_burst_of_due_tasks_outlasts_the_timeout(shop_on):
    """No single task is too long or too late, but the sum is."""
    shop = shop_on("redis")
    shop.play(behind(4))
    starts, _, _, left = shop.end()
    assert starts + left > 1


@pytest.mark.long
def test_with_default_acks_a_reserved_task_outlasts_the_timeout(shop_on):
    """It has no delay and is short, but it waits behind a long task."""
    shop = shop_on("redis", EARLY_ACKS)
    shop.play({"long": {"minutes": 15}, "ours": {}})
    until(lambda: len(shop.noted("effect")) > 1, PATIENCE)
    assert len(shop.noted("start", "long")) == 1


@pytest.mark.long
@pytest.mark.parametrize(
    ("broker", "queue", "is_blocked"),
    [("redis", None, False), ("rabbitmq", None, False), ("rabbitmq", "slow", False), ("classic", None, True)],
)
def test_a_delayed_task_blocks_a_process_only_on_a_classic_queue(shop_on, broker, queue, is_blocked):
    """A task that is submitted after a delayed one starts before it, also on a queue from `task_routes`."""
    block = BLOCKS.get(broker) or re.sub(r".*task_(default|create)_.*\n", "", BLOCKS["rabbitmq"])
    routes = f"app.conf.task_routes = {{'*': {{'queue': {queue!r}}}}}" if queue else ""
    shop = shop_on(broker, block + routes)
    shop.play({"ours": {"due_in": 15}, "next": {}}, *["-Q", queue] if queue else [])
    until(lambda: shop.noted("effect") and shop.noted("effect", "next"), PATIENCE)
    assert (shop.noted("start")[0][1] < shop.noted("start", "next")[0][1]) == is_blocked


@pytest.mark.long
def test_rabbitmq_takes_back_a_task_that_outlasts_its_consumer_timeout(shop_on):
    """The task takes 12 minutes, and the timeout is 5."""
    shop = shop_on("rabbitmq", consumer_timeout_minutes=5)
    shop.play({"ours": {"minutes": 12}}, workers=2)
    until(lambda: len(shop.noted("effect")) == 2, PATIENCE)
    for worker in shop.workers:
        assert worker.wait(PATIENCE) != 0
        assert "delivery acknowledgement on channel 1 timed out" in shop.processes.said(worker)


@pytest.mark.long
def test_rabbitmq_drops_a_task_that_kills_the_whole_worker(shop_on):
    """`max_retries` doesn't count it. The queue's delivery limit does, and leaves no error."""
    shop = shop_on("rabbitmq")
    shop.play({"ours": {"fault": "poison for the whole worker"}})
    for _ in range(20):
        shop.workers[-1].wait(PATIENCE)
        shop.start_worker("--without-mingle")
    shop.workers[-1].wait(PATIENCE)
    shop.play({"next": {}})
    until(lambda: shop.noted("effect", "next") or shop.workers[-1].poll(), PATIENCE)
    assert (len(shop.noted("start")), shop.state(), shop.call("take_what_is_left()")) == (21, "PENDING", "0")


@pytest.mark.long
def test_redis_keeps_a_task_that_kills_the_whole_worker(shop_on):
    """It starts more often than `max_retries`, which is 3, allows."""
    shop = shop_on("redis", f"{BLOCKS['redis']}\n{EARLY_ACKS}")
    shop.play({"ours": {"fault": "poison for the whole worker"}})
    for _ in range(5):
        shop.workers[-1].wait(PATIENCE)
        shop.start_worker("--without-mingle")
    shop.workers[-1].wait(PATIENCE)
    assert (len(shop.noted("start")), shop.state(), shop.call("take_what_is_left()")) == (6, "PENDING", "1")


@pytest.mark.long
def test_late_acks_alone_survive_a_killed_worker(shop_on):
    shop = shop_on("redis", LATE_ACKS)
    shop.play({"ours": {"minutes": 3}})
    until(lambda: shop.noted("start"), PATIENCE)
    shop.processes.kill(shop.workers[0])
    shop.start_worker()
    assert shop.end() == (2, 1, "SUCCESS", 0)


@pytest.mark.long
def test_late_acks_alone_fail_a_task_whose_child_process_dies(shop_on):
    shop = shop_on("redis", LATE_ACKS.replace("300", "3600"))
    shop.play({"ours": {"fault": "poison"}})
    assert shop.end() == (1, 0, "FAILURE", 0)


@pytest.mark.long
@pytest.mark.parametrize("settings", ["defaults", "block"])
@pytest.mark.parametrize("stop", STOPS)
def test_a_stop_does_what_the_manual_says(shop_on, stop, settings):
    """One task runs, one waits behind it, and one is delayed. Then a new worker takes over."""
    sender, minutes, row = STOPS[stop]
    cells = re.search(rf"^\| {row}.*\| (.*) \| (.*) \|$", PAGE, re.MULTILINE)
    said = cells[2 if settings == "block" else 1]
    shop = shop_on("redis", None if settings == "block" else "")
    shop.play({"ours": {"minutes": 12}, "waiting": {}, "delayed": {"due_in": 9}})
    until(lambda: shop.noted("start"), PATIENCE)
    (worker,) = shop.workers
    getattr(os, sender)(worker.pid, signal.SIGTERM)
    with suppress(TimeoutExpired):
        worker.wait(minutes)  # a minute passes in a second
    shop.processes.kill(worker)
    shop.start_worker()
    until(lambda: shop.noted("effect", "waiting") and shop.noted("effect", "delayed"), PATIENCE)
    if said == "the task is lost":
        shop.workers[-1].terminate()
        shop.workers[-1].wait(PATIENCE)
        assert (shop.noted("effect"), shop.state(), shop.call("take_what_is_left()")) == ([], "PENDING", "0")
        return
    ends = {
        "the task finishes": (1, 1, "SUCCESS", 0),
        "the task runs again": (2, 1, "SUCCESS", 0),
        "the task fails": (1, 0, "FAILURE", 0),
    }
    assert shop.end() == ends[said]


@pytest.mark.long
@pytest.mark.parametrize("is_routed", [False, True])
def test_a_short_task_overtakes_long_ones_that_have_their_own_queue(shop_on, is_routed):
    """Two workers, two long tasks, and then a short one."""
    routes = "app.conf.task_routes = {'report': {'queue': 'slow'}}" if is_routed else ""
    shop = shop_on("redis", BLOCKS["redis"] + routes)
    shop.processes.wait_for(shop.start_worker(*["-Q", "slow"] if is_routed else []), " ready.")
    shop.play({name: {"minutes": 8, "is_report": True} for name in "ab"} | {"ours": {}})
    until(lambda: shop.noted("start") and shop.noted("effect", "a"), PATIENCE)
    assert (shop.noted("start")[0][1] < shop.noted("effect", "a")[0][1] - 4) == is_routed


@pytest.mark.long
def test_only_a_confirmed_submit_notices_that_rabbitmq_refused_it(shop_on):
    """The queue is full."""
    shop = shop_on("rabbitmq")
    with pytest.raises(AssertionError, match="MessageNacked"):
        shop.call("submit_to_a_full_queue()")
    (shop.processes.folder / "block.py").write_text("")
    shop.call("submit_to_a_full_queue()")


@pytest.mark.slow
@pytest.mark.parametrize("namespace", [None, "CELERY"], ids=["plain", "with a namespace"])
@pytest.mark.parametrize("broker", BLOCKS)
def test_a_block_keeps_the_options_that_were_there(broker, namespace):
    name = "CELERY_BROKER_TRANSPORT_OPTIONS" if namespace else "broker_transport_options"
    app = need_library("celery").Celery(set_as_current=False)
    app.config_from_object({name: {"master_name": "ours"}}, namespace=namespace)
    exec(BLOCKS[broker], {"app": app})  # noqa: S102 - the manual's block
    added = {"visibility_timeout": 3600} if broker == "redis" else {"confirm_publish": True}
    assert app.conf.broker_transport_options == {"master_name": "ours"} | added
    assert app.conf.task_acks_late


@pytest.mark.slow
def test_the_form_for_django_gives_the_settings_of_the_block():
    plain, django = (need_library("celery").Celery(set_as_current=False) for _ in range(2))
    settings = {}
    exec(printed(PAGE, "CELERY_TASK_ACKS_LATE"), {}, settings)  # noqa: S102 - the manual's block
    django.config_from_object(settings, namespace="CELERY")
    plain.conf.broker_transport_options = {}  # Celery's default is one dict for all applications
    exec(BLOCKS["redis"], {"app": plain})  # noqa: S102 - the manual's block
    names = [*re.findall(r"^    (\w+)=", BLOCKS["redis"], re.MULTILINE), "broker_transport_options"]
    assert {f"CELERY_{name.upper()}" for name in names} == set(settings)
    assert [django.conf[name] for name in names] == [plain.conf[name] for name in names]
