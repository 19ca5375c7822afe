"""Shipping holds are sent to the store, and the merchant is warned if it ships despite them."""

import pytest
from django.utils import timezone

from orders.anomalies.anomalies import anomalies
from orders.mails.payment_notices import refund_failed
from orders.models import Merchant, Order, StoreOrder
from orders.reconciliation.restored_stores import recheck_stores
from orders.stores.http.example_store import Rejected
from orders.stores.sender import sync_due
from tests.orders.fulfilment.test_failed_refunds import MUGS, fail_refund, parcels
from tests.orders.fulfilment.test_shipping_holds import BEANS_AND_MUGS, CANCEL_ANY, codes, overrides
from tests.orders.stores.test_following import buy, do, notes, shop, sync  # noqa: F401
from tests.support.buyers.buyer import ADDRESS
from tests.support.buyers.order_requests import ask_for_address, decide, requested
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units

# ruff: noqa: F811
pytestmark = pytest.mark.slow

NO_MUGS = [{"index": 1, "sku": "MUG", "quantity": 0}]
CHECK = "Check what the buyer received"


@pytest.fixture
def store(alone, acme, http_store):
    http_store.connect(acme)
    return http_store


@pytest.fixture
def old_store(store):
    store.edit("order.", lambda body: body["order"].pop("holds_reference", ""), times=100)
    return store


def updates(store):
    return [request["holds"] for request in store.received("order.update_holds")]


def writes(store):
    return [r["action"].removeprefix("order.") for r in store.requests if "idempotency_key" in r]


class TestHttpStore:
    def test_gets_each_change_once_under_a_new_key(self, acme, store):
        order_id = acme.bought(**BEANS_AND_MUGS)
        sync(order_id)
        assert writes(store) == ["create", "pay"]

        for is_applied in (True, False):
            request = requested(acme, order_id)
            sync_due()
            with pytest.raises(Rejected):
                store.ship(order_id)
            decide(acme, request, "decline")
            store.drop("order.update_holds", after=is_applied)
            sync(order_id)

        held = [{"code": "cancellation_requested", "message": CANCEL_ANY}]
        assert [update["shipping_holds"] for update in updates(store)] == [held, [], held, [], []]
        assert len({r["idempotency_key"] for r in store.received("order.update_holds")}) == 4

    @pytest.mark.extended
    def test_is_held_before_the_payment_and_released_after_the_items(self, acme, store):
        order_id = acme.bought(**BEANS_AND_MUGS)
        do(acme, order_id, "refund", amount=1800)
        sync(order_id)

        do(acme, order_id, "assign", **MUGS)
        sync(order_id)

        assert " ".join(writes(store)) == "create update_holds pay refund update_items update_holds"

    @pytest.mark.extended
    def test_packs_nothing_of_a_refunded_order_that_it_keeps_open(self, acme, store):
        store.edit("order.refund", lambda body: store.set_status(body["order_id"], "open"))
        order_id = acme.bought(**BEANS_AND_MUGS)
        request = requested(acme, order_id)
        sync(order_id)

        decide(acme, request, "accept")
        sync(order_id)

        assert [line["quantity"] for line in updates(store)[-1]["pack_at_most"]] == [0, 0]

    def test_is_released_from_a_hold_that_a_restore_lost(self, acme, store):
        order_id = acme.bought(**BEANS_AND_MUGS)
        requested(acme, order_id)
        sync(order_id)

        Order.objects.filter(id=order_id).update(noted_holds=None)
        StoreOrder.objects.filter(order=order_id).update(holds=None)
        sync(order_id)

        assert codes(updates(store)[-1]) == []

    @pytest.mark.extended
    def test_leaves_out_units_while_their_refund_is_pending(self, acme, store):
        order_id = acme.bought("pm_card_pendingRefund", **BEANS_AND_MUGS)
        sync(order_id)

        acme.order_action(order_id, "refund", MUGS)
        sync_due()

        assert [update["pack_at_most"] for update in updates(store)] == [NO_MUGS]

    def test_is_held_while_a_full_refund_is_pending(self, acme, store):
        order_id = acme.bought("pm_card_pendingRefund", **BEANS_AND_MUGS)
        sync(order_id)

        acme.order_action(order_id, "refund")
        sync_due()

        assert [codes(update) for update in updates(store)] == [["refund_pending"]]

    @pytest.mark.sample("declined")
    @pytest.mark.parametrize(
        "failure", [pytest.param("declined", marks=pytest.mark.fast), "pending", "bounced"]
    )
    def test_ships_without_the_units_of_a_failed_refund(self, acme, stripe, store, failure):
        order_id = fail_refund(acme, stripe, failure)
        sync(order_id)
        assert [(codes(update), update["pack_at_most"]) for update in updates(store)] == [
            ([], NO_MUGS)
        ]

        store.ship(order_id)
        sync(order_id)
        store.sql("UPDATE orders SET tracking_number = '1Z'")
        sync(order_id)

        assert parcels(acme, order_id) == [units(2)]
        assert acme.order(order_id)["shipments"][0]["tracking_number"] == "1Z"
        assert CHECK not in member_of(acme, "manager").see(f"/orders/{order_id}")
        acme.order_action(order_id, "refund", MUGS)
        sync(order_id)

    @pytest.mark.extended
    def test_that_shipped_before_receiving_the_hold_has_shipped_everything(
        self, acme, stripe, store
    ):
        order_id = acme.bought("pm_card_pendingRefund", **BEANS_AND_MUGS)
        sync(order_id)
        store.ship(order_id)
        refund = acme.order_action(order_id, "refund", MUGS).json()["reference"]
        sync(order_id)

        stripe.end_refund(refund, "failed")
        acme.deliver_events()

        assert (updates(store), parcels(acme, order_id)) == ([], [units(2, 2)])
        assert CHECK in member_of(acme, "manager").see(f"/orders/{order_id}")

    @pytest.mark.fast
    def test_without_the_action_is_paid_only_once_the_hold_ends(self, acme, old_store):
        order_id = acme.bought(**BEANS_AND_MUGS)
        do(acme, order_id, "refund", amount=1800)

        sync_due()

        assert writes(old_store) == ["create"]
        row = StoreOrder.objects.get(order=order_id)
        assert row.state == "rejected"
        assert "No items were chosen" in row.detail

        do(acme, order_id, "assign", **MUGS)
        sync(order_id)

        assert writes(old_store) == ["create", "refund", "update_items", "pay"]

    def test_without_the_action_is_cancelled_if_a_held_order_is_refunded(self, acme, old_store):
        order_id = acme.bought(**BEANS_AND_MUGS)
        request = requested(acme, order_id)
        sync_due()

        decide(acme, request, "accept")
        sync(order_id), sync(order_id)

        assert writes(old_store) == ["create", "cancel"]
        order = acme.order(order_id)
        assert (order["status"], order["shipping_holds"]) == ("refunded", [])
        assert not Order.objects.get(id=order_id).refund_requests.exists()

    def test_without_the_action_is_paid_when_the_merchant_ships_anyway(self, acme, old_store):
        order_id = acme.bought(**BEANS_AND_MUGS)
        requested(acme, order_id)
        sync_due()
        assert writes(old_store) == ["create"]

        do(acme, order_id, "ship", despite_holds=["cancellation_requested"])
        sync(order_id)

        assert writes(old_store) == ["create", "update_shipping", "pay"]

    @pytest.mark.sample("body0-held0")
    @pytest.mark.parametrize(("body", "held"), [(MUGS, []), ({}, [["refund_failed"]])])
    def test_without_the_action_ships_and_the_merchant_is_warned(
        self, acme, stripe, old_store, body, held
    ):
        order_id = acme.bought("pm_card_pendingRefund", **BEANS_AND_MUGS)
        sync(order_id)
        stripe.end_refund(acme.order_action(order_id, "refund", body).json()["reference"], "failed")
        acme.deliver_events()
        sync(order_id)

        old_store.ship(order_id)
        sync(order_id)

        assert (writes(old_store), parcels(acme, order_id)) == (["create", "pay"], [units(2, 2)])
        manager, order = member_of(acme, "manager"), Order.objects.get(id=order_id)
        mail = str(refund_failed(order.operations.get(type="refund"), order))
        pages = [manager.see(f"/orders/{order_id}{p}") for p in ("", "/refund")]
        for text in (mail, *pages):
            assert CHECK in text
            assert "Refund it again" not in text
        assert overrides(acme, order_id) == held
        assert "despite_refund" not in acme.order(order_id)["shipments"][0]


def retried(order_id):
    StoreOrder.wake(StoreOrder.objects.filter(order=order_id))
    sync_due()
    return StoreOrder.objects.get(order=order_id)


def without(store, *fields):
    """Make the store lack the actions of these references, and `order.update_holds`."""
    names = ("holds_reference", *fields)
    store.edit("order.", lambda body: [body["order"].pop(name) for name in names], times=100)


def send_payment(shop, order_id):
    member_of(shop, "manager").do(f"/orders/{order_id}/retry-sync", send_payment="on")
    sync(order_id)


class TestWithheldPayment:
    def moved(self, acme):
        order_id = acme.bought(
            **BEANS_AND_MUGS | {"shipping_address": ADDRESS, "buyer": {"email": "ada@example.com"}}
        )
        address = ADDRESS | {"line1": "9 Pier Street"}
        request = ask_for_address(acme, order_id, **address).json()
        sync_due()
        do(acme, order_id, "shipping", shipping_address=address)
        decide(acme, request, "accept")
        assert acme.order(order_id)["shipping_holds"] == []
        return order_id

    def test_is_sent_on_purpose_despite_a_hold_that_never_ends(self, acme, stripe, old_store):
        order_id, manager = acme.bought(**BEANS_AND_MUGS), member_of(acme, "manager")
        stripe.early_fraud_warning(acme.order(order_id)["payment"]["reference"])
        acme.deliver_events()
        sync_due()
        page = manager.see(f"/orders/{order_id}")
        assert "The store rejected" not in page
        assert "Payment withheld" in page
        assert "Send the payment anyway" in page
        [found] = anomalies(acme.id, now=timezone.now(), kinds=["store_order_rejected"], limit=5)
        assert found.detail.startswith("The payment of order 1001 is withheld.")

        manager.do(f"/orders/{order_id}/retry-sync")
        sync_due()
        assert writes(old_store) == ["create"]
        old_store.drop("order.pay", after=False)
        old_store.faults.reverse()
        send_payment(acme, order_id)

        assert writes(old_store) == ["create", "pay", "pay"]
        order = acme.order(order_id)
        assert (order["status"], codes(order)) == ("confirmed", ["fraud_warning"])
        assert "Withheld payment released" in manager.see(f"/orders/{order_id}")

    @pytest.mark.sample("True")
    @pytest.mark.parametrize("is_synced", [False, True])
    def test_is_not_sent_despite_a_hold_that_the_form_did_not_show(
        self, acme, stripe, old_store, is_synced
    ):
        order_id, manager = acme.bought(**BEANS_AND_MUGS), member_of(acme, "manager")
        requested(acme, order_id)
        sync_due()
        form = manager.opens(f"/orders/{order_id}/retry-sync", send_payment="on")
        stripe.early_fraud_warning(acme.order(order_id)["payment"]["reference"])
        acme.deliver_events()
        if is_synced:
            retried(order_id)

        page = form.send().text
        sync_due()

        assert ("The holds have changed" in page, writes(old_store)) == (is_synced, ["create"])

    def test_follows_the_new_address(self, acme, old_store):
        sync(self.moved(acme))

        assert writes(old_store) == ["create", "update_shipping", "pay"]

    def test_waits_for_a_person_if_the_store_cannot_take_the_address(self, acme, store):
        without(store, "shipping_reference")
        order_id = self.moved(acme)

        assert "address" in retried(order_id).detail
        assert writes(store) == ["create"]
        send_payment(acme, order_id)
        assert writes(store) == ["create", "pay"]

    def test_waits_for_a_person_if_the_store_cannot_take_the_items(self, acme, store):
        without(store, "items_reference")
        order_id = acme.bought(**BEANS_AND_MUGS)
        do(acme, order_id, "refund", amount=1800)
        sync_due()
        do(acme, order_id, "assign", **MUGS)

        assert "items" in retried(order_id).detail
        assert writes(store) == ["create"]
        send_payment(acme, order_id)
        assert writes(store) == ["create", "refund", "pay"]

    def test_waits_for_a_pending_refund_of_units(self, acme, stripe, old_store):
        order_id = acme.bought("pm_card_pendingRefund", **BEANS_AND_MUGS)
        refund = acme.order_action(order_id, "refund", MUGS).json()["reference"]
        sync_due()
        assert writes(old_store) == ["create"]

        stripe.end_refund(refund, "succeeded")
        acme.deliver_events()
        sync(order_id)

        assert writes(old_store) == ["create", "refund", "pay"]

    def test_can_be_sent_to_a_store_that_refunds_only_paid_orders(self, acme, store):
        store.reject("order.refund", "Not paid.", times=2)
        without(store)
        order_id = acme.bought(**BEANS_AND_MUGS)
        request = requested(acme, order_id)
        sync_due()
        do(acme, order_id, "refund", **MUGS)
        decide(acme, request, "decline")

        assert "Not paid." in retried(order_id).detail
        send_payment(acme, order_id)

        assert writes(store) == ["create", "refund", "refund", "pay", "refund"]

    def test_is_sent_once_the_store_has_shipped(self, acme, old_store):
        order_id = acme.bought(**BEANS_AND_MUGS)
        requested(acme, order_id)
        sync_due()

        old_store.ship(order_id)
        sync(order_id), sync(order_id)

        assert writes(old_store) == ["create", "pay"]
        assert acme.order(order_id)["status"] == old_store.order(order_id)["status"] == "shipped"


@pytest.mark.usefixtures("shop")
class TestWooCommerce:
    @pytest.mark.extended
    def test_gets_a_note_when_holds_begin_change_end_and_return(self, acme, woo):
        order_id = buy(acme)
        sync(order_id)
        request = requested(acme, order_id)
        sync(order_id)
        do(acme, order_id, "refund", amount=1500)
        sync(order_id)
        decide(acme, request, "decline")
        do(acme, order_id, "assign", goodwill=True)
        sync(order_id)
        requested(acme, order_id)
        sync(order_id)
        sync(order_id)

        begun, changed, ended, renewed = (note.split("<!--")[0] for note in notes(woo))
        assert begun == renewed == f"On hold in Sarvex: do not ship. {CANCEL_ANY}"
        assert "No items were chosen" in changed
        assert ended.startswith("No longer on hold")

    @pytest.mark.extended
    def test_gets_a_note_to_leave_out_the_units_of_a_failed_refund(self, acme, stripe, woo):
        sync(fail_refund(acme, stripe, "pending"))

        [note] = notes(woo)
        assert "Leave out 2 × Mug." in note

    @pytest.mark.extended
    def test_gets_the_note_again_after_a_restore(self, acme, woo):
        order_id, merchant = buy(acme), Merchant.objects.get(id=acme.id)
        requested(acme, order_id)
        sync(order_id)

        merchant.restored_since = timezone.now()
        recheck_stores(merchant)
        sync_due()

        assert [CANCEL_ANY in note for note in notes(woo)] == [True, True]

    def test_is_held_and_lifted_once_despite_lost_responses(self, acme, woo, settings):
        settings.SARVEX_URL = "https://pay.example"
        order_id = buy(acme)
        sync(order_id)

        request = requested(acme, order_id)
        woo.fault("drop_after", route="orders/*", method="PUT")
        sync(order_id)
        assert woo.orders()[0]["status"] == "on-hold"
        decide(acme, request, "decline")
        woo.fault("drop_after", route="orders/*", method="PUT")
        sync(order_id)

        assert (woo.orders()[0]["status"], woo.stock("MUG"), len(notes(woo))) == (
            "processing",
            7,
            2,
        )
        assert f'<a href="https://pay.example/orders/{order_id}">' in notes(woo)[0]

    def test_keeps_the_staffs_own_hold_after_they_released_sarvexs(self, acme, woo):
        order_id = buy(acme)
        request = requested(acme, order_id)
        stored_id = sync(order_id).stored_id
        assert [email["type"] for email in woo.emails()] == ["on-hold"]

        woo.set_status(stored_id, "picking")
        sync(order_id)
        assert woo.order(stored_id)["status"] == "picking"
        woo.edit_order(stored_id, status="on-hold")
        decide(acme, request, "decline")
        sync(order_id)

        assert woo.order(stored_id)["status"] == "on-hold"

    def test_gets_a_note_but_no_hold_at_each_stage_of_a_return(self, acme, woo):
        order_id = buy(acme)
        woo.complete(sync(order_id).stored_id)
        sync(order_id)

        request = requested(acme, order_id, 1)
        for decision in ("approve", "accept"):
            sync_due()
            assert decide(acme, request, decision, message="Send it back.").status == 200
        sync(order_id)

        assert [note.partition(".")[0] for note in notes(woo)] == [
            "The buyer asks to return 1 × Mug",
            "The return of 1 × Mug is approved",
            "The return of 1 × Mug was accepted",
        ]
        assert woo.orders()[0]["status"] == "completed"
