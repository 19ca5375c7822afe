"""Sarvex records whatever a provider reports about a payment, and never rejects the event."""

from __future__ import annotations

import json
from typing import Any

import pytest

from orders.models import ExternalMovement, Operation
from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import money, payment_of, stripe_client
from tests.support.providers.books import provider_payment
from tests.support.shops.shop import Reply, Shop, new_key, open_shop

pytestmark = pytest.mark.slow

CAPTURED_MORE, DIFFERS, OVERLAP = (
    "captured_more_than_agreed",
    "provider_differs",
    "overlapping_refund",
)
LONG = "x" * 300
HUGE_AMOUNT = 10**30


def captured_intent(amount: int, **fields: Any) -> dict[str, Any]:
    """Return the fields of a payment intent with this amount captured."""
    return {"intent": {"status": "succeeded", "amount_received": amount, **fields}}


def refund(amount: int = 1000, **fields: Any) -> dict[str, Any]:
    """Return a refund that was made outside Sarvex."""
    return {"id": "re_1", "object": "refund", "amount": amount, "currency": "usd",
            "status": "succeeded", **fields}  # fmt: skip


def dispute(amount: int = 1000, **fields: Any) -> dict[str, Any]:
    """Return a dispute that has been lost."""
    return {"id": "dp_1", "object": "dispute", "amount": amount, "currency": "usd",
            "status": "lost", **fields}  # fmt: skip


def refunds(*items: dict[str, Any]) -> dict[str, Any]:
    """Return the provider's list of refunds."""
    return {"refunds": list(items)}


def disputes(*items: dict[str, Any]) -> dict[str, Any]:
    """Return the provider's list of disputes."""
    return {"disputes": list(items)}


def report(
    shop: Shop,
    stripe: SandboxControl,
    order_id: str,
    *,
    intent: dict[str, Any] | None = None,
    refunds: list[dict[str, Any]] | None = None,
    disputes: list[dict[str, Any]] | None = None,
) -> Reply:
    """Make the provider report this state for an order's payment, and deliver an event."""
    payment = payment_of(shop, order_id)
    bodies = {
        "/v1/payment_intents/*": {**provider_payment(stripe, shop, payment), **(intent or {})}
    }
    for kind, listed in (("refunds", refunds), ("disputes", disputes)):
        bodies[f"/v1/{kind}"] = {
            "object": "list", "data": listed or [], "has_more": False, "url": f"/v1/{kind}",
        }  # fmt: skip
    for path, body in bodies.items():
        stripe.fault(
            "error_after",
            times=None,
            account=shop.account,
            method="GET",
            path=path,
            status=200,
            body=json.dumps(body),
        )
    return deliver_refund_event(shop, payment)


def deliver_refund_event(shop: Shop, payment: str) -> Reply:
    charge = {"id": "ch_1", "object": "charge", "payment_intent": payment}
    event = {"id": f"evt_{new_key()}", "type": "charge.refunded", "data": {"object": charge}}
    return shop.post_event(event)


def anomalies(shop: Shop) -> list[str]:
    """Return the kinds of a merchant's anomalies."""
    return [anomaly["kind"] for anomaly in shop.get("{m}/anomalies").json()["data"]]


# For 35.00 USD authorised: the expected captured amount and anomalies.
AUTHORISED_CASES: list[tuple[str, dict[str, Any], int, list[str]]] = [
    ("all of it captured", captured_intent(3500), 3500, []),
    ("more captured", captured_intent(3850), 3850, [CAPTURED_MORE]),
    ("less captured", captured_intent(3000), 3000, []),
    ("nothing captured", captured_intent(0), 0, [DIFFERS]),
    ("negative amount captured", captured_intent(-100), 0, [DIFFERS]),
    ("huge amount captured", captured_intent(HUGE_AMOUNT), 10**15, [CAPTURED_MORE]),
    ("captured in another currency", captured_intent(3500, currency="eur"), 0, [DIFFERS]),
    ("captured in no currency", captured_intent(3500, currency="doubloons"), 0, [DIFFERS]),
]
# For 35.00 USD captured: the expected captured, refunded, disputed and refundable amounts, and
# anomalies.
CAPTURED_CASES: list[tuple[str, dict[str, Any], tuple[int, int, int, int], list[str]]] = [
    ("more captured since", captured_intent(3600), (3600, 0, 0, 3600), [CAPTURED_MORE]),
    ("less captured", captured_intent(3000), (3000, 0, 0, 3000), []),
    ("nothing captured", captured_intent(0), (3500, 0, 0, 3500), [DIFFERS]),
    ("a refund above the total", refunds(refund(9900)), (3500, 9900, 0, 0), [OVERLAP]),
    ("a refund of nothing", refunds(refund(0)), (3500, 0, 0, 3500), [OVERLAP]),
    ("a negative refund", refunds(refund(-100)), (3500, 0, 0, 3500), [OVERLAP]),
    ("a huge refund", refunds(refund(HUGE_AMOUNT)), (3500, 10**15, 0, 0), [OVERLAP]),
    (
        "a refund in another currency",
        refunds(refund(currency="eur")),
        (3500, 0, 0, 3500),
        [OVERLAP],
    ),
    (
        "a refund in no currency",
        refunds(refund(currency="usdollars")),
        (3500, 0, 0, 3500),
        [OVERLAP],
    ),
    ("a refund with a long id", refunds(refund(id=LONG)), (3500, 1000, 0, 2500), []),
    (
        "refunds whose long ids begin alike",
        refunds(refund(id=f"{LONG}1"), refund(id=f"{LONG}2")),
        (3500, 2000, 0, 1500),
        [],
    ),
    ("a refund with a long reason", refunds(refund(reason=LONG)), (3500, 1000, 0, 2500), []),
    (
        "a refund with a NUL and half a character",
        refunds(refund(id="re_\0", reason="\0\ud83d", metadata={"sarvex_operation": "\0\ud83d"})),
        (3500, 1000, 0, 2500),
        [OVERLAP],  # has Sarvex's metadata
    ),
    ("a refund listed twice", refunds(refund(), refund()), (3500, 1000, 0, 2500), []),
    ("a refund with two amounts", refunds(refund(), refund(900)), (3500, 900, 0, 2600), []),
    ("a dispute above the total", disputes(dispute(9900)), (3500, 0, 9900, 0), [OVERLAP]),
    ("a dispute of nothing", disputes(dispute(0)), (3500, 0, 0, 3500), [OVERLAP]),
    (
        "a refund and a dispute of one id",
        {"refunds": [refund(id="x_1")], "disputes": [dispute(id="x_1")]},
        (3500, 1000, 1000, 0),
        [],
    ),
]


class TestProviderReport:
    @pytest.mark.sample("captured in no currency", "nothing captured")
    @pytest.mark.parametrize(
        ("provider_state", "captured", "expected_anomalies"),
        [pytest.param(*row, id=label) for label, *row in AUTHORISED_CASES],
    )
    def test_about_an_authorised_payment_is_recorded(
        self,
        acme: Shop,
        stripe: SandboxControl,
        provider_state: dict[str, Any],
        captured: int,
        expected_anomalies: list[str],
    ) -> None:
        order_id = acme.bought(capture="manual")

        responses = [report(acme, stripe, order_id, **provider_state)]
        responses.append(deliver_refund_event(acme, payment_of(acme, order_id)))

        order = acme.order(order_id)
        assert [response.status for response in responses] == [200, 200], responses[0].content
        assert (order["amount_captured"], order["amount_refundable"]) == (captured, captured)
        assert order["status"] == ("confirmed" if captured else "created")
        assert anomalies(acme) == expected_anomalies

    @pytest.mark.sample("a refund of nothing", "more captured since")
    @pytest.mark.parametrize(
        ("provider_state", "amounts", "expected_anomalies"),
        [pytest.param(*row, id=label) for label, *row in CAPTURED_CASES],
    )
    def test_about_a_captured_payment_is_recorded(
        self,
        acme: Shop,
        stripe: SandboxControl,
        provider_state: dict[str, Any],
        amounts: tuple[int, int, int, int],
        expected_anomalies: list[str],
    ) -> None:
        order_id = acme.bought()

        responses = [report(acme, stripe, order_id, **provider_state)]
        responses.append(deliver_refund_event(acme, payment_of(acme, order_id)))

        order = acme.order(order_id)
        refunded, _, disputed, refundable = money(acme, order_id)
        assert [response.status for response in responses] == [200, 200], responses[0].content
        assert (order["amount_captured"], refunded, disputed, refundable) == amounts
        assert anomalies(acme) == expected_anomalies

    def test_with_a_reference_shared_by_two_orders_is_recorded_for_both(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        orders = [acme.bought(), acme.bought()]

        for order_id in orders:
            assert report(acme, stripe, order_id, refunds=[refund()]).status == 200
            stripe.clear_faults()

        assert [money(acme, order_id)[0] for order_id in orders] == [1000, 1000]
        assert ExternalMovement.objects.filter(reference="re_1", order_id__in=orders).count() == 2

    def test_of_one_payment_for_two_charges_leaves_the_second_unknown(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        payment = provider_payment(stripe, acme, payment_of(acme, acme.bought()))
        checkout, key = acme.checkout(), new_key()
        stripe.fault("error_before", account=acme.account, method="POST", status=200,
                     body=json.dumps({**payment, "metadata": {}}))  # fmt: skip

        response = acme.complete(checkout, key)

        assert response.status == 202, response.content
        operation = Operation.objects.get(idempotency_key=key)
        assert (operation.status, operation.reference) == ("indeterminate", "")

    def test_without_an_event_id_is_not_treated_as_a_duplicate(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        orders = [acme.bought(), acme.bought()]
        for order_id in orders:
            payment = payment_of(acme, order_id)
            stripe.dashboard_refund(payment, 1000, account=acme.account)
            charge = {"id": "ch_1", "object": "charge", "payment_intent": payment}
            assert (
                acme.post_event({"type": "charge.refunded", "data": {"object": charge}}).status
                == 200
            )

        assert [money(acme, order_id)[0] for order_id in orders] == [1000, 1000]

    def test_of_a_different_charged_amount_is_an_anomaly_with_both_amounts(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        assert acme.complete(acme.checkout(), new_key(), "pm_sandbox_wrong_amount").status == 202

        acme.let_time_pass(3601)

        [anomaly] = acme.get("{m}/anomalies").json()["data"]
        assert anomaly["kind"] == "indeterminate_for_long"
        assert "36.00 USD" in anomaly["detail"]
        assert "35.00 USD" in anomaly["detail"]


class TestOvercapture:
    @pytest.mark.extended
    def test_is_recorded_shown_and_fully_refundable(self, stripe: SandboxControl) -> None:
        shop = open_shop("overcapture")
        order_id = shop.bought(capture="manual")
        capture_more(shop, stripe, order_id)
        responses = shop.post_events(stripe)

        [anomaly] = shop.get("{m}/anomalies").json()["data"]
        order = shop.order(order_id)
        [entry] = shop.mutations(order_id=order_id, mutation_type="external_capture")
        refunded = shop.order_action(order_id, "refund")

        assert {response.status for response in responses} == {200}
        assert (order["status"], order["payment"]["status"]) == ("confirmed", "captured")
        assert (order["amount_total"], order["amount_captured"]) == (3500, 4025)
        assert (anomaly["kind"], anomaly["order_ids"]) == (CAPTURED_MORE, [order_id])
        assert "captured 40.25 USD for an order of 35.00 USD" in anomaly["detail"]
        assert entry["handler_response"]["amount_captured"] == 4025
        assert (refunded.status, refunded.json()["amount"]) == (200, 4025)
        assert refunded.json()["order"]["status"] == "refunded"
        assert stripe.summary(shop.account).amount_refunded == 4025
        assert anomalies(shop) == []

    def test_is_no_anomaly_once_the_excess_is_refunded(self, stripe: SandboxControl) -> None:
        shop = open_shop("overcapture")
        order_id = shop.bought(capture="manual")
        capture_more(shop, stripe, order_id)

        response = shop.order_action(order_id, "capture")
        assert (response.status, response.json()["code"]) == (409, "invalid_transition")
        assert anomalies(shop) == [CAPTURED_MORE]
        assert shop.order_action(order_id, "refund", {"amount": 525}).status == 200

        assert anomalies(shop) == []

    def test_is_detected_for_a_charge_whose_response_was_lost(self, stripe: SandboxControl) -> None:
        shop = open_shop("overcapture")
        checkout, key = shop.checkout(capture="manual"), new_key()
        stripe.fault("drop_after", account=shop.account, method="POST")
        assert shop.complete(checkout, key).status == 202
        [payment_id] = [
            event["data"]["object"]["id"]
            for event in stripe.events(shop.account)
            if event["type"] == "payment_intent.created"
        ]
        stripe_client(shop, stripe).v1.payment_intents.capture(
            payment_id, params={"amount_to_capture": 4025}
        )

        shop.post_events(stripe, "payment_intent.succeeded")

        [order] = shop.orders(checkout_session_id=checkout)
        assert (order["status"], order["amount_captured"]) == ("confirmed", 4025)


def capture_more(shop: Shop, stripe: SandboxControl, order_id: str) -> None:
    """Capture 15% more than was authorised, outside Sarvex."""
    stripe_client(shop, stripe).v1.payment_intents.capture(
        payment_of(shop, order_id), params={"amount_to_capture": 4025}
    )
