"""The cards, payouts and beneficiaries that depend on a merchant's account at a provider."""

from __future__ import annotations

from typing import NamedTuple

from django.conf import settings

from orders.handlers.payouts import provider_class
from orders.models import Beneficiary, Card, Operation

ENDED_CARDS = (Card.Status.CLOSED, Card.Status.EXPIRED, Card.Status.FAILED)


class ProviderSpending(NamedTuple):
    """How many of each would be inaccessible with another account's credentials."""

    cards: int
    payouts: int
    connected_accounts: int

    def warning(self) -> str:
        """Return the warning to show before switching accounts; empty if nothing is affected."""
        sentences = [
            (
                f"Open cards ({self.cards}) may keep spending, and Sarvex could no longer freeze or"
                " close them or record their payments. Close them first."
            ),
            f"Unfinished payouts ({self.payouts}) would stay unresolved and keep their holds.",
            (
                f"Beneficiaries connected to the current account ({self.connected_accounts}) could"
                " no longer be paid."
            ),
        ]
        return " ".join(text for count, text in zip(self, sentences, strict=True) if count)


def read_spending(merchant_id: str, handler: str) -> ProviderSpending:
    """Count the records that depend on the merchant's current account for a handler."""
    owner = {"merchant_id": merchant_id, "handler": handler}
    payouts = Operation.objects.filter(**owner, type=Operation.Type.PAYOUT)
    # A provider that creates recipients ties them to the account. An email address is not tied.
    is_tied = handler in settings.PAYOUT_PROVIDERS and provider_class(handler).creates_recipients
    beneficiaries = Beneficiary.objects.filter(**owner).exclude(destination="")
    return ProviderSpending(
        cards=Card.objects.filter(**owner).exclude(status__in=ENDED_CARDS).count(),
        payouts=payouts.exclude(status__in=Operation.FINAL).count(),
        connected_accounts=beneficiaries.count() if is_tied else 0,
    )
