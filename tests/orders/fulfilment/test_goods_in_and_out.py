"""Goods that move without money: restocks and exchanges."""

from functools import partial

import pytest
from django.test import Client

from orders.api.protocols.orders import placed_order
from orders.models import Product
from tests.orders.fulfilment.test_pickups_and_tracking import buyer_page
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_buyer_updates import new_mails
from tests.support.buyers.order_requests import current, decide, requested
from tests.support.database.threads import at_once
from tests.support.shops.bookshop import BOOK, MUG, TEE, buy, line, sold
from tests.support.shops.german_shop import add
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

EVERYTHING = [*line(BOOK), *line(MUG), *line(TEE)]
AS_ORDERED = {"BOOK": 1, "MUG": 1, "TEE-M": 1}
EXCHANGED = {"BOOK": 1, "MUG": 1, "TEE-L": 1}


def restock(shop, order_id, items, **options):
    return shop.order_action(order_id, "restock", {"line_items": items}, **options)


def replace(shop, order_id, items, parcel=1, **fields):
    body = {"replaces": f"shp_{order_id}_{parcel}", "line_items": items, **fields}
    return shop.order_action(order_id, "ship", body)


def refund(shop, order_id, items, **fields):
    body = {"line_items": items, "restock": True, **fields}
    response = shop.order_action(order_id, "refund", body)
    assert response.status == 200, response.content


class TestExchange:
    @pytest.mark.sample("after")
    @pytest.mark.parametrize(
        "way", [pytest.param("page", marks=pytest.mark.fast), "rest", "before", "after"]
    )
    def test_restocks_one_size_and_deducts_the_other(self, acme, way):
        order_id, large = buy(acme, ships=True), line(TEE, sku="TEE-L")
        request = requested(acme, order_id, 0, 0, 1)

        if way == "before":
            assert restock(acme, order_id, line(TEE)).status == 200
        if way == "page":
            path = f"/orders/{order_id}/parcels/1/resend"
            member_of(acme, "manager").do(path, quantity_2="1", sku_2="TEE-L")
        else:
            later = {"restock": False} if way == "after" else {}
            assert replace(acme, order_id, large, **later).status == 200
        assert restock(acme, order_id, line(TEE)).status == (200 if way == "after" else 409)

        assert sold(acme) == EXCHANGED
        order, request = acme.order(order_id), current(acme, request)
        assert order["shipments"][1]["line_items"] == line(TEE, sku="TEE-L", name="Tee-L")
        assert (order["amount_refunded"], request["status"]) == (0, "closed")
        assert "The items were exchanged." in request["status_message"]

    def test_names_the_new_size_on_the_slip_in_the_mail_and_to_the_buyer(self, acme, mails):  # noqa: F811
        order_id = buy(acme, ships=True)
        new_mails(acme, mails, to="eva@example.com")

        replace(acme, order_id, line(TEE, sku="TEE-L"))

        slip = member_of(acme, "manager").see(f"/orders/{order_id}/packing-slip")
        [mail] = new_mails(acme, mails, to="eva@example.com")
        assert ("TEE-L" in slip, "TEE-M" in slip) == (True, False)
        assert ("1 × Tee-L" in mail, "Tee-M" in mail) == (True, False)
        assert "1 × Tee-L" in buyer_page(Client(), order_id)
        assert "1 × Tee-L" in placed_order(order_id, base_url="").shipments[1].description

    @pytest.mark.extended
    def test_leaves_the_rest_of_a_return_to_refund(self, acme):
        order_id = buy(acme, ships=True)
        request = requested(acme, order_id, 0, 1, 1)

        replace(acme, order_id, line(TEE, sku="TEE-L"))

        assert decide(acme, request, "accept").json()["amount"] == 910

    @pytest.mark.extended
    def test_is_followed_by_the_new_size_when_it_is_sent_again_or_returned(self, acme):
        order_id = buy(acme, ships=True)
        replace(acme, order_id, line(TEE, sku="TEE-L"), restock=True)

        replace(acme, order_id, line(TEE), parcel=2)
        assert sold(acme) == EXCHANGED | {"TEE-L": 2}
        decide(
            acme,
            requested(acme, order_id, 0, 0, 1),
            "accept",
            restock=True,
            despite_replacement=True,
        )
        assert sold(acme) == EXCHANGED

    def test_of_one_unit_makes_the_form_ask_which_came_back(self, acme):
        order_id, manager = buy(acme, mugs=2, ships=True), member_of(acme, "manager")
        add(acme, "products", sku="CUP", name="Cup", unit_amount=910, stock=10)
        replace(acme, order_id, line(MUG, sku="CUP"))
        assert "cannot tell which unit of Mug" in manager.see(f"/orders/{order_id}/refund")

        assert "1 × CUP restocked" in manager.do(f"/orders/{order_id}/restock", returned_1_1="1")
        refund(acme, order_id, line(MUG), despite_replacement=True)

        assert sold(acme) == AS_ORDERED

    def test_is_not_dropped_from_a_form_without_its_quantity(self, acme):
        order_id = buy(acme, ships=True)
        requested(acme, order_id, 0, 1)

        page = member_of(acme, "manager").do(f"/orders/{order_id}/parcels/1/resend", sku_2="TEE-L")

        assert "Enter how many to exchange" in page
        assert sold(acme) == AS_ORDERED

    @pytest.mark.sample("fields0-missing0")
    @pytest.mark.parametrize(("fields", "missing"), [({}, {"TEE-M": 1}), ({"restock": True}, {})])
    def test_does_not_restock_a_lost_unit_by_default(self, acme, fields, missing):
        order_id = buy(acme, ships=True)
        replace(acme, order_id, line(TEE))
        restock(acme, order_id, line(TEE))
        page = member_of(acme, "manager").see(f"/orders/{order_id}/parcels/2/resend")

        replace(acme, order_id, line(TEE, sku="TEE-L"), parcel=2, **fields)

        assert sold(acme) == EXCHANGED | missing
        assert "A unit of Tee-M was restocked before" in page
        replace(acme, order_id, line(TEE, sku="TEE-M"), parcel=3)
        assert "TEE-L" not in sold(acme)

    @pytest.mark.extended
    def test_honours_the_price_that_was_paid(self, acme):
        order_id = buy(acme, ships=True)
        Product.objects.filter(merchant=acme.id, sku="TEE-M").update(unit_amount=1500)

        assert replace(acme, order_id, line(TEE, sku="TEE-L")).status == 200

    @pytest.mark.parametrize("sku", ["HOODIE", "UNKNOWN"])
    def test_needs_a_product_at_the_same_price(self, acme, sku):
        order_id = buy(acme, ships=True)

        response = replace(acme, order_id, line(TEE, sku=sku))

        assert (response.status, "make a new order" in response.json()["detail"]) == (400, True)
        assert sold(acme) == AS_ORDERED

    def test_is_not_for_a_first_parcel(self, acme):
        response = acme.order_action(buy(acme), "ship", {"line_items": line(TEE, sku="TEE-L")})

        assert (response.status, list(response.json()["errors"])) == (400, ["replaces"])


class TestAnUnclearRestock:
    CONFIRMATION = {"despite_unclear_restock": True}

    @pytest.fixture
    def order_id(self, acme):
        """The buyer has a mug, and a cup in exchange for another."""
        order_id = buy(acme, mugs=2, ships=True)
        add(acme, "products", sku="CUP", name="Cup", unit_amount=910, stock=10)
        replace(acme, order_id, line(MUG, sku="CUP"))
        return order_id

    @pytest.mark.sample("assign")
    @pytest.mark.parametrize("way", ["refund", "accept", "assign"])
    def test_needs_a_confirmation_in_the_api(self, acme, order_id, way):
        fields = {"restock": True} | ({} if way == "assign" else {"despite_replacement": True})
        if way == "assign":
            acme.order_action(order_id, "refund", {"amount": 910})
        request = requested(acme, order_id, 0, 1) if way == "accept" else None

        def send(**more):
            if request:
                return decide(acme, request, "accept", **fields, **more)
            return acme.order_action(order_id, way, {"line_items": line(MUG), **fields, **more})

        before, response = acme.order(order_id), send()

        assert (response.status, response.json().get("confirm_with")) == (409, self.CONFIRMATION)
        assert "cannot tell which unit of Mug" in response.json()["detail"]
        assert acme.order(order_id) == before
        assert send(**self.CONFIRMATION).status == 200
        assert sold(acme) == {"BOOK": 1, "CUP": 1, "TEE-M": 1}

    def test_needs_a_confirmation_after_a_lost_parcel(self, acme):
        order_id = buy(acme, ships=True)
        replace(acme, order_id, line(MUG))
        restock(acme, order_id, line(MUG))

        response = acme.order_action(order_id, "refund", {"restock": True})

        assert response.json()["confirm_with"] == self.CONFIRMATION | {"despite_replacement": True}

    @pytest.mark.extended
    def test_is_avoided_by_naming_the_unit_afterwards(self, acme, order_id):
        refund(acme, order_id, line(MUG), restock=False, despite_replacement=True)

        assert restock(acme, order_id, line(MUG, sku="CUP")).status == 200
        assert sold(acme) == AS_ORDERED

    def test_does_not_concern_other_lines_or_all_of_a_line(self, acme, order_id):
        refund(acme, order_id, line(BOOK))
        refund(acme, order_id, line(MUG, 2), despite_replacement=True)

        assert sold(acme) == {"TEE-M": 1}

    @pytest.mark.extended
    def test_is_confirmed_by_the_forms_checkbox(self, acme, order_id):
        fields = {"returned_1": "1", "restock_returned": "on", "despite_replacement": "on"}
        form = member_of(acme, "manager").opens(f"/orders/{order_id}/refund", **fields)

        form.send()

        assert sold(acme) == {"BOOK": 1, "CUP": 1, "TEE-M": 1}


class TestItemsThatCameBack:
    @pytest.mark.sample("rest")
    @pytest.mark.parametrize("way", [pytest.param("rest", marks=pytest.mark.fast), "page"])
    def test_are_deducted_once_if_they_are_sent_again(self, acme, way):
        order_id = buy(acme, ships=True)
        if way == "rest":
            order = restock(acme, order_id, EVERYTHING).json()
            assert order["line_items"][MUG]["quantity_restocked"] == 1
        else:
            fields = {f"returned_{index}_0": "1" for index in range(3)}
            page = member_of(acme, "shipper").do(f"/orders/{order_id}/restock", **fields)
            assert "1 × Book, 1 × Mug, 1 × Tee-M restocked" in page
        assert sold(acme) == {}

        replace(acme, order_id, EVERYTHING)

        assert (sold(acme), acme.order(order_id)["amount_refunded"]) == (AS_ORDERED, 0)
        refund(acme, order_id, EVERYTHING, despite_replacement=True)
        assert sold(acme) == {}

    @pytest.mark.extended
    def test_are_not_restocked_again_by_their_refund(self, acme):
        order_id = buy(acme, mugs=2, ships=True)
        restock(acme, order_id, line(MUG))

        refund(acme, order_id, line(MUG))
        assert sold(acme)["MUG"] == 1
        refund(acme, order_id, line(MUG), expected_amount_refunded=910)
        assert "MUG" not in sold(acme)
        assert restock(acme, order_id, line(MUG)).status == 409

    @pytest.mark.extended
    def test_are_not_restocked_again_by_the_form_after_a_lost_parcel(self, acme):
        order_id, manager = buy(acme, ships=True), member_of(acme, "manager")
        replace(acme, order_id, line(MUG))
        request = requested(acme, order_id, 0, 1)
        restock(acme, order_id, line(MUG))

        page = manager.see(f"/orders/{order_id}/requests/{request['id']}/accept")

        assert "cannot tell which unit of Mug" in page
        assert "Nothing is restocked." in page

    @pytest.mark.extended
    def test_are_restocked_by_the_form_if_they_come_back_a_second_time(self, acme):
        order_id = buy(acme, ships=True)
        replace(acme, order_id, line(MUG), restock=True)
        requested(acme, order_id, 0, 1)
        path, manager = f"/orders/{order_id}/refund", member_of(acme, "manager")

        assert "cannot tell which unit" not in manager.see(path)
        manager.do(path, restock_returned="on", despite_replacement="on")
        assert "MUG" not in sold(acme)

    @pytest.mark.extended
    def test_leave_out_a_unit_that_was_refunded_as_missing(self, acme):
        order_id = buy(acme)
        acme.order_action(order_id, "refund", {"line_items": line(MUG)})
        acme.order_action(order_id, "ship")

        member_of(acme, "manager").do(f"/orders/{order_id}/restock", returned_0_0="1")

        assert sold(acme) == {"MUG": 1, "TEE-M": 1}

    @pytest.mark.extended
    def test_can_follow_a_refund_that_did_not_restock(self, acme):
        order_id = buy(acme, ships=True)
        acme.order_action(order_id, "refund", {})

        assert restock(acme, order_id, EVERYTHING).status == 200
        assert sold(acme) == {}

    def test_are_restocked_once_by_racing_requests(self, acme):
        order_id = buy(acme, ships=True)

        responses = at_once(*[partial(restock, acme, order_id, line(MUG))] * 3)

        assert sorted(response.status for response in responses) == [200, 409, 409]
        assert sold(acme) == {"BOOK": 1, "TEE-M": 1}


class TestAnUnshippedOrder:
    @pytest.mark.sample("rest-cash")
    @pytest.mark.parametrize(
        "cause", [pytest.param("dispute", marks=pytest.mark.fast), "refund", "cash"]
    )
    @pytest.mark.parametrize("way", ["page", pytest.param("rest", marks=pytest.mark.slow)])
    def test_is_closed_and_restocked_once_its_money_is_gone(self, acme, stripe, cause, way):
        order_id, manager = buy(acme), member_of(acme, "manager")
        if cause == "dispute":
            dispute = stripe.dispute(acme.order(order_id)["payment"]["reference"])
            acme.deliver_events()
            assert restock(acme, order_id, EVERYTHING).status == 409
            stripe.move_dispute(dispute["id"], "lost")
            acme.deliver_events()
        elif cause == "refund":
            acme.order_action(order_id, "refund", {"amount": 4470})
        else:
            manager.do(f"/orders/{order_id}/paid-another-way", amount="44.70", note="Cash")

        if way == "page":
            assert f"/orders/{order_id}/restock" in manager.see(f"/orders/{order_id}")
            manager.do(f"/orders/{order_id}/restock")
        else:
            assert restock(acme, order_id, EVERYTHING).status == 200

        assert sold(acme) == {}
        assert placed_order(order_id, base_url="").is_cancelled
        page = manager.see(f"/orders/{order_id}")
        assert f'/orders/{order_id}/ship"' not in page
        assert f"/orders/{order_id}/restock" not in page
        despite = {"despite_dispute": True, "despite_refund": True}
        assert acme.order_action(order_id, "ship", despite).status == 409
        assert restock(acme, order_id, line(MUG)).status == 409

    @pytest.mark.extended
    def test_gives_up_only_the_units_that_were_refunded(self, acme):
        order_id = buy(acme)
        acme.order_action(order_id, "refund", {"amount": 910})

        assert restock(acme, order_id, line(TEE)).status == 409
        order = restock(acme, order_id, line(MUG)).json()

        assert ("amount_unassigned" in order, order["shipping_holds"]) == (False, [])
        assert restock(acme, order_id, line(BOOK)).status == 409
        assert sold(acme) == {"BOOK": 1, "TEE-M": 1}

    @pytest.mark.sample("4470-missing1")
    @pytest.mark.parametrize(("amount", "missing"), [(2490, AS_ORDERED), (4470, {"TEE-M": 1})])
    def test_is_filled_in_only_if_the_refund_was_not_just_for_a_parcel(self, acme, amount, missing):
        order_id = buy(acme)
        acme.order_action(order_id, "ship", {"line_items": line(TEE)})
        acme.order_action(order_id, "refund", {"amount": amount})

        member_of(acme, "manager").do(f"/orders/{order_id}/restock")

        assert sold(acme) == missing

    @pytest.mark.extended
    def test_is_not_filled_in_after_a_refund_of_a_parcel_and_its_shipping(self, acme):
        buy(acme)
        express = add(acme, "shipping-options", name="Express", amount=990)
        order_id = buy(acme, shipping_option=express["id"])
        acme.order_action(order_id, "ship", {"line_items": [*line(BOOK), *line(TEE)]})
        acme.order_action(order_id, "refund", {"amount": 1070 + 2490 + 990})

        assert "Enter a quantity." in member_of(acme, "manager").do(f"/orders/{order_id}/restock")

    def test_lets_a_shipper_restock_a_parcel_but_not_close(self, acme):
        order_id, shipper = buy(acme), member_of(acme, "shipper")
        acme.order_action(order_id, "ship", {"line_items": line(TEE)})
        acme.order_action(order_id, "refund", {"amount": 2490})
        path = f"/orders/{order_id}/restock"

        assert "Only a manager or finance" in shipper.do(path, unshipped_1="1")
        shipper.do(path, returned_2_0="1")

        assert sold(acme) == {"BOOK": 1, "MUG": 1}

    @pytest.mark.extended
    def test_gives_up_no_unit_for_goodwill(self, acme):
        order_id = buy(acme)
        acme.order_action(order_id, "refund", {"amount": 1000})
        acme.order_action(order_id, "assign", {"goodwill": True})

        assert restock(acme, order_id, line(MUG)).status == 409
        assert "Close and restock" not in member_of(acme, "manager").see(f"/orders/{order_id}")

    @pytest.mark.extended
    def test_keeps_its_stock_while_a_refund_can_still_fail(self, acme):
        order_id = buy(acme, "pm_card_pendingRefund")
        acme.order_action(order_id, "refund", {"amount": 4470})

        assert restock(acme, order_id, EVERYTHING).status == 409

    @pytest.mark.extended
    def test_restocks_units_that_a_refund_took_off(self, acme):
        order_id = buy(acme)
        acme.order_action(order_id, "refund", {"line_items": line(MUG)})

        assert [restock(acme, order_id, line(MUG)).status for _ in range(2)] == [200, 409]
        assert sold(acme) == {"BOOK": 1, "TEE-M": 1}

    def test_is_voided_instead_while_it_is_only_authorised(self, acme):
        response = restock(acme, buy(acme, capture="manual"), EVERYTHING)

        assert (response.status, "Voiding" in response.json()["detail"]) == (409, True)
