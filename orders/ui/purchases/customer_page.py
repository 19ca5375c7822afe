"""All purchases of one customer at a merchant.

The page is addressed by a purchase id, which keeps the email address out of the URL.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

from orders.accounting.line_items import line_name
from orders.core.money import money_position
from orders.core.purchase_status.flags import IN_DOUBT
from orders.core.purchase_status.labels import DECLINED
from orders.currencies import format_amount
from orders.purchases.purchases import Purchase, purchases_of
from orders.search.lookups import MAX_MATCHES, checkouts_of_buyer
from orders.ui.purchases.erase_action import EraseCustomer
from orders.ui.purchases.purchase_named import get_purchase
from orders.ui.spending.assistants import MAX_ASSISTANTS, assistants_of
from orders.ui.viewer import Viewer

SUMS = {
    "Authorised": "authorised",
    "Captured": "captured",
    "Refunded": "refunded",
    "Refund pending": "held_by_open_refunds",
    "Refund delayed": "unfunded",
    "Refund being checked": "held_by_unknown_refunds",
    "Disputed": "disputed",
}


@require_safe
def customer(request: HttpRequest, viewer: Viewer, purchase_id: str) -> HttpResponse:
    """Show the buyer's orders, declined payments and refunds at this merchant."""
    purchase = get_purchase(viewer, purchase_id)
    purchases = [purchase, *customer_purchases(viewer, purchase)]
    purchases.sort(key=lambda each: (each.checkout.created_at, each.checkout.id), reverse=True)
    counted = [each for each in purchases if not each.state.is_excluded]
    email = str(purchase.buyer.get("email", ""))
    context = {
        "title": purchase.buyer_name or "Customer",
        "purchase": purchase,
        "rows": rows_of(purchases, viewer),
        "sums": _sums(counted),
        "excludes_tests": len(counted) < len(purchases),
        "was_never_charged": all(each.state.was_never_charged for each in counted),
        "doubts": [each.state for each in counted if each.state.code in IN_DOUBT],
        "refused": sum(each.state.label == DECLINED for each in counted),
        "purchase_address": viewer.url("purchase", purchase_id=purchase.id),
        "are_all": len(purchases) < MAX_MATCHES,
        "most": MAX_MATCHES,
        "assistants": assistants_of(email, purchase.checkout.merchant_id, viewer),
        "max_assistants": MAX_ASSISTANTS,
        "may_erase": bool(email) and viewer.has_permission(EraseCustomer.permission),
    }
    return viewer.page(request, "people/customer.html", context, section="orders")


def customer_purchases(
    viewer: Viewer, purchase: Purchase, *, first: Collection[str] = (), limit: int = MAX_MATCHES
) -> list[Purchase]:
    """Return the buyer's other purchases at the same merchant, newest first.

    Purchases whose checkout ids are in `first` are listed before the rest.
    """
    email = purchase.buyer.get("email")
    if not email:
        return []
    merchants = [purchase.checkout.merchant_id]
    others = [
        checkout
        for checkout in checkouts_of_buyer(str(email), merchants=merchants)
        if checkout.id != purchase.checkout.id
    ]
    others.sort(key=lambda checkout: checkout.id not in first)
    return purchases_of(others[:limit], zone=viewer.clock.zone)


def rows_of(purchases: Iterable[Purchase], viewer: Viewer) -> list[dict[str, Any]]:
    """Return purchases as table rows."""
    return [
        {
            "purchase": purchase,
            "url": viewer.url("purchase", purchase_id=purchase.id),
            "at": viewer.clock.brief(purchase.checkout.created_at),
            "goods": ", ".join(map(line_name, purchase.checkout.line_items)),
            "money": format_amount(purchase.checkout.amount_total, purchase.checkout.currency),
        }
        for purchase in purchases
    ]


def _sums(purchases: Iterable[Purchase]) -> list[tuple[str, list[tuple[str, str]]]]:
    """Return the captured and returned totals for each currency."""
    sums: dict[str, Counter[str]] = defaultdict(Counter)
    for purchase in purchases:
        if purchase.order is not None:
            money = money_position(purchase.order)
            sums[money.currency].update({label: getattr(money, SUMS[label]) for label in SUMS})
            sums[money.currency]["Refund pending"] -= money.unfunded
    return [
        (
            currency.upper(),
            [
                (label, format_amount(amounts[label], currency))
                for label in SUMS
                if amounts[label] or label == "Captured"
            ],
        )
        for currency, amounts in sorted(sums.items())
    ]
