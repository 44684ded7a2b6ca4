"""Decides which tier each test is in. CONTRIBUTING.md says which command runs each tier.

The tiers are quick (no mark), `slow`, `weekly` and `long`. A *table* is a parametrized test. If a table has the
mark `sampled(size)`, only a sample of its cases stays in its tier, and the other cases move to the next tier.
If a parameter is a store's name, each store has its own sample. Don't sample a test that is cheap anyway.
To choose a slow test's sample yourself, wrap its other cases in `weekly` from tests/cases.py.
`pytest FILE --collect-only -m weekly` lists a file's weekly cases.

Don't use `sampled` in tests/contract. There, every case runs in memory, but only a test's first case runs on a
database in each commit. The other database cases are `long`, unless you add the mark `each_over_stores`.

Some tests keep their tier however long they take. tests/project/test_tiers.py checks most of this list.

- `make test` runs the queue's whole specification in memory, and something from every folder of tests. It also
  runs random walks and a crash during a commit on each store, and searches the queue for race conditions.
- Each commit's CI walks through each way to use the kit: a lesson in JupyterLab, a task on the board, a task on
  the static site, a class's grades, and a worker on PostgreSQL.
- It also runs at least one case of every test file except the soak test, so don't mark a whole file `weekly`.
- These tests are never `weekly`: the contract, the stored formats, the wheel, each lesson's run, a browser test
  of each page, and each exercise's starter and right answers.
"""

from collections import defaultdict
from hashlib import sha256

import pytest

NEXT_TIER = {"quick": "slow", "slow": "weekly"}
STORES = ("memory", "sqlite", "postgres", "http")


def pytest_generate_tests(metafunc):
    """Refuse a `sampled` without a size. At this stage, pytest's error names the test's file."""
    for mark in metafunc.definition.iter_markers("sampled"):
        size = mark.args[0] if len(mark.args) == 1 else None
        if not isinstance(size, int) or size < 1:
            message = f"{metafunc.definition.name}: say how many cases stay, as in `sampled(3)`."
            pytest.fail(message, pytrace=False)


@pytest.hookimpl(tryfirst=True)  # before `-m` and `-k` deselect tests, so that they can't change a sample
def pytest_collection_modifyitems(items):
    """Sample the tables, and mark each weekly test as slow too."""
    tables = defaultdict(list)
    for item in items:
        if item.get_closest_marker("sampled") and tier_of(item) in NEXT_TIER:
            tables[item.parent, item.originalname, tier_of(item), _store_of(item)].append(item)

    for cases in tables.values():
        (size,) = cases[0].get_closest_marker("sampled").args
        # By hash, because a table's first rows tend to be alike, and a new name displaces at most one case.
        cases.sort(key=lambda case: sha256(case.name.encode()).digest())
        for case in cases[size:]:
            case.add_marker(NEXT_TIER[tier_of(case)])

    for item in items:
        if item.get_closest_marker("weekly"):
            item.add_marker("slow")


def tier_of(item):
    for tier in "long", "weekly", "slow":
        if item.get_closest_marker(tier):
            return tier
    return "quick"


def _store_of(case):
    """Return the store that a case runs on, or None. Each store gets a sample of its own."""
    values = case.callspec.params.values() if hasattr(case, "callspec") else ()
    return next((value for value in values if value in STORES), None)
