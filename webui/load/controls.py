"""The load lab's switches and sliders, and the conversion between a run's settings and its URL query."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from itertools import chain
from typing import Any
from urllib.parse import urlencode

from jobqueue.simulation.load import PRESETS, LoadSettings
from jobqueue.simulation.load.settings import BOUNDS, DEADLINE_MILLIS


@dataclass(frozen=True, slots=True)
class Control:
    """One setting on the page, shown as a slider if it has bounds and otherwise as a switch.

    Args:
        name: the field of `LoadSettings`, and its name in an address.
        label: what the page calls it.
        note: a slider's unit, or what a switch does.
    """

    name: str
    label: str
    note: str = ""

    @property
    def bounds(self) -> range | None:
        """The values that a slider allows, or None for a switch."""
        return BOUNDS.get(self.name)

    @property
    def display_divisor(self) -> int:
        """The number to divide a value by for display, so that milliseconds are shown as seconds."""
        return 1000 if self.name.endswith("_millis") else 1

    def format_value(self, settings: LoadSettings) -> str:
        """Return this control's value in `settings` as display text, such as "on" or "2 s"."""
        value = getattr(settings, self.name)
        if self.bounds is None:
            return "on" if value else "off"
        return f"{value / self.display_divisor:g}{self.note}"

    def parse(self, text: str) -> int | bool:
        """Parse this control's value from a URL parameter. Raise `ValueError` if it isn't allowed."""
        if bounds := self.bounds:
            if text in map(str, bounds):
                return int(text)
            expected = f"{bounds[0]}, {bounds[1]} and so on up to {bounds[-1]}"
        else:
            if text in {"0", "1"}:
                return text == "1"
            expected = "0 or 1"
        raise ValueError(f"The URL sets {self.name} to {text[:20]!r}, but the allowed values are {expected}.")


SWITCHES = (
    Control("jitter", "Jitter", "Spread retries at random"),
    Control("budget", "Retry budget", "About 1 retry per 5 new jobs"),
    Control("deadline", "Deadline", f"Give up {DEADLINE_MILLIS // 1000} s after submit"),
    Control("turns", "Tenants take turns", "bo and acme alternate"),
)
SLIDERS = {
    "The load": (
        Control("arrivals", "Arrivals", "/s"),
        Control("workers", "Workers"),
        Control("work_millis", "Work per job", " s"),
        Control("outage_millis", "Outage", " s"),
    ),
    "Retries": (Control("attempts", "Attempts"), Control("backoff_millis", "Backoff", " s, doubling")),
}
CONTROLS = (*SWITCHES, *chain.from_iterable(SLIDERS.values()))


def parse_load_settings(preset: str, query: Mapping[str, str]) -> LoadSettings:
    """Return a preset's settings with a URL query's overrides. Raise `ValueError` for an invalid value."""
    changes: dict[str, Any] = {
        control.name: control.parse(query[control.name]) for control in CONTROLS if control.name in query
    }
    return replace(PRESETS[preset].settings, **changes)


def list_differing_controls(settings: LoadSettings, other: LoadSettings) -> list[Control]:
    """Return the controls whose values differ between two sets of settings."""
    return [control for control in CONTROLS if getattr(settings, control.name) != getattr(other, control.name)]


def build_run_query(preset: str, settings: LoadSettings) -> str:
    """Return the URL query that names a preset and the settings that differ from it."""
    changed = list_differing_controls(settings, PRESETS[preset].settings)
    values = {control.name: int(getattr(settings, control.name)) for control in changed}
    return urlencode({"preset": preset} | values)
