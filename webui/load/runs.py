"""The load lab's runs: computed in another process, or for the presets read from a file."""

import json
from dataclasses import asdict
from functools import cache
from pathlib import Path
from typing import Any

from jobqueue.simulation.load import PRESETS, LoadRun, LoadSettings, Sample, simulate
from webui.serving.background import capture_module_output

RECORDED = Path(__file__).with_name("presets.json")
"""The presets' samples, so that a first visit waits for nothing. A test compares them with fresh runs."""

_TIMEOUT_SECONDS = 120


def simulate_in_subprocess(settings: LoadSettings) -> LoadRun:
    """Simulate a run in another process."""
    printed = capture_module_output(
        "jobqueue.simulation.load", json.dumps(asdict(settings)), seconds=_TIMEOUT_SECONDS
    )
    return _build_run(settings, json.loads(printed))


def generate_presets_json() -> str:
    """Simulate every preset, and return the JSON text that presets.json must contain."""
    lines = [
        f'"{name}": {json.dumps(simulate(preset.settings).samples, separators=(",", ":"))}'
        for name, preset in PRESETS.items()
    ]
    return "{\n" + ",\n".join(lines) + "\n}\n"


def find_preset_run(settings: LoadSettings) -> LoadRun | None:
    """Return the recorded run for these settings if they are a preset's, else None."""
    return _load_preset_runs().get(settings)


@cache
def _load_preset_runs() -> dict[LoadSettings, LoadRun]:
    rows = json.loads(RECORDED.read_text(encoding="utf-8"))
    return {preset.settings: _build_run(preset.settings, rows[name]) for name, preset in PRESETS.items()}


def _build_run(settings: LoadSettings, rows: list[Any]) -> LoadRun:
    return LoadRun(settings, tuple(Sample(*row) for row in rows))
