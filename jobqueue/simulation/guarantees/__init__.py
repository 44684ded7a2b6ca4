"""Checks a queue against its guarantees, from its events alone.

invariants.py   each guarantee, as a function of the ledger and the next event
fairness.py     the guarantees about which job is next
ledger.py       each job as the events describe it so far
checker.py      `GuaranteeChecker`: follows one queue and records the violations
"""
