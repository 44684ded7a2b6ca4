"""Rewrites a starter's instructions for a notebook, where the task is above the cell and a run checks it."""

import re

# A sentence, other than the first, that names the task's file, such as newest_wins.md.
_WHERE_THE_RULES_ARE = re.compile(r"(?:(?<=\. )|(?<=\.\n\n))[A-Z][^.\n]*\b\w+_\w+\.md[^.\n]*\.")
_COMMAND = re.compile(r" +jobkit check \w+\.?")


def for_a_cell(starter: str, checking_cell: str = "this cell") -> str:
    """Reword an exercise's starter code for a notebook cell, where there is no task file or `jobkit check`.

    >>> for_a_cell("Your answer. Rules: newest_wins.md, beside this file. Then: jobkit check newest_wins")
    'Your answer. The rules are in the task. Then: run this cell.'
    """
    text = _WHERE_THE_RULES_ARE.sub("The rules are in the task.", starter, count=1)
    return _COMMAND.sub(f" run {checking_cell}.", text, count=1)
