"""Validates the fields of a request's body or query, and describes them as JSON Schema.

`table.py` lists each route's fields, and `kinds.py` has the types that check a single value.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from webui.api.kinds import FieldType, Schema
from webui.api.problems import ProblemError


@dataclass(frozen=True, slots=True)
class Field:
    """The definition of one body field or query parameter.

    `description` is for the OpenAPI document. If `required_without` names another field, this field is required
    whenever that one is missing. Only one field of a body can set `required_without`.
    """

    name: str
    kind: FieldType
    description: str = ""
    required: bool = False
    default: Any = None
    required_without: str | None = None

    def is_required_for_request(self, given: Mapping[str, Any]) -> bool:
        """Return whether a request with these values needs this field."""
        if self.required_without is not None:
            return given.get(self.required_without) is None
        return self.required


def read_fields(fields: tuple[Field, ...], given: Mapping[str, Any]) -> dict[str, Any]:
    """Validate `given` against the fields, and return the values by name.

    An optional field that is missing or null gets its default. An unknown or missing field leads to a 400.
    """
    known = [field.name for field in fields]
    for name in given:
        if name not in known:
            shown = ascii(name[:40])
            expected = f"one of {', '.join(known)}" if known else "no fields"
            raise ProblemError(400, f"{shown} is not a known field, expected {expected}", name[:40])

    values = {}
    for field in fields:
        value = given.get(field.name)
        if value is None and not field.is_required_for_request(given):
            values[field.name] = field.default
        elif field.name not in given:
            raise ProblemError(400, f"{field.name}: is missing", field.name)
        else:  # a required field that is null comes here, and its type rejects it
            values[field.name] = field.kind.read(field.name, value)
    return values


def build_object_schema(fields: tuple[Field, ...]) -> Schema:
    """Return the JSON Schema of a body with these fields. An optional field can also be null."""
    properties: dict[str, Schema] = {}
    for field in fields:
        schema = field.kind.schema()
        if not field.required:
            schema = {"anyOf": [schema, {"type": "null"}]}
            if field.default is not None:
                schema["default"] = field.default
        properties[field.name] = schema | {"description": field.description}
    required = [field.name for field in fields if field.required]
    body = {"type": "object", "properties": properties, "required": required, "additionalProperties": False}
    for field in fields:
        if field.required_without is not None:
            body |= {
                "if": _build_required_field_schema(field.required_without),
                "else": _build_required_field_schema(field.name),
            }
    return body


def _build_required_field_schema(name: str) -> Schema:
    """Return the JSON Schema of an object that has this field, with a value other than null."""
    return {"required": [name], "properties": {name: {"not": {"type": "null"}}}}


@dataclass(frozen=True, slots=True)
class BatchItem:
    """The type of one object in a batch, which has fields of its own.

    An item with a wrong value is returned as its `ValueError`, so that the other items can proceed. A wrong
    type or an unknown field causes the whole batch to be rejected.
    """

    fields: tuple[Field, ...]

    def read(self, name: str, value: Any) -> dict[str, Any] | ValueError:
        """Return the item's values by field name, or the `ValueError` for an invalid value."""
        if not isinstance(value, dict):
            raise TypeError(f"{name}: expected an object")
        try:
            return read_fields(self.fields, value)
        except ValueError as refusal:
            return refusal
        except TypeError as error:
            raise TypeError(f"{name}.{error}") from error
        except ProblemError as error:
            raise ProblemError(error.status, f"{name}: {error.detail}", name) from error

    def schema(self) -> Schema:
        """Return the JSON Schema of an object with the item's fields."""
        return build_object_schema(self.fields)
