"""Converts between a queue's options and the record of rules that a store keeps.

A record has a name for each rule that can change by itself, such as {"max_attempts": 1, "order": "strict"}. It
lacks the rules that no program has named, so those follow today's defaults.

A store can't keep code. For an option of the user's own class, the record has the class's name, as in
{"own_lifecycle": "Careful"}, and each program must bring the class.
"""

from collections.abc import Mapping
from dataclasses import fields, is_dataclass
from typing import Any

from jobqueue.arguments import check_instance, check_integer
from jobqueue.lifecycle import Lifecycle
from jobqueue.options import DEFAULT_KEY_LIFE_MILLIS, QueueOptions
from jobqueue.retry import Jitter, RetryBudget, RetryPolicy
from jobqueue.scheduling import (
    DeficitRoundRobin,
    DispatchLimit,
    Limits,
    RoundRobin,
    StrictPriority,
    WeightedBands,
)

Record = dict[str, Any]
"""Rules by name. Among changes, None removes a rule."""

DEFAULTS = QueueOptions(
    policy=RetryPolicy(20, 1000, 600_000),  # the last attempt starts 107 minutes after the first
    scheduler=WeightedBands(),
    limits=Limits(),
    jitter=None,
    retry_budget=None,
    dispatch_limit=None,
    max_run_millis=None,
    keep_finished=None,
    key_life_millis=DEFAULT_KEY_LIFE_MILLIS,
    lifecycle=Lifecycle,
)

_NUMBERS = ("max_run_millis", "keep_finished", "key_life_millis")
_WHOLE = {"jitter": Jitter, "retry_budget": RetryBudget, "dispatch_limit": DispatchLimit}
"""The options that are one rule each, with all their fields."""
_KIT_CLASSES = {
    *(RetryPolicy, Limits, Lifecycle, *_WHOLE.values()),
    *(StrictPriority, WeightedBands, RoundRobin, DeficitRoundRobin),
}


def record_of(named: Mapping[str, Any]) -> Record:
    """Return the changes that these options of `open_queue` make to a record."""
    record: Record = {}
    for name, option in named.items():
        if name == "policy":
            record |= _get_fields(option, RetryPolicy)
        elif name == "scheduler":
            record |= _record_of_scheduler(option)
        elif name == "limits":
            # A producer's limits must not erase a worker's, but `Limits()` removes them all.
            limits = _get_fields(option, Limits)
            record |= without_none(limits) or limits
        elif name in _WHOLE:
            record[name] = None if option is None else _get_fields(option, _WHOLE[name])
        elif name in _NUMBERS:
            record[name] = option
    return record | {key: _name_own_class(part) for key, part in _list_parts(named).items()}


def _record_of_scheduler(scheduler: StrictPriority | WeightedBands) -> Record:
    if isinstance(scheduler, StrictPriority):
        return {"order": "strict", "cycle": None, "quantum": None, "aging_millis": None}
    quantum = scheduler.tenants.quantum if isinstance(scheduler.tenants, DeficitRoundRobin) else None
    return {
        "order": "fair",
        "cycle": scheduler.cycle,
        "quantum": quantum,
        "aging_millis": scheduler.aging_millis,
    }


def _list_parts(options: Mapping[str, Any]) -> Record:
    """Return the objects that can be of the user's own class, by the record's key for that class."""
    parts = {f"own_{name}": option for name, option in options.items() if name not in _NUMBERS}
    if "scheduler" in options:
        parts["own_tenants"] = getattr(options["scheduler"], "tenants", None)
    return parts


def _name_own_class(part: object) -> str | None:
    """Return the name of a user's class without its module, which can be `__main__` in one program."""
    part_class = part if isinstance(part, type) else type(part)
    return None if part is None or part_class in _KIT_CLASSES else part_class.__name__


def _get_fields(option: object, kit_class: Any) -> Record:
    return {field.name: getattr(option, field.name) for field in fields(kit_class)}


def without_none(record: Record) -> Record:
    """Return only the rules that have a value."""
    return {name: value for name, value in record.items() if value is not None}


DEFAULT_RECORD = record_of(DEFAULTS.as_keywords())


def check_single_rules(rules: Record) -> Record:
    """Return the argument `rules` of `open_queue`, unless it has something other than a single rule."""
    check_instance("rules", rules, Mapping)
    names = [name for name in DEFAULT_RECORD if not name.startswith("own_")]
    for name, value in rules.items():
        if name not in names:
            raise ValueError(f"rules: {name!a:.40} isn't a rule, expected one of {', '.join(names)}")
        if name in _WHOLE and value is not None:
            raise ValueError(f"rules: {name} has several fields, so pass it as the option {name}=")
    return dict(rules)


def apply_changes(record: Record, changes: Record) -> Record:
    """Return a record with these changes, or raise if the result isn't valid."""
    _check_own_scheduler_stays(record, changes)
    record = without_none(record | changes)
    rules = DEFAULT_RECORD | record

    # If only one of the two backoffs is named, the other one gives way.
    base = check_integer("base_backoff_millis", rules["base_backoff_millis"], low=0)
    cap = check_integer("max_backoff_millis", rules["max_backoff_millis"], low=0)
    if base > cap and changes.get("max_backoff_millis") is None:
        record["max_backoff_millis"] = base
    elif base > cap and changes.get("base_backoff_millis") is None:
        record["base_backoff_millis"] = cap

    if rules["order"] not in ("fair", "strict"):
        raise ValueError(f"order: {rules['order']!a:.40} is unknown, expected 'fair' or 'strict'")
    for name in ("aging_millis", "cycle", "quantum"):
        if rules["order"] == "strict" and changes.get(name) is not None:
            raise ValueError(
                f"{name}: it needs fair order, but the queue's order is strict; also set the order to fair"
            )
    options_of(record, DEFAULTS)  # which checks the other values
    return record


def _check_own_scheduler_stays(record: Record, changes: Record) -> None:
    """Reject a single rule that would replace the user's own scheduler, or its order of tenants."""
    own_class = record.get("own_scheduler") or record.get("own_tenants")
    if own_class is None or "own_scheduler" in changes:
        return
    for name in ("order", "quantum"):
        if name in changes and changes[name] != record.get(name):
            raise ValueError(
                f"{name}: the queue's scheduler uses the class {own_class}; pass scheduler= instead"
            )


def options_of(record: Record, own: QueueOptions) -> QueueOptions:
    """Return the options that a record describes.

    The user's classes come from `own`, the options that this program has passed. The kit's class stands in for
    one that is missing.
    """
    rules = DEFAULT_RECORD | record
    own_parts = _list_parts(own.as_keywords())

    def choose(name: str, standard: Any) -> Any:
        part = own_parts[f"own_{name}"]
        stored_name = rules[f"own_{name}"]
        if stored_name is None or stored_name != _name_own_class(part):
            return standard
        return _with_fields_of(standard, part)

    def build(name: str, kit_class: Any, values: Record | None) -> Any:
        if values is None:
            return None
        return choose(name, kit_class(**{field.name: values[field.name] for field in fields(kit_class)}))

    tenants = RoundRobin() if rules["quantum"] is None else DeficitRoundRobin(rules["quantum"])
    bands = WeightedBands(rules["cycle"], choose("tenants", tenants), rules["aging_millis"])
    return QueueOptions(
        policy=build("policy", RetryPolicy, rules),
        scheduler=choose("scheduler", StrictPriority() if rules["order"] == "strict" else bands),
        limits=build("limits", Limits, rules),
        lifecycle=choose("lifecycle", Lifecycle),
        **{name: build(name, kit_class, rules[name]) for name, kit_class in _WHOLE.items()},
        **{name: rules[name] for name in _NUMBERS},
    )


def _with_fields_of(standard: Any, part: Any) -> Any:
    """Return an object of the user's class with the stored values, which another program can have changed."""
    has_fields = is_dataclass(standard) and isinstance(part, type(standard))
    if not has_fields or _get_fields(part, type(standard)) == _get_fields(standard, type(standard)):
        return part
    # Not `replace`, since the class can have its own `__init__`. And `copy` would keep only the fields.
    state: Any = object.__getstate__(part)
    attributes, slots = state
    changed = object.__new__(type(part))
    for name, value in ((attributes or {}) | slots | _get_fields(standard, type(standard))).items():
        object.__setattr__(changed, name, value)
    return changed


def list_missing_classes(record: Record, own: QueueOptions) -> list[str]:
    """Return the user's classes that a record names and `own` lacks, such as "lifecycle=Careful"."""
    return [
        f"{key.removeprefix('own_')}={record[key]}"
        for key, part in _list_parts(own.as_keywords()).items()
        if key in record and record[key] != _name_own_class(part)
    ]
