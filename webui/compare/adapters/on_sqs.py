"""A standard queue of SQS, with a worker written by hand. The address is moto's, and the keys are made up.

`jobkit compare` runs one job on this system, and crashes or freezes its worker. `process.py` imports this
module in each process: a worker calls `run_worker`, and the producer calls `submit`, and then `look` with what
that returned.

`job.py` has the rest. `SETTINGS` are the experiment's, and `BROKER` is the address of moto, a local imitation
of AWS. `work` does the job and returns the worker's name, and `note("ready")` tells the driver that it can go
on. In a `Status`, `is_kept` means that the system still has the job.

Importing this creates both queues, if they don't exist yet.
"""

import json
import threading
from contextlib import suppress
from typing import Any

import boto3
from botocore.exceptions import ClientError

from webui.compare.job import BROKER, SETTINGS, Status, note, work

sqs = boto3.Session("mock", "mock", region_name="us-east-1").client("sqs", endpoint_url=BROKER)
dead_letters = sqs.create_queue(QueueName="dead-letters")["QueueUrl"]
attributes = {"VisibilityTimeout": str(SETTINGS["visibility_timeout"])}
if SETTINGS["max_receive_count"]:
    arn = sqs.get_queue_attributes(QueueUrl=dead_letters, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
    policy = {"deadLetterTargetArn": arn, "maxReceiveCount": SETTINGS["max_receive_count"]}
    attributes["RedrivePolicy"] = json.dumps(policy)
queue = sqs.create_queue(QueueName="invoices", Attributes=attributes)["QueueUrl"]


def run_worker() -> None:
    """Receive a message, do the job, and delete the message."""
    note("ready")
    while True:
        for message in sqs.receive_message(QueueUrl=queue, WaitTimeSeconds=1).get("Messages", []):
            is_done = threading.Event()
            if SETTINGS["heartbeat"]:
                threading.Thread(target=heartbeat, args=(message["ReceiptHandle"], is_done)).start()
            work()
            is_done.set()
            sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])


def heartbeat(receipt: str, is_done: threading.Event) -> None:
    """Keep the message hidden while the job runs."""
    timeout = SETTINGS["visibility_timeout"]
    with suppress(ClientError):  # another worker has deleted the message
        while not is_done.wait(1):
            sqs.change_message_visibility(QueueUrl=queue, ReceiptHandle=receipt, VisibilityTimeout=timeout)


def submit(delay_seconds: int) -> Any:
    """Submit the job."""
    return sqs.send_message(QueueUrl=queue, MessageBody="invoice", DelaySeconds=delay_seconds)


def look(_message: Any) -> Status:
    """Return the message's status.

    SQS stores no state and no result, so this counts the messages in each queue.
    """
    is_kept = _has_messages(queue)
    if _has_messages(dead_letters):
        return Status("dead letter", is_kept, is_failed=True)
    return Status("in the queue" if is_kept else "deleted", is_kept)


def _has_messages(url: str) -> bool:
    counts = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    return any(int(count) for name, count in counts.items() if name.startswith("ApproximateNumberOfMessages"))
