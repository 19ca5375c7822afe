"""Violations of the constraints on cards and their spending."""

from orders.models import Card, CardAuthorization, CardTransaction
from tests.audit.rules import Violation
from tests.orders.models.mandates import CREATED, NOW, a_mandate
from tests.orders.models.rows import a_name


def a_card(mandate=None, **fields):
    mandate = mandate or a_mandate()
    return Card.objects.create(
        id=a_name("crd"), merchant=mandate.merchant, mandate=mandate, **CREATED, **fields
    )


def two_cards():
    a_card(a_card(reference="ic_1").mandate, reference="ic_1")


def two_authorizations():
    fields = {"card": a_card(), "reference": "iauth_1", "created_at": NOW, "updated_at": NOW}
    for _ in range(2):
        CardAuthorization.objects.create(id=a_name("cau"), **fields)


def two_transactions():
    fields = {"card": a_card(), "reference": "ipi_1", "is_refund": False, "amount": 1}
    for _ in range(2):
        CardTransaction.objects.create(created_at=NOW, **fields)


VIOLATIONS = [
    Violation("one_card_per_provider_reference", "a card twice", two_cards),
    Violation("one_authorization_per_provider_reference", "a purchase twice", two_authorizations),
    Violation("one_transaction_per_provider_reference", "a capture twice", two_transactions),
    Violation(
        "active_cards_are_confirmed",
        "an active card that should be frozen",
        lambda: a_card(status="active", target="frozen", provider_state="active"),
    ),
]
