"""UCP's checkout, fulfilment and discounts over REST."""

import json
from datetime import datetime, timedelta

import pytest
from django.db import OperationalError

from orders.api.ucp import addresses
from orders.models import CheckoutSession, Operation, Product
from tests.protocols.ucp import ADDRESS, Ucp, cart, payment, stock_shop
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import open_cart
from tests.support.spending.mandates import new_mandate

pytestmark = pytest.mark.slow

METHOD = "$.fulfillment.methods[0]"


@pytest.fixture
def ucp(acme):
    stock_shop(acme, ships=False)
    return Ucp.of(acme)


def totals(document):
    return {total["type"]: total["amount"] for total in document["totals"]}


def problems(document):
    return [(message["code"], message.get("path")) for message in document["messages"]]


def charges(shop):
    return shop.provider().summary().charges


@pytest.mark.fast
def test_a_purchase_with_google_pay(acme, stripe):
    options, ucp = stock_shop(acme), Ucp.of(acme)
    buyer = {"first_name": "Mary Ann", "last_name": "Evans", "email": "mary@example.com"}
    body = cart(address=ADDRESS, codes=["WELCOME10", "NOPE"]) | {"buyer": buyer}
    created = ucp.create(body).json()
    assert created["buyer"] == buyer
    assert problems(created) == [("discount_code_invalid", "$.discounts.codes[1]")]
    assert (
        created["fulfillment"]["methods"][0]["groups"][0]["selected_option_id"]
        == (options["Standard"])
    )

    # The platform selects an option without repeating the destinations.
    groups = [{"id": "g_1", "selected_option_id": options["Express"]}]
    body["fulfillment"] = {"methods": [{"selected_destination_id": "dest_1", "groups": groups}]}
    updated = ucp.update(created["id"], body).json()
    assert updated["status"] == "ready_for_complete"
    assert totals(updated) == {
        "subtotal": 3000,
        "items_discount": -300,
        "fulfillment": 1200,
        "tax": 216,
        "total": 4116,
    }

    token = stripe.wallet_token(acme.account)
    pay = payment(json.dumps({"id": token, "object": "token"}), "gpay")
    first, again = (ucp.complete(created["id"], body=pay, key="k") for _ in range(2))
    assert (first.status, first.json()["status"]) == (200, "completed")
    assert (again.content, again.replayed) == (first.content, True)
    assert token.encode() not in first.content
    assert ucp.get(created["id"]).json() == first.json()
    order_id = first.json()["order"]["id"]
    assert totals(ucp.order(order_id).json()) == totals(updated)
    assert acme.order(order_id)["shipping_address"]["line1"] == "12 Mill Lane"
    for late in (ucp.complete(created["id"]), ucp.update(created["id"], body)):
        assert (late.status, late.json()["code"]) == (409, "checkout_already_completed")
    assert charges(acme) == 1


@pytest.mark.fast
def test_google_pay_through_adyen(stripe):
    shop = open_shop("acme", handlers=("adyen",))
    stock_shop(shop, ships=False)
    ucp, token = Ucp.of(shop), shop.token(amount=3000, method="google_pay")
    assert ucp.complete(ucp.open(), token, handler="gpay").json()["status"] == "completed"


def test_an_update_replaces_everything_and_lines_keep_their_ids(ucp):
    body = cart(address=ADDRESS, codes=["FIVE"], MUG=1, **{"TEE-M": 1})
    checkout_id = ucp.open(body | {"buyer": {"email": "ada@example.com"}})

    updated = ucp.update(checkout_id, cart(**{"TEE-M": 3})).json()

    assert [(line["id"], line["quantity"]) for line in updated["line_items"]] == [("li_2", 3)]
    assert (updated["discounts"]["codes"], totals(updated)["total"]) == ([], 4500)
    assert not {"buyer", "fulfillment"} & updated.keys()
    order_id = ucp.complete(checkout_id).json()["order"]["id"]
    assert [line["id"] for line in ucp.order(order_id).json()["line_items"]] == ["li_2"]


def test_only_a_single_code_is_allocated_to_lines(ucp):
    one_code = ucp.create(cart(codes=["FIVE"])).json()
    two_codes = ucp.create(cart(codes=["FIVE", "WELCOME10"])).json()
    allocations = [{"path": "$.line_items[0]", "amount": 500}]
    assert one_code["discounts"]["applied"][0]["allocations"] == allocations
    assert totals(one_code) == {"subtotal": 3000, "items_discount": -500, "total": 2500}
    assert totals(two_codes) == {"subtotal": 3000, "discount": -800, "total": 2200}


@pytest.mark.fast
def test_a_partial_address_gets_options_but_cannot_be_paid_for(acme):
    stock_shop(acme)
    ucp = Ucp.of(acme)
    partial = {"address_country": "usa", "postal_code": 97204, "street_address": "", "x": None}

    created = ucp.create(cart(address=partial)).json()

    missing = [("missing", f"{METHOD}.destinations[0].street_address")]
    assert (created["status"], problems(created)) == ("incomplete", missing)
    options = created["fulfillment"]["methods"][0]["groups"][0]["options"]
    assert [option["title"] for option in options] == ["Standard", "Express"]
    rejected = ucp.complete(created["id"]).json()
    assert (rejected["status"], problems(rejected)) == ("incomplete", missing)
    assert acme.complete(created["id"], "native").json()["code"] == "checkout_not_ready"
    abroad = ucp.update(created["id"], cart(address=ADDRESS | {"address_country": "FR"})).json()
    assert problems(abroad) == [("address_undeliverable", f"{METHOD}.destinations[0]")]
    assert charges(acme) == 0


@pytest.mark.parametrize(
    ("sent", "code"),
    [("us", "US"), ("SGP", "SG"), ("United States", "US"), ("U.K.", "GB"), ("Atlantis", None)],
)
def test_countries(sent, code):
    assert addresses.native_address({"address_country": sent}).get("country") == code


@pytest.mark.fast
def test_keys_are_per_operation_and_compare_bytes(ucp):
    raw = json.dumps(cart()).encode()
    first, again = ucp.create(raw, key="k"), ucp.create(raw, key="k")
    assert (again.status, again.content) == (201, first.content)
    created_at = CheckoutSession.objects.get(id=first.json()["id"]).created_at
    kept_for = datetime.fromisoformat(first.headers["Idempotency-Expires"]) - created_at
    assert round(kept_for / timedelta(hours=1)) == 48
    respaced = ucp.create(raw + b" ", key="k")
    assert (respaced.status, respaced.json()["code"]) == (409, "idempotency_key_reused")

    checkout_id = first.json()["id"]
    assert ucp.update(checkout_id, raw, key="k").status == 200
    canceled = ucp.cancel(checkout_id, key="k")
    assert canceled.json()["status"] == "canceled"
    assert ucp.cancel(checkout_id, key="k").content == canceled.content
    assert ucp.cancel(checkout_id).status == 409
    assert ucp.cancel(ucp.open(), key="k").status == 409


@pytest.mark.fast
def test_a_decline_is_final_for_its_key_only(ucp):
    checkout_id = ucp.open()
    declined = ucp.complete(checkout_id, "pm_card_chargeDeclined", key="k")
    assert (declined.status, declined.json()["status"]) == (200, "ready_for_complete")
    assert problems(declined.json()) == [("payment_failed", "$.payment.instruments")]
    assert ucp.complete(checkout_id, key="k").status == 409
    assert ucp.complete(checkout_id).json()["status"] == "completed"
    assert ucp.complete(checkout_id, "pm_card_chargeDeclined", key="k").content == declined.content


def test_an_unknown_outcome_is_in_progress_and_nothing_changes_it(ucp):
    checkout_id = ucp.open()
    unknown = ucp.complete(checkout_id, "pm_sandbox_error_before")
    assert (unknown.status, unknown.json()["status"]) == (200, "complete_in_progress")
    assert (unknown.json()["messages"], unknown.json().get("order")) == ([], None)

    for response in (
        ucp.complete(checkout_id),
        ucp.update(checkout_id, cart(MUG=1)),
        ucp.cancel(checkout_id),
    ):
        document = response.json()
        assert (response.status, document["status"]) == (200, "complete_in_progress")
        assert problems(document) == [("checkout_in_progress", None)]
        assert totals(document)["total"] == 3000
    assert Operation.objects.filter(merchant=ucp.shop.id).count() == 1


@pytest.mark.fast
def test_a_payment_that_awaits_the_buyer_is_an_escalation(ucp):
    checkout_id = ucp.open()
    document = ucp.complete(checkout_id, "pm_card_authenticationRequired").json()
    assert document["status"] == ucp.get(checkout_id).json()["status"] == "requires_escalation"
    assert document["messages"][0]["severity"] == "requires_buyer_input"
    assert f"/buyer/{checkout_id}" in document["continue_url"]


def test_a_new_price_is_returned_and_not_charged(ucp):
    checkout_id = ucp.open()
    Product.objects.filter(merchant=ucp.shop.id).update(unit_amount=2000)
    for _ in range(2):
        document = ucp.complete(checkout_id, key="k").json()
        assert problems(document) == [("price_changed", "$.totals")]
    assert (totals(document)["total"], charges(ucp.shop)) == (4000, 0)


def test_store_rejections_are_returned_as_messages(ucp):
    for sku, code, path in (
        ("NOPE", "item_unavailable", "$.line_items[0].item.id"),
        ("SOLD-OUT", "out_of_stock", "$.line_items[0].quantity"),
    ):
        response = ucp.create(cart(**{sku: 1}))
        assert (response.status, response.json()["ucp"]["status"]) == (200, "error")
        assert problems(response.json()) == [(code, path)]
    assert not CheckoutSession.objects.filter(merchant=ucp.shop.id).exists()

    checkout_id = ucp.open()
    unchanged = ucp.update(checkout_id, cart(MUG=1, NOPE=1)).json()
    assert (unchanged["status"], totals(unchanged)["total"]) == ("incomplete", 3000)
    assert problems(unchanged) == [("item_unavailable", "$.line_items[1].item.id")]
    for body in (payment(handler="adyen"), {"payment": {"instruments": []}}):
        assert (
            problems(ucp.complete(checkout_id, body=body).json())[0][1] == "$.payment.instruments"
        )
    ucp.headers["Sarvex-Mandate"] = new_mandate(ucp.shop, max_per_purchase=100)
    assert problems(ucp.complete(checkout_id).json()) == [("mandate_limit_exceeded", None)]
    for response in (ucp.get("cs_%00"), ucp.complete("cs_0"), ucp.order("0")):
        assert (response.status, problems(response.json())) == (200, [("not_found", None)])
    assert charges(ucp.shop) == 0


def test_bad_input_names_its_field_and_has_no_effect(ucp):
    by_drone = {"methods": [{"type": "drone"}]}
    for body, path in (
        ([1], "$"),
        ({"line_items": None}, "$.line_items"),
        (cart(MUG=True), "$.line_items[0].quantity"),
        (cart(MUG=1.5), "$.line_items[0].quantity"),
        ({"line_items": [{"item": "MUG"}]}, "$.line_items[0].item"),
        (cart() | {"buyer": {"email": "ada"}}, "$.buyer.email"),
        (cart(address={"postal_code": "9" * 21}), f"{METHOD}.destinations[0].postal_code"),
        (cart() | {"fulfillment": by_drone}, f"{METHOD}.type"),
    ):
        response = ucp.create(body)
        assert (response.status, response.json()["path"]) == (400, path)
    for response, status, code in (
        (ucp.create(b"{"), 400, "malformed_json"),
        (ucp.create(b" " * 300_000), 413, "payload_too_large"),
        (ucp.call("POST", "/checkout-sessions", cart()), 400, "idempotency_key_missing"),
        (ucp.call("DELETE", "/checkout-sessions/cs_0"), 405, "method_not_allowed"),
        (ucp.call("GET", "/wishlists"), 404, "not_found"),
    ):
        assert (response.status, response.json()["code"]) == (status, code)
        assert response.json().keys() == {"code", "content"}
    assert not CheckoutSession.objects.filter(merchant=ucp.shop.id).exists()


def test_card_numbers_are_refused(ucp):
    checkout_id, number, card = ucp.open(), "4242424242424242", payment()
    card["payment"]["instruments"][0]["credential"] = {"type": "card", "number": number}
    for body in (card, payment(number), payment({"number": number}, "gpay")):
        response = ucp.complete(checkout_id, body=body)
        assert (response.status, number.encode() in response.content) == (400, False)
    assert not Operation.objects.filter(merchant=ucp.shop.id).exists()


def test_a_database_outage_is_a_503(ucp, monkeypatch):
    def fail(**_):
        raise OperationalError

    monkeypatch.setattr("orders.api.protocols.checkouts.create_store_checkout", fail)
    response = ucp.create()
    assert (response.status, response.json()["code"]) == (503, "service_unavailable")
    assert response.headers["Retry-After"]


@pytest.mark.extended
def test_checkouts_of_the_native_api_can_be_completed(ucp):
    address = {
        "name": "Ada Byron",
        "line1": "12 Mill Lane",
        "city": "Portland",
        "state": "OR",
        "postal_code": "97204",
        "country": "US",
    }
    for checkout_id in (
        ucp.shop.checkout(shipping_address=address),
        open_cart(ucp.shop, shipping_address=address),
    ):
        document = ucp.complete(checkout_id).json()
        (destination,) = document["fulfillment"]["methods"][0]["destinations"]
        assert (document["status"], destination["last_name"]) == ("completed", "Byron")
