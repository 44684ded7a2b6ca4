"""Describes a PostgreSQL URL, and errors in connecting to it, without revealing its password.

The driver never prints what it has read as the password. But it quotes a URL that it can't read. And after an
unescaped `@` or `/`, it takes a part of the password for the host, port or database, and prints those.
For example, `postgresql://ada:se/cret@db/shop` has the host `ada`, the port `se` and the database
`cret@db/shop`.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import zip_longest
from urllib.parse import quote

import psycopg
from psycopg.conninfo import conninfo_to_dict

from jobqueue.wording import masked, scheme_of

# Keep the example last. Commands pass their errors through `masked`, which hides everything from a URL's
# password up to the last `@` in the text: it would swallow the "%40 for @" if that came after the example.
_URL_ADVICE = (
    "In a password, write %40 for @, %2F for / and %25 for %. "
    "Expected postgresql://user:***@host:port/name?option=value"
)

_PORTS = re.compile(r"[\d,\s+]*")
"""Matches "", "5432" and "5432,5433". The driver also accepts spaces and a plus sign with a number."""


class UrlError(psycopg.ProgrammingError):
    """The connection URL is probably malformed.

    The message quotes no part of the URL.
    """


def address_of(url: str) -> str:
    """Return a URL with only its server and database, leaving out the user, password and options."""
    url_parts = _parse_url(url)
    if url_parts is None or _might_leak_password(url_parts):
        return scheme_of(url)
    hosts, ports = (url_parts.get(part, "").split(",") for part in ("host", "port"))
    if len(ports) == 1:  # one port serves all hosts
        ports *= len(hosts)
    servers = [_format_host_and_port(host, port) for host, port in zip_longest(hosts, ports, fillvalue="")]
    return f"postgresql://{','.join(servers)}/{quote(url_parts.get('dbname', ''), '')}"


def _format_host_and_port(host: str, port: str) -> str:
    """Return a host and its port, formatted for a URL.

    The host can be an IPv6 address, or the folder of a Unix socket.
    """
    is_ipv6 = ":" in host and "/" not in host
    written = f"[{quote(host, ':')}]" if is_ipv6 else quote(host, "")
    return f"{written}:{port}" if port else written


@contextmanager
def hiding_password(url: str) -> Iterator[None]:
    """Replace the block's connection errors with `UrlError` if they could reveal the URL's password."""
    url_parts = _parse_url(url)
    if url_parts is None:
        raise UrlError(f"the URL is invalid, and isn't shown because it may contain a password. {_URL_ADVICE}")
    try:
        yield
    except (psycopg.Error, ValueError):
        if _might_leak_password(url_parts):
            reason = "the connection failed, and the reason isn't shown because it may contain a password"
            raise UrlError(f"{reason}. {_URL_ADVICE}") from None
        raise


def _parse_url(url: str) -> dict[str, str] | None:
    """Return a URL's parts as the driver reads them, such as `host` and `dbname`, or None if it's malformed.

    An impossible host or port probably contains a piece of the password. It's rejected here, because connecting
    would send that piece to a name server, or quote it in an error.
    """
    try:
        url_parts = {name: str(value) for name, value in conninfo_to_dict(url).items()}
    except (psycopg.Error, ValueError):
        return None

    for host in url_parts.get("host", "").split(","):
        is_unix_socket = host.startswith(("/", "@"))  # a folder or an abstract name: any character is legal
        if not is_unix_socket and ("@" in host or "=" in host):
            return None
    return url_parts if _PORTS.fullmatch(url_parts.get("port", "")) else None


def _might_leak_password(url_parts: dict[str, str]) -> bool:
    """Return whether part of a password may have been parsed as the URL's user, host or another part.

    The sign is a separator where it's legal but rare: `:`, `;` or `=` in the user or the database, or `@` in
    any part but the user. So is a part that `masked` would change, such as one that contains `pwd=`.
    """
    others = {name: value for name, value in url_parts.items() if not name.endswith("password")}
    user = others.pop("user", "")  # it can be an email address
    if any(separator in user + others.get("dbname", "") for separator in ":;="):
        return True
    return any("@" in value or masked(value) != value for value in others.values())
