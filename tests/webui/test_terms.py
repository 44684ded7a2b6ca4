"""A term's first use in a lesson: a link to the glossary on its page, and a tooltip in the learner's copy."""

import json

import pytest

from exercises.course import IDEAS
from exercises.course.glossary import TERMS
from tests.webui.lesson_copies import update_copies
from tests.webui.pages import Parsed
from webui.jupyter.copies import HASHES_FILE, NOTEBOOKS, copy_lessons
from webui.jupyter.terms import mark_glossary_terms

pytestmark = pytest.mark.slow


def marked(*texts, lesson="leases_and_expiry", task_at=None):
    cells = [
        {"cell_type": "markdown", "metadata": {"task": "try it"} if index == task_at else {}, "source": text}
        for index, text in enumerate(texts)
    ]
    done = mark_glossary_terms(cells, lesson, lambda term, spelling: f"<{term}|{spelling}>")
    return ["".join(cell["source"]) for cell in done]


def test_only_the_first_use_is_marked():
    assert marked("**Leases** end. A lease, a dead\nletter.", "The lease starves.") == [
        "**<lease|Leases>** end. A lease, a <dead letter|dead\nletter>.",
        "The lease <starvation|starves>.",
    ]


@pytest.mark.parametrize(
    "text",
    [
        "## A lease",
        "`lease` and lease_millis",
        "```\nlease\n```",
        "    lease = 1",
        "[a lease](02.ipynb)",
        "<details><summary>Solution</summary>\n\nA lease.\n\n</details>",
        '<span class="jupyter">Drag the lease.</span>',
        '<span class="jupyter by-hand">Run the lease.</span>',
        "Prepare for a job interview.",
        "Run the check, and release the lock of a token bucket.",
    ],
)
def test_code_headings_hidden_text_and_other_meanings_are_left_alone(text):
    assert marked(text, "A lease.") == [text, "A <lease|lease>."]


def test_the_main_text_goes_before_an_optional_task():
    assert marked("A lease, a token.", "A lease.", task_at=0) == [
        "A lease, a <token|token>.",
        "A <lease|lease>.",
    ]


@pytest.mark.parametrize("idea", IDEAS.values(), ids=list(IDEAS))
def test_a_lessons_page_links_to_each_term_that_it_is_said_to_teach(client, idea):
    links = [a for a in Parsed(client.get(f"/lessons/{idea.lesson}").text).all("a") if "title" in a]
    found = [(a["href"], a["title"]) for a in links if "glossary#" in a["href"]]
    entries = {
        (f"/manual/docs/glossary#{name.replace(' ', '-')}", term.meaning.replace("`", "")): term.lesson
        for name, term in TERMS.items()
    }
    assert len(found) == len(set(found)) > 0
    assert {entry for entry, lesson in entries.items() if lesson == idea.lesson} <= set(found) <= set(entries)


def test_the_glossary_has_each_terms_anchor(client):
    anchors = {heading["id"] for heading in Parsed(client.get("/manual/docs/glossary").text).all("h3")}
    assert anchors == {name.replace(" ", "-") for name in TERMS}


def test_a_copy_differs_from_its_lesson_only_by_tooltips(tmp_path):
    copy_lessons(tmp_path)
    name = f"{IDEAS['zombies_and_fencing'].notebook}.ipynb"
    copy, original = (json.loads((folder / name).read_bytes())["cells"] for folder in (tmp_path, NOTEBOOKS))
    tooltip = f'<abbr title="{TERMS["zombie"].meaning}">'
    assert sum("".join(cell["source"]).count(tooltip) for cell in copy) == 1
    assert [{**cell, "source": ""} for cell in copy] == [{**cell, "source": ""} for cell in original]
    (tmp_path / HASHES_FILE).unlink()  # so each copy's text is compared with its lesson's
    assert update_copies(tmp_path) == []
