"""The table of all API routes, from which both the Flask views and the OpenAPI document are built.

To add a route, write its handler, give it a row here, and run `make docs`. A `Field` has a name, a type and a
description. A handler gets the checked values in `call.fields`, under these names.
"""

from dataclasses import replace

from jobqueue import JobStatus
from jobqueue.arguments import HIGHEST_COST
from jobqueue.lifecycle import DEFAULT_LEASE_MILLIS
from webui.api import batches, claims, operators, producers, workers
from webui.api.calls import ANYBODY, Route
from webui.api.fields import Field, Item
from webui.api.kinds import AnyText, Document, Flag, Instant, Integer, JobId, Name, OneOf, Several, Text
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
from webui.auth import Role

PREFIX = "/api/v1"
LONGEST_REF = 1000
MOST_CLAIMED = 100
MOST_TYPES = 100
LONGEST_WAIT = 30_000  # milliseconds
MOST_REDRIVEN = 1000
MOST_IN_BATCH = 1000
LARGEST_PAGE = 200
LONGEST_SEARCH = 200

PRODUCERS = frozenset({Role.PRODUCER})
WORKERS = frozenset({Role.WORKER})
OPERATORS = frozenset({Role.OPERATOR})
OWNERS = PRODUCERS | OPERATORS
EVERY_ROLE = frozenset(Role)

# What any request can get: it is malformed, its API token is unknown or lacks the right, or the store is down.
_REFUSALS = frozenset({400, 401, 403, 503})
_BATCH = {200: BatchRows, 207: BatchRows}

_GENERATION = Field("generation", Integer(low=1), "of the lease that is meant", required=True)
_LEASE = Field("leaseMillis", Integer(low=1), "for how long from now", required=True)
_NOTE = Field("note", Text(), "why", required=True)
_TYPE = Field("type", Name(), "any name: in a body nothing decodes or tidies it", required=True)
_JOB = (
    Field(
        "type",
        Name(),
        "what kind of work; required without a payloadRef",
        default="default",
        required_without="payloadRef",
    ),
    Field("payload", Document(), "for the worker; an object is stored as JSON text, keys sorted"),
    Field("payloadRef", Text(LONGEST_REF), "where the worker finds the payload, if it is not here"),
    Field("priority", Integer(), "higher goes first", default=0),
    Field("runAt", Instant(), "not before; left out, now"),
    Field("deadline", Instant(), "given up if nobody has started it by then"),
    Field("cost", Integer(1, HIGHEST_COST), "in a unit of your choice", default=1),
    Field("requestKey", Name(), "the same request twice makes one job"),
    Field("tenant", Name(), "must match the token's tenant"),
)
_FAILURE = (
    Field("error", AnyText(), "what went wrong"),
    Field("permanent", Flag(), "trying again is useless", default=False),
    Field("retryAfterMillis", Integer(low=0), "retry after exactly this long, in place of the backoff"),
    Field("traceback", AnyText(), "where it failed; shown on the job's page"),
)
_RESULT = Field("result", Document(), "to be kept with the job")
_JOB_ID = Field("jobId", AnyText(), "which job", required=True)
_SUCCESS_ITEM = Item((_JOB_ID, _GENERATION, _RESULT))
_FAILURE_ITEM = Item((_JOB_ID, _GENERATION, *_FAILURE))
_FILTERS = (
    Field("type", Name(), "only this type"),
    Field("tenant", Name(), "only this tenant"),
    Field(
        "q",
        Text(LONGEST_SEARCH),
        "text in id, type, tenant, request key or the last error's beginning; the newest 10,000 jobs that fit "
        "otherwise are searched; for the rest, pass the response's `unsearched` as `after`",
    ),
    Field("after", JobId(), "the `next` of the page before"),
    Field("limit", Integer(1, LARGEST_PAGE), "jobs on a page", default=50),
)

ROUTES = (
    Route(
        method="POST",
        path="/jobs",
        name="submit",
        summary="Add a job. With a request key, the same request again finds the same job.",
        handler=producers.submit,
        roles=PRODUCERS,
        responses={201: Submitted, 200: Submitted},
        body=_JOB,
        problems=_REFUSALS | {409, 413, 422, 429},
    ),
    Route(
        method="POST",
        path="/jobs/batch",
        name="submit_many",
        summary="Add jobs in one transaction, each with its own outcome. A malformed job refuses them all.",
        handler=batches.submit,
        roles=PRODUCERS,
        responses=_BATCH,
        body=(Field("jobs", Several(Item(_JOB), MOST_IN_BATCH), "in this order", required=True),),
        problems=_REFUSALS | {413, 422},
    ),
    Route(
        method="GET",
        path="/jobs",
        name="list_jobs",
        summary="One page of jobs, newest first, without payloads.",
        handler=producers.list_jobs,
        roles=EVERY_ROLE,
        responses={200: JobPage},
        query=(Field("status", OneOf([str(status) for status in JobStatus]), "only this status"), *_FILTERS),
        problems=_REFUSALS | {422},
    ),
    Route(
        method="GET",
        path="/jobs/<job_id>",
        name="look",
        summary="One job with payload, attempts and redrives.",
        handler=producers.look,
        roles=EVERY_ROLE,
        responses={200: JobDetail},
        problems=_REFUSALS | {404, 422},
    ),
    Route(
        method="POST",
        path="/jobs/<job_id>/cancel",
        name="cancel",
        summary="Cancel a PENDING job.",
        handler=producers.cancel,
        roles=OWNERS,
        responses={200: JobAnswer},
        problems=_REFUSALS | {404, 409, 413},
    ),
    Route(
        method="POST",
        path="/leases/claim",
        name="claim",
        summary="Get jobs to work on, the best first.",
        handler=claims.claim,
        roles=WORKERS,
        responses={200: Claimed},
        body=(
            Field("workerId", Name(), "who asks; left out, the API token's name"),
            replace(_LEASE, required=False, default=DEFAULT_LEASE_MILLIS),
            Field("capabilities", Several(Name(), MOST_TYPES), "only these types; left out, all"),
            Field("limit", Integer(1, MOST_CLAIMED), "how many at most", default=1),
            Field(
                "waitMillis",
                Integer(0, LONGEST_WAIT),
                "if there is no job, wait this long for one; not if too many claims are waiting already",
                default=0,
            ),
        ),
        problems=_REFUSALS | {413, 422},
    ),
    Route(
        method="POST",
        path="/jobs/<job_id>/renew",
        name="renew",
        summary="Extend a lease, to leaseMillis from now.",
        handler=workers.renew,
        roles=WORKERS,
        responses={200: HandedOut},
        body=(_GENERATION, _LEASE, Field("checkpoint", Document(), "for later attempts to go on from")),
        problems=_REFUSALS | {404, 409, 413, 422},
    ),
    Route(
        method="POST",
        path="/jobs/<job_id>/complete",
        name="complete",
        summary="Report success. The same report again is answered like the first, with replayed true.",
        handler=workers.complete,
        roles=WORKERS,
        responses={200: Completed},
        body=(_GENERATION, _RESULT),
        problems=_REFUSALS | {404, 409, 413, 422},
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
        problems=_REFUSALS | {404, 409, 413, 422},
    ),
    Route(
        method="POST",
        path="/jobs/<job_id>/release",
        name="release",
        summary="Release a job, started or not; the attempt doesn't count.",
        handler=workers.release,
        roles=WORKERS,
        responses={200: JobAnswer},
        body=(_GENERATION,),
        problems=_REFUSALS | {404, 409, 413, 422},
    ),
    Route(
        method="POST",
        path="/leases/complete",
        name="complete_many",
        summary="Report successes in one transaction.",
        handler=batches.complete,
        roles=WORKERS,
        responses=_BATCH,
        body=(Field("items", Several(_SUCCESS_ITEM, MOST_IN_BATCH), "in this order", required=True),),
        problems=_REFUSALS | {413, 422},
    ),
    Route(
        method="POST",
        path="/leases/fail",
        name="fail_many",
        summary="Report failures in one transaction.",
        handler=batches.fail,
        roles=WORKERS,
        responses=_BATCH,
        body=(Field("items", Several(_FAILURE_ITEM, MOST_IN_BATCH), "in this order", required=True),),
        problems=_REFUSALS | {413, 422},
    ),
    Route(
        method="GET",
        path="/dlq",
        name="list_dead",
        summary="One page of dead letters, newest first.",
        handler=operators.list_dead,
        roles=OPERATORS,
        responses={200: JobPage},
        query=_FILTERS,
        problems=_REFUSALS | {422},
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
            Field("deadline", Instant(), "a new deadline; one that has passed must be replaced"),
            Field("unchanged", Flag(), "although it failed for good and nothing is corrected", default=False),
            Field(
                "expectedRedriveGeneration",
                Integer(low=0),
                "the job's `redriveGeneration` when you read it; 409 if it has another one now",
            ),
        ),
        problems=_REFUSALS | {404, 409, 413, 422},
    ),
    Route(
        method="POST",
        path="/dlq/redrive",
        name="redrive_many",
        summary="Redrive exactly these dead letters, each once, in submission order.",
        handler=operators.redrive_many,
        roles=OPERATORS,
        responses={200: RedriveRows},
        body=(
            Field("ids", Several(JobId(), MOST_REDRIVEN), "which", required=True),
            _NOTE,
            Field("spreadMillis", Integer(low=0), "how much later each starts than the last", default=0),
            Field("firstRunAt", Instant(), "when the first starts, to follow an earlier request's jobs"),
        ),
        problems=_REFUSALS | {413, 422},
    ),
    Route(
        method="POST",
        path="/types/pause",
        name="pause_by_body",
        summary="Hand out no jobs of a type until it is resumed.",
        handler=operators.pause,
        roles=OPERATORS,
        responses={200: PausedTypes},
        body=(_TYPE,),
        problems=_REFUSALS | {413, 422},
    ),
    Route(
        method="POST",
        path="/types/<name:type>/pause",
        name="pause",
        summary="Hand out no jobs of a type until it is resumed.",
        handler=operators.pause,
        roles=OPERATORS,
        responses={200: PausedTypes},
        problems=_REFUSALS | {404, 413, 422},
    ),
    Route(
        method="POST",
        path="/types/resume",
        name="resume_by_body",
        summary="Hand out jobs of a type again.",
        handler=operators.resume,
        roles=OPERATORS,
        responses={200: PausedTypes},
        body=(_TYPE,),
        problems=_REFUSALS | {413, 422},
    ),
    Route(
        method="POST",
        path="/types/<name:type>/resume",
        name="resume",
        summary="Hand out jobs of a type again.",
        handler=operators.resume,
        roles=OPERATORS,
        responses={200: PausedTypes},
        problems=_REFUSALS | {404, 413, 422},
    ),
    Route(
        method="GET",
        path="/stats",
        name="stats",
        summary="Statistics from one instant, at most a second old.",
        handler=operators.stats,
        roles=OPERATORS,
        responses={200: Figures},
        problems=_REFUSALS,
    ),
    Route(
        method="GET",
        path="/metrics",
        name="metrics",
        summary="The statistics in Prometheus's format.",
        handler=operators.metrics,
        roles=OPERATORS,
        responses={200: str},
        problems=_REFUSALS,
    ),
    Route(
        method="GET",
        path="/healthz",
        name="healthz",
        summary="Whether the queue can serve (if not, 503), and what is wrong.",
        handler=operators.healthz,
        roles=ANYBODY,
        responses={200: HealthAnswer, 503: HealthAnswer},
        problems=frozenset({400, 403}),
    ),
)
