"""What a worker bears: whatever a handler, a listener or the board does, it goes on, or ends with a reason."""

from __future__ import annotations

from typing import TYPE_CHECKING
from unittest import mock

import pytest

from jobqueue import StoreError
from jobqueue.handlers import PermanentError
from jobqueue.worker.heartbeat import Heartbeat
from tests.worker.conftest import Silent

if TYPE_CHECKING:
    from jobqueue import JobQueue, ManualClock


class NamelessError(Exception):
    """An error that cannot say what it is."""

    def __str__(self) -> str:
        raise SystemExit


class SilentError(PermanentError):
    """An error whose text is none, and that lies about its class."""

    __class__ = property(lambda _self: 1 // 0)

    def __str__(self) -> str:
        return None  # type: ignore[return-value]  # noqa: PLE0307 - the case itself


class Unreadable(str):
    """A result that cannot be asked for its text."""

    __slots__ = ()

    def __str__(self) -> str:
        raise SystemExit


@pytest.mark.parametrize(
    ("error", "status", "last_error"),
    [
        (NamelessError(), "PENDING", "NamelessError: (its text could not be read)"),
        (SilentError(), "DEAD", "SilentError: (its text could not be read)"),
        (GeneratorExit(), "PENDING", "GeneratorExit"),
        (ValueError("no such mailbox"), "PENDING", "ValueError: no such mailbox"),
        (PermanentError("no address"), "DEAD", "PermanentError: no address"),
        (SystemExit(3), "PENDING", "SystemExit: 3"),
        (KeyboardInterrupt(), "PENDING", "KeyboardInterrupt"),
    ],
    ids=lambda value: type(value).__name__,
)
def test_what_a_handler_raises_is_the_attempts_failure(  # noqa: PLR0917
    queue: JobQueue, make_worker, reported, error, status: str, last_error
) -> None:
    """And never the worker's: it goes on."""
    queue.submit("mail")

    def handler(_context) -> None:
        raise error

    worker = make_worker(handler)
    assert worker.run_once() == 1
    assert (queue.view("J1").status, queue.view("J1").last_error) == (status, last_error)
    assert worker.run_once() == 0
    assert reported == [("leased", "J1"), ("failed", "J1")]


def test_a_text_of_a_class_of_its_own_is_kept_as_plain_text(queue: JobQueue, make_worker) -> None:
    """What the handler returned runs no code in the worker."""
    queue.submit("mail")
    make_worker(lambda _context: Unreadable("sent")).run_once()
    assert (queue.view("J1").status, queue.view("J1").result) == ("SUCCEEDED", "sent")


@pytest.mark.parametrize(
    "error", [ValueError("closed"), BrokenPipeError(), SystemExit(), NamelessError()], ids=repr
)
def test_a_listener_that_raises_ends_nothing(
    queue: JobQueue, make_worker, error, caplog: pytest.LogCaptureFixture
) -> None:
    """The jobs are done as if it had listened; what it raised is logged."""
    for _ in range(2):
        queue.submit("mail")
    queue.submit("pdf")

    def tell(*_) -> None:
        raise error

    def pdf(context) -> None:
        assert not context.checkpoint("a\0b")
        worker.stop()
        raise NamelessError

    worker = make_worker({"mail": lambda _context: None, "pdf": pdf}, tell=tell)
    worker.run()
    assert [queue.view(f"J{n}").status for n in (1, 2, 3)] == ["SUCCEEDED", "SUCCEEDED", "PENDING"]
    assert {record.message for record in caplog.records if record.name == "jobqueue.worker"} == {
        "a worker's listener raised an exception; the worker continues"
    }


@pytest.mark.parametrize("text", ["a\0b", "\ud800", None, 7, b"half"], ids=repr)
@pytest.mark.parametrize("refuses", [False, True])
def test_a_checkpoint_that_cannot_be_kept_is_false_and_no_error(
    queue, make_worker, reported, text, refuses
) -> None:
    """Whatever is wrong with it, or with the queue: the handler goes on, and its lease is what it was."""
    queue.submit("mail")

    class Narrow(Silent):
        def renew(self, *_) -> None:
            raise RuntimeError("something else")

    def handler(context):
        assert context.checkpoint("half" if refuses else text) is False
        return "whole"

    make_worker(handler, Narrow(queue, None, 0) if refuses else queue).run_once()  # type: ignore[arg-type]
    assert queue.view("J1").result == "whole"
    assert reported == [("leased", "J1"), ("checkpoint not kept", "J1"), ("done", "J1")]


class Denying:
    """A board that does not know our token: it denies the methods of some names, so many times."""

    def __init__(self, queue: JobQueue, clock: ManualClock, names, times) -> None:
        self.queue, self.clock, self.names, self.times = queue, clock, names, times

    def __getattr__(self, name):
        def method(*args, **named):
            if name in self.names and self.times > 0:
                self.times -= 1
                self.clock.advance(100)
                raise PermissionError("send a good token")
            return getattr(self.queue, name)(*args, **named)

        return method


@pytest.mark.parametrize("verb", ["complete", "fail", "renew"])
def test_a_board_that_denies_our_token_once_is_asked_again(queue, make_worker, clock, verb) -> None:
    """Finished work is reported as soon as the token counts again; the worker goes on."""
    queue.submit("mail")

    def handler(context) -> None:
        if verb == "renew":
            assert not context.checkpoint("half")
            assert context.checkpoint("half")
        if verb == "fail":
            raise ValueError("no such mailbox")

    worker = make_worker(handler, Denying(queue, clock, {verb}, 1), wait=lambda _: worker.stop())  # type: ignore[has-type]
    worker.run()
    (attempt,) = queue.history("J1")
    assert attempt.outcome == ("failed" if verb == "fail" else "succeeded")


@pytest.mark.parametrize("verbs", [{"complete"}, {"complete", "renew"}])
def test_a_board_that_goes_on_denying_stops_the_worker_when_the_lease_is_over(
    queue: JobQueue, make_worker, clock: ManualClock, reported, verbs
) -> None:
    """It tries until then, says that it gives the job up, and ends with the board's own words."""
    queue.submit("mail")
    worker = make_worker(lambda _context: "sent", Denying(queue, clock, verbs, 10_000))
    with pytest.raises(PermissionError, match="send a good token"):
        worker.run()
    assert reported.count_of("unanswered") == 27  # each takes 100 ms, and 300 ms before the end it is lost
    assert reported[-1] == ("abandoned", "J1")
    assert clock.now() == 2700


@pytest.fixture
def spy(queue):
    """Return the queue with two jobs, wrapped so that a test can make a method fail."""
    queue.submit_many(["mail"] * 2)
    return mock.Mock(wraps=queue, spec=queue, max_attempts=queue.max_attempts)


def statuses(queue):
    return [queue.view(job_id).status for job_id in ("J1", "J2")]


@pytest.mark.parametrize("error", [RuntimeError("a bug"), TypeError("a bug")], ids=repr)
def test_a_bug_in_the_queues_complete_abandons_only_that_job(queue, spy, make_worker, reported, error):
    spy.complete.side_effect = [error, mock.DEFAULT]
    make_worker(lambda _context: None, spy, batch=2).run_once()
    assert reported[-2:] == [("abandoned", "J1"), ("done", "J2")]
    assert statuses(queue) == ["RUNNING", "SUCCEEDED"]


def test_a_queue_that_takes_no_traceback_still_gets_the_failure(queue, spy, make_worker):
    spy.fail = lambda job_id, token, error, permanent: queue.fail(job_id, token, error, permanent=permanent)
    make_worker(lambda _context: 1 // 0, spy).run_once()
    assert queue.view("J1").last_error.startswith("ZeroDivisionError")


def test_a_worker_says_once_that_the_store_answers_again(queue, spy, make_worker, reported):
    spy.poll_many.side_effect = [StoreError("down"), mock.DEFAULT, mock.DEFAULT]

    def handler(context):
        if context.lease.job_id == "J2":
            worker.stop()

    worker = make_worker(handler, spy)
    worker.run()
    assert reported[:2] == [("unanswered", None), ("answered", None)]
    assert reported.count_of("answered") == 1
    assert statuses(queue) == ["SUCCEEDED", "SUCCEEDED"]


def test_a_denied_poll_ends_the_worker_with_the_boards_words(spy, make_worker):
    spy.poll_many.side_effect = PermissionError("send a good token")
    with pytest.raises(PermissionError, match="send a good token"):
        make_worker(lambda _context: None, spy).run()
    assert spy.poll_many.call_count == 1


def test_jobs_run_although_their_history_cannot_be_read(queue, spy, make_worker):
    spy.history.side_effect = StoreError("down")
    make_worker(lambda _context: None, spy, batch=2).run_once()
    assert statuses(queue) == ["SUCCEEDED", "SUCCEEDED"]


def test_a_stop_ends_the_worker_although_a_release_fails(queue, spy, make_worker, reported):
    spy.release.side_effect = StoreError("down")
    worker = make_worker(lambda _context: worker.stop(), spy, batch=2)
    worker.run()
    assert ("refused", "J2") in reported
    assert statuses(queue) == ["SUCCEEDED", "RUNNING"]


def test_leases_survive_one_unanswered_renewal_of_their_batch(queue, spy, clock, reported):
    spy.renew_many.side_effect = [StoreError("down"), mock.DEFAULT]
    heart = Heartbeat(spy, 3000, 300, clock, reported)
    held = [heart.add(lease, 0) for lease in queue.poll_many("w", 3000, 2)]
    clock.advance(1000)
    assert heart.beat() == 333  # the next try comes sooner than a usual renewal
    clock.advance(333)
    heart.beat()

    clock.advance_to(4000)
    assert [word for word, _ in reported] == ["unanswered", "unanswered", "renewed", "renewed"]
    assert not any(map(heart.is_lost, held))
    assert statuses(queue) == ["RUNNING", "RUNNING"]


def test_the_heartbeat_goes_on_after_a_bug_in_a_renewal(queue, spy, clock, reported, caplog):
    spy.renew.side_effect = [RuntimeError("a bug"), mock.DEFAULT]
    heart = Heartbeat(spy, 3000, 300, clock, reported)
    heart.add(queue.poll("w", 3000), 0)
    clock.advance(1000)
    heart.run(is_over=lambda: spy.renew.call_count == 2)
    assert reported == [("renewed", "J1")]
    assert "RuntimeError: a bug" in caplog.text
