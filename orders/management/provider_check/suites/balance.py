"""Find the shared sale in a provider's balance report."""

from __future__ import annotations

from django.utils import timezone

from orders.handlers.look_up_request import CLOCK_SLACK
from orders.management.provider_check.probes import (
    Pending,
    expect,
)
from orders.management.provider_check.run import Run
from orders.management.provider_check.suites import generic


def check_fee(run: Run) -> str:
    sale = generic.sale(run)
    complete_until = run.handler.balance_listed_until(timezone.now())
    for entry in run.handler.balance_transactions(*generic.period_of(sale)):
        if (entry.kind, entry.payment) == ("charge", sale.outcome.reference):
            is_converted = entry.currency != run.currency
            expect(is_converted or entry.gross == run.amount, "The entry has another amount.")
            expect(0 <= entry.fee == entry.gross - entry.net, "The fee does not add up.")
            return f"The fee is {entry.fee} of {entry.gross}."
    is_due = complete_until > sale.sent_at + CLOCK_SLACK
    expect(not is_due, "The balance should be complete by now, but lacks the payment.")
    raise Pending("The balance does not list the payment yet.")
