from __future__ import annotations

from collections.abc import Iterator

import pytest
import redis
from django.conf import settings

from tests.idempotency.cache_entries import wipe


@pytest.fixture
def server() -> Iterator[redis.Redis]:
    """A direct connection to Redis, with the replay cache emptied."""
    client = redis.Redis.from_url(settings.REDIS_URL, protocol=2)
    wipe(client)
    yield client
    client.close()
