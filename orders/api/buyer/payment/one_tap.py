"""Offer a budget's saved method as the payment page's first method, to its signed-in owner."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from django.db import connection
from django.http import HttpRequest
from django.utils.translation import gettext as _

from orders.api.buyer.budgets.budget_reasons import budget_reasons
from orders.api.buyer.error_messages import message_for
from orders.api.buyer.payment.card_fields import fields_context
from orders.api.buyer.payment.open_purchases import OpenPurchase
from orders.api.buyer.payment.tickets import Ticket
from orders.api.capacity import slow_request
from orders.base.client_address import get_client_ip
from orders.core.buyers.address_books import read_book
from orders.core.charge_details import SAVED
from orders.core.messages.operation_messages import saved_method_name
from orders.currencies import local_amount
from orders.errors import ServiceUnavailable
from orders.handlers.payment_forms import FormUnavailable
from orders.mails.credential_notices import notifying_if_rejected


def approval_context(purchase: OpenPurchase, methods: dict[str, str]) -> dict[str, Any]:
    """Say why the buyer is here, and add the saved method to `methods` for its owner."""
    consent = purchase.tap
    context: dict[str, Any] = {"budget_reasons": budget_reasons(purchase)}
    if consent and purchase.account_id:
        label = saved_method_name(consent.payment_method)
        if label in methods.values():
            label = _("Saved: %(method)s") % {"method": label}
        return context | {"methods": {SAVED: label} | methods}
    return context | {"can_approve": consent is not None}


def tap_context(request: HttpRequest, purchase: OpenPurchase, ticket: Ticket) -> dict[str, Any]:
    """Return the saved method's form, or nothing if the page shows another method instead."""
    checkout, consent = purchase.checkout, purchase.tap
    if not (consent and purchase.account_id and _is_chosen(request, purchase)):
        return {}
    book, address = read_book(purchase.account_id), checkout.shipping_address
    context = {
        "handler": SAVED,
        "is_test": consent.livemode is False,
        "consent_id": consent.id,
        "is_gift": purchase.has_other_email(),
        "is_new_address": address and book.id_of(address) not in book.entries,
    }
    ip_address = get_client_ip(request) or ""
    visit = replace(purchase.visit(ticket), ip_address=ip_address, customer=consent.customer)
    connection.close()
    try:
        with (
            notifying_if_rejected(checkout.merchant_id, consent.handler),
            slow_request(checkout.merchant_id),
        ):
            fields = purchase.forms[consent.handler].saved_fields(visit)
    except (FormUnavailable, ServiceUnavailable) as error:
        notice = message_for(error)  # also logs it
        return context | {"notice": notice} if request.GET.get("method") else {}
    if fields:
        context |= fields_context(fields, {})
    total = local_amount(checkout.amount_total, checkout.currency)
    return context | {"button": _("Pay %(total)s") % {"total": total}}


def _is_chosen(request: HttpRequest, purchase: OpenPurchase) -> bool:
    """It is the default, unless the buyer's last attempt used another method."""
    if chosen := request.GET.get("method"):
        return chosen == SAVED
    return purchase.last_attempt is None or purchase.last_attempt.uses_saved_method
