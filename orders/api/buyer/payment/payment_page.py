"""Render the payment page: the order, its delivery and its payment."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.api.buyer.budgets.budget_box import budget_context
from orders.api.buyer.buyer_responses import page, shop_context
from orders.api.buyer.cart_problems import problem_text
from orders.api.buyer.payment.address_fields import address_fields_context
from orders.api.buyer.payment.buy_again import repeat_context
from orders.api.buyer.payment.delivery import AddressForm, is_own_pickup
from orders.api.buyer.payment.discount_codes import code_context
from orders.api.buyer.payment.guest_accounts import account_context, paid_by
from orders.api.buyer.payment.open_purchases import OpenPurchase
from orders.api.buyer.payment.payment_choices import payment_context
from orders.api.buyer.payment.tickets import Ticket
from orders.api.buyer.pictures import pictures_of
from orders.api.buyer.prices import option_prices, price_context
from orders.api.buyer.saved_addresses import address_context
from orders.api.protocols.shops import shop_of
from orders.base.legal_links import labelled_links
from orders.base.locales import active_locale
from orders.checkouts.chargeable_totals import NOT_CHARGEABLE
from orders.checkouts.contact_details import is_detail_warning
from orders.checkouts.delivery import EMAIL_REQUIRED, is_parcel
from orders.core.buyers.eu_purchases import guarantee_url, is_eu_purchase
from orders.core.messages.wording import address_lines
from orders.handlers.payment_forms import CardFields
from orders.models import CheckoutSession
from orders.stores.quotes import (
    Message,
    Quote,
    address_required,
    load_messages,
)

NO_RECIPIENT = replace(
    address_required(),
    message=gettext_noop("Ask the shop to add a recipient and an address to this order."),
)
NO_CONTACT = replace(
    NO_RECIPIENT, message=gettext_noop("Ask the shop to add your details to this order.")
)
POLICY = {
    "script-src": ("'self'",),
    "connect-src": ("'self'",),
    "form-action": ("'self'",),
    "frame-src": ("'self'",),  # a bank's challenge begins and ends here
    "img-src": ("*",),  # product pictures
}


def payment_page(
    request: HttpRequest,
    purchase: OpenPurchase,
    ticket: Ticket,
    *,
    notice: str = "",
    address_form: AddressForm | None = None,
    code_error: str = "",
    typed_email: str = "",
) -> HttpResponse:
    """`typed_email` is shown as the order's, on a checkout that stores none before its payment."""
    checkout = purchase.checkout
    messages = _messages(purchase)
    errors = [entry for entry in messages if entry.type == "error" or is_detail_warning(entry)]
    context = {
        **shop_context(checkout.merchant),
        **_summary(checkout),
        **terms_context(checkout),
        **code_context(purchase),
        "code_error": code_error,
        "typed_code": request.POST.get("discount_code", ""),
        "checkout": checkout,
        "path": ticket.path,
        "notice": notice or purchase.status.last_payment,
        "is_changeable": purchase.is_changeable,
        "fixed_email": purchase.fixed_email,
        "stored_email": checkout.buyer.get("email", ""),
        "typed_email": typed_email,
        "is_signed_in": purchase.signed_in is not None,
        "needs_address": any(error.field.startswith("shipping_address") for error in errors),
    }
    if typed_email and not purchase.fixed_email:
        checkout.buyer = checkout.buyer | {"email": typed_email}  # never saved
    needs_recipient = not errors and purchase.needs_recipient
    needs_details = any(error.field.startswith(("shipping_address", "buyer.")) for error in errors)
    has_recipient = bool((checkout.shipping_address or {}).get("name"))
    uses_address = address_form or context["needs_address"] or has_recipient
    asks_contact = not uses_address and is_own_pickup(purchase)
    asks_address = purchase.is_changeable and bool(address_form or needs_recipient or needs_details)
    asks_address &= not asks_contact
    is_open = asks_address or "address" in request.GET
    if purchase.is_changeable and (is_open or context["address"] or context["options"]):
        context |= address_fields_context(checkout, address_form, errors, asks_contact=asks_contact)
        context["is_address_open"] = is_open
    if asks_address:
        # Keep the pickup options, which may need no address.
        context["options"] = [entry for entry in context["options"] if entry[0].is_pickup]
        messages = [message for message in messages if message != address_required()]
        if not checkout.shipping_address:  # the empty form asks for everything
            messages = [message for message in messages if not message.field.startswith("buyer.")]
    elif asks_contact:
        messages = [message for message in messages if not message.field.startswith("buyer.")]
    elif needs_recipient:
        messages.append(replace(NO_RECIPIENT, message=_(NO_RECIPIENT.message)))
    elif any(error.field.startswith("buyer.") for error in errors):
        messages.append(replace(NO_CONTACT, message=_(NO_CONTACT.message)))
    is_priced = not (errors or needs_recipient or asks_address)
    context |= {"is_priced": is_priced, "asks_address": asks_address, "asks_contact": asks_contact}
    # The buyer can enter a card before they have given the address or option that the total needs.
    asks_option = purchase.is_changeable and {each.field for each in errors} == {"shipping_option"}
    lacks_contact = asks_contact and all(each.field.startswith("buyer.") for each in errors)
    can_finish = is_priced or asks_address or asks_option or lacks_contact
    if can_finish and (purchase.forms or not checkout.amount_total):
        context |= payment_context(request, purchase, ticket)
        purchase = paid_by(purchase, handler=context.get("handler", ""))
        context |= account_context(purchase, ticket)
        context |= budget_context(purchase, ticket, context.get("handler", ""))
        context |= repeat_context(purchase) if is_priced else {}
    context |= address_context(purchase)
    context["shop_contact"] = shop_of(checkout.merchant_id).texts.get("contact")
    context["problems"] = [problem_text(message, checkout) for message in messages]
    fields: CardFields | None = context.get("fields")
    response = page("pay", context, policies=(POLICY, fields.policy if fields else {}))
    response.headers["Referrer-Policy"] = "strict-origin"  # providers' fields check the origin
    return response


def _messages(purchase: OpenPurchase) -> list[Message]:
    messages = load_messages(purchase.checkout.pricing)
    # Every payment attempt includes an email address.
    messages = [message for message in messages if message.code != EMAIL_REQUIRED.code]
    if purchase.forms:  # the merchant may have added a provider since the cart was priced
        messages = [message for message in messages if message.code != NOT_CHARGEABLE]
    if not purchase.is_changeable:
        messages = [message for message in messages if not is_detail_warning(message)]
    return messages


def _summary(checkout: CheckoutSession) -> dict[str, Any]:
    summary = price_context(checkout, pictures_of(checkout))
    if checkout.pricing:
        quote = Quote.load(checkout.pricing["quote"])
        # A store can price its default in place of an option that it no longer offers.
        summary["chosen_option"] = checkout.pricing["shipping_option"] or quote.shipping_option
        summary["is_unshipped"] = not is_parcel(quote)
        summary["options"] = option_prices(quote, summary["prices"])
    return summary | {"address": address_lines(checkout.shipping_address)}


def terms_context(checkout: CheckoutSession) -> dict[str, Any]:
    """The label is that of Directive 2011/83/EU, Article 8(2), which allows no other words."""
    shop = shop_of(checkout.merchant_id)
    if not is_eu_purchase(checkout, shop.sells_to_eu):
        return {"order_button": ""}
    links = {name: url for name, url in shop.links.items() if name in ("terms", "withdrawal")}
    return {
        "order_button": _("Order with obligation to pay") if checkout.amount_total else "",
        "order_terms": labelled_links(links),
        "guarantee_url": guarantee_url(checkout, shop.links, active_locale()),
    }
