"""The list of what a release offers."""

import pytest

from tests.released import copies, inventory, offers

pytestmark = pytest.mark.slow


def test_a_new_module_is_frozen_only_with_a_public_name(tmp_path):
    offered = tmp_path / "tests/released/offered.txt"
    offered.parent.mkdir(parents=True)
    offered.write_text(offers.as_text({"earlier": ["module webui.old"]}))
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/page.md").write_text("Call `board(queue)`.")
    names = ["name webui.jupyter:board queue", "name webui.own.peek:peek", "name exercises.examples:Crm"]

    frozen = inventory.modules(inventory.public(names, tmp_path), tmp_path)

    assert frozen == {"module webui.old", "module webui.jupyter", "module exercises.examples"}


def test_a_line_is_stored_once_and_a_release_changes_only_its_differences():
    inventories = {"a": ["back", "gone", "kept"], "b": ["kept"], "c": ["back", "kept", "new"]}
    text = offers.as_text(inventories)
    assert text == "a b c\nback\ta..a c..\ngone\ta..a\nkept\ta..\nnew\tc..\n"
    assert offers.parse(text) == inventories
    assert offers.as_text(inventories | {"d": inventories["c"]}) == text.replace("a b c", "a b c d")


def test_an_unchanged_lesson_is_stored_once():
    versions = []
    for release, cells in ("a", ["x = 1", "x"]), ("b", ["x = 2"]), ("c", ["x = 1", "x"]):
        copies.add(versions, release, "00_start", cells)
    assert versions == [("00_start", ["a", "c"], ["x = 1", "x"]), ("00_start", ["b"], ["x = 2"])]
    assert copies.parse(copies.as_text(versions)) == versions
