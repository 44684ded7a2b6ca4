"""Formats an exercise's verdicts.toml, which `jobkit verify --write` writes.

It has a table for each variant of each known mistake:

    [[late_by_one]]
    fails.accepted = ["at_the_instant", "old_token"]
    report = '''
    A report with an expired lease is refused. ...'''

The standard library can't write TOML. `json.dumps` does the quoting, since a JSON string is a TOML string too.
judging/misconceptions.py reads the file.
"""

import json
import textwrap
from collections.abc import Iterator, Mapping, Sequence

from exercises.grader.judging.misconceptions import Written

LONGEST_LINE = 110
HEADING = "# Written by `jobkit verify {short} --write`. Read the difference before you commit it.\n"


def as_text(short: str, verdicts: Mapping[str, Sequence[Written]]) -> str:
    """Return the text of an exercise's verdicts.toml for these verdicts."""
    lines = [HEADING.format(short=short)]
    for name, forms in verdicts.items():
        for form in forms:
            lines += [f"[[{name}]]", *_toml_lines(form)]
        lines.append("")
    return "\n".join(lines).rstrip("\n") + "\n"


def _toml_lines(form: Written) -> Iterator[str]:
    """Yield the lines of one form's table, such as `fails.accepted = ["late_report", "old_token"]`."""
    by_how: dict[str, list[str]] = {}
    for check, how in form.fails.items():
        by_how.setdefault(how, []).append(check)
    for how, checks in by_how.items():
        key = how if how.isidentifier() and how.isascii() else json.dumps(how)
        names = [json.dumps(check) for check in checks]
        line = f"fails.{key} = [{', '.join(names)}]"
        if len(line) <= LONGEST_LINE:
            yield line
        else:
            yield f"fails.{key} = ["
            yield from textwrap.wrap(
                ", ".join(names), LONGEST_LINE, initial_indent="  ", subsequent_indent="  "
            )
            yield "]"
    if form.report:
        # A literal text reads as the learner reads it; what cannot be in one is written with escapes.
        literal = "'''" not in form.report and form.report.replace("\n", "").isprintable()
        yield f"report = '''\n{form.report}'''" if literal else f"report = {json.dumps(form.report)}"
