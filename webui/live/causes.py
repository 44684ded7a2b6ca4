"""Decides which errors have the same cause: those that differ only in numbers or ids.

An HTTP status is a number too, but 404 and 503 are different causes. Only the words around a number show
whether it's a status, so `_is_http_status` is a guess. It depends on nothing but the error itself, so that a
dead letter never changes its group.
"""

import re
from http import HTTPStatus

MAX_PATTERN_CHARS = 500
"""How many characters are compared. It's half of what is read, because a long id shortens to one character."""

_VARIABLE = re.compile(
    r"""\b(?:
        [0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}   # a UUID, whose parts can lack digits
      | [A-Za-z_]*+[0-9]\w*+(?:[.,:-][0-9]\w*+)*+              # a word with a digit, 1.5, 12:30, 10.0.0.1
      | [a-f]{8,}\b                                            # a hash that happens to have no digit
      | [a-z]++_(?=[a-z]*+[A-Z])[A-Za-z]{10,}\b                # likewise an id such as cus_NffrFeUfNVxHib
    )""",
    re.VERBOSE,
)
_EMAIL = re.compile(r"\b[\w.+-]{1,64}@[\w-]+(?:\.[\w-]+)+")
_NAME = re.compile(r"(?i:http|status)_?[1-5][0-9][0-9]|[A-Z]\w*(?:Error|Exception)")  # Http404, S3Error

_PHRASES = {str(status): "" for status in (499, *range(520, 530))}  # those of nginx and Cloudflare
_PHRASES |= {str(status.value): status.phrase for status in HTTPStatus}
_NAMES_A_STATUS = re.compile(
    r"(?:http(?:/[0-9.]+)?|status|code|response)(?: is| was| of)?\W{1,4}$", re.IGNORECASE
)
_FOLLOWS_A_STATUS = re.compile(" (?:Client Error|Server Error|error response)")  # in requests and urllib3
_CAN_PRECEDE_A_STATUS = re.compile(
    r"""(?:
        ^ | ^(?!KeyError)\S+:[ ] | (?:^|[ ])[(\[] | [-=]>[ ]       # the start, also after a class name
      | (?:error|exception)(?<!KeyError)\(                         # an exception's repr
      | /\S*:[ ] | \b(?:GET|POST|PUT|PATCH|DELETE)[ ]\S+[ ]        # a URL
      | (?:error|exception|failed|with|got|gave|returned|received|answered|responded|replied|said|upstream)
        (?<!KeyError):?[ ](?:an?[ ])?
    )$""",
    re.VERBOSE | re.IGNORECASE,
)
_COUNTS_SOMETHING = re.compile(
    r" (?!(?:for|from|on|at|in|to|after|when|while|calling|error|response)s?\b)[a-z]"
)


def mask_numbers_and_ids(error: str) -> str:
    """Return an error with "#" in place of each number and id, apart from HTTP statuses.

    >>> mask_numbers_and_ids("503 for /orders/404 after 1.5 s")
    '503 for /orders/# after # s'
    """
    pattern = _VARIABLE.sub(_mask_match, _EMAIL.sub("#", error) if "@" in error else error)
    return pattern.replace(" -#", " #")[:MAX_PATTERN_CHARS]


def _mask_match(match: re.Match[str]) -> str:
    word = match[0]
    is_kept = _is_http_status(match) if word in _PHRASES else _NAME.fullmatch(word)
    return word if is_kept else "#"


def _is_http_status(match: re.Match[str]) -> bool:
    """Guess from the surrounding text whether a matched number is an HTTP status code."""
    error = match.string
    start, end = match.span()
    phrase = _PHRASES[match[0]]
    if _FOLLOWS_A_STATUS.match(error, end) or (phrase and error.startswith(f" {phrase}", end)):
        return True
    if _NAMES_A_STATUS.search(error, max(0, start - 20), start):
        return True
    if int(match[0]) < HTTPStatus.MULTIPLE_CHOICES:  # a success is rarely an error's cause
        return False
    has_phrase = phrase and error[end:].lower().startswith(f" {phrase.lower()}")
    if not has_phrase and _COUNTS_SOMETHING.match(error, end):  # as in "got 500 rows"
        return False
    return bool(_CAN_PRECEDE_A_STATUS.search(error, 0, start))
