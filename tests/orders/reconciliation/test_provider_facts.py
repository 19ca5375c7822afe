"""Facts about money are recorded whatever they are, and no event of them gets an error."""

from __future__ import annotations

import json
from typing import Any

import pytest

from orders.models import ExternalMovement, Operation
from orders.sandbox.client import SandboxControl
from tests.books import at_the_provider
from tests.orders.api.payments import money, payment_of, stripe_client
from tests.shop import Reply, Shop, new_key, open_shop

pytestmark = pytest.mark.slow

CAPTURED_MORE, DIFFERS, ODD = "captured_more_than_agreed", "provider_differs", "overlapping_refund"
LONG = "x" * 300
MILLIONS = 10**30


def taken(amount: int, **members: Any) -> dict[str, Any]:
    """Return a payment intent's members when so much was captured."""
    return {"intent": {"status": "succeeded", "amount_received": amount, **members}}


def refund(amount: int = 1000, **members: Any) -> dict[str, Any]:
    """Return a refund that somebody made at the provider."""
    return {"id": "re_1", "object": "refund", "amount": amount, "currency": "usd",
            "status": "succeeded", **members}  # fmt: skip


def dispute(amount: int = 1000, **members: Any) -> dict[str, Any]:
    """Return a dispute that has been lost."""
    return {"id": "dp_1", "object": "dispute", "amount": amount, "currency": "usd",
            "status": "lost", **members}  # fmt: skip


def refunds(*told: dict[str, Any]) -> dict[str, Any]:
    """Return the provider's list of refunds."""
    return {"refunds": list(told)}


def disputes(*told: dict[str, Any]) -> dict[str, Any]:
    """Return the provider's list of disputes."""
    return {"disputes": list(told)}


def tell(
    shop: Shop,
    stripe: SandboxControl,
    order_id: str,
    *,
    intent: dict[str, Any] | None = None,
    refunds: list[dict[str, Any]] | None = None,
    disputes: list[dict[str, Any]] | None = None,
) -> Reply:
    """Let the provider tell this of an order's payment from now on, and send an event about it."""
    payment = payment_of(shop, order_id)
    answers = {
        "/v1/payment_intents/*": {**at_the_provider(stripe, shop, payment), **(intent or {})}
    }
    for kind, listed in (("refunds", refunds), ("disputes", disputes)):
        answers[f"/v1/{kind}"] = {
            "object": "list", "data": listed or [], "has_more": False, "url": f"/v1/{kind}",
        }  # fmt: skip
    for path, answer in answers.items():
        stripe.fault(
            "error_after",
            times=None,
            account=shop.account,
            method="GET",
            path=path,
            status=200,
            body=json.dumps(answer),
        )
    return hear_of(shop, payment)


def hear_of(shop: Shop, payment: str) -> Reply:
    """Be told that something was refunded of a payment."""
    charge = {"id": "ch_1", "object": "charge", "payment_intent": payment}
    event = {"id": f"evt_{new_key()}", "type": "charge.refunded", "data": {"object": charge}}
    return shop.hear(event)


def anomalies(shop: Shop) -> list[str]:
    """Return the kinds of a merchant's anomalies."""
    return [one["kind"] for one in shop.get("{m}/anomalies").json()["data"]]


# Of 35.00 USD that are reserved: what is captured, and what stands out.
OF_RESERVED: list[tuple[str, dict[str, Any], int, list[str]]] = [
    ("all of it captured", taken(3500), 3500, []),
    ("more captured", taken(3850), 3850, [CAPTURED_MORE]),
    ("less captured", taken(3000), 3000, []),
    ("nothing captured", taken(0), 0, [DIFFERS]),
    ("less than nothing captured", taken(-100), 0, [DIFFERS]),
    ("beyond all reason captured", taken(MILLIONS), 10**15, [CAPTURED_MORE]),
    ("captured in another currency", taken(3500, currency="eur"), 0, [DIFFERS]),
    ("captured in no currency", taken(3500, currency="doubloons"), 0, [DIFFERS]),
]
# Of 35.00 USD that are captured: captured, refunded, disputed and refundable, and what stands out.
OF_CAPTURED: list[tuple[str, dict[str, Any], tuple[int, int, int, int], list[str]]] = [
    ("more captured since", taken(3600), (3600, 0, 0, 3600), [CAPTURED_MORE]),
    ("less captured", taken(3000), (3000, 0, 0, 3000), []),
    ("nothing captured", taken(0), (3500, 0, 0, 3500), [DIFFERS]),
    ("a refund of more than that", refunds(refund(9900)), (3500, 9900, 0, 0), [ODD]),
    ("a refund of nothing", refunds(refund(0)), (3500, 0, 0, 3500), [ODD]),
    ("a refund of less", refunds(refund(-100)), (3500, 0, 0, 3500), [ODD]),
    ("a refund beyond all reason", refunds(refund(MILLIONS)), (3500, 10**15, 0, 0), [ODD]),
    ("a refund in another currency", refunds(refund(currency="eur")), (3500, 0, 0, 3500), [ODD]),
    ("a refund in no currency", refunds(refund(currency="usdollars")), (3500, 0, 0, 3500), [ODD]),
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
        [ODD],  # it bears a name, as only ours do
    ),
    ("a refund told twice", refunds(refund(), refund()), (3500, 1000, 0, 2500), []),
    ("a refund told twice, otherwise", refunds(refund(), refund(900)), (3500, 900, 0, 2600), []),
    ("a dispute of more than that", disputes(dispute(9900)), (3500, 0, 9900, 0), [ODD]),
    ("a dispute of nothing", disputes(dispute(0)), (3500, 0, 0, 3500), [ODD]),
    (
        "a refund and a dispute of one id",
        {"refunds": [refund(id="x_1")], "disputes": [dispute(id="x_1")]},
        (3500, 1000, 1000, 0),
        [],
    ),
]


class TestAFact:
    @pytest.mark.parametrize(
        ("fact", "captured", "stands_out"),
        [pytest.param(*row, id=how) for how, *row in OF_RESERVED],
    )
    def test_about_reserved_money_is_recorded(
        self,
        acme: Shop,
        stripe: SandboxControl,
        fact: dict[str, Any],
        captured: int,
        stands_out: list[str],
    ) -> None:
        order_id = acme.bought(capture="manual")

        told = [tell(acme, stripe, order_id, **fact)]
        told.append(hear_of(acme, payment_of(acme, order_id)))

        order = acme.order(order_id)
        assert [one.status for one in told] == [200, 200], told[0].content
        assert (order["amount_captured"], order["amount_refundable"]) == (captured, captured)
        assert order["status"] == ("confirmed" if captured else "created")
        assert anomalies(acme) == stands_out

    @pytest.mark.parametrize(
        ("fact", "figures", "stands_out"),
        [pytest.param(*row, id=how) for how, *row in OF_CAPTURED],
    )
    def test_about_captured_money_is_recorded(
        self,
        acme: Shop,
        stripe: SandboxControl,
        fact: dict[str, Any],
        figures: tuple[int, int, int, int],
        stands_out: list[str],
    ) -> None:
        order_id = acme.bought()

        told = [tell(acme, stripe, order_id, **fact)]
        told.append(hear_of(acme, payment_of(acme, order_id)))

        order = acme.order(order_id)
        refunded, _, disputed, refundable = money(acme, order_id)
        assert [one.status for one in told] == [200, 200], told[0].content
        assert (order["amount_captured"], refunded, disputed, refundable) == figures
        assert anomalies(acme) == stands_out

    def test_with_the_reference_of_one_of_another_order_is_recorded_for_both(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        orders = [acme.bought(), acme.bought()]

        for order_id in orders:
            assert tell(acme, stripe, order_id, refunds=[refund()]).status == 200
            stripe.clear_faults()

        assert [money(acme, one)[0] for one in orders] == [1000, 1000]
        assert ExternalMovement.objects.filter(reference="re_1", order_id__in=orders).count() == 2

    def test_that_one_payment_was_made_by_two_charges_leaves_the_second_unknown(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        payment = at_the_provider(stripe, acme, payment_of(acme, acme.bought()))
        checkout, key = acme.checkout(), new_key()
        stripe.fault("error_before", account=acme.account, method="POST", status=200,
                     body=json.dumps({**payment, "metadata": {}}))  # fmt: skip

        response = acme.complete(checkout, key)

        assert response.status == 202, response.content
        operation = Operation.objects.get(idempotency_key=key)
        assert (operation.status, operation.reference) == ("indeterminate", "")

    def test_told_without_an_events_id_is_heard_beside_others(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        orders = [acme.bought(), acme.bought()]
        for order_id in orders:
            payment = payment_of(acme, order_id)
            stripe.dashboard_refund(payment, 1000, account=acme.account)
            charge = {"id": "ch_1", "object": "charge", "payment_intent": payment}
            assert acme.hear({"type": "charge.refunded", "data": {"object": charge}}).status == 200

        assert [money(acme, one)[0] for one in orders] == [1000, 1000]

    def test_that_another_amount_was_charged_stands_out_with_both_figures(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        assert acme.complete(acme.checkout(), new_key(), "pm_sandbox_wrong_amount").status == 202

        acme.let_time_pass(3601)

        [anomaly] = acme.get("{m}/anomalies").json()["data"]
        assert anomaly["kind"] == "indeterminate_for_long"
        assert "36.00 USD" in anomaly["detail"]
        assert "35.00 USD" in anomaly["detail"]


class TestMoreThanWasReserved:
    def test_is_captured_shown_and_can_all_be_sent_back(self, stripe: SandboxControl) -> None:
        shop = open_shop("overcapture")
        order_id = shop.bought(capture="manual")
        capture_more(shop, stripe, order_id)
        responses = shop.hear_all(stripe)

        [anomaly] = shop.get("{m}/anomalies").json()["data"]
        order = shop.order(order_id)
        [line] = shop.mutations(order_id=order_id, mutation_type="external_capture")
        refunded = shop.ask(order_id, "refund")

        assert {one.status for one in responses} == {200}
        assert (order["status"], order["payment"]["status"]) == ("confirmed", "captured")
        assert (order["amount_total"], order["amount_captured"]) == (3500, 4025)
        assert (anomaly["kind"], anomaly["order_ids"]) == (CAPTURED_MORE, [order_id])
        assert "captured 40.25 USD for an order of 35.00 USD" in anomaly["detail"]
        assert line["handler_response"]["amount_captured"] == 4025
        assert (refunded.status, refunded.json()["amount"]) == (200, 4025)
        assert refunded.json()["order"]["status"] == "refunded"
        assert stripe.summary(shop.account).amount_refunded == 4025
        assert anomalies(shop) == []

    def test_is_no_matter_any_more_once_the_excess_is_back(self, stripe: SandboxControl) -> None:
        shop = open_shop("overcapture")
        order_id = shop.bought(capture="manual")
        capture_more(shop, stripe, order_id)

        response = shop.ask(order_id, "capture")
        assert (response.status, response.json()["code"]) == (409, "invalid_transition")
        assert anomalies(shop) == [CAPTURED_MORE]
        assert shop.ask(order_id, "refund", {"amount": 525}).status == 200

        assert anomalies(shop) == []

    def test_is_known_of_a_charge_whose_answer_was_lost(self, stripe: SandboxControl) -> None:
        shop = open_shop("overcapture")
        checkout, key = shop.checkout(capture="manual"), new_key()
        stripe.fault("drop_after", account=shop.account, method="POST")
        assert shop.complete(checkout, key).status == 202
        [made] = [
            one["data"]["object"]["id"]
            for one in stripe.events(shop.account)
            if one["type"] == "payment_intent.created"
        ]
        stripe_client(shop, stripe).v1.payment_intents.capture(
            made, params={"amount_to_capture": 4025}
        )

        shop.hear_all(stripe, "payment_intent.succeeded")

        [order] = shop.orders(checkout_session_id=checkout)
        assert (order["status"], order["amount_captured"]) == ("confirmed", 4025)


def capture_more(shop: Shop, stripe: SandboxControl, order_id: str) -> None:
    """Capture 15 % more than was reserved at the provider's own desk."""
    stripe_client(shop, stripe).v1.payment_intents.capture(
        payment_of(shop, order_id), params={"amount_to_capture": 4025}
    )
