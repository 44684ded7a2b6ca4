"""Visitors of the front page, who use it through its routes."""

import re

import pytest

from tests.webui.pages import HTMX, Parsed, words
from webui.front.replay import Journal
from webui.front.troubles import QUEUE_FIXES
from webui.front.world import WARM_UP_MILLIS, FrontWorld
from webui.picture.workers import TICK

UNDER_OPTIONS = ("rate", "cure dead", "cure storm", "cure backlog")


def world_in_free_play(cards=""):
    """Return a world whose visitor has switched on a correct queue's fixes by hand, so that no trial begins."""
    world = FrontWorld(cards)
    world.start_over(Journal(QUEUE_FIXES, has_poison=True))
    world.switched_by_hand |= QUEUE_FIXES
    world.skip_to(WARM_UP_MILLIS)
    return world


class Visitor:
    """Has the page open, and presses only the buttons that it shows."""

    def __init__(self, app, address="/"):
        self.app, self.client = app, app.test_client()
        self.html = self.client.get(address).text
        self.action = re.search(r'action="(/play[^"]+)"', self.html)[1]

    def post(self, move, after=TICK):
        self.app.extensions["visitors"].real_time.advance(after if move == "tick" else 0)
        self.answer = self.client.post(self.action, data=self.fields | {"move": move}, headers=HTMX)
        assert self.answer.status_code == 200
        self.html = self.answer.text

    def press(self, *moves):
        for move in moves:
            if move.startswith(UNDER_OPTIONS) and move not in self.moves:
                self.post("show options")
            assert move in self.moves
            self.post(move)

    def wait_for(self, text, seconds=20):
        seen = []
        for _ in range(seconds * 1000 // TICK):
            if text in self.caption:
                return
            seen.append(self.caption)
            self.post("tick")
        pytest.fail(f"the caption never said {text!r}, only {list(dict.fromkeys(seen))}")

    def wait(self, seconds):
        """Let time pass without drawing each tick."""
        self.post("tick")
        played = self.world
        for _ in range(seconds * 1000 // TICK - 1):
            played.caption.spotlight = ""  # as "Continue" does
            played.tick()
        self.post("tick")

    def make_a_zombie(self, name="A"):
        self.press(f"freeze {name}")
        self.wait_for(f"Now wake {name}")

    @property
    def fields(self):
        return dict(re.findall(r'type="hidden" name="(\w+)" value="([^"]*)"', self.html))

    @property
    def moves(self):
        return re.findall(r'name="move"\s+value="([^"]+)"(?! disabled)', self.html)

    @property
    def caption(self):
        return words(re.search(r'<p role="status">(.*?)</p>', self.html, re.DOTALL)[1])

    @property
    def life(self):
        """The followed job's spans, as a screen reader gets them, without its waits in the line."""
        spans = re.search(r'aria-label="Timeline([^"]*)"', self.html)[1].split(", ")[1:]
        return [span for span in spans if not span.startswith("ready")]

    @property
    def followed(self):
        return self.world.drawer.followed_job

    @property
    def is_held(self):
        return " held on-" in self.html

    @property
    def offer(self):
        """The move of the caption's switch."""
        return next((a["value"] for a in Parsed(self.html).all("button") if a.get("id") == "cure"), None)

    @property
    def counts(self):
        return {name: int(count) for name, count in re.findall(r'data-count="(\w+)">(\d+)<', self.html)}

    @property
    def found(self):
        return set(re.findall(r'data-found="(\w+)"', self.html))

    @property
    def green(self):
        return set(re.findall(r'class="ok"\s+data-found="(\w+)"', self.html))

    @property
    def world(self):
        return self.app.extensions["visitors"].find(self.fields["world"])

    def wait_for_hold(self):
        """Return the seconds until the picture was held."""
        for ticks in range(100):
            if self.is_held:
                return ticks * TICK / 1000
            self.post("tick")
        raise AssertionError(f"nothing held the picture: {self.caption}")

    @property
    def nudged(self):
        """The moves of the buttons that stand out."""
        return re.findall(r'nudge"[^>]*value="([^"]+)"', self.html)

    @property
    def comparison(self):
        """Each measure's values, without and with the fix."""
        values = {}
        for name, value in re.findall(r'data-measure="(\w+)">([\d.]+)', self.html):
            values.setdefault(name, []).append(float(value))
        return values
