"""Payment methods that the buyer approves at their bank, and that confirm at once.

They take the money in one step, so they can be neither saved nor captured later.
"""

from __future__ import annotations

from typing import NamedTuple


class BankMethod(NamedTuple):
    name: str
    currencies: tuple[str, ...]
    has_page: bool = True  # if not, the bank's app asks the buyer
    refund_days: int = 180  # only for a warning: the provider decides


# By the `type` of a charge's payment method.
BANK_METHODS = {
    "ideal": BankMethod("iDEAL", ("eur",)),
    "bancontact": BankMethod("Bancontact", ("eur",)),
    "eps": BankMethod("EPS", ("eur",)),
    "p24": BankMethod("Przelewy24", ("eur", "pln")),
    "twint": BankMethod("TWINT", ("chf",)),
    "blik": BankMethod("BLIK", ("pln",), has_page=False, refund_days=395),
}


def eligible_bank_methods(currency: str, *, capture: bool, saves_method: bool) -> list[str]:
    """Return the types that can pay such a charge."""
    if saves_method or not capture:
        return []
    return [kind for kind, method in BANK_METHODS.items() if currency in method.currencies]
