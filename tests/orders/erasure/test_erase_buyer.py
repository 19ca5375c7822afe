"""The `erase_buyer` command: selection, preconditions and output."""

import secrets
from datetime import timedelta

import pytest
from django.core.management import CommandError
from django.db import connection, transaction
from django.db.models.functions import Now
from django.utils import timezone

from idempotency import redis_backoff
from idempotency.models import OutboxEvent
from orders.anomalies.confirm_repeat import record_intended_repeat
from orders.mails.automatic import write_due_mail
from orders.models import (
    CheckoutSession,
    Mail,
    MerchantEvent,
    Operation,
    Order,
    Store,
    StoreOrder,
)
from orders.purchases.verdicts import buyer_verdict
from orders.stores.sender import sync_due
from orders.webhooks.publish import publish_events
from tests.audit.rules import rejected_by, sql
from tests.orders.admin.conftest import refund_request_by
from tests.orders.api.rest.test_webhooks import register_endpoint
from tests.orders.erasure.scans import erase, everything, holding, places
from tests.orders.stores.test_sync import buy, connect
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import stop_calling
from tests.support.shops.users import member_of, staff_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]

ADDRESS = {"line1": "12 Mill Lane", "city": "Portland", "state": "OR", "postal_code": "97204"}
ADDRESS |= {"country": "US"}


@pytest.fixture
def email():
    return f"ada.{secrets.token_hex(6)}@example.com"


def buyer_of(order_id):
    return Order.objects.get(id=order_id).buyer


def erase_error(shop, *options):
    """Return the command's error, having checked that the database is unchanged."""
    before = everything()
    with pytest.raises(CommandError) as caught:
        erase(shop.id, *options)
    assert {row for row in everything() ^ before if "_" in row[0]} == set()
    return str(caught.value)


class TestSelection:
    def test_matches_every_spelling_of_an_address_and_no_other(self, acme, rival):
        same = ["ADA@Straße-Ü.example", "ada@straße-ü.example"]
        same.append(f"ada@xn--{'straße-ü'.encode('punycode').decode()}.example")
        others = ["ada@strasse-ü.example", "nada@straße-ü.example", "ada+1@straße-ü.example"]
        ids = {email: acme.checkout(buyer={"email": email}) for email in [*same, *others]}
        ids[""] = rival.checkout(buyer={"email": same[1]})

        erase(acme.id, "--email", " Ada@straße-u\u0308.example ", "--yes")

        erased = CheckoutSession.objects.filter(id__in=ids.values(), buyer={})
        assert {checkout.id for checkout in erased} == {ids[email] for email in same}

    def test_leaves_the_same_buyer_at_another_merchant(self, acme, rival, email):
        acme.bought(buyer={"email": email}, shipping_address=None)
        order_id = rival.bought(buyer={"email": email}, shipping_address=None)
        publish_events()
        theirs = {row for row in holding(everything(), [email]) if rival.id in row[1]}

        erase(acme.id, "--email", email, "--yes")

        assert theirs <= everything()
        assert buyer_of(order_id) == {"email": email}

    def test_finds_a_buyer_without_an_email_by_id(self, acme):
        buyer = {"name": "Ada"}
        order_id, kept_id = acme.bought(buyer=buyer), acme.bought(buyer=buyer)
        checkout_id = acme.checkout(buyer=buyer)
        acme.checkout(buyer=buyer, provider_customers={"stripe": "cus_ada"})

        erase(acme.id, "--order", order_id, "--checkout", checkout_id, "--yes", "--force")
        erase(acme.id, "--customer", "cus_ada", "--yes")

        named = CheckoutSession.objects.filter(merchant=acme.id).exclude(buyer={})
        assert [checkout.orders.get().id for checkout in named] == [kept_id]

    @pytest.mark.extended
    def test_keeps_the_details_of_the_other_person_who_paid(self, acme, email):
        checkout_id = acme.checkout(buyer={"email": email}, shipping_address=ADDRESS)
        payer = {"email": "bo@example.com", "name": "Bo"}
        order_id = acme.complete(checkout_id, new_key(), buyer=payer).json()["order_id"]

        output = erase(acme.id, "--email", email, "--yes")

        order = acme.order(order_id)
        assert (order["buyer"], order["shipping_address"]) == (payer, ADDRESS)
        assert places(everything(), [email]) == set()
        assert f"--checkout: {checkout_id}" in output

    @pytest.mark.parametrize(
        ("options", "error"),
        [
            ([], "name the buyer"),
            (["--email", "", "--customer", "cus_1"], "whole email address"),
            (["--email", "@example.com"], "whole email address"),
            (["--email", "a@example.com", "--order", "ord_1"], "cannot be combined"),
            (["--customer", "cus_1", "--checkout", "cs_1"], "cannot be combined"),
            (["--order", "unknown"], "has no order or checkout unknown"),
        ],
    )
    def test_needs_a_buyer(self, acme, options, error):
        with pytest.raises(CommandError, match=error):
            erase(acme.id, *options, "--yes")

    def test_does_not_reach_another_merchants_order(self, acme, rival):
        assert "has no order" in erase_error(acme, "--order", rival.bought(), "--yes")


class TestRunning:
    def test_changes_nothing_without_yes_and_nothing_the_second_time(self, acme, email):
        order_id = acme.bought(buyer={"email": email}, shipping_address=None)

        assert "pass --yes" in erase_error(acme, "--email", email)
        preview = erase(acme.id, "--email", email, "--dry-run", "--yes")
        assert ("orders: 1" in preview, buyer_of(order_id)) == (True, {"email": email})
        assert "Erased." in erase(acme.id, "--email", email, "--yes")
        for options in (["--email", email], ["--order", order_id]):
            assert "Nothing to erase" in erase(acme.id, *options, "--yes")

        [entry] = acme.mutations(mutation_type="erase_buyer")
        assert (entry["order_id"], entry["handler_response"]) == (order_id, {})

    def test_names_the_records_that_keep_the_data(self, acme, email):
        item = {"name": f"Gift card for {email}", "quantity": 1, "unit_amount": 3500}
        buyer = {"email": email, "name": "Ada Byron"}
        order_id = acme.bought(buyer=buyer, line_items=[item])
        assert acme.order_action(order_id, "ship").status == 200
        assert (
            acme.order_action(order_id, "shipping", {"carrier": "Ada Byron herself"}).status == 200
        )

        output = erase(acme.id, "--email", email, "--yes")

        assert "until it is pruned after" in output
        assert "The items, discount codes or order number of checkout" in output
        assert "Backups" in output

    def test_erases_events_whose_outbox_rows_were_pruned(self, acme, email):
        acme.bought(buyer={"email": email}, shipping_address=None)
        publish_events()
        OutboxEvent.objects.filter(delivered_at__isnull=False).delete()

        erase(acme.id, "--email", email, "--yes")

        assert places(everything(), [email]) == set()

    @pytest.mark.extended
    def test_leaves_orders_refundable_at_the_other_providers(self, stripe, email):
        shop = open_shop("acme", handlers=("paypal", "adyen", "braintree", "shop_pay"))
        orders = {name: shop.buy(handler=name, buyer={"email": email}) for name in shop.handlers}
        for handler in shop.handlers:
            shop.catch_up(handler)

        erase(shop.id, "--email", email, "--yes", "--force")

        for handler, order_id in orders.items():
            shop.order_action(order_id, "refund", {"amount": 100})
            shop.catch_up(handler)
            assert shop.order(order_id)["amount_refunded"] == 100, handler
        assert places(everything(), [email]) == set()
        assert not any(
            row.payment_method.get("last4") for row in Operation.objects.filter(merchant=shop.id)
        )

    def test_drops_a_receipt_that_was_due(self, acme, email):
        order_id = acme.bought(buyer={"email": email}, shipping_address=None)
        erase(acme.id, "--email", email, "--yes")

        write_due_mail(OutboxEvent(payload={"order_id": order_id, "kind": Mail.Kind.RECEIPT}))

        assert not Mail.objects.filter(merchant=acme.id).exists()


class TestPreconditions:
    def test_waits_for_an_unresolved_payment_even_with_force(self, acme, stripe, email):
        checkout_id, key = acme.checkout(buyer={"email": email}), new_key()
        stripe.fault("drop_after", account=acme.account, method="POST")
        operation = acme.complete(checkout_id, key).json()

        error = erase_error(acme, "--email", email, "--yes", "--force")

        assert f"The charge {operation['id']} is indeterminate" in error
        assert acme.complete(checkout_id, key).status == 200
        assert "Erased." in erase(acme.id, "--email", email, "--yes")

    def test_waits_for_a_refund_request(self, acme, email):
        request = refund_request_by(staff_of("support"), acme.bought(buyer={"email": email}))

        assert request.id in erase_error(acme, "--email", email, "--yes", "--force")

    def test_needs_force_for_orders_that_are_not_finished(self, acme, stripe, email):
        register_endpoint(acme)
        buyer = {"email": email}
        unshipped = acme.bought(buyer=buyer, shipping_address=ADDRESS)
        authorised = acme.bought(buyer=buyer, shipping_address=None, capture="manual")
        digital = acme.bought(buyer=buyer, shipping_address=None)
        stripe.dispute(acme.order(digital)["payment"]["reference"], account=acme.account)
        acme.deliver_events()

        error = erase_error(acme, "--email", email, "--yes")

        assert "pass --force" in error
        assert f"{unshipped} has not been shipped" in error
        assert f"{authorised} has not been confirmed" in error
        assert f"{digital} has not reached the merchant's webhook endpoint" in error
        assert f"{digital} has an open dispute" in error
        erase(acme.id, "--email", email, "--yes", "--force")
        assert acme.order_action(authorised, "capture").json()["order"]["buyer"] == {}

    @pytest.mark.extended
    @pytest.mark.parametrize(
        "shipping", [{"shipping_address": ADDRESS}, {"shipping_address": None}]
    )
    def test_needs_force_for_a_likely_duplicate_and_makes_its_verdict_unknown(
        self, acme, email, shipping
    ):
        pair = [acme.bought(buyer={"email": email}, **shipping) for _ in range(2)]
        for order_id in pair:
            assert acme.ship_anyway(order_id).status == 200

        error = erase_error(acme, "--order", pair[0], "--yes")

        assert "pass --force" in error
        assert f"Order {pair[0]} may be a duplicate of {pair[1]}" in error
        for order_id in pair:
            erase(acme.id, "--order", order_id, "--yes", "--force")
            for verdict in map(buyer_verdict, Order.objects.filter(id__in=pair)):
                assert verdict.verdict == "cannot_tell"
                assert verdict.sentence.startswith("Sarvex cannot tell")

    @pytest.mark.extended
    def test_erases_an_intended_repeat_and_keeps_the_decision(self, acme, email):
        pair = [acme.bought(buyer={"email": email}, shipping_address=None) for _ in range(2)]
        checkouts = sorted(acme.order(order_id)["checkout_session_id"] for order_id in pair)
        with transaction.atomic():
            record_intended_repeat(
                acme.id, checkouts, reason="A gift", actor="a", now=timezone.now()
            )

        erase(acme.id, "--email", email, "--yes")

        assert "Marked as not a duplicate" in member_of(acme, "manager").see(f"/orders/{pair[0]}")

    def test_waits_for_the_store_and_a_later_sync_restores_nothing(self, acme, woo, email):
        connect(acme, woo)
        try:
            order_id = buy(acme, buyer={"email": email})
            assert "has not reached the store" in erase_error(acme, "--email", email, "--yes")
            row = StoreOrder.objects.filter(order=order_id)
            row.update(lease_until=Now() + timedelta(hours=1))
            assert "being synced" in erase_error(acme, "--email", email, "--yes", "--force")
            row.update(lease_until=None)
            sync_due()
            assert acme.order_action(order_id, "ship").status == 200

            erase(acme.id, "--email", email, "--yes")
            assert acme.order_action(order_id, "refund", {"amount": 100}).status == 200
            publish_events()
            sync_due()
        finally:
            stop_calling(Store.objects.all())

        assert row.get().state == StoreOrder.State.SYNCED
        assert places(everything(), [email]) == set()

    def test_needs_redis(self, acme, email, monkeypatch):
        acme.bought(buyer={"email": email})
        monkeypatch.setattr(redis_backoff, "_backoff_until", float("inf"))

        assert "Redis does not respond" in erase_error(acme, "--email", email, "--yes")


def test_the_triggers_allow_only_an_erasure_and_only_of_personal_fields(acme, stripe, email):
    order_id = acme.bought(buyer={"email": email})
    publish_events()
    charge = Operation.objects.get(order=order_id)
    stripe.fault("drop_after", account=acme.account, method="POST")
    unresolved = acme.complete(acme.checkout(), new_key(), buyer={"email": email}).json()["id"]
    event = MerchantEvent.objects.get(merchant=acme.id, type="sync.order.created")
    response = (
        "UPDATE idempotency_idempotencyrecord SET answer_body ="
        " convert_to(replace(convert_from(answer_body, 'UTF8'), %s, %s), 'UTF8') WHERE id = %s"
    )
    body = "UPDATE orders_merchantevent SET body = replace(body, %s, %s) WHERE id = %s"
    request = "UPDATE orders_operation SET handler_request = handler_request || %s WHERE id = %s"

    def is_rejected(*statement, erasing):
        def run():
            with connection.cursor() as cursor:
                cursor.execute("SELECT set_config('sarvex.erasing', %s, true)", [erasing])
            sql(*statement)

        return bool(rejected_by(run))

    personal = [
        (response, email, "", charge.record_id),
        (body, email, "", event.id),
        (request, '{"buyer": {}, "reason": ""}', charge.id),
    ]
    other = [
        (response, '"amount_total":3500', '"amount_total":1', charge.record_id),
        (body, '"confirmed"', '"refunded"', event.id),
        (body.replace("SET", "SET sequence = 99,"), email, "", event.id),
        (request, '{"token": "pm_other"}', charge.id),
        (request, '{"buyer": {}}', unresolved),
    ]
    assert [is_rejected(*each, erasing="") for each in personal] == [True] * 3
    assert [is_rejected(*each, erasing="on") for each in personal] == [False] * 3
    assert [is_rejected(*each, erasing="on") for each in other] == [True] * 5
