"""Names that a release offered and that have changed since. Saved tests use them; nothing in the kit does.

Importing this module adds the old names to `scenario`, `Scenario` and `World`. The package's `__init__` does
that.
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

_scenario_init: Any = Scenario.__init__
_work_millis_of = World.work_millis_of


@wraps(_scenario_init)
def _init_with_rules(self: Scenario, *args: Any, rules: ScenarioOptions | None = None, **fields: Any) -> None:
    # `replace(scenario, rules=...)` passes the old options as well, so the rules must win.
    _scenario_init(self, *args, **(fields if rules is None else fields | {"options": rules}))


@wraps(_work_millis_of)
def _work_millis_of_lease(self: World, type: str | Lease = "", *, lease: Lease | None = None) -> int | None:
    # A release took a lease here, by position or by name, where the method now takes a job type.
    given = lease or type
    return _work_millis_of(self, given if isinstance(given, str) else given.type)


for _owner, _name, _value in (
    (scenario, "Rules", Rules),
    (Scenario, "__init__", _init_with_rules),
    (Scenario, "rules", property(lambda self: self.options)),
    (World, "settle", World.catch_up),
    (World, "work_millis_of", _work_millis_of_lease),
):
    setattr(_owner, _name, _value)
# The old name of the module `tokens`.
sys.modules["jobqueue.simulation.flawed.races"] = tokens
