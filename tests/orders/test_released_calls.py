"""Python calls written for version 0.1.0, with its import paths and arguments."""

from datetime import timedelta
from pkgutil import resolve_name

import pytest
from cryptography.fernet import Fernet
from django.conf import settings
from django.db import transaction
from django.utils import timezone
from idempotency.answers import Claim

from idempotency.delivery import deliver_due
from idempotency.models import OutboxEvent
from orders.models import Merchant, secrets
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


def call(name, **arguments):
    return resolve_name(f"orders.actions.{name}")(**arguments, now=timezone.now())


def claim(shop, route, subject):
    return Claim(
        merchant=shop.id,
        key=new_key(),
        actor="staff:script",
        fingerprint="0" * 64,
        route=route,
        subject=subject,
        request_id="req_script",
    )


class TestAScript:
    def test_rotates_a_secret(self, monkeypatch):
        old, new = Fernet.generate_key(), Fernet.generate_key()
        monkeypatch.setattr(settings, "SARVEX_ENCRYPTION_KEYS", [new.decode(), old.decode()])

        rotated = secrets.rotate(Fernet(old).encrypt_at_time(b"sk_test_1", 1000).decode())

        assert Fernet(new).decrypt(rotated) == b"sk_test_1"
        assert secrets.encrypted_at(rotated).timestamp() == 1000
        assert secrets.rotate("") == ""

    def test_changes_a_merchants_settings(self, acme):
        limit = claim(acme, "set_refund_limit", acme.id)

        call(
            "merchants:set_time_zone", merchant_id=acme.id, time_zone="Asia/Tokyo", actor="staff:a"
        )
        call("set_refund_limit:set_refund_limit", merchant_id=acme.id, amount=500, claim=limit)

        merchant = Merchant.objects.get(id=acme.id)
        assert (merchant.time_zone, merchant.support_refund_limit) == ("Asia/Tokyo", 500)
        merchant.support_refund_limit = 700
        merchant.save()
        assert Merchant.objects.get(id=acme.id).support_refund_limits == {"usd": 700}

    def test_ships_an_order(self, acme):
        shipment = claim(acme, "ship_order", acme.bought())

        call("ship_order:ship_order", claim=shipment, carrier=None, tracking_number=None)

        assert acme.order(shipment.subject)["status"] == "shipped"

    @pytest.mark.usefixtures("alone")
    def test_publishes_events_and_delivers_one(self, acme):
        outbox = resolve_name("idempotency.outbox")
        fields = {"topic": "shop.note", "merchant": acme.id, "subject": "note", "payload": {}}
        with transaction.atomic():
            outbox.publish(
                OutboxEvent(
                    **fields, event_id=outbox.new_event_id(), sequence=n, due_at=timezone.now()
                )
                for n in (1, 2)
            )

        deliver_due(at_most=timedelta(minutes=1), one=True)

        assert sorted(OutboxEvent.objects.values_list("attempts", flat=True)) == [0, 1]
