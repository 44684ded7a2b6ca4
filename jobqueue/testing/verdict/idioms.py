"""The code for each fix in Django and in SQLAlchemy, so that advice can name the call that the user needs."""

from typing import NamedTuple

from jobqueue.testing.story import Line
from jobqueue.testing.tags import Tag


class Idioms(NamedTuple):
    """The code snippets that advice suggests for one ORM.

    Attributes:
        add: lets the database add to a column.
        lock: locks the rows that it reads.
        own_columns: writes only some columns of a row.
        insert_once: inserts a row unless it exists.
        after_commit: does something once the transaction has committed.
    """

    add: str
    lock: str
    own_columns: str
    insert_once: str
    after_commit: str


IDIOMS = {
    Tag.DJANGO: Idioms(
        add="update(column=F('column') + n)",
        lock="select_for_update() inside transaction.atomic()",
        own_columns="save(update_fields=[...])",
        insert_once="get_or_create",
        after_commit="transaction.on_commit",
    ),
    Tag.SQLALCHEMY: Idioms(
        add="values(column=Model.column + n)",
        lock="with_for_update()",
        own_columns="an UPDATE of those columns",
        insert_once="on_conflict_do_nothing()",
        after_commit="a call after session.commit()",
    ),
}


def idioms_of(step: Line) -> Idioms:
    """Return the code snippets to suggest for the ORM, Django or SQLAlchemy, that ran a step."""
    return IDIOMS[Tag.DJANGO if Tag.DJANGO in step.tags else Tag.SQLALCHEMY]
