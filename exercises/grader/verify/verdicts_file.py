"""Formats an exercise's verdicts.toml, which `jobkit verify --write` writes.

It has a table for each variant of each known mistake:

    [[late_by_one]]
    fails.accepted = ["at_the_instant", "old_token"]
    report = '''
    A report with an expired lease is refused. ...'''

Here the mistake `late_by_one` fails the checks `at_the_instant` and `old_token`, and `accepted` is the label
that says how they fail. A `RecordedVerdicts` holds one such table: its `fails` maps each check to its label.

The standard library can't write TOML. `json.dumps` does the quoting, since a JSON string is a TOML string too.
judging/misconceptions.py reads the file.
"""

import json
import textwrap
from collections.abc import Iterator, Mapping, Sequence

from exercises.grader.judging.misconceptions import RecordedVerdicts

MAX_LINE_CHARS = 110
HEADING = "# Written by `jobkit verify {short} --write`. Read the difference before you commit it.\n"


def format_verdicts_file(short: str, verdicts: Mapping[str, Sequence[RecordedVerdicts]]) -> str:
    """Return the text of an exercise's verdicts.toml for these verdicts.

    `short` is the exercise's short name, such as "newest_wins". `verdicts` has each mistake's variants, by its
    id.
    """
    lines = [HEADING.format(short=short)]
    for mistake, variants in verdicts.items():
        for variant in variants:
            lines += [f"[[{mistake}]]", *_format_variant_lines(variant)]
        lines.append("")
    return "\n".join(lines).rstrip("\n") + "\n"


def _format_variant_lines(variant: RecordedVerdicts) -> Iterator[str]:
    """Yield the lines of one variant's table, such as `fails.accepted = ["late_report", "old_token"]`."""
    checks_by_label: dict[str, list[str]] = {}
    for check, label in variant.fails.items():
        checks_by_label.setdefault(label, []).append(check)
    for label, checks in checks_by_label.items():
        key = label if label.isidentifier() and label.isascii() else json.dumps(label)
        names = [json.dumps(check) for check in checks]
        line = f"fails.{key} = [{', '.join(names)}]"
        if len(line) <= MAX_LINE_CHARS:
            yield line
        else:
            yield f"fails.{key} = ["
            yield from textwrap.wrap(
                ", ".join(names), MAX_LINE_CHARS, initial_indent="  ", subsequent_indent="  "
            )
            yield "]"
    if report := variant.report:
        # A TOML literal string shows the report as the learner sees it, but can't hold every character.
        fits_a_literal = "'''" not in report and report.replace("\n", "").isprintable()
        yield f"report = '''\n{report}'''" if fits_a_literal else f"report = {json.dumps(report)}"
