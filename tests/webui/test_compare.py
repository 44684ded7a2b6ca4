"""The five stories on real queues. Live runs must show what the manual and the lesson claim."""

import os
import shutil
import socket

import pytest
from click.testing import CliRunner

from webui.cli import main
from webui.compare import driver
from webui.compare.outcome import FAILED, LOOPS, LOST, NEVER, ONCE, REPEATED, STUCK
from webui.compare.recorded import recorded, recorded_runs, save_recorded_runs
from webui.compare.systems import STORIES, SYSTEMS

pytestmark = pytest.mark.slow

TABLE = {  # crash, zombie, slow, delayed, poison; first with the default settings, then with the safer ones
    "celery": [(LOST, ONCE, ONCE, REPEATED, FAILED), (ONCE, REPEATED, REPEATED, REPEATED, LOOPS)],
    "rq": [(FAILED, ONCE, FAILED, NEVER, FAILED), (ONCE, REPEATED, FAILED, ONCE, FAILED)],
    "dramatiq": [(STUCK, ONCE, ONCE, ONCE, STUCK), (ONCE, REPEATED, ONCE, ONCE, LOOPS)],
    "huey": [(LOST, ONCE, ONCE, ONCE, LOST)] * 2,
    "sqs": [(ONCE, REPEATED, REPEATED, ONCE, LOOPS), (ONCE, REPEATED, ONCE, ONCE, FAILED)],
    "jobkit": [(ONCE, REPEATED, ONCE, ONCE, FAILED)] * 2,
}
CHANGED = [
    ("celery", "crash", False, {"task_acks_late": True}, ONCE),
    ("celery", "zombie", False, {"task_acks_late": True}, REPEATED),
    ("celery", "delayed", False, {"visibility_timeout": 60}, ONCE),
    ("celery", "delayed", True, {"visibility_timeout": 60}, ONCE),
    ("celery", "slow", True, {"visibility_timeout": 60}, ONCE),
    ("celery", "crash", True, {"visibility_timeout": 60}, STUCK),
    ("celery", "poison", False, {"task_acks_late": True, "visibility_timeout": 60}, FAILED),
    ("celery", "poison", True, {"task_retry_on_worker_lost": True, "visibility_timeout": 60}, FAILED),
    ("rq", "slow", True, {"job_timeout": 60}, ONCE),
    ("dramatiq", "slow", False, {"time_limit": 1000}, FAILED),
]
CLAIMS = [
    (system, story, safer, {}, outcome)
    for system, rows in TABLE.items()
    for safer, row in zip((False, True), rows, strict=True)
    for story, outcome in zip(STORIES, row, strict=True)
] + CHANGED
KEEPS = {
    "celery": "the new holder's",
    "rq": "the zombie's",
    "dramatiq": "the zombie's",
    "jobkit": "the new holder's",
}

IN_CI = {
    "celery": "zombie",
    "rq": "zombie",
    "dramatiq": "zombie",
    "huey": "slow",
    "sqs": "crash",
    "jobkit": "zombie",
}
"""With the safer settings. Each ends as soon as the job is done, and holds however slow the machine is."""


def check(run, outcome):
    assert "jobkit" not in run.versions, "the kit's own version would go stale in a recording"
    by_chance = run.settings.get("maintenance_chance") == 1000 and run.story in {"crash", "zombie"}
    if by_chance and not run.why_recorded and len(run.of_kind("start")) > 1:
        return  # one in 1,000 of Dramatiq's commands finds the dead worker, and this run had one
    assert run.outcome == outcome, "\n".join([run.title, *map(run.sentence, run.lines)])
    if run.story == "zombie" and outcome == REPEATED:
        assert run.stored_result_owner == KEEPS.get(run.system, "")


@pytest.fixture
def live(monkeypatch):
    """Return a function that plays a story, and checks that it leaves no process behind."""
    monkeypatch.delenv("JOBKIT_COMPARE", raising=False)
    if why := driver.describe_why_cannot_run("celery"):
        (pytest.fail if os.environ.get("CI") and os.name == "posix" else pytest.skip)(why)
    import psutil  # noqa: PLC0415 - it comes with the extra

    def play(system, story, settings):
        before, started = set(psutil.Process().children(recursive=True)), set()
        try:
            return driver.run_experiment(
                system, story, settings, lambda _: started.update(psutil.Process().children(recursive=True))
            )
        finally:
            _, alive = psutil.wait_procs(started - before, timeout=3)
            assert [each for each in alive if each.status() != psutil.STATUS_ZOMBIE] == []

    return play


def test_the_recorded_runs_show_what_is_claimed():
    assert len(recorded_runs()) == len(CLAIMS)
    for system, story, safer, changes, outcome in CLAIMS:
        check(recorded(system, story, SYSTEMS[system].settings(changes, safer=safer)), outcome)


@pytest.mark.weekly
@pytest.mark.parametrize(("system", "story"), IN_CI.items())
def test_a_story_runs_on_each_system(live, monkeypatch, system, story):
    monkeypatch.setattr(driver, "WATCH_SECONDS", 120)
    monkeypatch.setattr(driver, "_FROZEN_SECONDS", 100)
    with socket.create_server(("127.0.0.1", 0)) as production:
        monkeypatch.setenv("CELERY_BROKER_URL", f"redis://127.0.0.1:{production.getsockname()[1]}")
        run = live(system, story, SYSTEMS[system].settings({}, safer=True))
    check(run, TABLE[system][1][list(STORIES).index(story)])


def test_without_a_redis_server_fakeredis_stands_in(live, monkeypatch, tmp_path):
    monkeypatch.setattr(driver, "WATCH_SECONDS", 120)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert shutil.which("redis-server") is None
    run = live("dramatiq", "crash", SYSTEMS["dramatiq"].settings({}, safer=True))
    assert "fakeredis" in run.versions
    check(run, ONCE)


@pytest.mark.long
def test_every_claim_holds_live(live, rewrite):
    runs = [
        live(system, story, SYSTEMS[system].settings(changes, safer=safer))
        for system, story, safer, changes, _ in CLAIMS
    ]
    for run, claim in zip(runs, CLAIMS, strict=True):
        check(run, claim[-1])
    if rewrite:
        save_recorded_runs(runs)


def compare(*arguments):
    return CliRunner().invoke(main, ["compare", *arguments], env={"JOBKIT_COMPARE": "recorded"})


def test_the_table_has_each_system_and_says_that_it_is_recorded():
    lines = compare().output.splitlines()
    assert lines[0].split() == list(STORIES)
    assert lines[1].split()[:2] == ["Celery", "lost"]
    assert sum("recorded with" in line for line in lines) == len(SYSTEMS)
    assert "RQ" not in compare("poison").output.splitlines()[1]


def test_without_the_system_a_recorded_run_is_shown_and_marked():
    shown = compare("delayed", "--on", "Celery", "--set", "visibility_timeout=60").output
    assert shown.startswith("A recorded run:")
    assert "Done once" in shown
    assert "Recorded with celery " in shown


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ("crsh --on celery", "Did you mean crash?"),
        ("crash --on sidekiq", "Choose from: celery, rq"),
        ("crash --on celery --set acks_late=true", "Did you mean task_acks_late?"),
        ("crash --on celery --set task_acks_late=1", "must be true or false"),
        ("crash --on celery --set visibility_timeout", "as in NAME=true"),
        ("crash --on celery --set visibility_timeout=5", "No run with these settings is recorded"),
        ("crash --on jobkit --set lease=0", "from 1 to"),
        ("--safer", "need an experiment and a system"),
    ],
)
def test_a_mistake_gets_one_sentence(arguments, words):
    result = compare(*arguments.split())
    assert result.exit_code != 0
    assert words in result.output
