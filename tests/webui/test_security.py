"""Who can change what, what a page is made of, and colours that can be read."""

from __future__ import annotations

import hashlib
import re
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

import webui
from tests.webui.pages import BoardClient, Parsed
from webui import create_app

if TYPE_CHECKING:
    from flask import Flask


FILL = {
    "name": "zombie",
    "verb": "crash",
    "filename": "tokens.css",
    "form": "svg",
    "number": 1,
    "job_id": "J1",
    "run_id": "gone",
}
OF_PAGE = {
    "pages.code": "core.py",
    "texts.lesson": "zombies_and_fencing",
    "texts.exercise": "dead_letters_and_redrive",
    "texts.starter": "dead_letters_and_redrive",
    "manual.page": "docs/reference/limits",
    "drawers.drawer": "log",
    "drawers.worker_card": "A",
}
ACTIONS = ["submit", "cancel", "redrive", "crash", "restart", "freeze", "rules"]


def urls(app: Flask, board: BoardClient, method: str) -> list[str]:
    """Return one address for each route that answers to a method."""
    adapter = app.url_map.bind("localhost")
    found = []
    for rule in app.url_map.iter_rules():
        if method in (rule.methods or set()) and rule.endpoint != "pages.first_link":  # it only redirects
            fill = FILL | {"code": board.board.code, "name": OF_PAGE.get(rule.endpoint, "zombie")}
            found.append(adapter.build(rule.endpoint, {name: fill[name] for name in rule.arguments}))
    return found


@pytest.mark.slow
@pytest.mark.parametrize("method", ["GET", "HEAD", "OPTIONS"])
def test_every_reading_request_is_answered_alike(app: Flask, method: str) -> None:
    """Twice the same: there is nothing that the first could have changed."""
    board = BoardClient(app, "zombie", 4)
    asked = urls(app, board, method)
    assert len(asked) >= 15
    for url in asked:
        answers = [board.client.open(url, method=method, query_string=board.query) for _ in range(2)]
        expected = 200
        if method != "OPTIONS" and "/chart-" in url:  # this story has no charts
            expected = 404
        elif method != "OPTIONS" and url == "/free":  # its query has no simulation
            expected = 303
        assert answers[0].status_code == expected, url
        assert answers[0].data == answers[1].data
        for answer in answers:
            answer.close()


@pytest.mark.parametrize("method", ["GET", "HEAD", "PUT", "PATCH", "DELETE"])
def test_whatever_changes_is_asked_for_by_post(app: Flask, board: BoardClient, method: str) -> None:
    """Any other method is 405, and names the right one."""
    posts = urls(app, board, "POST") + [f"{board.base}/{verb}" for verb in ACTIONS]
    for url in posts:
        answer = board.client.open(url, method=method, data={"target": "A"})
        assert answer.status_code == 405
        assert "POST" in answer.headers.get("Allow", ""), "a 405 says what is allowed"


@pytest.mark.parametrize(
    "headers",
    [
        {"Origin": "http://evil.example"},
        {"Origin": "null"},
        {"Origin": "http://localhost:9999"},
        {"Origin": "http://localhost.evil.example"},
        {"Origin": "http://evil.example#localhost"},
        {"Origin": "http://localhost@evil.example"},
        {"Origin": ""},
        {"Origin": "http://["},
        {"Origin": "http://[::1"},
        {"Sec-Fetch-Site": "cross-site"},
        {"Sec-Fetch-Site": "same-site"},
        {"Sec-Fetch-Site": "cross-site", "Origin": "http://localhost"},
        {"Sec-Fetch-Site": "same-origin", "Origin": "http://evil.example"},
    ],
    ids=str,
)
def test_another_sites_page_cannot_change_anything(
    app: Flask, board: BoardClient, headers: dict[str, str]
) -> None:
    """403 with words, for every action."""
    for url in [*urls(app, board, "POST"), *(f"{board.base}/{verb}" for verb in ACTIONS)]:
        answer = board.client.post(url, data={"target": "A", "type": "mail"}, headers=headers)
        assert answer.status_code == 403
        assert "another site" in Parsed(answer.text).text


@pytest.mark.parametrize(
    "headers",
    [{}, {"Origin": "http://localhost"}, {"Sec-Fetch-Site": "same-origin"}, {"Sec-Fetch-Site": "none"}],
    ids=str,
)
def test_ones_own_page_and_a_program_may(board: BoardClient, headers: dict[str, str]) -> None:
    """The same origin, an address typed by hand, or no browser at all."""
    assert board.answer("submit", headers=headers, type="mail").status_code == 200


@pytest.mark.parametrize(
    "host", [f"{name}{port}" for name in ("127.0.0.1", "localhost", "[::1]") for port in ("", ":8000")]
)
def test_the_names_of_this_machine_are_answered(app: Flask, host: str) -> None:
    """By each of its names, at any port."""
    assert app.test_client().get("/", headers={"Host": host}).status_code == 200


@pytest.mark.parametrize("method", ["GET", "POST"])
@pytest.mark.parametrize("host", ["evil.example", "localhost.evil.example", "127.0.0.1.evil.example:8000"])
def test_a_name_that_only_points_here_is_refused(host: str, method: str) -> None:
    """400, and no page: else another site could rename this machine as its own."""
    client = create_app().test_client()
    url = "/" if method == "GET" else "/boards"
    answer = client.open(url, method=method, headers={"Host": host})
    assert answer.status_code == 400
    assert "Traceback" not in answer.text
    assert "This is a job queue" not in answer.text


ROOT = Path(webui.__file__).parent

VENDOR = ROOT / "static" / "vendor"

OURS = sorted(
    path
    for folder in ("templates", "static")
    for path in (ROOT / folder).rglob("*")
    if path.suffix in {".html", ".css", ".js"} and VENDOR not in path.parents
)

FORBIDDEN = {
    "a style of its own": r"\sstyle\s*=|<style\b|cssText|setAttribute\(.style",
    "a script of its own": r"<script(?![^>]*(?:\bsrc=|application/json))|javascript:",
    "an event handler": r"\son[a-z]+\s*=\s*[\"']|\bhx-on\b",
    "another host": r"https?://(?!www\.w3\.org/2000/svg)|[\"'(]//\w|@import",
    "an address from the root": r"(?:href|src|action|hx-\w+)\s*=\s*[\"']/|(?:url|fetch|open)\([\"'`]?/",
    "code from text": r"\beval\(|new Function|innerHTML\s*=|document\.write",
}


def versions() -> dict[str, dict[str, str]]:
    """Return the records of the vendored files, by file."""
    records = (VENDOR / "VERSIONS.txt").read_text(encoding="utf-8").strip().split("\n\n")
    fields = [dict(line.split(": ", 1) for line in record.splitlines()) for record in records]
    return {record["file"]: record for record in fields}


@pytest.mark.parametrize("what", FORBIDDEN)
def test_no_file_of_ours_has(what: str) -> None:
    """The content security policy forbids it, or a prefix in front of the address would break it."""
    found = {path.name: re.findall(FORBIDDEN[what], path.read_text(encoding="utf-8")) for path in OURS}
    assert {name: places for name, places in found.items() if places} == {}


def test_the_search_finds_what_it_looks_for() -> None:
    """Each pattern would see the thing itself."""
    samples = {
        "a style of its own": '<p style="color: red">',
        "a script of its own": "<script>go()</script>",
        "an event handler": '<b onclick="go()">',
        "another host": '<link href="https://cdn.example/x.css">',
        "an address from the root": '<a href="/labs">',
        "code from text": "box.innerHTML = text",
    }
    assert [what for what, pattern in FORBIDDEN.items() if not re.search(pattern, samples[what])] == []
    assert len(OURS) >= 12


def test_each_vendored_file_is_the_one_that_was_written_down() -> None:
    """Name, version, source, licence and SHA-256 of every script and font in the folder, and of no other."""
    files = {path.name for path in VENDOR.iterdir() if path.suffix in {".js", ".css", ".woff2"}}
    assert files == set(versions())
    for name, record in versions().items():
        content = (VENDOR / name).read_bytes()
        assert hashlib.sha256(content).hexdigest() == record["sha256"]
        if name.endswith(".woff2"):  # browsers keep a font for a year, so a new version needs a new name
            assert name.endswith(f"-{record['version']}.woff2")
        else:
            assert f'"{record["version"]}"' in content.decode("utf-8")
        assert record.keys() == {"file", "name", "version", "source", "licence", "licence file", "sha256"}
        assert (VENDOR / record["licence file"]).is_file()


TOKENS = (Path(webui.__file__).parent / "static" / "tokens.css").read_text(encoding="utf-8")

STATES = ["wait", "ready", "run", "ok", "dead", "ghost"]

# (text, background), where the style sheets put them over each other.
PAIRS = [
    *[("ink", ground) for ground in ("bg", "surface", "sunk")],  # page, cards, hovered buttons and keys
    *[("ink-2", ground) for ground in ("bg", "surface", "sunk")],  # subtitles, headings, counts, thumbnails
    *[("accent", ground) for ground in ("bg", "surface", "dead-bg")],  # links; the last below a refusal
    ("on-accent", "accent"),  # the main button, the pressed one
    ("surface", "ink"),  # a worker's letter
    *[("ink", f"{state}-bg") for state in STATES],  # a job's card
    *[("ink-2", f"{state}-bg") for state in STATES],  # why it is there
    *[(state, "surface") for state in STATES],  # a job's chip
    *[(state, f"{state}-bg") for state in STATES],  # a job's dots, what a zombie believes, a refusal
    *[(state, ground) for state in ("run", "dead", "ghost") for ground in ("surface", "sunk")],  # the timeline
    # A band's letter, in the colour of its band, on the card of a job in any state.
    *[(band, f"{state}-bg") for band in ("dead", "ready", "ok") for state in STATES[:5] if band != state],
]


COLOURS = re.findall(r"--([\w-]+): light-dark\((#[0-9a-f]{6}), (#[0-9a-f]{6})\)", TOKENS)
THEMES = {
    "light": {name: light for name, light, _ in COLOURS},
    "dark": {name: dark for name, _, dark in COLOURS},
}


def luminance(colour: str) -> float:
    """Return the relative luminance of a colour. Source: WCAG 2.2, relative luminance."""
    parts = [int(colour[i : i + 2], 16) / 255 for i in (1, 3, 5)]
    red, green, blue = [p / 12.92 if p <= 0.04045 else ((p + 0.055) / 1.055) ** 2.4 for p in parts]
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue


def contrast(one: str, other: str) -> float:
    """Return the contrast of two colours, 1 to 21. Source: WCAG 2.2, contrast ratio."""
    darker, lighter = sorted((luminance(one), luminance(other)))
    return (lighter + 0.05) / (darker + 0.05)


@pytest.mark.parametrize("name", THEMES)
def test_text_can_be_read(name: str) -> None:
    """At least 4.5 to 1."""
    colours = THEMES[name]
    assert [pair for pair in PAIRS if contrast(colours[pair[0]], colours[pair[1]]) < 4.5] == []


def test_black_on_white_is_as_far_apart_as_can_be() -> None:
    """The formula itself: 21 to 1, and 1 to 1 for a colour on itself."""
    assert contrast("#000000", "#ffffff") == pytest.approx(21)
    assert contrast("#2456c7", "#2456c7") == 1


def test_each_colour_is_written_once_for_both_themes() -> None:
    assert len(re.findall(r"#[0-9a-f]{3,6}\b", TOKENS)) == 2 * len(THEMES["light"])
    assert len(THEMES["light"]) >= 20


@pytest.mark.parametrize("name", THEMES)
@pytest.mark.parametrize("shape", ["accent", "dead", "ready", "ok", "ink"])
def test_a_bar_can_be_told_from_its_rail(name: str, shape: str) -> None:
    """At least 3 to 1, as for any picture that means something. Source: WCAG 2.2, 1.4.11."""
    assert contrast(THEMES[name][shape], THEMES[name]["sunk"]) >= 3


def test_every_colour_is_a_token() -> None:
    """A colour in a style sheet that is not a token would be wrong in one of the themes."""
    static = Path(webui.__file__).parent / "static"
    for sheet in set(static.glob("*.css")) - {static / "tokens.css"}:
        css = sheet.read_text(encoding="utf-8")
        assert re.findall(r"#[0-9a-fA-F]{3,8}\b", css) == []
