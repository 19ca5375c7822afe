"""Ending an API key."""

from __future__ import annotations

from typing import Any

from django.urls import reverse
from django.utils import timezone

from idempotency.answers import Claim
from orders.merchants.merchants import NoSuchKey, revoke_api_key
from orders.models import ApiKey
from orders.people.forms.steps import Step


class RevokeKey(Step[ApiKey]):
    """Have a key refused everywhere, for good."""

    route, permission = "revoke_api_key", "orders.change_apikey"
    title, button_words, is_grave = "Revoke", "Revoke the key", True
    section = "keys"

    @property
    def back(self) -> str:
        """The list of keys."""
        return reverse("pages:keys")

    @property
    def about(self) -> str:
        return "API keys"

    def obstacles(self) -> list[str]:
        return ["The key was revoked before."] if self.row.revoked_at else []

    def facts(self) -> list[tuple[str, Any]]:
        """Return which key it is, and whether something still uses it."""
        used = self.row.last_used_at
        return [
            ("Begins with", self.row.prefix),
            ("Acts as", self.row.actor),
            ("Last used", self.viewer.clock.brief(used) if used else "never"),
        ]

    def sentences(self) -> list[str]:
        """Say what follows."""
        return ["Every program that uses it is refused within five seconds. No key comes back."]

    def do(self, form_data: dict[str, Any], claim: Claim) -> str:
        """Revoke it."""
        try:
            revoke_api_key(
                prefix=self.row.prefix,
                actor=claim.actor,
                now=timezone.now(),
                merchant_id=self.row.merchant_id,
            )
        except NoSuchKey:
            return f"{self.row.prefix} had been revoked before."
        return f"{self.row.prefix} is revoked, and refused everywhere within 5 seconds."
