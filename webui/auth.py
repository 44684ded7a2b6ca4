"""Authorization: bearer tokens, each with a role and the tenants that it covers.

A token is 256 random bits, so its plain SHA-256 is all that needs to be kept: there is no dictionary to guess
it from, and a slow hash would only slow down every request. What is configured is the hash; the token itself is
shown once, to the person who made it.

A server's tokens are either configured (its owner names a token file) or its own (`jobkit board` generates one
for each role). With its own tokens, it answers only requests from this machine.
"""

import hmac
import json
import os
import re
import secrets
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from hashlib import sha256
from ipaddress import ip_address
from pathlib import Path
from typing import Any

from jobqueue.arguments import check_name

MOST_TENANTS = 100
ALL = "*"


class Role(StrEnum):
    """What a token is for."""

    PRODUCER = "producer"
    WORKER = "worker"
    OPERATOR = "operator"


class TokenFileError(Exception):
    """The token file can't be read or is malformed; the message says where."""


@dataclass(frozen=True, slots=True)
class Grant:
    """The permissions that a bearer token grants.

    Args:
        name: the holder's name, which is recorded with each redrive.
        role: producer, worker or operator.
        tenants: the tenants that the holder can act for; None for all.
    """

    name: str
    role: Role
    tenants: frozenset[str] | None = None

    def covers(self, tenant: str) -> bool:
        """Return whether this grant allows reading and changing the tenant's jobs."""
        return self.tenants is None or tenant in self.tenants

    @property
    def tenant(self) -> str:
        """The one tenant of a producer."""
        assert self.tenants is not None, "a producer has one tenant"  # noqa: S101 - for the type checker
        return next(iter(self.tenants))


class Access:
    """The bearer tokens that one server accepts.

    Args:
        grants: pairs of a token's SHA-256 hash, in hexadecimal, and its grant.
        is_configured: whether the owner supplied the tokens. If not, only local requests are accepted.
    """

    def __init__(self, grants: Iterable[tuple[str, Grant]], *, is_configured: bool) -> None:
        self._grants = list(grants)
        self.is_configured = is_configured

    def find(self, token: str) -> Grant | None:
        """Return the token's grant, or None if the token is unknown."""
        asked = hash_of(token)
        found = None
        for digest, grant in self._grants:
            # All of them are compared, each in constant time: how long it takes tells nothing.
            if hmac.compare_digest(digest, asked):
                found = grant
        return found

    def admits(self, address: str | None) -> bool:
        """Return whether the server accepts requests from this IP address."""
        return self.is_configured or is_loopback(address)


def is_loopback(address: str | None) -> bool:
    """Return whether an IP address is a loopback address."""
    try:
        return address is not None and ip_address(address).is_loopback
    except ValueError:
        return False


def new_token() -> str:
    """Return a new token that nobody can guess."""
    return "jk_" + secrets.token_urlsafe(32)


def hash_of(token: str) -> str:
    """Return the token's SHA-256 hash in hexadecimal; only the hash is stored."""
    return sha256(token.encode("utf-8", "surrogatepass")).hexdigest()


_OWN_TENANTS = {Role.PRODUCER: frozenset({"default"}), Role.WORKER: None, Role.OPERATOR: None}
"""The tenants of each token that a server generates; None for all. Such a token is named after its role."""


def own_tokens(path: Path) -> tuple[Access, dict[Role, str]]:
    """Load a server's default tokens from a file, or generate new ones if the file doesn't exist.

    Returns:
        The `Access`, and each role's token if the tokens are new; else an empty dict.

    Raises:
        TokenFileError: the file is there and cannot be read.
    """
    if path.exists():
        return read_tokens(path, is_configured=False), {}
    tokens = {role: new_token() for role in Role}
    grants = [(hash_of(token), Grant(role, role, _OWN_TENANTS[role])) for role, token in tokens.items()]
    return Access(grants, is_configured=False), tokens


def keep_tokens(path: Path, tokens: Mapping[Role, str]) -> bool:
    """Save the hashes of new tokens, so that they work after a restart. Return False if that fails.

    Only the owner can read the file, and a token can't be recovered from its hash.
    """
    text = "\n".join(described(role, role, _OWN_TENANTS[role], token) for role, token in tokens.items())
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        # O_EXCL: if the file exists by now, another board has just written it and printed its tokens.
        handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    except OSError:
        return False
    try:
        with os.fdopen(handle, "w", encoding="utf-8") as file:
            file.write(text)
    except OSError:  # on a full disk: an empty file would keep the next board from making tokens
        path.unlink(missing_ok=True)
        return False
    return True


def read_tokens(path: Path, *, is_configured: bool = True) -> Access:
    """Read a TOML token file, which has a `[[token]]` table with name, role, tenants and sha256 per token.

    Args:
        path: the file.
        is_configured: whether the server's owner wrote the file. If not, only local requests are accepted.

    Raises:
        TokenFileError: the file can't be read or is malformed.
    """
    try:
        content = path.read_bytes()
        # Notepad writes a byte order mark, and PowerShell's `>` writes UTF-16.
        given = tomllib.loads(content.decode(json.detect_encoding(content)))
    except (OSError, UnicodeDecodeError, tomllib.TOMLDecodeError) as error:
        raise TokenFileError(f"{path}: {error}") from error
    entries = given.get("token")
    if not isinstance(entries, list) or not entries or set(given) != {"token"}:
        raise TokenFileError(f"{path}: expected one or more [[token]] tables, and nothing else")
    grants = [_entry(path, place, entry) for place, entry in enumerate(entries, 1)]
    return Access(grants, is_configured=is_configured)


def _entry(path: Path, place: int, entry: Any) -> tuple[str, Grant]:
    """Validate the file's `[[token]]` table number `place`, and return its hash and its grant."""
    where = f"{path}, token {place}"
    names = {"name", "role", "tenants", "sha256"}
    if not isinstance(entry, dict) or set(entry) != names:
        raise TokenFileError(f"{where}: expected exactly {', '.join(sorted(names))}")
    try:
        name = check_name("name", entry["name"])
        role = Role(entry["role"])
        tenants = read_tenants(role, entry["tenants"])
    except (TypeError, ValueError) as error:
        raise TokenFileError(f"{where}: {error}") from error
    digest = str(entry["sha256"]).lower()
    if not re.fullmatch("[0-9a-f]{64}", digest):
        raise TokenFileError(f"{where}: sha256: expected 64 hexadecimal digits, as `jobkit token` prints them")
    return digest, Grant(name, role, tenants)


def read_tenants(role: Role, given: str | Sequence[str]) -> frozenset[str] | None:
    """Return the tenants that a token covers; None for all of them.

    Raises:
        ValueError: a producer doesn't have exactly one tenant, or there are too many tenants.
    """
    if given in (ALL, [ALL]):
        if role is Role.PRODUCER:
            raise ValueError("tenants: a producer's token has one tenant, not all")
        return None
    names = [given] if isinstance(given, str) else list(given)
    tenants = frozenset(check_name("tenants", name) for name in names)
    most = 1 if role is Role.PRODUCER else MOST_TENANTS
    if not 1 <= len(tenants) <= most:
        raise ValueError(f"tenants: a {role}'s token has 1 to {most} of them, or * for all")
    return tenants


def described(name: str, role: Role, tenants: frozenset[str] | None, token: str) -> str:
    """Return a token's `[[token]]` table as TOML, for the file that `read_tokens` reads."""

    def quoted(text: str) -> str:
        # A name can hold a line break or an escape sequence; TOML and a terminal both want them written out.
        written = text.replace("\\", "\\\\").replace('"', '\\"')
        return '"' + "".join(c if c.isprintable() else f"\\U{ord(c):08x}" for c in written) + '"'

    listed = quoted(ALL) if tenants is None else f"[{', '.join(map(quoted, sorted(tenants)))}]"
    rows = {"name": quoted(name), "role": quoted(role), "tenants": listed, "sha256": quoted(hash_of(token))}
    return "[[token]]\n" + "".join(f"{key} = {value}\n" for key, value in rows.items())
