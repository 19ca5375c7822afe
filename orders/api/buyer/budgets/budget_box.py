"""The part of the payment page where a signed-in buyer gives the link's assistant a budget.

The assistant holds the link too, so only the buyer's session can grant or approve anything.
"""

from __future__ import annotations

from itertools import count
from typing import Any

from django.core import signing
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.api.buyer.account import sessions
from orders.api.buyer.budgets.budget_limits import limit_text, read_terms, shown_terms
from orders.api.buyer.budgets.budget_summaries import summaries_of
from orders.api.buyer.payment.open_purchases import OpenPurchase
from orders.api.buyer.payment.tickets import Ticket
from orders.buyers.budgets import owned_by
from orders.buyers.consents import WORDING
from orders.buyers.inherited_limits import inherited_limits, used_up_limits
from orders.buyers.succession import KEEP_OTHERS, Succession
from orders.clock import database_now
from orders.core.spending.mandate_usage import used_this_month
from orders.currencies import InvalidAmount, local_amount
from orders.handlers.registry import handler_for, label_of
from orders.models import CheckoutSession, Connection, Consent, Operation

EXPIRED = gettext_noop("The page had expired, so your payment was not sent. Try again.")
SIGN_IN_AGAIN = gettext_noop(
    "You are no longer signed in. Reload the page. Your payment was not sent."
)


class BudgetInvalid(Exception):
    """The message is shown to the buyer."""


def budget_context(purchase: OpenPurchase, ticket: Ticket, handler: str) -> dict[str, Any]:
    connection, checkout = purchase.connection, purchase.checkout
    if connection is None or purchase.other_account:
        return {}
    context = {"assistant": connection.label, "can_save": _can_save(purchase, handler)}
    if connection.buyer != purchase.buyer:
        url = sessions.sign_in_url(checkout.merchant_id, next_path=ticket.path)
        return context | {"sign_in_url": url}
    # On a guest's link, the token also names the assistant: the buyer may connect another.
    token_suffix = connection.id if purchase.offered else ""
    wording, shown = shown_terms(connection, checkout.merchant, WORDING)
    return context | {
        "account_email": connection.buyer.email,
        "form_token": f"{sessions.form_token(connection.buyer)}{token_suffix}:{shown}",
        "wording": wording,
        **_choices(connection, checkout),
    }


def is_signed_in(purchase: OpenPurchase, attempt: dict[str, Any]) -> bool:
    """Whether the assistant's buyer sent the attempt, from a page that knew who they are.

    Raises:
        BudgetInvalid: the attempt needs a session that it does not have.
    """
    connection, token = purchase.connection, attempt.get("form_token", "").partition(":")[0]
    if "budget" not in attempt and (purchase.other_account or not token):
        return False
    if not (
        connection
        and connection.buyer == purchase.buyer
        and sessions.is_form_token(connection.buyer, token.removesuffix(connection.id))
    ):
        raise BudgetInvalid(_(SIGN_IN_AGAIN))
    return True


def read_consent(
    purchase: OpenPurchase, connection: Connection, attempt: dict[str, Any]
) -> tuple[int, str]:
    """Return the limit and the wording that the buyer agreed to. Raises `BudgetInvalid`."""
    handler, shown = attempt.get("handler", ""), attempt["form_token"].partition(":")[2]
    if not _can_save(purchase, handler):
        raise BudgetInvalid(
            _("%(provider)s cannot save this payment method.") % {"provider": label_of(handler)}
        )
    try:
        return read_terms(connection, shown, attempt["budget"], purchase.checkout.currency)
    except signing.BadSignature as error:
        raise BudgetInvalid(_(EXPIRED)) from error
    except InvalidAmount as error:
        raise BudgetInvalid(str(error)) from error


def _choices(connection: Connection, checkout: CheckoutSession) -> dict[str, Any]:
    """Return the box's initial values, and the budgets that a new one would follow."""
    currency, owned = checkout.currency, list(owned_by(connection.buyer))
    succession = Succession(connection, owned, currency)
    last = _last_consent(connection, checkout)
    current, replaced = succession.current, succession.replaced(last.replaces if last else "")
    source = last or current or replaced
    limit = source.max_per_month if source else None
    counted = succession.predecessors(None) + ([current.id] if current else [])
    time_zone = (current or checkout.merchant).time_zone
    now = database_now()
    used = used_this_month(counted, time_zone, now=now)
    used_up = used_up_limits(inherited_limits(succession, replaced, now=now))
    return {
        "limit": limit_text(limit or _suggested(checkout.amount_total), currency),
        "current_limit": current and local_amount(current.max_per_month or 0, currency),
        "is_ticked": last is not None,
        "stays_paused": bool(used_up or succession.paused_by_merchant(replaced)),
        "already_used": used and local_amount(used, currency),
        "other_budgets": summaries_of(connection.buyer, succession.others),
        "replaces": replaced.id if replaced else KEEP_OTHERS,
    }


def _last_consent(connection: Connection, checkout: CheckoutSession) -> Consent | None:
    """Return the consent of the buyer's last attempt to pay, if they ticked the box for it."""
    consent = checkout.consents.filter(connection=connection).order_by("given_at").last()
    if consent is None or not consent.is_pending:
        return None
    later = Operation.objects.filter(
        checkout=checkout, created_at__gt=consent.given_at, handler_request__has_key="browser"
    )
    saving = (row.handler_request.get("consent") and not row.uses_saved_method for row in later)
    return consent if all(saving) else None


def _can_save(purchase: OpenPurchase, handler: str) -> bool:
    checkout = purchase.checkout
    is_offered = bool(checkout.amount_total) and handler in purchase.forms
    return is_offered and handler_for(handler, checkout.merchant).vault() is not None


def _suggested(total: int) -> int:
    """Return the smallest round amount that covers two such purchases."""
    amounts = (digit * 10**power for power in count() for digit in (1, 2, 5))
    return next(amount for amount in amounts if amount >= 2 * total)
