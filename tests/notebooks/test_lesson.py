"""What the lessons show things with, in plain Python; and the check of what is installed."""

import re
from importlib.metadata import PackageNotFoundError, version
from xml.etree import ElementTree as ET

import lesson  # type: ignore[import-not-found]
import pytest
from lesson.props.start_here import setup as start_here_setup
from lesson.views import story

from jobqueue import EventLog, JobQueue, ManualClock, RetryPolicy, lifecycle
from jobqueue.display.timelines.timeline_svg import TimelinePicture

POLICY = RetryPolicy(max_attempts=3, base_backoff_millis=1000, max_backoff_millis=60_000)
HOSTILE = "<script>alert('A')</script>&"


def made(worker="A"):
    """A queue with a job in the hands of a worker, at 0."""
    clock, log = ManualClock(), EventLog()
    queue = JobQueue(clock, POLICY, log=log)
    queue.submit("mail")
    return clock, log, queue, queue.poll(worker, 5000)


def test_a_scenario_is_played_to_its_end_or_to_an_instant() -> None:
    """`scenario` plays until nothing more happens, or up to and including `until`."""
    assert lesson.scenario("zombie").now() == 41_000
    assert lesson.scenario("zombie", until=29_999).queue.view("J1").status == "RUNNING"
    assert lesson.scenario("zombie", until=30_000).queue.view("J1").status == "PENDING"


def test_an_unknown_scenario_gets_a_proposal() -> None:
    """A misspelt scenario is refused, and the message names the nearest."""
    with pytest.raises(LookupError, match="did you mean zombie"):
        lesson.scenario("zombi")


def test_the_timeline_of_a_world_is_the_boards() -> None:
    """A world's timeline in a lesson says what the board's picture says."""
    world = lesson.scenario("zombie")
    assert lesson.timeline(world).text == TimelinePicture(world.timeline()).summary()


def test_the_timeline_of_a_log_has_the_same_bars() -> None:
    """A log alone gives the bars that the world gives."""
    world = lesson.scenario("zombie")
    assert lesson.timeline(world.log).text == lesson.timeline(world).text


def test_a_zombie_is_drawn_until_now() -> None:
    """A token named in `zombies` gets a dashed line from its lease's end to now."""
    clock, log, queue, lease = made()
    clock.advance_to(8000)
    queue.sweep()
    assert "tl-ghost" not in lesson.timeline(log, now=8000).html.partition("</style>")[2]
    assert "tl-ghost" in lesson.timeline(log, now=8000, zombies=[lease.token]).html.partition("</style>")[2]


def test_an_empty_log_can_be_shown() -> None:
    """Before anything happened there is a picture."""
    log = EventLog()
    assert lesson.timeline(log).text == "Timeline until 0.0 s: no job has been delivered yet"


def test_a_story_tells_the_newest_sentences():
    world = lesson.scenario("zombie")
    whole = story(world, last=99).text.splitlines()
    assert "submits J1" in whole[0]
    assert story(world, last=2).text.splitlines() == whole[-2:]


def test_names_are_shown_and_never_run() -> None:
    """A worker's name is text in a picture."""
    _, log, _, _ = made(HOSTILE)
    shown = lesson.timeline(log)
    assert "<script" not in shown.html
    ET.fromstring(shown.html)  # noqa: S314 - our own
    assert HOSTILE in lesson.timeline(log).text


def test_code_is_shown_as_it_is_written() -> None:
    """The lines of a function come with their file, and as text on a page."""
    shown = lesson.code(lifecycle.Lifecycle.check_token)
    assert shown.text.startswith("jobqueue/lifecycle.py, line ")
    assert "if job.status is RUNNING and token == job.token:" in shown.text
    assert "".join(ET.fromstring(f"<p>{shown.html}</p>")[1].itertext()) in shown.text  # noqa: S314 - our own
    assert re.search(r'<span style="color:[^"]*keyword[^"]*">if</span>', shown.html)
    assert lesson.code(JobQueue.poll).text.splitlines()[2].startswith("def poll(")


def test_the_board_is_framed_at_the_named_address() -> None:
    """The frame shows the scenario at the address that is set, with or without a slash at its end."""
    assert 'src="http://127.0.0.1:8000/scenarios/zombie?bare=1"' in lesson.board("zombie").html
    assert str(lesson.board()) == "The board: http://127.0.0.1:8000/play"
    with pytest.raises(LookupError):
        lesson.board("../labs")


def test_a_mission_is_framed_like_the_board() -> None:
    """And one that does not exist is an error that says which ones there are."""
    assert str(lesson.mission("two_holders")) == "Mission: http://127.0.0.1:8000/missions/two_holders"
    with pytest.raises(LookupError, match="did you mean two_holders"):
        lesson.mission("two_holder")


def test_everything_shown_has_words() -> None:
    """In a terminal, what is shown is its text."""
    shown = lesson.timeline(lesson.scenario("zombie"))
    assert repr(shown) == shown.text
    assert shown._repr_html_() == shown.html


def test_everything_is_found_here() -> None:
    """With all extras installed nothing is missing, and each line says what it is for."""
    assert lesson.problems() is None
    assert [f.what for f in start_here_setup.look() if not f.needed_for] == []


@pytest.mark.parametrize("package", ["jobkit", "jupyterlab", "ipywidgets"])
def test_a_missing_package_comes_with_advice(package, monkeypatch: pytest.MonkeyPatch) -> None:
    """What is missing is named, with what it is needed for and what to do; the others are still looked for."""

    def without(name):
        if name == package:
            raise PackageNotFoundError(name)
        return version(name)

    monkeypatch.setattr(start_here_setup, "version", without)
    (line,) = [line for line in lesson.problems().text.splitlines() if line.startswith("MISSING")]
    assert package in line
    assert "needed for" in line
    assert "make lab" in line
    assert lesson.problems().text.endswith("1 of 6 missing: see above.")


def test_a_broken_board_is_a_sentence(monkeypatch: pytest.MonkeyPatch) -> None:
    """What cannot even be imported is no traceback."""

    def broken(name) -> None:
        raise ImportError(f"no <{name}> today")

    monkeypatch.setattr(start_here_setup, "import_module", broken)
    shown = lesson.problems()
    assert "(ImportError: no <webui> today)" in shown.text
    assert shown.text.endswith("2 of 6 missing: see above.")
    assert "&lt;webui&gt;" in shown.html


def test_an_old_python_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    """Before 3.11 the kit says which Python to install."""
    monkeypatch.setattr(start_here_setup, "_MIN_PYTHON", (99, 0))
    assert "MISSING  Python      needed for everything. Install Python 3.11" in lesson.problems().text
