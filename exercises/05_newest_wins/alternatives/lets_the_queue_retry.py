"""A right answer without a loop: after a conflict it raises, and the queue runs it again."""

from typing import Any


class ConflictError(Exception):
    """Another worker wrote between the read and the write."""


def sync_contact(change: Any, crm: Any) -> None:
    """Copy a change to the CRM, unless the CRM has a newer one."""
    _, version, etag = crm.get(change.contact)
    fields = {"email": change.email, "version": change.version, "if_match": etag}
    if change.deleted:
        fields["email"] = None
    if version < change.version and not crm.put(change.contact, **fields):
        raise ConflictError(change.contact)
