"""The links and files of 0.12.0's free lab and forks show the run that they showed in that release.

Each sample in simulations.json has an address or a file as that release's pages gave it, and what it showed.
"""

import json
import re
from html import unescape
from io import BytesIO

import pytest

from tests.stored.samples import SIMULATIONS
from webui import create_app


@pytest.fixture(scope="module")
def client():
    return create_app({"TESTING": True}).test_client()


def describe_step(step):
    """Return a step's time, and each queue's events without their wording, which can change."""
    queues = []
    for beat in step["runs"]:
        moves = beat["moves"] if beat else []
        events = [" ".join(move[key] for key in ("kind", "job", "worker") if move.get(key)) for move in moves]
        queues.append(", ".join(events))
    return f"{step['at']}: {' | '.join(queues)}"


def read_run(client, page):
    """Return the moment at which a simulation's page stands, and all of its steps."""
    assert page.status_code == 200
    story = json.loads(re.search(r'id="story">(.*?)</script>', page.text, re.DOTALL)[1])
    position, at = re.search(r'data-position="(\d+)"\s+data-at="(\d+)"', page.text).groups()
    steps = story["steps"]
    while len(steps) < story["of"]:
        query = page.request.args.to_dict() | {"from": len(steps)}
        steps += client.get(f"{page.request.path}/steps", query_string=query).json
    return {"position": int(position), "at": int(at), "steps": [describe_step(step) for step in steps]}


def open_file(client, text):
    return client.post("/boards", data={"file": (BytesIO(text.encode()), "saved.json")}, follow_redirects=True)


@pytest.mark.parametrize("name", SIMULATIONS["links"])
def test_a_link_shows_the_same_run(client, name):
    sample = SIMULATIONS["links"][name]
    assert read_run(client, client.get(sample["address"], follow_redirects=True)) == sample["shows"]


@pytest.mark.parametrize("name", SIMULATIONS["files"])
def test_a_file_shows_the_same_run_and_leads_to_its_other_runs(client, name):
    sample = SIMULATIONS["files"][name]
    page = open_file(client, sample["text"])
    assert read_run(client, page)["steps"] == sample["shows"]["steps"]  # 0.12.0 opened a file at its start

    about = client.get(f"{page.request.path}/drawers/about").text
    others = [client.get(unescape(address)) for address in re.findall(r'href="(/b/[^"]+)"', about)]
    assert [read_run(client, other)["steps"] for other in others] == sample["other_runs"]


def test_an_old_link_with_several_runs_can_be_saved_at_any_moment_and_opened_again(client):
    path, _, query = SIMULATIONS["links"]["a fork of a fork"]["address"].partition("?")
    page = open_file(client, client.get(f"{path}/story.json?{query}").text)
    assert (page.status_code, page.request.path) == (200, path)


@pytest.mark.parametrize("name", SIMULATIONS["missions"])
def test_a_mission_that_a_learner_made_is_won_by_the_same_moves(client, name):
    sample = SIMULATIONS["missions"][name]
    start = client.get(sample["search"], follow_redirects=True)
    assert start.request.path == sample["won"].partition("?")[0]
    assert "Save as a test" not in start.text
    assert "Save as a test" in client.get(sample["won"]).text


def test_a_link_that_was_cut_off_gets_an_error_page(client):
    lab = SIMULATIONS["links"]["the lab's own address, with every setting"]["address"]
    search = SIMULATIONS["missions"]["from the form"]["search"]
    statuses = [client.get(address, follow_redirects=True).status_code for address in (lab[:-3], search[:-3])]
    assert statuses == [400, 404]


def test_a_link_with_the_panel_of_forks_open_still_plays(client):
    sample = SIMULATIONS["links"]["a fork of a fork"]
    assert read_run(client, client.get(f"{sample['address']}&drawer=branches")) == sample["shows"]
