"""Learners read the recorded verdicts of each known mistake; a few of each exercise are graded to see it.

`jobkit verify` compares all of it with what the mistakes do.
"""

import tomllib
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

from exercises.grader.judging.catalogue import Exercise, catalogue, find
from exercises.grader.judging.check_loop import MUST_RETURN_PROMISE
from exercises.grader.judging.diagnosis import diagnose
from exercises.grader.judging.misconceptions import Form, Misconception, RecordedVerdicts, read_verdicts
from exercises.grader.judging.records import HANG_LABELS, CheckResult, Result, Verdict
from exercises.grader.process.answer_lines import find_error_location
from exercises.grader.reports import report
from exercises.grader.verify import verify_mistakes
from exercises.grader.verify.grading_pool import grade_answers
from exercises.grader.verify.verdicts_file import format_verdicts_file
from tests.exercises.graded_answers import need_server_for
from tests.exercises.sample_answers import as_written

pytestmark = pytest.mark.slow

EXERCISES = catalogue()
every = pytest.mark.parametrize("exercise", EXERCISES, ids=lambda exercise: exercise.short)


@pytest.mark.sampled(1)
@every
def test_a_mistake_in_each_exercise_does_what_is_written(exercise: Exercise) -> None:
    """It fails these checks in these ways, and in these words; what it does right keeps its points.

    All mistakes are looked at by `jobkit verify`.
    """
    need_server_for(exercise)
    wrong = exercise.misconceptions[0]
    [result] = grade_answers(
        exercise, [wrong.applied_to(exercise.text("solution.py"))], 1
    )  # tests run side by side
    failed = {check.name: check.how for check in result.checks if check.verdict is Verdict.FAIL}
    assert failed == wrong.forms[0].fails
    assert result.diagnosis is not None
    assert (result.diagnosis.misconception, result.diagnosis.exact) == (wrong.id, True)
    assert report.format_report_for_verdicts_file(result) == wrong.forms[0].written.report
    assert 0 < result.points < exercise.points


@pytest.mark.parametrize(
    ("short", "written", "found", "is_a_problem"),
    [
        ("dead_letters_and_redrive", "KeyError: 'J404'", "KeyError: J404", False),
        ("dead_letters_and_redrive", "got KeyError: 'J404'", "got IndexError: 'J404'", True),
        ("dead_letters_and_redrive", "J404 unknown; got KeyError", "J404 done; got KeyError", True),
        ("your_own_queue", "IllegalStateError: J3 rests", "IllegalStateError: J2 rests", True),
    ],
)
def test_only_the_message_of_a_builtin_error_may_differ(monkeypatch, short, written, found, is_a_problem):
    exercise = find(short)
    recorded = exercise.text("verdicts.toml")
    assert written in recorded
    monkeypatch.setattr(
        verify_mistakes, "generate_verdicts_text", lambda *_, **__: recorded.replace(written, found)
    )
    assert bool(list(verify_mistakes.list_verdicts_file_problems(exercise))) is is_a_problem


GAP = "one id twice, by a gap"
RACE_LOST = {"verdict": Verdict.FAIL, "how": "broken off", "schedule": "AB-A1"}


@pytest.mark.parametrize(
    ("key_label", "changes", "is_a_problem"),
    [
        (GAP, {"lost_race": {"verdict": Verdict.PASS, "note": "tried 9 interleavings"}}, False),
        (GAP, {"lost_race": RACE_LOST | {"how": "seen half done"}, "won_race": RACE_LOST}, False),
        (GAP, {"lost_race": {"verdict": Verdict.SKIPPED}}, False),
        (GAP, {"lost_race": {"verdict": Verdict.INCONCLUSIVE, "schedule": "AB"}}, True),
        (GAP, {"lost_race": None}, True),
        (GAP, {"key": RACE_LOST | {"how": "both accepted, by a gap"}}, True),
        (GAP, {"script": {"verdict": Verdict.PASS}}, True),
        (GAP, {"script": {"verdict": Verdict.FAIL, "how": "refused"}}, True),
        ("one id twice", {"won_race": RACE_LOST}, True),
    ],
    ids=[
        "missed",
        "others",
        "skipped",
        "undecided",
        "gone",
        "key",
        "script passes",
        "script differs",
        "no gap",
    ],
)
def test_only_the_further_races_of_a_gap_may_differ(monkeypatch, tmp_path, key_label, changes, is_a_problem):
    """Which of them a search finds depends on the bytecode. `--write` records what it has found."""
    recorded = {"key": key_label, "lost_race": "broken off", "script": "accepted"}
    outcomes = {
        "key": RACE_LOST | {"how": key_label},
        "lost_race": RACE_LOST,
        "won_race": {"verdict": Verdict.PASS, "note": "tried 9 interleavings"},
        "script": {"verdict": Verdict.FAIL, "how": "accepted"},
    }
    checks = [CheckResult(name, 1, 1, "", **fields) for name, fields in (outcomes | changes).items() if fields]
    monkeypatch.setattr(
        verify_mistakes, "grade_answers", lambda *_: [Result("coding_round", "", tuple(checks))]
    )
    monkeypatch.setattr(report, "format_report_for_verdicts_file", lambda _: "")

    flag = Misconception("flag", "", "", (), (Form((), "key", RecordedVerdicts(recorded)),))
    exercise = replace(find("coding_round"), folder=tmp_path, misconceptions=(flag,))
    written = format_verdicts_file(exercise.short, {"flag": [RecordedVerdicts(recorded)]})
    (tmp_path / "solution.py").touch()
    (tmp_path / "verdicts.toml").write_text(written, encoding="utf-8")

    assert bool(list(verify_mistakes.list_verdicts_file_problems(exercise))) is is_a_problem
    assert verify_mistakes.generate_verdicts_text(exercise) != written


def test_an_error_in_a_comprehension_belongs_to_its_function_on_every_python():
    answer = {}
    exec(compile("def poll():\n  return [\n    {}[key] for key in 'a']", "answer.py", "exec"), answer)  # noqa: S102
    with pytest.raises(KeyError) as raised:
        answer["poll"]()
    assert find_error_location(raised.value, "answer.py") == (3, "poll")


PLAIN_CAUSES = (" stops with an error. ", " never returns a value")


@every
def test_each_form_of_a_mistake_is_diagnosed_as_that_mistake(exercise: Exercise) -> None:
    """Nothing else fits what it fails, and nothing speaks against it."""
    for wrong in exercise.misconceptions:
        for form in wrong.forms:
            found = diagnose(as_written(exercise, dict(form.fails)), exercise.misconceptions)
            assert found is not None
            assert (found.misconception, found.exact, found.check) == (wrong.id, True, form.killed_by)


@every
def test_each_report_begins_with_the_promise_and_tells_its_story_in_order(exercise: Exercise) -> None:
    """The promise in one line, the broken step, expected and got, the own line; no traceback."""
    promises = {check.name: check.promise for check in exercise.checks}
    for wrong in exercise.misconceptions:
        written, how = wrong.forms[0].written, wrong.forms[0].fails[wrong.killed_by]
        first = written.report.splitlines()[0]
        waits = exercise.threads and how.startswith(HANG_LABELS)
        if not any(words in first for words in PLAIN_CAUSES):
            assert (MUST_RETURN_PROMISE if waits else promises[wrong.killed_by]).startswith(first)
        assert len(first) <= 120
        parts = ["   <-- here"]
        if "a hidden script" not in written.report:
            parts += ["  expected   ", "; got "]
            # A test that nobody wrote has no line, and neither has the spread of many waits.
            has_line = exercise.kind == "code" and how not in {"all alike", "bunched", "too close"}
            parts += ["  your line  "] if has_line else []
        places = [written.report.index(part) for part in parts]
        assert places == sorted(places)
        assert "Traceback" not in written.report


def test_words_are_written_once() -> None:
    """Each mistake has a sentence of its own in its exercise; words of several are in misconceptions.toml."""
    home: dict[tuple[str, str, tuple[str, ...]], str] = {}
    for exercise in EXERCISES:
        sentences = [wrong.sentence for wrong in exercise.misconceptions]
        assert len({*sentences}) == len(sentences)
        for entry in tomllib.loads(exercise.text("mutants.toml"))["mutant"]:
            if "words" not in entry and {"title", "hints"} <= entry.keys():  # else it changes an inherited one
                words = (entry["title"], entry["sentence"], tuple(entry["hints"]))
                assert home.setdefault(words, exercise.id) == exercise.id, words


def test_a_hint_is_written_in_one_file() -> None:
    """A hint that several exercises give has a name in misconceptions.toml."""
    shared = tomllib.loads(EXERCISES[0].text("../misconceptions.toml"))
    files = [[{"hints": shared.pop("hints").values()}, *shared.values()]]
    files += [tomllib.loads(exercise.text("mutants.toml"))["mutant"] for exercise in EXERCISES]
    written = [{hint for entry in entries for hint in entry.get("hints", ())} for entries in files]
    homes = Counter(hint for hints in written for hint in hints if not hint.isidentifier())
    assert [hint for hint in homes if homes[hint] > 1] == []


def test_what_is_written_can_be_read_back(tmp_path: Path) -> None:
    """Whatever a report holds, and in whatever way a check fails."""
    verdicts = {
        "short": [RecordedVerdicts({"a": "accepted", "b": "wrong J1's run_at"}, "One.\n  two   <-- here")],
        "long": [
            RecordedVerdicts({f"check_number_{n}": "accepted" for n in range(9)}, "It's '''."),
            RecordedVerdicts({}),
        ],
        "odd": [RecordedVerdicts({"a": 'says "no"'}, "a \x1b and a back\\slash")],
    }
    (tmp_path / "verdicts.toml").write_text(format_verdicts_file("ex99", verdicts), encoding="utf-8")
    assert read_verdicts(tmp_path) == verdicts
    assert read_verdicts(tmp_path / "nowhere") == {}
