"""Describes a PostgreSQL URL, and errors in connecting to it, without revealing its password.

The driver never prints what it has read as the password. But it quotes a URL that it can't read. And after an
unescaped `@` or `/`, it takes a part of the password for the host, port or database, and prints those.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import zip_longest
from urllib.parse import quote

import psycopg
from psycopg.conninfo import conninfo_to_dict

from jobqueue.wording import masked, scheme_of

# The example comes last: commands mask their errors, from a URL's password up to the last `@`.
_ADVICE = (
    "In a password, write %40 for @, %2F for / and %25 for %. "
    "Expected postgresql://user:***@host:port/name?option=value"
)


class UrlError(psycopg.ProgrammingError):
    """The URL is probably misspelled; the message has no part of it."""


def address_of(url: str) -> str:
    """Return a URL with only its server and database: no user, password or options."""
    given = _parts(url)
    if given is None or _can_show_password(given):
        return scheme_of(url)
    hosts, ports = (given.get(part, "").split(",") for part in ("host", "port"))
    if len(ports) == 1:  # one port serves all hosts
        ports *= len(hosts)
    servers = [_server_of(host, port) for host, port in zip_longest(hosts, ports, fillvalue="")]
    return f"postgresql://{','.join(servers)}/{quote(given.get('dbname', ''), '')}"


def _server_of(host: str, port: str) -> str:
    """Return a host and its port as a URL has them. The host can be an IPv6 address, or a socket's folder."""
    is_ipv6 = ":" in host and "/" not in host
    written = f"[{quote(host, ':')}]" if is_ipv6 else quote(host, "")
    return f"{written}:{port}" if port else written


@contextmanager
def hiding_password(url: str) -> Iterator[None]:
    """Around a block that connects: raise `UrlError` in place of an error that could quote the password."""
    given = _parts(url)
    if given is None:
        raise UrlError(f"the URL can't be read, and isn't shown because it can hold a password. {_ADVICE}")
    try:
        yield
    except (psycopg.Error, ValueError):
        if _can_show_password(given):
            found = "the connection failed, and the reason isn't shown because it can quote a password"
            raise UrlError(f"{found}. {_ADVICE}") from None
        raise


def _parts(url: str) -> dict[str, str] | None:
    """Return a URL's parts as the driver reads them; None if it couldn't connect with them."""
    try:
        given = {name: str(value) for name, value in conninfo_to_dict(url).items()}
    except (psycopg.Error, ValueError):
        return None
    # Before any lookup, which would send a part of the password to a name server. `/` and `@` begin sockets.
    names = [host for host in given.get("host", "").split(",") if not host.startswith(("/", "@"))]
    has_hosts = not any(re.search(r"[@=]", name) for name in names)
    return given if has_hosts and re.fullmatch(r"[\d,\s+]*", given.get("port", "")) else None


def _can_show_password(given: dict[str, str]) -> bool:
    """Return whether part of a password may have been parsed as the URL's user, host or another part.

    The sign is a separator such as `@` in that part, which is legal but rare.
    """
    others = {name: value for name, value in given.items() if not name.endswith("password")}
    user = others.pop("user", "")  # it can be an email address
    has_separator = re.search(r"[:;=]", user + others.get("dbname", "")) is not None
    return has_separator or any("@" in value or masked(value) != value for value in others.values())
