"""Webhook verification, and the changes that events report."""

from __future__ import annotations

import json
from dataclasses import replace
from datetime import timedelta

import pytest
from django.conf import settings

from orders.handlers.base import ForgedEvent
from orders.handlers.paypal import signatures
from orders.models import ProviderEvent
from tests.orders.handlers.paypal.calls import handler_of, reference_of
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.slow

CERTIFICATE = "/v1/notifications/certs/CERT-360caa42-fca2a594-1d93a270"


def with_header(event, name, value):
    return replace(event, headers={**event.headers, f"PAYPAL-{name}": value})


def stored(shop):
    return ProviderEvent.objects.filter(merchant=shop.id)


@pytest.fixture
def event(shop, paypal):
    shop.buy()
    return paypal.events()[0]


class TestSignature:
    def test_covers_the_decimal_crc32_of_the_body(self):
        body = b'{"id":"WH-1","event_type":"PAYMENT.CAPTURE.COMPLETED"}'

        assert signatures.signed_text("id", "time", "hook", body) == "id|time|hook|2325436976"

    def test_rejects_every_change(self, shop, paypal, event):
        forgeries = [
            replace(event, body=event.body.replace(b"35.00", b"36.00")),
            replace(event, body=b"\xff"),
            replace(event, headers={}),
            with_header(event, "TRANSMISSION-ID", "other"),
            with_header(event, "TRANSMISSION-TIME", "2026-01-01T00:00:00Z"),
            with_header(event, "TRANSMISSION-SIG", "é"),
            with_header(event, "TRANSMISSION-SIG", "AAAA"),
            with_header(event, "CERT-URL", paypal.api_base + CERTIFICATE),
            with_header(event, "CERT-URL", paypal.sandbox.base_url + CERTIFICATE),
        ]

        assert [shop.deliver(forgery).status for forgery in forgeries] == [400] * len(forgeries)
        assert open_shop("rival", handlers=("paypal",)).deliver(event).status == 400
        assert not stored(shop).exists()
        assert shop.deliver(event).status == 200

    def test_accepts_a_transmission_from_three_days_ago(self, stripe, shop, paypal, event):
        stripe.shift_clock(-3 * 86400)
        [old] = paypal.events()
        stripe.reset_clock()

        assert shop.deliver(old).status == 200

    def test_waits_for_an_unreachable_certificate(self, shop, event, monkeypatch):
        shop.deliver(event)
        monkeypatch.setattr(settings, "SARVEX_PROVIDER_TIMEOUT", timedelta(microseconds=1))
        assert shop.deliver(event).status == 200  # from the cache

        signatures._public_key.cache_clear()

        assert shop.deliver(event).status == 503


class TestCertificateUrl:
    @pytest.mark.parametrize("host", ["https://api.paypal.com", "https://api-m.paypal.com"])
    def test_may_name_paypals_hosts(self, host):
        hosts = signatures.CERTIFICATE_HOSTS["live"]

        assert signatures.split_certificate_url(host + CERTIFICATE, hosts) == (host, CERTIFICATE)

    @pytest.mark.parametrize(
        "url",
        [
            f"http://api.paypal.com{CERTIFICATE}",
            f"https://api.sandbox.paypal.com{CERTIFICATE}",
            f"https://api.paypal.com.example{CERTIFICATE}",
            f"https://api.paypal.com@example.invalid{CERTIFICATE}",
            f"https://api.paypal.com:8443{CERTIFICATE}",
            f"https://api.paypal.com/other{CERTIFICATE}",
            f"https://api.paypal.com{CERTIFICATE}/../../other",
            f"https://api.paypal.com{CERTIFICATE}?next=other",
        ],
    )
    def test_may_name_nothing_else(self, url):
        with pytest.raises(ForgedEvent):
            signatures.split_certificate_url(url, signatures.CERTIFICATE_HOSTS["live"])


class TestBody:
    @pytest.fixture
    def send(self, shop, event, monkeypatch):
        """The simulator signs only its own events."""
        monkeypatch.setattr(signatures, "verify", lambda *args, **kwargs: None)
        return lambda body: shop.deliver(replace(event, body=json.dumps(body).encode())).status

    def test_is_rejected_if_malformed(self, shop, send):
        valid = {"id": "WH-1", "event_type": "X", "resource": {}}
        changes = [{"id": 1}, {"id": "x" * 300}, {"event_type": None}, {"resource": []}]

        assert {send(body) for body in [[], None, *(valid | item for item in changes)]} == {400}
        assert not stored(shop).exists()

    def test_is_acknowledged_if_unrelated_to_sarvex(self, shop, send):
        foreign = [{"seller_transaction_id": "4L335234718889942"}]
        events = [
            ("BILLING.SUBSCRIPTION.CREATED", {"id": "I-1"}),
            ("PAYMENT.CAPTURE.COMPLETED", {"id": 5, "amount": [], "links": [None]}),
            ("PAYMENT.CAPTURE.REFUNDED", {"id": "09E71677NS257044M"}),
            (
                "CUSTOMER.DISPUTE.CREATED",
                {"dispute_id": "PP-D-1", "disputed_transactions": foreign},
            ),
        ]

        for number, (event_type, resource) in enumerate(events):
            assert (
                send({"id": f"WH-{number}", "event_type": event_type, "resource": resource}) == 200
            )

        assert stored(shop).exclude(processed_at=None).count() == len(events)


class TestChangeAtPayPal:
    @pytest.fixture
    def order_id(self, shop):
        return shop.buy()

    @pytest.fixture
    def payment(self, shop, order_id):
        return reference_of(shop, order_id)

    @pytest.mark.extended
    def test_a_dashboard_refund_is_not_the_charges_own(self, shop, paypal, order_id, payment):
        paypal.refund_outside(payment, 500)  # it inherits the charge's custom_id

        shop.deliver_events()

        assert shop.order(order_id)["amount_refunded_externally"] == 500
        assert stored(shop).get(type="PAYMENT.CAPTURE.REFUNDED").operation_id == ""

    def test_an_event_waits_while_its_capture_is_unreadable(self, shop, paypal, order_id, payment):
        paypal.refund_outside(payment, 500)
        paypal.fault("error_before", path="/v2/payments/captures/*")

        assert shop.deliver(paypal.events()[-1]).status == 503
        assert shop.deliver(paypal.events()[-1]).status == 200
        assert shop.order(order_id)["amount_refunded"] == 500

    @pytest.mark.parametrize("change", ["fail_capture", "reverse"])
    def test_a_reversed_capture_is_flagged(self, shop, paypal, order_id, payment, change):
        paypal.act(change, payment=payment)

        shop.deliver_events()

        assert shop.order(order_id)["capture_failed"] is True

    @pytest.mark.sample("True-0")
    @pytest.mark.parametrize(("won", "disputed"), [(True, 0), (False, 3500)])
    def test_a_dispute_counts_once(self, shop, paypal, order_id, payment, won, disputed):
        dispute = paypal.dispute(payment)
        shop.deliver_events()
        assert shop.order(order_id)["amount_disputed"] == 3500

        paypal.end_dispute(dispute, won=won)
        shop.deliver_events()

        order = shop.order(order_id)
        assert (order["amount_disputed"], order["amount_refunded"]) == (disputed, 0)
        assert "capture_failed" not in order

    @pytest.mark.fast
    def test_a_dispute_stops_shipping_before_it_is_listed(self, shop, paypal, order_id, payment):
        paypal.configure(dispute_list_delay=600)
        paypal.dispute(payment)

        shop.deliver_events()

        assert shop.order(order_id)["amount_disputed"] == 3500
        assert shop.order_action(order_id, "ship").status == 409

    @pytest.mark.fast
    def test_a_refund_counts_before_the_order_lists_it(self, shop, paypal, order_id, payment):
        stale = json.dumps(handler_of(shop).client.call("orders.get_order", id=payment).body)
        paypal.refund_outside(payment, 500)
        paypal.fault("error_before", path="/v2/checkout/orders/*", status=200, body=stale)

        shop.deliver(paypal.events()[-1])

        assert shop.order(order_id)["amount_refunded"] == 500

    def test_a_chargeback_that_is_listed_as_a_refund_counts_once(
        self, shop, paypal, order_id, payment
    ):
        dispute = paypal.dispute(payment, inquiry=True)
        paypal.refund_outside(payment)
        paypal.end_dispute(dispute, won=False)

        shop.deliver_events()

        order = shop.order(order_id)
        assert (order["amount_disputed"], order["amount_refunded"]) == (3500, 0)
        assert not stored(shop).filter(processed_at=None).exists()

    def test_a_payment_outside_sarvex_is_ignored(self, shop, paypal):
        token = shop.token()
        paypal.act("capture_outside", payment=token)
        paypal.refund_outside(token, 100)
        paypal.dispute(token)

        shop.deliver_events()

        assert stored(shop).exclude(processed_at=None).count() == 3
        assert shop.orders() == []
