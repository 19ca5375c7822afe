"""Shopify's webhooks, and reconciliation when they are lost."""

from __future__ import annotations

import base64
import hmac
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from orders.handlers.base import EventRequest, ProviderUnreadable
from orders.handlers.shop_pay import documents
from orders.models import ExternalMovement, Merchant, ProviderEvent
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.reconcile_provider import reconcile_provider
from orders.sandbox.provider_client import SignedEvent
from tests.orders.handlers.shop_pay.shops import authorize, handler_of, pay, set_credentials

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)


def signed(shop, topic, body):
    secret = shop.provider().credentials()["client_secret"].encode()
    signature = base64.b64encode(hmac.digest(secret, body, "sha256")).decode()
    headers = {"X-Shopify-Hmac-Sha256": signature, "X-Shopify-Topic": topic}
    return SignedEvent("", topic, body, headers)


def with_header(event, name, value):
    return replace(event, headers={**event.headers, name: value})


def reconcile(shop):
    now, counts = datetime.now(UTC), ReconciliationCounts()
    discrepancies = reconcile_provider(
        merchant=Merchant.objects.get(id=shop.id),
        handler="shop_pay",
        begin=now - HOUR,
        end=now + HOUR,
        actor="system:tests",
        counts=counts,
    )
    return list(discrepancies), counts


class TestAnEvent:
    def test_is_verified_over_its_raw_body(self, shop):
        set_credentials(shop, client_secret="shop-secret")
        headers = {
            "X-Shopify-Hmac-Sha256": "LE49BdTyUPkHZVPtAkRO0EkRKjnQGbBFxJtAhLKlFec=",
            "X-Shopify-Topic": "products/update",
        }
        request = EventRequest(raw=b'{"id":723}', headers=headers, url="", now=datetime.now(UTC))

        (event,) = handler_of(shop).read_events(request)

        assert (event.type, event.payment) == ("products/update", "")

    def test_that_is_forged_or_malformed_is_rejected(self, shop):
        valid = signed(shop, "orders/create", b'{"id": 1}')
        events = [
            replace(valid, body=b'{"id": 2}'),
            *(with_header(valid, "X-Shopify-Hmac-Sha256", value) for value in ("", "é", "AAAA")),
            *(with_header(valid, "X-Shopify-Topic", value) for value in ("", "a" * 101)),
            *(
                signed(shop, "refunds/create", body)
                for body in (
                    b"",
                    b"[]",
                    b"\xff",
                    b"{}",
                    b'{"id": 1}',
                    b'{"id": true, "order_id": 1}',
                )
            ),
        ]

        assert [shop.deliver(event).status for event in events] == [400] * 12
        assert not ProviderEvent.objects.filter(merchant=shop.id).exists()

    def test_unrelated_to_sarvex_is_processed_immediately(self, shop):
        events = [
            signed(shop, "orders/create", b'{"id": 1, "name": "#1001", "email": "a@example.com"}'),
            signed(shop, "refunds/create", b'{"id": 2, "order_id": 1}'),
            signed(shop, "disputes/create", b'{"id": 3, "order_id": null}'),
            signed(shop, "app/uninstalled", b'{"id": 4}'),
        ]

        assert [shop.deliver(event).status for event in events] == [200] * 4
        stored = ProviderEvent.objects.filter(merchant=shop.id).exclude(processed_at=None)
        assert [event.evidence for event in stored] == [{}] * 4

    def test_replayed_with_other_headers_changes_nothing(self, shop):
        order = shop.buy()
        before, event = shop.order(order), shop.provider().events()[-1]
        shop.deliver(event)

        shop.deliver(with_header(event, "X-Shopify-Webhook-Id", "other"))
        shop.deliver(with_header(event, "X-Shopify-Topic", "orders/cancelled"))

        assert ProviderEvent.objects.filter(merchant=shop.id).count() == 2
        assert shop.order(order) == before

    def test_is_requested_again_until_its_receipt_is_listed(self, shop):
        shop.provider().configure(search_lags=True)
        pay(shop, shop.token("drop_after"))

        assert shop.deliver(shop.provider().events()[-1]).status == 503
        shop.catch_up()

        assert shop.operations()[0]["status"] == "succeeded"

    def test_needs_no_search_once_the_order_names_its_receipt(self, shop):
        shop.provider().configure(search_lags=True)
        order = shop.buy()
        shop.provider().refund_outside(shop.order(order)["payment"]["reference"], 700)

        shop.deliver_events()

        assert shop.order(order)["amount_refunded"] == 700

    def test_reports_an_expired_authorisation(self, shop):
        order, payment = authorize(shop)
        shop.provider().expire(payment)

        shop.deliver_events()

        assert shop.order(order)["status"] == "cancelled"

    @pytest.mark.parametrize(("won", "status"), [(True, "won"), (False, "lost")])
    def test_follows_a_dispute(self, shop, won, status):
        dispute = shop.provider().dispute(shop.order(shop.buy())["payment"]["reference"])
        statuses = ExternalMovement.objects.filter(reference=dispute).values_list("status")
        shop.deliver_events()
        assert statuses.get() == ("open",)

        shop.provider().end_dispute(dispute, won=won)
        shop.deliver_events()

        assert statuses.get() == (status,)


class TestReconciliation:
    def test_reads_every_page_and_finds_nothing_wrong(self, shop, monkeypatch):
        monkeypatch.setattr(documents, "RECEIPTS", documents.RECEIPTS.replace("25", "2"))
        shop.order_action(shop.buy(), "refund", {"amount": 1000})
        pay(shop, shop.token("decline"))
        shop.order_action(authorize(shop)[0], "void")

        discrepancies, counts = reconcile(shop)

        assert (discrepancies, counts.read, counts.ours) == ([], 3, 2)

    def test_finds_changes_to_older_payments(self, shop, stripe):
        refunded, disputed, _ = (shop.order(shop.buy())["payment"]["reference"] for _ in range(3))
        _, expired = authorize(shop)
        stripe.shift_clock(3 * 3600)
        begin = datetime.now(UTC) + 2 * HOUR
        shop.provider().refund_outside(refunded, 500)
        shop.provider().dispute(disputed)
        shop.provider().expire(expired)

        handler, period = handler_of(shop), (begin, begin + 2 * HOUR)

        assert list(handler.payments_made(*period)) == []
        assert set(handler.payments_reversed(*period)) == {refunded, disputed}
        assert list(handler.reservations_ended(*period)) == [expired]

    def test_resolves_a_charge_whose_response_and_events_were_lost(self, shop):
        pay(shop, shop.token("drop_after"))

        (discrepancy,), _ = reconcile(shop)

        assert (discrepancy.kind, discrepancy.repaired) == ("outcome_was_unknown", True)

    def test_stops_if_disputes_cannot_be_read(self, shop):
        shop.provider().configure(denied_fields=["disputes"])

        with pytest.raises(ProviderUnreadable, match="access scope"):
            reconcile(shop)
