"""Refunds through the merchant's pages, the admin, and a request that finance approves."""

from __future__ import annotations

from collections import Counter

from orders.models import RefundRequest
from tests.adversarial.goods.model import PRICES

SKUS = list(PRICES)
HIDDEN = ("intent", "seen_", "version")


def decimal(amount):
    return f"{amount / 100:.2f}"


def fields_for(amount, purpose):
    if purpose is None:
        return {"extra": decimal(amount)}
    quantities = Counter()
    for unit in purpose.units:
        kind = "returned" if unit.is_shipped or unit.is_removed else "unshipped"
        quantities[f"{kind}_{SKUS.index(unit.sku)}"] += 1
    fields = {
        **quantities,
        "shipping": decimal(purpose.shipping),
        "restock": "on" * purpose.restock,
        "restock_returned": "on" * purpose.restock,
    }
    if not purpose.units:
        fields |= {f"off_{SKUS.index(sku)}": decimal(n) for sku, n in purpose.amounts.items()}
    return fields | {"despite_unassigned": "on", "despite_replacement": "on"}


def fill_in(sale, user, path, fields):
    """Open a form, clear what it has filled in, and enter the fields."""
    sale.log.append(f"    {path} {fields}")
    form = user.opens(path)
    hidden = {name: value for name, value in form.fields.items() if name.startswith(HIDDEN)}
    form.fields = {"shipping": "", "reason": "Agreed", "despite_repeat": "on"} | hidden | fields
    return form


def refund_form(sale, path, body, amount, purpose):
    """Return a form that does the same as the API request. Its button must state the amount."""
    is_by_amount = body.keys() == {"amount"}
    fields, money = fields_for(amount, None if is_by_amount else purpose), f"{decimal(amount)} EUR"
    if "amount" in body and not is_by_amount:
        fields["amount"] = decimal(amount)
    users, admin = sale.history, f"/admin/purchases/{sale.id}/{path}/"
    if path == "refund" and sale.chance(0.3):
        fields["says"] = f"Ask finance to refund {money}"
        page = fill_in(sale, users.support, admin, fields).send()
        assert "You have asked finance" in page.text
        request = RefundRequest.objects.get(order=sale.id, status="waiting")
        return users.finance.opens(f"/admin/orders/refundrequest/{request.id}/approve/")
    fields["says"] = f"Refund {money}"
    if path != "refund":
        deduct = {True: "yes", False: "no"}.get(body.get("deduct_unassigned"), "")
        fields |= {"says": f"Accept and refund {money}", "deduct": deduct}
    if sale.chance(0.4):
        return fill_in(sale, users.finance, admin, fields)
    return fill_in(sale, users.manager, f"/orders/{sale.id}/{path}", fields)
