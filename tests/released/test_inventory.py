"""The list of what a release offers."""

import pytest

from tests.released import inventory

pytestmark = pytest.mark.slow


def test_a_new_module_is_frozen_only_with_a_public_name(tmp_path):
    offered = tmp_path / "tests/released/offered"
    offered.mkdir(parents=True)
    (offered / "earlier.txt").write_text("module webui.old\n")
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/page.md").write_text("Call `board(queue)`.")
    names = ["name webui.jupyter:board queue", "name webui.own.peek:peek", "name exercises.examples:Crm"]

    frozen = inventory.modules(inventory.public(names, tmp_path), tmp_path)

    assert frozen == {"module webui.old", "module webui.jupyter", "module exercises.examples"}
