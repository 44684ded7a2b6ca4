"""Builds the two lists below the picture of "Pay once", which show the bank's calls and the goals."""

from typing import NamedTuple

from webui.workbench.scenes.pay_once import PARTS
from webui.workbench.scenes.paying import Entry, KeyedBank, key_words
from webui.workbench.scenes.playback import Playback

MOST_ENTRIES = 14
_RESULTS = {"again": "paid again", "down": "no response"}
_HUES = {"again": "dead", "down": "run", "ignored": "ok"}


class Item(NamedTuple):
    """A line in the list of bank calls or goals, with a result that is shown in bold."""

    words: str
    result: str
    hue: str = ""


def statement(playback: Playback) -> list[Item]:
    """Return a line for each of the latest calls to the bank, up to the current frame."""
    # A `has_paid` call is recorded only with the later payment, so read the calls from the last frame.
    bank, last_bank = playback.frame.bank, playback.frames[-1].bank
    if not isinstance(bank, KeyedBank) or not isinstance(last_bank, KeyedBank):
        return []
    entries = [entry for entry in last_bank.entries if entry.at <= playback.frame.now]
    entries.sort(key=lambda entry: entry.at)
    return [_item(entry, bank) for entry in entries[-MOST_ENTRIES:]]


def _item(entry: Entry, bank: KeyedBank) -> Item:
    worker, invoice = entry.lease.worker_id, entry.lease.job_id
    is_wrongly_ignored = entry.result == "ignored" and invoice in bank.unpaid
    hue = "dead" if is_wrongly_ignored else _HUES.get(entry.result, "")
    if entry.method == "pay":
        text = f"{worker} pays {invoice}, with {key_words(entry.key)}"
        return Item(text, _RESULTS.get(entry.result, entry.result), hue)
    return Item(f"{worker} asks about {invoice}", _RESULTS.get(entry.result, f"“{entry.result}”"), hue)


def promises(playback: Playback) -> list[Item]:
    """Return a line for each goal of "Pay once", marked as passed, failed or still open."""
    frame = playback.frame
    items = [Item(promise, "✓", "ok") for promise in list(PARTS)[: frame.held]]
    items += [Item(promise, "○") for promise in list(PARTS)[frame.held :]]
    has_harm = isinstance(frame.bank, KeyedBank) and (frame.bank.paid_twice or frame.bank.lost)
    if playback.has_failed and has_harm and frame.held < len(items):
        items[frame.held] = Item(items[frame.held].words, "✕", "dead")
    return items
