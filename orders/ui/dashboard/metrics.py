"""The dashboard's metrics: each one's figure, its definition and the orders behind it."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from orders.currencies import format_amount, get_currency
from orders.reports.attempt_counts import Attempts
from orders.reports.period_totals import Amounts


@dataclass(frozen=True, slots=True)
class Figures:
    """Everything known about one currency over a period."""

    currency: str
    amounts: Amounts
    attempts: Attempts


@dataclass(frozen=True, slots=True)
class MetricValue:
    """A metric's value in the unit of its axis, or None without data, and its text."""

    value: float | None
    text: str
    detail: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Metric:
    """`date_filter` is the order list's `date` for its orders; without one, it links to Totals."""

    key: str
    name: str
    definition: str
    read: Callable[[Figures], MetricValue]
    date_filter: str = ""
    axis: str = ""  # the value axis's title; the currency by default
    suffix: str = ""


def sum_amounts(days: Iterable[Amounts]) -> Amounts:
    """Add up the fields that the dashboard shows. Fees stay unknown until any are reported."""
    days = list(days)
    fees = sum(day.fees or 0 for day in days)
    return Amounts(
        payments=sum(day.payments for day in days),
        gross=sum(day.gross for day in days),
        refunds=sum(day.refunds for day in days),
        disputes=sum(day.disputes for day in days),
        fees=None if not fees and any(day.fees is None for day in days) else fees,
        fees_complete=all(day.fees_complete for day in days),
        payouts=sum(day.payouts for day in days),
    )


def _money(amount: int, currency: str, detail: str = "") -> MetricValue:
    value = amount / 10 ** get_currency(currency).exponent
    return MetricValue(value or None, format_amount(amount, currency), detail)


def _count(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def _gross(figures: Figures) -> MetricValue:
    amounts = figures.amounts
    return _money(amounts.gross, figures.currency, _count(amounts.payments, "payment"))


def _net(figures: Figures) -> MetricValue:
    amounts, details = figures.amounts, []
    if amounts.disputes:
        details.append(f"after {format_amount(amounts.disputes, figures.currency)} in disputes")
    if not amounts.fees_complete:
        details.append("before fees" if amounts.fees is None else "more fees may follow")
    return _money(amounts.net, figures.currency, "; ".join(details))


def _refunds(figures: Figures) -> MetricValue:
    pending = figures.amounts.pending_refunds
    detail = f"{format_amount(pending, figures.currency)} more is pending" if pending else ""
    return _money(figures.amounts.refunds, figures.currency, detail)


def _fees(figures: Figures) -> MetricValue:
    amounts = figures.amounts
    if amounts.fees is None:
        return MetricValue(None, "Not reported")
    return _money(amounts.fees, figures.currency, "" if amounts.fees_complete else "so far")


def _payouts(figures: Figures) -> MetricValue:
    amounts = figures.amounts
    if amounts.fees is None and not amounts.payouts:
        return MetricValue(None, "Not reported")
    return _money(amounts.payouts, figures.currency, "" if amounts.fees_complete else "so far")


def _decline_rate(figures: Figures) -> MetricValue:
    attempts, rate = figures.attempts, figures.attempts.decline_rate
    if rate is None:
        return MetricValue(None, "No attempts")
    text = "<0.1%" if 0 < rate < 0.05 else f"{rate:.1f}%"
    return MetricValue(
        rate or None, text, f"{attempts.declined:,} of {_count(attempts.decided, 'attempt')}"
    )


def _retries(figures: Figures) -> MetricValue:
    retries = figures.attempts.retries
    return MetricValue(retries or None, f"{retries:,}")


METRICS = (
    Metric(
        key="gross",
        name="Gross volume",
        definition="Captured payments, on the day of capture. Authorisations are not included.",
        read=_gross,
        date_filter="captured",
    ),
    Metric(
        key="net",
        name="Net volume",
        definition="Gross volume less refunds, disputes and reported fees.",
        read=_net,
        date_filter="activity",
    ),
    Metric(
        key="refunds",
        name="Refunds",
        definition="Completed refunds, on the day they were made, including those made at the"
        " provider. A refund that fails later is subtracted on the day it fails.",
        read=_refunds,
        date_filter="refunded",
    ),
    Metric(
        key="fees",
        name="Fees",
        definition="Fees that your payment providers have reported. They can arrive hours or days"
        " after the payment, and some providers report none.",
        read=_fees,
    ),
    Metric(
        key="payouts",
        name="Bank payouts",
        definition="Money that your providers sent to your bank account, less failed payouts.",
        read=_payouts,
    ),
    Metric(
        key="declines",
        name="Decline rate",
        definition="Declined payment attempts as a share of declined and successful attempts."
        " Failed authentication counts as declined. Attempts that are pending, were never sent or"
        " were marked as failed manually are left out, and a retry is not another attempt.",
        read=_decline_rate,
        date_filter="declined",
        axis="% of attempts",
        suffix="%",
    ),
    Metric(
        key="retries",
        name="Retries without a second charge",
        definition="Repeated payment requests that Sarvex answered without sending another charge:"
        " those with the same idempotency key, and those with a new key for a purchase that was"
        " already paid or being paid. They are counted from the request log.",
        read=_retries,
        date_filter="retried",
        axis="Requests",
    ),
)
