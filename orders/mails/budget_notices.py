"""The emails that tell a buyer about a new budget, and about each purchase made with it."""

from __future__ import annotations

from dataclasses import replace
from zoneinfo import ZoneInfo

from django.utils.translation import gettext as _

from orders.base.locales import local_time
from orders.clock import database_now
from orders.core.buyers.buyer_links import account_path
from orders.core.messages.operation_messages import saved_method_name
from orders.core.spending.mandate_usage import amount_left, read_usage
from orders.currencies import local_amount
from orders.mails.receipts import receipt
from orders.mails.write import MailContent, link
from orders.models import Consent, Mail, Mandate, Order


def granted(consent: Consent) -> MailContent:
    merchant = consent.checkout.merchant
    limit = local_amount(consent.max_per_month, consent.currency)
    given_at = consent.given_at.astimezone(ZoneInfo(merchant.time_zone))
    assert consent.mandate is not None, "only a consent with a budget was granted"
    replaced = Consent.objects.filter(mandate=consent.replaces).first()
    earlier = Consent.objects.filter(mandate=consent.mandate_id, given_at__lt=consent.given_at)
    return MailContent(
        kind=Mail.Kind.BUDGET_GRANTED,
        subject=_("Your assistant can spend up to %(limit)s a month at %(shop)s")
        % {"limit": limit, "shop": merchant.name},
        template="budget_granted",
        is_test=consent.livemode is False,
        context={
            "wording": consent.wording,
            "given_at": local_time(given_at),
            "method": saved_method_name(consent.payment_method),
            "is_replacement": earlier.exists() or bool(consent.mandate.predecessors),
            "is_raise": bool(consent.saved_by),
            "replaced_assistant": replaced and replaced.connection.label,
            "budget": _budget_state(consent.mandate),
            "has_ended": consent.ended_at is not None,
            "account_url": link(account_path(merchant.id)),
        },
    )


def purchase(order: Order, consent: Consent, *, is_tap: bool = False) -> MailContent:
    """Return the order's receipt with the assistant and the state of the budget."""
    assert consent.mandate is not None, "only a consent with a budget can pay"
    content, merchant = receipt(order), order.merchant
    subject = _("Your assistant placed an order of %(total)s at %(shop)s")
    if is_tap:
        subject = _("Your saved payment method was used for %(total)s at %(shop)s")
    return replace(
        content,
        kind=Mail.Kind.BUDGET_PURCHASE,
        subject=subject % {"total": content.context["total"], "shop": merchant.name},
        template="budget_purchase",
        context={
            **content.context,
            "is_tap": is_tap,
            "assistant": consent.connection.label,
            "is_only_authorised": order.payment_status == Order.Payment.AUTHORIZED,
            "method": saved_method_name(consent.payment_method),
            "budget": _budget_state(consent.mandate),
            "account_url": link(account_path(merchant.id)),
        },
    )


def _budget_state(mandate: Mandate) -> str:
    if mandate.status == Mandate.Status.REVOKED:
        return _("This budget has ended.")
    left, limit = (
        local_amount(amount or 0, mandate.currency)
        for amount in (
            amount_left(mandate, read_usage(mandate.id, now=database_now())),
            mandate.max_per_month,
        )
    )
    state = _("%(left)s of the monthly budget of %(limit)s is left.") % {
        "left": left,
        "limit": limit,
    }
    paused = _("It is paused.") if mandate.status == Mandate.Status.SUSPENDED else ""
    return f"{state} {paused}".rstrip()
