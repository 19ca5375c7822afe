"""Fixtures for tests of the whole service, including some shared with the API tests."""

from __future__ import annotations

import os
import runpy
from collections.abc import Iterator
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from sarvex.config.variables import variables
from sarvex.dev.procfile import PRODUCTION, commands_of
from sarvex.dev.servers import CHECKOUT
from tests.orders.api.conftest import shared_shop
from tests.support.database.databases import database_url_of
from tests.support.deployment.processes import api_bases, free_port, running
from tests.support.shops.shop import Shop

__all__ = ["shared_shop"]


@pytest.fixture(scope="module")
def server(
    database: str, stripe_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[str]:
    """Run the Procfile's web process."""
    port = str(free_port())
    url = f"http://127.0.0.1:{port}"
    command = [*commands_of(PRODUCTION, {})["web"], "--host", "127.0.0.1"]
    env = {"PORT": port, "DATABASE_URL": database_url_of(database), **api_bases(stripe_url)}
    log = tmp_path_factory.mktemp("server") / "web.log"
    with running(command, url=f"{url}/readyz", log=log, env=env):
        yield url


@pytest.fixture
def load_settings(tmp_path):
    """Return a function that evaluates the settings with a `.env` and only the given variables."""

    def load(content, **environment):
        (tmp_path / ".env").write_bytes(content.encode() if isinstance(content, str) else content)
        with (
            patch.dict(os.environ, environment, SARVEX_STARTED_IN=str(tmp_path), clear=True),
            patch.dict(vars(variables)),
            patch("sarvex.metrics.files.store_metrics_in"),  # this process keeps its metrics files
        ):
            return SimpleNamespace(**runpy.run_path(str(CHECKOUT / "sarvex/settings.py")))

    return load


@pytest.fixture
def shop(server: str, acme: Shop) -> Shop:
    """Return a merchant whose requests go over HTTP."""
    return acme.at(server)
