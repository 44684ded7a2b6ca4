"""The manual's examples, for the tests that run them."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]

collect_ignore = ["auto/project"]  # auto/test_libraries.py runs it in processes of its own


@pytest.fixture
def manual(tmp_path):
    """Save the manual's examples under the names in their first lines, and return its text."""
    text = (ROOT / "docs/crash-test.md").read_text(encoding="utf-8")
    for code in re.findall(r"```python\n(.*?)```", text, re.DOTALL):
        (tmp_path / code.split()[1]).parent.mkdir(exist_ok=True)
        (tmp_path / code.split()[1]).write_text(code, encoding="utf-8")
    return text
