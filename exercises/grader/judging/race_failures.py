"""Classifies a failed run of a race test, and finds the line to blame.

`race_search.py` calls these functions with the run's events. The labels that they return are recorded in each
exercise's verdicts.toml, where they tell known mistakes apart. After changing one, run `jobkit verify --write`.
"""

from collections.abc import Sequence
from itertools import takewhile

from exercises.grader.judging.records import How
from exercises.grader.races.events import Event, EventKind, Wait, describe_wait
from exercises.grader.races.play import AFTER, BEFORE
from exercises.grader.races.race_test import RaceTest, Seen, Wrong
from exercises.grader.races.schedule_ids import parse_schedule_id

PHASE_NAMES = {BEFORE: "the setup", AFTER: "the next caller"}


def build_deadlock_failure(waits: list[Wait]) -> Wrong:
    """Return the failure for a run in which all threads are blocked, saying who waits for what."""
    sentences = []
    for wait in waits:
        who = PHASE_NAMES.get(wait["thread"], wait["thread"])
        sentences.append(f"{who} waits {describe_wait(wait)}")
    return Wrong("every call returns", "; ".join(sentences), _classify_deadlock(waits))


def _classify_deadlock(waits: list[Wait]) -> How:
    lock_wait = next((wait for wait in waits if wait["for"] == "a lock"), None)
    if lock_wait is None:
        return How.NEVER_WOKEN
    if lock_wait["holder"] == lock_wait["thread"]:
        return How.OWN_LOCK
    if any(wait["thread"] == lock_wait["holder"] for wait in waits):
        return How.DEADLOCK
    return How.LEFT_HELD


def format_label_with_lock_use(wrong: Wrong, events: Sequence[Event]) -> str:
    """Return a race failure's label, with a suffix about locking such as ", without a lock".

    >>> kinds = [EventKind.CALLS, EventKind.ACQUIRES, EventKind.RELEASES, EventKind.IS_INTERRUPTED]
    >>> format_label_with_lock_use(Wrong("one lease", "two", how="twice"), [Event(kind, "A") for kind in kinds])
    'twice, lock given back'
    """
    if wrong.by:
        took_a_lock = EventKind.ACQUIRES in _list_thread_event_kinds(wrong.by, events)
        return f"{wrong.how}, with a lock" if took_a_lock else f"{wrong.how}, without a lock"
    switch = _find_first_switch_index(events)
    if switch is None:
        return wrong.how
    return f"{wrong.how}, {_describe_lock_use_at_switch(events, switch)}"


def _describe_lock_use_at_switch(events: Sequence[Event], switch: int) -> str:
    """Describe how the interrupted call uses locks before and after the thread switch at index `switch`."""
    thread = events[switch].thread
    call_start = max(
        index
        for index, event in enumerate(events[:switch])
        if event.thread == thread and event.kind == EventKind.CALLS
    )
    before = _list_thread_event_kinds(thread, events[call_start:switch])
    after = _list_thread_event_kinds(thread, events[switch:])
    if EventKind.RETURNS in after:
        after = after[: after.index(EventKind.RETURNS)]

    if _holds_a_lock(before):
        others_took_a_lock = any(
            event.kind == EventKind.ACQUIRES for event in _list_events_while_locked(events)
        )
        return "lock held, another in the other" if others_took_a_lock else "lock held, none in the other"
    if EventKind.ACQUIRES in before:
        return "between two locks" if EventKind.ACQUIRES in after else "lock given back"
    return "lock taken later" if EventKind.ACQUIRES in after else "no lock"


def find_line_that_raised(wrong: Wrong, seen: Seen) -> int:
    """Return the number of the line that raised the error in a failure's text, or 0 if there is none."""
    for thread, index in wrong.calls:
        got = seen.of(thread)[index]
        if got.kind == "raised" and got.line and f"{got.error}: {got.message}" in wrong.got:
            return got.line[0]
    return 0


def find_line_to_blame(test: RaceTest, seen: Seen, events: Sequence[Event], schedule_id: str) -> int:
    """Return the number of the line that a report shows for a failed run, or 0 if there is none."""
    waits = seen.end.get("waits") if seen.end else None
    if waits:
        return int(waits[0]["line"])

    # If the interrupted thread held a lock, as it should, the thread that got in all the same is at fault.
    for event in _list_events_while_locked(events):
        if event.kind == EventKind.RUNS_LINE:
            return int(event.line)

    parsed = parse_schedule_id(schedule_id)
    if parsed is not None and parsed.locations:
        return parsed.locations[0].line

    for thread in test.threads:  # it fails even without a switch
        for got in seen.of(thread):
            if got.line:
                number, _function = got.line
                return number
    return 0


def _list_events_while_locked(events: Sequence[Event]) -> list[Event]:
    """Return the other threads' events while the first interrupted thread was paused holding a lock.

    The list is empty if that thread held no lock.
    """
    switch = _find_first_switch_index(events)
    if switch is None:
        return []
    thread = events[switch].thread
    if not _holds_a_lock(_list_thread_event_kinds(thread, events[:switch])):
        return []
    return list(takewhile(lambda event: event.thread != thread, events[switch + 1 :]))


def _find_first_switch_index(events: Sequence[Event]) -> int | None:
    return next((index for index, event in enumerate(events) if event.kind == EventKind.IS_INTERRUPTED), None)


def _list_thread_event_kinds(thread: str, events: Sequence[Event]) -> list[EventKind]:
    return [event.kind for event in events if event.thread == thread]


def _holds_a_lock(kinds: list[EventKind]) -> bool:
    return kinds.count(EventKind.ACQUIRES) > kinds.count(EventKind.RELEASES)
