"""Collect diagnostics for a failed cell before its state changes."""

from __future__ import annotations

import json
import secrets
from dataclasses import asdict
from pathlib import Path
from typing import Any

from django.db.models import QuerySet

from audit.models import MutationAttempt
from idempotency.models import IdempotencyRecord, OutboxEvent
from orders.models import (
    Beneficiary,
    Card,
    CardAuthorization,
    CheckoutSession,
    Operation,
    Order,
    Payout,
    ProviderEvent,
    Reservation,
)
from tests.crashes.cells import Cell
from tests.support.shops.shop import Shop


class Diagnostics:
    """The diagnostics of one shop on one stack. Create it before the cell runs."""

    def __init__(self, folder: Path, shop: Shop) -> None:
        self.folder, self.shop = folder, shop
        self.output_folder = folder / f"red-{secrets.token_hex(3)}"
        self._log_offsets = {log: log.stat().st_size for log in folder.glob("*.log")}

    def save(self, cell: Cell, reason: str) -> None:
        """Save the failure, the shop's rows, the provider's requests and the logs."""
        self.output_folder.mkdir()
        self._write("why.txt", f"{cell}\nmerchant {self.shop.id}\n\n{reason}")
        for name, rows in self._rows().items():
            self._write(f"{name}.json", _pretty(list(rows.values())))
        provider = self.shop.provider()
        self._write("provider-requests.json", _pretty(provider.requests()))
        self._write("provider-sums.json", _pretty(asdict(provider.summary())))
        for log, size in self._log_offsets.items():
            self._write(log.name, log.read_bytes()[size:].decode("utf-8", "replace"))

    def _rows(self) -> dict[str, QuerySet[Any]]:
        merchant = self.shop.id
        operations = Operation.objects.filter(merchant_id=merchant)
        orders = Order.objects.filter(merchant_id=merchant)
        return {
            "checkouts": CheckoutSession.objects.filter(merchant_id=merchant),
            "operations": operations,
            "orders": orders,
            "reservations": Reservation.objects.filter(operation__in=operations),
            "beneficiaries": Beneficiary.objects.filter(merchant_id=merchant),
            "payouts": Payout.objects.filter(merchant_id=merchant),
            "cards": Card.objects.filter(merchant_id=merchant),
            "authorizations": CardAuthorization.objects.filter(card__merchant_id=merchant),
            "keys": IdempotencyRecord.objects.filter(merchant=merchant),
            "events": OutboxEvent.objects.filter(merchant=merchant).order_by("id"),
            "provider-events": ProviderEvent.objects.filter(merchant_id=merchant),
            "trail": MutationAttempt.objects.filter(merchant_id=merchant).order_by("id"),
        }

    def _write(self, name: str, text: str) -> None:
        (self.output_folder / name).write_text(text, "utf-8")


def _pretty(value: object) -> str:
    return json.dumps(value, indent=1, default=str)
