"""What tests ask of a page: its elements, its words, its forms; and a board that is driven like htmx does."""

from __future__ import annotations

import re
from collections import Counter
from html.parser import HTMLParser
from typing import TYPE_CHECKING
from unittest.mock import patch
from urllib.parse import parse_qs, urlsplit

from jinja2 import StrictUndefined

from exercises.stories.saved_runs.link import encode
from exercises.stories.saved_runs.recipe import Recipe
from webui.stories.boards import Board

if TYPE_CHECKING:
    from flask import Flask
    from werkzeug.test import TestResponse

HTMX = {"HX-Request": "true"}
SCRIPT = {"Accept": "application/json"}
_VOID = frozenset({"meta", "link", "input", "br", "hr", "img"})


def strictly(client, address, form):
    """Post a move of an exercise's page. A name that its templates read but don't get is an error."""
    templates = client.application.jinja_env
    with patch.object(templates, "undefined", StrictUndefined):
        return client.post(address, data=form)


class Parsed(HTMLParser):
    """A page, read strictly: every element that is opened is closed, in order.

    `elements` holds (tag, attributes) in the order of the page, `text` all words outside of the tags.
    """

    def __init__(self, html: str) -> None:
        super().__init__()
        self.elements: list[tuple[str, dict[str, str]]] = []
        self.text = ""
        self._open: list[str] = []
        self.feed(html)
        self.close()
        assert self._open == [], f"left open: {self._open}"

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        names = [name for name, _ in attrs]
        assert len(names) == len(set(names)), f"an attribute twice in <{tag}>"
        self.elements.append((tag, {name: value or "" for name, value in attrs}))
        if tag not in _VOID:
            self._open.append(tag)

    def handle_startendtag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.elements.append((tag, {name: value or "" for name, value in attrs}))

    def handle_endtag(self, tag: str) -> None:
        assert self._open, f"</{tag}> closes nothing"
        assert self._open.pop() == tag, f"</{tag}> closes another element"

    def handle_data(self, data: str) -> None:
        self.text += data

    def all(self, tag: str) -> list[dict[str, str]]:
        """Return the attributes of each element with a tag."""
        return [attributes for name, attributes in self.elements if name == tag]

    @property
    def ids(self) -> Counter[str]:
        """How often each id is given."""
        return Counter(a["id"] for _, a in self.elements if "id" in a)

    @property
    def shape(self) -> list[tuple[str, list[str]]]:
        """Every element with the names of its attributes: what hostile text must not change."""
        return [(tag, sorted(attributes)) for tag, attributes in self.elements]


def words(html: str) -> str:
    """Return the words of a page in one line."""
    return " ".join(Parsed(html).text.split())


def spaced(html: str) -> str:
    """Return the words of a page, those of neighbouring cells apart."""
    return words(html.replace("><", "> <"))


def fields(html: str) -> dict[str, str]:
    """Return the hidden fields of a page's form."""
    return {i["name"]: i["value"] for i in Parsed(html).all("input") if i.get("type") == "hidden"}


def notice_of(html: str) -> str:
    """Return what a live page says about the last action; empty if it says nothing."""
    found = re.search(r'<p id="notice"[^>]*>(.*?)</p>', html, re.DOTALL)
    return words(found[1]) if found else ""


def is_refusal(html: str) -> bool:
    """Return whether a live page says that the last action was refused."""
    return 'class="notice refuse" role="alert"' in html


class BoardClient:
    """One board, driven as the page's own script does: it plays, and says with each action where it stands."""

    def __init__(self, app: Flask, scenario: str, position: int = 0, beside: Recipe | None = None) -> None:
        self.client = app.test_client()
        recipes = [Recipe(scenario), beside] if beside else [Recipe(scenario)]
        self.base, self.position, self.at = f"/b/{encode(recipes)}", position, 0
        self.beside = "1" if beside else ""
        self.at = self.board.story.at(position)

    @property
    def board(self) -> Board:
        """The board at the position that is shown."""
        return Board.from_code(self.base.removeprefix("/b/"), self.query)

    @property
    def query(self) -> dict[str, str]:
        """What the address says of the place in the story."""
        beside = {"beside": self.beside} if self.beside else {}
        return {"position": str(self.position), "at": str(self.at)} | beside

    def answer(self, verb: str, headers=None, **form) -> TestResponse:
        """Return the answer to an action."""
        headers = SCRIPT | (headers or {})
        return self.client.post(f"{self.base}/{verb}", data=self.query | form, headers=headers)

    def do(self, verb: str, **form) -> Board:
        """Do something, show the step that it brings, and return the board."""
        answer = self.answer(verb, **form)
        assert answer.status_code == 200, answer.text
        reported = answer.json
        assert reported is not None
        self.base, self.position, self.at = (
            reported["base"],
            reported["position"] + reported["steps"],
            reported["at"],
        )
        self.beside = parse_qs(urlsplit(reported["address"]).query).get("beside", [""])[0]
        return self.board

    def refused(self, verb: str, **form) -> str:
        """Return why an action is refused."""
        answer = self.answer(verb, **form)
        assert answer.status_code in {409, 422}, answer.text
        assert answer.json is not None
        return str(answer.json["said"])

    def page(self, path: str = "") -> str:
        """Return the page, or one of its drawers."""
        answer = self.client.get(f"{self.base}{path}", query_string=self.query)
        assert answer.status_code == 200
        return answer.text


def check_page(html: str) -> Parsed:
    """Check what holds of every page, and return it read."""
    page = Parsed(html)
    assert html.startswith("<!DOCTYPE html>")
    assert page.all("html") == [{"lang": "en"}]
    assert len(page.all("h1")) == 1
    assert len(page.all("main")) == 1
    assert [name for name, times in page.ids.items() if times > 1] == []
    assert re.search(r"<title>[^<]+ - jobkit</title>", html)
    targets = {a["href"][1:] for a in page.all("a") if a.get("href", "").startswith("#")}
    assert targets <= set(page.ids)
    return page
