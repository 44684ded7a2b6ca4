"""Encodes a simulation's state, its recipes, as a short code for a URL or as a file, and decodes it.

A code is a version, a checksum, and the recipes as compressed JSON in URL-safe base64. Input is untrusted: its
size, depth and counts are checked before anything is played. The JSON has one object for each recipe:

    [{"name": "zombie", "did": [[1000, "crash", "A"]], "at": 5000}]

Only a simulation that began in release 0.12.0 or earlier has more than one recipe.
"""

import json
import re
import zlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Sequence
from dataclasses import replace
from hashlib import sha256
from typing import Any

from exercises.stories import SCENARIOS, VARIANTS
from exercises.stories.saved_runs.free_lab import FREE, FreeLab
from exercises.stories.saved_runs.parameters import packed, require_list, unpacked
from exercises.stories.saved_runs.recipe import MAX_INTERVENTIONS, MAX_STORY_MILLIS, VERBS, Intervention, Recipe
from exercises.stories.saved_runs.rule_settings import OPTION_FIELDS, RuleSettings

VERSION = 1
MAX_CODE_CHARS = 4000
"""The most characters of a simulation's state when it's encoded for a URL; a few hundred are usual."""
MAX_SHARED_CODE_CHARS = 1900
"""Above this length of its code, a simulation is better shared as a file: some programs cut long URLs."""
MAX_RECIPES = 6
MAX_FILE_BYTES = 1_000_000
_CHECKSUM_LENGTH = 6
_RAW_DEFLATE = -15  # zlib's `wbits` for a stream without zlib's own header and checksum
_CODE = re.compile(
    rf"""
    ([0-9]{{1,4}})-                        # the version
    ([A-Za-z0-9_-]{{{_CHECKSUM_LENGTH}}})  # the checksum
    ([A-Za-z0-9_-]*)                       # the recipes
    """,
    re.VERBOSE,
)
# The keys of a stored recipe; "did" has its interventions. Users keep links and files, so these can't change.
_FIELDS = frozenset({"name", "seed", "rules", "free", "did", "at", "applied"})


class BadLinkError(ValueError):
    """A link or a file doesn't hold a valid simulation.

    The message is written for the person who opened the link or file.
    """


def encode(recipes: Sequence[Recipe]) -> str:
    """Encode a simulation's recipes as a short string for a URL.

    The caller must check the string's length against `MAX_CODE_CHARS`.
    """
    compressed = zlib.compress(_dump_recipes_as_json(recipes).encode(), level=9, wbits=_RAW_DEFLATE)
    body = urlsafe_b64encode(compressed).decode().rstrip("=")
    return f"{VERSION}-{_compute_checksum(body)}{body}"


def decode(code: str) -> tuple[Recipe, ...]:
    """Decode a URL's code into the recipes of a simulation.

    Raises:
        BadLinkError: the code is damaged, of another version, or describes an impossible state.
    """
    if len(code) > MAX_CODE_CHARS:
        raise BadLinkError(f"It has {len(code)} characters, but a jobkit link has at most {MAX_CODE_CHARS}.")
    match = _CODE.fullmatch(code)
    if match is None:
        raise BadLinkError("It's incomplete. Part of it may have been lost when it was copied.")
    version, checksum, body = match.groups()
    _check_version(int(version))
    if _compute_checksum(body) != checksum:
        raise BadLinkError(
            "Its checksum is wrong. A character may have been lost or changed when it was copied."
        )
    return _parse_recipes(_parse_json(_decompress_body(body)))


def _decompress_body(body: str) -> bytes:
    unpacker = zlib.decompressobj(_RAW_DEFLATE)
    padding = "=" * (-len(body) % 4)  # `encode` has stripped it
    try:
        text = unpacker.decompress(urlsafe_b64decode(body + padding), MAX_FILE_BYTES)
    except (ValueError, zlib.error) as error:
        raise BadLinkError("It cannot be unpacked.") from error
    if not unpacker.eof:  # it stopped at `MAX_FILE_BYTES` bytes, which guards against a zip bomb
        raise BadLinkError("It is too large to be a simulation.")
    return text


def to_file(recipes: Sequence[Recipe]) -> str:
    """Return recipes as readable JSON for a file, which can be longer than a URL's code."""
    return json.dumps(
        {"what": "jobkit board", "version": VERSION, "recipes": json.loads(_dump_recipes_as_json(recipes))},
        ensure_ascii=False,
        indent=1,
    )


def from_file(content: bytes) -> tuple[Recipe, ...]:
    """Parse a saved simulation's file into its recipes.

    Raises:
        BadLinkError: the file isn't a valid saved simulation.
    """
    if len(content) > MAX_FILE_BYTES:
        raise BadLinkError(
            f"It has more than {MAX_FILE_BYTES} bytes, which is too large for a saved simulation."
        )
    values = _parse_json(content)
    if not isinstance(values, dict) or values.get("what") != "jobkit board":
        raise BadLinkError("It is not a saved simulation.")
    version = values.get("version")
    if isinstance(version, bool) or not isinstance(version, int):
        raise BadLinkError("It doesn't include a version number.")
    _check_version(version)
    return _parse_recipes(values.get("recipes"))


def _check_version(version: int) -> None:
    if version != VERSION:
        raise BadLinkError(
            f"It uses format version {str(version)[:10]}, but this jobkit reads version {VERSION}. It may have "
            "been made by a newer jobkit."
        )


def _compute_checksum(body: str) -> str:
    return urlsafe_b64encode(sha256(f"{VERSION}-{body}".encode()).digest()).decode()[:_CHECKSUM_LENGTH]


def _parse_json(content: bytes) -> object:
    try:
        return json.loads(content)
    except (ValueError, RecursionError) as error:  # not JSON, not UTF-8, an endless number or endless nesting
        raise BadLinkError(
            "It doesn't contain valid JSON for a saved simulation. Use Share to get a new link or file."
        ) from error


# -- recipes as plain values -------------------------------------------------------------------------------


def _dump_recipes_as_json(recipes: Sequence[Recipe]) -> str:
    rows = [_serialize_recipe(recipe) for recipe in recipes]
    return json.dumps(rows, ensure_ascii=False, separators=(",", ":"))


def _serialize_recipe(recipe: Recipe) -> dict[str, Any]:
    values = {
        "name": recipe.name,
        "seed": recipe.seed,
        "rules": None if recipe.rules is None else packed(recipe.rules, OPTION_FIELDS),
        "free": None if recipe.free is None else recipe.free.packed(),
        "did": [_serialize_intervention(intervention) for intervention in recipe.interventions] or None,
        "at": recipe.at or None,
        # Left out if all interventions up to `at` are applied, which `_parse_recipe` assumes.
        "applied": None if recipe.applied == recipe.made_by(recipe.at) else recipe.applied,
    }
    return {name: value for name, value in values.items() if value is not None}


def _serialize_intervention(intervention: Intervention) -> list[Any]:
    """Return a user's action as the list [instant, verb, arguments].

    If the verb has a single parameter, `arguments` is that parameter's value instead of a dict.
    """
    arguments = dict(intervention.arguments)
    parameters = VERBS[intervention.verb]
    if len(parameters) == 1:
        return [intervention.at, intervention.verb, arguments[parameters[0].name]]
    return [intervention.at, intervention.verb, arguments]


def _parse_recipes(rows: object) -> tuple[Recipe, ...]:
    if not isinstance(rows, list) or not 1 <= len(rows) <= MAX_RECIPES:
        raise BadLinkError(f"It doesn't contain a simulation with 1 to {MAX_RECIPES} runs.")
    try:
        return tuple(_parse_recipe(row) for row in rows)
    except (ValueError, TypeError, LookupError) as error:
        raise BadLinkError(f"It describes an impossible simulation: {error}.") from error


def _parse_recipe(row: object) -> Recipe:
    if not isinstance(row, dict) or not row.keys() <= _FIELDS:
        raise ValueError("a simulation can only have these fields: " + ", ".join(sorted(_FIELDS)))
    name = row.get("name")
    if not isinstance(name, str) or name not in {FREE, *SCENARIOS, *VARIANTS}:
        raise LookupError(f"no scenario is called {str(name)[:40]!a}")

    intervention_rows = require_list(row.get("did", []), MAX_INTERVENTIONS)
    interventions = tuple(_parse_intervention(item) for item in intervention_rows)
    at = _require_non_negative_int(row.get("at", 0))
    free = None if row.get("free") is None else FreeLab.unpacked(row["free"])
    rules = None if row.get("rules") is None else RuleSettings(**unpacked(row["rules"], OPTION_FIELDS))
    seed = None if row.get("seed") is None else _require_non_negative_int(row["seed"])
    applied = None if row.get("applied") is None else _require_non_negative_int(row["applied"])

    recipe = Recipe(name, seed, rules, free, interventions).at_instant(at)
    return recipe if applied is None else replace(recipe, applied=applied)


def _parse_intervention(row: object) -> Intervention:
    if not isinstance(row, list) or len(row) != len(("at", "verb", "arguments")):
        raise ValueError("an intervention must have a time, a verb and a target")
    at, verb, arguments = row
    if not isinstance(verb, str) or verb not in VERBS:
        raise ValueError(f"nobody can {str(verb)[:40]!a} here")
    parameters = VERBS[verb]
    if len(parameters) == 1:
        arguments = {parameters[0].name: arguments}
    return Intervention.of(_require_non_negative_int(at), verb, unpacked(arguments, parameters))


def _require_non_negative_int(value: object) -> int:
    if isinstance(value, bool) or not isinstance(value, int) or value < 0:
        raise ValueError(f"expected a number that is 0 or more, found {str(value)[:20]!a}")
    if value > max(MAX_STORY_MILLIS, 2**31):  # an instant or a seed; `Recipe` checks the exact range
        raise ValueError("expected a smaller number")
    return value
