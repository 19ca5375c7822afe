"""The purchase page in both UIs: status, amounts, buyer and history."""

from __future__ import annotations

from dataclasses import replace
from operator import attrgetter
from typing import Any
from urllib.parse import quote

from django.db.models import Q, prefetch_related_objects
from django.http import HttpRequest, HttpResponse
from django.urls import reverse
from django.views.decorators.http import require_safe

from orders.accounting.order_units import parcels_of
from orders.accounting.shipping_holds import Code
from orders.anomalies.double_charge_rules import NO_MONEY, with_lost_charge
from orders.anomalies.extra_payments import double_charge_of
from orders.anomalies.likely_duplicates import can_be_compared, intended_repeats_of
from orders.core.messages.destinations import destinations
from orders.core.money import money_position
from orders.core.purchase_status.flags import IN_DOUBT, StatusFlag
from orders.core.purchase_status.labels import NO_RESPONSE_NEEDED
from orders.core.purchase_status.states import RESOLVE_DUPLICATE, PurchaseState
from orders.currencies import format_amount
from orders.errors import NotFound
from orders.models import CheckoutSession, Mandate, Order, OrphanCharge, RefundRequest
from orders.purchases.charged_twice import DoubleChargeResult, was_charged_twice
from orders.purchases.purchases import Purchase, full_purchase_of, purchases_of
from orders.ui.forms.available_actions import ActionLink, actions_for
from orders.ui.forms.offline_refund_action import RecordOfflineRefund, WaiveRefund
from orders.ui.forms.refund_action import Refund
from orders.ui.pictures import with_pictures
from orders.ui.purchases.comments import comments_context
from orders.ui.purchases.consents import consent_of_purchase
from orders.ui.purchases.customer_page import customer_purchases, rows_of
from orders.ui.purchases.documents import dispute_dashboard
from orders.ui.purchases.erase_action import EraseCustomer, customer_of
from orders.ui.purchases.goods import goods_context
from orders.ui.purchases.held_payments import resolve_links
from orders.ui.purchases.link_card import link_card
from orders.ui.purchases.purchase_history import Entry, history_of
from orders.ui.purchases.purchase_named import get_checkout, title_of
from orders.ui.purchases.repeats import duplicate_context
from orders.ui.purchases.request_cards import request_cards
from orders.ui.purchases.restore_page import recovery_note
from orders.ui.purchases.transactions import lost_payment, transaction_rows, transactions_of
from orders.ui.stores.request_actions import STORE_REQUEST_ACTIONS
from orders.ui.stores.sync_card import sync_context
from orders.ui.viewer import Viewer

# The states whose next action advances fulfilment.
FULFILMENT_FLAGS = {
    StatusFlag.AUTHORISED,
    StatusFlag.OUT_OF_STOCK,
    StatusFlag.TO_CONFIRM,
    StatusFlag.TO_SHIP,
}
# The actions that lift a shipping hold.
HOLD_ACTIONS = {Code.AMOUNT_UNASSIGNED: "assign", Code.ADDRESS_MISSING: "shipping"}
ALWAYS_SHOWN = ("refund", "void")  # never in the menu
MAX_SIMILAR = 10
MAX_OTHER_PURCHASES = 4  # purchases of the same buyer; the customer's page has them all


@require_safe
def purchase(request: HttpRequest, viewer: Viewer, purchase_id: str) -> HttpResponse:
    """Show a purchase, by the id of its checkout or of its order."""
    try:
        found = full_purchase_of(get_checkout(viewer, purchase_id), zone=viewer.clock.zone)
    except NotFound:
        if payments := lost_payments(viewer, purchase_id):
            return lost_purchase(request, viewer, payments)
        raise
    checkout, order = found.checkout, found.order
    # The orders come last, in case a charge has just created one.
    prefetch_related_objects([checkout], "operations", "orders")
    charge_check = was_charged_twice(found)
    is_paid_twice = found.state.code == StatusFlag.CHARGED_TWICE
    history = history_of(checkout, viewer)
    request_entry = _platform_request(found, history["messages_between"])
    movements = transaction_rows(transactions_of(checkout, order), viewer, checkout.merchant)
    comments = comments_context(viewer, checkout)
    entries = [*history["history"], *comments["history"]]
    context: dict[str, Any] = {
        "purchase": found,
        "title": title_of(found),
        "recovery_note": recovery_note(order) if order else "",
        "total": format_amount(checkout.amount_total, checkout.currency),
        "created": viewer.clock.exact((order or checkout).created_at),
        "money": _money(order) if order and not order.is_free else [],
        "movements": movements,
        # One payment of the total needs no amount or date of its own.
        "is_paid_once": order and len(movements) == 1 and not movements[0]["movement"].detail,
        "answer": charge_check,
        "double_charge": double_charge_of(order) if order and is_paid_twice else None,
        "shows_answer": viewer.is_staff or _is_in_doubt(found, charge_check),
        # Provider IDs stay beside their payments if there is a problem to investigate.
        "folds_references": not (
            viewer.is_staff or charge_check.has_finding or found.state.tone == "bad"
        ),
        "others": _other_purchases(found, charge_check, viewer),
        **goods_context(found, viewer),
        "destinations": destinations(checkout.pricing, (order or checkout).shipping_address),
        "metadata": _metadata(order or checkout),
        "names": _identifiers(found, request_entry),
        "platform": request_entry.platform if request_entry else "",
        "mandates": _mandates(checkout),
        "consents": consent_of_purchase(checkout, viewer),
        "request_cards": request_cards(viewer, order),
        "dispute_at": dispute_dashboard(order) if order else "",
        **sync_context(viewer, order),
        "payment_link": link_card(request, viewer, checkout),
        "customer_address": viewer.url("customer", purchase_id=found.id),
        "may_erase": customer_of(found) and viewer.has_permission(EraseCustomer.permission),
        **_evidence(found, viewer),
        **comments,
        **history,
        "history": sorted(entries, key=attrgetter("moment"), reverse=True),
    }
    context |= _heading(viewer, found, context)
    render = with_pictures(viewer.page) if context["has_pictures"] else viewer.page
    return render(request, "people/purchase.html", context, section="orders")


def _is_in_doubt(purchase: Purchase, check: DoubleChargeResult) -> bool:
    """Whether anything leaves open how often the buyer was charged.

    If an order has no details to compare, the Customer card says that instead.
    """
    return (
        check.has_finding
        or purchase.state.code in IN_DOUBT
        or (check.is_incomplete and purchase.order is not None and can_be_compared(purchase.order))
        or any(not operation.is_final for operation in purchase.checkout.operations.all())
    )


def _needs_action(state: PurchaseState) -> bool:
    if state.code in (StatusFlag.BEING_CHECKED, StatusFlag.REFUND_TO_APPROVE):
        return True
    is_waiting = state.code == StatusFlag.WAITING_FOR_BUYER or state.advice == NO_RESPONSE_NEEDED
    return bool(state.advice) and not (state.is_routine or is_waiting)


def _heading(viewer: Viewer, purchase: Purchase, page: dict[str, Any]) -> dict[str, Any]:
    """Decide on the banner, and divide the actions between buttons and the menu.

    The primary action is the first that must be done, and otherwise Refund. It is in a banner of
    its own for a request, a dispute or a store's problem.
    """
    order, state = purchase.order, purchase.state
    links = resolve_links(viewer, purchase.checkout) + (
        _action_links(viewer, order, state) if order else _orphan_actions(viewer, purchase.checkout)
    )
    has_banner = _needs_action(state)
    refund, void = (viewer.url(slug, order_id=order.id) if order else None for slug in ALWAYS_SHOWN)
    main = next((link for link in links if link.is_main), None)
    is_waiting = state.code in IN_DOUBT or (order and order.amount_refund_pending)
    has_advice = (state.advice and not state.is_routine) or page.get("has_store_problem")
    if main is None and (state.needs_refund or not (has_banner or has_advice or is_waiting)):
        main = next((link for link in links if link.url == refund), None)
    email = purchase.buyer.get("email")
    if main is None and email and RESOLVE_DUPLICATE in state.advice:
        url = f"mailto:{quote(email, safe='@')}"
        links.insert(0, main := ActionLink(label="Email the customer", url=url, is_main=True))
    must_capture = order and order.parcels and state.code == StatusFlag.AUTHORISED
    has_request = not must_capture and any(card.needs_action for card in page["request_cards"])
    if has_request or (page["dispute_at"] and "evidence_address" in page):
        main = None
    if extra := page["double_charge"]:
        main = refund = None  # Refund and Void return the order's own payment
        is_last_payment = (
            order and parcels_of(order) and 0 < order.amount_captured <= order.amount_refunded
        )
        if extra.url and not is_last_payment and viewer.has_permission(Refund.permission):
            links.insert(0, main := ActionLink(label=extra.label, url=extra.url, is_main=True))
    buttons, menu = list[ActionLink](), list[ActionLink]()
    for link in links:
        is_named = f"“{link.label}”" in state.advice or (has_banner and not link.url)
        is_button = link.is_main or is_named or (refund and link.url in (refund, void)) or not order
        (buttons if is_button else menu).append(replace(link, is_main=link is main))
    return {"has_banner": has_banner, "action_links": buttons, "menu_links": menu}


def _action_links(viewer: Viewer, order: Order, state: PurchaseState) -> list[ActionLink]:
    """Return the available actions. For staff, a pending refund request comes first.

    No action is highlighted if the order has a problem that must be resolved first.
    """
    links = actions_for(viewer, order)
    if state.code not in FULFILMENT_FLAGS or state.is_likely_duplicate or state.holds:
        slug = HOLD_ACTIONS.get(state.holds[0].code) if state.holds else None
        main = viewer.url(slug, order_id=order.id) if slug else None
        links = [replace(offer, is_main=offer.url == main) for offer in links]
    if state.code == StatusFlag.REFUND_FAILED:
        closing = (cls(viewer, order) for cls in (RecordOfflineRefund, WaiveRefund))
        links[:0] = [
            ActionLink(label=action.title, url=viewer.url(action.slug, order_id=order.id))
            for action in closing
            if action.is_offered()
        ]
    waiting = order.refund_requests.filter(status=RefundRequest.Status.WAITING).first()
    if waiting and waiting.is_from_store:
        return [*_store_request_links(viewer, order), *links]
    if waiting is None or not viewer.is_staff:
        return links
    may_approve = (
        viewer.has_permission("orders.decide_refundrequest") and waiting.asked_by != viewer.actor
    )
    label, action = (
        ("Approve refund", "approve") if may_approve else ("View refund request", "change")
    )
    url = reverse(f"admin:orders_refundrequest_{action}", args=[waiting.id])
    return [ActionLink(label=label, url=url, is_main=True), *links]


def _store_request_links(viewer: Viewer, order: Order) -> list[ActionLink]:
    actions = [action_class(viewer, order) for action_class in STORE_REQUEST_ACTIONS]
    return [
        ActionLink(label=action.title, url=viewer.url(action.slug, order_id=order.id), is_main=True)
        for action in actions
        if action.has_permission()
    ]


def _orphan_actions(viewer: Viewer, checkout: CheckoutSession) -> list[ActionLink]:
    """Return the link with which staff resolve the checkout's orphan charge."""
    if not viewer.is_staff:
        return []
    may_settle = viewer.has_permission("orders.resolve_operation")
    return [
        ActionLink(
            label="Create order or release payment" if may_settle else "View payment",
            url=reverse("admin:orders_orphancharge_change", args=[charge.id]),
            is_main=True,
        )
        for charge in OrphanCharge.held().filter(checkout_session_id=checkout.id)[:1]
    ]


def _money(order: Order) -> list[tuple[str, str, str]]:
    """Return the amounts that the total does not explain, as (label, amount, note)."""
    position, total = money_position(order), order.amount_total
    settling = "Sarvex is checking whether it was captured or voided."
    external = position.refunded_externally and format_amount(
        position.refunded_externally, position.currency
    )
    lines = [
        ("Authorised", position.authorised if position.is_settling else 0, settling),
        ("Captured", 0 if position.captured == total else position.captured, ""),
        ("Released", position.released, "Never charged"),
        (
            "Refunded",
            position.refunded,
            f"{external} of it at the payment provider" if external else "",
        ),
        ("Paid another way", order.amount_refunded_offline, "Outside Sarvex"),
        (
            "Refund pending",
            position.held_by_open_refunds - position.unfunded,
            "Usually 5 to 10 days",
        ),
        ("Refund delayed", position.unfunded, "Until your balance covers it"),
        ("Refund being checked", position.held_by_unknown_refunds, ""),
        ("Disputed", position.disputed, "Withdrawn by the buyer's bank"),
    ]
    shown = [
        (label, format_amount(amount, position.currency), note)
        for label, amount, note in lines
        if amount
    ]
    left = ("Refundable", format_amount(position.refundable, position.currency), "")
    return [*shown, left] if shown else []


def _metadata(source: Order | CheckoutSession) -> list[tuple[str, Any]]:
    """Return the merchant's metadata, except the order number, which is in the title."""
    return [(name, value) for name, value in source.metadata.items() if name != "merchant_order_id"]


def _platform_request(purchase: Purchase, newest_first: list[Entry]) -> Entry | None:
    """Return the request that placed the order or, without one, the latest from a platform."""
    if purchase.order is None:
        return next((entry for entry in newest_first if entry.platform), None)
    key = purchase.order.idempotency_key
    return next((entry for entry in reversed(newest_first) if entry.reference == key), None)


def _identifiers(purchase: Purchase, request: Entry | None) -> list[tuple[str, str]]:
    """Return the purchase's identifiers as (label, value)."""
    checkout, order = purchase.checkout, purchase.order
    earlier = sorted(checkout.orders.all(), key=attrgetter("created_at")) if order else []
    sent_key = request.sent_key if request else ""
    names = [
        ("Order number", purchase.number),
        ("Order ID", order.id if order else ""),
        *(("Earlier order", other.id) for other in earlier if other != order),
        ("Checkout ID", checkout.id),
        ("Idempotency key", (sent_key or order.idempotency_key) if order else ""),
    ]
    return [(name, text) for name, text in names if text]


def _mandates(checkout: CheckoutSession) -> list[Mandate]:
    """Return the mandates of the purchase's payment attempts."""
    ids = {attempt.mandate_id for attempt in checkout.operations.all() if attempt.mandate_id}
    return list(Mandate.objects.filter(id__in=ids).order_by("id"))


def _other_purchases(
    purchase: Purchase, charge_check: DoubleChargeResult, viewer: Viewer
) -> list[dict[str, Any]]:
    """Return the customer's other purchases, those that look like this one first."""
    similar_ids = {order.checkout_id for order in charge_check.similar}
    nearest = [order.checkout for order in charge_check.similar[:MAX_SIMILAR]]
    others = purchases_of(nearest, zone=viewer.clock.zone) if nearest else []
    if len(others) < MAX_OTHER_PURCHASES:
        of_email = customer_purchases(
            viewer, purchase, first=similar_ids, limit=MAX_OTHER_PURCHASES
        )
        others += [other for other in of_email if other.checkout.id not in similar_ids]
    rows = rows_of(others[: max(MAX_OTHER_PURCHASES, len(nearest))], viewer)
    intended = intended_repeats_of(purchase.checkout.id) if similar_ids else {}
    for row in rows:
        other_id = row["purchase"].checkout.id
        if other_id in similar_ids:
            row["repeat"] = duplicate_context(viewer, purchase.checkout.id, other_id, intended)
    return rows


def _evidence(purchase: Purchase, viewer: Viewer) -> dict[str, str]:
    """Return the URL and method of the evidence download, if the viewer may export it."""
    if purchase.order is None or not viewer.has_permission("orders.export_lists"):
        return {}
    if viewer.is_staff:
        url = reverse("admin:orders_order_evidence", args=[purchase.order.id])
        return {"evidence_address": url, "evidence_method": "post"}
    url = reverse("pages:evidence", kwargs={"order_id": purchase.order.id})
    return {"evidence_address": url, "evidence_method": "get"}


def lost_payments(viewer: Viewer, purchase_id: str) -> list[OrphanCharge]:
    """Return the payments of a purchase whose checkout was lost, newest first."""
    is_named = Q(checkout_session_id=purchase_id) | Q(planned_order_id=purchase_id)
    payments = OrphanCharge.without_order().filter(is_named).select_related("merchant")
    if viewer.merchant is not None:
        payments = payments.filter(merchant=viewer.merchant)
    return list(payments.order_by("-made_at", "-id"))


def lost_purchase(
    request: HttpRequest, viewer: Viewer, payments: list[OrphanCharge]
) -> HttpResponse:
    """Show the provider's payments, with links for staff to resolve them."""
    newest = payments[0]
    _, sentence = with_lost_charge(NO_MONEY, "", newest)
    context = {
        "title": "Purchase whose records were lost",
        "sentence": sentence,
        "may_settle": viewer.has_permission("orders.resolve_operation"),
        "movements": transaction_rows(map(lost_payment, payments), viewer, newest.merchant),
        "settle_address": reverse("admin:orders_orphancharge_change", args=[newest.id])
        if viewer.is_staff
        else "",
    }
    return viewer.page(request, "people/lost_purchase.html", context, section="orders")
