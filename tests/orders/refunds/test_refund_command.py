"""Every entry point pays the same, and asks about the same doubts."""

import pytest

from orders.accounting.refund_records import read_account
from orders.accounting.refunds_owed import amounts_owed
from orders.journal.booked import booked_movements
from orders.models import Order, RefundRequest
from tests.orders.ui.purchases.test_refunds_owed import fail
from tests.orders.ui.states import is_listed, purchase
from tests.support.buyers.order_requests import current, decide, requested
from tests.support.shops.bookshop import BOOK, MUG, TEE, buy, line, sold
from tests.support.shops.users import member_of, staff_of
from tests.support.shops.vat_shop import buy_items

pytestmark = pytest.mark.slow

OFF_THE_BOOK = {"line_items": [{"index": BOOK, "amount": 500}]}


def cash_refunds(order_id):
    booked = booked_movements([order_id])[order_id]
    return [(-each.amount, -each.tax) for each in booked if each.type == "offline_refund"]


def refunds(order_id):
    account = read_account(Order.objects.get(id=order_id))
    return [(refund.amount, refund.tax) for refund in account.refunds]


def accept_path(request):
    return f"/orders/{request['order_id']}/requests/{request['id']}/accept"


def ask_finance(order_id, **fields):
    page = staff_of("support").do(f"/admin/purchases/{order_id}/refund/", reason="Late", **fields)
    assert "You have asked finance" in page
    return f"/admin/orders/refundrequest/{RefundRequest.objects.get(order=order_id).id}/approve/"


class TestMoneyOffALine:
    @pytest.mark.sample("rest")
    @pytest.mark.parametrize(
        "entry_point", [pytest.param("rest", marks=pytest.mark.fast), "page", "approval"]
    )
    def test_has_the_lines_tax_and_comes_off_a_later_return(self, acme, entry_point):
        order_id = buy(acme, ships=True)
        if entry_point == "rest":
            assert acme.order_action(order_id, "refund", OFF_THE_BOOK).status == 200
        elif entry_point == "page":
            member_of(acme, "manager").do(f"/orders/{order_id}/refund", off_0="5,00", restock="on")
        else:
            staff_of("finance").do(ask_finance(order_id, off_0="5"))

        order = acme.order(order_id)
        assert order["line_items"][BOOK]["quantity_refunded"] == 0
        assert ("amount_unassigned" in order, sold(acme)["BOOK"]) == (False, 1)
        decide(acme, requested(acme, order_id, 1), "accept")
        assert refunds(order_id) == [(500, 33), (570, 37)]

    @pytest.mark.extended
    def test_is_shown_with_its_tax_before_it_is_sent(self, acme):
        order_id, manager = buy(acme), member_of(acme, "manager")
        form = manager.opens(f"/orders/{order_id}/refund", off_0="5", says="Calculate refund")

        assert "comes to 5.00 EUR, including 0.33 EUR of tax" in form.send().text
        assert refunds(order_id) == []
        form.fields["says"] = "Refund 5.00 EUR"
        assert "Money off Book: 5.00 EUR" in form.send().text
        assert acme.order(order_id)["shipping_holds"] == []

    @pytest.mark.sample("body2-400", "body5-400")
    @pytest.mark.parametrize(
        ("body", "status"),
        [
            ({"line_items": [{"index": BOOK, "amount": 1071}]}, 409),
            ({"line_items": [{"index": BOOK, "amount": 1}, *line(BOOK)]}, 409),
            ({"line_items": [{"index": BOOK, "amount": 1, "quantity": 1}]}, 400),
            ({"line_items": [{"index": BOOK}]}, 400),
            ({"line_items": [{"index": 9, "amount": 1}]}, 400),
            ({**OFF_THE_BOOK, "amount": 400}, 400),
            ({**OFF_THE_BOOK, "amount": 600}, 400),
        ],
    )
    def test_stays_within_the_line(self, acme, body, status):
        order_id = buy(acme)

        assert acme.order_action(order_id, "refund", body).status == status
        assert acme.order_action(order_id, "refund", OFF_THE_BOOK).status == 200

    def test_is_not_owed_once_it_is_sent_again(self, acme, stripe):
        order_id = buy(acme, "pm_card_pendingRefund", ships=True)
        first = acme.order_action(order_id, "refund", OFF_THE_BOOK).json()
        fail(acme, stripe, first["reference"])
        assert is_listed(acme, order_id, "queue=refund_failed")

        acme.order_action(order_id, "refund", OFF_THE_BOOK)

        assert not is_listed(acme, order_id, "queue=refund_failed")

    def test_stays_owed_after_money_off_another_line(self, acme, stripe):
        order_id = buy(acme, "pm_card_pendingRefund", ships=True)
        off_the_tee = {"line_items": [{"index": TEE, "amount": 600}]}
        fail(acme, stripe, acme.order_action(order_id, "refund", off_the_tee).json()["reference"])
        acme.order_action(order_id, "refund", off_the_tee)
        fail(acme, stripe, acme.order_action(order_id, "refund", OFF_THE_BOOK).json()["reference"])

        acme.order_action(order_id, "refund", off_the_tee)

        assert amounts_owed([order_id]) == {order_id: 500}

    @pytest.mark.extended
    @pytest.mark.parametrize("card", ["pm_card_pendingRefund", "pm_card_visa"])
    def test_stays_owed_after_goodwill(self, acme, stripe, card):
        order_id = buy(acme, card, ships=True)
        fail(acme, stripe, acme.order_action(order_id, "refund", OFF_THE_BOOK).json()["reference"])
        apology = acme.refund_in_dashboard(stripe, order_id, 300)
        if apology["status"] == "pending":
            stripe.end_refund(apology["id"], "succeeded")
        acme.post_events(stripe)

        assert acme.order_action(order_id, "assign", {"goodwill": True}).status == 200

        assert amounts_owed([order_id]) == {order_id: 500}

    def test_is_not_owed_once_the_item_is_refunded_in_full(self, acme, stripe):
        order_id = buy(acme, ships=True)
        fail(acme, stripe, acme.order_action(order_id, "refund", OFF_THE_BOOK).json()["reference"])

        refund = acme.order_action(order_id, "refund", {"line_items": line(BOOK)}).json()

        assert (refund["amount"], amounts_owed([order_id])) == (1070, {order_id: 0})


class TestTheForm:
    @pytest.mark.sample("accept")
    @pytest.mark.parametrize("page", ["refund", "paid-another-way", "accept"])
    def test_rejects_an_empty_choice_and_an_extra_amount_that_is_too_large(self, acme, page):
        order_id, manager = buy(acme, ships=True), member_of(acme, "manager")
        request = requested(acme, order_id, 0, 1)
        path = accept_path(request) if page == "accept" else f"/orders/{order_id}/{page}"

        for fields in ({"returned_1": ""}, {"returned_1": "", "extra": "0"}, {"extra": "500"}):
            assert "Not done." in manager.do(path, note="Cash", **fields)

        assert acme.order(order_id)["amount_refundable"] == 4470

    def test_keeps_the_fee_and_the_items_of_a_failed_refund(self, acme, stripe):
        order_id = buy(acme, "pm_card_pendingRefund", ships=True)
        refund = acme.order_action(order_id, "refund", {"line_items": line(TEE), "amount": 2200})
        fail(acme, stripe, refund.json()["reference"])

        page = member_of(acme, "manager").see(f"/orders/{order_id}/refund")

        assert "The refund for 1 × Tee-M comes to 22.00 EUR" in page

    def test_asks_about_the_shipping_if_only_some_items_are_accepted(self, acme):
        path, manager = accept_path(requested(acme, buy_items(acme))), member_of(acme, "manager")

        assert "filled in for all of the items" in manager.do(path, unshipped_0="")
        assert "24.95 USD refunded" in manager.do(path, unshipped_0="", refund_shipping="on")

    def test_sends_a_changed_total_again_if_the_provider_was_not_reached(self, acme):
        path = accept_path(requested(acme, buy(acme, ships=True), 0, 1))
        form = member_of(acme, "manager").opens(path, amount="8", says="Accept and refund 8.00 EUR")
        acme.provider().fault("rate_limited", kind="refund")

        assert form.send().status_code == 503
        assert "8.00 EUR refunded" in form.send().text

    def test_adds_an_extra_amount_to_the_items(self, acme):
        order_id = buy(acme, ships=True)

        member_of(acme, "manager").do(f"/orders/{order_id}/refund", returned_1="1", extra="2")

        order = acme.order(order_id)
        assert (order["amount_refunded"], "amount_unassigned" in order) == (1110, False)

    @pytest.mark.fast
    def test_is_filled_in_from_an_approved_return(self, acme):
        order_id, manager = buy(acme, ships=True), member_of(acme, "manager")
        request = requested(acme, order_id, 0, 0, 1)
        decide(acme, request, "approve")

        assert "Refund 24.90 EUR" in manager.see(f"/orders/{order_id}/refund")
        manager.do(f"/orders/{order_id}/refund", says="Refund 24.90 EUR")

        assert refunds(order_id) == [(2490, 398)]
        assert current(acme, request)["status"] == "closed"

    @pytest.mark.extended
    @pytest.mark.parametrize("has_bounced", [False, True])
    def test_is_filled_in_from_a_failed_refund(self, acme, stripe, has_bounced):
        order_id = buy(acme, "pm_card_visa" if has_bounced else "pm_card_pendingRefund", ships=True)
        refund = acme.order_action(order_id, "refund", {"line_items": line(MUG)})
        fail(acme, stripe, refund.json()["reference"])

        member_of(acme, "manager").do(f"/orders/{order_id}/refund", returned_1="1")

        assert acme.order(order_id)["amount_refundable"] == 4470 - 910
        assert amounts_owed([order_id]) == {order_id: 0}

    def test_takes_no_units_when_an_extra_amount_is_sent_again(self, acme, stripe):
        order_id, manager = buy(acme, ships=True), member_of(acme, "manager")
        path = accept_path(requested(acme, order_id, 0, 1))
        acme.provider().fault("rate_limited", kind="refund")
        assert "no money moved" in manager.do(path, returned_1="", extra="2", restock="on")

        assert "2.00 EUR refunded" in manager.do(path)

        assert [item["quantity_refunded"] for item in acme.order(order_id)["line_items"]] == [0] * 3
        assert sold(acme) == {"BOOK": 1, "MUG": 1, "TEE-M": 1}

    @pytest.mark.extended
    def test_fills_in_everything_that_is_left(self, acme):
        order_id = buy(acme, ships=True)
        acme.order_action(order_id, "refund", {"line_items": line(MUG), "amount": 700})
        acme.order_action(order_id, "refund", {"amount": 100})

        member_of(acme, "manager").do(f"/orders/{order_id}/refund-all", says="Refund 36.70 EUR")

        assert acme.order(order_id)["amount_refundable"] == 0

    @pytest.mark.extended
    def test_accepts_a_return_with_a_fee_and_money_off_another_line(self, acme):
        order_id, manager = buy(acme, ships=True), member_of(acme, "manager")
        first = requested(acme, order_id, 0, 1)
        manager.do(accept_path(first), amount="8")
        manager.do(accept_path(requested(acme, order_id, 0, 0, 1)), off_0="5")

        assert [amount for amount, _ in refunds(order_id)] == [800, 2990]


class TestAfterAReplacement:
    @pytest.fixture
    def request_to_return(self, acme):
        order_id = buy(acme, ships=True)
        body = {"replaces": f"shp_{order_id}_1", "line_items": line(MUG)}
        assert acme.order_action(order_id, "ship", body).status == 200
        return requested(acme, order_id, 0, 1)

    @pytest.mark.extended
    @pytest.mark.parametrize("page", ["accept", "refund"])
    def test_the_form_says_so_and_asks(self, acme, request_to_return, page):
        order_id, manager = request_to_return["order_id"], member_of(acme, "manager")
        path = accept_path(request_to_return) if page == "accept" else f"/orders/{order_id}/refund"
        warning = "The buyer has already been sent a replacement: 1 × Mug."

        assert warning in manager.see(path)
        assert warning in manager.do(path)
        assert refunds(order_id) == []
        manager.do(path, despite_replacement="on")
        assert refunds(order_id) == [(910, 145)]

    def test_the_return_can_be_accepted_without_a_refund(self, acme, request_to_return):
        form = member_of(acme, "manager").opens(accept_path(request_to_return), returned_1="")

        assert [form.send().status_code for _ in range(2)] == [200, 200]
        assert current(acme, request_to_return)["status"] == "accepted"
        assert refunds(request_to_return["order_id"]) == []

    @pytest.mark.fast("refund")
    @pytest.mark.parametrize("route", ["accept", "refund"])
    def test_the_api_asks_too(self, acme, request_to_return, route):
        order_id = request_to_return["order_id"]

        def send(**fields):
            if route == "accept":
                return decide(acme, request_to_return, "accept", **fields)
            return acme.order_action(order_id, "refund", {"line_items": line(MUG), **fields})

        refused = send()

        assert (refused.status, refunds(order_id)) == (409, [])
        assert refused.json()["confirm_with"] == {"despite_replacement": True}
        assert send(despite_replacement=True).json()["amount"] == 910


class TestADashboardRefundWhoseWebhookIsLate:
    @pytest.mark.sample("910-body0")
    @pytest.mark.parametrize(
        ("amount", "body"),
        [
            pytest.param(910, {"line_items": line(MUG)}, marks=pytest.mark.fast),
            (500, OFF_THE_BOOK),
            (1980, {"line_items": line(MUG)}),
        ],
    )
    def test_stops_a_refund_by_item_over_rest(self, acme, stripe, amount, body):
        order_id = buy(acme, ships=True)
        acme.refund_in_dashboard(stripe, order_id, amount)

        assert acme.order_action(order_id, "refund", body).status == 409
        assert stripe.summary(acme.account).refunds == 1

    def test_is_not_ruled_out_by_a_read_that_fails(self, acme, stripe):
        order_id, body = buy(acme, ships=True), {"line_items": line(MUG)}
        acme.refund_in_dashboard(stripe, order_id, 910)
        stripe.fault("rate_limited", account=acme.account, method="GET")

        responses = [acme.order_action(order_id, "refund", body, key="mug") for _ in range(2)]

        assert [response.status for response in responses] == [503, 409]
        assert stripe.summary(acme.account).refunds == 1

    @pytest.mark.extended
    @pytest.mark.parametrize("entry_point", ["page", "approval", "request"])
    def test_stops_the_other_entry_points(self, acme, stripe, entry_point):
        order_id = buy(acme, ships=True)
        approve = ask_finance(order_id, returned_1="1") if entry_point == "approval" else ""
        request = requested(acme, order_id, 0, 1)
        acme.refund_in_dashboard(stripe, order_id, 910)

        if approve:
            staff_of("finance").do(approve)
        elif entry_point == "page":
            member_of(acme, "manager").do(f"/orders/{order_id}/refund", returned_1="1")
        else:
            decide(acme, request, "accept")

        assert (acme.order(order_id)["amount_refunded"], len(refunds(order_id))) == (910, 1)


@pytest.mark.sample("fields0-False")
@pytest.mark.parametrize(
    ("fields", "is_held"),
    [
        pytest.param({"amount": "2"}, False, marks=pytest.mark.fast),
        ({"extra": "9.09"}, False),
        ({"extra": "9.10"}, True),
        ({"unshipped_1": "1", "amount": "2"}, True),
    ],
)
def test_a_request_holds_shipping_only_if_it_can_be_for_a_unit(acme, fields, is_held):
    order_id = buy(acme)
    approve = ask_finance(order_id, **fields)

    assert bool(acme.order(order_id)["shipping_holds"]) == is_held
    assert is_listed(acme, order_id, "queue=to_ship") != is_held
    if not is_held:
        assert "is shipped" in member_of(acme, "shipper").do(f"/orders/{order_id}/ship")
        assert "refunded" in staff_of("finance").do(approve)
        assert len(refunds(order_id)) == 1


class TestWaiving:
    @pytest.mark.sample("True")
    @pytest.mark.parametrize("ships", [pytest.param(True, marks=pytest.mark.fast), False])
    def test_closes_a_failed_refund_with_a_reason(self, acme, stripe, ships):
        order_id = buy(acme, "pm_card_pendingRefund", ships=ships)
        refund = acme.order_action(order_id, "refund", {"line_items": line(TEE), "restock": True})
        fail(acme, stripe, refund.json()["reference"])
        path, manager = f"/orders/{order_id}/waive-refund", member_of(acme, "manager")
        assert path in manager.see(f"/orders/{order_id}")
        staff_of("support").see(f"/admin/purchases/{order_id}/waive-refund/", status=403)
        assert "is required" in manager.do(path)

        form = manager.opens(path, reason="She keeps the tee")
        page = [form.send().text for _ in range(2)][-1]

        assert "Failed refund of 24.90 EUR waived" in page
        assert "She keeps the tee" in page
        assert purchase(acme, order_id)["status_detail"] == ("shipped" if ships else "to_ship")
        order = acme.order(order_id)
        assert (order["amount_refundable"], sold(acme)["TEE-M"]) == (4470, 1)
        if not ships:
            assert acme.order_action(order_id, "ship").json()["status"] == "shipped"

    def test_takes_an_approved_refund_off_the_list_to_send_again(self, acme):
        order_id = buy(acme)
        acme.provider().fault("rate_limited", kind="refund")
        staff_of("finance").do(ask_finance(order_id, off_0="5"))
        unsent = RefundRequest.needing_resend().filter(order=order_id)
        assert unsent.exists()

        member_of(acme, "manager").do(f"/orders/{order_id}/waive-refund", reason="Agreed")

        assert not unsent.exists()

    def test_says_that_the_items_of_a_bounced_refund_stay_off(self, acme, stripe):
        order_id = buy(acme)
        refund = acme.order_action(order_id, "refund", {"line_items": line(TEE)})
        fail(acme, stripe, refund.json()["reference"])

        assert "do not ship" in member_of(acme, "manager").see(f"/orders/{order_id}/waive-refund")

    def test_covers_more_than_the_merchant_still_has(self, acme, stripe):
        order_id = buy(acme, ships=True)
        acme.order_action(order_id, "refund", {"amount": 500})
        refund = acme.order_action(order_id, "refund", {"line_items": line(MUG)})
        fail(acme, stripe, refund.json()["reference"])
        acme.order_action(order_id, "refund", {"line_items": [*line(BOOK), *line(TEE)]})

        page = member_of(acme, "manager").do(f"/orders/{order_id}/waive-refund", reason="Kept")

        assert ("4.10 EUR waived" in page, amounts_owed([order_id])) == (True, {order_id: 0})

    def test_leaves_another_items_debt_when_the_waived_one_is_returned(self, acme, stripe):
        order_id, tee = buy(acme, "pm_card_pendingRefund", ships=True), {"line_items": line(TEE)}
        fail(acme, stripe, acme.order_action(order_id, "refund", tee).json()["reference"])
        member_of(acme, "manager").do(f"/orders/{order_id}/waive-refund", reason="Kept")
        mug = acme.order_action(order_id, "refund", {"line_items": line(MUG)})
        fail(acme, stripe, mug.json()["reference"])

        acme.order_action(order_id, "refund", tee)

        assert amounts_owed([order_id]) == {order_id: 910}

    @pytest.mark.extended
    def test_does_not_cover_a_later_failure(self, acme, stripe):
        order_id, manager = buy(acme, "pm_card_pendingRefund"), member_of(acme, "manager")
        for amount in (500, 300):
            refund = acme.order_action(order_id, "refund", {"amount": amount})
            fail(acme, stripe, refund.json()["reference"])
            page = manager.do(f"/orders/{order_id}/waive-refund", reason="Agreed")

        assert "Failed refund of 3.00 EUR waived" in page

    def test_closes_an_order_that_had_ended_as_refunded(self, acme, stripe):
        order_id, manager = buy(acme), member_of(acme, "manager")
        for body in ({"amount": 500}, {}):
            fail(acme, stripe, acme.order_action(order_id, "refund", body).json()["reference"])
            page = manager.do(f"/orders/{order_id}/waive-refund", reason="Voucher")

        assert "Failed refund of 44.70 EUR waived" in page
        assert purchase(acme, order_id)["status_detail"] == "items_refunded"
        fail(acme, stripe, acme.order_action(order_id, "refund", {}).json()["reference"])
        assert amounts_owed([order_id]) == {order_id: 4470}


class TestCashAtTheCounter:
    @pytest.mark.fast
    def test_is_recorded_with_its_items_and_never_paid_again(self, acme, stripe):
        order_id, manager = buy(acme, ships=True), member_of(acme, "manager")
        path = f"/orders/{order_id}/paid-another-way"
        assert path in manager.see(f"/orders/{order_id}/refund")

        page = manager.do(path, returned_0="1", restock_returned="on", note="Cash")

        assert "10.70 EUR marked as paid another way" in page
        order = acme.order(order_id)
        assert (order["amount_refunded_offline"], order["amount_refundable"]) == (1070, 3400)
        assert sold(acme) == {"MUG": 1, "TEE-M": 1}
        assert acme.order_action(order_id, "refund", {"line_items": line(BOOK)}).status == 409
        assert stripe.summary(acme.account).refunds == 0

    @pytest.mark.extended
    def test_repays_a_failed_refund_only_of_the_same_item(self, acme, stripe):
        order_id = buy(acme, "pm_card_pendingRefund", ships=True)
        refund = acme.order_action(order_id, "refund", {"line_items": line(MUG)})
        fail(acme, stripe, refund.json()["reference"])
        path, manager = f"/orders/{order_id}/paid-another-way", member_of(acme, "manager")

        manager.do(path, returned_0="1", returned_1="", note="Cash")
        assert amounts_owed([order_id]) == {order_id: 910}
        manager.do(path, note="Cash")
        assert amounts_owed([order_id]) == {order_id: 0}

    @pytest.mark.extended
    def test_keeps_its_tax_after_more_cash(self, acme):
        order_id, manager = buy(acme, ships=True), member_of(acme, "manager")
        for index in (BOOK, MUG, TEE):
            manager.do(
                f"/orders/{order_id}/paid-another-way", note="Cash", **{f"returned_{index}": "1"}
            )

        assert [tax for _, tax in cash_refunds(order_id)] == [70, 145, 398]

    @pytest.mark.sample("cash0")
    @pytest.mark.parametrize("cash", [{"returned_1": "1"}, {"extra": "9.10"}])
    def test_may_be_repeated_by_a_dashboard_refund_until_both_name_items(self, acme, stripe, cash):
        order_id, manager = buy(acme, ships=True), member_of(acme, "manager")
        manager.do(f"/orders/{order_id}/paid-another-way", note="Cash", **cash)
        acme.refund_in_dashboard(stripe, order_id, 2490)
        acme.deliver_events()
        assert "paid twice" in manager.see(f"/orders/{order_id}")

        reference = Order.objects.get(id=order_id).external_movements.get().reference
        body = {"refund": reference, "line_items": line(TEE)}
        assert acme.order_action(order_id, "assign", body).status == 200

        assert ("paid twice" in manager.see(f"/orders/{order_id}")) == ("extra" in cash)

    def test_is_recorded_once_from_two_open_forms(self, acme):
        order_id, manager = buy(acme), member_of(acme, "manager")
        path = f"/orders/{order_id}/paid-another-way"
        forms = [manager.opens(path, extra="3", note="Cash") for _ in range(2)]

        assert [form.send().status_code for form in forms] == [200, 409]
        assert "up to the 41.70 EUR" in manager.do(path, extra="41.71", note="Cash")
        assert acme.order(order_id)["amount_refunded_offline"] == 300


class TestAnOrderThatAVoucherPaid:
    @pytest.mark.sample("rest")
    @pytest.mark.parametrize(
        "entry_point", [pytest.param("rest", marks=pytest.mark.fast), "page", "request"]
    )
    def test_ends_as_refunded(self, acme, entry_point):
        order_id = buy(acme, discount_codes=["GIFT"])
        if entry_point == "rest":
            assert acme.order_action(order_id, "refund", {"restock": True}).status == 200
        elif entry_point == "page":
            member_of(acme, "manager").do(f"/orders/{order_id}/cancel-order", restock="on")
        else:
            decide(acme, requested(acme, order_id), "accept")

        assert (acme.order(order_id)["status"], sold(acme)) == ("refunded", {})
        assert not is_listed(acme, order_id, "queue=to_ship")
        assert "Cancelled" in member_of(acme, "manager").see(f"/orders/{order_id}")
        assert acme.order_action(order_id, "refund", {}).status == 409
        assert acme.order(buy(acme, discount_codes=["GIFT"]))["amount_total"] == 0

    def test_has_no_money_to_refund(self, acme):
        order_id = buy(acme, discount_codes=["GIFT"])

        assert acme.order_action(order_id, "refund", {"amount": 100}).status == 409
        assert acme.order_action(order_id, "refund", {}).json()["status"] == "refunded"


@pytest.mark.extended
def test_the_manuals_worked_order_adds_up(acme):
    order_id, manager = buy(acme, ships=True), member_of(acme, "manager")
    path = f"/orders/{order_id}"

    manager.do(f"{path}/refund", off_0="5.00")
    manager.do(f"{path}/parcels/1/resend", quantity_2="1", sku_2="TEE-L", restock="on")
    manager.do(f"{path}/restock", returned_0_0="1")
    manager.do(accept_path(requested(acme, order_id, 1)), restock_returned="on")
    manager.do(f"{path}/paid-another-way", returned_1="1", restock_returned="on", note="Cash")

    assert refunds(order_id) == [(500, 33), (570, 37), (910, 145)]
    assert cash_refunds(order_id) == [(910, 145)]
    assert (acme.order(order_id)["amount_refundable"], sold(acme)) == (2490, {"TEE-L": 1})
