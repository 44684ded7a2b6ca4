"""Builds the OpenAPI 3.1 document from the table of routes, so that it can't drift from the API."""

from http import HTTPStatus
from typing import Any

from webui.api.calls import Route
from webui.api.fields import Field, build_object_schema
from webui.api.kinds import Schema
from webui.api.record_schemas import PROBLEM_REFERENCE, RecordSchemas


def build_document(routes: tuple[Route, ...], prefix: str, version: str) -> dict[str, Any]:
    """Return the OpenAPI document for these routes.

    Args:
        routes: every route.
        prefix: the URL prefix of the API.
        version: the version of jobkit.
    """
    schemas = RecordSchemas()
    paths: dict[str, dict[str, Any]] = {}
    for route in routes:
        by_method = paths.setdefault(prefix + route.template, {})
        by_method[route.method.lower()] = _build_operation(route, schemas)
    return {
        "openapi": "3.1.0",
        "info": {"title": "jobkit", "version": version, "description": "A job queue with leases and tokens."},
        "paths": paths,
        "components": {
            "schemas": dict(sorted(schemas.by_name.items())),
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
        },
    }


def _build_operation(route: Route, schemas: RecordSchemas) -> dict[str, Any]:
    operation: dict[str, Any] = {
        "operationId": route.name,
        "summary": route.summary,
        "responses": _build_responses(route, schemas),
        "parameters": [
            *map(_build_path_parameter, route.path_variables),
            *map(_build_query_parameter, route.query),
        ],
    }
    if route.roles:
        operation["security"] = [{"token": []}]
        operation["description"] = f"Required role: {' or '.join(sorted(route.roles))}."
    if route.body:
        operation["requestBody"] = {
            "required": True,
            "content": {"application/json": {"schema": build_object_schema(route.body)}},
        }
    return operation


def _build_responses(route: Route, schemas: RecordSchemas) -> dict[str, Any]:
    responses: dict[str, Any] = {}
    for status, record in route.responses.items():
        if record is str:
            content: Schema = {"text/plain": {"schema": {"type": "string"}}}
        else:
            content = {"application/json": {"schema": schemas.build_schema(record)}}
        responses[str(status)] = {"description": HTTPStatus(status).phrase, "content": content}
    for status in sorted(route.problems - set(route.responses)):
        responses[str(status)] = {
            "description": HTTPStatus(status).phrase,
            "content": {"application/problem+json": {"schema": PROBLEM_REFERENCE}},
        }
    return responses


def _build_path_parameter(name: str) -> Schema:
    schema = {"type": "string", "minLength": 1}
    return {"name": name, "in": "path", "required": True, "schema": schema}


def _build_query_parameter(field: Field) -> Schema:
    schema = field.kind.schema() | ({} if field.default is None else {"default": field.default})
    return {"name": field.name, "in": "query", "description": field.description, "schema": schema}
