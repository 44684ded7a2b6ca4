"""boto3, with moto or a local endpoint: each call to AWS is a step.

S3's objects and DynamoDB's items are compared by their last value, and restored. Any other call that writes
counts each time, unless it has a deduplication id or a client token.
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
_READS = ("Get", "Head", "List", "Describe", "Query", "Scan", "Select", "BatchGet", "TransactGet", "AssumeRole")
_PARTS = {
    "CreateMultipartUpload",
    "UploadPart",
    "UploadPartCopy",
    "AbortMultipartUpload",
}  # unseen until completed
_OBJECT_WRITES = {"PutObject", "CopyObject", "CompleteMultipartUpload", "DeleteObject"}
_REPEATABLE = {"CreateBucket", "PutObjectTagging", "PutObjectAcl", "CreateQueue", "CreateTopic"}
_TOKENS = ("MessageDeduplicationId", "ClientToken", "ClientRequestToken", "IdempotencyToken")
_OBJECT_DETAILS = ("ContentType", "ContentEncoding", "ContentDisposition", "CacheControl", "Metadata")


def install(hooks: Hooks) -> None:
    """Hook the one method that every client's calls go through. botocore has no public one."""
    hooks.errors["botocore"] = hooks.errors["boto3"] = _ERRORS
    hooks.wrap(BaseClient, "_make_api_call", _call)


def _call(world: World, real: Callable[..., Any], client: Any, operation: str, given: dict[str, Any]) -> Any:
    service = client.meta.service_model.service_name
    name = f"{service}.{operation}"
    if world.auto and not _is_safe(client):
        world.unsupported(f"{name} would go to {client.meta.endpoint_url}", "Use moto, or a local endpoint.")
    if owner.get() and service == "sqs" and operation.startswith(("Receive", "DeleteMessage", "Purge")):
        world.unsupported(
            f"the job calls {name}, which can't be undone,", "Test the function that gets the message."
        )
    is_mail = service in {"ses", "sesv2"} and operation.startswith("Send")
    subject = MAIL if is_mail else service if service in {"s3", "dynamodb"} else name
    token = next((given[key] for key in _TOKENS if key in given), None)
    target = "/".join(str(given[key]) for key in ("Bucket", "TableName", "Key") if key in given)
    tags = ["read"] if operation.startswith(_READS) else ["aws", "keyed"] if token else ["aws"]
    with world.step(
        name, f"{name} {target}".strip(), _ERRORS, subject=subject, tags=tags, host=_host(client)
    ) as line:
        # Before the call: botocore adds to the parameters.
        entries, fields = (
            list(_entries(client, operation, given)) if world.auto else [],
            _fields(given, is_mail=is_mail),
        )
        with world.changing(line, entries):
            reply = real(client, operation, given)
        if entries or operation.startswith(_READS) or operation in _PARTS:
            return reply
        if operation in _REPEATABLE:
            world.record(
                line,
                Effect(name, target, fields),
                (name, target, given.get("QueueName"), given.get("Name")),
                replaces=True,
            )
        elif operation == "SendMessageBatch":
            for message in given["Entries"]:
                key = message.get("MessageDeduplicationId")
                _check(world, line, given["QueueUrl"], key, _fields({**message, "Id": ""}))
                world.record(
                    line, Effect(name, "", _fields({**message, "Id": ""})), key and (given["QueueUrl"], key)
                )
        else:
            _check(world, line, (name, given.get("QueueUrl"), given.get("TopicArn")), token, fields)
            world.record(line, Effect(subject, "", fields), token and (name, given.get("QueueUrl"), token))
        if token:
            line.key = f"{token} {given.get('QueueUrl') or given.get('TopicArn')}"
            world.note(f"It assumes that {name} drops a duplicate with the same token, however late it comes.")
    return reply


def _is_safe(client: Any) -> bool:
    """Return whether moto is active, or the client's endpoint is on this machine.

    If moto is active but lets a call through, sockets.py refuses the connection.
    """
    moto = sys.modules.get("moto.core.models")
    is_mocked = moto is not None and moto.botocore_stubber.enabled
    return is_mocked or is_local(_host(client))


def _host(client: Any) -> str:
    return str(urlsplit(client.meta.endpoint_url).hostname or "?")


def _check(world: World, line: Line, receiver: object, token: str | None, fields: Fields) -> None:
    """Mark the run as unsafe if one attempt sends two different messages with the same token."""
    if token and world.auto and (attempt := owner.get()) is not None:
        words = f"{call_words(line.name, (), fields)[:150]} at {line.where}"
        world.condemn(world.once("keys", FirstUses).conflict((receiver, attempt), token, fields, words))


def _fields(given: dict[str, Any], *, is_mail: bool = False) -> Fields:
    fields = flat(
        {key: parsed(one) if isinstance(one, str) else one for key, one in given.items() if key not in _TOKENS}
    )
    if is_mail:
        to = [str(value) for key, value in fields.items() if key.startswith("Destination")]
        subjects = [value for key, value in fields.items() if "Subject" in key or "Template" in key]
        return {"to": ", ".join(to), "subject": next(iter(subjects), ""), **fields}
    return fields


def _entries(client: Any, operation: str, given: dict[str, Any]) -> Iterator[Entry]:
    """Yield the objects and items that a call can change."""
    if operation in _OBJECT_WRITES and "Bucket" in given:
        yield _object(client, given["Bucket"], given["Key"])
    elif operation == "DeleteObjects":
        yield from (_object(client, given["Bucket"], one["Key"]) for one in given["Delete"]["Objects"])
    elif operation in {"PutItem", "UpdateItem", "DeleteItem"}:
        yield _item(client, given["TableName"], given)
    elif operation == "TransactWriteItems":
        yield from (
            _item(client, one["TableName"], one) for item in given["TransactItems"] for one in item.values()
        )
    elif operation == "BatchWriteItem":
        for table, requests in given["RequestItems"].items():
            yield from (_item(client, table, one) for request in requests for one in request.values())


def _object(client: Any, bucket: str, key: str) -> Entry:
    address = {"Bucket": bucket, "Key": key}

    def get() -> dict[str, Any] | None:
        with suppress(ClientError):
            found = client.get_object(**address)
            return {
                "Body": found["Body"].read(),
                **{name: found[name] for name in _OBJECT_DETAILS if name in found},
            }
        return None

    def save() -> Callable[[], None]:
        return _undo(
            client,
            partial(client.put_object, **address, **old)
            if (old := get())
            else partial(client.delete_object, **address),
        )

    return Entry("s3", f"{bucket}/{key}", "s3", lambda: content(now["Body"]) if (now := get()) else [], save)


def _item(client: Any, table: str, request: dict[str, Any]) -> Entry:
    schema = client.describe_table(TableName=table)["Table"]["KeySchema"]
    given = request.get("Key") or request["Item"]
    key = {part["AttributeName"]: given[part["AttributeName"]] for part in schema}

    def get() -> Any:
        return client.get_item(TableName=table, Key=key, ConsistentRead=True).get("Item")

    def read() -> list[Fields]:
        fields = flat(item) if (item := get()) else {}
        return [
            {name: parsed(str(one)) if name.endswith(".N") else one for name, one in fields.items()}
        ] * bool(fields)

    def save() -> Callable[[], None]:
        put, delete = partial(client.put_item, TableName=table), partial(client.delete_item, TableName=table)
        return _undo(client, partial(put, Item=old) if (old := get()) else partial(delete, Key=key))

    return Entry("dynamodb", "/".join([table, *map(str, flat(key).values())]), "dynamodb", read, save)


def _undo(client: Any, restore: Callable[[], object]) -> Callable[[], None]:
    def undo() -> None:
        if _is_safe(client):  # a mock that the test's body started has ended by now, and its data with it
            with suppress(ClientError):  # so can the bucket
                restore()

    return undo
