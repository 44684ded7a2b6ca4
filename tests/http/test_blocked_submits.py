"""Submits beyond a server's slots wait their turn, and are refused only while the earlier ones have stalled."""

import pytest

from jobqueue import StoreError
from tests.contract.together import run_together
from tests.patience import PATIENCE, until
from webui.live import slots


def take_turns(submits):
    """Let five submits run, the first of which ends only when the others wait."""
    done = []

    def submit(number):
        with submits.taken():
            until(lambda: done or len(submits._changed._waiters) == 4)
            done.append(number)

    run_together(5, submit)
    return sorted(done)


def test_a_stall_outlasts_a_timeout_and_ends_with_an_answer(monkeypatch):
    submits = slots.SubmitSlots(1)
    for seconds in (0, 10 * PATIENCE):  # the second refusal comes without a wait
        monkeypatch.setattr(slots, "STALL_SECONDS", seconds)
        with pytest.raises(StoreError, match="nothing was changed"), submits.taken(), submits.taken():
            pass

    with submits.taken():
        pass
    assert take_turns(submits) == [0, 1, 2, 3, 4]
