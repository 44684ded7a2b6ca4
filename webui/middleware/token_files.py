"""Reads and writes token files, which hold the hashes of the API's tokens.

A file has one TOML table for each token:

    [[token]]
    name = "mailer"
    role = "worker"
    tenants = ["acme", "bo"]    # or "*" for all; a producer has exactly one
    sha256 = "9f86d0..."

A server's owner can write such a file with `jobkit token`. Without one, `jobkit board` generates a token for
each role (`load_or_create_tokens`), and saves their hashes in the user's data folder (`save_token_hashes`).
"""

import json
import os
import re
import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from exercises.system.files import read_bytes_with_retry, remove
from jobqueue.arguments import check_name
from webui.middleware.auth import Access, Grant, Role, hash_token, new_token

MAX_TENANTS = 100
ALL_TENANTS = "*"

_OWN_TENANTS = {Role.PRODUCER: frozenset({"default"}), Role.WORKER: None, Role.OPERATOR: None}
"""The tenants of each token that a server generates; None for all. Such a token is named after its role."""


class TokenFileError(Exception):
    """The token file can't be read or is malformed. The message says where the problem is."""


def load_or_create_tokens(path: Path) -> tuple[Access, dict[Role, str]]:
    """Load a server's default tokens from a file, or generate new ones if the file doesn't exist.

    Returns:
        The `Access`, and each role's token if the tokens are new; else an empty dict.

    Raises:
        TokenFileError: the file is there and cannot be read.
    """
    if path.exists():
        return read_tokens(path, is_configured=False), {}
    tokens = {role: new_token() for role in Role}
    grants = [
        (hash_token(token), Grant(name=role.value, role=role, tenants=_OWN_TENANTS[role]))
        for role, token in tokens.items()
    ]
    return Access(grants, is_configured=False), tokens


def save_token_hashes(path: Path, tokens: Mapping[Role, str]) -> bool:
    """Save the hashes of new tokens, so that they work after a restart. Return False if that fails.

    Only the owner can read the file, and a token can't be recovered from its hash.
    """
    text = "\n".join(
        format_token_table(role, role, _OWN_TENANTS[role], token) for role, token in tokens.items()
    )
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
        remove(path)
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
        content = read_bytes_with_retry(path)
        # Notepad writes a byte order mark, and PowerShell's `>` writes UTF-16.
        document = tomllib.loads(content.decode(json.detect_encoding(content)))
    except (OSError, UnicodeDecodeError, tomllib.TOMLDecodeError) as error:
        raise TokenFileError(f"{path}: {error}") from error
    entries = document.get("token")
    if not isinstance(entries, list) or not entries or set(document) != {"token"}:
        raise TokenFileError(f"{path}: expected one or more [[token]] tables, and nothing else")
    grants = [_read_token_table(path, number, entry) for number, entry in enumerate(entries, 1)]
    return Access(grants, is_configured=is_configured)


def _read_token_table(path: Path, number: int, entry: Any) -> tuple[str, Grant]:
    """Validate the file's `[[token]]` table with this number, and return its hash and its grant."""
    where = f"{path}, token {number}"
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
    """Validate the tenants that a token covers, and return them as a set, or None for all tenants.

    Raises:
        ValueError: a producer doesn't have exactly one tenant, or there are too many tenants.
    """
    if given in (ALL_TENANTS, [ALL_TENANTS]):
        if role is Role.PRODUCER:
            raise ValueError("tenants: a producer's token must have one tenant, not *")
        return None
    names = [given] if isinstance(given, str) else list(given)
    tenants = frozenset(check_name("tenants", name) for name in names)
    if role is Role.PRODUCER and len(tenants) != 1:
        raise ValueError(f"tenants: a producer's token must have exactly one tenant, not {len(tenants)}")
    if not 1 <= len(tenants) <= MAX_TENANTS:
        raise ValueError(f"tenants: expected 1 to {MAX_TENANTS} tenants, or * for all, found {len(tenants)}")
    return tenants


def format_token_table(name: str, role: Role, tenants: frozenset[str] | None, token: str) -> str:
    """Return a token's `[[token]]` table as TOML, for the file that `read_tokens` reads."""
    tenants_value = (
        _quote_toml_string(ALL_TENANTS)
        if tenants is None
        else f"[{', '.join(map(_quote_toml_string, sorted(tenants)))}]"
    )
    return (
        "[[token]]\n"
        f"name = {_quote_toml_string(name)}\n"
        f"role = {_quote_toml_string(role)}\n"
        f"tenants = {tenants_value}\n"
        f"sha256 = {_quote_toml_string(hash_token(token))}\n"
    )


def _quote_toml_string(text: str) -> str:
    """Return a TOML string. Unprintable characters are escaped, which also makes it safe for a terminal."""
    text = text.replace("\\", "\\\\").replace('"', '\\"')
    escaped = "".join(char if char.isprintable() else f"\\U{ord(char):08x}" for char in text)
    return f'"{escaped}"'
