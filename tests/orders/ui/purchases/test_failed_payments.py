"""Pages give the real cause of a failed payment, and keep confidential ones from the buyer."""

import pytest

from orders.purchases.request_status import get_request_status
from tests.orders.ui.conftest import in_both_uis
from tests.orders.ui.purchases.test_purchase_page import headline
from tests.orders.ui.states import (
    concern_titles,
    metric_queues,
    purchase,
)
from tests.support.shops.shop import new_key


@pytest.mark.sample("pages")
@in_both_uis
def test_an_account_that_cannot_charge_is_reported_until_a_retry_succeeds(acme, stripe, reader):
    checkout, key = acme.checkout(), new_key()
    stripe.configure_account(acme.account, charges_enabled=False)
    assert acme.complete(checkout, key).status == 502

    message, advice = headline(reader.see(checkout))

    assert "payment setup is not working" in message
    assert "charges" in advice
    assert metric_queues(acme) == ["misconfigured_operations"]
    assert "payment setup" in concern_titles(acme)[0]

    stripe.configure_account(acme.account, charges_enabled=True)
    assert acme.complete(checkout, new_key()).status == 200
    assert (concern_titles(acme), metric_queues(acme)) == ([], [])


def test_a_form_names_the_missing_permission(acme, stripe, ui_user):
    order_id = acme.bought()
    acme.set_stripe_key(stripe.restricted_key(acme.account, without=["refunds:write"]))

    page = ui_user.session.do(ui_user.path(order_id, "refund-all"), reason="Returned")

    assert "rak_refund_write" in page.partition("payment setup is not working")[2]


@pytest.mark.extended
def test_a_used_payment_method_is_not_a_decline(acme, stripe, reader):
    token, checkout = stripe.payment_method(acme.account), acme.checkout()
    acme.bought(token)
    acme.complete(checkout, new_key(), token)

    page = reader.see(checkout)

    assert headline(page)[0].startswith("Not paid: the payment method cannot be used")
    assert "refused" not in (page + reader.see(checkout, "/customer")).lower()


@pytest.mark.sample("pages")
@in_both_uis
def test_a_confidential_decline_code_is_for_merchants_and_staff_only(acme, reader):
    checkout, key = acme.checkout(), new_key()
    acme.complete(checkout, key, "pm_card_chargeDeclinedStolenCard")

    assert "Decline code: stolen_card. Do not share" in headline(reader.see(checkout))[1]
    assert b"stolen_card" in acme.get(f"{{m}}/idempotency-keys/{key}").content
    key_look_up = acme.get(f"{{m}}/idempotency-keys/{key}", role="agent")
    assert key_look_up.status == 200
    for text in (
        purchase(acme, checkout)["status_message"],
        reader.see(checkout, "/customer"),
        get_request_status(key, merchant_id=acme.id).headline,
        key_look_up.content.decode(),
    ):
        assert "stolen" not in text
