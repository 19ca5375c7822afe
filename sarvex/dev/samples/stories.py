"""The sample purchases' scenarios. Append new ones, because the position sets the order number."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from operator import methodcaller as step
from typing import Any

from sarvex.dev.samples.baskets import basket
from sarvex.dev.samples.purchase import Purchase

FIRST_NUMBER = 101  # below Sarvex's own order numbers
Step = Callable[[Purchase], None]


@dataclass(frozen=True)
class Story:
    """A buyer's checkout, and the calls of `Purchase` methods that follow it."""

    buyer: str
    steps: list[Step]
    capture: str = "automatic"
    currency: str = "usd"
    expires_in: int = 7 * 86_400

    def open(self, purchase: Purchase) -> None:
        checkout = basket(self.buyer, currency=self.currency)
        checkout |= {"capture": self.capture, "expires_in": self.expires_in}
        purchase.open({**checkout, "metadata": {"merchant_order_id": str(purchase.number)}})

    def play(self, purchase: Purchase) -> None:
        self.open(purchase)
        for next_step in self.steps:
            next_step(purchase)


def pay(card: str = "visa", **options: Any) -> Step:
    return step("pay", f"pm_card_{card}", **options)


def refund(reason: str, **amount: int) -> Step:
    return step("act", "refund", reason=reason, **amount)


CAPTURE, VOID = step("act", "capture"), step("act", "void")
PENDING = step("expect_pending")

BEFORE_PAYOUT = [
    Story("Olivia Bennett", [pay(), step("ship", "UPS", "1Z999AA10123456784")]),
    Story("Mateo Alvarez", [pay("mastercard"), step("ship", "USPS", "9400111899223197428490")]),
    Story("Priya Raman", [pay("amex", retries=2), step("ship", "FedEx", "794613280517")]),
    Story("Noah Fischer", [pay(), refund("Ordered by mistake")]),
    Story(
        "Hannah Okafor",
        [pay(), step("ship", "UPS", "1Z999AA10123456795"), refund("Arrived late", amount=600)],
    ),
    Story("Kenji Watanabe", [pay(), CAPTURE], capture="manual"),
    Story("Lena Hoffmann", [pay(), step("ship", "DHL", "00340434161094042557")], currency="eur"),
    Story("Samuel Adeyemi", [step("pay", "pm_sandbox_apple_pay")]),
    Story("Grace Liu", [pay("chargeDeclinedInsufficientFunds"), pay("mastercard", attempt=2)]),
    Story("Tomás Ferreira", [pay(), step("refund_in_stripe_dashboard", 500)]),
    Story("Amelia Clarke", [pay(), step("dispute", "product_not_received", status="won")]),
    Story("Yusuf Demir", [step("pay", "pm_sandbox_google_pay", retries=4)]),
]
AFTER_PAYOUT = [
    # The simulator charges these two and then misbehaves, so their look-ups start first.
    Story("Isabel Moreno", [step("pay", "pm_sandbox_drop_after", retries=1)]),
    Story("Victor Novak", [PENDING, step("pay", "pm_sandbox_wrong_amount")]),
    Story("Chloe Martin", [pay(), step("dispute", "fraudulent")]),
    Story("Daniel Kim", [pay(), step("dispute", "product_unacceptable", status="under_review")]),
    Story("Ruth Goldberg", [pay(), step("dispute", "duplicate", status="lost")]),
    Story("Omar Haddad", [pay("createDisputeInquiry")]),
    Story("Ethan Brooks", [pay("createIssuerFraudRecord")]),
    Story("Sofia Rossi", [pay("riskLevelElevated")]),
    Story(
        "Maya Patel",
        [pay("pendingRefund"), PENDING, refund("Wrong size"), step("keep_refund_pending")],
    ),
    Story(
        "Liam O'Connor",
        [pay(), refund("Out of stock"), step("fail_refund", "expired_or_canceled_card")],
    ),
    Story("Nora Lindqvist", [pay(), step("expire_authorisation")], capture="manual"),
    Story("Arjun Mehta", [pay("mastercard"), VOID], capture="manual"),
    Story("Zoë Laurent", [pay("amex")], capture="manual"),
    Story("Jack Sullivan", [pay("chargeDeclinedInsufficientFunds")]),
    Story("Fatima Noor", [pay("chargeDeclinedExpiredCard")]),
    Story("Ben Carter", [pay("chargeDeclinedStolenCard")]),
    Story("Jonas Weber", [pay("chargeDeclinedIncorrectCvc")], currency="eur"),
    Story("Ava Thompson", [pay("threeDSecure2Required", return_url="https://example.com/thanks")]),
    Story("Lucas Silva", [step("cancel")]),
    Story("Emma Dubois", []),
    Story("Henry Walsh", [], expires_in=1),
    # A likely duplicate: the same basket again, under another key.
    Story("Mia Johansson", [pay()]),
    Story("Mia Johansson", [pay()]),
    Story("Clara Becker", [pay("mastercard", retries=1)], currency="eur"),
]
STORIES = dict(enumerate([*BEFORE_PAYOUT, *AFTER_PAYOUT], FIRST_NUMBER))
FIRST_AFTER_PAYOUT = FIRST_NUMBER + len(BEFORE_PAYOUT)
