"""The table of all API routes, from which both the Flask views and the OpenAPI document are built.

To add a route, write its handler, give it a row here, and run `make docs`. A `Field` has a name, a type and a
description. A handler gets the checked values in `call.fields`, under these names.
"""

from dataclasses import replace

from jobqueue import JobStatus
from jobqueue.arguments import MAX_COST
from jobqueue.client.wire import MAX_CLAIMED_JOBS, MAX_TYPES, MAX_WAIT_MILLIS
from jobqueue.lifecycle import DEFAULT_LEASE_MILLIS
from webui.api import batches, claims, operators, producers, workers
from webui.api.calls import ANYBODY, Route
from webui.api.fields import BatchItem, Field
from webui.api.kinds import AnyText, ArrayOf, Document, Flag, Instant, Integer, JobId, Name, OneOf, Text
from webui.api.records import (
    BatchRows,
    Claimed,
    Completed,
    Figures,
    HandedOut,
    HealthAnswer,
    JobAnswer,
    JobDetail,
    JobPage,
    PausedTypes,
    RedriveAnswer,
    RedriveRows,
    Submitted,
)
from webui.middleware.auth import Role

PREFIX = "/api/v1"
MAX_PAYLOAD_REF_CHARS = 1000
MAX_REDRIVEN_JOBS = 1000
MAX_BATCH_SIZE = 1000
MAX_PAGE_SIZE = 200
MAX_SEARCH_CHARS = 200

PRODUCERS = frozenset({Role.PRODUCER})
WORKERS = frozenset({Role.WORKER})
OPERATORS = frozenset({Role.OPERATOR})
OWNERS = PRODUCERS | OPERATORS
EVERY_ROLE = frozenset(Role)

# Any request can get these: it's malformed, its API token is unknown or lacks permission, or the store is down.
_COMMON_PROBLEMS = frozenset({400, 401, 403, 503})
_BATCH = {200: BatchRows, 207: BatchRows}

_GENERATION = Field("generation", Integer(low=1), "the lease's generation, from the claim", required=True)
_LEASE = Field("leaseMillis", Integer(low=1), "the lease's duration, counted from now", required=True)
_NOTE = Field("note", Text(), "the reason for the redrive", required=True)
_TYPE = Field("type", Name(), "the job type; use this route for names that a URL can't hold", required=True)
_JOB = (
    Field(
        "type",
        Name(),
        "the job type; required unless you send a payloadRef",
        default="default",
        required_without="payloadRef",
    ),
    Field("payload", Document(), "the job's input; an object is stored as JSON with sorted keys"),
    Field(
        "payloadRef",
        Text(MAX_PAYLOAD_REF_CHARS),
        "where the worker can find a payload that is stored elsewhere",
    ),
    Field("priority", Integer(), "higher priorities run first", default=0),
    Field("runAt", Instant(), "the earliest time to start; defaults to now"),
    Field("deadline", Instant(), "if the job is still PENDING at this time, it becomes a dead letter"),
    Field("cost", Integer(1, MAX_COST), "the job's size, in a unit of your choice", default=1),
    Field("requestKey", Name(), "duplicate requests with this key create only one job"),
    Field("tenant", Name(), "must match the token's tenant"),
)
_FAILURE = (
    Field("error", AnyText(), "what went wrong"),
    Field("permanent", Flag(), "if true, the job isn't retried", default=False),
    Field("retryAfterMillis", Integer(low=0), "a delay that replaces the backoff"),
    Field("traceback", AnyText(), "shown on the job's page"),
)
_RESULT = Field("result", Document(), "stored with the job")
_JOB_ID = Field("jobId", AnyText(), "the job's id", required=True)
_SUCCESS_ITEM = BatchItem((_JOB_ID, _GENERATION, _RESULT))
_FAILURE_ITEM = BatchItem((_JOB_ID, _GENERATION, *_FAILURE))
_FILTERS = (
    Field("type", Name(), "only this type"),
    Field("tenant", Name(), "only this tenant"),
    Field(
        "q",
        Text(MAX_SEARCH_CHARS),
        "text to find in the id, type, tenant, request key or start of the last error. One request searches "
        "10,000 jobs. If older jobs remain, the response has `unsearched`; pass that as `after`.",
    ),
    Field("after", JobId(), "the previous page's `next` value"),
    Field("limit", Integer(1, MAX_PAGE_SIZE), "the page size", default=50),
)

ROUTES = (
    Route(
        method="POST",
        path="/jobs",
        name="submit",
        summary="Submit a job. If you repeat a request with the same request key, you get the same job.",
        handler=producers.submit,
        roles=PRODUCERS,
        responses={201: Submitted, 200: Submitted},
        body=_JOB,
        problems=_COMMON_PROBLEMS | {409, 413, 422, 429},
    ),
    Route(
        method="POST",
        path="/jobs/batch",
        name="submit_many",
        summary="Submit jobs in one transaction. Each job gets its own outcome, but if any job is malformed, "
        "the whole request is rejected.",
        handler=batches.submit,
        roles=PRODUCERS,
        responses=_BATCH,
        body=(
            Field("jobs", ArrayOf(BatchItem(_JOB), MAX_BATCH_SIZE), "submitted in this order", required=True),
        ),
        problems=_COMMON_PROBLEMS | {413, 422},
    ),
    Route(
        method="GET",
        path="/jobs",
        name="list_jobs",
        summary="List jobs, newest first, without their payloads.",
        handler=producers.list_jobs,
        roles=EVERY_ROLE,
        responses={200: JobPage},
        query=(Field("status", OneOf([str(status) for status in JobStatus]), "only this status"), *_FILTERS),
        problems=_COMMON_PROBLEMS | {422},
    ),
    Route(
        method="GET",
        path="/jobs/<job_id>",
        name="look",
        summary="Get a job with its payload, attempts and redrives.",
        handler=producers.look,
        roles=EVERY_ROLE,
        responses={200: JobDetail},
        problems=_COMMON_PROBLEMS | {404, 422},
    ),
    Route(
        method="POST",
        path="/jobs/<job_id>/cancel",
        name="cancel",
        summary="Cancel a PENDING job.",
        handler=producers.cancel,
        roles=OWNERS,
        responses={200: JobAnswer},
        problems=_COMMON_PROBLEMS | {404, 409, 413},
    ),
    Route(
        method="POST",
        path="/leases/claim",
        name="claim",
        summary="Lease the next ready jobs.",
        handler=claims.claim,
        roles=WORKERS,
        responses={200: Claimed},
        body=(
            Field("workerId", Name(), "the worker's name; defaults to the API token's name"),
            replace(_LEASE, required=False, default=DEFAULT_LEASE_MILLIS),
            Field("capabilities", ArrayOf(Name(), MAX_TYPES), "the job types to accept; defaults to all"),
            Field("limit", Integer(1, MAX_CLAIMED_JOBS), "the maximum number of jobs", default=1),
            Field(
                "waitMillis",
                Integer(0, MAX_WAIT_MILLIS),
                "how long to wait if no job is ready; ignored if too many claims are already waiting",
                default=0,
            ),
        ),
        problems=_COMMON_PROBLEMS | {413, 422},
    ),
    Route(
        method="POST",
        path="/jobs/<job_id>/renew",
        name="renew",
        summary="Extend a lease to `leaseMillis` from now.",
        handler=workers.renew,
        roles=WORKERS,
        responses={200: HandedOut},
        body=(
            _GENERATION,
            _LEASE,
            Field("checkpoint", Document(), "progress that a later attempt can resume from"),
        ),
        problems=_COMMON_PROBLEMS | {404, 409, 413, 422},
    ),
    Route(
        method="POST",
        path="/jobs/<job_id>/complete",
        name="complete",
        summary="Report success. A duplicate report also succeeds, with `replayed` set to true.",
        handler=workers.complete,
        roles=WORKERS,
        responses={200: Completed},
        body=(_GENERATION, _RESULT),
        problems=_COMMON_PROBLEMS | {404, 409, 413, 422},
    ),
    Route(
        method="POST",
        path="/jobs/<job_id>/fail",
        name="fail",
        summary="Report failure: the job is retried after its backoff, or becomes a dead letter.",
        handler=workers.fail,
        roles=WORKERS,
        responses={200: JobAnswer},
        body=(_GENERATION, *_FAILURE),
        problems=_COMMON_PROBLEMS | {404, 409, 413, 422},
    ),
    Route(
        method="POST",
        path="/jobs/<job_id>/release",
        name="release",
        summary="Return a job to the queue. The attempt doesn't count.",
        handler=workers.release,
        roles=WORKERS,
        responses={200: JobAnswer},
        body=(_GENERATION,),
        problems=_COMMON_PROBLEMS | {404, 409, 413, 422},
    ),
    Route(
        method="POST",
        path="/leases/complete",
        name="complete_many",
        summary="Report successes in one transaction.",
        handler=batches.complete,
        roles=WORKERS,
        responses=_BATCH,
        body=(Field("items", ArrayOf(_SUCCESS_ITEM, MAX_BATCH_SIZE), "applied in this order", required=True),),
        problems=_COMMON_PROBLEMS | {413, 422},
    ),
    Route(
        method="POST",
        path="/leases/fail",
        name="fail_many",
        summary="Report failures in one transaction.",
        handler=batches.fail,
        roles=WORKERS,
        responses=_BATCH,
        body=(Field("items", ArrayOf(_FAILURE_ITEM, MAX_BATCH_SIZE), "applied in this order", required=True),),
        problems=_COMMON_PROBLEMS | {413, 422},
    ),
    Route(
        method="GET",
        path="/dlq",
        name="list_dead",
        summary="List dead letters, newest first.",
        handler=operators.list_dead,
        roles=OPERATORS,
        responses={200: JobPage},
        query=_FILTERS,
        problems=_COMMON_PROBLEMS | {422},
    ),
    Route(
        method="POST",
        path="/dlq/<job_id>/redrive",
        name="redrive",
        summary="Redrive a dead letter with a new set of attempts.",
        handler=operators.redrive,
        roles=OPERATORS,
        responses={200: RedriveAnswer},
        body=(
            _NOTE,
            Field("payload", Document(), "a corrected payload"),
            Field("deadline", Instant(), "a new deadline; required if the old one has passed"),
            Field(
                "unchanged", Flag(), "retry a permanent failure without correcting its payload", default=False
            ),
            Field(
                "expectedRedriveGeneration",
                Integer(low=0),
                "the `redriveGeneration` that you last read; if it has changed, the response is 409",
            ),
        ),
        problems=_COMMON_PROBLEMS | {404, 409, 413, 422},
    ),
    Route(
        method="POST",
        path="/dlq/redrive",
        name="redrive_many",
        summary="Redrive the given dead letters in submission order.",
        handler=operators.redrive_many,
        roles=OPERATORS,
        responses={200: RedriveRows},
        body=(
            Field("ids", ArrayOf(JobId(), MAX_REDRIVEN_JOBS), "the jobs to redrive", required=True),
            _NOTE,
            Field("spreadMillis", Integer(low=0), "the delay between one job's start and the next", default=0),
            Field("firstRunAt", Instant(), "when the first job starts"),
        ),
        problems=_COMMON_PROBLEMS | {413, 422},
    ),
    Route(
        method="POST",
        path="/types/pause",
        name="pause_by_body",
        summary="Stop delivering jobs of a type until it is resumed.",
        handler=operators.pause,
        roles=OPERATORS,
        responses={200: PausedTypes},
        body=(_TYPE,),
        problems=_COMMON_PROBLEMS | {413, 422},
    ),
    Route(
        method="POST",
        path="/types/<name:type>/pause",
        name="pause",
        summary="Stop delivering jobs of a type until it is resumed.",
        handler=operators.pause,
        roles=OPERATORS,
        responses={200: PausedTypes},
        problems=_COMMON_PROBLEMS | {404, 413, 422},
    ),
    Route(
        method="POST",
        path="/types/resume",
        name="resume_by_body",
        summary="Resume delivering jobs of a type.",
        handler=operators.resume,
        roles=OPERATORS,
        responses={200: PausedTypes},
        body=(_TYPE,),
        problems=_COMMON_PROBLEMS | {413, 422},
    ),
    Route(
        method="POST",
        path="/types/<name:type>/resume",
        name="resume",
        summary="Resume delivering jobs of a type.",
        handler=operators.resume,
        roles=OPERATORS,
        responses={200: PausedTypes},
        problems=_COMMON_PROBLEMS | {404, 413, 422},
    ),
    Route(
        method="GET",
        path="/stats",
        name="stats",
        summary="Get the queue's statistics, which are at most a second old. `refusedTokens`, `actualShare` "
        "and `promisedShare` describe only the server process that responds.",
        handler=operators.stats,
        roles=OPERATORS,
        responses={200: Figures},
        problems=_COMMON_PROBLEMS,
    ),
    Route(
        method="GET",
        path="/metrics",
        name="metrics",
        summary="Get the statistics in Prometheus's format. `jobkit_refused_tokens_total` "
        "and `jobkit_share_actual` describe only the server process that responds. "
        "All other values come from the store.",
        handler=operators.metrics,
        roles=OPERATORS,
        responses={200: str},
        problems=_COMMON_PROBLEMS,
    ),
    Route(
        method="GET",
        path="/healthz",
        name="healthz",
        summary="Check the queue's health. The status is 503 if the queue can't serve requests.",
        handler=operators.healthz,
        roles=ANYBODY,
        responses={200: HealthAnswer, 503: HealthAnswer},
        problems=frozenset({400, 403}),
    ),
)
