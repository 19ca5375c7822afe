"""Partial captures, partial disputes, large amounts and wallets on pages and receipts."""

import pytest

from orders.currencies import MAX_AMOUNT
from tests.orders.api.payments import payment_of
from tests.orders.ui.conftest import in_back_office
from tests.orders.ui.purchases.test_purchase_page import charge_verdict, headline
from tests.orders.ui.states import (
    is_listed,
    priced,
    purchase,
    receipt_text,
)
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.shops.shop import new_key
from tests.support.shops.users import member_of, staff_of


class TestAPartialCapture:
    @in_back_office
    def test_is_made_on_the_form_and_reported_everywhere(self, acme, ui_user):
        order_id = acme.bought(capture="manual")

        page = ui_user.session.do(ui_user.path(order_id, "capture"), amount="20")

        assert "20.00 USD captured, 15.00 USD released." in page
        assert "Partially captured" in page
        assert charge_verdict(page)[1] == "No. 20.00 USD was charged once."
        assert "Paid: 20.00 USD\nNot charged: 15.00 USD" in receipt_text(order_id)
        [row] = csv_rows(download_export("viewer", acme))
        assert (row["amount_captured"], row["amount_refunded"]) == ("20.00", "0.00")

    def test_rejects_an_invalid_amount(self, acme):
        order_id = acme.bought(capture="manual")

        for amount in ["", "0", "35.01", "1.0001"]:
            form = member_of(acme, "manager").opens(f"/orders/{order_id}/capture", amount=amount)

            assert form.send().status_code == 422
            assert acme.order(order_id)["amount_captured"] == 0


@pytest.mark.extended
def test_the_remainder_of_a_partly_lost_dispute_is_refunded(acme, stripe, ui_user):
    order_id = acme.bought(**priced(10_000))
    dispute = stripe.dispute(payment_of(acme, order_id), amount=3000, account=acme.account)
    stripe.move_dispute(dispute["id"], "lost", is_charge_refundable=True)
    acme.post_events(stripe)

    page = ui_user.session.do(ui_user.path(order_id, "refund-all"), reason="Returned")
    assert headline(page)[0].endswith("returned 30.00 USD to the buyer. Refunded: 70.00 USD.")

    stripe.end_refund(acme.operations()[0]["reference"], "failed")
    acme.post_events(stripe, "refund.failed")
    assert "70.00 USD has not reached the buyer" in purchase(acme, order_id)["status_message"]


@pytest.mark.extended
def test_the_largest_amount_is_found_captured_and_refunded(acme):
    order_id = acme.bought(currency="idr", capture="manual", **priced(MAX_AMOUNT))
    manager = member_of(acme, "manager")

    assert is_listed(acme, order_id, "q=9,999,999,999.99")
    manager.do(f"/orders/{order_id}/capture", amount="9,999,999,999.98 IDR")
    manager.do(f"/orders/{order_id}/refund-all")

    assert acme.order(order_id)["amount_refunded"] == MAX_AMOUNT - 1


@pytest.mark.sample("google_pay-Visa ending in 4242, Google Pay")
@pytest.mark.parametrize(
    ("method", "name"),
    [
        ("google_pay", "Visa ending in 4242, Google Pay"),
        ("apple_pay", "Visa ending in 4242, Apple Pay"),
        ("link", "Link"),
    ],
)
def test_a_wallet_is_named_on_the_page_and_the_receipt(acme, stripe, method, name):
    if method == "link":
        token = stripe.payment_method(acme.account, type="link")
    else:
        token = stripe.wallet_token(acme.account, method)
    payment = {"handler": "stripe", "token": token, "method": method}

    order_id = acme.complete(acme.checkout(), new_key(), payment=payment).json()["order_id"]

    page = staff_of("support").see(f"/admin/purchases/{order_id}/")
    assert f">{name.replace('ending in', '••••')}<" in page
    assert f"Paid with {name}\n" in receipt_text(order_id)
