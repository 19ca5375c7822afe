from __future__ import annotations

from contextlib import ExitStack
from functools import cache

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
def cleanup():
    """Holds each release's process and data, so that they are built once in any test order."""
    with ExitStack() as stack:
        yield stack


@pytest.fixture(scope="session")
def installation_of(cleanup, stripe_url, tmp_path_factory):
    @cache
    def start(release):
        tree = release.extract(tmp_path_factory.mktemp(release.commit))
        home = tmp_path_factory.mktemp("old")
        return cleanup.enter_context(Installation(tree, home=home, stripe_url=stripe_url))

    return start


@pytest.fixture(scope="session")
def current_version(stripe_url, tmp_path_factory):
    with Installation(ROOT, home=tmp_path_factory.mktemp("new"), stripe_url=stripe_url) as sarvex:
        yield sarvex


@pytest.fixture(scope="session")
def interface(current_version):
    return current_version.call("describe")


@pytest.fixture(scope="session")
def empty_database(cleanup, installation_of):
    @cache
    def create(release):
        """Each release continues from the previous one, so that no migration runs twice."""
        position = RELEASES.index(release)
        previous = create(RELEASES[position - 1]) if position else "template1"
        database = cleanup.enter_context(new_database(copy_of=previous))
        installation_of(release).migrate(database)
        return database

    return create


@pytest.fixture(scope="session")
def data_of(cleanup, empty_database, installation_of, current_version, interface, stripe_url):
    @cache
    def record_and_migrate(release):
        recording = Recording(
            installation_of(release),
            cleanup.enter_context(new_database(copy_of=empty_database(release))),
            release=release,
            stripe=SandboxControl(stripe_url),
            receiver=cleanup.enter_context(receiver()),
            covered_routes=() if release == RELEASES[-1] else interface["routes"],
        )
        database = cleanup.enter_context(new_database(copy_of=recording.database))
        # The longest upgrade runs exactly as in production.
        current_version.migrate(database, quick=release != RELEASES[0])
        with current_version.using(database):
            current_version.call("task", "orders.index_orders")
        return recording, database

    return record_and_migrate


@pytest.fixture(scope="session")
def release_tree(release, installation_of):
    """The path of the release's source tree."""
    return installation_of(release).tree


@pytest.fixture(scope="session")
def old(release, data_of):
    """The recording of the release's data and behaviour."""
    return data_of(release)[0]


@pytest.fixture(scope="session")
def migrated(release, data_of):
    """The release's database after migration and search indexing. Do not write to it."""
    return data_of(release)[1]


@pytest.fixture
def upgraded(migrated):
    """This test's own copy of the migrated database, with an empty Redis."""
    with redis.from_url(settings.REDIS_URL) as client:
        client.flushdb()
    with new_database(copy_of=migrated) as database:
        yield database


@pytest.fixture
def current(current_version, upgraded):
    """The current code, running on the release's data."""
    with current_version.using(upgraded):
        yield current_version
