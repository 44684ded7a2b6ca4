"""Keeps names working that a release offered and that have changed since.

Saved tests use these names, but nothing in the kit does.

    Rules                          is now  ScenarioOptions
    Scenario(rules=...), .rules    is now  Scenario(options=...), .options
    World.settle()                 is now  World.catch_up()
    World.work_millis_of(lease)    is now  World.work_millis_of(type)
    flawed.races                   is now  flawed.tokens

Importing this module patches the old forms in, which keeps them out of the code that learners read. The
package's `__init__` imports it, and `tests/released` checks that none is missing.
"""

import sys
from functools import wraps
from typing import Any

from jobqueue.model import Lease
from jobqueue.simulation import scenario
from jobqueue.simulation.flawed import tokens
from jobqueue.simulation.scenario import Scenario, ScenarioOptions
from jobqueue.simulation.world import World

Rules = ScenarioOptions

# The current methods, which the wrappers below replace and call.
_scenario_init: Any = Scenario.__init__
_work_millis_of = World.work_millis_of


@wraps(_scenario_init)
def _init_accepting_rules_keyword(
    self: Scenario, *args: Any, rules: ScenarioOptions | None = None, **fields: Any
) -> None:
    # `replace(scenario, rules=...)` passes the old options as well, so `rules` must take precedence.
    if rules is not None:
        fields["options"] = rules
    _scenario_init(self, *args, **fields)


@wraps(_work_millis_of)
def _get_work_millis_by_lease_or_type(
    self: World, type: str | Lease = "", *, lease: Lease | None = None
) -> int | None:
    # A release took a lease here, by position or by name, where the method now takes a job type.
    given = lease or type
    return _work_millis_of(self, given if isinstance(given, str) else given.type)


def _set_legacy_attribute(owner: object, name: str, value: object) -> None:
    """Set a legacy attribute with `setattr`, so that mypy rejects any use of it in jobkit's own code."""
    setattr(owner, name, value)


_set_legacy_attribute(scenario, "Rules", Rules)
_set_legacy_attribute(Scenario, "__init__", _init_accepting_rules_keyword)
_set_legacy_attribute(Scenario, "rules", property(lambda self: self.options))
_set_legacy_attribute(World, "settle", World.catch_up)
_set_legacy_attribute(World, "work_millis_of", _get_work_millis_by_lease_or_type)

# The old name of the module `tokens`.
sys.modules["jobqueue.simulation.flawed.races"] = tokens
