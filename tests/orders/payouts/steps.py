"""Simulate workers, staff actions and database restores in payout tests."""

from datetime import timedelta

from django.db import connection, transaction
from django.utils import timezone

from idempotency.models import OutboxEvent
from idempotency.responses import Claim
from orders.core.events import ORDER_INTENT
from orders.models import Merchant
from orders.payouts.reconcile import reconcile_payouts
from orders.reconciliation.resolve_operation import resolve_operation
from orders.subscribers.recovery import recover_operation
from tests.support.database.databases import switch_timeline
from tests.support.database.restores import record_loss
from tests.support.shops.shop import new_key
from tests.support.spending.payouts import connect

PAYOUT_ROWS = {
    "idempotency_outboxevent": "merchant = %(merchant)s",
    "orders_reservation": "mandate_id = %(mandate)s",
    "orders_mandateday": "mandate_id = %(mandate)s",
    "orders_operation": "mandate_id = %(mandate)s",
    "orders_payout": "mandate_id = %(mandate)s",
    "idempotency_idempotencyrecord": "subject = %(mandate)s",
}


def look_up(shop, operation_id, *, after=0):
    """Look an operation up `after` some seconds, and return it."""
    shop.let_time_pass(after)
    path = f"/merchants/{shop.id}/operations/{operation_id}/look-up"
    return shop.call("POST", path, {}, role="operator").json()


def run_recovery(shop):
    """Deliver the shop's recovery events, and those that they cause."""
    events, delivered = OutboxEvent.objects.filter(merchant=shop.id, topic=ORDER_INTENT), []
    while event := events.exclude(id__in=delivered).order_by("id").first():
        delivered.append(event.id)
        recover_operation(event)


def reconcile(shop):
    """Return the kinds of the discrepancies of the last day."""
    merchant, now, day = Merchant.objects.get(id=shop.id), timezone.now(), timedelta(days=1)
    discrepancies = reconcile_payouts(merchant, shop.handler, now - day, now + day, "system:tests")
    return [discrepancy.kind for discrepancy in discrepancies]


def staff_claim(shop, operation_id, key=""):
    return Claim(
        merchant=shop.id,
        key=key or new_key(),
        actor="staff:sam",
        fingerprint=operation_id,
        route="staff",
        subject=operation_id,
        request_id="",
    )


def resolve(shop, operation_id, verdict, reference="", *, accept=True):
    shop.let_time_pass(120)
    return resolve_operation(
        operation_id=operation_id,
        claim=staff_claim(shop, operation_id),
        verdict=verdict,
        reference=reference,
        reason="Checked the dashboard",
        accept_late_completion=accept,
        now=timezone.now(),
    )


def transfer_late(payee, operation_id, amount=2500):
    """Make Stripe execute a transfer request after Sarvex has abandoned it."""
    shop = payee.shop
    return connect(shop).request(
        "POST",
        "transfers",
        amount=amount,
        currency="usd",
        destination=shop.get(f"{{m}}/beneficiaries/{payee.beneficiary}").json()["destination"],
        transfer_group=operation_id,
        metadata={"sarvex_operation": operation_id, "sarvex_merchant": shop.id},
    )


def lose_payouts(payee):
    """Delete every payout under a mandate, as a database restore would."""
    params = {"merchant": payee.shop.id, "mandate": payee.mandate}
    with transaction.atomic(), connection.cursor() as cursor:
        for table in PAYOUT_ROWS:
            cursor.execute(f"ALTER TABLE {table} DISABLE TRIGGER USER")
        for table, where in PAYOUT_ROWS.items():
            cursor.execute(f"DELETE FROM {table} WHERE {where}", params)  # noqa: S608
        cursor.execute("SET CONSTRAINTS ALL IMMEDIATE")
        for table in PAYOUT_ROWS:
            cursor.execute(f"ALTER TABLE {table} ENABLE TRIGGER USER")
    record_loss()
    switch_timeline()
