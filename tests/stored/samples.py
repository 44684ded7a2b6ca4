"""The samples of what each release stored. Each release wrote its own files in kept/, and none is edited."""

import json
from pathlib import Path

KEPT = Path(__file__).parent / "kept"
SIMULATIONS = json.loads((KEPT / "2553f9fd" / "simulations.json").read_text(encoding="utf-8"))
