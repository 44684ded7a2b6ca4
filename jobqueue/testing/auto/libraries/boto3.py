"""Hooks boto3, so that each call to AWS is a step.

The test must use moto or a local endpoint. S3 objects and DynamoDB items are compared by their last value, and
restored (aws_entries.py). Any other call that writes counts each time, except that only the first call with
each token counts.

An operation is AWS's name for a call, such as "PutObject". A token is a parameter that serves as an idempotency
key.
"""

from collections.abc import Callable
from http import HTTPStatus
from typing import Any

from botocore.awsrequest import AWSRequest
from botocore.client import BaseClient
from botocore.exceptions import (
    ClientError,
    ConnectionClosedError,
    ConnectTimeoutError,
    EndpointConnectionError,
    ReadTimeoutError,
)

from jobqueue.testing.auto.flattening import flat, parsed
from jobqueue.testing.auto.keys import FirstUses
from jobqueue.testing.auto.libraries.aws_entries import entries_of, host_of, is_mocked_or_local
from jobqueue.testing.auto.libraries.http import UNKNOWN_URL
from jobqueue.testing.outside.effects import MAIL, Effect, Fields
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import Line
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.attempt import in_job, running_attempt
from jobqueue.testing.workers.fault_errors import FaultErrors
from jobqueue.testing.workers.wording import call_words

# An operation whose name starts with one of these changes nothing.
_READ_PREFIXES = (
    "Get",
    "Head",
    "List",
    "Describe",
    "Query",
    "Scan",
    "Select",
    "BatchGet",
    "TransactGet",
    "AssumeRole",
)
# Nobody sees the parts of an upload until it's completed.
_MULTIPART_STEPS = {"CreateMultipartUpload", "UploadPart", "UploadPartCopy", "AbortMultipartUpload"}
# Repeating one of these leaves the same result, so only the last call on a resource counts.
_REPEATABLE = {"CreateBucket", "PutObjectTagging", "PutObjectAcl", "CreateQueue", "CreateTopic"}
# The parameters that are idempotency keys.
_TOKEN_PARAMETERS = ("MessageDeduplicationId", "ClientToken", "ClientRequestToken", "IdempotencyToken")
_MAX_CALL_CHARS = 150


def install(hooks: Hooks) -> None:
    """Hook botocore's `_make_api_call`, which every client's calls go through.

    botocore has no public method for this.
    """
    server_error = ClientError(_build_500_response("InternalError"), operation_name="unknown")
    hooks.errors["botocore"] = hooks.errors["boto3"] = _build_fault_errors(UNKNOWN_URL, server_error)
    hooks.wrap(BaseClient, "_make_api_call", _intercept_api_call)


def _intercept_api_call(
    testbed: Testbed, real: Callable[..., Any], client: Any, operation: str, params: dict[str, Any]
) -> Any:
    """Replace botocore's `_make_api_call`, to run an AWS call as a step and record its effect."""
    service = client.meta.service_model.service_name
    name = f"{service}.{operation}"
    if testbed.auto and not is_mocked_or_local(client):
        testbed.report_unsupported(
            f"{name} would go to {client.meta.endpoint_url}", "Use moto, or a local endpoint."
        )
    takes_messages = service == "sqs" and operation.startswith(("Receive", "DeleteMessage", "Purge"))
    if takes_messages and in_job():
        advice = "Test the function that handles the message instead."
        testbed.report_unsupported(f"the job calls {name}, which can't be undone,", advice)

    subject = _choose_effect_group_name(service, operation)
    token = next((params[key] for key in _TOKEN_PARAMETERS if key in params), None)
    is_read = operation.startswith(_READ_PREFIXES)
    tags = {Tag.READ} if is_read else {Tag.AWS}
    if token and not is_read:
        tags.add(Tag.KEYED)

    call_text = f"{name} {_format_resource_path(params)}".strip()
    errors = _build_fault_errors(client.meta.endpoint_url, _build_server_error(client, operation))
    with testbed.step(name, call_text, errors, subject=subject, tags=tags, host=host_of(client)) as line:
        # Before the call: botocore adds to the parameters.
        entries = list(entries_of(client, operation, params)) if testbed.auto else []
        fields = _build_email_fields(params) if subject == MAIL else _build_effect_fields(params)
        with testbed.tracking_changes(line, entries):
            reply = real(client, operation, params)
        if not (entries or is_read or operation in _MULTIPART_STEPS):
            _record_write(testbed, line, params, fields, token)
    return reply


def _build_fault_errors(url: str, server_error: Exception) -> FaultErrors:
    """Return the exceptions that injected faults raise for a call to the endpoint at `url`.

    A truncated response raises `ConnectionClosedError`.
    """
    timeout = ReadTimeoutError(endpoint_url=url, error=TimeoutError())
    request = AWSRequest("POST", url).prepare()
    closed = ConnectionClosedError(endpoint_url=url, error=ConnectionResetError(), request=request)
    return FaultErrors(
        on_error=EndpointConnectionError(endpoint_url=url, error=ConnectionRefusedError()),
        on_lost_reply=timeout,
        before=(ConnectTimeoutError(endpoint_url=url, error=TimeoutError()),),
        either_way=(timeout, closed, server_error),
    )


def _build_server_error(client: Any, operation: str) -> Exception:
    """Return the exception that a boto3 client raises when an operation gets the status 500."""
    code = _get_server_error_code(client.meta.service_model.operation_model(operation))
    error: Exception = client.exceptions.from_code(code)(_build_500_response(code), operation)
    return error


def _get_server_error_code(operation_model: Any) -> str:
    """Return the AWS error code that an operation uses for the status 500.

    The code comes from the service's description, and defaults to S3's "InternalError".
    """
    if operation_model.http.get("method") == "HEAD":  # the reply has no body, so botocore takes the status
        return "500"
    for shape in operation_model.error_shapes:
        is_servers_fault = shape._shape_model.get("fault")  # noqa: SLF001 - `metadata` leaves it out
        status = shape.metadata.get("error", {}).get("httpStatusCode")
        if status == HTTPStatus.INTERNAL_SERVER_ERROR or (status is None and is_servers_fault):
            return str(shape.error_code)
    return "InternalError"


def _build_500_response(code: str) -> dict[str, Any]:
    metadata = {"HTTPStatusCode": 500, "HTTPHeaders": {}, "RequestId": "", "HostId": "", "RetryAttempts": 0}
    return {"Error": {"Code": code, "Message": ""}, "ResponseMetadata": metadata}


def _choose_effect_group_name(service: str, operation: str) -> str:
    """Return the name under which a call's effects are compared, such as "s3" or "sqs.SendMessage".

    The test's `ignore` option uses the same name.
    """
    if service in {"ses", "sesv2"} and operation.startswith("Send"):
        return MAIL
    return service if service in {"s3", "dynamodb"} else f"{service}.{operation}"


def _format_resource_path(params: dict[str, Any]) -> str:
    """Format the bucket or table in a call's parameters, and its key, as a path such as "bucket/key"."""
    return "/".join(str(params[key]) for key in ("Bucket", "TableName", "Key") if key in params)


def _record_write(
    testbed: Testbed, line: Line, params: dict[str, Any], fields: Fields, token: str | None
) -> None:
    """Record the effect of a write that changes no S3 object or DynamoDB item, such as sending a message."""
    name = line.name  # such as "sqs.SendMessage"
    operation = name.rpartition(".")[2]
    queue = params.get("QueueUrl")
    topic = params.get("TopicArn")
    if operation in _REPEATABLE:
        target = _format_resource_path(params)
        resource = (name, target, params.get("QueueName"), params.get("Name"))
        testbed.record_effect(line, Effect(name, target, fields), key=resource, replaces=True)
    elif operation == "SendMessageBatch":
        for message in params["Entries"]:
            _record_batch_message(testbed, line, queue, message)
    elif token:
        receiver = (name, queue, topic)
        _check_token_reuse(testbed, line, receiver, token, fields)
        testbed.record_effect(line, Effect(line.subject, label="", fields=fields), key=(name, queue, token))
    else:
        testbed.record_effect(line, Effect(line.subject, label="", fields=fields))

    if token:
        line.key = f"{token} {queue or topic}"
        testbed.findings.note(
            f"The test assumes that {name} drops a duplicate with the same token, however late the duplicate "
            "arrives."
        )


def _record_batch_message(testbed: Testbed, line: Line, queue: str | None, message: dict[str, Any]) -> None:
    """Record the effect of one message in an SQS batch, using that message's own deduplication id."""
    fields = _build_effect_fields({**message, "Id": ""})  # that id only numbers the batch's messages
    effect = Effect(line.name, label="", fields=fields)
    if token := message.get("MessageDeduplicationId"):
        _check_token_reuse(testbed, line, queue, token, fields)
        testbed.record_effect(line, effect, key=(queue, token))
    else:
        testbed.record_effect(line, effect)


def _check_token_reuse(testbed: Testbed, line: Line, receiver: object, token: str, fields: Fields) -> None:
    """Mark the run as unsafe if one attempt sends two different messages with the same token."""
    if testbed.auto and (attempt := running_attempt.get()) is not None:
        description = f"{call_words(line.name, (), fields)[:_MAX_CALL_CHARS]} at {line.where}"
        first_uses = testbed.per_run("keys", FirstUses)
        if conflict := first_uses.conflict((receiver, attempt), token, fields, description):
            testbed.mark_unsafe(conflict)


def _build_effect_fields(params: dict[str, Any]) -> Fields:
    """Flatten a call's parameters, except its idempotency token, into the fields of an effect.

    Strings that contain JSON are parsed.
    """
    without_token = {name: value for name, value in params.items() if name not in _TOKEN_PARAMETERS}
    return flat(
        {name: parsed(value) if isinstance(value, str) else value for name, value in without_token.items()}
    )


def _build_email_fields(params: dict[str, Any]) -> Fields:
    """Flatten the parameters of an SES call into the fields of an effect, and add "to" and "subject".

    The comparison uses those two fields to recognize a duplicate email.
    """
    fields = _build_effect_fields(params)
    recipients = [str(value) for name, value in fields.items() if name.startswith("Destination")]
    subjects = [value for name, value in fields.items() if "Subject" in name or "Template" in name]
    return {"to": ", ".join(recipients), "subject": subjects[0] if subjects else "", **fields}
