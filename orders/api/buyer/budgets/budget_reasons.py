"""Tell a buyer why their assistant's budget does not pay for the purchase as it is now."""

from __future__ import annotations

from collections.abc import Iterator

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.api.buyer.payment.open_purchases import OpenPurchase
from orders.checkouts import saved_payment
from orders.checkouts.approved_payment import has_usable_method
from orders.clock import database_now
from orders.core.rules import mandate_rules as rules
from orders.core.spending.mandate_usage import PER_PURCHASE, PURCHASES, TOTAL, read_usage
from orders.currencies import local_amount
from orders.models import Mandate, Operation
from orders.stores.quotes import load_messages

STOPPED = {
    rules.MandateRevoked.code: gettext_noop("Your assistant's budget has ended."),
    rules.MandateExpired.code: gettext_noop("Your assistant's budget has expired."),
    rules.MandateSuspended.code: gettext_noop("Your assistant's budget is paused."),
}
LIMITS = {
    PER_PURCHASE: gettext_noop("This order is above your assistant's limit for one purchase."),
    "max_per_day": gettext_noop("This order is more than your assistant can still spend today."),
    "max_per_week": gettext_noop(
        "This order is more than your assistant can still spend this week."
    ),
    "max_per_month": gettext_noop(
        "This order is more than your assistant can still spend this month."
    ),
    TOTAL: gettext_noop("This order is more than your assistant can still spend in total."),
    PURCHASES: gettext_noop("Your assistant has made all the purchases that its budget allows."),
}
UNAPPROVED = {
    saved_payment.NEW_ADDRESS: gettext_noop(
        "You have not approved this address for your assistant."
    ),
    saved_payment.OTHER_EMAIL: gettext_noop(
        "This order's email address is not that of your account."
    ),
}
NOT_COVERED = gettext_noop("Your assistant's budget does not cover this order.")


def budget_reasons(purchase: OpenPurchase) -> list[str]:
    """Return no sentence without a budget, or if it can pay. Only its owner sees amounts."""
    approval, checkout = purchase.approval, purchase.checkout
    if approval is None or (budget := approval.consent.mandate) is None:
        return []
    reasons = list(_against_budget(purchase, budget))
    if budget.is_revoked:
        return reasons
    consent = approval.consent
    if consent.handler not in purchase.forms or not has_usable_method(consent, checkout.merchant):
        return [*reasons, _("Your saved payment method cannot be used. Pay another way.")]
    unapproved = saved_payment.undeliverable_reason(checkout, approval, buyer=None)
    if unapproved in UNAPPROVED:
        reasons.append(_(UNAPPROVED[unapproved]))
    if saved_payment.code_error(load_messages(checkout.pricing)):
        reasons.append(_("A discount code was not applied."))
    failed = checkout.operations.filter(mandate=budget, status=Operation.Status.FAILED)
    if not reasons and failed.filter(handler_request__has_key="saved_method").exists():
        reasons.append(_("Your assistant could not complete the payment without you."))
    return reasons


def _against_budget(purchase: OpenPurchase, budget: Mandate) -> Iterator[str]:
    checkout, now = purchase.checkout, database_now()
    spend, total = rules.Spend(skus=checkout.skus), checkout.amount_total
    try:
        rules.usable_mandate(budget, actor=purchase.principal.actor, now=now)
        rules.check_mandate_scope(budget, spend, currency=checkout.currency, handler="")
        rules.check_mandate_limits(budget, read_usage(budget.id, now=now), spend, amount=total)
    except rules.MandateLimitExceeded as error:
        limit_type = error.extra_fields["limit_type"]
        yield _(LIMITS.get(limit_type, NOT_COVERED))
        if purchase.account_id and limit_type != PURCHASES:
            left = local_amount(error.extra_fields["left"], budget.currency)
            yield _("Available: %(amount)s.") % {"amount": left}
    except rules.MandateError as error:
        yield _(STOPPED.get(error.code, NOT_COVERED))
    else:
        if budget.approval_above is not None and total > budget.approval_above:
            yield _("Your assistant needs the shop's approval for this amount.")
