"""What is beside the stage: logs, guarantees, stories of jobs, rules and charts. Whole, true and escaped."""

from __future__ import annotations

import re
from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING, Any
from xml.etree import ElementTree as ET

import pytest

import jobqueue
from exercises.stories import SCENARIOS
from exercises.stories.saved_runs.free_lab import FREE, FreeLab
from exercises.stories.saved_runs.recipe import MAX_PAYLOAD_CHARS, Recipe
from exercises.stories.saved_runs.rule_settings import OPTION_FIELDS, RuleSettings
from jobqueue.calls.operators import explain_state
from jobqueue.display.charts.bar_chart import BarChart, Row
from jobqueue.display.units import in_seconds
from jobqueue.simulation import Habits, World
from jobqueue.simulation.narration import narrate
from tests.cases import one_in
from tests.simulation.worlds import SETTINGS, played
from tests.stored.samples import SIMULATIONS
from tests.webui.pages import BoardClient, Parsed, words
from webui.stories import boards, drawers
from webui.stories.animation.animation import Animation
from webui.stories.animation.beat_texts import in_stage_words
from webui.stories.boards import Board
from webui.stories.drawers import TITLES
from webui.stories.forms import BadFormError, format_as_form, parse_rules

if TYPE_CHECKING:
    from flask import Flask

pytestmark = pytest.mark.slow


HOSTILE = "</script><script>x=1</script><b>\"'&amp;"


def check_fragment(html: str) -> Parsed:
    """Check that a drawer is well-nested and has no id twice, and return it read."""
    read = Parsed(html)
    assert [name for name, times in read.ids.items() if times > 1] == []
    return read


@pytest.mark.parametrize("name", [*TITLES, "job-J1", "jobs/J1", "workers/A"])
@pytest.mark.parametrize("scenario", ["zombie", "flawed_by_id", "hhhnnl", "crash_loop"])
def test_a_drawer_is_whole(app: Flask, name: str, scenario: str) -> None:
    """As a fragment for the script, and within its page for whoever has none."""
    client = BoardClient(app, scenario, 6)
    path = name if "/" in name else f"drawers/{name}"
    fragment = check_fragment(client.page(f"/{path}"))
    assert fragment.text.strip()
    if "/" not in name:
        page = client.client.get(client.base, query_string=client.query | {"drawer": name})
        assert words(client.page(f"/{path}")) in words(page.text)


def test_a_request_builds_its_view_once(app: Flask, monkeypatch: pytest.MonkeyPatch) -> None:
    """One story, at most one scene and one queue; only a timeline simulates a played story again."""
    client, built = BoardClient(app, "hhhnnl", 6, beside=Recipe("hhhnnl")), Counter[str]()

    def count(what: str, owner: object, name: str) -> None:
        build = getattr(owner, name)

        def counted(*args, **options):
            built[what] += 1
            return build(*args, **options)

        monkeypatch.setattr(owner, name, counted)

    count("story", boards, "animation_of")
    count("stage", Animation, "stage_state")
    count("queue", Animation, "queue")
    count("world", World, "__init__")
    names = [*TITLES, "job-J1"]
    asked = [(path, "") for path in ("", "/steps", "/jobs/J1", "/workers/A", "/chart-1.svg", "/timeline.svg")]
    asked += [(f"/drawers/{name}", "") for name in names] + [("", name) for name in names]
    offenders = {}
    for path, drawer in asked:
        built.clear()
        answer = client.client.get(client.base + path, query_string=client.query | {"drawer": drawer})
        assert (answer.status_code, built["story"] > 0) == (200, True)
        if extra := built - Counter(story=1, stage=1, queue=1, world=int("timeline" in path)):
            offenders[path, drawer] = dict(extra)
    assert offenders == {}


@pytest.mark.parametrize("name", ["retry_storm", "hhhnnl", "flawed_by_status"])
def test_the_events_say_what_the_simulation_says(app: Flask, name: str) -> None:
    """Outages, shares and ages are those of the simulated world, also beside a run that differs."""
    client = BoardClient(app, name, 6, beside=Recipe(name))
    type_ = client.board.stage_state.jobs["J1"].type
    client.do("bring_up" if client.board.world.is_down(type_) else "take_down", target=type_)
    for client.position, client.at in ((position, 0) for position in range(0, 30, 6)):
        board = client.board
        after = board.at_replay_end
        assert (type_ in board.story.outages(after.position, board.at)) is board.world.is_down(type_)
        rebuilt, simulated = after.queue.stats(), board.world.queue.stats()
        assert rebuilt.actual_share == simulated.actual_share
        assert rebuilt.oldest_ready_millis_by_band == simulated.oldest_ready_millis_by_band


@pytest.mark.parametrize("name", one_in(3, SCENARIOS))
def test_the_log_says_what_the_trace_says(app: Flask, name: str) -> None:
    """Every sentence of the terminal is there; what breaks a guarantee says so and cites no rule."""
    world, text = played(name), words(BoardClient(app, name).page("/drawers/log"))
    submits = {"submitted"}  # several at once are one sentence here
    for entry in world.chronicle.entries:
        if entry.kind not in submits:
            said = in_stage_words(narrate(entry, world.scenario.policy.max_attempts).text)
            assert said[1:].rstrip(".") in text
    assert ("Breaks:" in text) is bool([v for v in world.watch.violations if v.invariant.check_event])


@pytest.mark.parametrize("position", [1, 2, 5, 6, 8, 14])
def test_a_job_is_told_by_the_queue_itself(app: Flask, position: int) -> None:
    """Where it is and why it isn't handed out, at exactly the step that is shown."""
    client = BoardClient(app, "zombie", position)
    queue = client.board.story.queue(position, client.at)
    view = queue.view("J1")
    reason = explain_state(view, view.next_run_at - client.at) or queue.why_not("J1")
    assert reason == queue.why_not("J1")
    why = in_stage_words(in_seconds(reason))
    for path in ("/jobs/J1", "/drawers/job-J1"):
        assert f"{why[:1].upper()}{why[1:]}" in words(client.page(path))


def test_a_finished_job_says_since_when_it_is_done(app: Flask) -> None:
    client = BoardClient(app, "zombie", 19)
    assert "It is done, since 41.0 s" in words(client.page("/jobs/J1"))


@pytest.mark.parametrize("name", [name for name, scenario in SCENARIOS.items() if scenario.flaw])
def test_a_flawed_queue_can_be_asked_after_it_broke(app: Flask, name: str) -> None:
    """Cards and drawers open even if its events can't be replayed."""
    client = BoardClient(app, name)
    client.position = 25
    for path in ("/jobs/J1", "/drawers/submit", "/drawers/charts"):
        assert words(client.page(path))


def test_a_worker_with_a_slash_in_its_name_has_a_card(app: Flask) -> None:
    """A link can hold any name."""
    board = Board.at_start((Recipe(FREE, free=FreeLab(workers=(Habits("eu/1"),))),))
    answer = app.test_client().get(f"/b/{board.code}/workers/eu%2F1")
    assert (answer.status_code, "eu/1" in words(answer.text)) == (200, True)


@pytest.mark.parametrize("path", ["jobs/J9", "drawers/job-J9", "drawers/nothing", "workers/Z", "drawers/job-"])
def test_what_is_not_there_is_said(app: Flask, path: str) -> None:
    """404 with words."""
    client = BoardClient(app, "zombie", 3)
    assert client.client.get(f"{client.base}/{path}", query_string=client.query).status_code == 404


def test_every_button_can_be_pressed(app: Flask) -> None:
    """Whatever a card offers can be done; between steps of one instant it is done after them all."""
    for position in range(1, 20):
        client = BoardClient(app, "zombie", position)
        story = client.board.story
        if position < len(story.steps) and story.at(position + 1) == client.at:
            continue
        jobs = client.board.stage_state.jobs
        for path in [*(f"/jobs/{job}" for job in jobs), "/workers/A", "/workers/B"]:
            html = client.page(path)
            for verb, target in re.findall(
                r'action="[^"]*/(\w+)".*?name="target" value="(\w+)"', html, re.DOTALL
            ):
                assert client.answer(verb, target=target).status_code == 200, (position, verb, target)


@pytest.mark.parametrize("name", one_in(4, SCENARIOS))
def test_a_rule_leads_to_the_line_that_keeps_it(app: Flask, name: str) -> None:
    """The link opens the file at a function's first line."""
    client = BoardClient(app, name)
    links = set(re.findall(r'href="(/code/[^"]+)"', client.page("/drawers/rules")))
    assert len(links) >= 3
    for link in links:
        url, line = link.split("#L")
        assert client.client.get(url).status_code == 200
        file = Path(jobqueue.__file__).parent / url.removeprefix("/code/jobqueue/")
        assert file.read_text(encoding="utf-8").splitlines()[int(line) - 1].lstrip().startswith(("def ", "@"))


@pytest.mark.parametrize("field", ["type", "payload", "tenant"])
def test_hostile_text_makes_no_element(app: Flask, field: str) -> None:
    """On the page and in every drawer, with the same elements as a harmless text."""
    shapes: list[list[Any]] = []
    for text in ("harmless", HOSTILE):
        client = BoardClient(app, "zombie", 3)
        client.do("submit", **({"type": "mail"} | {field: text}))
        client.do("cancel", target="J2")
        paths = ["", *(f"/drawers/{name}" for name in TITLES), "/jobs/J2", "/drawers/job-J2"]
        shapes.append([Parsed(client.page(path)).shape for path in paths])
        assert field == "payload" or text in Parsed(client.page("/jobs/J2")).text
    assert shapes[0] == shapes[1]


def test_charts_and_timelines_are_there_as_files(app: Flask) -> None:
    """With a style sheet of their own, and nothing else allowed."""
    client = BoardClient(app, "hhhnnl", 20)
    for path in ("timeline.svg", "timeline.txt", "chart-1.svg"):
        answer = client.client.get(f"{client.base}/{path}", query_string=client.query)
        assert answer.status_code == 200
        assert "unsafe" not in answer.headers["Content-Security-Policy"]
    assert client.client.get(f"{client.base}/chart-9.svg").status_code == 404


@pytest.mark.parametrize("name", SCENARIOS)
def test_everything_that_decides_the_outcome_is_said(app: Flask, name: str) -> None:
    """Policy, each worker's habits, each outage; and what the story is about."""
    client, scenario = BoardClient(app, name), SCENARIOS[name]
    settings = words(client.page("/drawers/settings"))
    assert f"at most {scenario.policy.max_attempts}" in settings
    assert all(f"worker {habits.name}" in settings for habits in scenario.workers)
    assert all(f"{outage.type} is down" in settings for outage in scenario.outages)
    assert scenario.story in words(client.page("/drawers/about"))


@pytest.mark.parametrize(("name", "scenario"), [("job-J1", "zombie"), ("charts", "hhhnnl")])
def test_every_look_in_a_picture_has_its_style(app: Flask, name: str, scenario: str) -> None:
    """A class without a rule in the board's own style sheets would be drawn as a black box."""
    client = BoardClient(app, scenario, 6)
    page = Parsed(client.client.get(client.base, query_string=client.query | {"drawer": name}).text)
    sheets = [link["href"] for link in page.all("link") if link.get("rel") == "stylesheet"]
    styles = "".join(client.client.get(sheet).text for sheet in sheets)
    shapes = {"rect", "path", "line", "circle", "text"}
    looks = {one.get("class", "") for tag, one in page.elements if tag in shapes and "fill" not in one}
    bare = {look for look in looks - {""} if not any(f".{each}" in styles for each in look.split())}
    assert looks - {""}
    assert bare == set()


def parsed(chart: BarChart) -> ET.Element:
    return ET.fromstring(chart.svg())  # noqa: S314 - the picture is our own


def bars(chart: BarChart) -> list[float]:
    """Return the widths of the bars, top to bottom."""
    return [float(e.attrib["width"]) for e in parsed(chart).iter() if "ch-bar" in e.get("class", "").split()]


def test_a_bar_is_as_long_as_its_value() -> None:
    """On one scale, where the largest is a full bar unless it is said what is."""
    rows = [Row("bo", 10_500, "10.5 s"), Row("acme", 5250, "5.25 s")]
    one, half = bars(BarChart("Age", rows))
    assert half == pytest.approx(one / 2)
    assert bars(BarChart("Age", rows, 21_000)) == pytest.approx([one / 2, one / 4])


def test_a_value_of_nothing_has_a_rail_and_no_bar() -> None:
    """Nothing is drawn for it, and nothing is divided by it."""
    assert bars(BarChart("Age", [Row("bo", 0, "0.0 s")])) == []


def test_the_promise_is_a_mark_on_the_same_scale() -> None:
    """Where value and promise are equal, the mark stands at the end of the bar."""
    root = parsed(BarChart("Share", [Row("H", 0.5, "50%", 0.5)], 1))
    bar = next(e for e in root.iter() if "ch-bar" in e.get("class", ""))
    mark = next(e for e in root.iter() if e.get("class") == "ch-promise")
    assert float(mark.attrib["x1"]) == pytest.approx(float(bar.attrib["x"]) + float(bar.attrib["width"]))


def outside(root: ET.Element) -> list[str]:
    """Return what reaches out of the view box, letters included."""
    _, _, width, height = map(float, root.attrib["viewBox"].split())
    found = []
    for element in root.iter():
        xs, ys = extent(element)
        if any(not 0 <= x <= width for x in xs) or any(not 0 <= y <= height for y in ys):
            found.append(ET.tostring(element, encoding="unicode"))
    return found


def extent(element: ET.Element) -> tuple[list[float], list[float]]:
    """Return the outermost places that an element touches."""
    number = {key: float(value) for key, value in element.attrib.items() if re.fullmatch(r"-?[\d.]+", value)}
    kind = element.tag.split("}")[-1]
    if kind == "text":
        long = len(element.text or "") * 7.2  # px, a letter of a 12 px monospace font
        before = {"start": 0.0, "middle": long / 2, "end": long}[element.get("text-anchor", "start")]
        return [number["x"] - before, number["x"] - before + long], [number["y"] - 10, number["y"]]
    if kind == "rect":
        x, y = number.get("x", 0), number.get("y", 0)
        return [x, x + number["width"]], [y, y + number["height"]]
    if kind == "line":
        return [number["x1"], number["x2"]], [number["y1"], number["y2"]]
    return [], []


@pytest.mark.parametrize("name", [*HOSTILE, "a tenant with a long name", "H"])
@pytest.mark.parametrize("words", ["100% of 100%", "3600.125 s"])
def test_a_chart_fits_into_its_frame(name: str, words: str) -> None:
    """Names are text, cut where the margin ends; the whole name is in the tooltip."""
    chart = BarChart("Share", [Row(name, 1, words, 1), Row("L", 0, "0%", 0)], 1)
    root = parsed(chart)
    assert outside(root) == []
    assert f"{name} {words}" in [e.text for e in root.iter() if e.tag.endswith("title")]
    assert len([e for e in root.iter() if e.tag.endswith("script")]) == 0


def test_a_chart_is_described_in_words() -> None:
    """Title, then each row; an empty one says so."""
    assert (
        BarChart("Age", [Row("bo", 1, "1.0 s"), Row("cy", 2, "2.0 s")]).summary() == "Age: bo 1.0 s; cy 2.0 s"
    )
    assert BarChart("Age", []).summary() == "Age: nothing yet"
    assert outside(parsed(BarChart("Age", []))) == []


def test_no_bar_is_longer_than_its_rail() -> None:
    """A value beyond the full bar is a full bar."""
    assert bars(BarChart("Share", [Row("H", 7, "7")], 1)) == bars(BarChart("Share", [Row("H", 1, "1")], 1))


def test_a_long_history_shows_its_latest_attempts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(drawers, "MAX_SHOWN_ATTEMPTS", 2)
    board = Board.from_query((Recipe("backoff"),), {"position": "999"})
    shown = drawers.build_job_context(board, "J1")
    assert (shown["older"], list(shown["attempts"])) == (4, list(board.queue.history("J1")[4:]))


def test_a_payload_of_the_greatest_length_is_submitted(app: Flask) -> None:
    client = BoardClient(app, "zombie", 2)
    assert "the limit" in client.refused("submit", type="mail", payload="x" * (MAX_PAYLOAD_CHARS + 1))
    assert "J2" in client.do("submit", type="mail", payload="x" * MAX_PAYLOAD_CHARS).stage_state.jobs


def test_refused_settings_come_back_as_typed_with_the_wrong_field_marked(app: Flask) -> None:
    client = BoardClient(app, "zombie", 2)
    answer = client.client.post(
        f"{client.base}/rules", data={"max_attempts": "many"}, headers={"Accept": "application/json"}
    )
    field = answer.get_json()["drawer"].partition('id="rule-max_attempts"')[2].partition("</p>")[0]
    assert 'value="many"' in field
    assert 'aria-invalid="true"' in field
    assert "expected a whole number" in field


USUAL_RULES = format_as_form(RuleSettings(), OPTION_FIELDS)


@pytest.mark.parametrize(
    ("typed", "field", "says"),
    [
        ({"max_attempts": "9" * 400}, "max_attempts", "expected a whole number"),
        ({"max_attempts": ""}, "max_attempts", "found nothing"),
        ({"base_backoff_millis": "1e9"}, "base_backoff_millis", "expected seconds from 0 to 3600"),
        ({"base_backoff_millis": "61"}, "max_backoff_millis", "more than the cap"),
        ({"jitter": "wild"}, "jitter", "expected one of"),
        ({"cycle": "HHHX"}, "cycle", "is not a band"),
        ({"quantum": "0"}, "quantum", "not between"),
        ({"dispatch_ceiling": "3", "dispatch_floor": "9"}, "dispatch_floor", "less than the floor"),
    ],
)
def test_an_invalid_rule_is_explained_at_its_field(typed, field, says):
    with pytest.raises(BadFormError) as invalid:
        parse_rules(USUAL_RULES | typed)
    assert list(invalid.value.errors) == [field]
    assert says in invalid.value.errors[field]


def test_all_invalid_rules_are_reported_together():
    with pytest.raises(BadFormError) as invalid:
        parse_rules(USUAL_RULES | {"max_attempts": "0", "quantum": "x"})
    assert set(invalid.value.errors) == {"max_attempts", "quantum"}


@pytest.mark.parametrize("rules", [rules for rules in SETTINGS if rules])
def test_the_rules_in_the_form_read_back_as_the_same(rules):
    assert parse_rules(format_as_form(rules, OPTION_FIELDS)) == rules


def test_markup_in_a_rule_makes_no_element(app):
    client = BoardClient(app, "zombie", 2)
    plain, hostile = (
        client.answer("rules", **dict.fromkeys(USUAL_RULES, text)).json["drawer"] for text in ("x", "\"'><img>")
    )
    assert Parsed(hostile).shape == Parsed(plain).shape


def test_the_settings_list_everything_that_decides_the_outcome(client):
    address = SIMULATIONS["links"]["a lab with every setting, and actions"]["address"]
    text = words(client.get(f"{address}&drawer=settings").text)
    for shown in (
        "at most 5",
        "bands take turns in the cycle HHNL",
        "by cost, 10 per turn",
        "at most 50 waiting",
        "at most 1 running",
        "equal, seed 9",
        "1 + 20 %",
        "4 running jobs per type, can drop to 1",
        "longest run30.0 s",
        "a film takes7.5 s",
        "worker Ada",
        "mail is down",
        "3 x film",
        "seed11",
    ):
        assert shown in text
