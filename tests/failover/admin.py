"""The two steps of a failover run that need Django. Each prints one line of JSON."""

from __future__ import annotations

import json
import os
import sys
from contextlib import suppress
from io import StringIO

import django
from django.core.management import CommandError, call_command

from sarvex.config.garbage_collection import raise_gc_threshold
from tests.failover.nodes import MERCHANT, STRIPE_KEY, STRIPE_WEBHOOK_SECRET


def prepare() -> object:
    """Migrate, create the merchant and return its API keys."""
    from orders.merchants.merchants import create_merchant

    call_command("migrate", verbosity=0)
    return create_merchant(
        merchant_id=MERCHANT,
        name="Failover",
        currency="usd",
        stripe_secret_key=STRIPE_KEY,
        stripe_webhook_secret=STRIPE_WEBHOOK_SECRET,
        confirm="automatic",
        idempotency="required",
    )


def audit() -> object:
    """Seal the rest of the audit log, verify it and return the fields of `records.Audit`."""
    from audit.chain import seal_audit_log
    from audit.models import MutationAttempt
    from audit.verify import count_unsealed
    from orders.models import LostPeriod

    while count_unsealed():
        seal_audit_log()
    output, is_intact = StringIO(), False
    with suppress(CommandError):
        call_command("verify_audit", stdout=output)
        is_intact = True
    created = MutationAttempt.objects.filter(mutation_type="create", local_status="succeeded")
    return {
        "is_intact": is_intact,
        "report": output.getvalue().strip(),
        "order_ids": list(created.values_list("order_id", flat=True)),
        "pauses": list(LostPeriod.objects.values_list("evidence", flat=True)),
    }


if __name__ == "__main__":
    os.environ["DJANGO_SETTINGS_MODULE"] = "sarvex.settings"
    raise_gc_threshold()
    django.setup()
    print(json.dumps({"prepare": prepare, "audit": audit}[sys.argv[1]]()))
