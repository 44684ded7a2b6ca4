"""Lists the fields of the types that the starter gives, for the page to show while the editor folds them."""

import ast
from contextlib import suppress
from typing import NamedTuple

from exercises.grader.judging.syntax import UNREADABLE, parse

NAMES = ("Job", "Lease", "JobView", "JobStatus", "RetryPolicy")


class GivenType(NamedTuple):
    """A class's fields or members, in order. `line` is its last one's line in the answer; 0 if unknown."""

    name: str
    fields: list[str]
    line: int = 0


def given_types(source: str, starter: str) -> list[GivenType]:
    r"""Return the types as the answer has them now. For one that can't be read there, return the starter's.

    >>> given_types("class Job:\n    id: str\n    token: str = ''", "class Lease:\n    job_id: str")
    [GivenType(name='Job', fields=['id', 'token'], line=3), GivenType(name='Lease', fields=['job_id'], line=0)]
    """
    found = {given.name: given._replace(line=0) for given in _classes(starter)}
    with suppress(*UNREADABLE):
        found |= {given.name: given for given in _classes(source)}
    return [found[name] for name in NAMES if name in found]


def _classes(source: str) -> list[GivenType]:
    classes = []
    for node in parse(source).body:
        if not isinstance(node, ast.ClassDef):
            continue
        lines = {}  # by field
        for statement in node.body:
            match statement:
                case ast.AnnAssign(target=ast.Name(name)) | ast.Assign(targets=[ast.Name(name)]):
                    lines[name] = statement.lineno
        classes.append(GivenType(node.name, list(lines), max(lines.values(), default=node.lineno)))
    return classes
