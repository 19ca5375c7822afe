"""Status labels of late transactions and disputed orders in the back office."""

from __future__ import annotations

import csv
import io

import pytest
import stripe as sdk

from orders.models import Merchant, Operation, Order
from orders.refunds.support_limit import left_within_limit
from orders.reports.exports import csv_lines, order_rows
from orders.sandbox.client import SandboxControl
from tests.orders.admin.conftest import order_of, page
from tests.orders.api.late_money import fail_as_not_sent, make_late_charge
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import SignedInUser


class TestLateTransaction:
    def test_is_never_shown_as_failed(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        checkout, key, _ = make_late_charge(acme, stripe)
        operation = Operation.objects.get(idempotency_key=key)

        for path in (
            f"/admin/orders/operation/?text={key}",
            f"/admin/orders/operation/{operation.id}/",
        ):
            html = finance.see(path)
            assert ">unexpected transaction</span>" in html, path
        page = finance.see(f"/admin/purchases/{checkout}/")
        assert "Charged without an order: 35.00 USD was taken" in page
        assert "No money was taken" not in page

    def test_counts_towards_the_support_refund_limit(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser
    ) -> None:
        Merchant.objects.filter(id=acme.id).update(support_refund_limits={"usd": 1000})
        order_id = order_of(acme)
        form = support.opens(page(order_id, "refund"), amount="10.00", reason="Late.")
        stripe.fault("drop_before", account=acme.account, method="POST")
        form.send()
        refund = Operation.objects.get(order_id=order_id, type="refund")
        fail_as_not_sent(acme, refund.idempotency_key)
        assert left_within_limit(Order.objects.get(id=order_id)) == 1000

        sdk.StripeClient(acme.account, base_addresses={"api": stripe.base_url}).v1.refunds.create(
            {
                "payment_intent": refund.handler_request["payment"],
                "amount": 1000,
                "metadata": {"sarvex_operation": refund.id},
            }
        )
        acme.post_events(stripe, "refund.created")

        assert left_within_limit(Order.objects.get(id=order_id)) == 0
        assert "10.00 USD refunded." in form.send().text
        assert left_within_limit(Order.objects.get(id=order_id)) == 0
        assert stripe.summary(acme.account).refunds == 1


class TestADisputedOrder:
    @pytest.mark.extended
    def test_is_flagged_in_search_results_and_exports(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        email = f"{new_key()}@example.com"
        disputed, _ = (order_of(acme, buyer={"email": email}) for _ in range(2))
        stripe.dispute(acme.order(disputed)["payment"]["reference"], account=acme.account)
        acme.post_events(stripe, "charge.dispute.created")

        assert "Disputed: do not ship" in finance.see(f"/admin/purchases/search/?q={email}")
        rows = order_rows(Order.objects.filter(id=disputed))
        text = b"".join(csv_lines(rows)).decode("utf-8-sig")
        [row] = csv.DictReader(io.StringIO(text, newline=""))
        assert (row["status"], row["amount_disputed"]) == ("confirmed", "35.00")
