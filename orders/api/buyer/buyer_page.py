"""GET /buyer/{link}: a purchase for its buyer, who has only the link."""

from __future__ import annotations

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.http import require_safe

from audit.snapshot import consistent_snapshot
from orders.accounting.shipments import removed_names
from orders.accounting.store_lines import goods_notice
from orders.api.buyer.budgets.budget_confirmation import budget_confirmation
from orders.api.buyer.buyer_responses import failure_page, frame_end, page, redirect, shop_context
from orders.api.buyer.cart_problems import problem_text
from orders.api.buyer.languages import choose_language, translated
from orders.api.buyer.missing_page import missing_page
from orders.api.buyer.order_requests.request_forms import FORM_POLICY, requests_context
from orders.api.buyer.payment.challenges import follow_challenge
from orders.api.buyer.payment.open_purchases import read_open_purchase
from orders.api.buyer.payment.tickets import begin_visit
from orders.api.buyer.prices import price_context
from orders.api.buyer.success_urls import next_url, success_url
from orders.api.protocols.shops import shop_of
from orders.base.actor_names import connection_id_of
from orders.core.buyers.buyer_links import BuyerLink, account_path, read_link
from orders.mails.receipts import receipt
from orders.models import CheckoutSession, Order
from orders.printing.contents import Dates, parcel_rows, refund_rows
from orders.printing.receipt import receipt_context, unpaid_notice
from orders.purchases.buyer_status import buyer_status
from orders.stores.quotes import load_messages

REFRESH_SECONDS = 10
CHALLENGE_POLICY = dict.fromkeys(("script-src", "connect-src", "form-action"), ("'self'",))


@require_safe
@translated
def buyer_page(request: HttpRequest, link: str = "") -> HttpResponse:
    """Show the purchase, or redirect to its payment. Only a challenge is looked up first."""
    verified = read_link(link)
    if verified is None:
        return page("not_found", status=404)
    if empty_page := frame_end(request):
        return empty_page
    try:
        follow_challenge(verified)
        if read_open_purchase(verified, now=timezone.now()):
            return begin_visit(request, verified, now=timezone.now())
        with consistent_snapshot():
            return _purchase_page(request, verified)
    except Exception as error:  # noqa: BLE001 (logged; a buyer must not get a problem document)
        return failure_page(error, request)


@require_safe
@translated
def buyer_receipt(request: HttpRequest, link: str) -> HttpResponse:
    """Show the printable receipt of the link's own order."""
    verified = read_link(link)
    if verified is None:
        return page("not_found", status=404)
    try:
        with consistent_snapshot():
            return _receipt_page(request, verified)
    except Exception as error:  # noqa: BLE001 (as above)
        return failure_page(error, request)


def _receipt_page(request: HttpRequest, link: BuyerLink) -> HttpResponse:
    checkout = CheckoutSession.objects.filter(id=link.checkout_id).first()
    if checkout is None:
        return missing_page(request, link)
    choose_language(request, checkout.merchant, checkout)
    order = buyer_status(checkout, link, now=timezone.now()).order
    if order is None:
        return page("not_found", status=404)
    context = receipt_context(order) | {"back": link.path}
    return page("receipt", context, policies=[{"script-src": ("'self'",)}])


def _purchase_page(request: HttpRequest, link: BuyerLink) -> HttpResponse:
    checkouts = CheckoutSession.objects.select_related("merchant")
    checkout = checkouts.filter(id=link.checkout_id).first()
    if checkout is None:
        return missing_page(request, link)
    choose_language(request, checkout.merchant, checkout)
    status = buyer_status(checkout, link, now=timezone.now())
    if url := next_url(request, checkout, link, status):
        return redirect(url)
    messages = load_messages(checkout.pricing) if status.is_open else []
    context = {
        **shop_context(checkout.merchant),
        "status": status,
        "contact": shop_of(checkout.merchant_id).texts.get("contact"),
        "link_path": link.path,
        "success_url": success_url(checkout, status),
        "problems": [problem_text(message, checkout) for message in messages],
        **(requests_context(status.order, link) if status.order else {}),
        **(_order_details(status.order, link) if status.order else {}),
        **price_context(checkout, order=status.order),
    }
    if status.challenge_id:
        return page("purchase", context, policies=[CHALLENGE_POLICY])
    response = page("purchase", context, policies=[FORM_POLICY] if status.order else [])
    if status.is_pending:
        response.headers["Refresh"] = str(REFRESH_SECONDS)
    return response


def _order_details(order: Order, link: BuyerLink) -> dict[str, Any]:
    account = account_path(order.merchant_id) if connection_id_of(order.actor) else ""
    dates = Dates.of(order)
    return {
        **receipt(order).context,
        "granted_budget": budget_confirmation(order),
        "parcels": parcel_rows(order, dates),
        "goods_notice": goods_notice(order),
        "removed": removed_names(order),
        "refunds": refund_rows(order, dates),
        "receipt_path": f"{link.path}/receipt",
        "is_unpaid": bool(unpaid_notice(order)),
        "account_path": account,
    }
