"""Hooks Django's email backends, so that sending a message is a step and an effect.

The effect has the message's recipients and text.

A wrapper gets the run's `Testbed`, Django's real function, and then the call's own arguments. With `auto`, the
test backend's `mail.outbox` is restored after each run.
"""

import errno
import smtplib
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any

from django.core import mail
from django.core.mail.backends.base import BaseEmailBackend

from jobqueue.testing.auto.flattening import flat
from jobqueue.testing.outside.effects import MAIL, Effect
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.fault_errors import FaultErrors


def install(hooks: Hooks) -> None:
    """Hook every existing email backend class, and each later class when it's first instantiated."""

    def intercept_backend_init(
        _testbed: Testbed, real: Callable[..., Any], backend: Any, *args: Any, **kwargs: Any
    ) -> None:
        _hook_backend_class(hooks, type(backend))
        real(backend, *args, **kwargs)

    hooks.wrap(BaseEmailBackend, "__init__", intercept_backend_init)
    to_hook = deque([BaseEmailBackend])
    while to_hook:
        backend_class = to_hook.popleft()
        _hook_backend_class(hooks, backend_class)
        to_hook.extend(backend_class.__subclasses__())


def _hook_backend_class(hooks: Hooks, backend_class: type) -> None:
    hooks.wrap(backend_class, "send_messages", _intercept_send_messages)
    hooks.wrap(backend_class, "open", _intercept_open, any_thread=True)
    hooks.wrap(backend_class, "close", _intercept_close, any_thread=True)


def _intercept_open(testbed: Testbed, real: Callable[..., Any], backend: Any, *args: Any, **kwargs: Any) -> Any:
    _get_open_backends(testbed).add(backend)
    return real(backend, *args, **kwargs)


def _intercept_close(
    testbed: Testbed, real: Callable[..., Any], backend: Any, *args: Any, **kwargs: Any
) -> Any:
    _get_open_backends(testbed).discard(backend)
    return real(backend, *args, **kwargs)


def _get_open_backends(testbed: Testbed) -> set[object]:
    return testbed.per_run("open mail backends", set[object])


def _build_fault_errors(*, is_first: bool, is_open: bool) -> FaultErrors:
    """Return the exceptions that injected faults raise for one message in a `send_messages` call.

    A backend connects before the first message, unless it's already open.
    """
    errors = FaultErrors.both(smtplib.SMTPServerDisconnected)
    if not is_first:
        return errors
    while_connecting = (
        TimeoutError("timed out"),
        ConnectionRefusedError(errno.ECONNREFUSED, "Connection refused"),
        smtplib.SMTPConnectError(421, b"try again later"),
    )
    if is_open:  # `open` raises these, and the job's `try` may or may not include that call
        return errors._replace(doubtful=while_connecting)
    return errors._replace(before=while_connecting)


def _intercept_send_messages(
    testbed: Testbed, real: Callable[..., Any], backend: Any, email_messages: Any
) -> int:
    """Replace a backend's `send_messages`, to send each message as a separate step.

    Return the number of messages that were sent.
    """
    if testbed.auto and (outbox := getattr(mail, "outbox", None)) is not None:
        testbed.save_for_undo(MAIL, partial(_save_outbox_for_undo, outbox))

    sent = 0
    for index, message in enumerate(email_messages):
        recipients = ", ".join(map(str, message.recipients()))
        subject = str(message.subject)
        call_text = f"mail {subject!r} to {recipients}"
        errors = _build_fault_errors(is_first=index == 0, is_open=backend in _get_open_backends(testbed))
        try:
            with testbed.step(MAIL, call_text, errors, subject=MAIL, host=getattr(backend, "host", "")) as line:
                if real(backend, [message]) != 0:
                    sent += 1
                    fields = flat({"to": recipients, "subject": subject, **_read_email_contents(message)})
                    testbed.record_effect(line, Effect(MAIL, "", fields))
        except OSError:  # also any SMTPException
            # An injected error bypasses the backend, so honor its option here. Django 6.1 renamed it.
            if not (vars(backend).get("fail_silently") or vars(backend).get("_fail_silently")):
                raise
    return sent


def _save_outbox_for_undo(outbox: list[Any]) -> Callable[[], None]:
    """Copy the outbox, and return a function that restores its current messages."""
    messages = list(outbox)

    def restore_outbox() -> None:
        outbox[:] = messages

    return restore_outbox


def _read_email_contents(message: Any) -> dict[str, str]:
    """Return an email's body, including its HTML, and the names of its attachments."""
    texts = [message.body, *(content for content, _ in getattr(message, "alternatives", ()))]
    contents = {"body": "\n".join(map(str, texts))}
    if message.attachments:
        contents["attachments"] = ", ".join(map(_get_attachment_name, message.attachments))
    return contents


def _get_attachment_name(attachment: Any) -> str:
    """Return the file name of an email attachment.

    An attachment is either a MIME part, or a tuple that starts with the name.
    """
    return str(attachment[0] if isinstance(attachment, tuple) else attachment.get_filename())
