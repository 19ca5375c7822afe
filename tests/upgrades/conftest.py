from __future__ import annotations

import pytest
import redis
from django.conf import settings

from orders.sandbox.client import SandboxControl
from tests.orders.webhooks.receivers import receiver
from tests.upgrades.installation import Installation
from tests.upgrades.recording import Recording
from tests.upgrades.releases import RELEASES, ROOT
from tests.upgrades.stored_data import new_database


@pytest.fixture(scope="session", params=RELEASES, ids=lambda release: release.version)
def release(request):
    return request.param


@pytest.fixture(scope="session")
def release_tree(release, tmp_path_factory):
    """The path of the release's source tree."""
    return release.extract(tmp_path_factory.mktemp(release.commit))


@pytest.fixture(scope="session")
def old(release, release_tree, stripe_url, tmp_path_factory):
    """What the release stored, and how it behaved."""
    sarvex = Installation(release_tree, home=tmp_path_factory.mktemp("old"), stripe_url=stripe_url)
    with new_database() as database, receiver() as shop:
        with sarvex:
            recording = Recording(
                sarvex,
                database,
                stored_format=release.stored_format,
                stripe=SandboxControl(stripe_url),
                receiver=shop,
            )
        yield recording


@pytest.fixture(scope="session")
def current_version(stripe_url, tmp_path_factory):
    with Installation(ROOT, home=tmp_path_factory.mktemp("new"), stripe_url=stripe_url) as sarvex:
        yield sarvex


@pytest.fixture(scope="session")
def migrated(old, current_version):
    """The release's database after today's `migrate` and search indexing. Do not write to it."""
    with new_database(copy_of=old.database) as database:
        current_version.migrate(database)
        with current_version.using(database):
            current_version.call("task", "orders.index_orders")
        yield database


@pytest.fixture
def upgraded(migrated):
    """This test's own copy of the migrated database, with an empty Redis."""
    with redis.from_url(settings.REDIS_URL) as cache:
        cache.flushdb()
    with new_database(copy_of=migrated) as database:
        yield database


@pytest.fixture
def today(current_version, upgraded):
    """Today's code, running on the release's data."""
    with current_version.using(upgraded):
        yield current_version
