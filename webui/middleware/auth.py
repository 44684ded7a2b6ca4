"""Authorization: bearer tokens, each with a role and the tenants that it covers.

A token is 256 random bits, so its plain SHA-256 is all that needs to be kept: there is no dictionary to guess
it from, and a slow hash would only slow down every request. What is configured is the hash; the token itself is
shown once, to the person who made it.

A server's tokens are either configured (its owner names a token file) or its own (`jobkit board` generates one
for each role). With its own tokens, it answers only requests from this machine. `token_files.py` loads both
kinds.
"""

import hmac
import secrets
from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum
from hashlib import sha256
from ipaddress import ip_address


class Role(StrEnum):
    """The kind of client that a token is issued to."""

    PRODUCER = "producer"
    WORKER = "worker"
    OPERATOR = "operator"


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

    def covers_tenant(self, tenant: str) -> bool:
        """Return whether this grant allows reading and changing the tenant's jobs."""
        return self.tenants is None or tenant in self.tenants

    @property
    def tenant(self) -> str:
        """The only tenant that a producer's token covers."""
        assert self.tenants is not None, "a producer's token must have exactly one tenant"  # noqa: S101 - for the type checker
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

    def find_grant(self, token: str) -> Grant | None:
        """Return the token's grant, or None if the token is unknown."""
        token_hash = hash_token(token)
        found = None
        for digest, grant in self._grants:
            # Compare every hash, each in constant time, so that the duration reveals nothing about the token.
            if hmac.compare_digest(digest, token_hash):
                found = grant
        return found

    def accepts_address(self, address: str | None) -> bool:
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


def hash_token(token: str) -> str:
    """Return the token's SHA-256 hash in hexadecimal. Only the hash is stored."""
    return sha256(token.encode("utf-8", "surrogatepass")).hexdigest()
