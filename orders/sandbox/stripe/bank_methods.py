"""Bank methods that confirm at once, and their limits (https://docs.stripe.com/payments/bank-redirects)."""

from __future__ import annotations

from dataclasses import dataclass

from .currencies import MAX_FOR_OTHER_METHODS


@dataclass(frozen=True, slots=True)
class BankMethod:
    label: str
    currencies: tuple[str, ...]
    # The names in the method's own hash. A refund may have no such hash.
    method_fields: str = ""
    charge_fields: str = ""
    refund_fields: str | None = None
    takes_future_usage: bool = True
    maximum: int = MAX_FOR_OTHER_METHODS
    seconds_to_pay: int = 3600
    days_to_refund: int = 180


_IBAN = "bic generated_sepa_debit generated_sepa_debit_mandate iban_last4 verified_name"
_REFERENCE = "reference reference_status"
BANK_METHODS = {
    "ideal": BankMethod("iDEAL", ("eur",), "bank bic", f"bank transaction_id {_IBAN}"),
    "bancontact": BankMethod(
        "Bancontact", ("eur",), charge_fields=f"bank_code bank_name preferred_language {_IBAN}"
    ),
    "eps": BankMethod("EPS", ("eur",), "bank", "bank verified_name", "", takes_future_usage=False),
    "p24": BankMethod(
        "Przelewy24",
        ("eur", "pln"),
        "bank",
        "bank reference verified_name",
        _REFERENCE,
        takes_future_usage=False,
    ),
    "twint": BankMethod("TWINT", ("chf",), refund_fields="", maximum=500_000),
    "blik": BankMethod(
        "BLIK",
        ("pln",),
        "buyer_id",
        "buyer_id",
        f"network_decline_code {_REFERENCE}",
        seconds_to_pay=60,
        days_to_refund=396,
    ),
}
