"""Parses an HTTP request from requests or httpx into the parts that http.py needs for a step.

POST https://bank.test/charges?dry=1 with the JSON body {"card": {"last": 17}} has the subject "POST bank.test",
the query {"dry": "1"}, and the fields {"card.last": 17}.
"""

import re
from collections.abc import Mapping
from urllib.parse import parse_qs, urlsplit

from jobqueue.testing import guesses
from jobqueue.testing.auto.flattening import flat, parsed
from jobqueue.testing.tags import Tag


class Request:
    """The parsed parts of an HTTP request.

    Attributes:
        subject: its method and its host, such as "POST bank.test".
        endpoint: the same with its path, such as "POST bank.test/charges".
        query: the parameters in its URL.
        fields: the values in its body.
        key: its idempotency key, whose text is `key.value`; None if it has none. It's guessed from the names of
            the headers and fields. The user can rule a name out with `crash_test(ignore=[...])`.
        reads: whether its method is meant to change nothing.
        replaces: whether its method is meant to give the same result when it's repeated.
    """

    def __init__(
        self, method: str, url: str, headers: Mapping[str, str], body: object, ignore: tuple[str, ...]
    ) -> None:
        self.method = method
        self.url = url
        self.body = body
        self.parts = urlsplit(url)
        self.host = self.parts.hostname or ""
        self.subject = f"{method} {self.host}"
        self.endpoint = self.subject + self.parts.path
        self.reads = method in {"GET", "HEAD", "OPTIONS"}
        self.replaces = method in {"PUT", "DELETE"}
        self.query = _parse_form(self.parts.query)
        self.fields = _parse_body_fields(headers, body)

        # A field of a nested object, such as "metadata.idempotency_key", is only data.
        top_level = [(name, value) for name, value in self.fields.items() if "." not in name]
        self.key = guesses.key_in([*headers.items(), *self.query.items(), *top_level], ignore)

    def words(self) -> str:
        """Format the request for a report, with its method, host, path, query and idempotency key."""
        text = self.endpoint
        if self.parts.query:
            text += f"?{self.parts.query}"
        if self.key:
            text += f" with key {self.key.value!r}"
        return text

    def tag(self) -> str:
        """Return the request's `Tag`, which is `READ`, `REPLACES`, `KEYED` or `UNKEYED`.

        The tag says what a repeat of the request does.
        """
        if self.reads:
            return Tag.READ
        if self.replaces:
            return Tag.REPLACES
        return Tag.KEYED if self.key else Tag.UNKEYED


def _parse_body_fields(headers: Mapping[str, str], body: object) -> dict[str, object]:
    """Parse a JSON or form body into flat fields.

    Any other body becomes a single field, "body".
    """
    if not isinstance(body, str | bytes):  # a stream can be read only once, so leave it to the real request
        return {"body": "a stream" if body else body}

    content_type = str(headers.get("Content-Type", ""))
    if boundary := re.search(r'boundary="?([^";]+)', content_type):  # it's random, so take it out
        data = body.encode() if isinstance(body, str) else body
        body = data.replace(boundary[1].encode(), b"")

    value = parsed(body)
    if isinstance(value, str) and "x-www-form-urlencoded" in content_type:
        value = _parse_form(value)
    return flat(value) if isinstance(value, dict) else flat(value, "body")


def _parse_form(text: str) -> dict[str, str]:
    return {name: ",".join(values) for name, values in parse_qs(text, keep_blank_values=True).items()}
