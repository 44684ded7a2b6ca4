"""Tokens: how they are configured, and that only their hashes are kept."""

from __future__ import annotations

import os
import stat
from typing import TYPE_CHECKING

import pytest
from click.testing import CliRunner

from webui.cli import main
from webui.middleware.auth import Grant, Role, hash_token, new_token
from webui.middleware.token_files import (
    TokenFileError,
    format_token_table,
    load_or_create_tokens,
    read_tokens,
    save_token_hashes,
)

if TYPE_CHECKING:
    from pathlib import Path


def test_a_token_that_the_command_makes_is_let_in(tmp_path: Path) -> None:
    """`jobkit token` prints it once, and the lines for the file, which do not contain it."""
    path, tokens = tmp_path / "tokens.toml", {}
    for role, tenants in (("producer", "acme"), ("worker", "acme, bo"), ("operator", "*")):
        reported = CliRunner().invoke(
            main, ["token", "--name", f'the "{role}"', "--role", role, "--tenants", tenants]
        )
        assert reported.exit_code == 0, reported.output
        tokens[role] = reported.stderr.split()[-1]
        assert tokens[role] not in reported.stdout
        path.write_text((path.read_text() if path.exists() else "") + reported.stdout)
    access = read_tokens(path)
    assert access.is_configured
    assert [access.find_grant(tokens[role]) for role in tokens] == [
        Grant('the "producer"', Role.PRODUCER, frozenset({"acme"})),
        Grant('the "worker"', Role.WORKER, frozenset({"acme", "bo"})),
        Grant('the "operator"', Role.OPERATOR, None),
    ]
    assert access.find_grant(tokens["worker"] + "x") is None
    assert access.find_grant("") is None
    assert access.find_grant("\ud800") is None


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_token_file_that_windows_saved_is_read(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / "tokens.toml"
    path.write_text(
        format_token_table("Zoë", Role.WORKER, None, "jk_secret"), encoding=encoding, newline="\r\n"
    )
    assert read_tokens(path).find_grant("jk_secret") == Grant("Zoë", Role.WORKER, None)


def test_nothing_of_a_token_is_kept_but_its_hash(tmp_path: Path) -> None:
    """So whoever reads the program's memory of grants, or the file that it keeps, cannot use them."""
    path = tmp_path / "own" / "tokens.toml"
    access, tokens = load_or_create_tokens(path)
    assert save_token_hashes(path, tokens)
    assert not any(token in repr(vars(access)) + path.read_text() for token in tokens.values())
    assert os.name == "nt" or stat.S_IMODE(path.stat().st_mode) == 0o600
    assert len({new_token() for _ in range(100)}) == 100
    assert all(len(token) > 40 for token in tokens.values())


def test_tokens_that_nobody_configured_are_made_once(tmp_path: Path) -> None:
    """The next start lets the same ones in, for this machine only as before, and has none to show."""
    path = tmp_path / "tokens.toml"
    first, tokens = load_or_create_tokens(path)
    assert save_token_hashes(path, tokens)
    second, shown = load_or_create_tokens(path)
    assert (shown, second.is_configured) == ({}, False)
    for role, token in tokens.items():
        assert second.find_grant(token) == first.find_grant(token)
        assert second.find_grant(token).role is role  # type: ignore[union-attr]
    assert not save_token_hashes(
        path, load_or_create_tokens(tmp_path / "none")[1]
    )  # another board was faster: its tokens stay
    assert second.find_grant(tokens["worker"]) == load_or_create_tokens(path)[0].find_grant(tokens["worker"])  # type: ignore[index]


@pytest.mark.parametrize("text", ["", "nonsense"])
def test_a_broken_file_of_own_tokens_is_no_reason_to_let_others_in(tmp_path: Path, text) -> None:
    """The board does not start, and names the file."""
    (tmp_path / "tokens.toml").write_text(text)
    with pytest.raises(TokenFileError, match=r"tokens\.toml"):
        load_or_create_tokens(tmp_path / "tokens.toml")


GOOD = format_token_table("w", Role.WORKER, None, "token")


@pytest.mark.parametrize(
    "text",
    [
        "",
        "nonsense",
        "[token]\n",
        "token = []\n",
        "[[token]]\n",
        GOOD.replace("worker", "boss"),
        GOOD.replace('"*"', "[]"),
        GOOD.replace('"*"', "7"),
        GOOD.replace('"*"', '[""]'),
        GOOD.replace("worker", "producer"),
        GOOD.replace(hash_token("token"), "token"),
        GOOD + "more = 1\n",
        GOOD + "[other]\n",
        GOOD.replace('name = "w"\n', ""),
    ],
)
def test_a_bad_file_says_what_is_wrong(tmp_path: Path, text) -> None:
    """In one line with its name, and nobody is let in."""
    path = tmp_path / "tokens.toml"
    path.write_text(text)
    with pytest.raises(TokenFileError, match=r"tokens\.toml"):
        read_tokens(path)
    result = CliRunner().invoke(main, ["board", "--db", "memory:", "--token-file", str(path)])
    assert result.exit_code == 1
    assert result.output.startswith("Error: ")
    assert len(result.output.splitlines()) <= 3


@pytest.mark.parametrize(
    ("role", "tenants", "words"),
    [
        ("producer", "*", "must have one tenant"),
        ("producer", "a,b", "must have exactly one tenant, not 2\n"),
        ("operator", ",".join(map(str, range(101))), "expected 1 to 100 tenants, or * for all, found 101"),
        ("worker", "", "blank"),
        ("boss", "*", "Invalid value"),
    ],
)
def test_a_token_that_makes_no_sense_is_not_made(role, tenants, words) -> None:
    """A producer has one tenant; names are not blank."""
    result = CliRunner().invoke(main, ["token", "--name", "x", "--role", role, "--tenants", tenants])
    assert result.exit_code == 2
    assert words in result.output


@pytest.mark.parametrize(("role", "count"), [("producer", 1), ("worker", 100), ("operator", 100)])
def test_a_token_can_have_as_many_tenants_as_the_error_says(role, count) -> None:
    tenants = ",".join(map(str, range(count)))
    assert (
        CliRunner().invoke(main, ["token", "--name", "x", "--role", role, "--tenants", tenants]).exit_code == 0
    )
