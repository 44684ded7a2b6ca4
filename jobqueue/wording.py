"""Helpers for the kit's messages: shared phrases, small formats, and hiding passwords, even in a bad URL."""

import re
from collections.abc import Callable, Sequence
from typing import Any

# Other modules recognize a message by these words.
IT_IS_NEXT = "it is next"  # what `why_not` returns when nothing holds a job back
DUE_IN = "due in "  # how `why_not` starts for a job whose run_at is in the future
WORKS_ON = "works on "  # how the line starts that `jobkit worker` prints when it's ready
NO_HANDLER_FOR = "no handler for its type "  # in its line on a job that it can't run
PAYLOAD_ADVICE = "pass a corrected payload, or unchanged=True to retry it as it is"
DEADLINE_ADVICE = "pass a later deadline"

_SCHEME = re.compile(r"[A-Za-z][A-Za-z0-9+]*:/*")  # such as "postgresql://" or "memory:"
_BEFORE_HOST = re.compile(
    r"""
    (://[^\s:/@]*:) .* @     # in a URL, from the user's name to the last @, since a password can contain one
    | (\w:) [^\s/\\]\S* @   # user:password@ without a scheme; a slash after the colon starts a path
    """,
    re.DOTALL | re.VERBOSE,
)
# "password=" and all that follows it: there's no telling where the password ends.
_NAMED = re.compile(r"((?:password|passwd|pwd)\s*=).*", re.IGNORECASE | re.DOTALL)


class Message(str):  # noqa: SLOT000  it has attributes
    """A message that remembers the values in it, so that a page can show them in its own way.

    A value's name says what it is: `status`, an instant (`..._at`, `..._until`) or a duration (`..._millis`).
    The queue's public calls return plain strings, because serializers such as YAML reject a subclass.
    """

    template: str
    values: dict[str, Any]


def message(template: str, /, **values: Any) -> Message:
    """Fill in a template as `str.format` does, and give each duration its unit.

    >>> message("{job} is due in {wait_millis}", job="J1", wait_millis=3000)
    'J1 is due in 3000 ms'
    """
    units = {
        name: f"{value} ms" for name, value in values.items() if name.endswith("_millis") and type(value) is int
    }
    filled = Message(template.format_map(values | units))
    filled.template = template
    filled.values = values
    return filled


def replace_values(text: str, replace: Callable[[str, Any], Any]) -> str:
    """Return a `Message` with each value replaced by `replace(name, value)`, also in the messages inside it.

    Any other text is returned as it is.
    """
    if not isinstance(text, Message):
        return text
    values = {
        name: replace_values(value, replace) if isinstance(value, Message) else replace(name, value)
        for name, value in text.values.items()
    }
    return message(text.template, **values)


def plural(number: int, one: str, many: str = "") -> str:
    """Return a number followed by the singular or plural form of a noun.

    >>> plural(1, "job"), plural(1200, "job"), plural(0, "story", "stories")
    ('1 job', '1,200 jobs', '0 stories')
    """
    if number == 1:
        return f"{number:,} {one}"
    return f"{number:,} {many or one + 's'}"


def listed(names: Sequence[str]) -> str:
    """Join names into an English list.

    >>> listed([]), listed(["A"]), listed(["A", "B", "C"])
    ('', 'A', 'A, B and C')
    """
    return f"{', '.join(names[:-1])} and {names[-1]}" if len(names) > 1 else "".join(names)


def truncate(text: str, max_chars: int, ending: str = "…") -> str:
    """Cut a text to at most `max_chars` characters, including the `ending` that marks the cut.

    >>> truncate("receipt", 7), truncate("receipts", 7), truncate("receipts", 7, "...")
    ('receipt', 'receip…', 'rece...')
    """
    return text if len(text) <= max_chars else text[: max_chars - len(ending)] + ending


def format_seconds(millis: float, separator: str = "") -> str:
    """Format milliseconds as an exact number of seconds, without trailing zeros or a unit.

    >>> format_seconds(1500), format_seconds(-20), format_seconds(2500.0), format_seconds(3_600_000, ",")
    ('1.5', '-0.02', '2.5', '3,600')
    """
    if isinstance(millis, int):  # a float would round the largest
        whole, fraction = divmod(abs(millis), 1000)
        text = f"{'-' if millis < 0 else ''}{whole:{separator}}.{fraction:03}"
    else:  # from a learner's code
        text = f"{millis / 1000:{separator}.3f}"
    return text.rstrip("0").rstrip(".")


def capitalised(text: str) -> str:
    """Return a text with its first letter in uppercase. Unlike `str.capitalize`, this leaves the rest alone."""
    return text[:1].upper() + text[1:]


def scheme_of(url: str) -> str:
    """Return the scheme of an invalid URL, which is the only part that is safe to show.

    >>> scheme_of("mysql://ada:secret@db/shop"), scheme_of("nowhere:"), scheme_of("password=secret")
    ('mysql://...', 'nowhere:', '...')
    """
    match = _SCHEME.match(url)
    scheme = match[0][:40] if match else ""
    return scheme if scheme == url else f"{scheme}..."


def masked(text: str) -> str:
    """Return a path or a message with anything that looks like a URL's password replaced by ***.

    >>> masked("unexpected argument (postgresql://ada:se/c@ret@db/shop)"), masked("jobs.db?password=secret")
    ('unexpected argument (postgresql://ada:***@db/shop)', 'jobs.db?password=***')
    """
    for match in _BEFORE_HOST.finditer(text):
        # In "db:5432/shop?password=se@cret", the @ is inside the password, so what follows it is secret too.
        if _NAMED.search(match[0]):
            text = text[: match.end()]
            break
    text = _BEFORE_HOST.sub(r"\1\2***@", text)  # only one of the two groups has matched
    return _NAMED.sub(r"\1***", text)
