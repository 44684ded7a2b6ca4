"""The manual is true: its examples run, its reference is fresh, and its limits are the code's."""

import re
import tomllib
from inspect import signature
from pkgutil import resolve_name

import pytest

import jobqueue.testing
from exercises.stories import SCENARIOS
from jobqueue import JobQueue
from jobqueue.client import QueueClient
from tests.project import reference
from tests.project.readme_blocks import PAGES
from tests.recipes.blocks import run_examples
from webui import create_app
from webui.live import opening, service
from webui.middleware.token_files import load_or_create_tokens


def page(name):
    return (reference.DOCS / name).read_text(encoding="utf-8")


@pytest.mark.parametrize(
    "path",
    [path for path in PAGES if "```pycon" in path.read_text(encoding="utf-8")],
    ids=lambda path: path.name,
)
def test_examples_print_what_they_show(path, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    results, _ = run_examples(path)
    assert results.attempted
    assert not results.failed


def test_the_options_shown_are_those_of_the_commands(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    _, names = run_examples(reference.DOCS / "running.md")
    worker = opening.open_live_queue("memory:", submits=False)
    assert (names["queue"]._options, type(names["queue"]._time)) == (worker._options, type(worker._time))


def test_the_limit_per_type_stays_at_five_after_a_failure():
    (limit,) = re.findall(r"`dispatch_limit=(DispatchLimit\(ceiling=5,.*?\))`", page("rules.md"))
    queue = JobQueue(jobqueue.ManualClock(), dispatch_limit=eval(limit, vars(jobqueue)))  # noqa: S307
    queue.submit_many(["mail"] * 9 + ["fax"] * 9)
    first = queue.poll("A")
    queue.fail(first.job_id, first.token)
    assert [lease.type for lease in queue.poll_many("A", 1000, 18)] == ["mail"] * 5 + ["fax"] * 5


def test_the_reference_is_fresh():
    stale = [path.name for path, text in reference.pages().items() if path.read_text(encoding="utf-8") != text]
    assert stale == [], "run `make docs`"


def test_the_reference_shows_no_object_of_python_as_a_default():
    assert re.findall(r"Default: (?:None|Sentinel|<).*", page("reference/commands.md")) == []


def test_the_reference_has_every_exported_name():
    exported = {*jobqueue.__all__, *jobqueue.testing.__all__} - {"FAULTS"}  # `crash_test` lists those
    assert exported <= set(re.findall(r"^### (\w+)$", page("reference/python.md"), re.MULTILINE))


@pytest.fixture
def board(tmp_path):
    """Return a client of a new board, and its tokens by the first letter of their roles."""
    access, tokens = load_or_create_tokens(tmp_path / "tokens.toml")
    app = create_app(service=service.Service(opening.open_live_queue("memory:"), access))
    return app.test_client(), {role[0].upper(): token for role, token in tokens.items()}


def test_the_metrics_to_alert_on_exist(board):
    client, tokens = board
    served = client.get("/metrics", headers={"Authorization": f"Bearer {tokens['O']}"}).text
    named = re.findall(r"`(jobkit_\w+(?:\{.*?\})?)`", page("running.md") + page("reference/operations.md"))
    assert named
    assert [name for name in named if name not in served] == []


def test_the_plan_by_weeks_names_stories_that_exist():
    stories = re.findall(r"^\| \d+ \|[^|]*\|[^|]*\| `(\w+)`", page("for-teachers.md"), re.MULTILINE)
    assert stories
    assert set(stories) <= set(SCENARIOS)


LIMITS = {
    "a name,": "jobqueue.arguments:MAX_NAME_CHARS",
    "an error message": "jobqueue.arguments:MAX_ERROR_CHARS",
    "a job's cost": "jobqueue.arguments:MAX_COST",
    "a cycle of bands": "jobqueue.scheduling.bands:MAX_CYCLE_SLOTS",
    "a text search": "jobqueue.store:MAX_SEARCHED_JOBS",
    "nesting in JSON": "webui.api.bodies:MAX_DEPTH",
    "a payload in the live pages'": "webui.live.job_details:MAX_SHOWN_PAYLOAD_CHARS",
    "tenants of an API token": "webui.middleware.token_files:MAX_TENANTS",
    "tenants listed by name": "webui.api.metrics:MAX_TENANTS",
    "jobs in a simulation": "exercises.stories.saved_runs.free_lab:MAX_JOBS",
    "a payload in a simulation": "exercises.stories.saved_runs.recipe:MAX_PAYLOAD_CHARS",
    "your actions in a simulation": "exercises.stories.saved_runs.recipe:MAX_INTERVENTIONS",
    "events in a simulation": "exercises.stories.saved_runs.recipe:MAX_ENTRIES",
    "a simulation's file": "exercises.stories.saved_runs.link:MAX_FILE_BYTES",
    "tabs that run free play": "webui.workbench.scenes.plays:MAX_RUNNING_PLAYS",
    "actions in one run": "webui.workbench.scenes.plays:MAX_PRESSES",
    "the size of your file": "exercises.grader.judging.answers:MAX_ANSWER_BYTES",
}
FORMATS = {
    "`progress.json`": "exercises.course.progress.progress_file:VERSION",
    "a simulation's link": "exercises.stories.saved_runs.link:VERSION",
    "grade records": "exercises.classroom.grading.record:VERSION",
}


def numbers_beside(what, name):
    """Return the numbers in the second cell of the row that starts with these words."""
    (cell,) = re.findall(rf"^\| {re.escape(what)}[^|]*\|([^|]*)", page(name), re.MULTILINE)
    return [int(number.replace(",", "")) for number in re.findall(r"\d[\d,]*", cell)]


@pytest.mark.parametrize("what", LIMITS)
def test_a_stated_limit_is_the_codes(what):
    assert resolve_name(LIMITS[what]) in numbers_beside(what, "reference/limits.md")


@pytest.mark.parametrize(
    ("name", "sentence", "constant"),
    [
        ("reference/limits.md", "`jobkit demo-load` stop at {:,}.", "webui.live.opening:MAX_QUEUED_JOBS"),
        ("reference/limits.md", "keeps up to {:,} of them", "webui.front.visitors:MAX_WORLDS"),
        ("reference/operations.md", "up to {:,} each per process", "webui.live.slots:MAX_CLAIMS"),
    ],
)
def test_a_limit_in_a_sentence_is_the_codes(name, sentence, constant):
    assert sentence.format(resolve_name(constant)) in page(name)


@pytest.mark.parametrize(("what", "key"), [("one call", "call_seconds"), ("all calls", "total_seconds")])
def test_the_stated_times_are_the_exercises(what, key):
    texts = [
        path.read_text(encoding="utf-8")
        for path in reference.DOCS.parent.glob("exercises/[0-9]*/exercise.toml")
    ]
    seconds = [tomllib.loads(re.search(f"^{key} = .*", text, re.MULTILINE)[0])[key] for text in texts]
    assert numbers_beside(what, "reference/limits.md") == [min(seconds), max(seconds)]


def test_the_client_names_how_it_differs():
    def public_members(queue):
        return {name: getattr(queue, name) for name in dir(queue) if not name.startswith("_")}

    local = public_members(JobQueue)
    remote = public_members(QueueClient)
    differences = set(local) - set(remote) - reference.INTERNAL["JobQueue"]
    for name in set(local) & set(remote):
        differences |= set(signature(local[name]).parameters) ^ set(signature(remote[name]).parameters)
    assert differences <= set(re.findall(r"`(\w+)`", QueueClient.__doc__))


def test_the_stated_format_versions_are_the_codes():
    versions = {what: [resolve_name(name)] for what, name in FORMATS.items()}
    versions["a store"] = [len(resolve_name("jobqueue.stores.schema:MIGRATIONS"))]
    assert {what: numbers_beside(what, "compatibility.md") for what in versions} == versions
