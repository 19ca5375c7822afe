"""The details that go to the provider with a charge, and who may read them."""

from __future__ import annotations

from dataclasses import replace

import pytest

from idempotency.models import OutboxEvent
from orders.checkouts.charge import Charge
from tests.support.shops.shop import BASKET, new_key

pytestmark = pytest.mark.slow

ADDRESS = {"line1": "1 Main St", "city": "Leeds", "country": "GB"}
CUSTOMERS = {"stripe": "cus_123"}


class TestDescriptionAndShipping:
    def test_name_the_order_and_its_recipient(self, acme, stripe):
        acme.bought(
            shipping_address=ADDRESS, buyer={"name": "Zoë"}, metadata={"merchant_order_id": "A-1"}
        )

        [request] = stripe.requests(account=acme.account, method="POST")
        assert request["params"]["description"] == "Order A-1: 2 × Black tee"
        assert request["params"]["shipping"] == {"name": "Zoë", "address": ADDRESS}

    @pytest.mark.fast
    def test_are_not_added_to_a_charge_from_an_earlier_release(self, acme, stripe):
        checkout, key = acme.checkout(shipping_address=ADDRESS, buyer={"name": "Zoë"}), new_key()
        stripe.fault("rate_limited", account=acme.account, method="POST")
        decide, stored = Charge.decide, {"token": "pm_card_visa"}
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Charge, "decide", lambda *a: replace(decide(*a), handler_request=stored))
            assert acme.complete(checkout, key).status == 503

        assert acme.complete(checkout, key).status == 200

        first, retry = stripe.requests(account=acme.account, method="POST")
        assert retry["params"] == first["params"]
        assert not {"description", "shipping"} & retry["params"].keys()


class TestProviderCustomers:
    def test_are_neither_shown_to_an_agent_nor_taken_from_one(self, acme):
        checkout = acme.checkout(provider_customers=CUSTOMERS)
        payment = {"handler": "stripe", "token": "pm_card_visa", "customer": "cus_9"}

        assert acme.get(f"/checkout/{checkout}").json()["provider_customers"] == CUSTOMERS
        assert b"cus_" not in acme.get(f"/checkout/{checkout}", role="agent").content
        assert acme.complete(checkout, new_key(), payment=payment).status == 400
        assert acme.complete(checkout, new_key(), provider_customers=CUSTOMERS).status == 400

    @pytest.mark.parametrize(
        ("customers", "message"),
        [({"strpe": "cus_1"}, "not a handler"), ({"stripe": ""}, "1 to 255"), ("cus_1", "object")],
    )
    def test_are_validated(self, acme, customers, message):
        body = {**BASKET, "provider_customers": customers}

        response = acme.call("POST", "/checkout", body, role="merchant")

        assert message in response.json()["errors"]["provider_customers"][0]


@pytest.mark.sample("Fraudulent-fraudulent")
@pytest.mark.parametrize(
    ("card", "code"),
    [("StolenCard", "stolen_card"), ("LostCard", "lost_card"), ("Fraudulent", "fraudulent")],
)
def test_only_the_merchant_sees_a_fraud_decline_code(acme, card, code):
    checkout, key, card = acme.checkout(), new_key(), f"pm_card_chargeDeclined{card}"

    response = acme.complete(checkout, key, card)

    assert response.json()["decline_code"] == "generic_decline"
    assert code not in response.content.decode()
    operation = f"{{m}}/operations/{response.json()['operation']['id']}"
    for path in (
        f"/checkout/{checkout}",
        "{m}/operations",
        operation,
        f"{{m}}/idempotency-keys/{key}",
    ):
        assert code not in acme.get(path, role="agent").content.decode()
        assert code in acme.get(path).content.decode()
    assert acme.complete(checkout, new_key(), card, role="merchant").json()["decline_code"] == code


@pytest.mark.fast
def test_a_review_opened_by_the_charge_warns_from_the_first_event(acme):
    response = acme.complete(acme.checkout(), new_key(), "pm_card_riskLevelElevated")

    assert "fraud_warning" not in response.json()
    event = OutboxEvent.objects.get(merchant=acme.id, topic="sync.order.created")
    assert event.payload["fraud_warning"] == acme.orders()[0]["fraud_warning"] == "review"
