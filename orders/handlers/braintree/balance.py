"""Braintree has no balance report, so this builds one from each day's disbursed payments."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, date, datetime, time, timedelta
from fractions import Fraction

from orders import currencies
from orders.handlers.balance import CALCULATED_PAYOUT, BalanceCoverage, BalanceTransactionData
from orders.handlers.base import ProviderUnreadable
from orders.handlers.braintree import fee_report, order_ids, queries
from orders.handlers.braintree.client import Client, Node
from orders.handlers.braintree.lists import DAY, LOOK_BACK, complete
from orders.handlers.braintree.transactions import money

COVERAGE = BalanceCoverage(
    # The fee report comes three days or more after a disbursement.
    delay=timedelta(days=5),
    limits="Braintree's fees are incomplete: chargeback, cross-border and monthly fees are missing,"
    " and interchange is estimated. Sarvex calculates its bank payouts from each day's disbursed"
    " sales, refunds, disputes and known fees. Use Braintree's statement for exact figures.",
    is_exact=False,
    has_late_fees=True,
)
NOT_LISTED = f"Braintree has not listed them in its fee report. If this lasts: {fee_report.ADVICE}"
TURNED_OFF = "fee_report is false in the Braintree credentials."
NOT_ELIGIBLE = (
    "Braintree shows settled sales but no disbursement. Ask Braintree whether the merchant account"
    " is eligible for disbursement details. Without them, Sarvex cannot read fees or payouts."
)
Entries = list[BalanceTransactionData]


class Disbursements:
    """Serves one handler call. Methods raise `ProviderUnreadable`."""

    def __init__(self, client: Client, *, has_fee_report: bool, api_base: str) -> None:
        self._client, self._has_fee_report, self._api_base = client, has_fee_report, api_base

    def transactions(self, begin: datetime, end: datetime) -> Iterator[BalanceTransactionData]:
        """Yield the entries of the days that are dated in the period, newest first."""
        day = end.astimezone(UTC).date()
        while _time_of(day) >= begin:
            if _time_of(day) < end:
                yield from self._read_day(day)
            day -= DAY

    def paid_out_with(self, payout: str) -> Iterator[str]:
        """Yield the references that a payout was calculated from."""
        day, currency, account = payout.split(":", 2)
        with complete():
            entries = self._disbursed(date.fromisoformat(day)).get(account, [])
        return (entry.reference for entry in entries if entry.currency == currency)

    def _read_day(self, day: date) -> Entries:
        found: Entries = []
        with complete():
            disbursed = self._disbursed(day)
            if not disbursed:
                self._check_eligible(day)
            for account, without_fees in disbursed.items():
                entries = self._with_fees(without_fees, account, day)
                found += [*_payouts(entries, account, day), *entries]
        return found

    def _disbursed(self, day: date) -> dict[str, Entries]:
        """Return a day's entries without fees, by merchant account."""
        entries: dict[str, Entries] = defaultdict(list)
        for kind in ("transaction", "refund"):
            for node in self._search(kind, disbursementDate=_days(day, day)):
                if not node["disbursementDetails"]["fundsHeld"]:
                    entries[node["merchantAccountId"]].append(_payment(node, kind, day))
        # Disputes cannot be searched by the day on which their own money moved.
        for node in self._search("dispute", effectiveDate=_days(day - LOOK_BACK, day + DAY)):
            for entry in _dispute(node, day):
                entries[node["transaction"]["merchantAccountId"]].append(entry)
        # A page can repeat a match of the one before it.
        return {account: list(dict.fromkeys(found)) for account, found in entries.items()}

    def _with_fees(self, entries: Entries, account: str, day: date) -> Entries:
        if all(entry.kind == "dispute" for entry in entries):
            return entries
        fees, reason = self._fees(account, day)

        def with_fee(entry: BalanceTransactionData) -> BalanceTransactionData:
            if (fee := fees.get((entry.source, entry.currency))) is None:
                return replace(entry, fee_error=reason)
            return replace(entry, fee=fee, net=entry.gross - fee, is_fee_known=True)

        return [entry if entry.kind == "dispute" else with_fee(entry) for entry in entries]

    def _fees(self, account: str, day: date) -> tuple[dict[tuple[str, str], int], str]:
        """Return the reported fees, and the reason for any that is missing."""
        if not self._has_fee_report:
            return {}, TURNED_OFF
        try:
            with complete():
                fees = fee_report.read_fees(self._client, account, day, api_base=self._api_base)
        except ProviderUnreadable as error:
            return {}, str(error)
        return fees, NOT_LISTED

    def _check_eligible(self, day: date) -> None:
        """An account without disbursement details has the same empty search as a quiet day."""
        midnight = datetime.combine(day, time(), UTC)
        period = _days(midnight, midnight + DAY)
        settled = self._search("transaction", statusTransition={"settledAt": period})
        around = _days(day - LOOK_BACK, day + LOOK_BACK)
        if any(settled) and not any(self._search("transaction", disbursementDate=around)):
            raise ProviderUnreadable(NOT_ELIGIBLE)

    def _search(self, kind: str, **criteria: Node) -> Iterator[Node]:
        return self._client.pages(queries.DISBURSED[kind], f"search.{kind}s", input=criteria)


def _payment(node: Node, kind: str, day: date) -> BalanceTransactionData:
    amount, currency = money(node["disbursementDetails"]["amount"])
    if kind == "transaction":
        return _entry("charge", "sale", node["legacyId"], amount, currency, day, sale=node)
    sale = node["refundedTransaction"]  # a detached refund has none
    return _entry("refund", "credit", node["legacyId"], -abs(amount), currency, day, sale=sale)


def _dispute(node: Node, day: date) -> Iterator[BalanceTransactionData]:
    """Yield a dispute's debit and its credit after a win, if they were disbursed on the day."""
    if node["type"] == "RETRIEVAL":
        return
    events = [event for event in node["statusHistory"] or () if event["disbursementDate"]]
    for category, amount_field, sign in (
        ("chargeback", "amountDisputed", -1),
        ("chargeback_won", "amountWon", 1),
    ):
        days = [e["disbursementDate"] for e in events if (e["status"] == "WON") == (sign > 0)]
        if min(days, default="") == day.isoformat():
            sale = node["transaction"]
            amount, currency = _converted(node[amount_field], sale["disbursementDetails"])
            gross = sign * amount
            yield _entry("dispute", category, node["legacyId"], gross, currency, day, sale=sale)


def _converted(disputed: Node, disbursement: Node | None) -> tuple[int, str]:
    """Estimate an amount in the settlement currency, at the sale's exchange rate."""
    amount, currency = money(disputed)
    if not (disbursement and disbursement["amount"]):
        return amount, currency
    _, target = money(disbursement["amount"])
    if target == currency:
        return amount, currency
    decimals = currencies.get_currency(target).exponent - currencies.get_currency(currency).exponent
    return round(amount * Fraction(disbursement["exchangeRate"]) * Fraction(10) ** decimals), target


def _payouts(entries: Entries, account: str, day: date) -> Entries:
    """Return a payout for each currency. Braintree debits a negative sum from the bank."""
    sums: Counter[str] = Counter()
    for entry in entries:
        sums[entry.currency] += entry.net
    return [
        _entry("payout", CALCULATED_PAYOUT, f"{day}:{currency}:{account}", -net, currency, day)
        for currency, net in sums.items()
        if net
    ]


def _entry(
    kind: str,
    category: str,
    source: str,
    gross: int,
    currency: str,
    day: date,
    *,
    sale: Node | None = None,
) -> BalanceTransactionData:
    return BalanceTransactionData(
        reference=f"{category}:{source}",
        kind=kind,
        category=category,
        gross=gross,
        fee=0,
        fee_tax=0,
        net=gross,
        currency=currency,
        source=source,
        payment=sale["legacyId"] if sale else "",
        merchant_id=order_ids.unpack(order_ids.CHARGE, sale["orderId"]).merchant if sale else "",
        made_at=_time_of(day),
        available_at=_time_of(day),
        is_fee_known=kind == "payout",
    )


def _time_of(day: date) -> datetime:
    """A disbursement has only a date. 10:00 UTC keeps it from Hawaii to New Zealand."""
    return datetime.combine(day, time(10), UTC)


def _days(first: date, last: date) -> dict[str, str]:
    return {"greaterThanOrEqualTo": first.isoformat(), "lessThanOrEqualTo": last.isoformat()}
