"""Create a payment link from products of the merchant's store, and cancel one."""

from __future__ import annotations

import re
from datetime import timedelta

from django.contrib import messages
from django.core.exceptions import BadRequest
from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect
from django.urls import reverse
from django.utils import timezone
from django.views.decorators.http import require_http_methods, require_POST

from idempotency.responses import ActionResponse
from orders.checkouts.cancel_checkout import cancel_checkout
from orders.checkouts.create_checkout import MAX_ITEMS
from orders.checkouts.store_checkout import create_store_checkout
from orders.clock import database_now
from orders.core.responses import created
from orders.errors import Invalid, NotFound, ServiceError
from orders.models import CheckoutSession, Member, Merchant
from orders.pages.permissions import for_managers, viewer_of
from orders.pages.rendering import page
from orders.payments.retries.keys import KeyReused
from orders.platforms.payment_settings import offered_forms
from orders.purchases.payment_links import SUBJECT
from orders.stores.base import StoreUnavailable
from orders.stores.listed_stock import less_held
from orders.stores.quotes import ListedProduct, load_messages
from orders.stores.registry import storefront_for
from orders.stores.transport import time_limit
from orders.ui.forms.claims import claim_of, is_form_token, new_form_token
from orders.ui.pictures import with_pictures
from orders.ui.snapshots import writes_on_get

LIFETIME = timedelta(days=7)
TIMEOUT = 10  # seconds, for all requests to a connected store
QUANTITY_FIELD = re.compile(r"quantity:([^\0]{1,100})")


@require_http_methods(["GET", "HEAD", "POST"])
@for_managers
@with_pictures
@writes_on_get  # it may call a connected store
def payment_link(request: HttpRequest, member: Member) -> HttpResponse:
    """Create the link, once per form. A search posts the form too: its picks may not fit a URL."""
    values = request.POST if request.method == "POST" else request.GET
    merchant, is_submitted = member.merchant, request.method == "POST" and "find" not in values
    picks, query = _picks(values), _text(values, "search")
    has_provider = bool(offered_forms(merchant))
    form_token, problem = request.POST.get("intent") or new_form_token(), ""
    if is_submitted and has_provider:
        try:
            return _create(request, member, picks, form_token)
        except KeyReused:
            form_token = new_form_token()
            problem = "This form has already created a link. Submit it again to create another."
        except ServiceError as error:
            problem = error.detail
    try:
        products, has_more = _products(merchant, picks, query)
    except StoreUnavailable as error:
        products, has_more, problem = {}, False, f"Your store did not list its products. {error}"
    context = {
        "rows": [(sku, products.get(sku), picks.get(sku, "")) for sku in picks | products],
        "has_results": has_more or not products.keys() <= picks.keys(),
        "has_more": has_more,
        "has_provider": has_provider,
        "query": query,
        "name": _text(values, "name"),
        "form_token": form_token,
        "problem": problem,
    }
    status = 422 if is_submitted else 200
    return page(request, member, "payment_link.html", context, section="orders", status=status)


@require_POST
@for_managers
def cancel_link(request: HttpRequest, member: Member, checkout_id: str) -> HttpResponse:
    viewer = viewer_of(member)
    if not any(checkout.link_creator for checkout in viewer.checkouts().filter(id=checkout_id)):
        raise NotFound("No such payment link.")
    claim = claim_of(
        request,
        viewer,
        merchant_id=member.merchant_id,
        route="cancel_checkout",
        subject=checkout_id,
    )
    try:
        cancel_checkout(claim=claim, now=timezone.now())
    except ServiceError as error:
        messages.error(request, f"The link was not cancelled. {error.detail}")
    return redirect("pages:purchase", purchase_id=checkout_id)


def _text(values: QueryDict, field: str) -> str:
    return values.get(field, "").replace("\0", "").strip()[:200]


def _picks(values: QueryDict) -> dict[str, str]:
    """Return the typed quantities by SKU, without blanks and zeros."""
    fields = filter(None, map(QUANTITY_FIELD.fullmatch, values))
    quantities = {field[1]: values.get(field[0], "").strip().lstrip("0") for field in fields}
    return {sku: quantity for sku, quantity in quantities.items() if quantity}


def _products(
    merchant: Merchant, picks: dict[str, str], query: str
) -> tuple[dict[str, ListedProduct], bool]:
    """Return the search's results and the picked products by SKU, and whether more match."""
    storefront, counted_at = storefront_for(merchant), database_now() if merchant.store_id else None
    with time_limit(TIMEOUT):
        results = storefront.find_products(query=query)
        products = list(results.products)
        for sku in picks.keys() - {product.sku for product in products}:
            products += storefront.find_products(sku=sku).products
    available = less_held(merchant, products, counted_at=counted_at)
    return {product.sku: product for product in available}, bool(results.next_cursor)


def _create(
    request: HttpRequest, member: Member, picks: dict[str, str], form_token: str
) -> HttpResponse:
    if not is_form_token(form_token):
        raise BadRequest("not a form of this page")
    if not 0 < len(picks) <= MAX_ITEMS:
        raise Invalid(f"Enter a quantity for at least one product, and at most {MAX_ITEMS}.")
    if not all(re.fullmatch("[0-9]{1,4}", quantity) for quantity in picks.values()):
        raise Invalid("A quantity must be a whole number up to 9,999.")
    items = [{"sku": sku, "quantity": int(quantity)} for sku, quantity in picks.items()]
    buyer = {"name": name} if (name := _text(request.POST, "name")) else {}
    fields = {"line_items": items, "buyer": buyer, "expires_in": LIFETIME.total_seconds()}
    claim = claim_of(
        request,
        viewer_of(member),
        merchant_id=member.merchant_id,
        route="create_checkout",
        subject=SUBJECT,
        form_token=form_token,
        body={"picks": picks, "buyer": buyer},
    )
    response = create_store_checkout(
        claim=claim, fields=fields, respond=_accept, now=timezone.now()
    )
    if response.replayed:
        messages.info(request, "This form had already created this link, so it is not a new one.")
    return redirect(response.headers["Location"])


def _accept(checkout: CheckoutSession) -> ActionResponse:
    """Reject items that the store cannot sell now, because the buyer cannot change them."""
    errors = [
        message.message
        for message in load_messages(checkout.pricing)
        if message.type == "error" and message.field.startswith("line_items")
    ]
    if errors:
        raise Invalid(" ".join(errors))  # nothing is stored
    return created({"id": checkout.id}, location=reverse("pages:purchase", args=[checkout.id]))
