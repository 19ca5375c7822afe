"""Commits whose acknowledgement is lost, and statements that commit after their client left."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.orders.api.problems import problem
from tests.support.database.cut_wire import Wire, wire_to
from tests.support.database.databases import database_url_of
from tests.support.deployment.processes import web_process
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import BASKET, TEE, Reply, Shop, new_key, open_shop

pytestmark = pytest.mark.slow

Send = Callable[[Shop, str], Reply]


@pytest.fixture(scope="module")
def proxied_server(
    database: str, stripe_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[tuple[str, Wire]]:
    """Run a web server that reaches its database through a fault-injecting proxy."""
    folder: Path = tmp_path_factory.mktemp("wired")
    with (
        wire_to(database_url_of(database)) as wire,
        web_process(
            folder, database=database, stripe=stripe_url, workers=1, DATABASE_URL=wire.url
        ) as url,
    ):
        yield url, wire


def create(shop: Shop) -> Send:
    return lambda client, key: client.call("POST", "/checkout", BASKET, role="merchant", key=key)


def cancel(shop: Shop) -> Send:
    path = f"/checkout/{shop.checkout()}/cancel"
    return lambda client, key: client.call("POST", path, role="merchant", key=key)


def confirm(shop: Shop) -> Send:
    order_id = shop.bought()
    return lambda client, key: client.order_action(order_id, "confirm", key=key)


def ship(shop: Shop) -> Send:
    order_id = shop.bought()
    assert shop.order_action(order_id, "confirm").status == 200
    return lambda client, key: client.order_action(order_id, "ship", key=key)


@pytest.mark.parametrize("action", [create, cancel, confirm, ship])
class TestUnacknowledgedCommit:
    def test_is_reported_as_unknown_and_has_one_effect(
        self, proxied_server: tuple[str, Wire], action: Callable[[Shop], Send]
    ) -> None:
        (url, wire), key = proxied_server, new_key()
        shop = open_shop("byhand", confirm="manual").at(url)
        send = action(shop)

        # Creating reads the key first, outside the statement that commits.
        wire.cut_after_the_commit_of(TEE["name"] if action is create else key)
        lost, retry = send(shop, key), send(shop, key)

        detail = problem(lost, "service_unavailable")["detail"]
        assert "not known" in detail
        assert "same Idempotency-Key" in detail
        assert (retry.status // 100, retry.replayed) == (2, True)
        assert len(shop.mutations(idempotency_key=key)) == 1


class TestAGuardedStatement:
    # Only the accept statement contains the token, and only the settle statement this actor.
    @pytest.mark.parametrize("marker", ["pm_card_visa", "system:auto-confirm"])
    def test_whose_response_is_lost_still_gives_one_charge_and_one_order(
        self, proxied_server, acme, marker
    ):
        url, wire = proxied_server
        shop, checkout = acme.at(url), acme.checkout()

        wire.cut_after_the_commit_of(marker)
        first, retry = shop.complete(checkout, "buy"), shop.complete(checkout, "buy")

        assert wire.word == b""
        assert (first.status, first.replayed, retry.content) == (200, False, first.content)
        assert (acme.provider().summary().charges, len(acme.orders())) == (1, 1)

    def test_that_accepts_after_the_client_has_left_is_not_accepted_twice(
        self, proxied_server, acme
    ):
        url, wire = proxied_server
        shop, checkout = acme.at(url), acme.checkout()

        wire.cut_before_delivering("pm_card_visa")
        lost = shop.complete(checkout, "buy")
        assert "not known" in problem(lost, "service_unavailable")["detail"]
        assert acme.operations() == []
        wire.released.set()
        assert wire.delivered.wait(TEST_TIMEOUT)

        retry = shop.complete(checkout, "buy", headers={"Prefer": "respond-async"})
        assert (retry.status, retry.json()["status"]) == (202, "submitting")
        assert (len(acme.operations()), acme.provider().summary().charges) == (1, 0)

    @pytest.mark.parametrize(
        ("marker", "first_status"), [("pm_card_visa", 503), ("system:auto-confirm", 200)]
    )
    def test_that_arrives_after_the_purchase_changes_nothing(
        self, proxied_server, acme, marker, first_status
    ):
        url, wire = proxied_server
        shop, checkout = acme.at(url), acme.checkout()

        wire.cut_before_delivering(marker)
        first, retry = shop.complete(checkout, "buy"), shop.complete(checkout, "buy")
        entries = acme.mutations()
        wire.released.set()
        assert wire.delivered.wait(TEST_TIMEOUT)

        assert (first.status, retry.status) == (first_status, 200)
        assert acme.mutations() == entries
        assert [operation["status"] for operation in acme.operations()] == ["succeeded"]
        assert (acme.provider().summary().charges, len(acme.orders())) == (1, 1)
