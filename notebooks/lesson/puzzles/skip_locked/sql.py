"""Reads the SQL of the lesson's puzzle: checks its form, fills in placeholders and normalizes its spelling."""

import re
from collections.abc import Sequence

from lesson.props.skip_locked.sessions import join_sql_lines
from lesson.puzzles.guard import Stop

_TOKEN = re.compile(
    r"""'[^']*' | "[^"]*"  # a string, or a quoted name
    | :: | :?\w+           # a cast, a placeholder or a word
    | [<>=!]+ | \S         # a comparison, or any other sign
    """,
    re.VERBOSE,
)
_SYNONYMS = {
    r"\b(now|(clock|statement|transaction)_timestamp) \( \)|\bcurrent_timestamp\b": "clock_timestamp()",
    r"interval '30 ?(s|secs?|seconds?)'|'30 ?(s|secs?|seconds?)' :: interval": "interval '30 s'",
    r"\b1 \+ generation\b": "generation + 1",
    r"\b(for update skip locked) (limit 1)\b": r"\2 \1",
    r"\breturning (\*|generation , number)$": "returning number , generation",
}
"""Spellings that get the same results in every round, and the one under which the recording has them."""


def read_statement(name: str, sql: object, placeholders: Sequence[str]) -> str:
    """Return the SQL on one line. Raise `Stop` unless it's one statement with only these placeholders."""
    if not isinstance(sql, str):
        raise Stop(f"{name} must be a string of SQL, but it's of type {type(sql).__name__}.")
    statement = join_sql_lines(sql).strip("; ")
    tokens = _split_into_tokens(statement)
    if not tokens:
        raise Stop(f"{name} is empty. It must be an UPDATE statement.")
    if set("‘’“”").intersection(tokens):  # noqa: RUF001 - those are the mistake
        raise Stop(f"{name} has curly quotes. SQL needs straight ones, as in 'RUNNING'.")
    if "'" in tokens:
        raise Stop(f"{name} has a quote (') that is never closed.")
    if ";" in tokens:
        raise Stop(
            f"{name} must be one statement, so it can't continue after a semicolon. The puzzle commits it."
        )
    if tokens[0] not in {"update", "with", "select", "merge"}:
        raise Stop(f"{name} must be an UPDATE statement, but it starts with “{statement.split()[0]}”.")
    for token in tokens:
        if re.fullmatch(r":\w+", token) and token not in placeholders:
            raise Stop(f"{name} can't use {token}. Its placeholders are {', '.join(placeholders)}.")
    return statement


def fill_in(sql: str, values: dict[str, str]) -> str:
    """Replace each placeholder with its SQL. The values are the puzzle's own, so they need no escaping."""
    return _TOKEN.sub(lambda token: values.get(token[0].lower(), token[0]), sql)


def find_qualified_names(sql: str) -> list[str]:
    """Return each name with a dot, such as `public.jobs` or `jobs.number`."""
    return re.findall(r'(?=(?<![\w"])((?:[^\W\d]\w*|"\w+") ?\. ?(?:[^\W\d]\w*|"\w+")))', sql)


def normalize(sql: str) -> str:
    """Return a statement in the spelling of the recording, with its assignments and conditions sorted.

    >>> normalize("UPDATE jobs SET b=1, a=2 WHERE NOW()<c AND a='X'")
    "update jobs set a = 2 , b = 1 where a = 'X' and c > clock_timestamp()"
    """
    text = " ".join(_split_into_tokens(sql))
    for pattern, replacement in _SYNONYMS.items():
        text = re.sub(pattern, replacement, text)

    parts = re.fullmatch(r"update jobs set (.+?) where (.+?)( returning .+)?", text)
    if not parts:
        return text
    # This ignores parentheses and OR. If that cuts an expression apart, its pieces match nothing recorded.
    assignments = " , ".join(sorted(parts[1].split(" , ")))
    conditions = " and ".join(sorted(map(_normalize_comparison, parts[2].split(" and "))))
    return f"update jobs set {assignments} where {conditions}{parts[3] or ''}"  # noqa: S608 - never run


def _normalize_comparison(condition: str) -> str:
    condition = re.sub(r"^(\S+) <=? (\S+)$", r"\2 > \1", condition)
    condition = re.sub(r"^(:\w+) = (\w+)$", r"\2 = \1", condition)
    return condition.replace(" >= ", " > ")  # no round reports at the very moment of the expiry


def _split_into_tokens(sql: str) -> list[str]:
    return [token if token[0] in "'\"" else token.lower() for token in _TOKEN.findall(sql)]
