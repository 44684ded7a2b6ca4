"""A right answer that ignores what a write returns, and reads until the CRM is up to date."""

from typing import Any


def sync_contact(change: Any, crm: Any) -> None:
    """Copy a change to the CRM, unless the CRM has a newer one."""
    name, wanted = change.contact, change.version
    while (seen := crm.get(name)).version < wanted:
        if change.deleted:
            crm.put(name, None, wanted, seen.etag)
        else:
            crm.put(name, change.email, wanted, seen.etag)
