"""Django's mail: each message that a backend sends is a step."""

import smtplib
from collections.abc import Callable
from functools import partial
from typing import Any

from django.core import mail
from django.core.mail.backends.base import BaseEmailBackend

from jobqueue.testing.outside.effects import MAIL, Effect, flat
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World

_ERRORS = smtplib.SMTPServerDisconnected, smtplib.SMTPServerDisconnected


def install(hooks: Hooks) -> None:
    """Hook the backends that exist, and each later one when it's first used."""

    def create(_world: World, real: Callable[..., Any], backend: Any, *args: Any, **kwargs: Any) -> None:
        hooks.wrap(type(backend), "send_messages", _send)
        real(backend, *args, **kwargs)

    hooks.wrap(BaseEmailBackend, "__init__", create)
    backends = [BaseEmailBackend]
    for backend in backends:
        hooks.wrap(backend, "send_messages", _send)
        backends += backend.__subclasses__()


def _send(world: World, real: Callable[..., Any], backend: Any, email_messages: Any) -> int:
    if world.auto and (outbox := getattr(mail, "outbox", None)) is not None:
        world.remember(MAIL, lambda: partial(outbox.__setitem__, slice(None), list(outbox)))
    sent = 0
    for message in email_messages:
        to, subject = ", ".join(map(str, message.recipients())), str(message.subject)
        try:
            with world.step(
                MAIL, f"mail {subject!r} to {to}", _ERRORS, subject=MAIL, host=getattr(backend, "host", "")
            ) as line:
                if real(backend, [message]) != 0:
                    sent += 1
                    world.record(
                        line, Effect(MAIL, "", flat({"to": to, "subject": subject, **_parts(message)}))
                    )
        except smtplib.SMTPException:
            if not any(vars(backend).get(name) for name in ("fail_silently", "_fail_silently")):  # Django 6.1's
                raise
    return sent


def _parts(message: Any) -> dict[str, str]:
    """Return a mail's body, with its HTML, and the names of its attachments."""
    texts = [message.body, *(content for content, _ in getattr(message, "alternatives", ()))]
    names = [str(one[0] if isinstance(one, tuple) else one.get_filename()) for one in message.attachments]
    return {"body": "\n".join(map(str, texts)), **({"attachments": ", ".join(names)} if names else {})}
