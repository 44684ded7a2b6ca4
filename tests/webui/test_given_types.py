"""What the editor completes from outside the learner's file is real, and gives nothing away."""

import ast
import inspect
import random
import re
import sqlite3
import threading
from importlib import import_module

import pytest

from exercises import examples, get_kit_folder
from exercises.grader.judging.catalogue import find
from exercises.harness.disk import Disk
from exercises.harness.jobs import syncing
from jobqueue import Context, Lease, ManualClock, TimeSource
from webui.workbench.given_types import build_editor_declarations
from webui.workbench.scenes import payers

LIBRARIES = {
    "dict": dict,
    "list": list,
    "TimeSource": TimeSource,
    "ManualClock": ManualClock,
    "threading": threading,
    "Lock": threading.RLock(),
    "random": random,
    "sqlite3": sqlite3,
    "Connection": sqlite3.Connection,
    "Cursor": sqlite3.Cursor,
    "Store": Disk,
}


def declared(exercise):
    """Return each class's members by name, with a method's parameters or else None."""
    classes = {}
    for node in ast.parse(build_editor_declarations(find(exercise))).body:
        members = classes.setdefault(node.name, {})
        for member in node.body:
            if isinstance(member, ast.FunctionDef):
                members[member.name] = [parameter.arg for parameter in member.args.args]
            else:
                members[member.target.id] = None
    return classes


def names_of(real):
    return {*dir(real), *getattr(real, "__annotations__", ())}


@pytest.fixture(scope="module")
def given():
    order, bank, _, mail = examples.shop()
    _, source, _ = examples.sales_import(1)
    right_queue = import_module(f"exercises.{get_kit_folder('break_the_queue').name}.right_queue")
    return {
        "break_the_queue": {
            "Queue": right_queue.Queue,
            "Lease": right_queue.Lease,
            "JobView": right_queue.JobView,
        },
        "charge_and_receipt": {"Order": order, "Bank": bank, "Mail": mail},
        "resumable_import": {"Context": Context, "Lease": Lease, "Source": source},
        "newest_wins": {"Change": syncing.Change, "Crm": examples.Crm, "Record": syncing.Record},
        "your_own_queue": {"Bank": payers.Bank},
        "your_queue_grows": {"Bank": payers.Bank},
    }


@pytest.mark.parametrize(
    "exercise",
    [
        "tenants_and_cost",
        "durable_claim",
        "break_the_queue",
        "charge_and_receipt",
        "resumable_import",
        "newest_wins",
        "your_own_queue",
        "your_queue_grows",
    ],
)
def test_every_declared_member_exists(given, exercise):
    real = LIBRARIES | given.get(exercise, {})
    for name, members in declared(exercise).items():
        assert set(members) <= names_of(real[name])


@pytest.mark.parametrize(
    "exercise", ["break_the_queue", "charge_and_receipt", "resumable_import", "newest_wins", "your_own_queue"]
)
def test_a_given_member_is_named_in_the_task_and_has_its_real_parameters(given, exercise):
    text = find(exercise).text("task.md") + find(exercise).text("starter.py")
    for name, real in given[exercise].items():
        for member, parameters in declared(exercise)[name].items():
            assert re.search(rf"[`.]{member}[`(.]", text)
            if parameters is not None:
                signature = inspect.signature(getattr(real, member))
                assert parameters == [parameter for parameter in signature.parameters if parameter != "self"]


def test_a_connection_is_that_of_the_database_which_the_starter_imports():
    psycopg = pytest.importorskip("psycopg")
    assert "Connection" not in declared("tenants_and_cost")
    assert "executemany" in declared("durable_claim")["Connection"]
    for name in "Connection", "Cursor":
        assert set(declared("skip_locked")[name]) <= names_of(getattr(psycopg, name))
