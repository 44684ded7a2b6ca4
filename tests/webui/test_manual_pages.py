"""The manual on the board: every link leads somewhere, and nothing but the manual is served."""

import re

import pytest

from tests.project.readme_blocks import ROOT
from tests.webui.pages import Parsed, words
from webui.reading.prose import render_markdown

pytestmark = pytest.mark.slow


def test_the_contents_lead_to_every_page(client):
    links = {a.get("href") for a in Parsed(client.get("/manual").text).all("a")}
    pages = {
        f"/manual/{path.relative_to(ROOT).with_suffix('').as_posix()}" for path in ROOT.glob("docs/**/*.md")
    }
    assert links >= {*pages, "/manual/README"} - {"/manual/docs/README"}  # the sidebar is that page


def test_the_readme_has_its_pictures_and_leads_to_the_code(client):
    page = Parsed(client.get("/manual/README").text)
    _icon, *pictures = page.all("img")
    assert [client.get(picture["src"]).data[:4] for picture in pictures] == [b"GIF8", b"RIFF", b"RIFF"]
    assert "/code/jobqueue/core.py" in {a.get("href") for a in page.all("a")}


def test_a_page_needs_only_a_row_in_the_contents(client, monkeypatch, tmp_path):
    (tmp_path / "docs").mkdir()
    rows = "| Learn | [One](one.md) | the first |\n| | [Terms](terms.md) | each word |"
    (tmp_path / "README.md").write_text("# Kit\n")
    (tmp_path / "docs/README.md").write_text(f"# The manual\n\n{rows}\n")
    (tmp_path / "docs/one.md").write_text("# Page one\n")
    (tmp_path / "docs/terms.md").write_text(
        "# All terms\n\n## A `lease`\n\nIt *expires*.\n\n```\nrenew()\n```\n"
    )
    monkeypatch.setattr("webui.reading.manual.manual_folder", lambda: tmp_path)
    assert "Learn One Terms README Page one Next: Terms → each word" in words(client.get("/manual").text)
    assert "On this page A lease" in words(client.get("/manual/docs/terms").text)
    found = {"page": "Terms", "heading": "A lease", "text": "It expires.", "href": "/manual/docs/terms#a-lease"}
    assert found | {"code": "renew()\n"} in client.get("/manual/search.json").json


def test_the_search_covers_the_manual_lessons_stories_and_exercises(client):
    passages = client.get("/manual/search.json").json
    assert {one["href"].split("/")[1] for one in passages} == {"manual", "lessons", "scenarios", "exercises"}
    # The page for authors explains these tags.
    texts = [one["text"] + one["code"] for one in passages if "authoring" not in one["href"]]
    assert [text for text in texts if re.search("<details>|stateDiagram|<span", text)] == []


def test_no_page_shows_mermaid(client):
    drawn = [path for path in ROOT.glob("docs/**/*.md") if "```mermaid" in path.read_text(encoding="utf-8")]
    assert drawn
    for path in drawn:
        page = client.get(f"/manual/{path.relative_to(ROOT).as_posix()}").text
        assert ("language-mermaid" in page, "sm-arrow" in page) == (False, True)


def test_a_flag_is_kept_on_one_line():
    html = render_markdown(
        "Pass `--max-jobs 3` or -v to [a well-kept one](https://example.org/--a).\n\n    run --all"
    )
    assert re.findall(r'class="flag-name">([^<]*)', html) == ["--max-jobs", "-v"]


def test_an_exponent_is_raised(client):
    assert "2<sup>53</sup>" in client.get("/manual/docs/reference/limits.md").text


@pytest.mark.parametrize(
    "name",
    [
        "exercises/05_newest_wins/task",
        "docs/../exercises/05_newest_wins/task",
        "..%2FREADME",
        "docs",
        "a.gif",
        "%00",
    ],
)
def test_no_other_file_is_served(client, name):
    assert client.get(f"/manual/{name}").status_code == 404


def test_an_installation_without_a_manual_says_so(client, monkeypatch):
    monkeypatch.setattr("webui.reading.manual.manual_folder", lambda: None)
    assert "has no manual" in client.get("/manual").text
