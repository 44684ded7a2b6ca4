"""A broken heap or sorted list fails, with a short script and a diagnosis that the evidence supports."""

from dataclasses import replace
from pathlib import Path

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.case import Broken, Case
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.misconceptions import apply_replacements
from exercises.grader.judging.records import Verdict
from exercises.harness.random_scripts import SPARE_SECONDS, shortest
from tests.exercises.graded_answers import patient, report_text, up_to

pytestmark = pytest.mark.slow

HEAPS = {
    "dead_letters_and_redrive": "alternatives/heap_and_sorted_list.py",
    "coding_round": str(find("your_own_queue").folder / "alternatives/three_heaps.py"),
}
WALKS = {"any_story", "many_jobs"}


def graded(exercise, text):
    return runner.run(exercise, text.encode(), Path("answer.py"), is_learners=False, seed=1)


def changed(short, file, *edits):
    return apply_replacements(find(short).text(file), edits, file)


def only_the_walks(short):
    exercise = patient(find(short))
    walks = tuple(replace(check, needs=()) for check in exercise.checks if check.name in WALKS)
    return replace(exercise, checks=walks, misconceptions=())


def passes_the_walks(short, answer):
    return graded(only_the_walks(short), answer).passed


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("short", "old", "new"),
    [
        (
            "dead_letters_and_redrive",
            "heapq.heappush(self._waiting, (now, number))",
            "self._waiting.append((now, number))",
        ),
        ("coding_round", "heapq.heappop(self._leases)", "self._leases.pop(0)"),
        ("coding_round", "heapq.heappop(self._delayed)", "self._delayed.pop(0)"),
    ],
)
def test_a_broken_heap_fails_and_is_named_with_a_script_that_fits_the_report(short, old, new):
    exercise = patient(find(short))
    walks = tuple(replace(check, needs=()) for check in exercise.checks if check.name in WALKS)
    result = graded(replace(exercise, checks=walks), changed(short, HEAPS[short], (old, new)))
    assert result.diagnosis.misconception == "broken_heap"
    said = report_text(result, exercise)
    assert "<-- here" in said
    assert "more step" not in said


REMOVE_BY_SWAP = """
class JobQueue(JobQueue):
    def complete(self, job_id, token):
        super().complete(job_id, token)
        self._remove(self._leases, lambda entry: entry[2] == token)

    def cancel(self, job_id):
        super().cancel(job_id)
        self._remove(self._delayed, lambda entry: entry[1] == job_id)
        self._remove(self._ready, lambda entry: entry[2] == int(job_id[1:]))

    def _remove(self, heap, is_outdated):
        for place, entry in enumerate(heap):
            if is_outdated(entry) and heap is {heap}:
                heap[place] = heap[-1]
                heap.pop()
                if place < len(heap):
                    {sifts}
                return
"""
SINK = "heapq._siftup(heap, place)"
RISE = "heapq._siftdown(heap, 0, place)"


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("sifts", "is_right"),
    [(SINK, False), (RISE, False), (f"{SINK}; {RISE}", True)],
    ids=["sinks", "rises", "both"],
)
@pytest.mark.parametrize("heap", ["self._leases", "self._delayed", "self._ready"])
def test_the_entry_that_fills_a_gap_in_a_heap_must_move_both_ways(heap, sifts, is_right):
    answer = find("coding_round").text(HEAPS["coding_round"]) + REMOVE_BY_SWAP.format(heap=heap, sifts=sifts)
    assert passes_the_walks("coding_round", answer) is is_right


OWN_HEAPPUSH = """
def heappush(heap, entry):
    heap.append(entry)
    place = len(heap) - 1
    while place > 0 and entry < heap[parent := {parent}]:
        heap[place], heap[parent] = heap[parent], entry
        place = parent
"""


@pytest.mark.sampled(1)
@pytest.mark.parametrize(("parent", "is_right"), [("place // 2", False), ("(place - 1) // 2", True)])
@pytest.mark.parametrize("short", HEAPS)
def test_a_new_job_must_rise_through_a_large_heap_by_the_right_parents(short, parent, is_right):
    answer = find(short).text(HEAPS[short]).replace("heapq.heappush", "heappush")
    assert passes_the_walks(short, answer + OWN_HEAPPUSH.format(parent=parent)) is is_right


COMPACTS_AT_A_LIMIT = """
class JobQueue(JobQueue):
    def complete(self, job_id, token):
        super().complete(job_id, token)
        self._compact(self._leases, lambda entry: self._jobs[entry[1]].status is JobStatus.RUNNING)

    def cancel(self, job_id):
        super().cancel(job_id)
        self._compact(self._delayed, lambda entry: self._jobs[entry[1]].status is JobStatus.PENDING)
        self._compact(self._ready, lambda entry: self._jobs[f"J{{entry[2]}}"].status is JobStatus.PENDING)

    def _compact(self, heap, is_live):
        live = [entry for entry in heap if is_live(entry)]
        if len(heap) - len(live) > {limit}:
            heap[:] = live
            if heap is not {forgotten}:
                heapq.heapify(heap)
"""


@pytest.mark.weekly
@pytest.mark.parametrize("forgotten", ["self._leases", "self._delayed", "self._ready", "None"])
def test_each_heap_is_compacted_even_if_that_takes_more_than_64_outdated_entries(forgotten):
    answer = find("coding_round").text(HEAPS["coding_round"]) + COMPACTS_AT_A_LIMIT.format(
        limit=64, forgotten=forgotten
    )
    assert passes_the_walks("coding_round", answer) is (forgotten == "None")


def test_a_failure_among_many_jobs_is_reported_with_few():
    answer = find("coding_round").text(HEAPS["coding_round"]) + COMPACTS_AT_A_LIMIT.format(
        limit=4, forgotten="self._ready"
    )
    (result,) = graded(only_the_walks("coding_round"), answer).checks
    assert result.verdict is Verdict.FAIL
    assert sum("submit" in step for step in result.trace) <= 12


def named_in_coding_round(last_check, *edits, file=HEAPS["coding_round"]):
    result = graded(up_to(patient(find("coding_round")), last_check), changed("coding_round", file, *edits))
    assert not result.passed
    return result.diagnosis and result.diagnosis.misconception


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("old", "new", "mistake"),
    [
        ("heapq.heappop(self._ready)", "self._ready.pop(0)", "broken_heap"),
        ("while self._leases and", "if self._leases and", "one_due_lease"),
        ("while self._delayed and", "if self._delayed and", "one_entry_of_the_front"),
        ("(-job.priority, job.run_at", "(job.priority, job.run_at", "lowest_priority_first"),
        ("uuid.uuid4().hex", "f'{job_id} {worker_id} {now}'", "token_from_the_clock"),
    ],
)
def test_a_slip_among_heaps_is_named_for_what_it_is(old, new, mistake):
    assert named_in_coding_round("many_jobs", (old, new)) == mistake


@pytest.mark.weekly
def test_dead_letters_are_called_alphabetical_only_if_they_are():
    in_order = "for job in self._jobs.values() if job.status is JobStatus.DEAD]"
    by_key = "for job in sorted(self._jobs.values(), key=lambda job: {}) if job.status is JobStatus.DEAD]"
    assert (
        named_in_coding_round("any_dead_letters", (in_order, by_key.format("str(job.number)")))
        == "dead_by_text"
    )
    assert (
        named_in_coding_round("any_dead_letters", (in_order, by_key.format("job.number % 11")))
        != "dead_by_text"
    )


def test_one_method_without_the_decorator_that_locks_is_named():
    solution = find("coding_round").text("solution.py").replace("with self.lock:", "if True:")
    for method in ("submit", "poll", "complete", "fail", "cancel", "dead_letters"):
        solution = solution.replace(f"    def {method}(", f"    @locked\n    def {method}(")
    solution = solution.replace("    def view(self, job_id", "    @locked\n    def view(self, job_id")
    decorator = (
        "def locked(method):\n"
        "    def call(self, *args):\n"
        "        with self.lock:\n"
        "            return method(self, *args)\n"
        "    return call\n\n\n"
    )
    exercise = patient(find("coding_round"))
    races = {"one_report", "back_once"}
    checks = tuple(replace(check, needs=()) for check in exercise.checks if check.name in races)
    result = graded(replace(exercise, checks=checks), decorator + solution)
    assert result.diagnosis.misconception == "method_without_lock"


def test_a_backoff_must_double_more_than_thirty_times():
    edit = ("2 ** (job.attempts - 1)", "2 ** min(job.attempts - 1, 32)")
    assert named_in_coding_round("many_jobs", edit, file="solution.py") == "doublings_limited"


@pytest.mark.parametrize(("seconds_left", "kept"), [(SPARE_SECONDS, [3]), (SPARE_SECONDS - 0.01, [1, 2, 3])])
def test_shrinking_stops_before_the_time_for_the_checks_runs_out(seconds_left, kept):
    case = Case(lambda _: {}, "")
    case.seconds_left = lambda: seconds_left
    broken = Broken("no 3", "3", None, "wrong")

    def tell(_, script):
        if 3 in script:
            raise broken

    assert shortest(case, [1, 2, 3], tell, broken)[0] == kept
