"""Signing in through a proxy, which can change the Host header and end the TLS connection."""

import pytest

from jobqueue import StoreError
from tests.live.conftest import Live


@pytest.fixture
def sign_in(store, clock):
    client = Live(store, clock, with_tokens=True).client
    return lambda headers: client.post("/live/sign-in", data={"token": "operator"}, headers=headers)


@pytest.mark.parametrize(
    ("headers", "is_secure"),
    [
        ({"Origin": "http://localhost", "X-Forwarded-Proto": "http"}, False),
        ({"Origin": "https://localhost"}, True),
        ({"X-Forwarded-Proto": "https"}, True),
    ],
)
def test_the_cookie_is_secure_if_the_browser_uses_tls(sign_in, headers, is_secure):
    assert ("; Secure" in sign_in(headers).headers["Set-Cookie"]) == is_secure


@pytest.mark.parametrize("origin", ["https://jobs.example", "https://localhost:8443"])
@pytest.mark.parametrize("site", ["same-origin", "cross-site"])
def test_a_refusal_names_the_header_if_the_proxy_can_be_at_fault(sign_in, origin, site):
    answer = sign_in({"Origin": origin, "Sec-Fetch-Site": site})
    assert answer.status_code == 403
    assert ("proxy_set_header Host $http_host;" in answer.text) == (site == "same-origin")


def test_without_a_sign_in_there_is_no_sign_out(live):
    assert "Sign out" not in live.page()


def test_a_page_opened_in_an_outage_reloads_itself(live, monkeypatch):
    def fail():
        raise StoreError("it is down")

    monkeypatch.setattr(live.store, "stats", fail)
    assert live.client.get("/live/").headers["Refresh"] == "5"
