"""The evidence of a purchase: one file that holds on another machine, and not after a change."""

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

from audit.sealed_files import open_sealed, own_keys, seal
from audit.verify import unsealed_lines
from orders.models import Order
from orders.reports.purchase_evidence import purchase_evidence
from orders.sandbox.client import SandboxControl
from sarvex.dev.servers import CHECKOUT
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import send_due
from tests.people import member_of, staff_of
from tests.shop import Shop, new_key

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]
ADDRESS = {"line1": "1 Main St", "city": "Springfield", "postal_code": "12345", "country": "US"}


@pytest.fixture
def order_id(acme: Shop, stripe: SandboxControl) -> str:
    """Have an order that was asked for twice, shipped and disputed."""
    checkout = acme.checkout(buyer={"email": "zoe@example.com"}, shipping_address=ADDRESS)
    key = new_key()
    bought, _ = (acme.complete(checkout, key).json() for _ in range(2))
    order: str = bought["order_id"]
    acme.ask(order, "ship", {"carrier": "UPS", "tracking_number": "1Z999"})
    stripe.dispute(bought["payment"]["reference"], account=acme.account)
    acme.hear_all(stripe, "charge.dispute.created")
    return order


def taken(shop: Shop, order_id: str) -> bytes:
    """Take an order's evidence over the API."""
    reply = shop.get(f"{{m}}/orders/{order_id}/evidence")
    assert reply.status == 200, reply.content
    return reply.content


def evidence_in(content: bytes) -> dict[str, Any]:
    """Return what a file says to programs."""
    with ZipFile(BytesIO(content)) as archive:
        said: dict[str, Any] = orjson.loads(archive.read("evidence.json"))
        return said


def verified(path: Path, **options: str) -> str:
    """Verify a file, and return what is said."""
    out = StringIO()
    call_command("verify_evidence", str(path), stdout=out, **options)
    return out.getvalue()


class TestTheEvidence:
    def test_has_all_that_a_bank_asks_for_and_no_secret(self, acme: Shop, order_id: str) -> None:
        with receiver() as server:
            server.status, server.body = 200, b"hush"
            endpoint = {"url": f"{server.url}&key=hush", "events": ["sync.order.updated"]}
            acme.call("POST", f"/merchants/{acme.id}/webhook-endpoints", endpoint, role="merchant")
            send_due()
        content = taken(acme, order_id)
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
        outcomes = [one["outcome"] for one in evidence["requests"]]
        assert {"fresh", "replayed"} <= set(outcomes)
        [charge] = evidence["provider_calls"]
        assert (charge["status"], charge["request"]["token"]) == ("succeeded", "[masked]")
        assert charge["answers"]
        assert [one["kind"] for one in evidence["movements_elsewhere"]] == ["dispute"]
        assert evidence["provider_events"]
        assert "sync.order.created" in [one["type"] for one in evidence["events"]]
        (webhook,) = next(one for one in evidence["events"] if one["webhooks"])["webhooks"]
        assert server.url.startswith(webhook["shop"])
        assert [attempt["response_status"] for attempt in webhook["attempts"]] == [200]
        assert evidence["trail"]["lines"]
        assert all(line["link"] for line in evidence["trail"]["lines"])
        assert evidence["missing"] == []
        for secret in (b"pm_card", b"hush", b"webhook-signature"):
            assert secret not in orjson.dumps(evidence)
        for words in ("1 Main St", "1Z999", "zoe@example.com", "35.00 USD", order_id):
            assert words in page

    def test_seals_nothing_for_an_order_that_is_sealed(self, acme: Shop, order_id: str) -> None:
        """Whoever writes to the trail waits for it, which is every purchase."""
        before = evidence_in(taken(acme, order_id))["trail"]
        acme.bought()
        after = evidence_in(taken(acme, order_id))["trail"]

        assert after == before
        assert unsealed_lines() > 0

    def test_says_that_webhooks_were_deleted_where_that_is_why_there_are_none(
        self, acme: Shop, order_id: str
    ) -> None:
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
        file.write_bytes(taken(acme, order_id))
        elsewhere = {
            "PATH": os.environ["PATH"],
            "SARVEX_HOME": str(tmp_path),
            "SECRET_KEY": "another",
            "DATABASE_URL": "postgresql://nobody@127.0.0.1:1/nothing",
        }
        command = [sys.executable, "manage.py", "verify_evidence", str(file)]

        result = subprocess.run(
            command, cwd=CHECKOUT, env=elsewhere, capture_output=True, text=True, check=False
        )

        assert result.returncode == 0, result.stderr
        assert f"Unchanged: order {order_id} of {acme.id}" in result.stdout
        assert f"{own_keys()[0]}. This installation has a different key" in result.stdout

    def test_does_not_verify_after_one_changed_byte(
        self, acme: Shop, order_id: str, tmp_path: Path
    ) -> None:
        """Whichever byte it is, those of the signature and of the archive's own times included."""
        content, file = taken(acme, order_id), tmp_path / "evidence.zip"
        places = [*range(0, len(content), max(1, len(content) // 200)), *range(-250, 0)]

        for place in places:
            for change in (1, 0x20):  # 0x20 makes a small letter of a capital one
                changed = bytearray(content)
                changed[place] ^= change
                file.write_bytes(changed)
                with pytest.raises(CommandError, match="is not a valid evidence archive"):
                    verified(file)
        for cut in (content[:-1], content + b"\n", b"", b"\0" + content):
            file.write_bytes(cut)
            with pytest.raises(CommandError, match="is not a valid evidence archive"):
                verified(file)

    def test_tells_a_false_line_though_the_file_is_signed(
        self, acme: Shop, order_id: str, tmp_path: Path
    ) -> None:
        """As by somebody who has a key of his own, and wants another installation's trail."""
        members = open_sealed(taken(acme, order_id)).members
        evidence = orjson.loads(members["evidence.json"])
        evidence["trail"]["lines"][0]["line"]["actor"] = "agent:nobody"
        file = tmp_path / "evidence.zip"
        file.write_bytes(seal({**members, "evidence.json": orjson.dumps(evidence)}))

        with pytest.raises(CommandError, match="was changed after it was sealed"):
            verified(file)

    def test_is_signed_with_the_key_that_somebody_names(
        self, acme: Shop, order_id: str, tmp_path: Path
    ) -> None:
        file = tmp_path / "evidence.zip"
        file.write_bytes(taken(acme, order_id))

        assert "matches --key" in verified(file, key=own_keys()[0])
        with pytest.raises(CommandError, match="signed with a different key"):
            verified(file, key="0" * 64)

    def test_can_be_taken_by_staff_who_may_and_by_the_shops_people(
        self, acme: Shop, rival: Shop, order_id: str
    ) -> None:
        address = f"/admin/orders/order/{order_id}/evidence/"
        finance, support = staff_of("finance"), staff_of("support")
        member, stranger = member_of(acme, "viewer"), member_of(rival, "manager")

        file = finance.client.post(address)

        assert evidence_in(file.content)["order"]["order_id"] == order_id
        [line] = acme.mutations(mutation_type="export_list")
        assert (line["actor"], line["handler_response"]["filters"]) == (
            finance.actor,
            {"order_id": order_id},
        )
        assert support.client.post(address).status_code == 403
        assert Client().post(address).status_code == 302
        page = f"/orders/{order_id}/evidence"
        assert evidence_in(member.client.get(page).content)["order"]["order_id"] == order_id
        assert stranger.client.get(page).status_code == 404
