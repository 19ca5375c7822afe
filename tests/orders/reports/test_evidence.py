"""Signed evidence archives: contents, offline verification and tamper detection."""

from __future__ import annotations

import os
import subprocess
import sys
from datetime import timedelta
from io import BytesIO, StringIO
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import orjson
import pytest
from django.core.management import CommandError, call_command
from django.test import Client
from django.utils import timezone

from audit.signed_archives import open_signed_archive, own_public_keys, sign_archive
from audit.verify import count_unsealed
from orders.models import Order
from orders.reports.purchase_evidence import purchase_evidence
from orders.sandbox.client import SandboxControl
from sarvex.dev.servers import CHECKOUT
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import send_due
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import member_of, staff_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]
ADDRESS = {"line1": "1 Main St", "city": "Springfield", "postal_code": "12345", "country": "US"}


@pytest.fixture
def order_id(acme: Shop, stripe: SandboxControl) -> str:
    """Create an order with a retried payment, a shipment and a dispute."""
    checkout = acme.checkout(buyer={"email": "zoe@example.com"}, shipping_address=ADDRESS)
    key = new_key()
    bought, _ = (acme.complete(checkout, key).json() for _ in range(2))
    order: str = bought["order_id"]
    acme.order_action(order, "ship", {"carrier": "UPS", "tracking_number": "1Z999"})
    stripe.dispute(bought["payment"]["reference"], account=acme.account)
    acme.post_events(stripe, "charge.dispute.created")
    return order


def download_evidence(shop: Shop, order_id: str) -> bytes:
    response = shop.get(f"{{m}}/orders/{order_id}/evidence")
    assert response.status == 200, response.content
    return response.content


def evidence_in(content: bytes) -> dict[str, Any]:
    """Return the archive's parsed `evidence.json`."""
    with ZipFile(BytesIO(content)) as archive:
        evidence: dict[str, Any] = orjson.loads(archive.read("evidence.json"))
        return evidence


def run_verify(path: Path, **options: str) -> str:
    """Run `verify_evidence`, and return its output."""
    out = StringIO()
    call_command("verify_evidence", str(path), stdout=out, **options)
    return out.getvalue()


class TestTheEvidence:
    def test_has_the_dispute_details_and_no_secrets(self, acme: Shop, order_id: str) -> None:
        with receiver() as server:
            server.status, server.body = 200, b"hush"
            endpoint = {"url": f"{server.url}&key=hush", "events": ["sync.order.updated"]}
            acme.call("POST", f"/merchants/{acme.id}/webhook-endpoints", endpoint, role="merchant")
            send_due()
        content = download_evidence(acme, order_id)
        evidence = evidence_in(content)
        with ZipFile(BytesIO(content)) as archive:
            page = archive.read("evidence.html").decode()

        assert evidence["delivery"].pop("shipped_at")
        assert evidence["delivery"].pop("corrections") == []
        assert evidence["delivery"] == {
            "address": ADDRESS,
            "carrier": "UPS",
            "tracking_number": "1Z999",
        }
        outcomes = [item["outcome"] for item in evidence["requests"]]
        assert {"fresh", "replayed"} <= set(outcomes)
        [charge] = evidence["provider_calls"]
        assert (charge["status"], charge["request"]["token"]) == ("succeeded", "[masked]")
        assert charge["answers"]
        assert [item["kind"] for item in evidence["movements_elsewhere"]] == ["dispute"]
        assert evidence["provider_events"]
        assert "sync.order.created" in [item["type"] for item in evidence["events"]]
        (webhook,) = next(item for item in evidence["events"] if item["webhooks"])["webhooks"]
        assert server.url.startswith(webhook["shop"])
        assert [attempt["response_status"] for attempt in webhook["attempts"]] == [200]
        assert evidence["trail"]["lines"]
        assert all(entry["link"] for entry in evidence["trail"]["lines"])
        assert evidence["missing"] == []
        for secret in (b"pm_card", b"hush", b"webhook-signature"):
            assert secret not in orjson.dumps(evidence)
        for text in ("1 Main St", "1Z999", "zoe@example.com", "35.00 USD", order_id):
            assert text in page

    @pytest.mark.extended
    def test_skips_sealing_if_the_orders_entries_are_sealed(
        self, acme: Shop, order_id: str
    ) -> None:
        """Sealing blocks audit log writes, and therefore every purchase."""
        before = evidence_in(download_evidence(acme, order_id))["trail"]
        acme.bought()
        after = evidence_in(download_evidence(acme, order_id))["trail"]

        assert after == before
        assert count_unsealed() > 0

    def test_notes_webhooks_deleted_by_retention(self, acme: Shop, order_id: str) -> None:
        order, later = Order.objects.get(id=order_id), timezone.now() + timedelta(days=31)

        [missing] = purchase_evidence(order, now=later)["missing"]

        assert missing == (
            f"Webhooks from before {later - timedelta(days=30):%F} were deleted"
            " after their retention period."
        )

    def test_verifies_on_another_machine_without_a_database(
        self, acme: Shop, order_id: str, tmp_path: Path
    ) -> None:
        file = tmp_path / "evidence.zip"
        file.write_bytes(download_evidence(acme, order_id))
        environment = {
            "PATH": os.environ["PATH"],
            "SARVEX_HOME": str(tmp_path),
            "SECRET_KEY": "another",
            "DATABASE_URL": "postgresql://nobody@127.0.0.1:1/nothing",
        }
        command = [sys.executable, "manage.py", "verify_evidence", str(file)]

        result = subprocess.run(
            command, cwd=CHECKOUT, env=environment, capture_output=True, text=True, check=False
        )

        assert result.returncode == 0, result.stderr
        assert f"Unchanged: order {order_id} of {acme.id}" in result.stdout
        assert f"{own_public_keys()[0]}. This installation has a different key" in result.stdout

    def test_does_not_verify_after_one_changed_byte(
        self, acme: Shop, order_id: str, tmp_path: Path
    ) -> None:
        """This includes the bytes of the signature and the archive's timestamps."""
        content, file = download_evidence(acme, order_id), tmp_path / "evidence.zip"
        offsets = [*range(0, len(content), max(1, len(content) // 200)), *range(-250, 0)]

        for offset in offsets:
            for change in (1, 0x20):  # 0x20 flips a letter's case
                changed = bytearray(content)
                changed[offset] ^= change
                file.write_bytes(changed)
                with pytest.raises(CommandError, match="is not a valid evidence archive"):
                    run_verify(file)
        for resized in (content[:-1], content + b"\n", b"", b"\0" + content):
            file.write_bytes(resized)
            with pytest.raises(CommandError, match="is not a valid evidence archive"):
                run_verify(file)

    def test_detects_a_forged_audit_entry_in_a_signed_archive(
        self, acme: Shop, order_id: str, tmp_path: Path
    ) -> None:
        """A forger can edit another installation's audit log and sign it with their own key."""
        files = open_signed_archive(download_evidence(acme, order_id)).members
        evidence = orjson.loads(files["evidence.json"])
        evidence["trail"]["lines"][0]["line"]["actor"] = "agent:nobody"
        file = tmp_path / "evidence.zip"
        file.write_bytes(sign_archive({**files, "evidence.json": orjson.dumps(evidence)}))

        with pytest.raises(CommandError, match="was changed after it was sealed"):
            run_verify(file)

    def test_verifies_against_a_given_key(self, acme: Shop, order_id: str, tmp_path: Path) -> None:
        file = tmp_path / "evidence.zip"
        file.write_bytes(download_evidence(acme, order_id))

        assert "matches --key" in run_verify(file, key=own_public_keys()[0])
        with pytest.raises(CommandError, match="signed with a different key"):
            run_verify(file, key="0" * 64)

    def test_is_available_only_to_permitted_staff_and_the_merchants_users(
        self, acme: Shop, rival: Shop, order_id: str
    ) -> None:
        path = f"/admin/orders/order/{order_id}/evidence/"
        finance, support = staff_of("finance"), staff_of("support")
        member, outsider = member_of(acme, "viewer"), member_of(rival, "manager")

        file = finance.client.post(path)

        assert evidence_in(file.content)["order"]["order_id"] == order_id
        [entry] = acme.mutations(mutation_type="export_list")
        assert (entry["actor"], entry["handler_response"]["filters"]) == (
            finance.actor,
            {"order_id": order_id},
        )
        assert support.client.post(path).status_code == 403
        assert Client().post(path).status_code == 302
        page = f"/orders/{order_id}/evidence"
        assert evidence_in(member.client.get(page).content)["order"]["order_id"] == order_id
        assert outsider.client.get(page).status_code == 404
