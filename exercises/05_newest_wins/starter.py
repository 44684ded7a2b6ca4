"""newest_wins: your answer. The rules are in newest_wins.md.

Write the job task by task, in place of the NotImplementedError. After each task:  jobkit check newest_wins
"""

from typing import Any


def sync_contact(change: Any, crm: Any) -> None:
    """Copy a change to the CRM, unless the CRM has a newer one.

    Args:
        change: has `contact`, `version`, `email` and `deleted`.
        crm: `crm.get(contact)` returns a record with `email`, `version` and `etag`.
            `crm.put(contact, email, version, if_match=None)` returns whether it wrote.
            `crm.delete(contact)` forgets a contact.
    """
    raise NotImplementedError("newest_wins, task 1: write the change")
