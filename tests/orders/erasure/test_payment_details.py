"""Personal data in stored tokens, and the data of the buyer's browser."""

import json
from datetime import timedelta

import pytest
from django.utils import timezone

from idempotency.responses import Claim
from orders.checkouts.complete_checkout import complete_checkout
from orders.core.charge_details import Payment
from orders.handlers.payment_forms import Browser
from orders.handlers.shop_pay import tokens as shop_pay_tokens
from orders.models import Operation
from orders.prune import prune
from orders.reports.purchase_evidence import purchase_evidence
from tests.orders.erasure.scans import erase, everything, places
from tests.support.shops.shop import new_key, open_shop

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]

NAME = "Quillfeather"
BUYER = {"email": "ada@example.com"}


@pytest.fixture
def shop(stripe):
    return open_shop("acme", handlers=("adyen", "shop_pay", "stripe"))


def name_at(shop):
    """Return a name that no other test has left in the database."""
    return f"{NAME}{shop.id}"


def card(shop, behaviour="succeed"):
    details = json.loads(shop.token(behaviour, handler="adyen"))
    return json.dumps({"paymentMethod": details | {"holderName": name_at(shop)}})


def pay(shop, checkout, token, *, key=None, handler="adyen", buyer=None, **options):
    """Complete a checkout with a browser's data, and return the status."""
    browser = Browser(
        origin="https://pay.example",
        ip_address="192.0.2.77",
        user_agent=f"Browser/{shop.id}",
        risk={"riskData": {"clientData": "e30="}, "billingAddress": {"street": name_at(shop)}},
    )
    claim = Claim(
        merchant=shop.id,
        key=key or new_key(),
        actor="merchant:tests",
        fingerprint="0" * 64,
        route="complete_checkout",
        subject=checkout,
        request_id="req_1",
    )
    return complete_checkout(
        claim=claim,
        payment=Payment(handler=handler, token=token, browser=browser),
        expected_amount_total=None,
        buyer=buyer,
        now=timezone.now(),
        **options,
    ).status


def not_sent(shop, checkout, token, **options):
    shop.provider("adyen").fault("error_before", kind="charge", status=429)
    assert pay(shop, checkout, token, **options) == 503


def keeps_details(checkout):
    charges = Operation.objects.filter(checkout=checkout).order_by("created_at")
    return [NAME in str(charge.handler_request) for charge in charges]


@pytest.mark.fast
def test_an_erasure_leaves_nothing_personal_in_any_token(shop):
    contact = {"name": name_at(shop)}
    session = json.loads(shop.token(handler="shop_pay"))
    session["paymentRequest"]["shippingAddress"] = contact
    wallet = json.dumps({"id": "tok_visa", "card": contact})
    not_sent(shop, shop.checkout(buyer=BUYER), card(shop))
    for handler, token in (("shop_pay", json.dumps(session)), ("stripe", wallet)):
        assert pay(shop, shop.checkout(buyer=BUYER), token, handler=handler) == 200
    charges = Operation.objects.filter(merchant=shop.id)
    evidence = purchase_evidence(charges.get(handler="stripe").order, now=timezone.now())

    erase(shop.id, "--email", BUYER["email"], "--yes", "--force")

    personal = [name_at(shop), f"Browser/{shop.id}"]
    assert places(everything() | {("export", str(evidence))}, personal) == set()
    request = charges.get(handler="shop_pay").handler_request
    assert request["browser"] == {"origin": "https://pay.example", "wants_challenge": False}
    assert shop_pay_tokens.parse(request["token"]).source_identifier == session["sourceIdentifier"]


def test_an_erasure_leaves_another_persons_attempt(shop):
    checkout = shop.checkout(buyer={"email": "bob@example.com"})
    not_sent(shop, checkout, card(shop), buyer=BUYER)
    not_sent(shop, checkout, card(shop))

    erase(shop.id, "--email", BUYER["email"], "--yes")

    assert keeps_details(checkout) == [False, True]


def test_a_charge_drops_its_card_and_risk_data_when_it_ends(shop):
    checkout, key, token = shop.checkout(), new_key(), card(shop)
    assert pay(shop, checkout, token, respond_async=True) == 202
    cancel = f"/merchants/{shop.id}/operations/{Operation.objects.get(checkout=checkout).id}/cancel"
    assert shop.call("POST", cancel, {}, role="merchant", key=new_key()).status == 200
    assert pay(shop, checkout, card(shop, "decline")) == 402
    assert [pay(shop, checkout, token, key=key) for _ in range(2)] == [200, 200]

    assert keeps_details(checkout) == [False] * 3
    number = json.loads(token)["paymentMethod"]["encryptedCardNumber"]
    assert places(everything(), [number]) == set()


def test_an_unsent_charge_keeps_its_details_while_it_can_be_retried(shop):
    retried, abandoned, key, token = shop.checkout(), shop.checkout(), new_key(), card(shop)
    not_sent(shop, abandoned, token)
    not_sent(shop, retried, token, key=key)
    prune(actor="system:tests", now=timezone.now())

    assert pay(shop, retried, token, key=key) == 200
    _, first, retry = shop.provider("adyen").requests(kind="charge")
    assert json.loads(retry["body"]) == json.loads(first["body"])

    prune(actor="system:tests", now=timezone.now())
    assert (keeps_details(retried), keeps_details(abandoned)) == ([False, False], [True])
    prune(actor="system:tests", now=timezone.now() + timedelta(days=3))
    assert keeps_details(abandoned) == [False]
