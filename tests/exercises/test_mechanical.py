"""Small wrong changes by rule: which ones are made, and that one which no check notices is reported."""

import ast
import copy
from collections.abc import Iterator
from dataclasses import replace

import pytest

from exercises.grader.judging.catalogue import Exercise, catalogue, find
from exercises.grader.verify import mechanical, verify
from exercises.grader.verify.grading_pool import detect_failing_answers
from exercises.grader.verify.mechanical import (
    MechanicalMutant,
    build_mechanical_mutants,
    build_ordering_mutants,
)
from tests.exercises.graded_answers import need_server_for
from tests.small_exercise import EXERCISE, SOLUTION

pytestmark = pytest.mark.slow

SAMPLE = """
def expire_due(self, jobs):
    for job in jobs:
        if job.late < 1:
            self.end(job)
            job.count += 1
"""


def test_each_rule_makes_its_change() -> None:
    """Every kind once, in the order of the source."""
    assert [one.change.removeprefix("expire_due: ") for one in build_mechanical_mutants(SAMPLE)] == [
        "for job in jobs: -> break",
        "if job.late < 1: -> if not job.late < 1:",
        "if job.late < 1: -> break",
        "if job.late < 1: -> if job.late <= 1:",
        "if job.late < 1: -> if 1 < job.late:",
        "if job.late < 1: -> if job.late < 2:",
        "self.end(job) -> dropped",
        "job.count += 1 -> dropped",
        "job.count += 1 -> job.count += 2",
    ]


def test_each_change_is_one_and_makes_a_text_that_python_reads() -> None:
    """No two texts are the same, none is the original."""
    texts = [one.text for one in build_mechanical_mutants(SOLUTION)]
    assert len(texts) > 25
    assert len({*texts, ast.unparse(ast.parse(SOLUTION)) + "\n"}) == len(texts) + 1


@pytest.mark.parametrize(
    ("listed", "says"),
    [
        ({}, ["no check fails 'harmless': add a check, or list the mutant as equivalent and give the reason"]),
        ({"harmless": "why"}, []),
        (
            {"harmless": "why", "harmful": "why"},
            ["'harmful' is listed as equivalent, but a check fails it"],
        ),
    ],
    ids=["unnoticed", "listed", "wrongly listed"],
)
def test_a_change_that_no_check_notices_must_be_listed(
    monkeypatch: pytest.MonkeyPatch, listed: dict[str, str], says: list[str]
) -> None:
    """And what is listed must be harmless."""
    made = [
        MechanicalMutant("harmless", SOLUTION.replace("generation: int = 0", "generation: int = 5")),
        MechanicalMutant("harmful", SOLUTION.replace("now >= job", "now > job")),
    ]
    monkeypatch.setattr(verify, "build_mechanical_mutants", lambda _: made)
    monkeypatch.setattr(verify, "build_ordering_mutants", lambda _: [])
    assert sorted(verify.list_mutant_problems(replace(EXERCISE, equivalents=listed))) == sorted(says)


def test_an_alternative_with_a_heap_gets_the_small_changes_and_the_slips(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The solutions have no heap, so only there can a check be seen to miss a broken one."""
    monkeypatch.setattr(verify, "detect_failing_answers", lambda _, texts: [False] * len(texts))
    exercise = find("your_own_queue")
    said = "\n".join(verify.list_mutant_problems(exercise))
    push = "heapq.heappush(self._leases, (now + lease_millis, job_id, job.token))"
    assert f"three_heaps.py: JobQueue.poll: {push} -> dropped" in said
    assert "-> until, job_id, token = self._leases.pop(0)" in said
    assert "-> self._leases.append((now + lease_millis, job_id, job.token))" in said
    assert [path.name for path in exercise.list_alternative_solutions() if path.name in said] == [
        "three_heaps.py"
    ]


def test_a_sorted_list_is_appended_to() -> None:
    """With or without a key."""
    slips = build_ordering_mutants("insort(dead, job)\nbisect.insort(line, job, key=place)")
    assert [slip.text.splitlines()[place] for place, slip in enumerate(slips)] == [
        "dead.append(job)",
        "line.append(job)",
    ]


def test_a_change_that_is_listed_must_exist() -> None:
    """When the solution changes, its list is looked at again."""
    listed = {**EXERCISE.equivalents, "gone": "why"}
    found = list(verify.PARTS["equivalents"](replace(EXERCISE, equivalents=listed)))
    assert found == ["equivalent 'gone' doesn't match any generated mutant"]


@pytest.mark.long
@pytest.mark.parametrize("exercise", catalogue(), ids=lambda exercise: exercise.short)
def test_every_small_change_to_a_solution_is_noticed(exercise: Exercise) -> None:
    """Some check fails it, or the list in mutants.toml says why it breaks no promise."""
    need_server_for(exercise)
    assert list(verify.list_mutant_problems(exercise)) == []


HARMLESS = {
    "durable_claim": {
        "complete: self._demand_one": "a refused report has written nothing",
        "fail: self._demand_one": "a refused report has written nothing",
    },
}
"""Steps that can be in a block of their own, and why no check has to notice."""


def build_split_lock_mutants(source: str) -> list[MechanicalMutant]:
    """Return mutants that split a `with` block in two, so that its lock is released between two statements."""
    tree = ast.parse(source)
    found = []
    for index, node in enumerate(ast.walk(tree)):
        if not isinstance(node, ast.With):
            continue
        for number in range(1, len(node.body)):
            changed = copy.deepcopy(tree)
            block = mechanical._get_node_by_index(changed, index)
            assert isinstance(block, ast.With)
            parents = mechanical._build_parent_map(changed)
            scope = mechanical._format_scope_name(block, parents)
            where = f"{scope}: {mechanical._format_first_line(block.body[number])}"
            second = ast.With(copy.deepcopy(block.items), block.body[number:], lineno=block.lineno)
            del block.body[number:]
            mechanical._replace_statement(block, parents, [block, second])
            found.append(MechanicalMutant(f"{where} -> in a block of its own", ast.unparse(changed) + "\n"))
    return found


@pytest.mark.long
@pytest.mark.parametrize("short", HARMLESS)
def test_a_lock_that_is_released_too_early_is_noticed(short: str) -> None:
    """Wherever a solution lets others in between two steps, a check fails, except for those that are listed."""
    exercise = find(short)
    changes = build_split_lock_mutants(exercise.text("solution.py"))
    noticed = detect_failing_answers(exercise, [one.text for one in changes])
    unnoticed = [one.change for one, is_noticed in zip(changes, noticed, strict=True) if not is_noticed]
    listed = [next((step for step in HARMLESS[short] if f".{step}" in change), change) for change in unnoticed]
    assert listed == list(HARMLESS[short])


# What a field of a record has in the first story that anybody tries.
USUAL: dict[str, str | int | None] = {
    **dict.fromkeys(("last_error", "failed_at", "dead_reason", "outcome", "error")),
    **dict.fromkeys(("attempt", "attempts", "generation"), 1),
    **dict.fromkeys(("run_at", "next_run_at", "priority"), 0),
    "id": "J1",
    "job_id": "J1",
    "type": "mail",
    "payload": "",
    "worker_id": "A",
    "token": "J1:1",
    "status": "PENDING",
    "lease_until": 10_000,
    "replayed": False,
}


def with_constant_fields(source: str) -> Iterator[str]:
    """Make the solution again for each field of each record that it returns; there this field never changes."""
    tree = ast.parse(source)
    kinds = {
        node.name: [ast.unparse(one.target) for one in node.body if isinstance(one, ast.AnnAssign)]
        for node in tree.body
        if isinstance(node, ast.ClassDef) and node.name[0] != "_"
    }
    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id in kinds:
            for place, name in enumerate(kinds[node.func.id][: len(node.args)]):
                given = node.args[place]
                if name in USUAL and not isinstance(given, ast.Constant | ast.Starred):
                    node.args[place] = ast.Constant(USUAL[name])
                    yield ast.unparse(tree)
                    node.args[place] = given


@pytest.mark.long
@pytest.mark.parametrize(
    "short", ["dead_letters_and_redrive", "durable_claim", "skip_locked", "idempotent_submit_and_receiver"]
)
def test_no_field_of_a_record_can_be_a_constant(short: str) -> None:
    """Some check compares each field of each record at a moment when it isn't the usual value."""
    exercise = find(short)
    need_server_for(exercise)
    texts = list(with_constant_fields(exercise.text("solution.py")))
    assert len(texts) > 1
    assert detect_failing_answers(exercise, texts) == [True] * len(texts)


# What somebody does to texts "so that they fit": each learner finds another way.
TIDIED = ("{0}.strip()", "{0}.lower()", "{0}[:20]")
TOKENS = {"token"}  # they are the queue's own, and a wrong one has checks of its own


def with_tidied_arguments(source: str) -> Iterator[tuple[str, str]]:
    """Make the solution again for each text that a method takes, and change it first. Ids lose a digit."""
    tree = ast.parse(source)
    kinds = [node for node in tree.body if isinstance(node, ast.ClassDef) and node.name != "Store"]
    for method in (node for kind in kinds for node in kind.body if isinstance(node, ast.FunctionDef)):
        texts = [one.arg for one in method.args.args if one.annotation and ast.unparse(one.annotation) == "str"]
        for name in texts if method.name[0] != "_" else ():
            for way in ("{0}[:2]",) if name == "job_id" else TIDIED if name not in TOKENS else ():
                changed = f"{name} = {way.format(name)}"
                method.body.insert(1, ast.parse(changed).body[0])  # behind the docstring
                yield f"{method.name}: {changed}", ast.unparse(tree)
                del method.body[1]


@pytest.mark.long
@pytest.mark.parametrize(
    "short", ["dead_letters_and_redrive", "durable_claim", "skip_locked", "idempotent_submit_and_receiver"]
)
def test_every_character_of_an_argument_counts(short: str) -> None:
    """Some check has a long text, one with capitals and spaces, and a tenth job, for each method."""
    exercise = find(short)
    need_server_for(exercise)
    changes, texts = zip(*with_tidied_arguments(exercise.text("solution.py")), strict=True)
    noticed = detect_failing_answers(exercise, texts)
    assert [change for change, is_noticed in zip(changes, noticed, strict=True) if not is_noticed] == []
