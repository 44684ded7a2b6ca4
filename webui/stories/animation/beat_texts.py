"""The sentences and short labels that the board shows for an animation's moves.

`jobqueue/simulation/narration.py` has a sentence for each event. The stage says it with its subject first and
with plain words for a job's status. The other texts here are for beats that have several events, or none.
`beats.py` uses them all.
"""

from collections.abc import Sequence
from typing import Any

from jobqueue.display.icons import kind_of
from jobqueue.display.units import seconds
from jobqueue.simulation.chronicle import EmptyPolls
from jobqueue.simulation.narration import OPERATOR, PRODUCER, QUEUE, Sentence
from jobqueue.wording import capitalised, listed, replace_values
from webui.stories.animation.moves import Move

_STATUS_TEXTS = {
    "PENDING": "in line",
    "RUNNING": "running",
    "SUCCEEDED": "done",
    "DEAD": "a dead letter",
    "CANCELLED": "cancelled",
}


def in_stage_words(text: str, **wordings: str) -> str:
    """Return a `Message` with plain words for its status, and with `wordings` in place of the values so named.

    >>> from jobqueue.wording import message
    >>> in_stage_words(message("{job} is {status}", job="J1", status="PENDING"), job="it")
    'it is in line'
    """
    wordings["not_held"] = "no worker held it: it was"  # the stage already shows what came after that report

    def reword(name: str, value: Any) -> Any:
        return _STATUS_TEXTS.get(value, value) if name == "status" else wordings.get(name, value)

    return replace_values(text, reword)


def move_text(move: Move, sentence: Sentence) -> str:
    """Return the sentence to display for an animated event, given the event's narration."""
    wordings = {}
    if move["kind"] == "expire" and "at" in move:  # noticed late
        wordings["expires"] = f"expired at {seconds(move['at'])}"
    if move["kind"] == "submit":  # the picture says "email" for the type "mail"
        wordings["type"] = kind_of(move["type"]).noun
    text = in_stage_words(sentence.text, **wordings)

    if sentence.who == QUEUE:  # such a text has its own subject
        text = capitalised(text)
    else:
        article = {PRODUCER: "The ", OPERATOR: "An "}.get(sentence.who, "")
        text = f"{article}{sentence.who} {text}"
    return text if text.endswith((".", "!", "?", '."')) else f"{text}."


def submits_text(submits: Sequence[Move]) -> str:
    """Return one sentence about several submits, which names the first and the last job."""
    nouns = ", ".join(dict.fromkeys(kind_of(move["type"]).noun for move in submits))
    return f"The producer submits {len(submits)} jobs, {submits[0]['job']} to {submits[-1]['job']} ({nouns})."


def empty_polls_text(polls: Sequence[EmptyPolls], why: str) -> str:
    """Return a sentence or two saying that workers polled and got no job, and why."""
    is_one = len(polls) == 1
    workers = listed([series.worker for series in polls])
    text = f"{workers} {'polls and gets' if is_one else 'poll and get'} nothing: {why}."

    intervals = {series.every_millis for series in polls}
    if len(intervals) == 1:
        text += f" {'It polls' if is_one else 'They poll'} again every {seconds(intervals.pop())}."
    return text


def aging_text(job_id: str, band: str, ready_millis: int) -> str:
    """Return a sentence saying that a waiting job has moved up to a higher priority band."""
    return f"{job_id} has been ready for {seconds(ready_millis)}, so it moves up to band {band}."


_MOVE_LABELS = {
    "freeze": "{worker} freezes",
    "wake": "{worker} wakes up",
    "crash": "{worker} crashes",
    "expire": "lease expires",
    "refuse": "rejected",
    "dead": "dead letter",
    "redrive": "redrive",
    "lost": "report lost",
    "down": "outage",
    "up": "outage ends",
}


def mark_of(move: Move) -> str:
    """Return a short label for a notable move, such as "A crashes", or "" for an ordinary move."""
    if move["kind"] == "effect" and "times" in move:
        return "done again"
    if move["kind"] == "expire" and "at" in move:
        return "lease has expired"
    return _MOVE_LABELS.get(move["kind"], "").format(worker=move.get("worker", ""))
