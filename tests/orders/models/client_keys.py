"""Violations of the constraints on clients' public keys."""

from __future__ import annotations

from orders.models import ClientPublicKey
from tests.audit.rules import Violation
from tests.orders.models.rows import a_merchant


def one_key_id_twice() -> None:
    merchant = a_merchant()
    for _ in range(2):
        ClientPublicKey.objects.create(
            merchant=merchant, role="agent", name="shopper", key_id="k1", jwk={}
        )


VIOLATIONS = [Violation("one_active_public_key_per_key_id", "one ID twice", one_key_id_twice)]
