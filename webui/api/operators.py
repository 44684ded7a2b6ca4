"""The routes for operators: dead letters, redrives, pauses, statistics and health."""

from collections.abc import Iterator, Mapping

from flask import Response
from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.exposition import CONTENT_TYPE_LATEST as CONTENT_TYPE

from jobqueue import RedriveRow, UnknownJobError
from jobqueue.arguments import check_name
from webui.api.calls import Call, answer
from webui.api.records import Figures, HealthAnswer, JobPage, PausedTypes, RedriveAnswer, RedriveRows
from webui.live.snapshots import Snapshot

__all__ = ["CONTENT_TYPE", "exposition"]


def list_dead(call: Call) -> Response:
    """Show one page of dead letters."""
    return answer(JobPage(*call.service.page(call.grant, status="DEAD", **call.asked)))


def redrive(call: Call) -> Response:
    """Redrive one dead letter."""
    asked = call.asked
    done = call.queue.redrive(
        call.job_id(),
        actor=call.grant.name,
        note=asked["note"],
        payload=asked["payload"],
        deadline_millis=asked["deadline"],
        unchanged=asked["unchanged"],
    )
    return answer(RedriveAnswer(done))


def redrive_many(call: Call) -> Response:
    """Redrive the given dead letters, each once. A job outside the caller's tenants is reported as unknown."""
    ids = list(dict.fromkeys(call.asked["ids"]))
    covered = ids if call.grant.tenants is None else [job_id for job_id in ids if _is_covered(call, job_id)]
    rows = call.queue.redrive_many(
        covered, actor=call.grant.name, note=call.asked["note"], spread_millis=call.asked["spreadMillis"]
    )
    rows += [RedriveRow(job_id, "skipped", "unknown") for job_id in ids if job_id not in set(covered)]
    return answer(RedriveRows(rows))


def _is_covered(call: Call, job_id: str) -> bool:
    try:
        return call.grant.covers(call.queue.view(job_id).tenant)
    except UnknownJobError:
        return False


def pause(call: Call) -> Response:
    """Hand out no jobs of a type until it is resumed."""
    call.need_all_tenants()
    call.queue.pause(_type(call))
    return answer(PausedTypes(call.queue.paused()))


def resume(call: Call) -> Response:
    """Hand out jobs of a type again."""
    call.need_all_tenants()
    call.queue.resume(_type(call))
    return answer(PausedTypes(call.queue.paused()))


def _type(call: Call) -> str:
    """Return the job type that the request names, in its body or else in its URL path."""
    return check_name("type", call.asked["type"] if "type" in call.asked else call.path["type"])


def stats(call: Call) -> Response:
    """Respond with the queue's statistics and paused types, from the latest shared snapshot."""
    call.need_all_tenants()
    snapshot = call.service.snapshots.now()
    return answer(Figures(snapshot.stats, list(snapshot.paused)))


def metrics(call: Call) -> Response:
    """Respond with the queue's statistics in Prometheus's text format."""
    call.need_all_tenants()
    return Response(exposition(call.service.snapshots.now()), content_type=CONTENT_TYPE)


def healthz(call: Call) -> Response:
    """Say whether the queue can serve, and what is wrong. Anybody can ask, so the store's errors stay out."""
    problems = call.service.health.problems()
    is_down = any(problem.is_outage for problem in problems)
    return answer(
        HealthAnswer(not is_down, [problem.description for problem in problems]), 503 if is_down else 200
    )


MOST_TENANTS = 20
OTHERS = "(others)"
"""The metric label for all tenants beyond the first `MOST_TENANTS`: each label value costs a time series."""


def exposition(snapshot: Snapshot) -> bytes:
    """Return a snapshot's metrics in Prometheus's text format."""
    registry = CollectorRegistry(auto_describe=False)
    registry.register(_Figures(snapshot))
    return generate_latest(registry)


class _Figures:
    """A Prometheus collector that yields the metrics of one snapshot."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._stats = snapshot.stats
        self._paused = snapshot.paused

    def collect(self) -> Iterator[Metric]:
        """Yield each metric family."""
        stats = self._stats
        yield _gauge("jobs", "Jobs that are remembered, by status", "status", stats.by_status)
        yield _gauge("waiting_or_running", "PENDING and RUNNING jobs, by band", "band", stats.by_band)
        ages = {band: stats.oldest_ready_millis_by_band.get(band, 0) / 1000 for band in stats.by_band}
        yield _gauge("ready_age_seconds", "Age of the oldest ready job, by band", "band", ages)
        oldest = {name: millis / 1000 for name, millis in stats.oldest_ready_millis_by_tenant.items()}
        words = f"Age of the oldest ready job, the {MOST_TENANTS} longest waiting tenants by name"
        yield _gauge("tenant_ready_age_seconds", words, "tenant", bounded(oldest))
        yield _gauge("share_promised", "Part of the hand-outs promised to a band", "band", stats.promised_share)
        yield _gauge("share_actual", "Part of the hand-outs that a band had", "band", stats.actual_share)
        yield _plain_gauge("running", "Live leases", stats.running)
        yield _plain_gauge("paused_types", "Types that are paused", len(self._paused))
        amplification = stats.attempt_amplification
        yield _plain_gauge(
            "attempts_per_success", "Attempts started for each job that succeeded", amplification or 0
        )
        dead_age = max(stats.dead_ages_millis, default=0) / 1000
        yield _plain_gauge("dead_letter_age_seconds", "Age of the oldest dead letter", dead_age)
        yield _total("attempts_started", "Hand-outs", stats.attempts_started)
        ended = {
            "succeeded": stats.attempts_succeeded,
            "failed": stats.attempts_failed,
            "expired": stats.attempts_expired,
        }
        family = CounterMetricFamily("jobkit_attempts_ended", "Attempts that ended, by how", labels=["outcome"])
        for outcome, count in ended.items():
            family.add_metric([outcome], count)
        yield family
        yield _total("redrives", "Dead letters that were redriven", stats.redrives)
        yield _total("refused_tokens", "Reports that came with a stale token", stats.refused_tokens)


def bounded(by_name: Mapping[str, float], most: int = MOST_TENANTS) -> dict[str, float]:
    """Return the `most` largest values by name, and the maximum of the rest under the name `OTHERS`.

    >>> bounded({"a": 1.0, "b": 3.0, "c": 2.0}, most=1)
    {'b': 3.0, '(others)': 2.0}
    """
    ranked = sorted(by_name.items(), key=lambda item: (-item[1], item[0]))
    kept = dict(ranked[:most])
    if rest := ranked[most:]:
        kept[OTHERS] = max(value for _, value in rest)
    return kept


def _gauge(name: str, says: str, label: str, values: Mapping[str, float]) -> GaugeMetricFamily:
    family = GaugeMetricFamily(f"jobkit_{name}", says, labels=[label])
    for label_value, value in values.items():
        family.add_metric([label_value], value)
    return family


def _plain_gauge(name: str, says: str, value: float) -> GaugeMetricFamily:
    return GaugeMetricFamily(f"jobkit_{name}", says, value=value)


def _total(name: str, says: str, value: int) -> CounterMetricFamily:
    return CounterMetricFamily(f"jobkit_{name}", says, value=value)
