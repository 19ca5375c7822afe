"""Violations of the constraints on buyers, their assistants and their consents."""

from django.utils import timezone

from orders.models import Buyer, Connection, Consent, Mandate
from tests.audit.rules import Violation
from tests.orders.models.platforms import two
from tests.orders.models.rows import a_checkout, a_merchant


def a_buyer():
    return Buyer.objects.create(merchant=a_merchant(), email="anna@example.com")


def two_connections():
    buyer = a_buyer()
    for _ in range(2):
        Connection.objects.create(buyer=buyer, client_id="client")


def two_consents():
    buyer, now = a_buyer(), timezone.now()
    fields = {
        "connection": Connection.objects.create(buyer=buyer, client_id="client"),
        "checkout": a_checkout(merchant=buyer.merchant),
        "mandate": Mandate.objects.create(
            id="mnd_budget", merchant=buyer.merchant, created_at=now, updated_at=now
        ),
    }
    for name in ("cns_1", "cns_2"):
        Consent.objects.create(id=name, currency="usd", max_per_month=1, given_at=now, **fields)


VIOLATIONS = [
    Violation("one_buyer_per_email", "a second account", two(Buyer, email="anna@example.com")),
    Violation("one_live_connection_per_client", "a second connection", two_connections),
    Violation("one_active_consent_per_currency", "a second saved method", two_consents),
]
