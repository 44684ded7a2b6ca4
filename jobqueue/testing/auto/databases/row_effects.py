"""Turns the rows that a run's jobs have changed into effects, to compare with a run without faults.

    an inserted row   Effect("orders", "", {"id": "new", "total": 17})
    an updated row    Effect("orders", "id=3", {"total": 20})
    a deleted row     Effect("orders", "id=3", {"deleted": True})

An `Effect` is a lasting change: here a table, a label for the row, and the fields to compare. The crash test
runs a user's test many times, and database.py creates a `RowEffects` when a run first uses a database.

`Tables.read` returns the rows by table and key. A key is the tuple of a row's primary key, such as `(3,)`. For
a row without one, it's a text made of the row's values.
"""

import re
from collections.abc import Iterator

from jobqueue.testing.auto.databases.tables import Change, Row, Table, Tables
from jobqueue.testing.auto.flattening import flat
from jobqueue.testing.outside.effects import Effect, Fields, Outcome

_TIMESTAMP = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d")  # the start of "2024-01-01 09:30:00"

_KeysByTable = dict[str, set[object]]


class RowEffects:
    """Compares a database's rows after the jobs with those before them.

    Attributes:
        original: the rows before the test's body wrote any.
    """

    def __init__(self, tables: Tables) -> None:
        self._tables = tables
        self.original = tables.read()
        self._before_jobs = self.original

    def read_before_jobs(self) -> None:
        """Read the rows before the jobs start, so that the test's own writes don't count as effects."""
        self._before_jobs = self._tables.read()

    def add_to(self, outcome: Outcome) -> None:
        """Add the jobs' changes to rows, and the ids of all new rows, to the run's `outcome`.

        The ids include those of rows that the test itself inserted.

        An id is the first column of a primary key. `outcome.ids` counts how many tables have each.
        """
        now = self._tables.read()
        inserted = {name: rows.keys() - self._before_jobs.get(name, {}).keys() for name, rows in now.items()}
        for name, rows in now.items():
            new_keys = rows.keys() - self.original.get(name, {}).keys()
            outcome.ids.update({key[0] for key in new_keys if isinstance(key, tuple)})
            change = Change(self._tables.tables[name], old=self._before_jobs.get(name, {}), now=rows)
            outcome.effects += self._build_table_effects(change, inserted)

    def _build_table_effects(self, change: Change, inserted: _KeysByTable) -> Iterator[Effect]:
        """Yield an effect for each row of one table that is new, changed or gone."""
        table, old, now = change
        for key, row in now.items():
            if key not in old:
                row_id = str(key[0]) if isinstance(key, tuple) and len(key) == 1 else ""
                yield Effect(table.name, "", self._get_inserted_fields(table, row, inserted), row_id=row_id)
            elif row.value != old[key].value:
                yield Effect(
                    table.name, _format_primary_key(table, key), self._get_updated_fields(table, old[key], row)
                )
        for key in old.keys() - now.keys():
            # Without a primary key, only its values say which row is gone.
            fields = {} if table.key else flat(self._tables.fields_of(table, old[key]))
            yield Effect(table.name, _format_primary_key(table, key), {"deleted": True, **fields})

    def _get_inserted_fields(self, table: Table, row: Row, inserted: _KeysByTable) -> Fields:
        """Return a new row's fields, with placeholders for the ids that the database generated.

        Those ids depend on the order of inserts.
        """
        fields = self._tables.fields_of(table, row)
        for column, parent in table.references:  # each foreign key's column, and the table it points to
            parent_id = fields.get(column)
            if isinstance(parent_id, int) and (parent_id,) in inserted.get(parent, ()):
                fields[column] = "a new row"
        for column in ("id", f"{table.name}_id"):
            if table.key == (column,) and isinstance(fields[column], int):
                fields[column] = "new"
        return flat(fields)

    def _get_updated_fields(self, table: Table, old: Row, new: Row) -> Fields:
        """Return a row's changed columns, plus all its timestamp columns.

        Otherwise `updated_at` would be left out whenever two writes fall within the same second.
        """
        old_fields = self._tables.fields_of(table, old)
        changed = {
            name: value
            for name, value in self._tables.fields_of(table, new).items()
            if value != old_fields.get(name) or _TIMESTAMP.match(str(value))
        }
        return flat(changed)


def _format_primary_key(table: Table, key: object) -> str:
    """Format a row's primary key as in "id=17", or return "" if the row has none."""
    if not isinstance(key, tuple):
        return ""
    return " ".join(f"{column}={value}" for column, value in zip(table.key, key, strict=False))
