"""Scenarios for a purchase, a payout and a new beneficiary."""

from __future__ import annotations

from orders.models import Beneficiary, Order, Payout
from tests.crashes.spending.scenario import AMOUNT, Scenario
from tests.support.spending.mandates import new_mandate
from tests.support.spending.payouts import connect, new_payee, post_beneficiary


class Purchase(Scenario):
    path = "/v1/payment_intents"
    conflict = "checkout_already_completed"
    spends = True

    def prepare(self):
        self.mandate = new_mandate(self.shop, max_total=AMOUNT)
        self.checkout = self.shop.checkout()

    def request(self, key, headers):
        return self.shop.complete(self.checkout, key, headers=headers, mandate=self.mandate)

    def provider_ids(self):
        return [payment.reference for payment in self.provider.payments()]

    def check(self, *, applied):
        assert self.provider.summary().amount_captured == AMOUNT * applied
        orders = Order.objects.filter(merchant=self.shop.id, payment_status="captured")
        assert list(orders.values_list("payment_reference", flat=True)) == self.provider_ids()


class StripePayout(Scenario):
    path = "/v1/transfers"
    conflict = "payout_reference_used"
    spends = True

    def prepare(self):
        self.payee = new_payee(self.shop, max_total=AMOUNT)
        self.mandate = self.payee.mandate

    def request(self, key, headers):
        return self.payee.pay(amount=AMOUNT, key=key, headers=headers)

    def paid(self):
        transfers = connect(self.shop).transfers()
        return [(item["id"], item["destination"], item["amount"]) for item in transfers]

    def provider_ids(self):
        return [reference for reference, _, _ in self.paid()]

    def check(self, *, applied):
        payouts = Payout.objects.filter(merchant=self.shop.id).exclude(status="failed")
        fields = ("provider_reference", "beneficiary__destination", "amount")
        assert list(payouts.values_list(*fields)) == self.paid()
        assert [payout.status for payout in payouts] == ["paid"] * applied


class PayPalPayout(StripePayout):
    path = "/v1/payments/payouts"

    def paid(self):
        self.provider.settle()
        batches = self.provider.act("list_payouts")["payouts"]
        return [(batch["id"], batch["receiver"], batch["amount"]) for batch in batches]

    def leave_for_look_up(self):
        """Every payout is pending until it is looked up."""
        assert self.send().status == 202

    def deliver_events(self):
        self.provider.settle()
        super().deliver_events()


class Onboarding(Scenario):
    path = "/v1/accounts"
    status = 201

    def request(self, key, headers):
        return post_beneficiary(self.shop, key=key)

    def provider_ids(self):
        return [account["id"] for account in connect(self.shop).accounts()]

    def check(self, *, applied):
        saved = Beneficiary.objects.filter(merchant=self.shop.id).exclude(status="failed")
        expected = [(account, "onboarding") for account in self.provider_ids()]
        assert list(saved.values_list("destination", "status")) == expected
