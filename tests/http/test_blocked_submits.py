"""Submits beyond a server's slots wait their turn, and are refused only while the earlier ones have stalled."""

import pytest

from jobqueue import StoreError
from jobqueue.stores.wait_limit import WaitLimit
from tests.contract.together import run_together
from tests.patience import PATIENCE, until
from webui.live import slots


def take_turns(submits):
    """Let five submits run, the first of which ends only when the others wait."""
    done = []

    def submit(number):
        with submits.hold_slot():
            until(lambda: done or len(submits._changed._waiters) == 4)
            done.append(number)

    run_together(5, submit)
    return sorted(done)


def test_a_stall_outlasts_a_timeout_and_ends_with_an_answer(monkeypatch):
    submits = slots.SubmitSlots(1)
    for seconds in (0, 10 * PATIENCE):  # the second refusal comes without a wait
        monkeypatch.setattr(slots, "STALL_SECONDS", seconds)
        with pytest.raises(StoreError, match="nothing was changed"), submits.hold_slot(), submits.hold_slot():
            pass

    with submits.hold_slot():
        pass
    assert take_turns(submits) == [0, 1, 2, 3, 4]


def test_a_stall_ends_after_a_quiet_time(monkeypatch):
    submits = slots.SubmitSlots(1)
    monkeypatch.setattr(slots, "STALL_SECONDS", PATIENCE)
    monkeypatch.setattr(slots, "monotonic", lambda: 0)
    with pytest.raises(StoreError), submits.hold_slot():
        raise StoreError("lock timeout")

    monkeypatch.setattr(slots, "monotonic", lambda: PATIENCE)
    assert take_turns(submits) == [0, 1, 2, 3, 4]


def test_submits_get_the_threads_that_claims_leave_and_at_least_one():
    claims = slots.Slots(2)
    submits = slots.SubmitSlots(2, beside=(claims,))
    with submits.hold_slot():
        assert not submits.is_full()
        claims.try_acquire()
        assert submits.is_full()
    claims.try_acquire()
    assert not submits.is_full()


def test_a_submit_that_overtakes_a_blocked_one_succeeds_and_ends_no_stall(monkeypatch):
    submits = slots.SubmitSlots(2)
    monkeypatch.setattr(submits._changed, "wait", lambda _: pytest.fail("it waits in a reserved thread"))
    with submits.hold_slot():
        with pytest.raises(StoreError), submits.hold_slot():
            raise StoreError("lock timeout")
        with submits.hold_slot():
            pass
        with submits.hold_slot(), pytest.raises(StoreError, match="still wait"), submits.hold_slot():
            pass


def test_a_submit_in_a_stall_gets_a_third_of_the_timeout_and_the_next_one_all():
    submits = slots.SubmitSlots(1)
    limit = WaitLimit(6000)
    with pytest.raises(StoreError), submits.hold_slot():
        raise StoreError("lock timeout")
    with submits.hold_slot():
        assert limit.millis_left() == 2000
    assert limit.millis_left() == 6000
    with submits.hold_slot():
        assert limit.millis_left() == 6000
