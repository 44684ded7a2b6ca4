"""With `auto`: turns a run's calls to the test's own fakes into effects, to compare with a run without faults.

A call that changed its fake becomes `Effect("bank.charge", "", {"call": "bank.charge(17)"})`. Of the calls with
one idempotency key only the first counts. If the test has assertions, those judge its fakes instead, and only
the keys are checked here. auto/runner.py calls `effects_on_fakes` after each run.
"""

from jobqueue.testing.auto.keys import FirstUses, warn_of_possible_reuse
from jobqueue.testing.outside.effects import Effect
from jobqueue.testing.outside.ignoring import matches_ignore
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import Line
from jobqueue.testing.verdict.fakes import calls_to_fakes


def effects_on_fakes(testbed: Testbed, *, asserts: bool) -> list[Effect]:
    """Return the effects of a run's calls to the test's fakes.

    If `asserts` is true, the test has its own assertions, and the list is empty.
    """
    first_uses = FirstUses()
    effects: dict[object, Effect] = {}  # calls with the same dict key count as one effect
    for call in _list_writing_calls(calls_to_fakes(testbed)):
        if asserts:
            testbed.findings.note(f"Calls to {call.name} are checked only by your own assertions.")
        elif call.key:
            testbed.findings.note(f"The test assumes that {call.name} honors its idempotency key.")

        key_is_credential = _report_key_reuse(testbed, call, first_uses, asserts=asserts)
        effect = Effect(call.name, "", {"call": call.words})
        if call.doubtful_key_name and not call.changed:
            # Only a guess says that this call changes anything. If it's repeated, fakes.py warns.
            effects[call.name] = Effect(call.name, "", {})
        elif call.key:
            identity = call.words if key_is_credential else call.key
            effects.setdefault((call.name, identity), effect)
        else:
            effects[call] = effect
    return [] if asserts else list(effects.values())


def _list_writing_calls(calls: list[Line]) -> list[Line]:
    """Return the calls that changed a fake.

    For a fake that no call changed, the calls with an idempotency key are included instead.
    """
    changed_fakes = {call.fake for call in calls if call.changed}
    return [call for call in calls if call.changed or (call.key and call.fake not in changed_fakes)]


def _report_key_reuse(testbed: Testbed, call: Line, first_uses: FirstUses, *, asserts: bool) -> bool:
    """Warn, or mark the run as unsafe, if a call has the idempotency key of a different call.

    Returns:
        Whether the value seems to be a credential rather than a key, so that the call still counts by itself.
    """
    if not call.key or matches_ignore(testbed.findings.ignore, call.name):
        return False
    conflict = first_uses.conflict(call.name, call.key, call.words, f"{call.words} ({call.where})")
    if not conflict:
        return False
    if call.doubtful_key_name:
        return warn_of_possible_reuse(testbed, call.name, call.doubtful_key_name, conflict)
    if asserts:
        testbed.findings.warn(conflict, about=call.name)
    else:
        testbed.mark_unsafe(conflict)
    return False
