"""The load lab's runs: what the presets are meant to show, and that the verdict fits the samples."""

from dataclasses import replace
from functools import cache

import pytest

from jobqueue.simulation.load import PRESETS, LoadRun, LoadSettings, Sample, simulate, verdict_of
from jobqueue.simulation.load.run import _generate_job_arrivals

pytestmark = pytest.mark.slow


@cache
def run_of(preset, seed=1, **changes):
    return simulate(replace(PRESETS[preset].settings, **changes), seed)


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(2, 11))])
def test_the_storm_outlives_the_outage_and_a_budget_ends_it(seed):
    storm, cured = run_of("storm", seed), run_of("storm", seed, budget=True)
    assert storm.samples[19].wasted == 0
    assert storm.rate("done", 120, window=80) == 0
    assert storm.samples[120].backlog > storm.samples[60].backlog > 300
    assert (cured.samples[-1].backlog, cured.samples[-1].dead) == (0, 0)
    assert (verdict_of(storm).word, verdict_of(cured).word) == ("Stuck", "Recovers")


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("preset", "changes", "word", "words"),
    [
        ("steady", {}, "Keeps up", "no job dies"),
        ("steady", {"workers": 1}, "Stuck", "1 worker is not enough"),
        ("steady", {"workers": 12}, "Stuck", "The backlog is still"),
        ("steady", {"work_millis": 1000, "arrivals": 5}, "Stuck", "longer than the timeout"),
        ("burst", {}, "Recovers", "after the burst"),
        ("burst", {"workers": 14}, "Recovers", "still waiting at 120 s"),
        ("burst", {"workers": 100}, "Stuck", "too many simultaneous calls"),
        ("outage", {}, "Recovers", "after the outage, and no job dies"),
        ("storm", {"jitter": True}, "Stuck", "no job has succeeded since"),
        ("storm", {"deadline": True}, "Recovers", "{dead} jobs die"),
        ("storm", {"attempts": 1}, "Recovers", "but {dead} jobs die"),
    ],
)
def test_the_verdict_names_the_outcome_and_no_job_is_missing(preset, changes, word, words):
    run = run_of(preset, **changes)
    last = run.samples[-1]
    assert verdict_of(run).word == word
    assert words.format(dead=last.dead) in str(verdict_of(run))
    assert last.backlog + last.running + last.done + last.dead == len(_generate_job_arrivals(run.settings, 1))


def test_the_quiet_tenant_waits_behind_the_burst_unless_tenants_take_turns():
    assert run_of("noisy").samples[40].slowest_wait_millis > 19_000  # it has had no hand-out since the burst
    assert max(sample.slowest_wait_millis for sample in run_of("noisy", turns=True).samples) < 500


def test_a_long_wait_behind_a_neighbour_is_unfair_and_bos_jobs_are_counted():
    assert (verdict_of(run_of("noisy")).word, verdict_of(run_of("noisy", turns=True)).word) == (
        "Unfair",
        "Recovers",
    )
    sample = run_of("noisy").samples[40]
    since_the_burst = [
        at
        for at, tenant in _generate_job_arrivals(PRESETS["noisy"].settings, 1)
        if tenant == "bo" and 20_000 <= at <= 40_000
    ]
    assert (sample.bo_early, sample.bo_late) == (0, len(since_the_burst))


def test_settings_are_bounded():
    with pytest.raises(ValueError, match="workers"):
        LoadSettings(workers=201)


@pytest.mark.parametrize(("wait", "word"), [(2000, "Recovers"), (2001, "Unfair")])
def test_a_wait_of_more_than_two_seconds_beside_a_neighbour_is_unfair(wait, word):
    run = run_of("noisy")
    samples = [sample._replace(slowest_wait_millis=wait) for sample in run.samples]
    assert verdict_of(replace(run, samples=samples)).word == word


def with_a_backlog(jobs, until_second, **settings):
    """Return a made-up run in which jobs wait from 20 s on, and none does from `until_second` on."""
    idle = Sample(*[0] * len(Sample._fields))
    samples = [idle._replace(new=jobs) if 20 <= second < until_second else idle for second in range(121)]
    return LoadRun(LoadSettings(**settings), tuple(samples))


@pytest.mark.parametrize(
    ("until_second", "settings", "when"),
    [
        (47, {"outage_millis": 10_000}, "17 s after the outage"),
        (31, {"outage_millis": 10_000}, "1 s after the outage"),
        (30, {"outage_millis": 10_000}, "at 30 s"),
        (47, {"burst": 100}, "27 s after the burst"),
        (47, {}, "at 47 s"),
    ],
)
def test_the_recovery_time_counts_from_the_end_of_the_trouble(until_second, settings, when):
    verdict = verdict_of(with_a_backlog(100, until_second, **settings))
    assert verdict.claim == f"The backlog is gone {when}, and no job dies"


@pytest.mark.parametrize(("jobs", "word"), [(30, "Keeps up"), (31, "Recovers")])
def test_a_backlog_is_more_than_a_seconds_arrivals(jobs, word):
    assert verdict_of(with_a_backlog(jobs, 40, arrivals=30)).word == word


BANK = "the bank can do at most {} jobs a second, however many workers call it"
TIMEOUTS = "some calls take longer than the timeout"
OUT_OF_EITHER = "jobs run out of attempts or miss their deadline"
OVERLOAD = "too many simultaneous calls make the bank too slow to respond"


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("preset", "changes", "reason"),
    [
        ("steady", {"arrivals": 60, "workers": 40}, BANK.format(50)),
        ("steady", {"arrivals": 80}, BANK.format(50)),
        ("steady", {"workers": 11}, "11 workers are not enough for this load"),
        (
            "steady",
            {"arrivals": 60, "workers": 19},
            f"19 workers are not enough for this load; {BANK.format(50)}",
        ),
        ("steady", {"work_millis": 1000}, f"{BANK.format(20)}; {TIMEOUTS}"),
        ("steady", {"work_millis": 1000, "arrivals": 5}, TIMEOUTS),
        (
            "steady",
            {"work_millis": 850, "arrivals": 5, "workers": 2},
            f"2 workers are not enough for this load; {TIMEOUTS}",
        ),
        ("storm", {}, "the retries keep the bank too slow to respond"),
        ("storm", {"arrivals": 45, "budget": True}, OVERLOAD),
        ("storm", {"budget": True}, "retries wait their turn, for up to 43.8 s"),
        ("storm", {"deadline": True}, "the deadline drops the jobs that are too late"),
        # Here the budget or the deadline is on, but isn't what helps.
        ("outage", {"budget": True}, "spare capacity"),
        ("burst", {"budget": True, "workers": 30}, "spare capacity"),
        ("outage", {"deadline": True, "attempts": 1, "outage_millis": 8000}, OUT_OF_EITHER),
        ("outage", {"deadline": True, "attempts": 1, "outage_millis": 30_000}, OUT_OF_EITHER),
        # The outage makes bo wait, and not the neighbour.
        ("noisy", {"outage_millis": 30_000, "burst": 10}, "jobs run out of attempts"),
        ("noisy", {"outage_millis": 30_000, "turns": True}, "spare capacity"),
        ("noisy", {"outage_millis": 30_000, "burst": 200}, "spare capacity"),
        ("noisy", {"outage_millis": 2_000}, "jobs run in order of arrival"),
    ],
)
def test_the_verdict_names_the_cause_that_the_run_shows(preset, changes, reason):
    assert verdict_of(run_of(preset, **changes)).reason.partition(" clears a peak")[0] == reason


@pytest.mark.sampled(1)
@pytest.mark.parametrize("turns", [False, True])
def test_a_backlog_that_has_died_is_no_recovery(turns):
    verdict = verdict_of(run_of("noisy", workers=200, turns=turns))
    assert verdict.word == "Stuck"
    assert verdict.reason == "too many simultaneous calls make the bank too slow, and jobs run out of attempts"


def test_a_deadline_that_drops_the_neighbours_burst_is_no_stuck_queue():
    verdict = verdict_of(run_of("noisy", deadline=True, turns=True))
    assert str(verdict).startswith("Recovers. bo waits up to 0.2 s")


def test_a_queue_that_is_stuck_without_a_backlog_says_that_jobs_die():
    verdict = verdict_of(run_of("steady", work_millis=850, arrivals=10, attempts=2, workers=40))
    assert verdict.claim == "Jobs keep dying in the last 20 s, and 26 have died"


def test_more_workers_than_the_bank_can_serve_are_told_its_limit():
    assert verdict_of(run_of("burst", workers=30)).reason.endswith(BANK.format(50))
    assert "bank" not in verdict_of(run_of("burst")).reason


@pytest.mark.parametrize(
    ("waiting", "reason"),
    [
        ("retries", "the retry budget holds the retries back"),
        ("backing_off", "failed jobs are still backing off"),
    ],
)
def test_idle_workers_are_never_too_few(waiting, reason):
    run = with_a_backlog(100, until_second=121, budget=True)
    samples = [sample._replace(new=0, **{waiting: sample.new}) for sample in run.samples]
    assert verdict_of(replace(run, samples=samples)).reason == reason


def test_a_backlog_that_shrinks_slowly_does_not_shrink_by_zero():
    run = with_a_backlog(100, until_second=121, arrivals=5)
    samples = [*run.samples[:-1], run.samples[-1]._replace(new=96)]
    assert "shrinks by less than 1 a second" in verdict_of(replace(run, samples=samples)).claim


@pytest.mark.sampled(1)
@pytest.mark.parametrize("work_millis", [100, 150, 200, 400, 750])
def test_busy_workers_finish_what_littles_law_says(work_millis):
    run = run_of("steady", arrivals=80, workers=7, work_millis=work_millis)
    assert run.rate("done", 120, window=100) == pytest.approx(7000 / work_millis, rel=0.02)


@pytest.mark.weekly
def test_each_presets_question_has_an_answer_on_its_slider():
    assert [verdict_of(run_of("steady", workers=workers)).word for workers in (12, 13)] == ["Stuck", "Keeps up"]
    for workers, seconds in ((20, 52), (40, 51)):
        assert f"gone {seconds} s after the burst" in verdict_of(run_of("burst", workers=workers)).claim
    assert [run_of("outage", attempts=attempts).samples[-1].dead > 0 for attempts in (2, 3)] == [True, False]
