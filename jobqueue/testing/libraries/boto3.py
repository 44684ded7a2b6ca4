"""boto3, with moto or a local endpoint: each call to AWS is a step.

S3's objects and DynamoDB's items are compared by their last value, and restored. Any other call that writes
counts each time, unless it has a deduplication id or a client token.

An operation is AWS's name for a call, such as "PutObject", and `given` is the dict of its parameters. An
`Entry` (outside/effects.py) tells the world how to read and restore one object or item.
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Any
from urllib.parse import urlsplit

from botocore.client import BaseClient
from botocore.exceptions import ClientError, EndpointConnectionError, ReadTimeoutError

from jobqueue.testing.outside.effects import MAIL, Effect, Entry, Fields, content, flat, parsed
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.keys import FirstUses
from jobqueue.testing.outside.sockets import is_local
from jobqueue.testing.outside.world import World
from jobqueue.testing.story import Line
from jobqueue.testing.workers.attempt import owner
from jobqueue.testing.workers.wording import call_words

_ERRORS = EndpointConnectionError(endpoint_url="AWS"), ReadTimeoutError(endpoint_url="AWS")
# An operation whose name starts with one of these changes nothing.
_READS = ("Get", "Head", "List", "Describe", "Query", "Scan", "Select", "BatchGet", "TransactGet", "AssumeRole")
# Nobody sees the parts of an upload until it's completed.
_MULTIPART_STEPS = {"CreateMultipartUpload", "UploadPart", "UploadPartCopy", "AbortMultipartUpload"}
_OBJECT_WRITES = {"PutObject", "CopyObject", "CompleteMultipartUpload", "DeleteObject"}
# Repeating one of these leaves the same result, so only the last call on a resource counts.
_REPEATABLE = {"CreateBucket", "PutObjectTagging", "PutObjectAcl", "CreateQueue", "CreateTopic"}
# The parameters that are idempotency keys.
_TOKENS = ("MessageDeduplicationId", "ClientToken", "ClientRequestToken", "IdempotencyToken")
_LONGEST_WORDS = 150
_OBJECT_DETAILS = ("ContentType", "ContentEncoding", "ContentDisposition", "CacheControl", "Metadata")


def install(hooks: Hooks) -> None:
    """Hook the one method that every client's calls go through. botocore has no public one."""
    hooks.errors["botocore"] = hooks.errors["boto3"] = _ERRORS
    hooks.wrap(BaseClient, "_make_api_call", _call)


def _call(world: World, real: Callable[..., Any], client: Any, operation: str, given: dict[str, Any]) -> Any:
    """Stand in for `_make_api_call`. `given` has the operation's parameters."""
    service = client.meta.service_model.service_name
    name = f"{service}.{operation}"
    if world.auto and not _is_mocked_or_local(client):
        world.unsupported(f"{name} would go to {client.meta.endpoint_url}", "Use moto, or a local endpoint.")
    if owner.get() and service == "sqs" and operation.startswith(("Receive", "DeleteMessage", "Purge")):
        cure = "Test the function that gets the message."
        world.unsupported(f"the job calls {name}, which can't be undone,", cure)

    subject = _subject(service, operation)
    token = next((given[key] for key in _TOKENS if key in given), None)
    reads = operation.startswith(_READS)
    tags = {"read"} if reads else {"aws"}
    if token and not reads:
        tags.add("keyed")

    words = f"{name} {_target(given)}".strip()
    with world.step(name, words, _ERRORS, subject=subject, tags=tags, host=_host(client)) as line:
        # Before the call: botocore adds to the parameters.
        entries = list(_entries(client, operation, given)) if world.auto else []
        fields = _mail_fields(given) if subject == MAIL else _fields(given)
        with world.changing(line, entries):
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
    """Record a write that changes no object or item, such as a message.

    Of the calls with one token only the first counts. Without a token `record` gets no key, so each counts.
    """
    name = line.name
    operation = name.rpartition(".")[2]
    queue = given.get("QueueUrl")
    if operation in _REPEATABLE:
        target = _target(given)
        resource = (name, target, given.get("QueueName"), given.get("Name"))
        world.record(line, Effect(name, target, fields), resource, replaces=True)
    elif operation == "SendMessageBatch":
        for message in given["Entries"]:
            key = message.get("MessageDeduplicationId")
            message_fields = _fields({**message, "Id": ""})  # that id only numbers the batch's messages
            _check_token_reuse(world, line, queue, key, message_fields)
            world.record(line, Effect(name, "", message_fields), key and (queue, key))
    else:
        _check_token_reuse(world, line, (name, queue, given.get("TopicArn")), token, fields)
        world.record(line, Effect(line.subject, "", fields), token and (name, queue, token))

    if token:
        line.key = f"{token} {queue or given.get('TopicArn')}"
        world.note(f"It assumes that {name} drops a duplicate with the same token, however late it comes.")


def _is_mocked_or_local(client: Any) -> bool:
    """Return whether moto is active, or the client's endpoint is on this machine.

    If moto is active but lets a call through, sockets.py refuses the connection.
    """
    moto = sys.modules.get("moto.core.models")
    is_mocked = moto is not None and moto.botocore_stubber.enabled
    return is_mocked or is_local(_host(client))


def _host(client: Any) -> str:
    return str(urlsplit(client.meta.endpoint_url).hostname or "?")


def _check_token_reuse(world: World, line: Line, receiver: object, token: str | None, fields: Fields) -> None:
    """Mark the run as unsafe if one attempt sends two different messages with the same token."""
    if token and world.auto and (attempt := owner.get()) is not None:
        words = f"{call_words(line.name, (), fields)[:_LONGEST_WORDS]} at {line.where}"
        world.condemn(world.once("keys", FirstUses).conflict((receiver, attempt), token, fields, words))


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


def _entries(client: Any, operation: str, given: dict[str, Any]) -> Iterator[Entry]:
    """Yield the objects and items that a call can change."""
    if operation in _OBJECT_WRITES and "Bucket" in given:
        yield _s3_entry(client, given["Bucket"], given["Key"])
    elif operation == "DeleteObjects":
        for deleted in given["Delete"]["Objects"]:
            yield _s3_entry(client, given["Bucket"], deleted["Key"])
    elif operation in {"PutItem", "UpdateItem", "DeleteItem"}:
        yield _dynamodb_entry(client, given["TableName"], given)
    elif operation == "TransactWriteItems":
        for request in _requests(given["TransactItems"]):
            yield _dynamodb_entry(client, request["TableName"], request)
    elif operation == "BatchWriteItem":
        for table, wrapped in given["RequestItems"].items():
            for request in _requests(wrapped):
                yield _dynamodb_entry(client, table, request)


def _requests(wrapped: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield the requests of a DynamoDB batch, where each is wrapped as in {"Put": request}."""
    for wrapper in wrapped:
        yield from wrapper.values()


def _s3_entry(client: Any, bucket: str, key: str) -> Entry:
    address = {"Bucket": bucket, "Key": key}

    def get() -> dict[str, Any] | None:
        with suppress(ClientError):
            found = client.get_object(**address)
            details = {name: found[name] for name in _OBJECT_DETAILS if name in found}
            return {"Body": found["Body"].read(), **details}
        return None

    def read() -> list[Fields]:
        stored = get()
        return content(stored["Body"]) if stored else []

    def save() -> Callable[[], None]:
        if stored := get():
            return _undo(client, partial(client.put_object, **address, **stored))
        return _undo(client, partial(client.delete_object, **address))

    return Entry("s3", f"{bucket}/{key}", "s3", read, save)


def _dynamodb_entry(client: Any, table: str, request: dict[str, Any]) -> Entry:
    schema = client.describe_table(TableName=table)["Table"]["KeySchema"]
    given = request.get("Key") or request["Item"]
    key = {part["AttributeName"]: given[part["AttributeName"]] for part in schema}

    def get() -> Any:
        return client.get_item(TableName=table, Key=key, ConsistentRead=True).get("Item")

    def read() -> list[Fields]:
        if not (item := get()):
            return []
        # DynamoDB gives a number as text, as in {"N": "17"}.
        return [
            {name: parsed(str(value)) if name.endswith(".N") else value for name, value in flat(item).items()}
        ]

    def save() -> Callable[[], None]:
        if item := get():
            return _undo(client, partial(client.put_item, TableName=table, Item=item))
        return _undo(client, partial(client.delete_item, TableName=table, Key=key))

    label = "/".join([table, *map(str, flat(key).values())])
    return Entry("dynamodb", label, "dynamodb", read, save)


def _undo(client: Any, restore: Callable[[], object]) -> Callable[[], None]:
    """Return a function that calls `restore`, unless that call would go to the real AWS by then."""

    def undo() -> None:
        if _is_mocked_or_local(
            client
        ):  # a mock that the test's body started has ended by now, and its data with it
            with suppress(ClientError):  # the bucket or the table can be gone too
                restore()

    return undo
