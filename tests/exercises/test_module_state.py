"""Which answers are executed again for each run of a race test."""

import pytest

from exercises.grader.races.bytecode import find_reassigned_names, walk_code_objects
from exercises.grader.races.module_state import ANSWER_MODULE, has_mutable_global_state

pytestmark = pytest.mark.slow


def is_executed_again(source: str) -> bool:
    code = compile(source, "answer.py", "exec")
    module_globals = {"__name__": ANSWER_MODULE}
    exec(code, module_globals)  # noqa: S102
    return has_mutable_global_state(module_globals, find_reassigned_names(list(walk_code_objects(code))))


@pytest.mark.parametrize(
    "source",
    [
        "jobs = []",
        "def lock(*, locks={}): ...",
        "class Q:\n n = 0\n def __init__(self): Q.n += 1",
        "class Q:\n n = 0\n def poll(self): setattr(Q, 'n', 1)",
        "class Q:\n def __init__(self, jobs=[]): ...",
        "class Q:\n @staticmethod\n def lock(locks={}): ...",
        "class Q:\n class Shared:\n  jobs = []",
    ],
)
def test_state_that_outlives_an_object_is_noticed(source: str) -> None:
    assert is_executed_again(source)


@pytest.mark.parametrize(
    "source",
    [
        "class Q:\n LIMIT = 3\n def __init__(self, name='', types=()): self.jobs = []",
        "class Q:\n def view(self, job): return vars(job)",
        "import enum\nclass Q:\n class Status(enum.Enum):\n  DONE = 1",
        "import dataclasses as d\n@d.dataclass\nclass Q:\n jobs: list = d.field(default_factory=list)",
    ],
)
def test_state_in_the_object_alone_needs_no_fresh_module(source: str) -> None:
    assert not is_executed_again(source)
