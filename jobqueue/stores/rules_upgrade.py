"""The step of the migration to version 10 that gives a store its first rules.

Until version 9, each program had its own rules. The store kept only the workers' aging, and in
`jobs.lease_policy` the retry policy and jitter of each job's latest lease, such as [5, 1000, 60000, "full", 7].
"""

import json

from jobqueue.ids import id_of, token_of
from jobqueue.stores.database import Database

_POLICY_FIELDS = ("max_attempts", "base_backoff_millis", "max_backoff_millis")
_DEFAULT_POLICY_OF_VERSION_9 = [5, 1000, 60_000]

_NEWEST_POLICY = """
    SELECT lease_policy FROM jobs WHERE lease_policy IS NOT NULL ORDER BY started_at DESC, number DESC LIMIT 1
"""
# A running job is due at its lease's end, and the index of due jobs leaves out the finished ones.
_RUNNING = """
    SELECT number, generation, attempts, lease_policy FROM jobs
    WHERE due_at IS NOT NULL AND status = 'RUNNING' AND lease_policy IS NOT NULL
"""


def save_first_rules(database: Database) -> None:
    """Save the rules that the workers had, and the tokens of the leases that are their jobs' last attempts."""
    ((aging_millis,),) = database.read("SELECT aging_millis FROM totals", {})
    rules = {} if aging_millis is None else {"aging_millis": aging_millis}
    for (text,) in database.read(_NEWEST_POLICY, {}):
        values = json.loads(text)
        policy, jitter = values[:3], values[3:]
        if policy != _DEFAULT_POLICY_OF_VERSION_9:
            rules |= dict(zip(_POLICY_FIELDS, policy, strict=True))
        if jitter:
            rules["jitter"] = dict(zip(("kind", "seed"), jitter, strict=True))

    # The store's rules can allow more attempts than these jobs were promised.
    last_leases = []
    for number, generation, attempts, text in database.read(_RUNNING, {}):
        max_attempts, *_ = json.loads(text)
        if attempts >= max_attempts:
            last_leases.append(token_of(id_of(number), generation))

    database.write(
        "UPDATE totals SET rules = :rules, last_leases = :last_leases",
        {"rules": json.dumps(rules, sort_keys=True), "last_leases": json.dumps(last_leases)},
    )
