"""Mandates, cards, beneficiaries, payouts and approvals in search results."""

from __future__ import annotations

from dataclasses import dataclass

from django.utils import timezone
from django.utils.safestring import SafeString

from orders.core.spending.mandate_usage import read_usages, status_of
from orders.currencies import format_amount
from orders.models import Beneficiary, Card, ConfirmationIntent, Mandate, Payout
from orders.search.spending import Spending
from orders.ui.spending.labels import card_name, mandate_name, reason_text, state_of
from orders.ui.spending.links import url_of
from orders.ui.states import State
from orders.ui.viewer import Viewer


@dataclass(frozen=True, slots=True, kw_only=True)
class SpendingRow:
    id: str
    kind: str
    name: str
    url: str
    at: SafeString
    merchant: str
    state: State


def spending_rows(viewer: Viewer, matches: list[Spending]) -> list[SpendingRow]:
    """Return a row for each match, with the status that its own page shows."""
    now = timezone.now()
    mandate_ids = [match.id for match in matches if isinstance(match, Mandate)]
    usages = read_usages(mandate_ids, now=now) if mandate_ids else {}
    rows = []
    for match in matches:
        status = str(match.status)
        if isinstance(match, Mandate):
            kind, name, status = "Mandate", mandate_name(match), status_of(match, usages[match.id])
        elif isinstance(match, ConfirmationIntent):
            kind, name = "Approval", reason_text(match.action).capitalize()
            status = match.status_at(now)
        elif isinstance(match, Card):
            kind, name = "Card", card_name(match)
        elif isinstance(match, Payout):
            amount = format_amount(match.amount, match.currency)
            kind, name = "Supplier payout", f"{match.reference}, {amount}"
        else:
            assert isinstance(match, Beneficiary)
            kind, name = "Beneficiary", match.name
        rows.append(
            SpendingRow(
                id=match.id,
                kind=kind,
                name=name,
                url=url_of(viewer, match.id),
                at=viewer.clock.brief(match.created_at),
                merchant=match.merchant_id,
                state=state_of(status),
            )
        )
    return rows
