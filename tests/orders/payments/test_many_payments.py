"""A merchant may take many payments for one order of its own shop, and may change its mind."""

from __future__ import annotations

from io import StringIO
from typing import Any

import psycopg
import pytest
from django.core.management import call_command
from django.db import connection

from orders.models import CheckoutSession, Merchant
from orders.purchases.verdicts import checkout_verdict, key_verdict
from orders.sandbox.client import SandboxControl
from tests.databases import database_url_of, wait_for_waiting
from tests.orders.api.problems import problem
from tests.orders.payments.test_merchant_orders import SHOP_ORDER, anomalies, paid, pay
from tests.patience import PATIENCE
from tests.shop import Reply, new_key, open_shop
from tests.threads import Threads

pytestmark = pytest.mark.slow


class TestAMerchantThatTakesManyPayments:
    @pytest.mark.fast
    def test_is_told_of_those_for_one_order_as_of_one_purchase(
        self, stripe: SandboxControl
    ) -> None:
        shop = open_shop("parts", order_payments="many")
        buyer = {"email": "zoe@example.com"}
        orders = [shop.order(paid(shop, buyer=buyer)), shop.order(paid(shop, buyer=buyer))]
        payments = [one["payment"]["reference"] for one in orders]

        [anomaly] = anomalies(shop)

        assert anomaly["kind"] == "two_payments_for_one_order"
        assert anomaly["order_ids"] == [one["order_id"] for one in orders]
        assert all(one in anomaly["detail"] for one in [*payments, "A-2"])
        for order in orders:
            checkout = CheckoutSession.objects.get(id=order["checkout_session_id"])
            verdicts = (checkout_verdict(checkout), key_verdict(shop.id, order["idempotency_key"]))
            for verdict in verdicts:
                assert verdict.verdict == "more_than_once"
                assert f"has the payments {' and '.join(payments)}." in verdict.sentence

    def test_is_told_of_both_while_the_buyers_bank_disputes_one(
        self, stripe: SandboxControl
    ) -> None:
        """Who was charged twice disputes the second payment: that is when it is asked."""
        shop = open_shop("parts", order_payments="many")
        orders = [shop.order(paid(shop)), shop.order(paid(shop))]
        second = orders[1]["payment"]["reference"]
        dispute = stripe.dispute(second, account=shop.account)
        shop.hear_all(stripe, "charge.dispute.created")

        told = [key_verdict(shop.id, one["idempotency_key"]).verdict for one in orders]
        kinds = [one["kind"] for one in anomalies(shop)]
        stripe.move_dispute(dispute["id"], "lost")
        shop.hear_all(stripe)

        assert told == ["more_than_once", "more_than_once"]
        assert kinds == ["two_payments_for_one_order"]
        assert anomalies(shop) == []

    @pytest.mark.fast
    def test_and_wants_one_from_now_on_is_not_paid_again_for_what_was_paid(
        self, stripe: SandboxControl
    ) -> None:
        shop = open_shop("parts", order_payments="many")
        order_id = paid(shop)

        call_command("set_merchant", shop.id, "--order-payments=one", stdout=StringIO())

        assert problem(pay(shop), "merchant_order_already_paid")["order_id"] == order_id
        assert shop.ask(order_id, "refund").status == 200
        assert pay(shop).status == 200
        [line] = shop.mutations(mutation_type="set_order_payments")
        assert line["handler_response"] == {"before": "many", "after": "one"}

    @pytest.mark.fast
    def test_and_wants_one_from_now_on_is_not_paid_again_for_what_may_have_been_paid(
        self, stripe: SandboxControl
    ) -> None:
        shop = open_shop("parts", order_payments="many")
        stripe.fault("drop_after", account=shop.account, method="POST")
        unknown = pay(shop)
        call_command("set_merchant", shop.id, "--order-payments=one", stdout=StringIO())

        other = problem(pay(shop), "checkout_in_progress")

        assert (unknown.status, other["operation"]["id"]) == (202, unknown.json()["id"])
        assert stripe.summary(shop.account).charges == 1

    def test_and_wants_one_from_now_on_waits_for_what_is_being_accepted(
        self, database: str, stripe: SandboxControl
    ) -> None:
        shop = open_shop("parts", order_payments="many")
        checkouts = [shop.checkout(**SHOP_ORDER) for _ in range(2)]

        def pay_after_the_change() -> Reply:
            call_command("set_merchant", shop.id, "--order-payments=one", stdout=StringIO())
            return shop.complete(checkouts[1], new_key())

        with Threads(2) as threads, psycopg.connect(database_url_of(database)) as other:
            # Both charges would be written down, and neither of them is.
            other.execute("LOCK TABLE orders_operation IN SHARE MODE")
            first = threads.submit(shop.complete, checkouts[0], new_key())
            wait_for_waiting(other, 1)
            second = threads.submit(pay_after_the_change)
            wait_for_waiting(other, 2)
            other.rollback()
            told = [first.result(PATIENCE), second.result(PATIENCE)]

        assert [one.status for one in told] == [200, 409]
        assert stripe.summary(shop.account).charges == 1

    def test_and_wants_one_from_now_on_sees_a_charge_that_ends_while_it_looks(
        self, stripe: SandboxControl
    ) -> None:
        """At first there is no order of it yet, and a moment later nothing is under way."""
        shop, gate = open_shop("parts", order_payments="many"), new_key("gate")
        checkouts = [shop.checkout(**SHOP_ORDER) for _ in range(2)]
        stripe.gate(gate, when="after", account=shop.account, method="POST", times=1)

        with Threads(1) as threads:
            first = threads.submit(shop.complete, checkouts[0], new_key())
            stripe.waiting_at(gate, at_least=1)
            call_command("set_merchant", shop.id, "--order-payments=one", stdout=StringIO())

            def look(execute: Any, sql: str, *rest: Any) -> Any:
                answer = execute(sql, *rest)
                if connection.in_atomic_block and "merchant_order_id" in sql and not first.done():
                    stripe.open_gate(gate)
                    first.result(PATIENCE)
                return answer

            with connection.execute_wrapper(look):
                second = shop.complete(checkouts[1], new_key())

        assert (first.result().status, second.status) == (200, 409)
        assert stripe.summary(shop.account).charges == 1

    def test_is_each_that_was_there_before_there_was_a_choice(self, database: str) -> None:
        merchant_id = new_key("older")
        with connection.cursor() as cursor:
            cursor.execute(
                "INSERT INTO orders_merchant (id, name, currency, confirm, idempotency, time_zone,"
                " stripe_secret_key_sealed, stripe_webhook_secret_sealed)"
                " VALUES (%s, 'Older', 'usd', 'automatic', 'required', 'UTC', '', '')",
                [merchant_id],
            )

        assert Merchant.objects.get(id=merchant_id).order_payments == "many"
