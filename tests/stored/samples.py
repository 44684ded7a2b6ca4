"""The samples of what each release stored. Each release wrote its own files in kept/, and none is edited."""

from pathlib import Path

KEPT = Path(__file__).parent / "kept"
