"""Reads and restores the S3 objects and DynamoDB items that a call to AWS can change.

boto3.py asks for a call's entries, and the testbed compares each before and after the call (`Entry` in
outside/effects.py). `client` is the job's own boto3 client, and `given` is the dict of the call's parameters.
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Any
from urllib.parse import urlsplit

from jobqueue.testing.auto.flattening import content, flat, parsed
from jobqueue.testing.outside.effects import Entry, Fields
from jobqueue.testing.outside.sockets import is_local

_OBJECT_WRITES = {"PutObject", "CopyObject", "CompleteMultipartUpload", "DeleteObject"}
# What is restored with an object's body.
_OBJECT_DETAILS = ("ContentType", "ContentEncoding", "ContentDisposition", "CacheControl", "Metadata")


def entries_of(client: Any, operation: str, given: dict[str, Any]) -> Iterator[Entry]:
    """Yield an `Entry` for each S3 object or DynamoDB item that an AWS call can change.

    `given` is the dict of the call's parameters.
    """
    if operation in _OBJECT_WRITES and "Bucket" in given:
        yield _build_s3_entry(client, given["Bucket"], given["Key"])
    elif operation == "DeleteObjects":
        for deleted in given["Delete"]["Objects"]:
            yield _build_s3_entry(client, given["Bucket"], deleted["Key"])
    elif operation in {"PutItem", "UpdateItem", "DeleteItem"}:
        yield _build_dynamodb_entry(client, given["TableName"], given)
    elif operation == "TransactWriteItems":
        for request in _unwrap_batch_requests(given["TransactItems"]):
            yield _build_dynamodb_entry(client, request["TableName"], request)
    elif operation == "BatchWriteItem":
        for table, wrapped in given["RequestItems"].items():
            for request in _unwrap_batch_requests(wrapped):
                yield _build_dynamodb_entry(client, table, request)


def _unwrap_batch_requests(wrapped: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield the requests of a DynamoDB batch, where each is wrapped as in {"Put": request}."""
    for wrapper in wrapped:
        yield from wrapper.values()


def _build_s3_entry(client: Any, bucket: str, key: str) -> Entry:
    address = {"Bucket": bucket, "Key": key}

    def fetch_object() -> dict[str, Any] | None:
        with suppress(client.exceptions.ClientError):
            response = client.get_object(**address)
            details = {name: response[name] for name in _OBJECT_DETAILS if name in response}
            return {"Body": response["Body"].read(), **details}
        return None

    def read_fields() -> list[Fields]:
        stored = fetch_object()
        return content(stored["Body"]) if stored else []

    def save_for_undo() -> Callable[[], None]:
        if stored := fetch_object():
            return _build_safe_undo(client, partial(client.put_object, **address, **stored))
        return _build_safe_undo(client, partial(client.delete_object, **address))

    return Entry(subject="s3", label=f"{bucket}/{key}", store="s3", read=read_fields, save=save_for_undo)


def _build_dynamodb_entry(client: Any, table: str, request: dict[str, Any]) -> Entry:
    """Return the `Entry` that reads and restores the DynamoDB item that a request names.

    The request has either the item's "Key" or the whole "Item".
    """
    schema = client.describe_table(TableName=table)["Table"]["KeySchema"]
    attributes = request.get("Key") or request["Item"]
    key = {part["AttributeName"]: attributes[part["AttributeName"]] for part in schema}

    def fetch_item() -> Any:
        return client.get_item(TableName=table, Key=key, ConsistentRead=True).get("Item")

    def read_fields() -> list[Fields]:
        if not (item := fetch_item()):
            return []
        # DynamoDB gives a number as text, as in {"N": "17"}.
        return [
            {name: parsed(str(value)) if name.endswith(".N") else value for name, value in flat(item).items()}
        ]

    def save_for_undo() -> Callable[[], None]:
        if item := fetch_item():
            return _build_safe_undo(client, partial(client.put_item, TableName=table, Item=item))
        return _build_safe_undo(client, partial(client.delete_item, TableName=table, Key=key))

    label = "/".join([table, *map(str, flat(key).values())])
    return Entry(subject="dynamodb", label=label, store="dynamodb", read=read_fields, save=save_for_undo)


def _build_safe_undo(client: Any, restore: Callable[[], object]) -> Callable[[], None]:
    """Return an undo function that calls `restore` only if the client is still mocked or local."""

    def restore_unless_real_aws() -> None:
        # A mock that the test's body started has ended by now, and its data with it.
        if is_mocked_or_local(client):
            with suppress(client.exceptions.ClientError):  # the bucket or the table can be gone too
                restore()

    return restore_unless_real_aws


def is_mocked_or_local(client: Any) -> bool:
    """Return whether moto is active, or the client's endpoint is on this machine.

    If moto is active but lets a call through, sockets.py rejects the connection.
    """
    moto = sys.modules.get("moto.core.models")
    is_mocked = moto is not None and moto.botocore_stubber.enabled
    return is_mocked or is_local(host_of(client))


def host_of(client: Any) -> str:
    """Return the host of a client's endpoint."""
    return str(urlsplit(client.meta.endpoint_url).hostname or "?")
