"""Exports, bookmarks and forms of earlier releases."""

from __future__ import annotations

import pytest
from django.utils import timezone

from idempotency.models import IdempotencyRecord
from orders.models import Order
from tests.orders.ui.test_exports import csv_rows
from tests.support.shops.shop import BASKET
from tests.support.shops.users import filled_in, member_of, staff_of

HEADER = (
    "order_id,merchant_id,created_at,status,payment_status,currency,amount_total,amount_captured,"
    "amount_refunded,buyer_email,buyer_name,checkout_session_id,idempotency_key,merchant_order_id,"
    "payment_handler,payment_reference,carrier,tracking_number"
)
INTENT = "a" * 32


def merchant_export(shop, query=""):
    return member_of(shop, "viewer").client.get(f"/orders/export?{query}")


def staff_export(shop, query=""):
    return staff_of("finance").client.post(f"/admin/export/orders/?merchant={shop.id}&{query}")


@pytest.mark.parametrize("export", [merchant_export, staff_export])
class TestShortOrderExport:
    def test_has_its_columns_escapes_formulas_and_is_audited(self, acme, rival, export):
        order_id = acme.bought(buyer={"name": "=1+1"})
        rival.bought()

        [row] = csv_rows(export(acme))

        assert ",".join(row) == HEADER
        assert (row["order_id"], row["buyer_name"]) == (order_id, "'=1+1")
        assert acme.mutations()[-1]["mutation_type"] == "export_list"

    def test_filters_by_stored_status_even_if_disputed(self, acme, stripe, export):
        disputed = acme.bought("pm_card_createDispute")
        acme.post_events(stripe)
        acme.bought(capture="manual")

        for query in ("status=confirmed", "payment=captured&payment_status=captured"):
            assert [row["order_id"] for row in csv_rows(export(acme, query))] == [disputed]

    def test_includes_the_first_day(self, acme, export):
        day = timezone.now().date()
        acme.bought()

        assert len(csv_rows(export(acme, f"since={day}&created_after={day}"))) == 1
        assert csv_rows(export(acme, "since=2999-01-01&created_after=2999-01-01")) == []

    def test_sends_no_file_for_an_invalid_filter(self, acme, export):
        assert export(acme, "status=lost").status_code == (302 if export is staff_export else 400)


class TestBackOfficeRedirects:
    def test_search_keeps_the_query(self):
        response = staff_of("support").client.get("/admin/search/?q=Zo%C3%AB+%26")

        assert response.url == "/admin/purchases/search/?q=Zo%C3%AB+%26"

    def test_the_order_list_keeps_its_filters(self):
        query = "text=a&payment_status=captured&created_after=2026-02-01&created_before=2026-03-01"

        response = staff_of("support").client.get(f"/admin/orders/order/?{query}")

        assert response.url.endswith("/?q=a&payment=captured&since=2026-02-01&until=2026-02-28")

    def test_charged_twice_leads_to_the_purchase(self, acme):
        order, staff = Order.objects.get(id=acme.bought()), staff_of("support")
        key = IdempotencyRecord.objects.get(merchant=acme.id)

        for row, purchase_id in {
            f"orders/order/{order.id}": order.id,
            f"orders/checkoutsession/{order.checkout_id}": order.checkout_id,
            f"idempotency/idempotencyrecord/{key.pk}": order.checkout_id,
        }.items():
            url = staff.client.get(f"/admin/{row}/charged-twice/?a=1").url
            assert url == f"/admin/purchases/{purchase_id}/?a=1#charged-twice"
            assert 'id="charged-twice"' in staff.see(url)
            staff.see(f"/admin/{row}x/charged-twice/", status=404)

    def test_charged_twice_opens_for_a_key_that_paid_nothing(self, acme):
        acme.call("POST", "/checkout", BASKET, role="merchant", key="basket-1")
        key = IdempotencyRecord.objects.get(merchant=acme.id)

        staff_of("support").see(f"/admin/idempotency/idempotencyrecord/{key.pk}/charged-twice/")


class TestEarlierForms:
    @pytest.mark.parametrize(
        ("fields", "captured"),
        [({}, 3500), ({"amount": ""}, 0), ({"says": "Capture 10.00 USD"}, 0)],
    )
    def test_capture_is_full_only_if_the_form_has_no_amount(self, acme, fields, captured):
        order_id = acme.bought(capture="manual")

        member_of(acme, "manager").send(f"/orders/{order_id}/capture", {"intent": INTENT, **fields})

        assert acme.order(order_id)["amount_captured"] == captured

    @pytest.mark.sample("pm_card_visa-shipped")
    @pytest.mark.parametrize(
        ("card", "status"), [("pm_card_visa", "shipped"), ("pm_card_createDispute", "confirmed")]
    )
    def test_ship_assumes_that_no_dispute_was_shown(self, acme, stripe, card, status):
        order_id = acme.bought(card)
        acme.post_events(stripe)

        form = {"intent": INTENT, "despite_dispute": "on"}
        staff_of("support").send(f"/admin/orders/order/{order_id}/ship/", form)

        assert acme.order(order_id)["status"] == status

    def test_a_post_without_an_intent_asks_for_confirmation(self, acme):
        order_id, manager = acme.bought(), member_of(acme, "manager")
        path = f"/orders/{order_id}/refund"

        confirmation = manager.send(path, {"amount": "5.00"})
        assert acme.order(order_id)["amount_refunded"] == 0
        manager.send(path, filled_in(confirmation.text))

        assert acme.order(order_id)["amount_refunded"] == 500

    def test_a_post_without_an_intent_is_not_offered_again_after_it_was_confirmed(self, acme):
        order_id, manager = acme.bought(), member_of(acme, "manager")
        url = manager.client.post(f"/orders/{order_id}/refund", {"amount": "5.00"}).url

        for _ in range(2):
            manager.send(url, filled_in(manager.send(url, {"amount": "5.00"}).text))

        assert acme.order(order_id)["amount_refunded"] == 500

    def test_a_confirmation_url_shows_that_its_form_was_sent(self, acme):
        path, manager = f"/orders/{acme.bought()}/refund", member_of(acme, "manager")
        manager.do(path, amount="5.00", intent=INTENT)

        response = manager.client.post(f"{path}/{INTENT}")

        assert (response.status_code, response.url) == (303, f"{path}?intent={INTENT}")

    def test_an_unsent_confirmation_does_not_become_a_full_refund(self, acme):
        order_id = acme.bought()

        page = member_of(acme, "manager").send(f"/orders/{order_id}/refund/{INTENT}", {})

        assert page.redirect_chain == [(f"/orders/{order_id}", 303)]
        assert "This form has expired" in page.text
