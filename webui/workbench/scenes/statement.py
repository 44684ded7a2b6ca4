"""Builds the two lists below the picture of "Pay once", which show the bank's calls and the goals."""

from typing import NamedTuple

from webui.workbench.scenes.pay_once import CASES
from webui.workbench.scenes.paying import BankCall, KeyedBank, format_key
from webui.workbench.scenes.playback import Playback

MAX_ENTRIES = 14
_RESULTS = {"again": "paid again", "down": "no response"}
_HUES = {"again": "dead", "down": "run", "ignored": "ok"}


class StatementLine(NamedTuple):
    """A line in the list of bank calls or goals, with a result that is shown in bold."""

    words: str
    result: str
    hue: str = ""


def statement(playback: Playback) -> list[StatementLine]:
    """Return a line for each of the latest calls to the bank, up to the current frame."""
    # A `has_paid` call is recorded only with the later payment, so read the calls from the last frame.
    bank, last_bank = playback.frame.bank, playback.frames[-1].bank
    if not isinstance(bank, KeyedBank) or not isinstance(last_bank, KeyedBank):
        return []
    entries = [entry for entry in last_bank.entries if entry.at <= playback.frame.now]
    entries.sort(key=lambda entry: entry.at)
    return [_build_bank_call_line(entry, bank) for entry in entries[-MAX_ENTRIES:]]


def _build_bank_call_line(entry: BankCall, bank: KeyedBank) -> StatementLine:
    worker, invoice = entry.lease.worker_id, entry.lease.job_id
    is_wrongly_ignored = entry.result == "ignored" and invoice in bank.unpaid
    hue = "dead" if is_wrongly_ignored else _HUES.get(entry.result, "")
    if entry.method == "pay":
        text = f"{worker} pays {invoice}, with {format_key(entry.key)}"
        return StatementLine(text, _RESULTS.get(entry.result, entry.result), hue)
    return StatementLine(f"{worker} asks about {invoice}", _RESULTS.get(entry.result, f"“{entry.result}”"), hue)


def list_goal_results(playback: Playback) -> list[StatementLine]:
    """Return a line for each goal of "Pay once", marked as passed, failed or still open."""
    frame = playback.frame
    items = [StatementLine(promise, "✓", "ok") for promise in list(CASES)[: frame.held]]
    items += [StatementLine(promise, "○") for promise in list(CASES)[frame.held :]]
    has_harm = isinstance(frame.bank, KeyedBank) and (frame.bank.paid_twice or frame.bank.lost)
    if playback.has_failed and has_harm and frame.held < len(items):
        items[frame.held] = StatementLine(items[frame.held].words, "✕", "dead")
    return items
