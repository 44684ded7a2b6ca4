"""Shows records in a notebook, as HTML tables or as one line each in a list.

A table uses the same field names and values as the code.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields
from itertools import islice
from typing import Any

from jobqueue.display.markup import escaped, excerpt, panel, tag, without_passwords
from jobqueue.wording import truncate

_MAX_ITEMS = 8
"""How many items of a mapping or a tuple are shown."""

_MAX_VALUE_CHARS = 200
_MAX_FACT_CHARS = 60
_CELL_STYLE = (
    "padding:2px 14px 2px 0;border:0;text-align:left;vertical-align:top;font-size:13px;white-space:nowrap"
)


class ShownAsTable:
    """Lets a notebook show a dataclass as a table of its fields, without those that are None or empty."""

    __slots__ = ()

    def _repr_html_(self: Any) -> str:
        values = {field.name: _format_value(getattr(self, field.name)) for field in fields(self)}
        rows = [(name, text) for name, text in values.items() if text]
        return panel(type(self).__name__, table(("field", "value"), rows))

    def _repr_mimebundle_(self: Any, **_: object) -> dict[str, str]:
        """Return the plain text that a notebook saves beside the HTML table.

        It replaces `repr`, which can be huge or contain a password.
        """
        values = (f"{field.name}={_format_short_repr(getattr(self, field.name))}" for field in fields(self))
        return {"text/plain": f"{type(self).__name__}({', '.join(values)})"}


def table(headings: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Render headings and rows of plain text as an HTML table."""
    lines = ["".join(tag("th", escaped(heading), _CELL_STYLE) for heading in headings)]
    lines += ["".join(tag("td", escaped(text), _CELL_STYLE) for text in row) for row in rows]
    # Each row has its own colors, or Jupyter would give it stripes.
    body = "".join(tag("tr", line, color="ink", background_color="bg") for line in lines)
    whole = tag("table", body, "margin:4px 0 0;width:auto;table-layout:auto")
    return tag("div", whole, "overflow-x:auto;contain:inline-size")


def _format_value(value: object) -> str:
    """Format a field's value as short text, or return "" if there's nothing to show."""
    if value is None:
        return ""
    if isinstance(value, Mapping):
        return _join_first_items(
            (f"{excerpt(key, 40)}: {_format_value(item)}" for key, item in value.items()), len(value)
        )
    if isinstance(value, tuple):
        return _join_first_items(map(_format_value, value), len(value))
    if isinstance(value, float):
        return f"{value:.2f}"
    return excerpt(str(value), _MAX_VALUE_CHARS)


def _format_short_repr(value: object) -> str:
    return truncate(without_passwords(repr(value)), _MAX_VALUE_CHARS)


def _join_first_items(items: Iterable[str], count: int) -> str:
    shown = ", ".join(islice(items, _MAX_ITEMS))
    return shown if count <= _MAX_ITEMS else f"{shown}, and {count - _MAX_ITEMS:,} more"


def record_line(record: object, subject: str, *facts: str | None) -> str:
    """Format a record as one line for a list in a notebook, leaving out empty `facts`.

    Each dataclass calls this from its own `_repr_pretty_`, because IPython ignores that method in a base class.
    """
    shown = ", ".join(excerpt(fact, _MAX_FACT_CHARS) for fact in facts if fact)
    return f"<{type(record).__name__} {excerpt(subject, _MAX_FACT_CHARS)}: {shown}>"
