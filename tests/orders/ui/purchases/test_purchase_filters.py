"""The list's payment, fulfilment, date and currency filters, and its export."""

from __future__ import annotations

import re
from datetime import UTC, datetime

import pytest

from orders.core.purchase_status.flags import StatusFlag
from orders.core.purchase_status.labels import DECLINED
from orders.models import ExternalMovement, Operation, Order
from orders.purchases import purchase_dates
from orders.purchases.purchase_statuses import STATE_GROUPS
from orders.sandbox.client import SandboxControl
from orders.ui.purchases.purchase_filters import MOVED_STATES, NOT_LISTED, flag_label
from tests.orders.ui.purchases.test_purchase_list import names
from tests.orders.ui.test_exports import csv_rows
from tests.support.shops.shop import Shop, new_key, open_shop
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.usefixtures("alone")

ORDERS = "paid part shipped shipped-part shipped-refunded refunded euro retried"
EXPECTED = {
    "": f"{ORDERS} declined",
    "payment_status=partially_refunded": "part shipped-part",
    "payment_status=refunded": "refunded shipped-refunded",
    "payment_status=captured": "paid shipped euro retried",
    "payment_status=declined": "declined",
    "fulfilment=shipped": "shipped shipped-part shipped-refunded",
    "fulfilment=unshipped&payment_status=refunded": "refunded",
    "fulfilment=shipped&payment_status=declined": "",
    "state=shipped": "shipped shipped-part shipped-refunded",
    "state=partially_refunded": "part shipped-part",
    "state=refused": "declined",
    "state=open": "paid part euro retried",
    "state=returned": "refunded shipped-refunded",
    "state=not_paid": "declined",
    "state=problem": "",
    "queue=to_ship&state=not_paid": "",
    "queue=to_ship&payment_status=partially_refunded": "part",
    "queue=to_ship&state=refused": "",
    "currency=EUR&least=35": "euro",
    "date=refunded": "part shipped-part shipped-refunded refunded",
    "date=refunded&since=2025-03-01&until=2025-03-01": "",
    "date=declined": "declined retried",
    "date=disputed": "",
}


def act(shop: Shop, order_id: str, action: str, **body: int) -> None:
    path = f"/merchants/{shop.id}/orders/{order_id}/{action}"
    response = shop.call("POST", path, body, role="merchant", key=new_key())
    assert response.status < 300, response.content


def test_filters_combine_and_the_export_has_the_same_purchases(
    acme: Shop, rival: Shop, stripe: SandboxControl
) -> None:
    for name in ORDERS.split()[:-1]:
        currency = "eur" if name == "euro" else "usd"
        order_id = acme.bought(metadata={"merchant_order_id": name}, currency=currency)
        if "shipped" in name:
            act(acme, order_id, "ship")
        if name.endswith(("part", "refunded")):
            act(acme, order_id, "refund", amount=500 if name.endswith("part") else 3500)
    for name in ("declined", "retried"):
        checkout = acme.checkout(metadata={"merchant_order_id": name})
        acme.complete(checkout, new_key(), "pm_card_chargeDeclined")
    acme.complete(checkout, new_key())
    rival.complete(rival.checkout(), new_key(), "pm_card_chargeDeclined")
    viewer = member_of(acme, "viewer")

    for query, expected in EXPECTED.items():
        listed = names(viewer.see(f"/orders/?{query}"))
        exported = csv_rows(viewer.client.post(f"/orders/export?{query}"))
        assert sorted(listed) == sorted(expected.split()), query
        assert sorted(row["merchant_order_id"] for row in exported) == sorted(listed), query

    finance = staff_of("finance").client
    [row] = csv_rows(finance.post(f"/admin/purchases/export/?merchant={acme.id}&state=refused"))
    assert (row["order_id"], row["state"], row["amount_total"]) == ("", DECLINED, "35.00")
    assert len(csv_rows(viewer.client.get("/orders/export?payment_status=declined"))) == 1
    assert len(csv_rows(viewer.client.get("/orders/export"))) == len(ORDERS.split())


@pytest.mark.extended
@pytest.mark.parametrize("max_events", [0, 10])
def test_the_refund_filter_uses_the_refund_date(
    stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch, max_events: int
) -> None:
    monkeypatch.setattr(purchase_dates, "MAX_EVENTS", max_events)
    shop = open_shop("tokyo", time_zone="Asia/Tokyo")
    internal, external = shop.bought(), shop.bought()
    act(shop, internal, "refund", amount=500)
    at = datetime(2025, 3, 1, 20, tzinfo=UTC)  # 2 March in Tokyo
    Order.objects.filter(merchant=shop.id).update(created_at=datetime(2025, 1, 1, tzinfo=UTC))
    Operation.objects.filter(order=internal, type="refund").update(submitted_at=at)
    ExternalMovement.objects.create(
        merchant_id=shop.id,
        order_id=external,
        kind="refund",
        status="succeeded",
        amount=100,
        currency="usd",
        created_at=at,
    )
    query = "date=refunded&since=2025-03-02&until=2025-03-02"
    auditor, staff_path = staff_of("auditor"), f"/admin/purchases/?merchant={shop.id}&{query}"

    both = {internal[-8:], external[-8:]}
    assert set(names(member_of(shop, "viewer").see(f"/orders/?{query}"))) == both
    assert set(names(auditor.see(f"{staff_path}&zone=merchant"))) == both
    assert names(auditor.see(staff_path)) == []


def test_each_listed_state_is_in_one_group_and_has_its_own_label() -> None:
    grouped = " ".join(states for _, states in STATE_GROUPS.values()).split()

    assert sorted(grouped) == sorted({*StatusFlag} - {*NOT_LISTED, *MOVED_STATES})
    assert len({flag_label(StatusFlag(state)) for state in grouped}) == len(grouped)
    assert not STATE_GROUPS.keys() & {*StatusFlag}


@pytest.mark.extended
def test_a_bookmark_adds_its_state_to_the_few_choices(acme: Shop) -> None:
    viewer, unknown = member_of(acme, "viewer"), acme.checkout(metadata={"merchant_order_id": "U"})
    acme.complete(unknown, new_key(), "pm_sandbox_drop_after")

    group, bookmark = (
        viewer.see(f"/orders/?state={name}") for name in ("problem", "being_checked")
    )

    for page, label, count in ((group, "Payment problems", 6), (bookmark, "Being checked", 7)):
        [choices] = re.findall(r'<select name="state".*?</select>', page, re.DOTALL)
        assert (names(page), choices.count("<option")) == (["U"], count)
        assert f" selected>{label}<" in choices
        assert f"Status: {label} " in page
