"""Data types for a provider's balance report."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta

from orders.base.storable import Storable

# The `category` of a `payout` entry that returns a failed or cancelled payout to the balance.
PAYOUT_REVERSAL = "payout_reversal"
# The `category` of a `payout` entry that is the sum of a day's entries, and changes with late fees.
CALCULATED_PAYOUT = "disbursement"
# Part of the error of a provider that has no report before its first payout.
NO_PAYOUT_YET = "has announced no payout yet"


@dataclass(frozen=True, slots=True, kw_only=True)
class BalanceTransactionData(Storable):
    """One entry of the provider's balance report.

    `kind` is `charge`, `refund`, `dispute`, `fee`, `payout` or `other`; `category` is the
    provider's own classification. `gross` is positive for a credit to the merchant, `fee` is
    positive for a fee charged, and `net` is the change in balance. `fee_tax` is the tax included in
    `fee`. Amounts are in minor units of `currency`, which can differ from the sale's. `source` is
    the provider's id of the related object, and `payment` of its payment, if any. `merchant_id` is
    the payment's Sarvex merchant, if the provider has it. If the provider did not state the fee,
    `is_fee_known` is false and reports do not show the fee as zero. `fee_error` then tells the
    merchant why, if the fee can still arrive.
    `payout_digest` is a supplier payout's reference digest, if `source` is not that payout's id.
    """

    reference: str
    kind: str
    category: str
    gross: int
    fee: int
    fee_tax: int
    net: int
    currency: str
    source: str
    payment: str
    merchant_id: str
    made_at: datetime
    available_at: datetime
    is_fee_known: bool = True
    payout_digest: str = ""
    fee_error: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class BalanceCoverage:
    """How late a provider's balance report is, how far back it goes, and what it lacks."""

    # How long after its `made_at` an entry can still appear or change. Sarvex waits that long,
    # because it reads a period again only for late fees.
    delay: timedelta = timedelta(0)
    # How long the provider keeps entries, if not for ever. Sarvex does not ask for older ones.
    kept_for: timedelta | None = None
    # Sentences for the merchant, on what the report leaves out or only estimates.
    limits: str = ""
    # False if fees or payouts are estimated or partly missing. Reports then mark them incomplete.
    is_exact: bool = True
    # Whether every row of a Sarvex payment has its `payment`. A charge, refund or dispute without
    # one is then another system's, and reports show it apart.
    names_own_payments: bool = False
    # Whether an unknown fee of a charge or refund can still come. Its UTC day is then read again.
    has_late_fees: bool = False
    # Why no late fee can come with these credentials. No day is read again while it is set.
    fee_error: str = ""
