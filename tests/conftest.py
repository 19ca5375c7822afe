"""Shared fixtures: real PostgreSQL and Redis, the Stripe simulator and merchants.

Tests commit for real. Each file starts with an empty database, and each test creates its own
merchants.
"""

from __future__ import annotations

import math
import secrets
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import hypothesis
import pytest
import uuid6
from django.conf import settings
from django.db import connection
from django.test.client import ClientHandler
from hypothesis.internal.conjecture import providers
from pytest_django.plugin import DjangoDbBlocker

from idempotency import replay_cache, rows, timeline, wake_ups
from idempotency.redis_client import redis_client
from orders.api import authentication
from orders.api.protocols import caches
from orders.clock import Stopwatch
from orders.handlers.transport import clock_at
from orders.sandbox.client import SandboxControl
from orders.sandbox.woocommerce_client import ShopControl
from orders.ui.sign_in.hashing import QueuedPasswordHasher
from tests.support.database.cleaning import Snapshot
from tests.support.database.databases import own_database
from tests.support.database.threads import connections_kept
from tests.support.deployment.processes import (
    LONG_DATABASE_WAITS,
    api_bases,
    sandbox_process,
    web_process,
)
from tests.support.runner import proof
from tests.support.shops.shop import Shop, open_shop

rows.DETECT_CHANGES_IN_PLACE = True
hypothesis.settings.register_profile("untimed", deadline=None)  # a busy machine is not a failure
hypothesis.settings.load_profile("untimed")
if not proof.IS_FULL:
    # Hypothesis parses every imported source file for constants to try, in every worker.
    pytest.MonkeyPatch().setattr(providers, "is_local_module_file", lambda _: False)


@pytest.fixture(scope="session", autouse=True)
def database(
    django_test_environment: None, django_db_blocker: DjangoDbBlocker, worker_id: str
) -> Iterator[str]:
    """Create this process's database, allow real commits, and yield its name."""
    name = f"sarvex_test_{worker_id}"
    with django_db_blocker.unblock(), own_database(name):
        yield name


@pytest.fixture(scope="session", autouse=True)
def initial_rows(database):
    return Snapshot()


@pytest.fixture(scope="module", autouse=True)
def clean_database(database, initial_rows):
    """Remove the rows and rate limit counters of earlier files."""
    # A folder's running stack has its own database, which must not be emptied under its workers.
    if connection.settings_dict["NAME"] == database:
        initial_rows.restore()
        timeline.timeline()  # cache it, as a first request would
        connection.close()
    if counters := redis_client().keys("sarvex:limits*"):
        redis_client().delete(*counters)


@pytest.fixture(scope="module")
def alone(database: str) -> Iterator[None]:
    """Give a file its own database, whose schema, settings and statistics it may change."""
    with own_database(f"{database}_alone"):
        yield


@pytest.fixture(scope="session", autouse=True)
def cheap_passwords() -> Iterator[None]:
    """Derive passwords in one round: a million, as in production, take half a second each."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(QueuedPasswordHasher, "iterations", 1)
        yield


@pytest.fixture(scope="session", autouse=True)
def no_auth_failure_limit() -> Iterator[None]:
    """Turn off the only limit that tests would share, as they all come from one IP."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(settings, "SARVEX_AUTH_FAILURE_LIMIT", 0)
        patch.setenv("SARVEX_AUTH_FAILURE_LIMIT", "0")
        yield


@pytest.fixture(scope="session", autouse=True)
def middleware_loaded_once() -> Iterator[None]:
    """Give every test client the same middleware, as a server has one for all requests.

    Loading it lists all static files, which takes longer than most requests.
    """
    shared = ClientHandler()
    shared.load_middleware()

    def load(self: ClientHandler, is_async: bool = False) -> None:
        self._middleware_chain = shared._middleware_chain  # type: ignore[attr-defined]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ClientHandler, "load_middleware", load)
        yield


@pytest.fixture(scope="session")
def stripe_url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Run the provider simulators for the session."""
    with sandbox_process(tmp_path_factory.mktemp("sandbox")) as url:
        yield url


@pytest.fixture
def stripe(stripe_url: str, monkeypatch: pytest.MonkeyPatch) -> Iterator[SandboxControl]:
    """Point Sarvex at the simulators and yield their controls. Reset faults and the clock later.

    Each provider's time is already known, as in a process that has made an earlier request.
    """
    for name, url in api_bases(stripe_url).items():
        monkeypatch.setattr(settings, name, url)
        clock_at(url).observe(datetime.now(UTC), sent_at=Stopwatch.now())
    control = SandboxControl(stripe_url)
    yield control
    control.clear_faults()
    control.reset_clock()


@pytest.fixture
def woo(stripe: SandboxControl) -> ShopControl:
    """Open an empty simulated WooCommerce shop."""
    return stripe.woocommerce(f"shop-{secrets.token_hex(6)}")


@pytest.fixture
def acme(stripe: SandboxControl) -> Shop:
    """Create a merchant that confirms orders automatically."""
    return open_shop("acme")


@pytest.fixture
def rival(stripe: SandboxControl) -> Shop:
    """Create a second merchant."""
    return open_shop("rival")


@pytest.fixture(scope="session")
def web(database: str, stripe_url: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Run the real web server, two processes, for the session."""
    folder: Path = tmp_path_factory.mktemp("web")
    with web_process(
        folder,
        database=database,
        stripe=stripe_url,
        wsgi="tests.support.deployment.patient_wsgi",
        SARVEX_DUPLICATE_WAIT="60",  # fifty at once may take long on a busy machine
        EMAIL_HOST="127.0.0.1",  # so that mails are offered; nothing here sends them
        DEFAULT_FROM_EMAIL="sarvex@example.com",
        **LONG_DATABASE_WAITS,
    ) as url:
        yield url


@pytest.fixture
def no_cache_expiry(monkeypatch):
    """Keep the API key and the timeline id cached, so that no periodic refresh adds a query."""
    monkeypatch.setattr(authentication, "CACHE_TTL", math.inf)
    monkeypatch.setattr(timeline, "_cached", (timeline.timeline(), math.inf))
    authentication.clear_cache()


@pytest.fixture(autouse=True)
def clear_caches() -> Iterator[None]:
    """Clear in-process caches before each test, and check for leaked connections after it."""
    authentication.clear_cache()
    caches.clear_all()
    wake_ups._sender_wake_ups.flush()  # an earlier test's could reach a Redis that this one watches
    replay_cache.reset_backoff()
    # UUIDs continue from the latest timestamp seen, which time travel may have put in the future.
    uuid6._last_v7_timestamp = None
    yield
    connection.close()
    assert not connections_kept(), "the test has left a thread with a connection of the pool"
