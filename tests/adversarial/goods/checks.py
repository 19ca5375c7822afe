"""Compare the API, the receipt, the reports and the provider's records with the model."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from decimal import Decimal

from orders.accounting.refunds_owed import amounts_owed
from tests.adversarial.goods.model import (
    COLOURS,
    FAILED,
    PENDING,
    PRICES,
    RATES,
    STOCK,
    SUCCEEDED,
    counts,
)
from tests.orders.printing.reading import refunds_on, text_of
from tests.orders.ui.test_exports import csv_rows
from tests.protocols.models import Model
from tests.support.providers.journal import assert_journal_matches, journal_of
from tests.support.shops.months import filed, month_file

ALL_TIME = {"since": "2020-01-01", "until": "2100-01-01"}
DISPUTES = ("dp_", "du_")
REQUEST_STATES = (
    "has not decided",
    "is still open for",
    "Send the items back",
    "needs your confirmation",
    "refund of the order is in progress",
)


def cents(text):
    return int(Decimal(text or 0) * 100)


def check_order(order, document):
    amounts = {
        "amount_total": order.total,
        "amount_captured": order.captured,
        "amount_refunded": order.amount(SUCCEEDED),
        "amount_refund_pending": order.amount(PENDING),
        "amount_refunded_offline": order.cash,
        "amount_refundable": order.refundable,
        "amount_unassigned": order.unassigned.total(),
    }
    assert {name: document.get(name, 0) for name in amounts} == amounts
    for name in ("shipped", "refunded", "released"):
        quantities = {
            line["sku"]: line.get(f"quantity_{name}", 0) for line in document["line_items"]
        }
        assert +Counter(quantities) == counts(getattr(order, name)), name
    assert len(document.get("shipments", ())) == order.parcels
    assert document["shipping_address"]["line1"] == order.street


def check_requests(sale):
    """Drop the requests that Sarvex has closed, and check that each closure was justified."""
    order = sale.order
    for kind, request in list(sale.requests.items()):
        status = sale.shop.get(f"{{m}}/orders/{sale.id}/requests/{request.id}").json()["status"]
        if status != "pending":
            is_left = request.units(order) if request.quantities else order.is_open
            assert status == "closed"
            assert order.was_all_refunded or not (is_left and order.refundable)
            sale.requests.pop(kind)
        elif request.quantities and not order.refunds(PENDING):
            assert request.units(order)


def check_next_step(sale):
    """The assistant's advice must agree with the open requests, the goods and the money."""
    order, requests = sale.order, sale.requests
    step = Model(sale.shop).call("get_order", order_id=sale.id)["next_step"]
    expected = Counter()
    for kind, request in requests.items():
        left = counts(request.units(order))
        if kind == "address":
            expected["needs your confirmation"] += 1
        elif order.refunds(PENDING) and not left:
            expected["refund of the order is in progress"] += 1
        else:
            is_reduced = bool(request.quantities) and left != request.quantities
            expected["Send the items back"] += request.is_approved
            expected["has not decided"] += not (request.is_approved or is_reduced)
            expected["is still open for"] += is_reduced
            for sku, count in left.items() if is_reduced else ():
                assert re.search(rf"still open for[^.]* {count} × (?i:[\w /]*{sku})", step), step
    assert +Counter({text: step.count(text) for text in REQUEST_STATES}) == +expected, step
    assert "decision" not in step or not all(each.is_approved for each in requests.values()), step
    if "return" in requests:
        assert ("sent a replacement for" in step) == bool(requests["return"].replaced), step
    if "Buy again" in step:
        assert order.is_voided or order.was_all_refunded or not order.refundable, step
    if "purchase is complete" in step:
        assert not any([requests, order.is_voided, order.is_all_refunded]), step
    assert "request_return(" not in step or order.with_buyer, step
    assert "request_cancellation(" not in step or order.to_ship, step
    assert "Ask for a return" not in step or order.with_buyer, step


def check_holds(sale):
    order = sale.order
    if not order.is_open:
        return
    reasons = {
        "amount_unassigned": order.may_be_unpaid(order.to_ship),
        "refund_pending": order.captured and not order.refundable,
        "cancellation_requested": "cancel" in sale.requests,
        "cancellation_accepted": order.is_cancelled,
        "address_requested": "address" in sale.requests,
    }
    optional = {"refund_failed"} if order.refunds(FAILED) else set()
    assert sale.holds - optional == {code for code, applies in reasons.items() if applies}


def check_owed(sale):
    order, owed = sale.order, amounts_owed([sale.id])[sale.id]
    assert owed <= order.amount(FAILED)
    for purpose in order.having(FAILED):
        if order.refunds(FAILED) == [purpose.refund] and not purpose.refund.is_waived:
            assert owed >= order.minimum_owed_for(purpose)


def check_stock(shop, orders):
    stock = {row["sku"]: row["stock"] for row in shop.get("{m}/products").json()["data"]}
    taken = Counter(unit.product for order in orders for unit in order.off_the_shelf)
    assert stock == {sku: STOCK - taken[sku] for sku in PRICES | COLOURS}


def check_provider(shop, sales):
    payments = shop.provider().payments()
    assert {
        payment.reference: (payment.captured, payment.refunded)
        for payment in payments
        if payment.captured
    } == {
        sale.payment: (
            sale.order.captured,
            sale.order.amount(SUCCEEDED) + sale.order.amount(PENDING),
        )
        for sale in sales
        if sale.order.captured
    }


def check_receipt(order, page):
    """Return the receipt's figures under Month end's names, and the tax charged by rate."""
    text = text_of(page).replace("−", "-")
    assert ("Not paid" in text) == (not order.captured), text
    if not order.captured:
        return Counter()
    charges = text.partition("Refunds Date")[0]
    figures, pair = Counter(), r"(-?[\d.]+) EUR ([\d.]+) EUR"
    for rate, net, tax in re.findall(rf"(\d+)% {pair}", charges):
        figures.update(sales=cents(net) + cents(tax), tax_collected=cents(tax))
        figures[int(rate)] = cents(tax)
    for _, tax, amount in refunds_on(page):
        figures.update(returned=amount, tax_returned=tax)
    figures["refunds"] = figures["returned"] - order.cash
    assert (figures["sales"], figures["refunds"]) == (order.captured, order.amount(SUCCEEDED)), text
    for rate in RATES.values():
        minimum, maximum = order.vat_range(rate)
        assert minimum <= figures[rate] <= maximum, text
    return figures


def check_finished_months(history):
    for ago, figures in enumerate(reversed(history.filed), start=1):
        assert filed(month_file(history.shop, ago, history.manager)) == figures, f"{ago=}"


def all_months(history):
    """Return Month end's figures in cents, summed over all months: the total, and each rate."""
    sums = defaultdict(Counter)
    for figures in [*history.filed, filed(month_file(history.shop, 0, history.manager))]:
        for (kind, _, rate), row in figures.items():
            if kind == "total" or rate:
                sums[int(rate) if rate else kind].update({n: cents(v) for n, v in row.items()})
    return sums


def check_month_end(history, receipts):
    orders, rates = history.orders, all_months(history)
    total = rates.pop("total", Counter())
    total["tax_returned"] = total["tax_refunded"] + total["tax_refunded_offline"]
    names = ("sales", "refunds", "tax_collected", "tax_returned")
    assert {name: total[name] for name in names} == {name: receipts[name] for name in names}
    assert sum(row["tax"] for row in rates.values()) == total["tax"]
    assert total["disputes"] == history.disputed
    for rate in RATES.values():
        row = rates[rate]
        ranges = (order.vat_range(rate, order.refunds(SUCCEEDED)) for order in orders)
        minimum, maximum = map(sum, zip(*ranges, strict=True))
        assert row["tax_collected"] == receipts[rate]
        assert minimum <= row["tax_collected"] - row["tax_refunded"] <= maximum, rate


def check_journal(history, sale):
    """Return the order's remaining tax by rate. No refund may be pending."""
    assert_journal_matches(history.shop, history.shop.provider().payments())
    taxes = Counter()
    for row in journal_of(history.shop, f"&order_id={sale.id}"):
        taxes[row["tax_rate"]] += row["tax_amount"]
    return {rate: tax for rate, tax in taxes.items() if tax}


def check_money_movements(history, receipts):
    """These rows come from the provider's balance, so no refund may be pending."""
    form = {"file": "money-movements", **ALL_TIME, "numbers": "point"}
    rows = [
        row
        for row in csv_rows(history.manager.client.post("/orders/exports", form))
        if row["order_id"]
        and row["type"] != "dispute"
        and not row["provider_id"].startswith(DISPUTES)
    ]
    gross, tax = (sum(cents(row[name]) for row in rows) for name in ("gross", "sales_tax"))
    assert gross == receipts["sales"] - receipts["refunds"]
    in_cash = all_months(history)["total"]["tax_refunded_offline"]
    assert tax == receipts["tax_collected"] - receipts["tax_returned"] + in_cash


def check_update_time(previous, document):
    """A sync by `updated_after` must get every change."""
    changed = {name for name in previous.keys() & document if previous[name] != document[name]}
    if changed and "created_at" not in changed:  # ending a month moves the orders back in time
        assert document["updated_at"] > previous["updated_at"], changed
