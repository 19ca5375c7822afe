"""A refund's reason stays with the merchant. Only its message reaches the buyer."""

import json
from html import unescape
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest

from orders.models import Order, RefundRequest, Store
from orders.stores.sender import sync_due
from orders.stores.woocommerce.values import plain_text
from orders.ui.forms.refund_form import RefundForm
from tests.orders.api.protocols.test_orders import render
from tests.orders.api.woocommerce.conftest import merchant, sale, staff  # noqa: F401
from tests.orders.api.woocommerce.downloads import download, key_in
from tests.orders.api.woocommerce.test_keys import refund as refund_in_plugin
from tests.orders.erasure.scans import erase, everything, places
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_buyer_updates import buy_from_store, new_mails
from tests.protocols.mcp import Mcp
from tests.support.providers.variants import VARIANTS
from tests.support.shops.http_store import running_store
from tests.support.shops.shop import new_key, open_shop_at
from tests.support.shops.stores import stop_calling
from tests.support.shops.users import member_of, staff_of
from tests.support.shops.vat_shop import BUYER, buy_items

# ruff: noqa: F811
pytestmark = pytest.mark.slow

REASON, MESSAGE = "Suspected fraud", "Sorry, <b>we</b> ran out."


def by_api(shop, order_id, **texts):
    response = shop.order_action(order_id, "refund", {"amount": 500, **texts})
    assert response.status == 200, response.content
    assert texts.items() <= response.json().items()


def by_form(shop, order_id, **texts):
    page = member_of(shop, "manager").do(f"/orders/{order_id}/refund", extra="5.00", **texts)
    assert "refunded. Banks take" in page


def by_cancelling(shop, order_id, **texts):
    page = member_of(shop, "manager").do(f"/orders/{order_id}/cancel-order", **texts)
    assert "refunded. Banks take" in page


def by_approval(shop, order_id, **texts):
    staff_of("support").do(f"/admin/purchases/{order_id}/refund/", extra="5.00", **texts)
    path = f"/admin/orders/refundrequest/{RefundRequest.objects.get(order=order_id).id}/approve/"
    finance = staff_of("finance")
    assert all(text in unescape(finance.see(path)) for text in texts.values())
    finance.do(path)


ENTRY_POINTS = [by_api, by_form, by_cancelling, by_approval]


def shown_by_woocommerce(sale):
    sale.sync()
    return [plain_text(refund["reason"]) for refund in sale.in_shop()["refunds"]]


@pytest.mark.sample("by_api")
@pytest.mark.fast("by_api")
@pytest.mark.parametrize("refund", ENTRY_POINTS)
def test_woocommerce_does_not_get_the_reason(sale, refund):
    refund(sale.merchant, sale.id, reason=REASON)

    assert shown_by_woocommerce(sale) == [""]
    assert REASON not in json.dumps([sale.in_shop(), sale.notes()])


@pytest.mark.extended
def test_a_reason_from_the_plugin_is_private_too(sale):
    assert refund_in_plugin(sale, key_in(download(sale.merchant)), reason=REASON) == 200

    assert shown_by_woocommerce(sale) == [""]


@pytest.mark.sample("by_approval")
@pytest.mark.parametrize("refund", ENTRY_POINTS)
def test_woocommerce_shows_the_message(sale, refund):
    refund(sale.merchant, sale.id, reason=REASON, message=MESSAGE)

    assert shown_by_woocommerce(sale) == [MESSAGE]
    timeline = unescape(member_of(sale.merchant, "viewer").see(f"/orders/{sale.id}"))
    assert (REASON in timeline, MESSAGE in timeline) == (True, True)


@pytest.mark.extended
@pytest.mark.parametrize("texts", [{}, {"message": MESSAGE}], ids=["reason", "both"])
def test_an_http_store_gets_only_the_message(alone, acme, tmp_path, texts):
    with running_store(tmp_path / "store.sqlite3") as store:
        store.connect(acme)
        order_id = buy_from_store(acme)
        by_api(acme, order_id, reason=REASON, **texts)
        acme.catch_up()
        sync_due()
        [recorded] = store.sql("SELECT reason FROM refunds")
    stop_calling(Store.objects.all())

    assert recorded["reason"] == texts.get("message", "")
    assert REASON not in json.dumps(store.requests)


@pytest.mark.extended
@pytest.mark.parametrize("refund", [by_api, by_cancelling])
def test_the_buyer_and_their_agent_see_no_reason(acme, mails, refund):
    order_id = buy_items(acme)
    new_mails(acme, mails)

    refund(acme, order_id, reason=REASON, message=MESSAGE)

    [email] = new_mails(acme, mails)
    assert MESSAGE in email
    documents = render(Order.objects.get(id=order_id))
    page = urlsplit(documents[0]["permalink_url"]).path
    responses = [
        Mcp(acme).send("get_order", order_id=order_id),
        *(acme.call("GET", path) for path in (page, f"{page}/receipt")),
        acme.get(f"{{m}}/orders/{order_id}", role="agent"),
        acme.get("{m}/operations", role="agent"),
    ]
    assert [response.status for response in responses] == [200] * 5
    assert all(order_id.encode() in responses[index].content for index in (0, 3, 4))
    shown = [email, json.dumps(documents), *(str(response.content) for response in responses)]
    assert REASON not in "".join(shown)


@pytest.mark.sample("paypal")
@pytest.mark.parametrize("variant", VARIANTS.values(), ids=VARIANTS)
def test_the_provider_gets_neither_text(stripe, variant, monkeypatch):
    shop, sent, send = open_shop_at(variant), [], HTTPConnection.send
    order_id = shop.buy()
    shop.catch_up()
    monkeypatch.setattr(
        HTTPConnection, "send", lambda self, data: (sent.append(str(data)), send(self, data))
    )

    response = shop.order_action(order_id, "refund", {"reason": REASON, "message": MESSAGE})

    assert response.status in (200, 202), response.content
    assert any("POST " in data for data in sent)
    assert not any("Suspected" in data or "Sorry" in data for data in sent)


@pytest.mark.sample("by_api")
@pytest.mark.parametrize("refund", [by_api, by_approval])
def test_an_erasure_removes_the_message(acme, mails, refund):
    order_id, message = buy_items(acme), f"Greetings to {new_key('greenhouse')}"
    refund(acme, order_id, reason="Late", message=message)
    new_mails(acme, mails)
    assert "orders_operation.handler_request" in places(everything(), [message])

    erase(acme.id, "--email", BUYER["email"], "--yes", "--force")

    assert places(everything(), [message]) == set()


@pytest.mark.extended
def test_an_earlier_releases_form_is_still_a_retry(acme, monkeypatch):
    order_id = buy_items(acme)
    manager, path = member_of(acme, "manager"), f"/orders/{order_id}/refund"
    with monkeypatch.context() as earlier_release:
        for name in ("message", "despite_extra_payment"):
            earlier_release.delitem(RefundForm.base_fields, name)
        earlier_release.setattr(RefundForm, "show_only_if", lambda *_, **__: None)
        form = manager.opens(path, extra="5.00")
        form.send()  # shows the total
        assert "5.00 USD refunded" in form.send().text

    assert "5.00 USD refunded" in form.send().text
    assert acme.order(order_id)["amount_refunded"] == 500
