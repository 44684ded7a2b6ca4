"""The heuristics by which the crash test guesses from a name, with their lists of names.

A guess can be wrong. So it should lead to a warning or a stated assumption, and not to "unsafe".
"""

import re
from collections.abc import Collection, Container, Iterable
from functools import lru_cache
from pathlib import PurePath
from typing import NamedTuple

# -- idempotency keys ----------------------------------------------------------------------------------------

# These match a name in lower case, without its hyphens and underscores.
# X-Request-Id is in neither: it usually only traces a request.
_ALWAYS_A_KEY = re.compile(r".*idempoten(cy|ce|t)(key|token|id)|(paypal|repeatability)requestid")
_SOMETIMES_A_KEY = re.compile(r"idempotency|.*(dedupe?|deduplication)(key|id)|client(request)?token")


class Key(NamedTuple):
    """An idempotency key that was found in a call's headers, fields or arguments.

    Attributes:
        is_certain: False if its name has other uses too: a `client_token` can be a credential.
    """

    name: str
    value: str
    is_certain: bool


def key_in(named: Iterable[tuple[object, object]], ignore: Container[str] = ()) -> Key | None:
    """Find the idempotency key among (name, value) pairs, such as headers, fields or arguments.

    Return the first pair whose name always means an idempotency key. Otherwise return the first pair whose name
    sometimes does and isn't in `ignore`, or None.
    """
    doubtful = None
    for name, value in named:
        if (
            not isinstance(name, str)
            or not _can_be_idempotency_key(name)
            or value is None
            or value in ("", b"")
        ):
            continue
        text = value.decode(errors="replace") if isinstance(value, bytes) else str(value)
        if _ALWAYS_A_KEY.fullmatch(_normalize_name(name)):
            return Key(name, text, is_certain=True)
        if doubtful is None and name not in ignore:
            doubtful = Key(name, text, is_certain=False)
    return doubtful


@lru_cache(maxsize=1000)
def _can_be_idempotency_key(name: str) -> bool:
    return bool(
        _ALWAYS_A_KEY.fullmatch(_normalize_name(name)) or _SOMETIMES_A_KEY.fullmatch(_normalize_name(name))
    )


def _normalize_name(name: str) -> str:
    return re.sub(r"[-_]", "", name.lower())


# -- HTTP requests -------------------------------------------------------------------------------------------

_ACTION_URL = re.compile(
    r"""
    ( / | [?&](action|method|cmd|op)= )             # a part of the path, or a parameter that names the action
    ( (re)?send | notify | publish | submit | trigger | charge | pay | refund | transfer | debit
    | redeem | consume | reserve | allocate | (in|de)cr(ement)? | append | add | adjust | create
    | pop | next | postback )
    ( [-_]? (sms|message|msg|e?mail|number) )?      # as in sendsms
    ( \.\w+ | / )? ( $ | [?&] )                     # nothing follows but an ending such as .php
    """,
    re.VERBOSE | re.IGNORECASE,
)
# A field that changes a value by an amount, such as "delta", "$inc" or "stock_increment".
_RELATIVE_FIELD = re.compile(r"(?i)(^|[._$])(delta|inc|(in|de)cr(ement)?|add|append|adjust|adjustment)([._]|$)")
_RECIPIENT_FIELDS = {"to", "phone", "mobile"}
_MESSAGE_FIELDS = {"text", "message", "msg"}


def looks_like_action(path_and_query: str, field_names: Collection[str]) -> bool:
    """Return whether a request's URL or field names suggest that repeating it repeats its effect.

    Examples are the path /sendsms.php and the body {"delta": 1}.
    """
    if _ACTION_URL.search(path_and_query) or any(_RELATIVE_FIELD.search(name) for name in field_names):
        return True
    return not _RECIPIENT_FIELDS.isdisjoint(field_names) and not _MESSAGE_FIELDS.isdisjoint(field_names)


def mentions_404(constants_and_names: str) -> bool:
    """Return whether the text of a function's constants and names mentions 404 or "not found".

    The "line 404" in a nested function's `repr` doesn't count.
    """
    return re.search(r"(?i)(?<!line )\b404\b|not_?found", constants_and_names) is not None


def is_retrying_transport(class_name: str) -> bool:
    """Return whether an httpx transport's class name suggests that it retries after a 503.

    httpx's own transports never retry because of a status code.
    """
    return "retry" in class_name.lower()


# -- fakes and mocks -----------------------------------------------------------------------------------------

ACTION_VERB = re.compile("send|charge|pay|refund|transfer|create|post|publish|notify|submit|enqueue|delay")
"""Matches the name of a fake's method that would change something in production."""

# A job can call an unwatched mock with one of these names: it stands for a clock or a logger.
HARMLESS_MOCKS = {"sleep", "now", "utcnow", "today", "time", "debug", "info", "warning", "error", "exception"}

_TEST_FILE = re.compile(r"test_.*|.*_test|tests?|conftest|(fake|stub|mock)s?(_.*)?")
_TEST_CODE = re.compile(r"(?i)_?(test|fake|stub|dummy|mock|spy)")


def is_test_file(path: str) -> bool:
    """Return whether a file seems to hold tests or their fakes."""
    return _TEST_FILE.fullmatch(PurePath(path).stem) is not None


def is_test_code(qualified_name: str) -> bool:
    """Return whether a function seems to belong to a test or a fake, as "FakeBank.charge" does."""
    return _TEST_CODE.match(qualified_name) is not None


# -- libraries without a hook --------------------------------------------------------------------------------

DATABASE_DRIVERS = {"sqlite3", "psycopg2", "MySQLdb", "pyodbc", "duckdb", "_duckdb", "oracledb", "apsw"}
# Like those drivers, these do their I/O in C, where Python's audit events miss it.
C_CLIENTS = {"grpc", "cimpl", "confluent_kafka", "pycurl", "zmq", "pylibmc", "_pylibmc", "_dbm", "_gdbm"}

KNOWN_SENDER = re.compile(
    r"(django[._]tasks|django_q|dramatiq|huey|arq|saq|taskiq|procrastinate|pgqueuer|apscheduler|kombu|channels"
    r"|flask_mail|flask_mailman|fastapi_mail|jobqueue(?=\.(core|queue|calls)))\b"
)
"""Matches a queue or email library's module. In a test these keep messages in memory, where no hook looks."""

# A package that may be one of those, such as "aiokafka", and the names of their functions that send.
LIKELY_SENDER = re.compile(r"(?!jobqueue)\w*(mail|queue|task|kafka|sms|mq)")
SENDING_FUNCTION = re.compile(
    r"(a|group_)?(send|enqueue|defer|publish|produce|submit|schedule)(_\w+)?|kiq|async_task|add_job"
)
LOCK_MODULE = re.compile("lock|pid")
"""Matches part of the name of a library's module that may write its process id into a lock."""

# -- values that vary ----------------------------------------------------------------------------------------

CLOCK_FUNCTIONS = {"now", "utcnow", "today", "localdate", "localtime", "gmtime", "strftime"}
RANDOM_FUNCTION = re.compile(
    r"uuid4|token_(hex|bytes|urlsafe)|rand(int|range|below|bits)|choices?|urandom|.*_random_.*"
)
ID_FIELD = re.compile(r"(?:^|[_.])(?:id|pk)s?(?:\.\d+)?$|[a-z]Id$")
"""Matches part of a field's name such as "order_id", "user.pk", "ids.0" or "orderId"."""

# -- databases -----------------------------------------------------------------------------------------------


def is_named_test(database: str) -> bool:
    """Return whether a database's name marks it as a test database, as in "test_shop" or "shop-test.db"."""
    return re.search(r"(?i)(?<![a-z])test(db)?(?![a-z])", PurePath(database).name) is not None
