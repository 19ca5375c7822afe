"""Merchants and support can see a buyer's consents, and dispute evidence includes them."""

import re
from io import BytesIO
from zipfile import ZipFile

import pytest
from django.test import Client
from django.utils import timezone
from django.utils.html import escape

from orders.buyers.budgets import lower_budget, pause_budget
from orders.core.buyers.buyer_links import SEPARATOR
from orders.models import AgentSettings, CheckoutSession, Connection, Mandate, Order, ProviderEvent
from tests.orders.erasure.scans import erase
from tests.orders.erasure.test_everywhere import run_workers
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.reports.test_evidence import download_evidence, evidence_in, run_verify
from tests.protocols.mcp import tool_request
from tests.support.buyers.budgets import PAY_ON_PAGE, Assistant, stocked, sync_consents
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import items
from tests.support.shops.users import member_of, staff_of

NAME = "Helper <b>"
LABEL = escape(f"{NAME} (assistant.example)")


@pytest.fixture
def assistant(acme):
    return Assistant.of(stocked(acme), name=NAME)


def details(page):
    pairs = re.findall(r"<dt>(.*?)</dt><dd>(.*?)</dd>", page)
    return {name: re.sub("<.*?>", "", value) for name, value in reversed(pairs)}


def lower(assistant, consent, limit):
    lower_budget(assistant.connection.id, consent.mandate_id, limit=limit, now=timezone.now())


def test_a_purchase_shows_the_consent_in_force_for_it(acme, assistant, tmp_path):
    consent = assistant.grant("100.00")
    first = Order.objects.get(checkout=consent.checkout_id)
    lower(assistant, consent, 8000)
    order_id = assistant.pay_saved(assistant.cart())["order_id"]
    lower(assistant, consent, 6000)
    assistant.grant("250.00")
    manager, support = member_of(acme, "viewer"), staff_of("support")

    pages = [manager.see(f"/orders/{order_id}"), support.see(f"/admin/purchases/{order_id}/")]
    archive = download_evidence(acme, order_id)

    for page in pages:
        shown = details(page)
        assert escape(consent.wording) in page
        assert f"Assistant {LABEL}" in page
        assert (shown["Buyer"], shown["Assistant"]) == (f"{EMAIL} (verified)", LABEL)
        assert shown["IP address"] == consent.ip_address == "127.0.0.1"
        assert shown["Agreed limit"] == "100.00 USD a month"
        assert shown["Limit at this payment"] == "80.00 USD a month"
        assert shown["Payment method"].startswith("Visa •••• 4242, ")
        assert shown["Status"].startswith("Ended ")
    assert "gave this consent with the payment" in manager.see(f"/orders/{first.id}")
    evidence = evidence_in(archive)["consent"]
    assert (evidence["wording"], evidence["verified_email"]) == (consent.wording, EMAIL)
    assert (evidence["max_per_month"], evidence["max_per_month_at_charge"]) == (10000, 8000)
    assert evidence["first_payment"]["reference"] == first.payment_reference
    assert evidence["ip_address"] == "127.0.0.1"
    assert "no record of an email to the buyer" in str(evidence_in(archive)["missing"])
    printed = ZipFile(BytesIO(archive)).read("evidence.html").decode()
    assert escape(consent.wording) in printed
    assert details(printed)["Limit at this payment"] == "80.00 USD a month"
    (tmp_path / "evidence.zip").write_bytes(archive)
    assert run_verify(tmp_path / "evidence.zip")
    assert evidence_in(download_evidence(acme, acme.bought()))["consent"] is None


@pytest.mark.usefixtures("mails")
def test_evidence_says_whether_the_buyer_was_emailed_until_the_erasure(acme, assistant):
    assistant.grant()
    order_id = assistant.pay_saved(assistant.cart())["order_id"]
    run_workers(acme)

    evidence = evidence_in(download_evidence(acme, order_id))
    page = member_of(acme, "viewer").see(f"/orders/{order_id}")
    erase(acme.id, "--email", EMAIL, "--yes", "--force")
    erased = evidence_in(download_evidence(acme, order_id))

    sent = evidence["consent"]["notifications"]
    assert {(mail["type"], mail["recipient"], mail["status"]) for mail in sent} == {
        ("budget_granted", EMAIL, "sent"),
        ("budget_purchase", EMAIL, "sent"),
    }
    assert (evidence["missing"], details(page)["Email about this purchase"]) == ([], "Sent")
    assert EMAIL not in str(erased)
    assert erased["missing"] == [
        "The consent's email address, IP address and user agent were erased."
    ]


def test_a_budget_shows_its_consents_and_offers_only_restrictions(acme, assistant):
    first, second = assistant.grant("100.00"), assistant.grant("250.00")
    manager, path = member_of(acme, "manager"), f"/orders/spending/mandates/{first.mandate_id}"
    assert "New card" not in manager.see(path)
    assert first.mandate_id not in manager.see("/orders/spending/cards/create")
    pause_budget(first.connection_id, first.mandate_id, now=timezone.now())

    page = manager.see(path)

    assert details(page)["Owner"] == EMAIL
    assert page.index(escape(second.wording)) < page.index(escape(first.wording))
    assert set(re.findall(rf'class="button" href="{path}/(\w+)"', page)) == {
        "change",
        "suspend",
        "revoke",
    }
    assert (page.count("Consent given"), "No valid agent key" in page) == (2, False)
    assert "· The buyer" in page
    assert f"Budget for Assistant {LABEL}" in manager.see("/orders/spending/mandates")
    terms = {"intent": "0" * 32, "agent": assistant.connection.agent, "currency": "usd"}
    manager.confirm(f"{path}/replace", terms)
    assert Mandate.objects.get(merchant=acme.id).status == "suspended"


def test_support_disconnects_an_assistant_from_the_customers_page(acme, rival, assistant):
    consent, support = assistant.grant(), staff_of("support")
    customer = support.see(f"/admin/purchases/{consent.checkout_id}/customer/")
    path = re.search(r'href="(\S*disconnect/)"', customer)[1]
    merchant_path = path.replace("/admin/", "/orders/").rstrip("/")
    viewer = member_of(acme, "viewer")
    assert LABEL in customer
    assert consent.mandate_id in customer
    assert "/disconnect" not in viewer.see(f"/orders/{consent.checkout_id}/customer")
    for user, status in ((viewer, 403), (member_of(rival, "manager"), 404)):
        assert user.send(merchant_path, {"intent": "0" * 32}).status_code == status

    page = support.do(path)

    assert f"{LABEL} is disconnected" in page
    assert "· Disconnected" in page
    assert Connection.objects.get(id=assistant.connection.id).revoked_at
    purchase = f"/orders/{consent.checkout_id}"
    assert "queued for removal at Stripe" in viewer.see(purchase)
    sync_consents()
    assert "removed at Stripe" in viewer.see(purchase)
    audit_log = support.see(f"/admin/audit/mutationattempt/?merchant={acme.id}")
    assert f"Assistant {LABEL}" in audit_log
    assert "The buyer" in audit_log


@pytest.mark.sample("stripe")
@pytest.mark.usefixtures("stripe")
@pytest.mark.parametrize("handler", PAY_ON_PAGE)
def test_nothing_shows_the_ids_that_could_charge_the_saved_method(handler):
    shop, staff = stocked(open_shop("acme", handlers=(handler,))), staff_of("finance")
    assistant = Assistant.of(shop)
    consent = assistant.grant()
    assert assistant.pay_saved(assistant.cart())["order_id"]
    shop.deliver_events()

    lists = ("orders", "operations", "mutations", "mandates", "events")
    responses = [shop.get(f"{{m}}/{name}") for name in lists]
    assert {response.status for response in responses} == {200}
    texts = [response.content.decode() for response in responses]
    texts.append(staff.see(f"/admin/spending/mandates/{consent.mandate_id}/"))
    texts.append(staff.see(f"/admin/orders/providerevent/?merchant={shop.id}"))
    for event in ProviderEvent.objects.filter(merchant=shop.id):
        texts.append(staff.see(f"/admin/orders/providerevent/{event.pk}/"))
    for name in ("operations", "mutations"):
        export = staff.client.post(f"/admin/export/{name}/?merchant={shop.id}")
        texts.append(b"".join(export.streaming_content).decode())
    for order in Order.objects.filter(merchant=shop.id):
        texts.append(staff.see(f"/admin/purchases/{order.id}/"))
        texts.append(str(evidence_in(download_evidence(shop, order.id))))

    secrets = {consent.token, consent.customer} - {"", consent.id}  # Adyen's customer is our id
    assert re.findall(f".{{0,80}}(?:{'|'.join(map(re.escape, secrets))})", "\n".join(texts)) == []


def test_a_repeat_is_noticed_whichever_guest_or_assistant_makes_it(acme, assistant):
    AgentSettings.objects.update_or_create(merchant_id=acme.id, defaults={"accepts_guests": True})
    arguments = {"line_items": items(MUG=2), "shipping_address": ADDRESS}
    body, headers = tool_request("create_checkout", arguments)
    for _ in range(2):
        response = Client().post(assistant.path, body, "application/json", headers=headers)
        created = response.json()["result"]["structuredContent"]
        cart = CheckoutSession.objects.get(id=created["checkout_id"].partition(SEPARATOR)[0])
        tab = Tab(acme, cart.id, cart.pricing["agent"])
        assert not tab.pay(tab.card())["error"]
    assistant.buyer_pays(assistant.cart(), signed_in=False)

    orders = list(Order.objects.filter(merchant=acme.id).order_by("created_at"))
    anomalies = acme.get("{m}/anomalies").json()["data"]
    assert len({order.actor for order in orders}) == 3
    assert [anomaly["kind"] for anomaly in anomalies] == ["likely_duplicate"] * 2
    assert "· Guest assistant" in member_of(acme, "viewer").see(f"/orders/{orders[1].id}")
