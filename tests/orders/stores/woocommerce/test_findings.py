"""Findings and order notes for a WooCommerce order that differs from its payment."""

from datetime import timedelta

import pytest
from django.core.management import call_command
from django.core.management.base import CommandError
from django.db.models import F
from django.db.models.functions import Now
from django.utils import timezone

from orders.models import Store, StoreOrder
from orders.stores.connect import set_store
from orders.stores.sender import sync_due
from orders.stores.woocommerce.connector import WooCommerce
from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER
from tests.support.shops.shop import new_key
from tests.support.shops.stores import open_cart, stop_calling

pytestmark = pytest.mark.slow


class WithoutNotes:
    """A connector that has only the methods of release 0.3.0."""

    def __init__(self, **options):
        self._store = WooCommerce(**options)

    def __getattr__(self, name):
        if name.endswith("_note"):
            raise AttributeError(name)
        return getattr(self._store, name)


@pytest.fixture(autouse=True)
def connected(alone, acme, woo):
    woo.add_tax_rate("10")
    woo.add_product("MUG", "15.00", stock=10)
    options, now = woo.credentials(), timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now)
    yield
    stop_calling(Store.objects.all())


def buy(shop, **fields):
    """Buy two mugs for 30.00 plus 3.00 tax."""
    checkout_id = open_cart(shop, buyer=BUYER, shipping_address=ADDRESS, **fields)
    response = shop.complete(checkout_id, new_key())
    assert response.status == 200, response.content
    return StoreOrder.objects.get(order_id=response.json()["order_id"])


def sync(row):
    """Poll the shop and run the scheduled syncs, without waiting for backoffs."""
    Store.objects.filter(id=row.store_id).update(poll_due_at=Now(), paused_until=None)
    StoreOrder.objects.filter(pk=row.pk, due_at__isnull=False).update(due_at=Now())
    sync_due()
    sync_due()
    row.refresh_from_db()
    return row


def notes(woo, row):
    return woo.request("GET", f"wc/v3/orders/{row.stored_id}/notes").json()


def move_tax_into_the_price(woo, row):
    """Keep the total of 33.00, as 31.43 plus 5%."""
    woo.add_tax_rate("5", state="CA")
    [line] = woo.order(row.stored_id)["line_items"]
    edited = woo.edit_order(row.stored_id, line_items=[{"id": line["id"], "total": "31.43"}])
    assert edited["total"] == "33.00"


@pytest.mark.extended
class TestTax:
    def test_the_poll_reports_other_tax_in_the_same_total(self, acme, woo):
        row = sync(buy(acme))
        assert row.state == "synced"

        move_tax_into_the_price(woo, row)

        assert "tax is 1.57 USD, but the buyer was charged 3.00 USD" in sync(row).detail

    def test_reconciliation_reports_it(self, acme, woo, capsys):
        move_tax_into_the_price(woo, sync(buy(acme)))

        with pytest.raises((CommandError, SystemExit)):
            call_command("reconcile_store", acme.id)

        assert "tax is 1.57 USD" in capsys.readouterr().out


class TestRejectedCoupon:
    @pytest.mark.extended
    def test_is_reported_until_the_merchant_accepts_it(self, acme, woo):
        woo.add_coupon("once", "10", usage_limit=1)
        row = buy(acme, discount_codes=["once"])
        mug = {"sku": "MUG", "quantity": 1}
        woo.create_order(line_items=[mug], coupon_lines=[{"code": "once"}])

        record = woo.order(sync(row).stored_id)

        assert (record["status"], record["total"], row.state) == ("processing", "29.70", "differs")
        assert 'Usage limit for coupon "once" has been reached.' in row.detail
        assert 'delete the custom field "Discount codes"' in row.detail

        woo.edit_order(row.stored_id, meta_data=[{"key": "Discount codes", "value": None}])

        assert sync(row).state == "synced"


class TestNote:
    def test_explains_each_refund_in_the_shop_once(self, acme, woo):
        row = sync(buy(acme))
        woo.refund(row.stored_id, "5.00")
        sync(row)
        StoreOrder.wake(StoreOrder.objects.filter(pk=row.pk))

        [note] = notes(woo, sync(row))

        assert (row.state, row.due_at, note["customer_note"]) == ("differs", None, False)
        assert "refund 5.00 USD through Sarvex" in note["note"]

        assert acme.order_action(row.order_id, "refund", {"amount": 500}).status == 200
        call_command("deliver_outbox", "--once")
        assert (sync(row).state, len(notes(woo, row))) == ("synced", 2)
        assert "includes 0.45 USD of tax" in notes(woo, row)[0]["note"]

        woo.refund(row.stored_id, "2.00")
        assert "refund 2.00 USD" in notes(woo, sync(row))[0]["note"]

    @pytest.mark.sample("drop_before-0")
    @pytest.mark.parametrize(("fault", "written"), [("drop_after", 1), ("drop_before", 0)])
    def test_arrives_once_if_the_response_is_lost(self, acme, woo, fault, written):
        row = sync(buy(acme))
        woo.cancel(row.stored_id)
        woo.fault(fault, route="orders/*/notes", method="POST")

        assert (sync(row).state, len(notes(woo, row))) == ("differs", written)
        assert len(notes(woo, sync(row))) == written  # the request may still be running

        rows = StoreOrder.objects.filter(pk=row.pk)
        rows.update(unconfirmed_until=F("unconfirmed_until") - timedelta(hours=1))
        [note] = notes(woo, sync(row))

        assert "refund 33.00 USD" in note["note"]
        assert (row.due_at, row.unconfirmed_write) == (None, "")

    @pytest.mark.extended
    def test_a_connector_without_notes_still_reports_the_refund(self, acme, woo, settings):
        settings.STORE_CONNECTORS = {"woocommerce": f"{__name__}.WithoutNotes"}
        row = sync(buy(acme))
        woo.refund(row.stored_id, "5.00")

        assert (sync(row).state, row.due_at, notes(woo, row)) == ("differs", None, [])
