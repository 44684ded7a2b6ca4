"""The events that the board infers from the calls to a learner's own queue."""

from webui.own.events import EventWriter


def writer_with_a_lease(events):
    """Return a writer that appends to `events`, in which worker A holds J1 until 10 s."""
    writer = EventWriter(events.append)
    writer.submitted(0, "J1", "mail", 0)
    writer.leased(0, "J1", "A", "J1:1", until=10_000, attempt=1)
    return writer


def test_an_expiry_that_a_later_poll_reveals_is_dated_at_the_leases_expiry_time() -> None:
    events = []
    writer_with_a_lease(events).leased(12_000, "J1", "B", "J1:2", until=22_000, attempt=2)
    assert [(event.kind, event.at) for event in events[2:]] == [
        ("lease_expired", 10_000),
        ("retry_scheduled", 10_000),
        ("leased", 12_000),
    ]


def test_a_late_report_is_rejected_because_its_lease_expired() -> None:
    """No view has shown the expiry, so the job still counts as RUNNING."""
    events = []
    writer_with_a_lease(events).refused(15_000, "complete", "J1", "J1:1", "too late")
    assert (events[-1].detail["reason"], events[-1].detail["ended_at"]) == ("lease_expired", 10_000)
