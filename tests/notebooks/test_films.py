"""The lessons' films show what their queues do, on the pinned board and as still pictures."""

# ruff: noqa: F811 - `learner` is a fixture

import random
import re
from itertools import product

import lesson
import pytest
from lesson.films import Frame, draw_still, render_ticks
from lesson.props.priorities_and_fairness import film_bands

from jobqueue import EventLog, IllegalStateError, JobQueue, Limits, ManualClock, StrictPriority, WeightedBands
from tests.notebooks.conftest import code_cells, prose
from tests.notebooks.stepping import DURABILITY, FAIRNESS, REPLAYED, learner  # noqa: F401 - a fixture
from webui.own import watch
from webui.picture.workers import TICK
from webui.reading.notebook_cleanup import strip_helper_code

LONG_ENOUGH = 600_000


@pytest.fixture
def real_time(monkeypatch):
    monkeypatch.setattr(watch, "_REAL_TIME", ManualClock())
    return watch._REAL_TIME


def list_captions(learner, real_time):
    """Watch the film on the board to its end, and return each caption once."""
    captions = []
    for _ in range(120):
        captions.append(re.search(r'class="fm-caption.*?<b>(.*?)</b>', learner.html())[1])
        real_time.advance(TICK)
    return [caption for caption, before in zip(captions, [None, *captions], strict=False) if caption != before]


@pytest.mark.slow
@pytest.mark.parametrize("name", [FAIRNESS, DURABILITY])
def test_after_any_step_any_other_step_plays_the_same_film(learner, real_time, name):
    def run(number):
        output = REPLAYED.sub("", learner.run(number))
        start = learner.sees()
        real_time.advance(LONG_ENOUGH)
        return output, start, learner.sees()

    learner.open(name)
    first_runs = {number: run(number) for number in learner.steps}
    for before, number in product(learner.steps, repeat=2):
        learner.run(before)
        assert run(number) == first_runs[number], (before, number)


@pytest.mark.parametrize(
    ("name", "number", "old", "new", "words"),
    [
        (FAIRNESS, 2, "", "", "N: 6 waiting, L: 1 waiting. Deliveries: H H H H H H\n"),
        (FAIRNESS, 2, "range(6)", "range(60)", "Waiting longest now: the export, for 60 s."),
        (FAIRNESS, 3, "", "", "H: 3 waiting, N: 4 waiting, L: empty. Deliveries: H H H N N L\n"),
        (FAIRNESS, 3, "HHHNNL", "HHHHHL", "H: 1 waiting, N: 6 waiting, L: empty. Deliveries: H H H H H L\n"),
        (FAIRNESS, 3, "HHHNNL", "L", "Deliveries: L, plus 5 without a slot\n"),
        (FAIRNESS, 5, "", "", "Deliveries: - - - N N L - - - N N L\n"),
        (FAIRNESS, 6, "", "", "Waiting longest now: Bo's photo, for 5 s."),
        (FAIRNESS, 7, "", "", "N: 499 waiting, L: empty. Deliveries: - - - A B\n"),
        (FAIRNESS, 9, "", "", "A A A B C - A A A B C\n"),
        (FAIRNESS, 10, "", "", "The worker finished the export."),
        (FAIRNESS, 1, ", log=EventLog()", "", "can only show a `JobQueue` that was created with `log="),
        (DURABILITY, 2, "", "", "Memory: counter 0. Disk: empty.\nThe queue has restarted without 2 jobs."),
        (DURABILITY, 3, "", "", "the shop already has that id for order 1071"),
        (DURABILITY, 4, "", "", "Memory: counter 0, J1 PENDING, J2 PENDING. Disk: J1 PENDING, J2 PENDING."),
        (DURABILITY, 6, "", "", "A's report is accepted, although B has the lease."),
        (DURABILITY, 6, "a.job_id, a.token", "b.job_id, b.token", "B's report is accepted. That token"),
        (DURABILITY, 6, "advance(30_000)", "advance(29_999)", "A's report is accepted. That token"),
        (DURABILITY, 7, "", "", "Now it has order 1073 more than once."),
        (DURABILITY, 8, "", "", "Disk: counter 0, J1 PENDING.\nThe queue replies “J1”. It knows this key"),
    ],
)
def test_a_steps_still_picture_has_the_result_that_the_text_claims(learner, *, name, number, old, new, words):
    learner.open(name, is_watching=False).walk(1, number - 1)
    assert words in learner.run(number, old, new).replace("\N{EN DASH}", "-")


def test_if_everybody_cheats_nobody_gains(learner):
    learner.open(FAIRNESS).walk(1, 7)
    learner.run(8, ", 0)", ", 1)")
    assert "A B C - - - A B C - - - A B C - - - A\n" in learner.run(9).replace("\N{EN DASH}", "-")


@pytest.mark.parametrize(
    ("number", "old", "new", "is_marked"),
    [
        (2, "range(6)", "range(60)", False),
        (2, "advance(1000)", "advance(900)", True),
        (4, "HHHNNL", "HNL", True),
    ],
)
def test_an_edit_marks_a_later_guess_only_if_it_outlives_its_queue(learner, *, number, old, new, is_marked):
    learner.open(FAIRNESS).walk(1, 4)
    learner.run(number, old, new)
    assert learner.run("next-six").startswith("The original lesson asks: ") == is_marked


def test_a_tenant_that_goes_ahead_gets_a_caption():
    _clock, queue, film = start_film(WeightedBands("N"))
    for tenant in "Ann", "Ann", "Bo":
        queue.submit("photo", tenant=tenant)
    queue.poll_many("A", 1000, 3)
    turns = [frame.caption for frame in film.take_frames() if "turn" in frame.caption]
    assert turns == ["**In lane N, it's Bo's turn,** so that job goes ahead."]


def test_a_queue_that_has_lost_its_jobs_explains_a_missing_lease(learner):
    learner.open(DURABILITY).walk(1, 3)
    learner.run(4, '["jobs"]', "[]")
    learner.run(5)
    assert "poll returned None: no job was ready." in learner.run(6)


def test_with_a_saved_counter_the_zombie_is_rejected(learner):
    assert 'change `["jobs"]` to `["jobs", "counter"]`. Run step 4, and then step 6.' in prose(DURABILITY)
    learner.open(DURABILITY).walk(1, 6)
    learner.run(4, '["jobs"]', '["jobs", "counter"]')
    assert "Disk: counter 2, J1 RUNNING T2, J2 PENDING.\nA's report is rejected." in learner.run(6)
    assert "Your run's answer is “rejected”" in learner.run("zombie-reveal")


def test_the_board_plays_a_step_from_where_the_last_one_ended_and_can_play_it_again(learner, real_time):
    learner.open(DURABILITY).walk(1, 2)
    captions = ["The queue replies “J2”.", "The power is off.", "The queue has restarted without 2 jobs."]
    assert list_captions(learner, real_time) == captions
    assert "Watch step 2 again" in learner.sees()
    learner.html("replay")
    assert list_captions(learner, real_time) == captions

    learner.run("print('this changes nothing')")
    assert list_captions(learner, real_time) == captions[-1:]
    learner.run("queue.submit('<i>')")
    real_time.advance(LONG_ENOUGH)
    assert "J1 &lt;i&gt;" in learner.html()
    learner.run("queue = []")
    assert learner.sees().startswith("This picture can only show a lesson.SmallQueue. The kernel")


@pytest.mark.parametrize(("frames", "ticks"), [(48, 48 * 3), (49, 14 + 8 * 3), (1600, 16 + 8 * 3)])
def test_a_long_film_is_fast_forwarded_up_to_its_last_frames(frames, ticks):
    played = render_ticks([Frame(lambda: lesson.Shown("", ""), f"frame {n}") for n in range(frames)])
    assert len(played) == ticks
    assert f"frame {frames - 1}<" in played[-1]


def start_film(scheduler, **options):
    clock = ManualClock()
    queue = JobQueue(clock, scheduler=scheduler, log=EventLog(), **options)
    return clock, queue, film_bands(queue)


def list_lane(frame, band):
    """Return the numbers of a lane's jobs from its front, with None for the gap."""
    chips = re.findall(rf'fm-in-{band} fm-place-(\d)" id="fm-job-(\d+)"', frame.draw().html)
    by_place = {int(place): int(number) for place, number in chips}
    return [by_place.get(place) for place in range(max(by_place, default=-1) + 1)]


@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize(
    "scheduler", [StrictPriority(), WeightedBands("HHHNNL"), WeightedBands("HL", aging_millis=2000)]
)
def test_the_film_predicts_the_real_queues_next_job(scheduler, seed):
    """Whatever happens to the jobs, the next one is at the front of the lane that the pointer gets to."""
    clock, queue, film = start_film(scheduler)
    clock.advance(1000)
    chance = random.Random(seed)  # noqa: S311 - any order will do
    delivered = 0
    for _ in range(60):
        clock.advance(chance.choice([0, 700]))
        queue.submit(
            "job", priority=chance.randint(-2, 2), run_at_millis=clock.now() + chance.choice([-300, 0, 500])
        )
        for job in queue.list_jobs(status="DEAD"):
            queue.retry_dead(job.id)
        frame = film.take_frames()[-1]
        if chance.random() < 0.3 or not (lease := queue.poll("A", 1000)):
            continue

        bands = "HNL"
        if isinstance(scheduler, WeightedBands):
            letters = re.findall(r'<b class="fm-([HNL]) (fm-next)?">', frame.draw().html)
            pointer = [mark for _letter, mark in letters].index("fm-next")
            bands = scheduler.cycle[pointer:] + scheduler.cycle + bands
        assert lease.job_id == next(f"J{lane[0]}" for band in bands if (lane := list_lane(frame, band)))
        delivered += 1
        if report := chance.choice([queue.complete, queue.fail, queue.release, None]):
            report(lease.job_id, lease.token)
    assert delivered >= 25


@pytest.mark.parametrize(
    ("tenants", "places"),
    [
        ("AAAAAB", [1, 2, 3, 4, 5, 6]),
        ("A" * 500 + "B", [1, 2, 3, 4, None, 501]),
        ("AAAAAAABC", [1, 2, 3, None, 8, 9]),
        ("AAAABAAAA", [1, 2, 3, 4, 5]),
    ],
)
def test_a_long_lane_has_a_gap_where_its_hidden_jobs_stand(tenants, places):
    _clock, queue, film = start_film(StrictPriority())
    for tenant in tenants:
        queue.submit("photo", tenant=tenant)
    frame = film.take_frames()[-1]
    assert list_lane(frame, "N") == places
    assert ("…" in frame.draw().html) == (len(tenants) > 6)


@pytest.mark.parametrize(("deliveries", "is_cut"), [(24, False), (25, True)])
def test_the_deliveries_say_when_earlier_ones_are_out_of_sight(deliveries, is_cut):
    _clock, queue, film = start_film(StrictPriority())
    for _ in range(deliveries):
        queue.submit("email")
        queue.poll("A", 1000)
    html = film.take_frames()[-1].draw().html
    assert ("…" in html) == is_cut
    assert f"1 of {deliveries} running" in html


def test_a_lane_at_its_limit_is_not_called_empty():
    _clock, queue, film = start_film(WeightedBands("HN"), limits=Limits(max_running_per_band={"H": 1}))
    for priority in 1, 1, 0, 0:
        queue.submit("job", priority=priority)
    queue.poll_many("A", 1000, 3)
    assert "Lane H has no job that may start" in film.take_frames()[-2].caption


def test_six_orders_fit():
    queue = lesson.SmallQueue(ManualClock(), saves=["jobs"])
    for number in range(6):
        queue.submit(f"order {number}")
    assert queue.take_frames()[-1].draw().html.count("+3 more") == 3  # in the memory, on the disk, at the shop


def test_the_small_queue_rejects_a_report_at_the_instant_of_expiry():
    clock = ManualClock()
    queue = lesson.SmallQueue(clock)
    queue.submit("order")
    lease = queue.poll("A", 10)
    clock.advance(10)
    with pytest.raises(IllegalStateError):
        queue.complete(*lease)


def test_a_mistyped_name_gets_the_choices():
    with pytest.raises(ValueError, match="counter"):
        lesson.SmallQueue(ManualClock(), saves="jobs")
    with pytest.raises(LookupError, match="bands, plug"):
        lesson.pin_board("lanes")


def test_the_small_queue_has_room_for_200_jobs():
    queue = lesson.SmallQueue(ManualClock())
    for number in range(200):
        queue.submit(f"order {number}")
    with pytest.raises(ValueError, match="only 200 jobs"):
        queue.submit("one more")


def test_the_board_shows_a_reused_id_in_red_and_a_frozen_worker(learner, real_time):
    learner.open(DURABILITY).walk(1, 3)
    real_time.advance(LONG_ENOUGH)
    assert '<b class="fm-tag fm-dead">J1</b>' in learner.html()
    learner.walk(4, 5)
    real_time.advance(LONG_ENOUGH)
    assert "A is frozen" in learner.sees()


def test_a_step_that_changes_nothing_shows_the_picture_as_it_was(learner):
    learner.open(DURABILITY).run(1)
    assert "J1 PENDING, J2 PENDING. Disk: empty." in learner.run(2, "queue.pull_the_plug()", "")


def test_a_still_picture_has_no_ids_because_a_page_has_several():
    frame = lesson.SmallQueue(ManualClock()).take_frames()[-1]
    assert " id=" in frame.render()
    assert " id=" not in draw_still(frame).html


def test_the_lessons_page_shows_what_each_queue_saves():
    assert 'queue = SmallQueue(clock, saves=["jobs"])' in strip_helper_code(code_cells(DURABILITY)["on-disk"])


def test_the_invited_experiments_leave_the_later_explanations_alone(learner):
    learner.open(FAIRNESS).walk(1, 2)
    learner.run(2, "range(6)", "range(60)")
    learner.run(3)
    learner.run(3, "HHHNNL", "HHHHHL")
    learner.walk(4, 9)
    for reveal in "next-six-reveal", "anns-share-reveal":
        assert "You didn't guess this time.\n" in learner.run(reveal)
        assert "differs" not in learner.run(reveal)

    learner.open("is_your_job_safe").run("first", "mugs=3", "mugs=8")
    learner.run("keys")
    learner.run("two-commits-run")
    assert "differs" not in learner.run("two-commits-reveal")
