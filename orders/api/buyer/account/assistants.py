"""A buyer's assistants as the account page shows them. Read them inside one snapshot."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from django.db.models import Q
from django.utils.translation import gettext as _

from orders.api.buyer.budgets.budget_limits import shown_terms
from orders.base.locales import local_date
from orders.buyers.consents import RAISE_WORDING
from orders.core.messages.operation_messages import saved_method_name
from orders.core.spending.budget_pauses import LIFTED_BY_BUYER, can_lift, explain_pauses
from orders.core.spending.mandate_usage import Usage, amount_left, read_usages
from orders.currencies import local_amount
from orders.handlers.modes import is_in_current_mode, offered_handlers
from orders.mandates.change_mandate import RECENT
from orders.models import Buyer, Connection, Consent, Mandate, Merchant, Operation

Status = Operation.Status
# How long the page mentions a purchase that went through at about the time of a stop.
NOTICE_PERIOD = timedelta(days=1)


@dataclass(frozen=True, slots=True, kw_only=True)
class Budget:
    """The amounts are formatted, and are this month's. `held` is empty if nothing is held."""

    mandate: Mandate
    method: str
    is_usable: bool
    is_paused: bool
    why_paused: str
    can_resume: bool
    limit: str
    spent: str
    held: str
    left: str
    used: int
    raise_terms: tuple[list[str], str]  # as from `shown_terms`


@dataclass(frozen=True, slots=True, kw_only=True)
class Assistant:
    """`spent` is what all its budgets have ever spent, with one amount for each currency."""

    connection: Connection
    connected_on: str
    budgets: list[Budget]
    spent: list[str]
    notices: list[str]


def assistants_of(buyer: Buyer, merchant: Merchant, *, now: datetime) -> list[Assistant]:
    """Return the buyer's assistants, including disconnected ones. Those with a budget are first."""
    mandates: dict[str, list[Mandate]] = defaultdict(list)
    owned = list(Mandate.objects.filter(merchant=merchant, owner=buyer).order_by("id"))
    for mandate in owned:
        mandates[mandate.agent].append(mandate)
    usages = read_usages([mandate.id for mandate in owned], now=now)
    connections = buyer.connections.prefetch_related("consents").order_by("-created_at")
    assistants = [
        _assistant(connection, merchant, mandates[connection.agent], usages, now=now)
        for connection in connections
    ]
    return sorted(assistants, key=lambda assistant: not assistant.budgets)


def _assistant(
    connection: Connection,
    merchant: Merchant,
    mandates: Sequence[Mandate],
    usages: Mapping[str, Usage],
    *,
    now: datetime,
) -> Assistant:
    consents = sorted(connection.consents.all(), key=lambda consent: consent.given_at)
    active = {consent.mandate_id: consent for consent in consents if consent.is_active}
    spent: dict[str, int] = defaultdict(int)
    for mandate in mandates:
        spent[mandate.currency] += usages[mandate.id].total.spent
    connected_at = connection.created_at.astimezone(ZoneInfo(merchant.time_zone))
    return Assistant(
        connection=connection,
        connected_on=local_date(connected_at),
        budgets=[
            _budget(mandate, active[mandate.id], usages[mandate.id], merchant)
            for mandate in mandates
            if mandate.id in active
        ],
        spent=[local_amount(amount, currency) for currency, amount in spent.items()],
        notices=[
            *(notice for mandate in mandates for notice in _despite_stop(mandate, now=now)),
            *_saving_notices(consents),
        ],
    )


def _budget(mandate: Mandate, consent: Consent, usage: Usage, merchant: Merchant) -> Budget:
    currency, (held, spent) = mandate.currency, usage.month
    is_offered = consent.handler in offered_handlers(merchant)
    return Budget(
        mandate=mandate,
        method=saved_method_name(consent.payment_method),
        is_usable=is_offered and is_in_current_mode(consent, merchant),
        is_paused=mandate.status == Mandate.Status.SUSPENDED,
        why_paused=explain_pauses(mandate),
        can_resume=can_lift(mandate, LIFTED_BY_BUYER),
        limit=local_amount(mandate.max_per_month or 0, currency),
        spent=local_amount(spent, currency),
        held=local_amount(held, currency) if held else "",
        left=local_amount(amount_left(mandate, usage) or 0, currency),
        used=held + spent,
        raise_terms=shown_terms(consent.connection, merchant, RAISE_WORDING),
    )


def _despite_stop(mandate: Mandate, *, now: datetime) -> Iterator[str]:
    """Yield a sentence for each payment that pausing or revoking the budget did not prevent."""
    if mandate.status == Mandate.Status.ACTIVE:
        return
    since = max(mandate.updated_at - RECENT, now - NOTICE_PERIOD)
    has_spent = Q(spent__gt=0) | Q(late__gt=0)
    reservations = mandate.reservations.filter(Q(held__gt=0) | Q(has_spent, spent_at__gte=since))
    for reservation in reservations.select_related("operation").order_by("operation_id"):
        amount = local_amount(reservation.amount, mandate.currency)
        if not reservation.held:
            text = _(
                "A payment of %(amount)s started before the budget was stopped, and went through."
            )
        elif reservation.operation.status == Status.SUCCEEDED:
            text = _("%(amount)s is reserved for an earlier order, and can still be charged.")
        else:
            text = _("A payment of %(amount)s was already under way, and may still go through.")
        yield text % {"amount": amount}


def _saving_notices(consents: Sequence[Consent]) -> Iterator[str]:
    """Yield a sentence for each method that is being saved or removed, or was not saved."""
    in_use = {consent.token for consent in consents if consent.is_active}
    for consent in consents:
        if consent.token and consent.token not in in_use and not consent.removed_at:
            yield _(
                "%(method)s is no longer used for its earlier budget, and is being removed at the"
                " payment provider."
            ) % {"method": saved_method_name(consent.payment_method)}
    for consent in _last_attempts([each for each in consents if not each.saved_by]):
        limit = local_amount(consent.max_per_month, consent.currency)
        if consent.is_pending:
            yield _(
                "Your payment method is not saved yet. The budget of %(limit)s a month starts once"
                " it is."
            ) % {"limit": limit}
        elif consent.mandate_id is None and consent.connection.revoked_at is None:
            yield _(
                "The budget of %(limit)s a month did not start: the payment method could not be"
                " saved, or you changed your budget first. You can set it again when you next pay."
            ) % {"limit": limit}


def _last_attempts(consents: Sequence[Consent]) -> list[Consent]:
    """Return the newest consent in each currency whose payment has succeeded or still may."""
    charges = Operation.objects.filter(
        checkout__in=[consent.checkout_id for consent in consents if consent.mandate_id is None]
    ).exclude(status__in=[Status.FAILED, Status.CANCELLED])
    charged = set(charges.values_list("handler_request__consent", flat=True))
    paid = (consent for consent in consents if consent.mandate_id or consent.id in charged)
    return list({consent.currency: consent for consent in paid}.values())
