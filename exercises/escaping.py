"""Makes untrusted text, such as a job's type or error, safe to print on a terminal.

Reports and every command use this module, so it imports nothing: an import would slow `jobkit --help`.
"""

MAX_CHARACTERS = 400


def escape_and_truncate(text: str, most: int = MAX_CHARACTERS) -> str:
    r"""Return a text as one visible line, with control characters escaped, and cut after `most` characters.

    Escape sequences could repaint the screen, and a line break could begin a line that looks like ours.

    >>> escape_and_truncate("All pass.\x1b[2J\n")
    'All pass.\\x1b[2J\\n'
    >>> escape_and_truncate("too long a text", most=8)
    'too long... (7 more characters)'
    """
    cut = text if len(text) <= most else f"{text[:most]}... ({len(text) - most} more characters)"
    if cut.isprintable():
        return cut
    return "".join(char if char.isprintable() else _escape_char(char) for char in cut)


def _escape_char(char: str) -> str:
    return char.encode("unicode_escape").decode()
