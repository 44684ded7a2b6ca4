"""boto3, with moto or a local endpoint: each call to AWS is a step.

S3's objects and DynamoDB's items are compared by their last value, and restored (aws_entries.py). Any other
call that writes counts each time, but of those with one token only the first.

An operation is AWS's name for a call, such as "PutObject", and `given` is the dict of its parameters. A token
is a parameter that serves as an idempotency key.
"""

from collections.abc import Callable
from typing import Any

from botocore.client import BaseClient
from botocore.exceptions import EndpointConnectionError, ReadTimeoutError

from jobqueue.testing.libraries.aws_entries import entries_of, host_of, is_mocked_or_local
from jobqueue.testing.outside.effects import MAIL, Effect, Fields
from jobqueue.testing.outside.flattening import flat, parsed
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.keys import FirstUses
from jobqueue.testing.outside.world import World
from jobqueue.testing.story import Line
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.attempt import running_attempt
from jobqueue.testing.workers.fault_errors import FaultErrors
from jobqueue.testing.workers.wording import call_words

_ERRORS = FaultErrors(
    on_error=EndpointConnectionError(endpoint_url="AWS"), on_lost_reply=ReadTimeoutError(endpoint_url="AWS")
)
# An operation whose name starts with one of these changes nothing.
_READS = ("Get", "Head", "List", "Describe", "Query", "Scan", "Select", "BatchGet", "TransactGet", "AssumeRole")
# Nobody sees the parts of an upload until it's completed.
_MULTIPART_STEPS = {"CreateMultipartUpload", "UploadPart", "UploadPartCopy", "AbortMultipartUpload"}
# Repeating one of these leaves the same result, so only the last call on a resource counts.
_REPEATABLE = {"CreateBucket", "PutObjectTagging", "PutObjectAcl", "CreateQueue", "CreateTopic"}
# The parameters that are idempotency keys.
_TOKENS = ("MessageDeduplicationId", "ClientToken", "ClientRequestToken", "IdempotencyToken")
_LONGEST_WORDS = 150


def install(hooks: Hooks) -> None:
    """Hook the one method that every client's calls go through. botocore has no public one."""
    hooks.errors["botocore"] = hooks.errors["boto3"] = _ERRORS
    hooks.wrap(BaseClient, "_make_api_call", _call)


def _call(world: World, real: Callable[..., Any], client: Any, operation: str, given: dict[str, Any]) -> Any:
    """Stand in for `_make_api_call`. `given` has the operation's parameters."""
    service = client.meta.service_model.service_name
    name = f"{service}.{operation}"
    if world.auto and not is_mocked_or_local(client):
        world.report_unsupported(
            f"{name} would go to {client.meta.endpoint_url}", "Use moto, or a local endpoint."
        )
    if (
        running_attempt.get()
        and service == "sqs"
        and operation.startswith(("Receive", "DeleteMessage", "Purge"))
    ):
        cure = "Test the function that gets the message."
        world.report_unsupported(f"the job calls {name}, which can't be undone,", cure)

    subject = _subject(service, operation)
    token = next((given[key] for key in _TOKENS if key in given), None)
    reads = operation.startswith(_READS)
    tags = {Tag.READ} if reads else {Tag.AWS}
    if token and not reads:
        tags.add(Tag.KEYED)

    words = f"{name} {_target(given)}".strip()
    with world.step(name, words, _ERRORS, subject=subject, tags=tags, host=host_of(client)) as line:
        # Before the call: botocore adds to the parameters.
        entries = list(entries_of(client, operation, given)) if world.auto else []
        fields = _mail_fields(given) if subject == MAIL else _fields(given)
        with world.tracking_changes(line, entries):
            reply = real(client, operation, given)
        if not (entries or reads or operation in _MULTIPART_STEPS):
            _record_write(world, line, given, fields, token)
    return reply


def _subject(service: str, operation: str) -> str:
    """Return the name under which a call's effects are compared, and which `ignore` takes."""
    if service in {"ses", "sesv2"} and operation.startswith("Send"):
        return MAIL
    return service if service in {"s3", "dynamodb"} else f"{service}.{operation}"


def _target(given: dict[str, Any]) -> str:
    """Return the bucket or the table that a call names, with its key."""
    return "/".join(str(given[key]) for key in ("Bucket", "TableName", "Key") if key in given)


def _record_write(world: World, line: Line, given: dict[str, Any], fields: Fields, token: str | None) -> None:
    """Record a write that changes no object or item, such as a message."""
    name = line.name  # such as "sqs.SendMessage"
    operation = name.rpartition(".")[2]
    queue = given.get("QueueUrl")
    topic = given.get("TopicArn")
    if operation in _REPEATABLE:
        target = _target(given)
        resource = (name, target, given.get("QueueName"), given.get("Name"))
        world.record_effect(line, Effect(name, target, fields), key=resource, replaces=True)
    elif operation == "SendMessageBatch":
        for message in given["Entries"]:
            _record_batch_message(world, line, queue, message)
    elif token:
        _check_token_reuse(world, line, (name, queue, topic), token, fields)
        world.record_effect(line, Effect(line.subject, "", fields), key=(name, queue, token))
    else:
        world.record_effect(line, Effect(line.subject, "", fields))

    if token:
        line.key = f"{token} {queue or topic}"
        world.findings.note(
            f"It assumes that {name} drops a duplicate with the same token, however late it comes."
        )


def _record_batch_message(world: World, line: Line, queue: str | None, message: dict[str, Any]) -> None:
    """Record one message of an SQS batch, in which each has its own token."""
    fields = _fields({**message, "Id": ""})  # that id only numbers the batch's messages
    effect = Effect(line.name, "", fields)
    if token := message.get("MessageDeduplicationId"):
        _check_token_reuse(world, line, queue, token, fields)
        world.record_effect(line, effect, key=(queue, token))
    else:
        world.record_effect(line, effect)


def _check_token_reuse(world: World, line: Line, receiver: object, token: str, fields: Fields) -> None:
    """Mark the run as unsafe if one attempt sends two different messages with the same token."""
    if world.auto and (attempt := running_attempt.get()) is not None:
        words = f"{call_words(line.name, (), fields)[:_LONGEST_WORDS]} at {line.where}"
        world.mark_unsafe(world.per_run("keys", FirstUses).conflict((receiver, attempt), token, fields, words))


def _fields(given: dict[str, Any]) -> Fields:
    """Return a call's parameters without its token, as an effect's fields. JSON in a text is taken apart."""
    parameters = {name: value for name, value in given.items() if name not in _TOKENS}
    return flat(
        {name: parsed(value) if isinstance(value, str) else value for name, value in parameters.items()}
    )


def _mail_fields(given: dict[str, Any]) -> Fields:
    """Like `_fields`, with the "to" and the "subject" by which the comparison knows a mail's duplicate."""
    fields = _fields(given)
    recipients = [str(value) for name, value in fields.items() if name.startswith("Destination")]
    subjects = [value for name, value in fields.items() if "Subject" in name or "Template" in name]
    return {"to": ", ".join(recipients), "subject": subjects[0] if subjects else "", **fields}
