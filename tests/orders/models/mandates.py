"""Violations of the constraints on mandates, reservations, confirmations and operation subjects."""

from datetime import timedelta
from functools import partial

from django.utils import timezone

from orders.models import (
    Beneficiary,
    Card,
    ConfirmationIntent,
    Mandate,
    MandateDay,
    Payout,
    Reservation,
)
from orders.models.mandates import LIMITS
from tests.audit.rules import Violation, sql
from tests.orders.models.rows import a_checkout, a_merchant, a_name, advance_to, an_operation

NOW = timezone.now()
CREATED = {"created_by": "merchant:default", "created_at": NOW, "updated_at": NOW}
TERMS, USED_ONCE = "mandates_keep_their_terms", "confirmations_are_used_once"


def a_mandate(**fields):
    fields = {"agent": "bot", "currency": "usd", "merchant": a_merchant(), **CREATED, **fields}
    return Mandate.objects.create(id=a_name("mnd"), **fields)


def a_reservation(**fields):
    mandate = a_mandate()
    operation = an_operation(mandate=mandate)
    fields = {"amount": 3500, "held": 3500, "created_at": NOW, "updated_at": NOW, **fields}
    return Reservation.objects.create(
        operation=operation, mandate=mandate, day=NOW.date(), **fields
    )


def an_intent():
    return ConfirmationIntent.objects.create(
        id=a_name("ci"), merchant=a_merchant(), body={}, created_at=NOW, expires_at=NOW
    )


def subjects():
    """Return a valid operation's fields for each subject other than a checkout."""
    mandate = a_mandate()
    owner = {"merchant": mandate.merchant, **CREATED}
    card = Card.objects.create(id=a_name("crd"), mandate=mandate, currency="usd", **owner)
    beneficiary = Beneficiary.objects.create(id=a_name("ben"), **owner)
    payout = Payout.objects.create(
        id=a_name("pyt"), mandate=mandate, beneficiary=beneficiary, amount=1, reference="r", **owner
    )
    common = {"checkout": None, "merchant": mandate.merchant}
    return {
        "card": {**common, "type": "freeze", "amount": 0, "card": card},
        "beneficiary": {**common, "type": "onboarding", "amount": 0, "beneficiary": beneficiary},
        "payout": {**common, "type": "payout", "payout": payout, "mandate": mandate},
    }


def operation_on(subject, **changes):
    return an_operation(**subjects()[subject] | changes)


def two_operations(subject, status, **changes):
    fields = subjects()[subject] | changes
    for _ in range(2):
        advance_to(an_operation(**fields), status)


def one_reference_twice():
    merchant = a_merchant()
    for _ in range(2):
        advance_to(operation_on("payout", merchant=merchant, reference="tr_1"), "succeeded")


def update(make_row, *changes):
    row = make_row()
    for change in changes:
        type(row).objects.filter(pk=row.pk).update(**change)


def two_sums():
    fields = {"mandate": a_mandate(), "day": NOW.date(), "held": 0, "spent": 0, "purchases": 0}
    MandateDay.objects.bulk_create([MandateDay(**fields), MandateDay(**fields)])


def delete_reservation():
    sql("DELETE FROM orders_reservation WHERE operation_id = %s", a_reservation().pk)


def with_a_checkout(subject):
    operation_on(subject, checkout=a_checkout())


VIOLATIONS = [
    *(
        Violation(
            "mandate_limits_are_positive", f"a {limit} of 0", partial(a_mandate, **{limit: 0})
        )
        for limit in LIMITS
    ),
    Violation(
        "mandates_start_before_expiry",
        "no time",
        partial(a_mandate, not_before=NOW, expires_at=NOW),
    ),
    *(
        Violation(TERMS, f"another {name}", partial(update, a_mandate, {name: value}))
        for name, value in {
            "time_zone": "Asia/Tokyo",
            "agent": "x",
            "skus": ["x"],
            "expires_at": NOW,
        }.items()
    ),
    Violation(
        TERMS,
        "resuming it when revoked",
        partial(update, a_mandate, {"status": "revoked"}, {"status": "active"}),
    ),
    Violation(USED_ONCE, "use without approval", partial(update, an_intent, {"status": "used"})),
    Violation(USED_ONCE, "another body", partial(update, an_intent, {"body": {"a": 1}})),
    Violation(
        USED_ONCE,
        "approving it when used",
        partial(update, an_intent, *({"status": to} for to in ("approved", "used", "approved"))),
    ),
    Violation(
        "reservations_are_never_negative", "a negative hold", partial(a_reservation, held=-1)
    ),
    Violation(
        "reservations_keep_their_mandate_and_day",
        "another day",
        partial(update, a_reservation, {"day": NOW.date() - timedelta(days=1)}),
    ),
    Violation("reservations_keep_their_mandate_and_day", "a deletion", delete_reservation),
    Violation("one_sum_per_mandate_and_day", "a second sum", two_sums),
    Violation(
        "checkout_operations_have_their_subject",
        "a charge of a card",
        partial(operation_on, "card", type="charge", amount=1),
    ),
    *(
        Violation(f"{subject}_operations_have_their_subject", label, violate)
        for subject in ("card", "beneficiary", "payout")
        for label, violate in {
            "no subject": partial(operation_on, subject, **{subject: None}),
            "a second subject": partial(with_a_checkout, subject),
        }.items()
    ),
    Violation(
        "payouts_and_card_spends_have_a_mandate",
        "a payout without one",
        partial(operation_on, "payout", mandate=None),
    ),
    Violation(
        "operations_move_something", "a paid freeze", partial(operation_on, "card", amount=1)
    ),
    Violation(
        "operations_move_forward_only",
        "leaving its mandate",
        partial(update, lambda: an_operation(mandate=a_mandate()), {"mandate": None}),
    ),
    Violation(
        "one_live_creation_per_subject",
        "a payout sent twice",
        partial(two_operations, "payout", "indeterminate"),
    ),
    Violation(
        "one_live_creation_per_subject",
        "a card issued twice",
        partial(two_operations, "card", "succeeded", type="card_issue"),
    ),
    Violation("one_creation_per_provider_reference", "one transfer twice", one_reference_twice),
    Violation(
        "one_open_write_per_card", "a second write", partial(two_operations, "card", "submitting")
    ),
]
