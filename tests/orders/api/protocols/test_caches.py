"""A burst of requests reads an expired setting once."""

import time
from functools import partial

import pytest

from orders.api.protocols.caches import ExpiringCache
from tests.support.database.threads import at_once

pytestmark = pytest.mark.slow


def test_requests_that_find_an_expired_value_share_the_new_one():
    cache, versions = ExpiringCache(), iter(range(2, 10))
    cache.put("shop", 1, read_at=time.monotonic() - 60)

    def read(_):
        time.sleep(0.05)  # a query
        return next(versions)

    assert set(at_once(*[partial(cache.load, "shop", read)] * 4)) == {2}
