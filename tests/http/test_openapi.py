"""The description of the API is true: it names what there is, and what is answered looks as it says."""

from __future__ import annotations

import json

import pytest
from jsonschema import Draft202012Validator  # type: ignore[import-untyped]

from tests.http.described_api import DOCUMENT, OPERATIONS, busy, token_for
from webui import create_app
from webui.api import OPENAPI_ROUTE, PREFIX, ROUTES  # type: ignore[attr-defined]
from webui.middleware.auth import Role


def checked(answer, path, method) -> None:
    """Refuse an answer that the description does not know, or describes otherwise."""
    reported = DOCUMENT["paths"][path][method]["responses"]
    assert str(answer.status_code) in reported, (
        f"{method} {path} answered {answer.status_code}: {answer.text[:300]}"
    )
    (media, content), *others = reported[str(answer.status_code)]["content"].items()
    assert not others
    assert answer.mimetype == media
    if media.endswith("json"):
        schema = content["schema"] | {"components": DOCUMENT["components"]}
        Draft202012Validator(schema).validate(answer.json)


def test_it_names_every_route_and_no_other(api) -> None:
    """What Flask serves below the prefix is what is described, with the same variables."""
    served = {
        (method.lower(), rule.rule.replace("<name:", "{").replace("<", "{").replace(">", "}"))
        for rule in api.app.url_map.iter_rules()
        for method in rule.methods - {"HEAD", "OPTIONS"}
        if rule.rule.startswith(PREFIX)
    }
    assert {(method, path) for method, path, _ in OPERATIONS} == served
    assert len(served) == len(ROUTES) + 1
    assert api.get("/openapi.json", None).json == DOCUMENT | {"servers": [{"url": "/"}]}


def test_it_names_the_prefix_as_its_server(api) -> None:
    """A generated client puts the server before each path, and must arrive behind the proxy."""
    client = create_app({"PREFIX": "/user/ada"}, api.app.extensions["service"]).test_client()
    assert client.get(f"/user/ada{PREFIX}/openapi.json").json["servers"] == [{"url": "/user/ada"}]


def test_it_is_a_valid_document() -> None:
    """Operation ids are unique, each variable of a path is described, each reference leads somewhere."""
    ids = [operation["operationId"] for _, _, operation in OPERATIONS]
    assert len(ids) == len(set(ids)) == len(ROUTES) + 1
    for _, path, operation in OPERATIONS:
        in_path = {each["name"] for each in operation["parameters"] if each["in"] == "path"}
        assert in_path == {part.strip("{}") for part in path.split("/") if "{" in part}
    text = json.dumps(DOCUMENT)
    for name in set(text.split("#/components/schemas/")[1:]):
        assert name.split('"')[0] in DOCUMENT["components"]["schemas"]


def test_roles_are_described() -> None:
    """What a token has to be for is said where a token is asked for."""
    for route in ROUTES:
        path = PREFIX + route.template
        reported = DOCUMENT["paths"][path][route.method.lower()]
        assert ("security" in reported) == bool(route.roles)
        for role in route.roles:
            assert Role(role).value in reported["description"]
    assert not OPENAPI_ROUTE.roles


def test_what_is_answered_looks_as_described() -> None:
    """One good request of every kind, and the refusals that each knows."""
    api = busy()
    bodies = {
        "submit": [
            {"type": "mail"},
            {"type": "mail", "requestKey": "k"},
            {"type": "mail", "requestKey": "k"},
            {},
        ],
        "claim": [{"workerId": "w", "leaseMillis": 1000, "limit": 2}, {"workerId": "w", "leaseMillis": 0}],
        "renew": [{"generation": 1, "leaseMillis": 1000}, {"generation": 5, "leaseMillis": 1000}],
        "complete": [{"generation": 1}, {"generation": 1}, {"generation": 2}],
        "submit_many": [
            {"jobs": [{"type": "mail"}]},
            {"jobs": [{"type": "mail", "deadline": 0}]},
            {"jobs": []},
        ],
        "complete_many": [{"items": [{"jobId": "J2", "generation": 1}, {"jobId": "J1", "generation": 9}]}],
        "fail_many": [{"items": [{"jobId": "J1", "generation": 9}]}, {"items": [{"jobId": "J1"}]}],
        "redrive": [{"note": "x"}, {"note": "x"}, {}],
        "redrive_many": [{"note": "x", "ids": ["J4", "J1"]}],
        "pause": [{"type": "mail"}, {}],
        "resume": [{"type": "mail"}, {}],
    }
    seen = set()
    for method, path, operation in OPERATIONS:
        target = path.removeprefix(PREFIX).replace("{type}", "mail")
        job = {"cancel": "J5", "redrive": "J4"}.get(operation["operationId"], "J1")
        for body in bodies.get(operation["operationId"], [{"generation": 1}]):  # type: ignore[attr-defined]
            for id_ in (job, "J999"):
                url, token = target.replace("{job_id}", id_), token_for(operation)
                answer = api.get(url, token) if method == "get" else api.post(url, token, body)
                checked(answer, path, method)
                seen.add(answer.status_code)
            checked(api.ask(method.upper(), target.replace("{job_id}", job), None), path, method)
    assert {200, 201, 207, 400, 404, 409, 422} <= seen


@pytest.mark.parametrize(
    ("job", "is_valid"),
    [
        ({"type": "mail"}, True),
        ({"payloadRef": "files/7"}, True),
        ({"payloadRef": "files/7", "type": None}, True),
        ({}, False),
        ({"payload": "hello"}, False),
        ({"payloadRef": None}, False),
        ({"type": None}, False),
    ],
)
def test_a_job_needs_a_type_or_a_payload_ref(api, job, is_valid):
    for path, body, accepted in [("/jobs", job, 201), ("/jobs/batch", {"jobs": [job]}, 200)]:
        content = DOCUMENT["paths"][PREFIX + path]["post"]["requestBody"]["content"]
        assert Draft202012Validator(content["application/json"]["schema"]).is_valid(body) == is_valid
        assert api.post(path, "producer:default", body).status_code == (accepted if is_valid else 400)
