"""One right answer: compare the versions, and write only if the record is still the one compared."""

from typing import Any


def sync_contact(change: Any, crm: Any) -> None:
    """Copy a change to the CRM, unless the CRM has a newer one."""
    while not _try_to_sync(change, crm):
        continue  # another worker wrote in between, and its change can be older or newer


def _try_to_sync(change: Any, crm: Any) -> bool:
    """Return whether the CRM now has this change or a newer one."""
    record = crm.get(change.contact)
    if record.version >= change.version:
        return True
    # A deleted contact keeps its record, a tombstone: its version keeps older changes out.
    email = None if change.deleted else change.email
    return crm.put(change.contact, email, change.version, if_match=record.etag)
