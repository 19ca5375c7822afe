"""Violations of the constraints on beneficiaries and payouts."""

from functools import partial

from orders.models import Beneficiary, OrphanPayout, Payout
from tests.audit.rules import Violation, sql
from tests.orders.models.mandates import CREATED, NOW, a_mandate, update
from tests.orders.models.rows import a_merchant, a_name

DESTINATIONS, FORWARD = "beneficiaries_keep_their_destination", "payouts_move_forward_only"
SAVED, RETURNS = "only_saved_beneficiaries_have_a_destination", "payouts_return_only_what_was_paid"


def a_beneficiary(**fields):
    fields = {"destination": "acct_1", "status": "active", **CREATED, **fields}
    return Beneficiary.objects.create(id=a_name("ben"), merchant=a_merchant(), **fields)


def a_payout(beneficiary=None, **fields):
    beneficiary = beneficiary or a_beneficiary()
    return Payout.objects.create(
        id=a_name("pyt"),
        merchant=beneficiary.merchant,
        mandate=a_mandate(merchant=beneficiary.merchant),
        beneficiary=beneficiary,
        **{"amount": 100, "currency": "usd", "reference": "INV-1", **CREATED, **fields},
    )


def a_second_payout_while(status):
    first = a_payout()
    update(lambda: first, {"status": status})
    a_payout(first.beneficiary)


def delete_beneficiary():
    sql("DELETE FROM orders_beneficiary WHERE id = %s", a_beneficiary().id)


def one_orphan_twice():
    fields = {"merchant": a_merchant(), "provider_reference": "tr_1", "amount": 1, "found_at": NOW}
    OrphanPayout.objects.bulk_create([OrphanPayout(**fields), OrphanPayout(**fields)])


PAID = {"status": "paid"}
VIOLATIONS = [
    Violation(
        DESTINATIONS, "another account", partial(update, a_beneficiary, {"destination": "x"})
    ),
    Violation(DESTINATIONS, "another provider", partial(update, a_beneficiary, {"handler": "x"})),
    Violation(DESTINATIONS, "a deletion", delete_beneficiary),
    Violation(SAVED, "active without a destination", partial(a_beneficiary, destination="")),
    Violation(SAVED, "failed with a destination", partial(a_beneficiary, status="failed")),
    *(
        Violation(
            "one_live_payout_per_reference",
            f"a second payout while the first is {status}",
            partial(a_second_payout_while, status),
        )
        for status in ("pending", "indeterminate", "paid")
    ),
    Violation(FORWARD, "failing when paid", partial(update, a_payout, PAID, {"status": "failed"})),
    Violation(FORWARD, "another reference", partial(update, a_payout, {"reference": "INV-2"})),
    Violation(FORWARD, "another amount", partial(update, a_payout, {"amount": 1})),
    Violation(RETURNS, "a zero amount", partial(a_payout, amount=0)),
    Violation(RETURNS, "a return before it is paid", partial(a_payout, amount_returned=1)),
    Violation(RETURNS, "too much", partial(update, a_payout, PAID, {"amount_returned": 101})),
    Violation("one_orphan_per_provider_payout", "a second row", one_orphan_twice),
]
