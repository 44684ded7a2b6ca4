"""Code blocks, taken from a page of the manual or from a lesson as a reader would copy them."""

import doctest

from markdown_it import MarkdownIt

from tests.project.readme_blocks import ROOT


def page(name):
    return (ROOT / name).read_text(encoding="utf-8")


def blocks_in(text):
    """Return the language and the code of each block, fenced or indented."""
    return [(one.info, one.content) for one in MarkdownIt().parse(text) if one.type in {"fence", "code_block"}]


def printed(text, words):
    """Return the one block that has these words."""
    (code,) = (code for _, code in blocks_in(text) if words in code)
    return code


def run_examples(path):
    """Run a page's `pycon` blocks as one session; return the results and the names that it defined."""
    text = path.read_text(encoding="utf-8").replace("\n```\n", "\n\n")
    session = doctest.DocTestParser().get_doctest(text, {}, path.name, str(path), 0)
    return doctest.DocTestRunner(optionflags=doctest.ELLIPSIS).run(session, clear_globs=False), session.globs
