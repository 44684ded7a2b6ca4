"""Converts between a queue's options and the record of rules that a store keeps.

A record has a name for each rule that can change by itself, such as {"max_attempts": 1, "order": "strict"}. It
lacks the rules that no program has named, so those have their defaults.

A store can't keep code. For an option of the user's own class, the record has the class's name, as in
{"own_lifecycle": "Careful"}, and each program must pass the object itself.
"""

from collections.abc import Mapping
from dataclasses import fields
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
_RULES_OF_PART = {
    "own_policy": [field.name for field in fields(RetryPolicy)],
    "own_scheduler": ["order", "cycle", "quantum", "aging_millis"],
    "own_tenants": ["order", "quantum"],
    "own_limits": [field.name for field in fields(Limits)],
    "own_lifecycle": [],
    **{f"own_{name}": [name] for name in _WHOLE},
}
"""For each object that can be of the user's own class, the rules that hold its values."""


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
            is_own = _name_own_class(option) is not None  # such an object is used whole
            record |= limits if is_own else without_none(limits) or limits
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


def add_single_rules(changes: Record, rules: Record) -> Record:
    """Check the argument `rules` of `open_queue`, and add it to the changes that the other options make."""
    check_instance("rules", rules, Mapping)
    names = [name for name in DEFAULT_RECORD if not name.startswith("own_")]
    for name, value in rules.items():
        if name not in names:
            raise ValueError(f"rules: {name!a:.40} isn't a rule, expected one of {', '.join(names)}")
        if name in _WHOLE and value is not None:
            raise ValueError(f"rules: {name} has several fields, so pass it as the option {name}=")
    _check_own_parts_stay(without_none(changes), rules)
    return changes | dict(rules)


def apply_changes(record: Record, changes: Record) -> Record:
    """Return a record with these changes, or raise if the result isn't valid."""
    _check_own_parts_stay(record, changes)
    record = without_none(record | changes)
    rules = DEFAULT_RECORD | record

    # If only one of the two backoffs is passed, and they conflict, the other one gets the same value.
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


def _check_own_parts_stay(record: Record, changes: Record) -> None:
    """Reject a change to a single value of the user's own object, which only the user's code can build."""
    for key, names in _RULES_OF_PART.items():
        if key not in record or key in changes:
            continue
        for name in names:
            if name in changes and changes[name] != record.get(name):
                raise ValueError(
                    f"{name}: the queue's rules have {_describe_part(record, key)}, which is your own class; "
                    "change the value in the code that passes it to open_queue"
                )


def options_of(record: Record, own: QueueOptions) -> QueueOptions:
    """Return the options that a record describes.

    Objects of the user's classes come from `own`, the options that this program has passed. The kit's class
    stands in for one that is missing.
    """
    rules = DEFAULT_RECORD | record
    own_parts = {
        key: part
        for key, part in _list_parts(own.as_keywords()).items()
        if key in record and record[key] == _name_own_class(part)
    }

    def build(name: str, kit_class: Any, values: Record | None) -> Any:
        if values is None:
            return None
        standard = kit_class(**{field.name: values[field.name] for field in fields(kit_class)})
        return own_parts.get(f"own_{name}", standard)

    tenants = RoundRobin() if rules["quantum"] is None else DeficitRoundRobin(rules["quantum"])
    bands = WeightedBands(rules["cycle"], own_parts.get("own_tenants", tenants), rules["aging_millis"])
    return QueueOptions(
        policy=build("policy", RetryPolicy, rules),
        scheduler=own_parts.get("own_scheduler", StrictPriority() if rules["order"] == "strict" else bands),
        limits=build("limits", Limits, rules),
        lifecycle=own_parts.get("own_lifecycle", Lifecycle),
        **{name: build(name, kit_class, rules[name]) for name, kit_class in _WHOLE.items()},
        **{name: rules[name] for name in _NUMBERS},
    )


def list_missing_classes(record: Record, own: QueueOptions) -> list[str]:
    """Return the user's classes in a record that `own` lacks, or has with different values."""
    stored = DEFAULT_RECORD | record
    passed = DEFAULT_RECORD | without_none(record_of(own.as_keywords()))
    return [
        _describe_part(record, key)
        for key, names in _RULES_OF_PART.items()
        if key in record and any(stored[name] != passed[name] for name in (key, *names))
    ]


def _describe_part(record: Record, key: str) -> str:
    return f"{key.removeprefix('own_')}={record[key]}"
