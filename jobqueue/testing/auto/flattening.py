"""Turns what a job writes, such as a row, a JSON body or a file, into the flat `Fields` of an effect.

An effect is a lasting change that a job makes. The crash test compares the effects of a run with faults with
those of a run without. Flat fields can be compared one by one, and named in the test's `ignore` option:

    flat({"user": {"tags": ["a"]}})   is {"user.tags.0": "a"}
    content(b"a text file")           is [{"line": "a text file"}]
"""

import gzip
import hashlib
import io
import json
import re
import zipfile
import zlib
from collections.abc import Mapping
from contextlib import suppress

from jobqueue.testing.outside.effects import Fields
from jobqueue.testing.workers.wording import shown

_JSON_START = re.compile(r"\s*[-\d[{]")  # of a number, an array or an object


def flat(value: object, name: str = "") -> Fields:
    """Flatten a nested value into a dict of scalars, with dotted keys such as "user.tags.0"."""
    if isinstance(value, set | frozenset):
        value = sorted(value, key=shown)
    if not isinstance(value, Mapping | list | tuple) or not value:
        return {name or "value": _normalize_scalar(value)}

    prefix = f"{name}." if name else ""
    fields: Fields = {}
    items = value.items() if isinstance(value, Mapping) else enumerate(value)
    for key, item in items:
        fields |= flat(item, f"{prefix}{key}")
    return fields


def _normalize_scalar(value: object) -> object:
    """Convert a value to text, a number, a bool or None, in a form that is the same in every run."""
    if isinstance(value, bytes | bytearray | memoryview):
        return text_of(bytes(value))
    if isinstance(value, float) or type(value).__name__ == "Decimal":
        return round(float(value), 6)  # type: ignore[arg-type]  # a sum's last digits depend on its order
    if value is None or isinstance(value, str | int):
        return value
    # `shown` is like `repr`, but gives only the type of an object whose `repr` may hold a memory address.
    return str(value) if type(value).__module__ in {"datetime", "uuid"} else shown(value)


def text_of(data: bytes) -> str:
    """Decode bytes as UTF-8 text, or return a string with their hash and size if they are binary."""
    with suppress(UnicodeDecodeError):
        if "\0" not in (text := data.decode()):
            return text
    # verdict/comparison.py reads the size back from this form.
    return f"binary-{hashlib.sha256(data).hexdigest()[:16]}-{len(data)}"


def parsed(data: bytes | str) -> object:
    """Parse data as a JSON object, array or number; return anything else as text."""
    text = data if isinstance(data, str) else text_of(data)
    with suppress(ValueError, RecursionError):
        if _JSON_START.match(text):
            return json.loads(text)
    return text


def content(data: bytes) -> list[Fields]:
    """Convert a file's bytes to effect fields, with one dict for each line, or a single dict for JSON.

    An archive holds the time of its writing, so its bytes differ in every run, which would hide a double
    append. So a gzip file counts as what it unpacks to, and a zip file also by its members' names.
    """
    members: list[Fields] = []
    with suppress(OSError, EOFError, zlib.error, zipfile.BadZipFile):  # a broken archive is only bytes
        if data.startswith(b"\x1f\x8b"):  # gzip
            data = gzip.decompress(data)
        elif data.startswith(b"PK\x03\x04"):  # zip
            with zipfile.ZipFile(io.BytesIO(data)) as archive:
                members = [{"member": name} for name in archive.namelist()]

    value = parsed(data)
    if isinstance(value, str):
        lines: list[Fields] = [{"line": line} for line in value.split("\n")]
        return members + lines
    return [*members, flat(value)]
