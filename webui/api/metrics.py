"""The queue's statistics in Prometheus's text format, for the route /metrics."""

from collections.abc import Iterator, Mapping

from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric

from jobqueue import Stats
from webui.live.snapshots import Snapshot

MAX_TENANTS = 20
OTHERS = "(others)"
"""The metric label for all tenants beyond the first `MAX_TENANTS`. Each label value costs a time series."""


def format_prometheus_metrics(snapshot: Snapshot) -> bytes:
    """Return a snapshot's metrics in Prometheus's text format."""
    registry = CollectorRegistry(auto_describe=False)
    registry.register(_Collector(snapshot))
    return generate_latest(registry)


class _Collector:
    """An adapter that passes one snapshot's metrics to a Prometheus registry, through `collect`."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot

    def collect(self) -> Iterator[Metric]:
        stats = self._snapshot.stats
        yield from _build_labeled_gauges(stats)
        yield from _build_unlabeled_gauges(stats, paused_types=len(self._snapshot.paused))
        yield from _build_counters(stats)


def _build_labeled_gauges(stats: Stats) -> Iterator[Metric]:
    band_ages = {band: stats.oldest_ready_millis_by_band.get(band, 0) / 1000 for band in stats.by_band}
    tenant_ages = {name: millis / 1000 for name, millis in stats.oldest_ready_millis_by_tenant.items()}
    yield _build_labeled_gauge("status", "jobs", "Stored jobs, by status", stats.by_status)
    yield _build_labeled_gauge("band", "waiting_or_running", "PENDING and RUNNING jobs, by band", stats.by_band)
    yield _build_labeled_gauge("band", "ready_age_seconds", "Age of the oldest ready job, by band", band_ages)
    yield _build_labeled_gauge(
        "tenant",
        "tenant_ready_age_seconds",
        f"Age of the oldest ready job, for the {MAX_TENANTS} tenants that have waited longest",
        keep_largest_values(tenant_ages),
    )
    yield _build_labeled_gauge(
        "band", "share_promised", "A band's target share of the deliveries", stats.promised_share
    )
    yield _build_labeled_gauge(
        "band", "share_actual", "A band's share of this process's deliveries", stats.actual_share
    )


def _build_unlabeled_gauges(stats: Stats, paused_types: int) -> Iterator[Metric]:
    amplification = stats.attempt_amplification or 0
    dead_age = max(stats.dead_ages_millis, default=0) / 1000
    running_age = stats.longest_running_millis / 1000
    yield _build_gauge("running", "Live leases", stats.running)
    yield _build_gauge("running_age_seconds", "Age of the longest running attempt", running_age)
    yield _build_gauge("paused_types", "Types that are paused", paused_types)
    yield _build_gauge("attempts_per_success", "Attempts started for each job that succeeded", amplification)
    yield _build_gauge("dead_letter_age_seconds", "Age of the oldest dead letter", dead_age)


def _build_counters(stats: Stats) -> Iterator[Metric]:
    ended = CounterMetricFamily("jobkit_attempts_ended", "Attempts that ended, by outcome", labels=["outcome"])
    ended.add_metric(["succeeded"], stats.attempts_succeeded)
    ended.add_metric(["failed"], stats.attempts_failed)
    ended.add_metric(["expired"], stats.attempts_expired)
    yield _build_counter("attempts_started", "Deliveries", stats.attempts_started)
    yield ended
    yield _build_counter("redrives", "Dead letters that were redriven", stats.redrives)
    yield _build_counter(
        "refused_tokens",
        "Stale lease tokens that this process has rejected since it started",
        stats.refused_tokens,
    )


def keep_largest_values(by_name: Mapping[str, float], most: int = MAX_TENANTS) -> dict[str, float]:
    """Return the `most` largest values by name, and the maximum of the rest under the name `OTHERS`.

    >>> keep_largest_values({"a": 1.0, "b": 3.0, "c": 2.0}, most=1)
    {'b': 3.0, '(others)': 2.0}
    """
    ranked = sorted(by_name, key=lambda name: (-by_name[name], name))
    top_values = {name: by_name[name] for name in ranked[:most]}
    if rest := ranked[most:]:
        top_values[OTHERS] = max(by_name[name] for name in rest)
    return top_values


def _build_labeled_gauge(
    label: str, name: str, help_text: str, values: Mapping[str, float]
) -> GaugeMetricFamily:
    family = GaugeMetricFamily(f"jobkit_{name}", help_text, labels=[label])
    for label_value, value in values.items():
        family.add_metric([label_value], value)
    return family


def _build_gauge(name: str, help_text: str, value: float) -> GaugeMetricFamily:
    return GaugeMetricFamily(f"jobkit_{name}", help_text, value=value)


def _build_counter(name: str, help_text: str, value: int) -> CounterMetricFamily:
    return CounterMetricFamily(f"jobkit_{name}", help_text, value=value)
