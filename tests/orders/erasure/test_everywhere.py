"""A buyer stores personal data through every feature, and is then erased."""

import io
import json
from datetime import timedelta
from functools import partial

import pytest
from django.conf import settings
from django.core.management import call_command
from django.db.models.functions import Now
from django.utils import timezone

from audit.chain import seal_audit_log
from idempotency.delivery import deliver_due
from idempotency.models import OutboxEvent
from orders.models import (
    CheckoutSession,
    Finding,
    IntendedRepeat,
    OfflineRefund,
    Operation,
    Order,
    RefundRequest,
)
from orders.search import index_orders
from tests.orders.admin.conftest import decision_path, page
from tests.orders.api.rest.test_webhooks import register_endpoint
from tests.orders.erasure.scans import erase, everything, holding, places
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_notices import add_email
from tests.orders.merchants.test_set_merchant import run_set_merchant
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import send_due
from tests.orders.webhooks.test_platforms import register
from tests.protocols import ucp
from tests.protocols.acp import Acp
from tests.protocols.mcp import Mcp
from tests.support.buyers.budgets import Assistant, pay_at_stripe, sync_consents
from tests.support.buyers.buyer import add_public_keys
from tests.support.providers.books import assert_matches_provider
from tests.support.shops.shop import BASKET, new_key
from tests.support.shops.users import member_of, staff_of
from tests.support.spending.mandates import change_mandate

pytestmark = pytest.mark.slow

EMAIL, NAME, PHONE = "zephyrine@quillfeather.example", "Zephyrine Quillfeather", "+15035550177123"
STREET, CITY, POSTAL_CODE = "9 Wistfulbrook Row", "Yarrowmere", "97299-8642"
TERMS = ["zephyrine", "quillfeather", "5035550177123", "wistfulbrook", "yarrowmere", "zq97xj"]
# Only in an address that was replaced, in metadata and in free texts.
TERMS += ["oldenmoor", "greenhouse"]
BROWSER = {"REMOTE_ADDR": "203.0.113.177", "HTTP_USER_AGENT": "Marigoldfox/7"}
TERMS += ["203.0.113.177", "marigoldfox"]
BUYER = {"email": EMAIL, "name": NAME, "phone": PHONE}
LOCALITY = {"city": CITY, "state": "OR", "postal_code": POSTAL_CODE, "country": "US"}
ADDRESS = {"name": NAME, "line1": STREET, "line2": "Greenhouse", "phone": PHONE, **LOCALITY}
NAMES = {"first_name": "Zephyrine", "last_name": "Quillfeather"}
CONTACT = {**NAMES, "email": EMAIL, "phone_number": PHONE}
DIGITS = ['"last4": "4242"', '"last4":"4242"']  # as jsonb and as JSON
DECLINED = "pm_card_chargeDeclined"
OMITTED = {"buyer", "provider_customers", "metadata"}  # optional fields, which an erasure can drop
MONEY = ("id", "status", "currency", "amount_total", "amount_captured", "amount_refunded")


def with_retry(send):
    """Send a request now, and return a function that retries it."""
    return send(), send


def buy_natively(shop, stripe):
    """Return the order, the customer ID and the requests."""
    customer, card = stripe.saved_card(shop.account)
    body = BASKET | {
        "buyer": BUYER | {"email": EMAIL.upper()},
        "shipping_address": ADDRESS | {"line1": "1 Oldenmoor Road"},
        "metadata": {"merchant_order_id": "W-1047", "gift_note": "Leave it in the greenhouse"},
        "provider_customers": {"stripe": customer},
        "note": "The key is in the greenhouse",
    }
    sent = [
        with_retry(partial(shop.call, "POST", "/checkout", body, role="merchant", key=new_key()))
    ]
    checkout_id = sent[0][0].json()["id"]
    sent.append(with_retry(partial(shop.complete, checkout_id, new_key(), card, buyer=BUYER)))
    order_id = sent[1][0].json()["order_id"]
    for action, fields in (
        ("shipping", {"shipping_address": ADDRESS}),
        ("ship", {"carrier": "UPS"}),
        ("refund", {"amount": 500, "reason": "Zephyrine's greenhouse flooded"}),
    ):
        sent.append(with_retry(partial(shop.order_action, order_id, action, fields, key=new_key())))
    return order_id, customer, sent


def buy_with_acp(shop):
    client, address = Acp(shop), {"name": NAME, "line_one": STREET, **LOCALITY}
    details = {"name": NAME, "email": EMAIL, "phone_number": PHONE, "address": address}
    fields = {"buyer": CONTACT, "fulfillment_details": details, "metadata": {"for": {"who": NAME}}}
    sent = [with_retry(partial(client.create, key=new_key(), **fields))]
    session_id = sent[0][0].json()["id"]
    for card in (DECLINED, "pm_card_visa"):
        sent.append(
            with_retry(partial(client.complete, session_id, card, key=new_key(), buyer=CONTACT))
        )
    return sent


def buy_with_ucp(shop, platform_url, option):
    client = ucp.Ucp.of(shop, ucp.profile(webhook_url=platform_url))
    address = ucp.ADDRESS | NAMES | {"address_locality": CITY, "postal_code": POSTAL_CODE}
    first = ucp.cart(address=address | {"street_address": "1 Oldenmoor Road"}) | {"buyer": CONTACT}
    sent = [with_retry(partial(client.create, first, key=new_key()))]
    checkout_id = sent[0][0].json()["id"]
    cart = ucp.cart(address=address | {"street_address": STREET}, option=option, MUG=5)
    sent.append(
        with_retry(partial(client.update, checkout_id, cart | {"buyer": CONTACT}, key=new_key()))
    )
    sent.append(with_retry(partial(client.complete, checkout_id, key=new_key())))
    return sent


def buy_with_assistant(shop):
    """Grant a budget and spend it. Return the request with which the merchant suspends it."""
    add_public_keys(shop)
    assistant = Assistant.of(shop, EMAIL)
    tab = assistant.tab(assistant.cart(1, shipping_address=ADDRESS))
    tab.client.defaults |= BROWSER
    assert not pay_at_stripe(tab, "succeed", email=EMAIL, budget="200.00")["error"]
    sync_consents()
    assert assistant.pay_again(assistant.cart(3, shipping_address=ADDRESS))["order_id"]
    assistant.cart(buyer={"email": "work@quillfeather.example"}, shipping_address=ADDRESS)
    mandate_id = assistant.connection.consents.get().mandate_id
    return [with_retry(partial(change_mandate, shop, mandate_id, "suspend", key=new_key()))]


def write_notes(shop, order, other_checkout_id):
    manager, support, finance = member_of(shop, "manager"), staff_of("support"), staff_of("finance")
    add_email(finance)
    manager.do(f"/orders/{order.checkout_id}/comments", text="Zephyrine rang from the greenhouse")
    manager.do(f"/orders/{other_checkout_id}/comments", text=f"Recommended by {EMAIL}.")
    manager.do(f"/orders/{order.id}/receipt", recipient="work@quillfeather.example")
    manager.client.post("/orders/views", {"name": "VIP", "query": f"q={EMAIL.replace('@', '%40')}"})
    manager.client.post(
        "/orders/ship", {"lines": f"Order,Tracking number,Name\n{order.id},1Z9,{NAME}"}
    )
    b"".join(manager.client.post(f"/orders/export?q={NAME}").streaming_content)
    support.do(page(order.id, "refund"), amount="30.00", reason=f"Asked by {EMAIL}")
    request = RefundRequest.objects.get(order=order)
    finance.do(decision_path(request, "refuse"), note=f"Told {EMAIL} no")
    now, note = timezone.now(), "Zephyrine confirmed it"
    OfflineRefund.objects.create(order=order, amount=1, note=note, recorded_by="a", created_at=now)
    Order.objects.filter(id=order.id).update(amount_refunded_offline=1)
    first, second = sorted([order.checkout_id, other_checkout_id])
    IntendedRepeat.objects.create(
        merchant_id=shop.id, first_id=first, second_id=second, confirmed_by="a", reason=note
    )
    Finding.objects.create(
        merchant_id=shop.id,
        kind="likely_duplicate",
        subject=order.id,
        detail=f"{EMAIL} paid twice.",
        occurred_at=now,
        closed_at=now,
        closed_by="a",
        closed_because=note,
        ended_at=now,
        ended_as="gone",
    )
    return manager, finance


def run_workers(shop):
    shop.deliver_events()
    OutboxEvent.objects.filter(topic__startswith="mail.").update(due_at=Now())
    deliver_due(time_limit=timedelta(minutes=5), for_senders=True)
    while send_due():
        pass
    index_orders.index_orders(time_limit=timedelta(minutes=5))
    seal_audit_log()


def money():
    operations = Operation.objects.values_list("id", "status", "amount", "reference")
    totals = CheckoutSession.objects.values_list("id", "amount_total", "tax_amount")
    return set(Order.objects.values_list(*MONEY)), set(operations), set(totals)


def test_erases_the_buyer_from_every_table_and_nothing_else(
    acme,
    stripe,
    mails,  # noqa: F811
    monkeypatch,
):
    monkeypatch.setattr(settings, "SARVEX_DEFAULT_MERCHANT", acme.id)
    monkeypatch.setattr(index_orders, "CHECKOUT_DELAY", timedelta(0))
    option = ucp.stock_shop(acme)["Standard"]
    run_set_merchant(acme.id, "--receipts=automatic")
    with receiver(status=200) as shop, receiver() as platform:
        register_endpoint(acme, url=shop.url)
        register(acme, platform.url)
        other = {"email": "nada@bystander.example", "name": "Nada Bystander"}
        other_id = acme.order(acme.bought(buyer=other))["checkout_session_id"]
        send_due()
        shop.body = f"Thanks, {NAME}".encode()
        order_id, customer, sent = buy_natively(acme, stripe)
        sent += buy_with_acp(acme) + buy_with_ucp(acme, platform.url, option)
        sent += buy_with_assistant(acme)
        mcp = Mcp(acme)
        cart_id = mcp.create([{"sku": "MUG", "quantity": 4}], buyer=BUYER, shipping_address=ADDRESS)
        assert mcp.complete(cart_id, new_key())["status"] == "completed"
        abandoned_id = acme.checkout(buyer=BUYER, shipping_address=ADDRESS)
        sent.append(
            with_retry(partial(acme.complete, acme.checkout(), new_key(), DECLINED, buyer=BUYER))
        )
        assert [first.status for first, _ in sent].count(402) == 1
        for order in Order.objects.filter(status="confirmed").exclude(checkout=other_id):
            assert acme.ship_anyway(order.id).status == 200
        order = Order.objects.get(id=order_id)
        manager, finance = write_notes(acme, order, other_id)
        run_workers(acme)
        shop.body = b""
        # An event and an email that are still queued.
        assert acme.order_action(order_id, "refund", {"amount": 100}).status == 200
        manager.do(f"/orders/{order_id}/receipt", recipient=EMAIL)
        terms, before, money_before = [*TERMS, customer], everything(), money()
        charges, mails_sent = len(stripe.requests(account=acme.account)), len(mails.received)

        output = erase(acme.id, "--email", EMAIL, "--yes", "--force")  # likely duplicates

        after = everything()
        assert places(before, terms) >= {
            "replay cache",
            "idempotency_idempotencyrecord.answer_body",
            "idempotency_outboxevent.payload",
            "orders_buyer.email",
            "orders_checkoutsession.client_data",
            "orders_checkoutsession.search",
            "orders_consent.ip_address",
            "orders_consent.user_agent",
            "orders_mail.html",
            "orders_merchantevent.body",
            "orders_nameword.word",
            "orders_order.search",
            "orders_refundrequest.note",
            "orders_savedview.query",
            "orders_shipmentbatch.source",
            "orders_shippingcorrection.previous",
            "orders_webhookattempt.response_body",
            "orders_webhookdelivery.body",
        }
        assert holding(after, terms) == set()
        # Only the bystander's card keeps its digits.
        digits = places(before, DIGITS) - places(after, DIGITS)
        assert digits >= {"orders_consent.payment_method", "orders_merchantevent.body"}
        assert not holding({("output", output)}, terms)
        assert holding(after, ["bystander"]) == holding(before, ["bystander"])
        assert money() == money_before
        assert acme.get(f"/checkout/{abandoned_id}").json()["status"] == "canceled"

        for first, retry in sent:
            again = retry()
            assert (again.status, again.replayed) == (first.status, True), again.content
            assert again.json().keys() >= first.json().keys() - OMITTED
            assert not holding({("retry", again.content.decode())}, terms)
        assert len(stripe.requests(account=acme.account)) == charges

        received = len(shop.received)
        assert acme.order_action(order_id, "refund", {"amount": 200}).status == 200
        run_workers(acme)
        events = [json.loads(each.body)["data"] for each in shop.received[received:]]
        assert {event["amount"] for event in events if "amount" in event} == {100, 200}
        assert not [mail for mail in mails.received[mails_sent:] if mail["To"] == EMAIL]
        assert holding(everything(), terms) == set()

    erased = acme.order(order_id)
    assert (erased["buyer"], erased["shipping_address"], erased["metadata"]) == (
        {},
        {"line1": "[erased]", "country": "US", "state": "OR"},
        {"merchant_order_id": "W-1047", "gift_note": "[erased]"},
    )
    assert_matches_provider(stripe, acme, order_id)
    assert "personal data erased" in manager.see(f"/orders/{order_id}")
    for each in Order.objects.filter(merchant=acme.id):
        finance.see(page(each.id))
    manager.see(f"/orders/{abandoned_id}")
    assert order_id in manager.see("/orders/?q=W-1047")
    assert order_id.encode() in b"".join(manager.client.post("/orders/export").streaming_content)
    assert acme.get("{m}/anomalies").json()["data"] == []
    call_command("reconcile_provider", acme.id, date=f"{order.created_at:%F}", stdout=io.StringIO())
    call_command("verify_audit", stdout=io.StringIO())
