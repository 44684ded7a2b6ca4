"""The application, asked without a network."""

from __future__ import annotations

import random
from copy import copy
from typing import TYPE_CHECKING

import pytest

from tests.webui.pages import BoardClient
from webui import create_app
from webui.missions.hints import Hints

if TYPE_CHECKING:
    from flask import Flask
    from flask.testing import FlaskClient


@pytest.fixture(autouse=True)
def patient_reports(monkeypatch: pytest.MonkeyPatch) -> None:
    """A report waits only a second for a running board, whose first page takes longer on a busy machine."""
    monkeypatch.setattr("webui.cli.learn.board_link._FETCH_TIMEOUT_SECONDS", 60)


@pytest.fixture(scope="module", autouse=True)
def quick_checks(known_passes: None) -> None:
    """These tests are about pages, so a check that some code has passed needn't run again."""


@pytest.fixture(scope="session")
def shared_app() -> Flask:
    """Return one application for all tests: compiling its routes and templates takes longer than a test."""
    return create_app({"TESTING": True})


@pytest.fixture
def app(shared_app: Flask, monkeypatch: pytest.MonkeyPatch) -> Flask:
    """Return the application as if it were new; what goes wrong in it is raised here and not made a page."""
    monkeypatch.setattr(shared_app, "config", copy(shared_app.config))
    shared_app.extensions["hints"] = Hints()
    return shared_app


@pytest.fixture
def client(app: Flask) -> FlaskClient:
    return app.test_client()


@pytest.fixture
def board(app: Flask) -> BoardClient:
    """Return an open board of the zombie scenario."""
    return BoardClient(app, "zombie")


@pytest.fixture
def dice() -> random.Random:
    """Return dice that a test throws after it has said from which seed."""
    return random.Random(0)  # noqa: S311 - a walk, no secret
