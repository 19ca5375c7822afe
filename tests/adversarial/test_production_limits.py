"""A burst of carts under one mandate, on a server with production's timeouts and capacity."""

import os
import random
import time
from collections import Counter
from functools import partial
from itertools import count, cycle, islice

import pytest

from orders.models import ApiKey, Order
from tests.protocols.entry_points import ENTRY_POINTS
from tests.support.database.threads import at_once
from tests.support.deployment.processes import web_process
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, stock_of
from tests.support.spending.mandates import new_mandate, spent_and_held

CARTS, ALLOWED, PRICE = 80, 60, 1500
# The only settings of the test run that the server inherits. None is a limit.
INHERITED = ("SARVEX_HOME", "SARVEX_INSECURE_HTTP", "SARVEX_TEST_")
IN_PROGRESS = ("pending", "checkout_in_progress")


@pytest.fixture
def server(database, stripe_url, tmp_path, monkeypatch):
    for name in list(os.environ):
        if name.startswith("SARVEX_") and not name.startswith(INHERITED):
            monkeypatch.delenv(name)
    with web_process(tmp_path, database=database, stripe=stripe_url) as url:
        yield url


def until_final(send):
    """Retry as documented: the same request, after Retry-After, with backoff and jitter."""
    deadline = time.monotonic() + TEST_TIMEOUT
    for attempt in count():
        result = send()
        retry_after = int(result.response.headers.get("Retry-After", 0))
        if not retry_after and result.code not in IN_PROGRESS:
            break
        assert time.monotonic() < deadline, result
        time.sleep(retry_after + random.uniform(0, 2 ** min(attempt, 3)))
    return result.code


@pytest.mark.extended
def test_a_burst_spends_exactly_the_mandate(acme, server):
    ApiKey.objects.filter(merchant=acme.id, role="agent").update(requires_mandate=True)
    add_product(acme, price=PRICE, stock=CARTS)
    mandate_id = new_mandate(acme, max_total=ALLOWED * PRICE)
    agents = [entry_point(acme.at(server)) for entry_point in ENTRY_POINTS.values()]
    carts = {agent.open(): agent for agent in islice(cycle(agents), CARTS)}
    # The provider's response to every seventh payment is lost, so some clients always retry.
    tokens = cycle(["pm_sandbox_drop_after", *["pm_card_visa"] * 6])
    purchases = [
        partial(agent.complete, checkout_id, next(tokens), key=new_key(), header=mandate_id)
        for checkout_id, agent in carts.items()
    ]

    codes = at_once(*(partial(until_final, purchase) for purchase in purchases))

    assert Counter(codes) == {"paid": ALLOWED, "mandate_limit_exceeded": CARTS - ALLOWED}
    paid = [checkout_id for checkout_id, code in zip(carts, codes, strict=True) if code == "paid"]
    ordered = Order.objects.filter(merchant=acme.id).values_list("checkout_id", flat=True)
    assert sorted(ordered) == sorted(paid)
    assert acme.provider().summary().charges == ALLOWED
    assert spent_and_held(acme, mandate_id) == (ALLOWED * PRICE, 0)
    assert stock_of(acme) == (CARTS - ALLOWED, 0)
