"""The methods that the page offers: one "Card", and each provider that has a page of its own."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import Any, cast

from django.db import connection
from django.http import HttpRequest
from django.utils import timezone
from django.utils.crypto import constant_time_compare, salted_hmac
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.api.buyer.error_messages import message_for
from orders.api.buyer.payment.card_fields import fields_context
from orders.api.buyer.payment.mandate_fallback import falls_back_to_mandate
from orders.api.buyer.payment.one_tap import approval_context, tap_context
from orders.api.buyer.payment.open_purchases import OpenPurchase
from orders.api.buyer.payment.tickets import Ticket
from orders.api.capacity import slow_request
from orders.api.protocols.shops import shop_of
from orders.base.client_address import get_client_ip
from orders.currencies import local_amount
from orders.errors import ServiceUnavailable
from orders.handlers.modes import provider_mode
from orders.handlers.payment_forms import CardForm, FormUnavailable, TokenRejected
from orders.handlers.registry import label_of
from orders.mails.credential_notices import notifying_if_rejected

NOT_OFFERED = gettext_noop("Your payment was not sent. Reload the page and enter your card again.")


def payment_context(request: HttpRequest, purchase: OpenPurchase, ticket: Ticket) -> dict[str, Any]:
    """Return the methods' labels, and the chosen method's handler, fields and button."""
    if not purchase.checkout.amount_total:
        return {"button": _("Place order")}
    ranked, chosen = _ranked(purchase), request.GET.get("method") or _last_handler(purchase)
    if not chosen and purchase.account_id and purchase.saved_method and not purchase.tap:
        chosen = purchase.saved_method.handler
    handler = chosen if chosen in ranked else ranked[0]
    cards = _cards(purchase, ranked)
    can_choose = _can_choose(purchase, cards)
    if context := tap_context(request, purchase, ticket):
        handler = context["handler"]
    elif handler in cards:
        for name in [handler] if can_choose else cards:
            handler, context = name, _card_context(request, purchase, ticket, name)
            if "fields" in context:
                break
    else:
        context["button"] = _("Continue to %(provider)s") % {"provider": label_of(handler)}
    labels = _labels(ranked, cards, handler, can_choose=can_choose)
    card = next((name for name in cards if name in labels), "")
    if card and len(labels) > 1 and not can_choose and _has_banks(purchase, ticket, card):
        labels[card] = _("Card or bank")
    if handler in ranked:
        context["is_test"] = provider_mode(handler, purchase.checkout.merchant) is False
    return context | {"handler": handler, "methods": labels} | approval_context(purchase, labels)


def reject_unoffered_card(purchase: OpenPurchase, ticket: Ticket, attempt: dict[str, Any]) -> None:
    """Raise `TokenRejected` for a card at a provider that the buyer chose in live mode.

    Fields that this visit showed still pay, even if the page would now show another provider's.
    """
    handler = attempt.get("handler", "")
    if constant_time_compare(attempt.get("card_offer", ""), _offer(ticket, handler)):
        return
    cards = _cards(purchase, _ranked(purchase))
    if handler in cards[1:] and not _can_choose(purchase, cards):
        raise TokenRejected(NOT_OFFERED)


def _last_handler(purchase: OpenPurchase) -> str:
    """Return the handler of the page's last payment, since a bank's return names no method."""
    return purchase.last_attempt.handler if purchase.last_attempt else ""


def _labels(
    ranked: list[str], cards: list[str], handler: str, *, can_choose: bool
) -> dict[str, str]:
    labels = {}
    for name in ranked:
        if name not in cards:
            labels[name] = label_of(name)
        elif can_choose:
            labels[name] = _("Card (%(provider)s)") % {"provider": label_of(name)}
        elif name == (handler if handler in cards else cards[0]):
            labels[name] = _("Card")
    return labels


def _has_banks(purchase: OpenPurchase, ticket: Ticket, handler: str) -> bool:
    form, visit = cast("CardForm", purchase.forms[handler]), purchase.visit(ticket)
    connection.close()
    with suppress(ServiceUnavailable), slow_request(purchase.checkout.merchant_id):
        return bool(form.bank_methods(visit))
    return False


def _ranked(purchase: OpenPurchase) -> list[str]:
    """Put the preferred handler first, but those that the agent's mandate would stop last."""
    forms, preferred = purchase.forms, shop_of(purchase.checkout.merchant_id).card_handler

    def rank(name: str) -> tuple[bool, bool]:
        is_stopped = not forms[name].verifies_entry and _needs_proof(purchase, name)
        return is_stopped, name != preferred

    return sorted(forms, key=rank) if len(forms) > 1 else list(forms)


def _cards(purchase: OpenPurchase, handlers: list[str]) -> list[str]:
    return [name for name in handlers if isinstance(purchase.forms[name], CardForm)]


def _can_choose(purchase: OpenPurchase, cards: list[str]) -> bool:
    # `modes` lacks only the handlers of a live shop's test purchase.
    modes = shop_of(purchase.checkout.merchant_id).modes
    return len(cards) > 1 and all(modes.get(name, False) is False for name in cards)


def _needs_proof(purchase: OpenPurchase, handler: str) -> bool:
    """Whether only a bank's challenge can show that the buyer pays, and not the link's agent."""
    return purchase.principal.requires_mandate and not (
        (purchase.connection and purchase.connection.buyer == purchase.buyer)
        or falls_back_to_mandate(purchase, handler, now=timezone.now())
    )


def _card_context(
    request: HttpRequest, purchase: OpenPurchase, ticket: Ticket, handler: str
) -> dict[str, Any]:
    checkout, form = purchase.checkout, cast("CardForm", purchase.forms[handler])
    visit = replace(
        purchase.visit(ticket),
        ip_address=get_client_ip(request) or "",
        takes_wallets=not _needs_proof(purchase, handler),
    )
    connection.close()
    try:
        with (
            notifying_if_rejected(checkout.merchant_id, handler),
            slow_request(checkout.merchant_id),
        ):
            fields = form.fields(visit)
    except (FormUnavailable, ServiceUnavailable) as error:
        return {"notice": message_for(error)}
    total = local_amount(checkout.amount_total, checkout.currency)
    return fields_context(fields, checkout.shipping_address or {}) | {
        "button": _("Pay %(total)s") % {"total": total},
        "card_offer": _offer(ticket, handler),
    }


def _offer(ticket: Ticket, handler: str) -> str:
    """Return the proof that a visit showed this handler's fields."""
    return salted_hmac("card-offer", f"{ticket.id} {handler}", algorithm="sha256").hexdigest()
